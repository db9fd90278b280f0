package tokens

import (
	"slices"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/operator/callers"
)

func TestRevocationCoversItsCertificates(t *testing.T) {
	store, _, now := newTestStore()
	for _, r := range []Revocation{{Operator: "alice"}, {Operator: "bob", Serial: "00AB"}} {
		if _, err := store.Revoke(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	earlier := now.Add(-time.Hour)
	later := now.Add(time.Second)
	for _, tt := range []struct {
		rule string
		cert callers.Certificate
		want bool
	}{
		{"any certificate of the name", callers.Certificate{Operator: "alice", Serial: "1", NotBefore: earlier}, true},
		{"a later certificate of the name", callers.Certificate{Operator: "alice", Serial: "2", NotBefore: later}, false},
		{"the serial", callers.Certificate{Operator: "bob", Serial: "ab", NotBefore: later}, true},
		{"another serial", callers.Certificate{Operator: "bob", Serial: "ac", NotBefore: earlier}, false},
		{"the serial of another operator", callers.Certificate{Operator: "carol", Serial: "ab", NotBefore: earlier}, false},
		{"a session without a mark", CertificateFromMark("bob", nil), true},
	} {
		if store.IsRevoked(tt.cert) != tt.want || store.IsRevoked(CertificateFromMark(tt.cert.Operator, tt.cert.Mark())) != tt.want {
			t.Errorf("%s: want revoked %t", tt.rule, tt.want)
		}
	}
}

func TestRestoreNeverWeakensARevocation(t *testing.T) {
	at := func(name string, seconds int64) Revocation {
		return Revocation{Operator: name, Revoked: time.Unix(seconds, 0)}
	}
	got, _ := laterRevocations([]Revocation{at("a", 2), at("b", 2)}, []Revocation{at("a", 1), at("b", 3), at("c", 1)}, false)
	if want := []Revocation{at("b", 3), at("c", 1)}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
