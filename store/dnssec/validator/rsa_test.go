package validator

import (
	"crypto/rand"
	"crypto/rsa"
	"math/big"
	"slices"
	"testing"
)

// Small moduli and large exponents are verified, although package rsa rejects them.
func TestUnusualRSAKeysAreVerified(t *testing.T) {
	t.Setenv("GODEBUG", "rsa1024min=0")
	for _, tt := range []struct {
		algorithm uint8
		bits      int
		exponent  int64
	}{
		{algRSASHA1, 512, 65537},
		{algRSASHA256, 512, 65537},
		{algRSASHA512, 768, 65537},
		{algRSASHA256, 1024, 1<<32 + 1},
		{algRSASHA256, 1024, 1<<31 + 11},
	} {
		var private *rsa.PrivateKey
		var d *big.Int
		e := big.NewInt(tt.exponent)
		one := big.NewInt(1)
		for d == nil {
			var err error
			if private, err = rsa.GenerateKey(rand.Reader, tt.bits); err != nil {
				t.Fatal(err)
			}
			d = new(big.Int).ModInverse(e,
				new(big.Int).Mul(new(big.Int).Sub(private.Primes[0], one), new(big.Int).Sub(private.Primes[1], one)))
		}
		text := []byte("text")
		hash, _ := rsaHash(tt.algorithm)
		h := hash.New()
		h.Write(text)
		sig, err := rsa.SignPKCS1v15(nil, private, hash, h.Sum(nil))
		if err != nil {
			t.Fatal(err)
		}
		s := new(big.Int).SetBytes(sig)
		s.Exp(s, big.NewInt(int64(private.E)), private.N).Exp(s, d, private.N).FillBytes(sig) // the same message with the other exponent
		k := NewKey(slices.Concat([]byte{1, 0, 3, tt.algorithm, byte(len(e.Bytes()))}, e.Bytes(), private.N.Bytes()))
		if k.isUnverifiable() || !k.verifies(text, sig) || k.verifies([]byte("other"), sig) || k.verifies(text, sig[1:]) {
			t.Errorf("%+v: wrong result", tt)
		}
	}
}
