package httpclient

import (
	"crypto/x509"
	"fmt"
	"os"
	"sync"

	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/eider-dns/eider/store/util/usertext"
)

// extraCAEnv names the variable with a file of additional CAs. SSL_CERT_FILE cannot add any in the
// container image: as soon as a host has one CA, the built-in ones no longer apply.
const extraCAEnv = "EIDER_EXTRA_CA_FILE"

// trustedCAs returns the CAs of the host, or else the built-in ones, and those of extraCAEnv.
func trustedCAs() (*x509.CertPool, error) {
	TrustPublicCAs()
	pool, err := x509.SystemCertPool()
	if err != nil {
		return nil, fmt.Errorf("cannot read the CAs of this host: %w", err)
	}

	if file := os.Getenv(extraCAEnv); file != "" {
		if err := AddCAs(pool, file); err != nil {
			return nil, fmt.Errorf("cannot read %s: %w; correct it, and restart Eider", extraCAEnv, err)
		}
	}
	return pool, nil
}

// AddCAs adds the certificates of a PEM file to a pool.
func AddCAs(pool *x509.CertPool, file string) error {
	const maxFile = 64 << 20 // it may include the CAs of the system
	content, err := usertext.ReadFile(file, maxFile)
	if err != nil {
		return err
	}

	if !pool.AppendCertsFromPEM(content) {
		return fmt.Errorf("no certificate in %s", file)
	}
	return nil
}

// TrustPublicCAs adds the CAs trusted by browsers if the system has none, as in the container
// image. It takes some milliseconds, so it runs only when a CA is needed.
func TrustPublicCAs() { setFallbackRoots() }

var setFallbackRoots = sync.OnceFunc(func() {
	pool := x509.NewCertPool()
	for root := range bundle.Roots() {
		cert, err := x509.ParseCertificate(root.Certificate)
		switch {
		case err != nil: // unsupported by this Go version
		case root.Constraint == nil:
			pool.AddCert(cert)
		default:
			pool.AddCertWithConstraint(cert, root.Constraint)
		}
	}
	x509.SetFallbackRoots(pool)
})
