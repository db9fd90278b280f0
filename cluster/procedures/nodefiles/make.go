package nodefiles

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Read returns the existing files of a node of a configuration, or of one that was invited in its directory.
func Read(configPath, id string) (*Files, error) {
	text, err := readFile(configPath)
	if err != nil {
		return nil, fmt.Errorf("read the cluster configuration: %w", err)
	}

	f, err := parseMember(text, configPath, id)
	if err != nil {
		return nil, err
	}
	return f, f.addMissing(filepath.Dir(configPath))
}

// addMissing adds the files in dir to which the configuration refers, unless f has them.
func (f *Files) addMissing(dir string) error {
	for _, r := range f.references() {
		var err error
		switch {
		case r.path == "": // the key is not set
		case !filepath.IsLocal(r.path) && r.isRequired:
			return fmt.Errorf("%s is %s, which is outside the directory of the configuration: copy the files to the node yourself",
				r.key, r.path)
		case !filepath.IsLocal(r.path) || slices.ContainsFunc(f.others, r.covers): // outside dir, or already added
		case r.key == "secret_file":
			for _, path := range access.SecretFiles(filepath.Join(dir, r.path)) {
				err = cmp.Or(err, f.addFrom(filepath.Join(filepath.Dir(r.path), filepath.Base(path)), dir, path))
			}
		default:
			err = f.addFrom(r.path, dir, filepath.Join(dir, r.path))
		}

		switch {
		case errors.Is(err, fs.ErrNotExist) && !r.isRequired: // the host may create it
		case errors.Is(err, fs.ErrNotExist) && r.path == f.Node.CertFile:
			return fmt.Errorf("%w; issue it there: %s", err, suggest.Command("eider certificate node %v --force", f.Node.ID))
		case err != nil:
			return err
		}
	}
	return nil
}

// AddSecrets adds a secret_file for this host, and the further secrets next to it.
func (f *Files) AddSecrets(source string) error {
	for _, path := range access.SecretFiles(source) {
		text, err := readFile(path)
		if err != nil {
			return err
		}
		f.add(f.Config.SecretFile+strings.TrimPrefix(path, source), text, privateMode)
	}
	return nil
}

// CheckNotRetired returns an error if a record lists the secret of --secret as retired.
func CheckNotRetired(id string, records ...access.SecretChoice) error {
	for _, recorded := range records {
		if slices.Contains(recorded.Retired, id) {
			return fmt.Errorf("--secret: the secret %s is retired, and may be stolen; name the file of the secret that "+
				"`eider backup verify FILE` names for your latest backup, or create one with `eider key new-secret`; "+
				"older backups can still be restored", id)
		}
	}
	return nil
}

// Issuer makes files with new certificates from a directory that has the CA key.
type Issuer struct {
	ConfigText []byte
	Config     *config.Config
	Bundle     pki.Bundle // the CAs; new files get the transitional ones only if they remain here

	dir        string
	ca         *pki.CA
	keyText    []byte // content of the file with the CA key
	mayPassKey bool   // the key is that of `eider setup`, which invited voters may get
}

// OpenIssuer reads a configuration and its CA. If keyFile is empty, it uses CAKeyFile.
func OpenIssuer(configPath, keyFile string) (_ *Issuer, err error) {
	iss := &Issuer{dir: filepath.Dir(configPath)}
	if iss.ConfigText, err = readFile(configPath); err != nil {
		return nil, fmt.Errorf("%w; run the command with sudo on a member, or in the directory of `eider cluster init`", err)
	}
	if iss.Config, err = config.Parse(iss.ConfigText, configPath); err != nil {
		return nil, err
	}
	if !iss.Config.TLS() {
		return nil, fmt.Errorf("%s has no \"tls\", which invitations require; use `eider cluster admit`", configPath)
	}

	if keyFile == "" {
		keyFile, iss.mayPassKey = CAKeyFile(iss.dir, iss.Config.CAFile)
	}
	iss.ca, err = pki.LoadCA(Resolve(iss.dir, iss.Config.CAFile), keyFile)
	if err != nil {
		return nil, fmt.Errorf("read the CA key: %w; run the command with sudo on the host of a voter that has it, "+
			"or in the directory of `eider cluster init`", err)
	}

	if iss.Bundle, err = pki.ReadBundle(Resolve(iss.dir, iss.Config.CAFile)); err != nil {
		return nil, err
	}
	iss.keyText, err = readFile(keyFile)
	return iss, err
}

// CA returns the CA that signs new certificates.
func (iss *Issuer) CA() *x509.Certificate { return iss.ca.Cert }

// LacksSecret reports whether the directory has secrets, but not the one with this ID.
func (iss *Issuer) LacksSecret(id string) bool {
	var ids []string
	for _, file := range access.SecretFiles(Resolve(iss.dir, iss.Config.SecretFile)) {
		if own, err := access.SecretIDOf(file); err == nil { // Complete reports the error
			ids = append(ids, own)
		}
	}
	return len(ids) > 0 && !slices.Contains(ids, id)
}

// Complete adds a new certificate and the shared files to f, which has a configuration. With withCAKey, it
// also adds the CA key, if that is the key of `eider setup`.
func (iss *Issuer) Complete(f *Files, withCAKey bool) error {
	if err := f.addFrom(f.Config.CAFile, iss.dir, Resolve(iss.dir, iss.Config.CAFile)); err != nil {
		return err
	}
	cas := &f.others[len(f.others)-1]
	if found, _ := pki.ParseBundle(cas.text); len(found.Transitional) > len(iss.Bundle.Transitional) { // OpenIssuer has checked the file
		cas.text = iss.Bundle.Encode()
	}

	if err := f.addCertificate(iss.ca, withCAKey && iss.mayPassKey); err != nil {
		return err
	}
	if err := f.addMissing(iss.dir); err != nil {
		return err
	}

	for _, e := range f.others {
		if bytes.Contains(e.text, iss.keyText) {
			return fmt.Errorf("%s contains the CA key, which no node may read; correct the file", Resolve(iss.dir, e.path))
		}
	}
	return nil
}

// Found adds a CA, a certificate and a secret to the configuration of a first node. It keeps the secret
// and the CA that dir has from an interrupted attempt. secretFile may name an existing secret.
func (f *Files) Found(dir, secretFile string) error {
	own := Resolve(dir, f.Config.SecretFile)
	if secretFile == "" && !exists(access.SecretFiles(own)[0]) {
		f.add(f.Config.SecretFile, access.NewSecretText(), privateMode)
	} else if err := f.AddSecrets(cmp.Or(secretFile, own)); err != nil {
		return fmt.Errorf("read the secret: %w", err)
	}

	ca, err := pki.LoadCA(Resolve(dir, f.Config.CAFile), filepath.Join(caKeyDir(dir), config.CAKeyName))
	if err != nil {
		if ca, err = pki.NewCA(f.Config.Cluster, time.Now(), pki.CALife); err != nil {
			return err
		}
	}
	f.add(f.Config.CAFile, encodeCertificate(ca.Cert), publicMode)
	return f.addCertificate(ca, true)
}

// Issue returns a new certificate and its key. The certificate does not outlive the CA.
func Issue(ca *pki.CA, name pki.Name, hosts []string, life time.Duration) (*x509.Certificate, crypto.Signer, error) {
	now := time.Now()
	end := ca.Cert.NotAfter
	if !now.Before(end) {
		return nil, nil, fmt.Errorf("the CA expired at %s; create a new one: eider certificate rotate-ca", end.Format(time.RFC3339))
	}
	return ca.Issue(name, hosts, now, min(life, end.Sub(now)))
}

// addCertificate adds a new certificate that expires with the CA, its key, and with withCAKey the CA key.
func (f *Files) addCertificate(ca *pki.CA, withCAKey bool) error {
	name := pki.Name{Cluster: f.Config.Cluster, Role: pki.RoleNode, ID: f.Node.ID}
	certText, keyText, err := issueLasting(ca, name, CertificateHosts(f.Node))
	if err != nil {
		return err
	}

	f.add(f.Node.KeyFile, keyText, privateMode)
	f.add(f.Node.CertFile, certText, publicMode)
	if withCAKey {
		f.caKey, err = ca.EncodeKey()
	}
	return err
}

// HasCAKey reports whether the files include the CA key.
func (f *Files) HasCAKey() bool { return f.caKey != nil }

// Reissue installs a new certificate for all addresses of the node in dir, which must have the CA key.
func (f *Files) Reissue(dir string) error {
	ca, err := pki.LoadCA(Resolve(dir, f.Config.CAFile), filepath.Join(caKeyDir(dir), config.CAKeyName))
	if err != nil {
		return err
	}

	next := &Files{ConfigText: f.ConfigText, Config: f.Config, Node: f.Node}
	if err := next.addFrom(f.Config.CAFile, dir, Resolve(dir, f.Config.CAFile)); err != nil {
		return err
	}
	if err := next.addCertificate(ca, false); err != nil {
		return err
	}
	return next.Install(dir)
}

// CertificateHosts returns the hosts of the ports on which a node uses its certificate.
func CertificateHosts(n config.Node) (hosts []string) {
	for _, loc := range []string{n.RaftLoc, n.OperatorLoc, n.HTTPLoc, n.DynDNSLoc} {
		if host, _, err := net.SplitHostPort(loc); err == nil && host != "" && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// FurtherSecrets returns the IDs of the secrets next to the secret_file.
func (f *Files) FurtherSecrets() (ids []string) {
	for _, e := range f.others {
		if id, ok := strings.CutPrefix(e.path, filepath.Clean(f.Config.SecretFile)+"."); ok && f.isSecret(e) {
			ids = append(ids, id)
		}
	}
	return ids
}

// Certificate returns the certificate of the node, or nil.
func (f *Files) Certificate() *x509.Certificate {
	block, _ := pem.Decode(f.text(f.Node.CertFile))
	if block == nil {
		return nil
	}
	cert, _ := x509.ParseCertificate(block.Bytes)
	return cert
}

// ShouldVote reports whether a member votes, or is meant to. Only such members get the CA key.
func ShouldVote(m consensus.Member) bool { return m.Voter || m.Vote == "yes" }
