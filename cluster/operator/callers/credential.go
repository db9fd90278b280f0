package callers

import (
	"encoding/binary"
	"errors"
	"time"
)

// Mark is a fingerprint of the credentials of a token or user. Sessions contain it, so that they
// end when the credentials change. It does not grant access.
type Mark [8]byte

// Certificate contains the parts of an operator certificate to which a revocation refers.
type Certificate struct {
	Operator  string
	Serial    string // hexadecimal; empty: unknown
	NotBefore time.Time
}

// Mark returns the Session.Mark of a session that was started with the certificate.
func (c *Certificate) Mark() []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(c.NotBefore.Unix())), c.Serial...)
}

// ErrUnconfirmed means that a credential may be valid, although this node does not know it.
var ErrUnconfirmed = errors.New("this node does not know the credential, but may lack recent changes; try again, or use another node")
