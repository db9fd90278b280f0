package invitation

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"time"
)

// Protocol is the ALPN name of connections with a token. Each has one request and one response.
const Protocol = "eider-invitation"

const (
	admitTimeout    = 15 * time.Second
	exchangeTimeout = 2 * admitTimeout
	maxRequest      = 512 // bytes
)

// The steps of a host, in order.
const (
	stepPreview = "preview"
	stepFetch   = "fetch"
	stepConfirm = "confirm"
)

type request struct {
	Step  string `json:"step"`
	Claim string `json:"claim"`
}

type response struct {
	Error   string  `json:"error,omitempty"`
	Preview Preview `json:"preview,omitzero"`
	Files   []byte  `json:"files,omitempty"`
}

// Preview is the part of an invitation that a host can read without claiming it.
type Preview struct {
	Terms
	Config []byte    `json:"config"`
	Clock  time.Time `json:"clock"` // of the inviting node

	Cluster Cluster `json:"cluster,omitzero"`
}

// pinnedConfig returns the TLS configuration of either end. Certificates only carry the keys, so
// neither a CA nor a clock is involved.
func pinnedConfig(key ed25519.PrivateKey, verify func(peer ed25519.PublicKey) error) (*tls.Config, error) {
	template := &x509.Certificate{}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{Protocol}, SessionTicketsDisabled: true,
		Certificates:       []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		ClientAuth:         tls.RequireAnyClientCert,
		InsecureSkipVerify: true, // VerifyConnection is used instead
		VerifyConnection:   func(cs tls.ConnectionState) error { return verify(peerKey(cs)) },
	}, nil
}

func peerKey(cs tls.ConnectionState) (key ed25519.PublicKey) {
	if len(cs.PeerCertificates) > 0 {
		key, _ = cs.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	}
	return key
}
