package pki

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

// RenewalDue returns the time from which the expiration of a certificate is reported: WarnBefore in
// advance, but only in the last quarter of its lifetime. Automatic CAs renew when a third is left.
func RenewalDue(notBefore, notAfter time.Time) time.Time {
	return notAfter.Add(-min(WarnBefore, notAfter.Sub(notBefore)/4))
}

// Expiry returns the expiration of the node's certificate, and that of the CA with the longest
// validity among those that signed it. After that, other nodes reject this node.
func (k *Keeper) Expiry() (cert, ca time.Time) {
	certs := k.state.Load()
	return certs.pair.Leaf.NotAfter, certs.issuer.NotAfter
}

// RenewalDue returns the times from which the results of Expiry are reported.
func (k *Keeper) RenewalDue() (cert, ca time.Time) {
	certs := k.state.Load()
	return RenewalDue(certs.pair.Leaf.NotBefore, certs.pair.Leaf.NotAfter), RenewalDue(certs.issuer.NotBefore, certs.issuer.NotAfter)
}

// findIssuer returns the trusted CA with the longest validity among those that signed chain.
func (certs *certificates) findIssuer(chain []*x509.Certificate) (issuer *x509.Certificate) {
	chains, err := certs.chains(chain, x509.ExtKeyUsageAny, chain[0].NotBefore)
	if err != nil { // the CA is newer than the certificate; use the first one
		return certs.cas[0]
	}
	for _, c := range chains {
		if root := c[len(c)-1]; issuer == nil || root.NotAfter.After(issuer.NotAfter) {
			issuer = root
		}
	}
	return issuer
}

// warnExpiry logs a warning once a day if a certificate expires soon.
func (k *Keeper) warnExpiry() {
	now := k.o.Now()
	certs := k.state.Load()
	k.mu.Lock()
	due := now.Sub(k.lastWarning) >= warnInterval
	k.mu.Unlock()
	cert := certs.pair.Leaf
	if !due || cert == nil {
		return
	}
	subject := "certificate"
	effect := "clients that verify certificates reject this node"
	if !k.o.isPublic() {
		effect = "other nodes reject this node"
		if !certs.issuer.NotAfter.After(cert.NotAfter) {
			cert = certs.issuer
			subject = "CA certificate"
		}
	}
	switch left := cert.NotAfter.Sub(now); {
	case left <= 0:
		k.o.Log.Error("certificate expired, or the clock of this host is wrong",
			slog.String("which", subject), slog.Time("expires", cert.NotAfter), slog.String("so", effect))
	case now.After(RenewalDue(cert.NotBefore, cert.NotAfter)):
		k.o.Log.Warn("certificate expires soon", slog.String("which", subject), slog.Time("expires", cert.NotAfter),
			slog.String("left", left.Round(time.Hour).String()), slog.String("then", effect))
	default:
		return
	}
	k.mu.Lock()
	k.lastWarning = now
	k.mu.Unlock()
}

// ValidityError reports that a certificate or its CA is not valid at the time of the local clock.
type ValidityError struct {
	cause x509.CertificateInvalidError
	now   time.Time
}

// explainValidity returns a ValidityError if err is about the validity period, and otherwise err.
func explainValidity(err error, now time.Time) error {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return &ValidityError{invalid, now}
	}
	return err
}

// IsExpired reports whether the certificate has expired. Otherwise it is not valid yet.
func (e *ValidityError) IsExpired() bool { return e.now.After(e.cause.Cert.NotAfter) }

func (e *ValidityError) Error() string {
	cert := e.cause.Cert
	now := e.now.UTC().Format(time.RFC3339)
	if e.IsExpired() {
		return fmt.Sprintf("the certificate of %.80q expired %s, and the clock of this host shows %s; "+
			"correct the clock if it is wrong, otherwise renew the certificate",
			cert.Subject.CommonName, cert.NotAfter.UTC().Format(time.RFC3339), now)
	}
	return fmt.Sprintf("the certificate of %.80q is not valid before %s, but the clock of this host shows %s; correct the clock",
		cert.Subject.CommonName, cert.NotBefore.UTC().Format(time.RFC3339), now)
}

func (e *ValidityError) Unwrap() error { return e.cause }

// Reasons why another node rejects the certificate of this one.
var (
	ErrOwnExpired = errors.New("it rejects the certificate of this node, which has expired; renew it with `eider certificate node`")
	ErrPeerClock  = errors.New("it rejects the valid certificate of this node, although both have the same CA; " +
		"check the clock of its host")
	errUntrusted = errors.New("it rejects the certificate of this node; check that its tls.ca_file has the CA of this node, and its clock")
)

// ExplainRejection returns the reason why the verified node of a connection has rejected the
// certificate of this one, which a TLS alert does not contain. A node trusts the CA of its own
// certificate, so if that CA also signed a certificate that is valid now, only the clock remains.
func (k *Keeper) ExplainRejection(cs tls.ConnectionState) error {
	own := k.state.Load().pair.Leaf
	peer := cs.PeerCertificates[0]
	switch {
	case k.o.Now().After(own.NotAfter):
		return ErrOwnExpired
	case bytes.Equal(own.RawIssuer, peer.RawIssuer) && bytes.Equal(own.AuthorityKeyId, peer.AuthorityKeyId):
		return ErrPeerClock
	}
	return errUntrusted
}
