package access

import (
	"crypto/hkdf"
	"crypto/sha256"
)

// Derive returns a key of 32 bytes for another purpose than encrypting TSIG keys (HKDF, RFC 5869).
// All nodes with the same secret file get the same key, and it reveals neither the secret nor keys
// for other purposes. If the file was replaced, the next call uses the new one. An error wraps
// ErrNoSecret.
func (s *Secret) Derive(purpose string) ([]byte, error) {
	known, err := s.reload()
	if err != nil {
		return nil, err
	}
	return hkdf.Key(sha256.New, known[0], nil, purpose, sha256.Size)
}
