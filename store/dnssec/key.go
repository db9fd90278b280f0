package dnssec

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Signing algorithms: those of RFC 8624 section 3.1, and RSA/SHA-512 for imported zones.
// GenerateKey supports only some of them.
const (
	RSASHA256       = 8
	RSASHA512       = 10
	ECDSAP256SHA256 = 13
	ECDSAP384SHA384 = 14
	ED25519         = 15
)

// Flags of a DNSKEY (RFC 4034 section 2.1.1, RFC 5011 section 3).
const (
	FlagZone   = 256
	FlagRevoke = 128
	FlagSEP    = 1 // a KSK or CSK
)

// Role selects the RRsets that a key signs.
type Role uint8

// Key roles. A combined signing key (CSK) has both.
const (
	SignsKeys Role = 1 << iota // KSK: DNSKEY, CDS and CDNSKEY at the apex
	SignsZone                  // ZSK: all other RRsets
)

// Key is a key pair of a zone. It is safe for concurrent use.
type Key struct {
	DNSKEY  []byte        // rdata: flags, protocol, algorithm, public key
	Private crypto.Signer // must be deterministic
	Signs   Role
}

const dnskeyHeader = 4

// ErrKey is wrapped by all errors for invalid or unsupported keys.
var ErrKey = errors.New("unusable key")

// Tag returns the key tag.
func (k *Key) Tag() uint16 { return KeyTag(k.DNSKEY) }

// Algorithm returns the algorithm number.
func (k *Key) Algorithm() uint8 { return KeyAlgorithm(k.DNSKEY) }

// CompleteRoles changes the roles of the keys that a zone publishes, so that each algorithm signs
// both the DNSKEY RRset and the other data (RFC 4035 section 2.2). If an algorithm has keys in only
// one role, they get both. A key without a role is only published.
func CompleteRoles(keys []Key) {
	roles := make(map[uint8]Role)
	for i := range keys {
		roles[keys[i].Algorithm()] |= keys[i].Signs
	}

	for i := range keys {
		key := &keys[i]
		covered := roles[key.Algorithm()]
		if key.Signs != 0 || covered == 0 {
			key.Signs |= (SignsKeys | SignsZone) &^ covered
		}
	}
}

// KeyTag returns the key tag of DNSKEY rdata (RFC 4034 appendix B).
func KeyTag(dnskey []byte) uint16 { return record.KeyTag(dnskey) }

// KeyAlgorithm returns the algorithm of DNSKEY rdata, or 0 if it is too short.
func KeyAlgorithm(dnskey []byte) uint8 {
	if len(dnskey) < dnskeyHeader {
		return 0
	}
	return dnskey[3]
}

// KeyFlags returns the flags of DNSKEY rdata, or 0 if it is too short.
func KeyFlags(dnskey []byte) uint16 {
	if len(dnskey) < dnskeyHeader {
		return 0
	}
	return binary.BigEndian.Uint16(dnskey)
}

// KeyBits returns the key size of DNSKEY rdata: the size of the RSA modulus or of the curve.
func KeyBits(dnskey []byte) int {
	if len(dnskey) <= dnskeyHeader {
		return 0
	}
	key := dnskey[dnskeyHeader:]
	switch KeyAlgorithm(dnskey) {
	case ECDSAP256SHA256, ECDSAP384SHA384:
		return len(key) * 4 // two coordinates
	case ED25519:
		return len(key) * 8
	}
	skip := 1 + int(key[0]) // the exponent (RFC 3110 section 2)
	if key[0] == 0 && len(key) > 2 {
		skip = 3 + int(key[1])<<8 + int(key[2])
	}
	if skip >= len(key) {
		return 0
	}
	return new(big.Int).SetBytes(key[skip:]).BitLen()
}

// GenerateKey generates a key of algorithm 13 or 15 whose key tag is not in avoid, even after
// revocation. The key is a KSK if flags include FlagSEP, and otherwise a ZSK. For a CSK, set Signs.
func GenerateKey(algorithm uint8, flags uint16, avoid []uint16) (Key, error) {
	for {
		var private crypto.Signer
		var err error
		switch algorithm {
		case ECDSAP256SHA256:
			private, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		case ED25519:
			_, private, err = ed25519.GenerateKey(rand.Reader)
		default:
			return Key{}, fmt.Errorf("%w: only algorithms %d (ECDSA P-256) and %d (Ed25519) can be generated, not %d",
				ErrKey, ECDSAP256SHA256, ED25519, algorithm)
		}
		if err != nil {
			return Key{}, err
		}
		k, err := NewKey(algorithm, flags, private)
		if err != nil {
			return Key{}, err
		}
		revoked := slices.Clone(k.DNSKEY)
		revoked[1] |= FlagRevoke
		if !slices.Contains(avoid, k.Tag()) && !slices.Contains(avoid, KeyTag(revoked)) {
			return k, nil
		}
	}
}

// NewKey returns the Key for a private key.
func NewKey(algorithm uint8, flags uint16, private crypto.Signer) (Key, error) {
	public, err := encodePublicKey(algorithm, private.Public())
	if err != nil {
		return Key{}, err
	}
	k := Key{Private: private, Signs: SignsZone}
	if flags&FlagSEP != 0 {
		k.Signs = SignsKeys
	}
	k.DNSKEY = append(binary.BigEndian.AppendUint16(nil, flags), 3, algorithm)
	k.DNSKEY = append(k.DNSKEY, public...)
	return k, nil
}

// RSA key sizes in bits that RFC 8624 and resolvers accept.
const minRSA, maxRSA = 1024, 4096

// encodePublicKey returns the public key field of a DNSKEY (RFC 3110 section 2, RFC 6605 section 4,
// RFC 8080 section 3).
func encodePublicKey(algorithm uint8, public crypto.PublicKey) ([]byte, error) {
	switch p := public.(type) {
	case *ecdsa.PublicKey:
		isP256 := algorithm == ECDSAP256SHA256 && p.Curve == elliptic.P256()
		isP384 := algorithm == ECDSAP384SHA384 && p.Curve == elliptic.P384()
		if isP256 || isP384 {
			b, err := p.Bytes()
			if err != nil {
				return nil, fmt.Errorf("%w: %w", ErrKey, err)
			}
			return b[1:], nil // without the marker for uncompressed points
		}
	case ed25519.PublicKey:
		if algorithm == ED25519 {
			return p, nil
		}
	case *rsa.PublicKey:
		if algorithm != RSASHA256 && algorithm != RSASHA512 {
			break
		}
		if n := p.N.BitLen(); n < minRSA || n > maxRSA {
			return nil, fmt.Errorf("%w: unsupported RSA key size of %d bits; supported: %d to %d", ErrKey, n, minRSA, maxRSA)
		}
		e := big.NewInt(int64(p.E)).Bytes()
		return append(append([]byte{byte(len(e))}, e...), p.N.Bytes()...), nil
	}
	return nil, fmt.Errorf("%w: a private key of type %T does not match algorithm %d; supported algorithms: 8, 10, 13, 14 and 15",
		ErrKey, public, algorithm)
}

// MarshalPrivate returns the private key in PKCS #8. It fails for keys in a hardware module.
func (k *Key) MarshalPrivate() ([]byte, error) { return x509.MarshalPKCS8PrivateKey(k.Private) }

// ParsePrivate returns the Key for DNSKEY rdata and the matching private key in PKCS #8.
func ParsePrivate(dnskey, pkcs8 []byte) (Key, error) {
	signer, err := parsePKCS8(pkcs8)
	if err != nil {
		return Key{}, err
	}
	return matchKey(dnskey, signer)
}

func parsePKCS8(der []byte) (crypto.Signer, error) {
	private, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKey, err)
	}
	signer, ok := private.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("%w: a private key of type %T cannot sign", ErrKey, private)
	}
	return signer, nil
}

// matchKey returns the Key for existing DNSKEY rdata, which must match private.
func matchKey(dnskey []byte, private crypto.Signer) (Key, error) {
	if len(dnskey) < dnskeyHeader || dnskey[2] != 3 || KeyFlags(dnskey)&FlagZone == 0 {
		return Key{}, fmt.Errorf("%w: the DNSKEY is not a zone key (flags 256 or 257, protocol 3)", ErrKey)
	}
	k, err := NewKey(KeyAlgorithm(dnskey), KeyFlags(dnskey), private)
	if err != nil {
		return Key{}, err
	}
	if !slices.Equal(k.DNSKEY, dnskey) {
		return Key{}, fmt.Errorf("%w: the private key does not match DNSKEY %d", ErrKey, KeyTag(dnskey))
	}
	return k, nil
}

// DS digest types (RFC 4034, RFC 4509, RFC 6605). Eider never publishes SHA-1 digests.
const (
	DigestSHA1   = record.DigestSHA1
	DigestSHA256 = record.DigestSHA256
	DigestSHA384 = record.DigestSHA384
)

// DS returns the DS or CDS rdata for a key of the zone at apex (RFC 4034 section 5.1.4), or nil for
// an unsupported digest type.
func DS(apex record.Name, dnskey []byte, digest uint8) []byte {
	return record.DSOf(apex, dnskey, digest)
}

// DeleteCDS and DeleteCDNSKEY ask the parent zone to remove all DS records (RFC 8078 section 4).
var (
	DeleteCDS     = []byte{0, 0, 0, 0, 0}
	DeleteCDNSKEY = []byte{0, 0, 3, 0, 0}
)
