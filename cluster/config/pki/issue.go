package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/usertext"
)

// Default lifetimes of certificates.
const (
	// CALife is the lifetime of a new CA: twenty years. Certificates of nodes expire with their CA.
	CALife              = (20*365 + 5) * 24 * time.Hour
	DefaultOperatorLife = 90 * 24 * time.Hour
	// backdate is subtracted from the start of the validity, for hosts whose clocks are slow.
	backdate = time.Hour
	// MaxBundle is the maximum number of certificates in a file: two CAs during a rotation, and
	// their intermediate certificates.
	MaxBundle = 16
	// maxFileSize is the maximum size of a file in bytes.
	maxFileSize = 256 << 10
)

// CA issues the certificates of a cluster.
type CA struct {
	Cert *x509.Certificate
	key  crypto.Signer
}

// caNamePrefix starts the common name of each CA of NewCA.
const caNamePrefix = "Eider cluster "

// WasCreatedFor reports whether NewCA has created a CA for a cluster with this name.
func (ca *CA) WasCreatedFor(cluster string) bool {
	return strings.HasPrefix(ca.Cert.Subject.CommonName, caNamePrefix+cluster+",")
}

// NewCA creates a CA that is valid for the given time.
func NewCA(cluster string, now time.Time, lifetime time.Duration) (*CA, error) {
	if err := (Name{cluster, RoleNode, "0"}).Check(); err != nil {
		return nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber:          newSerial(),
		Subject:               pkix.Name{CommonName: caNamePrefix + cluster + ", made " + now.UTC().Format("2006-01-02 15:04:05")},
		NotBefore:             now.Add(-backdate),
		NotAfter:              now.Add(lifetime),
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	cert, err := sign(template, template, key.Public(), key)
	return &CA{cert, key}, err
}

// Issue creates a key and a certificate. A node can use its certificate as a client and as a
// server, and the certificate contains hosts for clients that verify host names. An operator can
// only use theirs as a client.
func (ca *CA) Issue(name Name, hosts []string, now time.Time, lifetime time.Duration) (*x509.Certificate, crypto.Signer, error) {
	if err := name.Check(); err != nil {
		return nil, nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{
		SerialNumber: newSerial(), Subject: pkix.Name{CommonName: string(name.Role) + " " + name.ID},
		NotBefore: now.Add(-backdate), NotAfter: now.Add(lifetime), URIs: []*url.URL{name.uri()},
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if name.Role == RoleNode {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
		for _, host := range hosts {
			if ip, err := netip.ParseAddr(host); err == nil {
				template.IPAddresses = append(template.IPAddresses, net.IP(ip.Unmap().AsSlice()))
			} else {
				template.DNSNames = append(template.DNSNames, host)
			}
		}
	}
	cert, err := sign(template, ca.Cert, key.Public(), ca.key)
	return cert, key, err
}

func sign(template, parent *x509.Certificate, public crypto.PublicKey, key crypto.Signer) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, key)
	if err != nil {
		return nil, fmt.Errorf("sign a certificate: %w", err)
	}
	return x509.ParseCertificate(der)
}

// newSerial returns a positive random number with 127 bits, within the 20 bytes of RFC 5280 section
// 4.1.2.2.
func newSerial() *big.Int {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[0] &= 0x7f
	return new(big.Int).SetBytes(b[:])
}

// LoadCA reads the key of a CA, and its certificate from a bundle.
func LoadCA(bundle, keyFile string) (*CA, error) {
	certs, err := ReadCertificates(bundle)
	if err != nil {
		return nil, err
	}
	key, err := readKey(keyFile, certs[0])
	if err != nil {
		return nil, err
	}
	for _, c := range certs {
		if c.IsCA && sameKey(c, key) {
			return &CA{c, key}, nil
		}
	}
	return nil, fmt.Errorf("%s contains no CA certificate for the key in %s", bundle, keyFile)
}

func sameKey(cert *x509.Certificate, key crypto.Signer) bool {
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(cert.PublicKey)
}

// ReadCertificates reads all certificates of a PEM file. It fails if there are none.
func ReadCertificates(path string) ([]*x509.Certificate, error) {
	data, err := readFile(path)
	if err != nil {
		return nil, err
	}
	certs, err := parseCertificates(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return certs, nil
}

func parseCertificates(data []byte) ([]*x509.Certificate, error) {
	var certs []*x509.Certificate
	for {
		var block *pem.Block
		block, data = pem.Decode(data)
		if block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		if len(certs) == MaxBundle {
			return nil, fmt.Errorf("more than %d certificates; remove those that are no longer needed", MaxBundle)
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		certs = append(certs, c)
	}
	if len(certs) == 0 {
		return nil, errors.New("no certificate found; a PEM file starts with -----BEGIN CERTIFICATE-----")
	}
	return certs, nil
}

// readKey reads the private key of a certificate, or else the first key of the file. Errors never
// contain any part of it.
func readKey(path string, cert *x509.Certificate) (crypto.Signer, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if runtime.GOOS != "windows" && info.Mode().Perm()&0o007 != 0 { // group access may be intended
		return nil, fmt.Errorf("%s contains a private key and is readable by everyone; run chmod 600", path)
	}
	data, err := readFile(path)
	if err != nil {
		return nil, err
	}

	var first crypto.Signer
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		var key any
		switch block.Type {
		case "PRIVATE KEY":
			key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
		case "EC PRIVATE KEY":
			key, err = x509.ParseECPrivateKey(block.Bytes)
		case "RSA PRIVATE KEY":
			key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
		default:
			continue // EC PARAMETERS or certificates
		}
		signer, ok := key.(crypto.Signer)
		if err != nil || !ok {
			return nil, fmt.Errorf("%s: invalid private key; supported formats: PKCS #8, EC and RSA keys in PEM", path)
		}
		if sameKey(cert, signer) {
			return signer, nil
		}
		if first == nil {
			first = signer
		}
	}

	if first == nil {
		return nil, fmt.Errorf("%s: no private key found; supported formats: PKCS #8, EC and RSA keys in PEM", path)
	}
	return first, nil
}

func readFile(path string) ([]byte, error) { return usertext.ReadFile(path, maxFileSize) }

// Permissions of new files.
const (
	secretMode fs.FileMode = 0o600
	groupMode  fs.FileMode = 0o640
	publicMode fs.FileMode = 0o644
)

// WriteKey writes the key of a CA, readable only by its owner. It never overwrites a file.
func (ca *CA) WriteKey(path string) error { return createKey(path, ca.key) }

// WriteBundle writes certificates to a PEM file atomically.
func WriteBundle(path string, certs []*x509.Certificate) error {
	return writeFile(path, encodeCertificates(certs), publicMode)
}

// WritePair writes a key and its certificate. If it is interrupted while it replaces a pair, either
// the previous or the new pair is usable.
func WritePair(certFile, keyFile string, chain []*x509.Certificate, key crypto.Signer, overwrite bool) error {
	if !overwrite {
		if _, err := os.Lstat(certFile); err == nil {
			return fmt.Errorf("%s already exists; use --force to replace it", certFile)
		}
		if err := createKey(keyFile, key); err != nil {
			return err
		}
		return WriteBundle(certFile, chain)
	}

	text, err := EncodeKey(key)
	if err != nil {
		return err
	}
	if err := writeFile(keyFile, WithCurrentKey(certFile, keyFile, text), secretMode); err != nil {
		return err
	}
	if err := WriteBundle(certFile, chain); err != nil {
		return err
	}
	return writeFile(keyFile, text, secretMode)
}

// WithCurrentKey returns the content that keyFile must have while certFile is replaced: the key of the
// current certificate, if there is one, followed by nextKey. Two files cannot be replaced atomically,
// so readers select the key that matches the certificate.
func WithCurrentKey(certFile, keyFile string, nextKey []byte) []byte {
	// Through a link, root could copy another key to a file that the service reads.
	if info, err := os.Lstat(keyFile); err != nil || !info.Mode().IsRegular() {
		return nextKey
	}
	pair, err := loadPair(certFile, keyFile)
	if err != nil || pair.Leaf.IsCA {
		return nextKey
	}

	current, err := EncodeKey(pair.PrivateKey.(crypto.Signer))
	if err != nil {
		return nextKey
	}
	return append(current, nextKey...)
}

func encodeCertificates(certs []*x509.Certificate) []byte {
	var out []byte
	for _, c := range certs {
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return out
}

func createKey(path string, key crypto.Signer) error {
	text, err := EncodeKey(key)
	if err != nil {
		return err
	}
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("%s already exists; replacing the key would invalidate its certificates", path)
	}
	return writeFile(path, text, secretMode)
}

// writeFile creates the directory of a file, and writes the file. It keeps the mode with which a node
// reads the previous one through its group.
func writeFile(path string, data []byte, mode fs.FileMode) error {
	if previous, err := os.Lstat(path); err == nil && previous.Mode() == groupMode {
		mode = groupMode
	}
	if err := atomicfile.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(path, data, mode)
}
