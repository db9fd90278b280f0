package validator

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/binary"

	"github.com/cloudflare/circl/sign/ed448"
)

// Supported algorithms (RFC 8624 section 3.1).
const (
	algRSASHA1      = 5
	algRSASHA1NSEC3 = 7
	algRSASHA256    = 8
	algRSASHA512    = 10
	algP256         = 13
	algP384         = 14
	algEd25519      = 15
	algEd448        = 16
)

// Offsets in DNSKEY rdata (RFC 4034 section 2.1).
const (
	protocolAt  = 2
	algorithmAt = 3
	publicAt    = 4
)

// Flags of a DNSKEY (RFC 4034 section 2.1.1).
const (
	zoneFlag   = 256
	revokeFlag = 128 // RFC 5011 section 2.1
	sepFlag    = 1
)

// Key verifies the signatures of a DNSKEY. It is safe for concurrent use.
type Key struct {
	dnskey    []byte
	algorithm uint8
	tag       uint16
	public    crypto.PublicKey // nil if the algorithm or encoding is unsupported

	// private allows faster verification with the same result. Only the standard library computes
	// with it, in constant time.
	private crypto.Signer
}

// NewKey parses DNSKEY rdata.
func NewKey(dnskey []byte) *Key {
	k := &Key{dnskey: dnskey, tag: tagOf(dnskey)}
	if len(dnskey) <= publicAt {
		return k
	}
	k.algorithm = dnskey[algorithmAt]
	key := dnskey[publicAt:]
	switch k.algorithm {
	case algP256, algP384:
		curve := elliptic.P256()
		if k.algorithm == algP384 {
			curve = elliptic.P384()
		}
		if p, err := ecdsa.ParseUncompressedPublicKey(curve, append([]byte{4}, key...)); err == nil {
			k.public = p
		}
	case algEd25519:
		if len(key) == ed25519.PublicKeySize {
			k.public = ed25519.PublicKey(key)
		}
	case algEd448:
		if len(key) == ed448.PublicKeySize {
			k.public = ed448.PublicKey(key)
		}
	case algRSASHA1, algRSASHA1NSEC3, algRSASHA256, algRSASHA512:
		if p := parseRSA(key); p != nil {
			k.public = p
		}
	}
	return k
}

// NewKeyPair is like NewKey, but uses the private key for faster verification if it matches.
func NewKeyPair(dnskey []byte, private crypto.Signer) *Key {
	k := NewKey(dnskey)
	// The key is derived again from its secret, so that it shares no memory with that of the signer.
	switch p := private.(type) {
	case *ecdsa.PrivateKey:
		scalar, err := p.Bytes()
		if err != nil {
			return k
		}
		if pair, err := ecdsa.ParseRawPrivateKey(p.Curve, scalar); err == nil && pair.PublicKey.Equal(k.public) {
			k.private = pair
		}
	case ed25519.PrivateKey:
		if pair := ed25519.NewKeyFromSeed(p.Seed()); pair.Public().(ed25519.PublicKey).Equal(k.public) {
			k.private = pair
		}
	}
	return k
}

// tagOf returns the key tag (RFC 4034 appendix B).
func tagOf(dnskey []byte) uint16 {
	var sum uint32
	for len(dnskey) > 1 {
		sum += uint32(binary.BigEndian.Uint16(dnskey))
		dnskey = dnskey[2:]
	}
	if len(dnskey) == 1 {
		sum += uint32(dnskey[0]) << 8
	}
	return uint16(sum + sum>>16)
}

// isUnverifiable reports whether resolvers may support the key although this package does not. That
// is not the case for a malformed key of a supported elliptic curve.
func (k *Key) isUnverifiable() bool {
	return k.public == nil && (k.algorithm < algP256 || k.algorithm > algEd448)
}

func (k *Key) hasFlag(flag uint16) bool { return binary.BigEndian.Uint16(k.dnskey)&flag != 0 }

// digest returns the hash of text for an ECDSA key, and the hash function.
func (k *Key) digest(text []byte) ([]byte, crypto.Hash) {
	if k.algorithm == algP256 {
		sum := sha256.Sum256(text)
		return sum[:], crypto.SHA256
	}
	sum := sha512.Sum384(text)
	return sum[:], crypto.SHA384
}

// reproduces reports whether the private key creates the signature sig again, which is faster than
// verification. Eider's signatures are deterministic (RFC 6979, RFC 8032 section 5.1.6), but those
// of other signers may be valid although they differ.
func (k *Key) reproduces(message []byte, hash crypto.Hash, sig []byte) bool {
	if k.private == nil {
		return false
	}
	own, err := k.private.Sign(nil, message, hash)
	return err == nil && subtle.ConstantTimeCompare(own, sig) == 1
}

// verifies reports whether sig is the key's signature of text.
func (k *Key) verifies(text, sig []byte) bool {
	switch p := k.public.(type) {
	case *ecdsa.PublicKey:
		if len(sig) != p.Params().BitSize/4 {
			return false
		}
		encoded := encodeECDSA(sig)
		digest, hash := k.digest(text)
		return k.reproduces(digest, hash, encoded) || ecdsa.VerifyASN1(p, digest, encoded)
	case ed25519.PublicKey:
		return k.reproduces(text, crypto.Hash(0), sig) || ed25519.Verify(p, text, sig)
	case ed448.PublicKey:
		return ed448.Verify(p, text, sig, "") // no context (RFC 8080 section 4)
	case *rsaKey:
		return p.verifies(k.algorithm, text, sig)
	}
	return false
}

// encodeECDSA converts r and s of a signature (RFC 6605 section 4) to an ASN.1 sequence. With the
// supported curves, all lengths fit into one byte.
func encodeECDSA(sig []byte) []byte {
	const sequence, integer = 0x30, 0x02
	der := append(make([]byte, 0, len(sig)+8), sequence, 0)
	for _, number := range [][]byte{sig[:len(sig)/2], sig[len(sig)/2:]} {
		number = bytes.TrimLeft(number, "\x00")
		if len(number) == 0 || number[0] >= 0x80 { // it would be empty or negative
			der = append(der, integer, byte(len(number)+1), 0)
		} else {
			der = append(der, integer, byte(len(number)))
		}
		der = append(der, number...)
	}
	der[1] = byte(len(der) - 2)
	return der
}
