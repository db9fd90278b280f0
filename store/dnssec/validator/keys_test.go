package validator

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"fmt"
	"testing"
)

// Verification has the same result with and without the private key, singly and in pairs.
func TestPrivateKeyVerificationMatchesPublic(t *testing.T) {
	type pair struct {
		algorithm uint8
		private   crypto.Signer
		public    []byte
	}
	var pairs []pair
	for algorithm, curve := range map[uint8]elliptic.Curve{algP256: elliptic.P256(), algP384: elliptic.P384()} {
		k, err := ecdsa.GenerateKey(curve, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		public, err := k.PublicKey.Bytes()
		if err != nil {
			t.Fatal(err)
		}
		pairs = append(pairs, pair{algorithm, k, public[1:]})
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	pairs = append(pairs, pair{algEd25519, private, public})
	for _, p := range pairs {
		dnskey := append([]byte{1, 1, 3, p.algorithm}, p.public...)
		with, without := NewKeyPair(dnskey, p.private), NewKey(dnskey)
		if with.curve == nil && with.seed == nil {
			t.Fatalf("algorithm %d: the private key is not used", p.algorithm)
		}
		if p.algorithm == algEd25519 {
			text := []byte("text")
			sig := ed25519.Sign(private, text)
			other := append([]byte{1}, sig[1:]...)
			if !with.verifies(text, sig) || !without.verifies(text, sig) || with.verifies(text, other) || without.verifies(text, other) {
				t.Error("algorithm 15: results differ")
			}
			continue
		}
		var valid, bad []claim
		for i := range 9 {
			text := fmt.Append(nil, "text", i)
			r, s, err := ecdsa.Sign(rand.Reader, p.private.(*ecdsa.PrivateKey), with.digest(text))
			if err != nil {
				t.Fatal(err)
			}
			sig := make([]byte, len(p.public))
			r.FillBytes(sig[:len(sig)/2])
			s.FillBytes(sig[len(sig)/2:])
			for _, at := range []int{-1, 3, len(sig) - 3} {
				if at >= 0 {
					sig[at]++
				}
				c, ok := with.newClaim(with.digest(text), sig)
				c.set = &signedSet{valid: 1}
				if accepted := without.verifies(text, sig); !ok || accepted != c.holds() || accepted != (at < 0) {
					t.Errorf("algorithm %d, byte %d modified: valid = %v without the private key", p.algorithm, at, accepted)
				}
				if at < 0 {
					valid = append(valid, c)
				} else {
					bad = append(bad, c)
				}
			}
		}
		for i := range valid[1:] {
			if !bothHold(&valid[i], &valid[i+1]) || bothHold(&valid[i], &bad[i]) || bothHold(&bad[i], &valid[i]) || bothHold(&bad[i], &bad[i+1]) {
				t.Errorf("algorithm %d: a pair has another result than its signatures", p.algorithm)
			}
		}
		verifyClaims(append(valid, bad...))
		for _, c := range valid {
			if c.set.valid != 1 || len(c.set.messages) != 0 {
				t.Errorf("algorithm %d: a valid signature is rejected: %v", p.algorithm, c.set.messages)
			}
		}
		for _, c := range bad {
			if c.set.valid != 0 || len(c.set.messages) != 1 {
				t.Errorf("algorithm %d: an invalid signature is accepted", p.algorithm)
			}
		}
	}
}
