package validator

import (
	"bytes"
	"crypto"
	"crypto/rsa"
	_ "crypto/sha1" // for zones of other signers
	"math/big"
	"slices"
)

const (
	// maxModulus is the maximum size of an RSA modulus in bytes (RFC 3110 section 2).
	maxModulus = 512
	// maxExponent is the maximum size of an RSA exponent in bytes. Larger ones make verification
	// slow.
	maxExponent = 8

	// Package rsa accepts keys within these limits, in bits.
	minStandardModulus  = 1024
	maxStandardExponent = 31
)

// rsaKey is an RSA public key. Resolvers also accept smaller moduli and larger exponents than
// package rsa does, such as 2^32+1 of old releases of BIND.
type rsaKey struct{ n, e *big.Int }

// parseRSA parses an RSA key (RFC 3110 section 2). It returns nil if the key is unsupported.
func parseRSA(key []byte) *rsaKey {
	exponentLen := int(key[0])
	if exponentLen == 0 || exponentLen > maxExponent {
		return nil
	}
	modulusAt := 1 + exponentLen
	if len(key) <= modulusAt || len(key) > modulusAt+maxModulus {
		return nil
	}
	return &rsaKey{e: new(big.Int).SetBytes(key[1:modulusAt]), n: new(big.Int).SetBytes(key[modulusAt:])}
}

// rsaHash returns the hash function of an algorithm, and the prefix of its DigestInfo (RFC 3110
// section 3, RFC 5702 section 3).
func rsaHash(algorithm uint8) (hash crypto.Hash, prefix string) {
	switch algorithm {
	case algRSASHA256:
		return crypto.SHA256, "\x30\x31\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x01\x05\x00\x04\x20"
	case algRSASHA512:
		return crypto.SHA512, "\x30\x51\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x03\x05\x00\x04\x40"
	}
	return crypto.SHA1, "\x30\x21\x30\x09\x06\x05\x2b\x0e\x03\x02\x1a\x05\x00\x04\x14"
}

// minPadding is the minimum number of padding bytes in a signature (RFC 8017 section 9.2).
const minPadding = 8

// verifies reports whether sig is the key's signature of text (RFC 8017 section 8.2.2).
func (k *rsaKey) verifies(algorithm uint8, text, sig []byte) bool {
	hash, prefix := rsaHash(algorithm)
	h := hash.New()
	h.Write(text)
	digest := h.Sum(nil)
	if k.n.BitLen() >= minStandardModulus && k.e.BitLen() <= maxStandardExponent {
		return rsa.VerifyPKCS1v15(&rsa.PublicKey{N: k.n, E: int(k.e.Int64())}, hash, digest, sig) == nil
	}

	size := (k.n.BitLen() + 7) / 8
	s := new(big.Int).SetBytes(sig)
	padding := size - 3 - len(prefix) - len(digest)
	isKeyUsable := padding >= minPadding && k.e.BitLen() >= 2
	if !isKeyUsable || len(sig) != size || s.Cmp(k.n) >= 0 {
		return false
	}

	want := slices.Concat([]byte{0, 1}, bytes.Repeat([]byte{0xff}, padding), []byte{0}, []byte(prefix), digest)
	return bytes.Equal(s.Exp(s, k.e, k.n).FillBytes(make([]byte, size)), want)
}
