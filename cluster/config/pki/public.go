package pki

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"time"
)

// PublicCertificate is a certificate for clients outside of the cluster, issued by any CA that they
// trust. Like a Keeper, it reloads its files. It is safe for concurrent use.
type PublicCertificate struct{ k *Keeper }

// OpenPublic loads a certificate, followed by intermediate ones, and its key, and follows the files
// until Close. If the files are still unusable, it also returns an error. To distinguish
// its messages from those of the cluster's certificates, add an attribute to log.
func OpenPublic(cert, key string, log *slog.Logger) (*PublicCertificate, error) {
	return openPublic(Options{Files: Files{Cert: cert, Key: key}, Log: log})
}

func openPublic(o Options) (*PublicCertificate, error) {
	k, err := Open(o)
	return &PublicCertificate{k}, err
}

var errNoCertificate = errors.New("no usable certificate yet")

// Get returns the current certificate. It can be used as tls.Config.GetCertificate.
func (p *PublicCertificate) Get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	pair := &p.k.state.Load().pair
	if pair.Leaf == nil {
		return nil, errNoCertificate
	}
	return pair, nil
}

// Expiry returns the expiration of the certificate, or zero before the first certificate is loaded.
func (p *PublicCertificate) Expiry() time.Time {
	if leaf := p.k.state.Load().pair.Leaf; leaf != nil {
		return leaf.NotAfter
	}
	return time.Time{}
}

// RenewalDue returns the time by which the certificate should have been renewed.
func (p *PublicCertificate) RenewalDue() time.Time {
	leaf := p.k.state.Load().pair.Leaf
	if leaf == nil {
		return time.Time{}
	}
	return RenewalDue(leaf.NotBefore, leaf.NotAfter)
}

// LoadError is like Keeper.LoadError.
func (p *PublicCertificate) LoadError() string { return p.k.LoadError() }

// FailedReloads returns the number of failed reloads.
func (p *PublicCertificate) FailedReloads() uint64 { return p.k.FailedReloads() }

// Reload is like Keeper.Reload.
func (p *PublicCertificate) Reload() error { return p.k.Reload() }

// PrepareSwitch is like Keeper.PrepareSwitch.
func (p *PublicCertificate) PrepareSwitch(cert, key string) (activate func(), err error) {
	return p.k.PrepareSwitch(cert, key)
}

// Close stops following the files.
func (p *PublicCertificate) Close() { p.k.Close() }

// isPublic reports whether the certificate is for clients outside of the cluster, which have their
// own CAs.
func (o *Options) isPublic() bool { return o.Files.CA == "" }

// loadPublic loads a certificate that servers can use. It does not verify the issuer: clients
// decide whom they trust, or may know the key.
func loadPublic(f Files) (*certificates, error) {
	pair, err := loadPair(f.Cert, f.Key)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w; get a certificate for the name of this server from a CA; "+
			"Let's Encrypt, for example, creates fullchain.pem and privkey.pem",
			err)
	}
	if err != nil {
		return nil, err
	}
	usages := pair.Leaf.ExtKeyUsage
	if len(usages) > 0 && !slices.Contains(usages, x509.ExtKeyUsageServerAuth) && !slices.Contains(usages, x509.ExtKeyUsageAny) {
		return nil, fmt.Errorf("%s is not a server certificate; it requires the extended key usage serverAuth", f.Cert)
	}
	return &certificates{pair: pair}, nil
}

// keyOrderHint returns a hint if the key belongs to a certificate that is not the first one of the
// file.
func keyOrderHint(certs []*x509.Certificate, matches func(*x509.Certificate) bool) string {
	if slices.ContainsFunc(certs[1:], matches) {
		return "; it matches a later certificate in this file, which must come first"
	}
	return ""
}
