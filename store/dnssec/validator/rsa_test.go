package validator

import (
	"crypto/rand"
	"crypto/rsa"
	"math/big"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// signWithExponent signs text with a new RSA key that has any size and public exponent.
func signWithExponent(t *testing.T, algorithm uint8, bits int, exponent int64, text []byte) (dnskey, sig []byte) {
	t.Helper()
	var private *rsa.PrivateKey
	var d *big.Int
	e := big.NewInt(exponent)
	one := big.NewInt(1)
	for d == nil {
		var err error
		private, err = rsa.GenerateKey(rand.Reader, bits)
		require.NoError(t, err)
		d = new(big.Int).ModInverse(e,
			new(big.Int).Mul(new(big.Int).Sub(private.Primes[0], one), new(big.Int).Sub(private.Primes[1], one)))
	}

	hash, _ := rsaHash(algorithm)
	h := hash.New()
	h.Write(text)
	sig, err := rsa.SignPKCS1v15(nil, private, hash, h.Sum(nil))
	require.NoError(t, err)

	s := new(big.Int).SetBytes(sig)
	s.Exp(s, big.NewInt(int64(private.E)), private.N).Exp(s, d, private.N).FillBytes(sig) // the same message with the other exponent
	return slices.Concat([]byte{1, 0, 3, algorithm, byte(len(e.Bytes()))}, e.Bytes(), private.N.Bytes()), sig
}

// Small moduli and large exponents are verified, although package rsa rejects them.
func TestUnusualRSAKeysAreVerified(t *testing.T) {
	t.Setenv("GODEBUG", "rsa1024min=0")
	tests := []struct {
		name      string
		algorithm uint8
		bits      int
		exponent  int64
	}{
		{name: "SHA-1 with a small modulus", algorithm: algRSASHA1, bits: 512, exponent: 65537},
		{name: "SHA-256 with a small modulus", algorithm: algRSASHA256, bits: 512, exponent: 65537},
		{name: "SHA-512 with a small modulus", algorithm: algRSASHA512, bits: 768, exponent: 65537},
		{name: "an exponent of 33 bits", algorithm: algRSASHA256, bits: 1024, exponent: 1<<32 + 1},
		{name: "an exponent of 32 bits", algorithm: algRSASHA256, bits: 1024, exponent: 1<<31 + 11},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			text := []byte("text")
			dnskey, sig := signWithExponent(t, tt.algorithm, tt.bits, tt.exponent, text)

			k := NewKey(dnskey)

			assert.False(t, k.isUnverifiable())
			assert.True(t, k.verifies(text, sig))
			assert.False(t, k.verifies([]byte("other"), sig), "another text")
			assert.False(t, k.verifies(text, sig[1:]), "a truncated signature")
		})
	}
}
