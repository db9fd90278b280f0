package datadir

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/eider-dns/eider/cluster/config"
)

// Token is a random or hashed ID of 16 bytes for a cluster, an incarnation, a log and similar
// objects.
type Token [16]byte

// NewToken returns a random token.
func NewToken() (t Token) {
	rand.Read(t[:]) // never fails
	return t
}

func (t Token) String() string { return hex.EncodeToString(t[:]) }

// MarshalText encodes the token as hexadecimal text for JSON.
func (t Token) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText decodes the result of MarshalText.
func (t *Token) UnmarshalText(b []byte) error {
	if hex.DecodedLen(len(b)) != len(t) {
		return fmt.Errorf("%q is not 32 hexadecimal digits", b)
	}
	_, err := hex.Decode(t[:], b)
	return err
}

// ClusterToken returns the cluster ID of a first start: a hash of the name and the nodes. Different
// lists of nodes result in separate clusters, which reject each other. With the same ID, they would
// accept each other's first entry as their own.
func ClusterToken(c *config.Config) (t Token) {
	h := sha256.New()
	fmt.Fprintf(h, "eider cluster\x00%s\x00", c.Cluster)
	for _, n := range c.Nodes { // sorted by ID
		fmt.Fprintf(h, "%s\x00%s\x00%t\x00", n.ID, n.RaftLoc, n.Voter)
	}
	copy(t[:], h.Sum(nil))
	return t
}
