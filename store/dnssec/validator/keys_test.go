package validator

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/asn1"
	"io"
	"math/big"
	"slices"
	"testing"
)

// newTestKey returns a private key and its DNSKEY rdata.
func newTestKey(t testing.TB, algorithm uint8) (private crypto.Signer, dnskey []byte) {
	t.Helper()
	dnskey = []byte{1, 1, 3, algorithm}
	if algorithm == algEd25519 {
		public, private, err := ed25519.GenerateKey(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return private, append(dnskey, public...)
	}
	k, err := ecdsa.GenerateKey(map[uint8]elliptic.Curve{algP256: elliptic.P256(), algP384: elliptic.P384()}[algorithm], rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	public, err := k.PublicKey.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	return k, append(dnskey, public[1:]...)
}

// testSignature returns a signature in the format of an RRSIG. It is deterministic if random is nil.
func testSignature(t testing.TB, k *Key, private crypto.Signer, random io.Reader, text []byte) []byte {
	t.Helper()
	if p, ok := private.(ed25519.PrivateKey); ok {
		return ed25519.Sign(p, text)
	}
	digest, hash := k.digest(text)
	encoded, err := private.Sign(random, digest, hash)
	if err != nil {
		t.Fatal(err)
	}
	var numbers []*big.Int
	if _, err := asn1.Unmarshal(encoded, &numbers); err != nil {
		t.Fatal(err)
	}
	return append(numbers[0].FillBytes(make([]byte, len(digest))), numbers[1].FillBytes(make([]byte, len(digest)))...)
}

// Verification has the same result with and without the private key.
func TestPrivateKeyVerificationMatchesPublic(t *testing.T) {
	text := []byte("text")
	for _, algorithm := range []uint8{algP256, algP384, algEd25519} {
		private, dnskey := newTestKey(t, algorithm)
		other, _ := newTestKey(t, algorithm)
		with := NewKeyPair(dnskey, private)
		without := NewKey(dnskey)
		mismatched := NewKeyPair(dnskey, other)
		if with.private == nil || mismatched.private != nil {
			t.Fatalf("algorithm %d: exactly the matching private key must be used", algorithm)
		}
		own := testSignature(t, with, private, nil, text)
		modified := slices.Clone(own)
		modified[len(modified)-3]++
		for name, tt := range map[string]struct {
			sig  []byte
			want bool
		}{
			"deterministic": {own, true},
			"random nonce":  {testSignature(t, with, private, rand.Reader, text), true},
			"modified":      {modified, false},
			"truncated":     {own[1:], false},
			"zero":          {make([]byte, len(own)), false},
			"another key":   {testSignature(t, with, other, nil, text), false},
		} {
			for i, k := range []*Key{with, without, mismatched} {
				if got := k.verifies(text, tt.sig); got != tt.want {
					t.Errorf("algorithm %d, %s, key %d: valid = %v", algorithm, name, i, got)
				}
			}
		}
	}
}

func BenchmarkVerify(b *testing.B) {
	private, dnskey := newTestKey(b, algP256)
	text := []byte("text")
	for name, k := range map[string]*Key{"private": NewKeyPair(dnskey, private), "public": NewKey(dnskey)} {
		sig := testSignature(b, k, private, nil, text)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				k.verifies(text, sig)
			}
		})
	}
}

func TestEncodeECDSAMatchesASN1(t *testing.T) {
	for _, start := range [][]byte{{0x7f}, {0x80}, {0, 0x7f}, {0, 0x80}, {0, 0, 1}, {}} {
		number := append(start, make([]byte, 48-len(start))...)
		n := new(big.Int).SetBytes(number)
		want, err := asn1.Marshal([]*big.Int{n, n})
		if got := encodeECDSA(slices.Concat(number, number)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%x: got %x, want %x, %v", number, got, want, err)
		}
	}
}
