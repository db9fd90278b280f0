package pki

import (
	"crypto"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"slices"
)

const (
	// transitionalType is the PEM type of a transitional CA. Other programs skip such a block.
	transitionalType = "EIDER TRANSITIONAL CA"
	nextSecretHeader = "Next-Secret"
)

// Bundle is the content of a file with CAs.
type Bundle struct {
	CAs []*x509.Certificate // the newest first
	// Transitional contains the CAs that a rekey replaces. Clients never trust them, and nodes only
	// as described at Keeper.AllowTransitional.
	Transitional []*x509.Certificate
	NextSecret   string // ID of the secret of that rekey
}

// CAID returns the ID of a CA, which the certificates that it has issued contain as their authority key identifier.
func CAID(ca *x509.Certificate) string { return hex.EncodeToString(ca.SubjectKeyId) }

// ReadBundle reads a PEM file, which must have a certificate that is not transitional.
func ReadBundle(path string) (Bundle, error) {
	data, err := readFile(path)
	if err != nil {
		return Bundle{}, err
	}
	b, err := ParseBundle(data)
	if err != nil {
		return b, fmt.Errorf("%s: %w", path, err)
	}
	return b, nil
}

// ParseBundle is like ReadBundle, for the content of a file.
func ParseBundle(data []byte) (b Bundle, err error) {
	if b.CAs, err = parseCertificates(data); err != nil {
		return Bundle{}, err
	}
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != transitionalType {
			continue
		}
		ca, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return Bundle{}, err
		}
		b.Transitional = append(b.Transitional, ca)
		b.NextSecret = block.Headers[nextSecretHeader]
	}
	return b, nil
}

// All returns the CAs, followed by the transitional ones.
func (b Bundle) All() []*x509.Certificate { return slices.Concat(b.CAs, b.Transitional) }

// Encode returns the text that ParseBundle accepts.
func (b Bundle) Encode() []byte {
	text := encodeCertificates(b.CAs)
	headers := map[string]string{nextSecretHeader: b.NextSecret}
	for _, ca := range b.Transitional {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: transitionalType, Headers: headers, Bytes: ca.Raw})...)
	}
	return text
}

// AllowTransitional sets the function that reports whether the node trusts a transitional CA now.
// Without it, the node trusts only the one that has issued its own certificate. The caller must
// check open connections again when the result changes.
func (k *Keeper) AllowTransitional(allows func(caID string) bool) {
	k.allowsTransitional.Store(&allows)
}

// trusted returns the loaded certificates, with the transitional CAs that the node trusts now.
func (k *Keeper) trusted() *certificates {
	certs := k.state.Load()
	allows := k.allowsTransitional.Load()
	if allows == nil {
		return certs
	}
	return certs.withTransitional(func(ca *x509.Certificate) bool { return (*allows)(CAID(ca)) })
}

// withTransitional returns certificates that also trust the selected transitional CAs.
func (certs *certificates) withTransitional(isSelected func(*x509.Certificate) bool) *certificates {
	if len(certs.transitional) == 0 {
		return certs
	}
	next := &certificates{pair: certs.pair, roots: certs.roots.Clone(), cas: slices.Clone(certs.cas), issuer: certs.issuer}
	for _, ca := range certs.transitional {
		if isSelected(ca) {
			next.roots.AddCert(ca)
			next.cas = append(next.cas, ca)
		} else {
			next.transitional = append(next.transitional, ca)
		}
	}
	return next
}

// TrustedCAs returns the IDs of the CAs that the node trusts now.
func (k *Keeper) TrustedCAs() (ids []string) {
	for _, ca := range k.trusted().cas {
		ids = append(ids, CAID(ca))
	}
	return ids
}

// EncodeKey returns a private key in PEM.
func EncodeKey(key crypto.Signer) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

// EncodeKey returns the private key of the CA in PEM.
func (ca *CA) EncodeKey() ([]byte, error) { return EncodeKey(ca.key) }
