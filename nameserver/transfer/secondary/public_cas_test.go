package secondary

import (
	"crypto/x509"
	"testing"
)

// Primaries with a server name and no configured CA are verified with public CAs, even if the
// system has none.
func TestPublicCAs(t *testing.T) {
	t.Setenv("GODEBUG", "x509usefallbackroots=1") // simulates a system without CAs
	if _, err := (&Client{Primary: Primary{TLS: true, Server: "ns1.example.org"}}).tlsConfig(); err != nil {
		t.Fatal(err)
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		t.Fatal(err)
	}
	if n := len(pool.Subjects()); n < 50 { //nolint:staticcheck // it leaves out those of the system, which is what is asked
		t.Errorf("%d public CAs", n)
	}
}
