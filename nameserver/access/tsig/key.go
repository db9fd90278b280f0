package tsig

import (
	"crypto/hmac"
	"crypto/md5"  //nolint:gosec // asked for by name, key by key, for old clients
	"crypto/sha1" //nolint:gosec // still what some clients know only
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/lazy"
)

// Algorithm is a MAC algorithm. The numbers must not change.
type Algorithm uint8

// The algorithms (RFC 8945 section 6).
const (
	MD5    Algorithm = iota + 1 // hmac-md5.sig-alg.reg.int, for old clients
	SHA1                        // hmac-sha1
	SHA224                      // hmac-sha224
	SHA256                      // hmac-sha256
	SHA384                      // hmac-sha384
	SHA512                      // hmac-sha512
	algorithmCount
)

var algorithmTable = [algorithmCount]struct {
	short string
	name  record.Name // in messages
	make  func() hash.Hash
	size  int // length of the MAC in bytes
}{
	MD5:    {"hmac-md5", record.MustName("hmac-md5.sig-alg.reg.int."), md5.New, md5.Size},
	SHA1:   {"hmac-sha1", record.MustName("hmac-sha1."), sha1.New, sha1.Size},
	SHA224: {"hmac-sha224", record.MustName("hmac-sha224."), sha256.New224, sha256.Size224},
	SHA256: {"hmac-sha256", record.MustName("hmac-sha256."), sha256.New, sha256.Size},
	SHA384: {"hmac-sha384", record.MustName("hmac-sha384."), sha512.New384, sha512.Size384},
	SHA512: {"hmac-sha512", record.MustName("hmac-sha512."), sha512.New, sha512.Size},
}

// Valid reports whether a is a known algorithm.
func (a Algorithm) Valid() bool { return a > 0 && a < algorithmCount }

// Size returns the length of a complete MAC in bytes.
func (a Algorithm) Size() int { return algorithmTable[a].size }

func (a Algorithm) String() string {
	if !a.Valid() {
		return fmt.Sprintf("algorithm %d", uint8(a))
	}
	return algorithmTable[a].short
}

// minMACSize is the minimum length of a truncated MAC in bytes (RFC 8945 section 5.2.2.1).
const minMACSize = 10

// MaxSecret is the maximum length of a secret in bytes. Longer ones would not be more secure,
// because HMAC hashes those that exceed a block.
const MaxSecret = 128

// Key is a shared secret.
type Key struct {
	Name      record.Name // lower case
	Algorithm Algorithm
	MinMAC    int // minimum length of a truncated MAC in bytes; the complete size if truncation is not allowed
	Secret    []byte
}

// ParseAlgorithm parses "hmac-sha256", or for example "hmac-sha256-128" if MACs may be truncated to
// this number of bits. minMAC is in bytes.
func ParseAlgorithm(s string) (a Algorithm, minMAC int, err error) {
	text := strings.TrimSuffix(strings.ToLower(s), ".")
	text = strings.Replace(text, "hmac-md5.sig-alg.reg.int", "hmac-md5", 1)

	for a := MD5; a < algorithmCount; a++ {
		rest, ok := strings.CutPrefix(text, algorithmTable[a].short)
		switch {
		case !ok:
		case rest == "":
			return a, a.Size(), nil
		case rest[0] == '-':
			bits, err := strconv.Atoi(rest[1:])
			minBits := 8 * max(minMACSize, a.Size()/2)
			isInRange := bits >= minBits && bits <= 8*a.Size()
			if err != nil || bits%8 != 0 || !isInRange {
				return 0, 0,
					fmt.Errorf("invalid algorithm %q: a MAC of %v must have at least %d bits, in multiples of 8 (RFC 8945 section 5.2.2.1)",
						s, a, minBits)
			}
			return a, bits / 8, nil
		}
	}

	return 0, 0, fmt.Errorf("unknown algorithm %q; valid algorithms: "+
		"hmac-sha256, hmac-sha224, hmac-sha384, hmac-sha512, hmac-sha1, and for clients without support for these, hmac-md5",
		s)
}

// AlgorithmText is the inverse of ParseAlgorithm.
func (k *Key) AlgorithmText() string {
	if k.MinMAC < k.Algorithm.Size() {
		return fmt.Sprintf("%v-%d", k.Algorithm, 8*k.MinMAC)
	}
	return k.Algorithm.String()
}

// Check returns an error if the key is invalid.
func (k *Key) Check() error {
	switch {
	case !k.Name.Valid() || k.Name == record.Root:
		return errors.New("the key has no name; specify one, for example \"ddns-key\"")
	case !k.Algorithm.Valid():
		return fmt.Errorf("unknown algorithm: %v", k.Algorithm)
	case k.MinMAC < max(minMACSize, k.Algorithm.Size()/2) || k.MinMAC > k.Algorithm.Size():
		return fmt.Errorf("a MAC of %v cannot be truncated to %d bytes", k.Algorithm, k.MinMAC)
	case len(k.Secret) == 0 || len(k.Secret) > MaxSecret:
		return fmt.Errorf("the secret must have from 1 to %d bytes, not %d", MaxSecret, len(k.Secret))
	}
	return nil
}

// ParseSecret parses a base64-encoded secret.
func ParseSecret(s string) ([]byte, error) {
	b, err := base64.StdEncoding.DecodeString(s)
	if err != nil {
		// Err would contain part of it.
		return nil, errors.New("the secret is not base64; for example the output of `head -c 32 /dev/urandom | base64`")
	}
	return b, nil
}

// mac returns the MAC of the concatenated parts.
func (k *Key) mac(parts ...[]byte) []byte {
	h := hmac.New(algorithmTable[k.Algorithm].make, k.Secret)
	for _, p := range parts {
		h.Write(p)
	}
	return h.Sum(nil)
}

// base64Secret matches base64 with padding, or of 24 or 48 bytes, the usual sizes that need none.
var base64Secret = lazy.Regexp(`=$|^([A-Za-z0-9+/]{32}){1,2}$`)

// CheckName refuses the name of a new key if it is the text [ALGORITHM:]NAME:SECRET, with which other
// programs describe a whole key. Lists and logs would show the secret.
func CheckName(name record.Name) error {
	fields := strings.Split(name.WithoutDot(), ":")
	_, _, err := ParseAlgorithm(fields[0])
	hasAlgorithm := len(fields) > 2 && err == nil

	last := strings.ToLower(fields[len(fields)-1])
	isHexID := strings.Trim(last, "0123456789abcdef") == ""
	hasSecret := len(fields) > 1 && base64Secret().MatchString(last) && !isHexID
	if hasAlgorithm || hasSecret {
		return errors.New("the name of the key has the form [ALGORITHM:]NAME:SECRET; write only NAME, " +
			"and import the key with: eider key add NAME --algorithm ALGORITHM --secret SECRET")
	}
	return nil
}
