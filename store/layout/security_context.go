package layout

import (
	"encoding/binary"

	"github.com/eider-dns/eider/store/record"
)

// The second byte of a key in Context. The value of an index is the key in ContextByName.
const (
	ContextByName      = 'n' // key name -> record.SecurityContext
	ContextByPrincipal = 'p' // principal, time of the token, token
	ContextByTime      = 't' // time of the token, token
)

// ContextKey returns the key of the security context with a key name.
func ContextKey(name record.Name) []byte { return name.AppendKey([]byte{Context, ContextByName}) }

// PrincipalContexts returns the key prefix of a principal in ContextByPrincipal.
func PrincipalContexts(c *record.SecurityContext) []byte {
	return append([]byte{Context, ContextByPrincipal}, c.Principal[:]...)
}

// ContextIndexKeys returns the keys of a context in ContextByPrincipal and ContextByTime.
func ContextIndexKeys(c *record.SecurityContext) (byPrincipal, byTime []byte) {
	token := append(binary.BigEndian.AppendUint64(nil, uint64(c.TokenTime)), c.Token[:]...)
	return append(PrincipalContexts(c), token...), append([]byte{Context, ContextByTime}, token...)
}
