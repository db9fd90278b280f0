package record

import (
	"encoding/binary"
	"time"
)

// Limits of security contexts. The state machine depends on them.
const (
	// MaxContexts is the maximum number of stored contexts.
	MaxContexts = 65536
	// MaxPrincipalContexts is the maximum number of contexts of one principal. A further one replaces
	// the oldest.
	MaxPrincipalContexts = 256
	// MaxContextLifetime is the longest time for which a context is valid.
	MaxContextLifetime = time.Hour
	// MaxTokenSkew is the maximum difference between the time in a client's token and the agreed time.
	MaxTokenSkew = 5 * time.Minute
)

// maxSealedContext is the maximum length of SecurityContext.Sealed in bytes.
const maxSealedContext = 512

// SecurityContext is a context of GSS-TSIG (RFC 3645), stored under the key name that the client
// chose. It never changes.
type SecurityContext struct {
	Principal [16]byte // hash of the client's name
	Token     [16]byte // hash of the client's token, to detect replays
	TokenTime int64    // by the client's clock, in Unix microseconds
	Expires   int64    // Unix seconds
	Sealed    []byte   // the encrypted keys; the state machine does not interpret them
}

// Op returns the op that stores the context under a key name.
func (c *SecurityContext) Op(name Name) Op {
	b := append(append([]byte(nil), c.Principal[:]...), c.Token[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(c.TokenTime))
	b = binary.BigEndian.AppendUint64(b, uint64(c.Expires))
	return Op{Kind: OpContext, Name: name, Data: [][]byte{append(b, c.Sealed...)}}
}

// DecodeSecurityContext decodes the data of an OpContext. Sealed shares memory with b.
func DecodeSecurityContext(b []byte) (c SecurityContext, ok bool) {
	r := reader{b: b}
	copy(c.Principal[:], r.next(len(c.Principal)))
	copy(c.Token[:], r.next(len(c.Token)))
	c.TokenTime = int64(r.u64())
	c.Expires = int64(r.u64())
	c.Sealed = r.b
	return c, r.err == nil && c.TokenTime > 0 && len(c.Sealed) <= maxSealedContext
}
