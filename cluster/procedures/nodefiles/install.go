package nodefiles

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/suggest"
)

// secretSize is the length of a secret in bytes.
const secretSize = 32

// inOrder returns the configuration last, so that it exists only if all other files do.
func (f *Files) inOrder() []file {
	return append(slices.Clone(f.others), file{config.FileName, f.ConfigText, publicMode})
}

// writesTo returns the writes that put the files into dir. If they replace the node's key, its file has
// both keys until the new certificate is in place, so that the node starts after an interruption.
func (f *Files) writesTo(dir string) []file {
	writes := f.inOrder()
	at := slices.IndexFunc(writes, reference{path: f.Node.KeyFile}.covers)
	if at < 0 || f.isInstalled(dir, writes[at]) {
		return writes
	}

	key := writes[at]
	bothKeys := key
	bothKeys.text = pki.WithCurrentKey(Resolve(dir, f.Node.CertFile), Resolve(dir, key.path), key.text)
	if bytes.Equal(bothKeys.text, key.text) {
		return writes
	}
	return slices.Concat([]file{bothKeys}, writes[:at], writes[at+1:], []file{key})
}

// Export writes the files to dir, and replaces those that exist. It keeps a copy of a different secret.
func (f *Files) Export(dir string) error {
	if err := f.checkCertificate(); err != nil {
		return err
	}

	for _, e := range f.writesTo(dir) {
		if err := CheckWritable(dir, Resolve(dir, e.path)); err != nil {
			return err
		}
		if f.isSecret(e) {
			if err := e.keepReplaced(dir); err != nil {
				return err
			}
		}

		if err := e.write(dir); err != nil {
			return err
		}
		if err := Protect(Resolve(dir, e.path)); err != nil {
			return err
		}
	}
	return nil
}

// keepReplaced copies the private file that f would replace to another name, since it may be the last copy.
func (f file) keepReplaced(dir string) error {
	old, _ := readFile(Resolve(dir, f.path)) // usually, there is none
	if len(old) == 0 || bytes.Equal(old, f.text) {
		return nil
	}
	return file{fmt.Sprintf("replaced-%.4x.key", sha256.Sum256(old)), old, privateMode}.write(dir)
}

// write replaces the file atomically. A new file gets the owner of its directory.
func (f file) write(dir string) error {
	path := Resolve(dir, f.path)
	if _, isService := serviceOwner(installed.ConfigDir()); isService && stepsTo(installed.ConfigDir(), path) != nil {
		f.mode = serviceFileMode // at once, so that an interruption leaves no file that the node cannot read
	}
	if err := atomicfile.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return atomicfile.Replace(path, f.mode, func(w io.Writer) error {
		if temporary, ok := w.(*os.File); ok {
			atomicfile.ChownLike(temporary.Name(), filepath.Dir(path))
		}
		_, err := w.Write(f.text)
		return err
	})
}

// Install writes the files to the configuration directory of a host, if they pass Check. It can be
// repeated after an interruption. It replaces the configuration: see KeepConfig.
func (f *Files) Install(dir string) error {
	if err := f.Check(dir); err != nil {
		return err
	}

	if f.Node.Witness { // the inviting node may have taken it for a full node
		f.caKey = nil
	}
	if err := installCAKey(caKeyDir(dir), f.caKey); err != nil {
		return err
	}

	// Files with only unknown CAs may be those of another cluster, and the old key the last one of this cluster.
	isSuccessor := f.caKey != nil || f.sharesCA(dir)
	if next, err := pki.ParseBundle(f.text(f.Config.CAFile)); err == nil && isSuccessor {
		if err := RemoveRetiredKeys(dir, Resolve(dir, f.Config.CAFile), next); err != nil {
			return err
		}
	}

	for _, e := range f.writesTo(dir) {
		if f.isSecret(e) || e.path == filepath.Clean(f.Node.KeyFile) {
			e.mode = privateMode
		}
		if !f.isInstalled(dir, e) {
			if err := e.write(dir); err != nil {
				return err
			}
		}
		if SameFile(dir, installed.ConfigDir()) {
			if err := e.giveToService(); err != nil {
				return err
			}
		}
	}
	return nil
}

// isInstalled reports whether dir has a file with the same content. A secret only needs to be readable,
// since checkSecrets compares it.
func (f *Files) isInstalled(dir string, e file) bool {
	old, err := readFile(Resolve(dir, e.path))
	return err == nil && (f.isSecret(e) || bytes.Equal(old, e.text))
}

// giveToService sets the owner and mode of a file in /etc/eider, so that the service can read it. This
// also covers a file that root has put in place, such as the copy of a secret.
func (f file) giveToService() error {
	if _, isService := serviceOwner(installed.ConfigDir()); isService {
		return Protect(Resolve(installed.ConfigDir(), f.path))
	}

	uid, gid, _ := atomicfile.Owner(installed.ConfigDir()) // that of a container; the directory exists
	if !staysWithin(installed.ConfigDir(), f.path) {
		return nil
	}
	root, err := os.OpenRoot(installed.ConfigDir())
	if err != nil {
		return err
	}
	defer root.Close()
	return errors.Join(root.Chown(filepath.Dir(f.path), uid, gid), root.Chown(f.path, uid, gid), root.Chmod(f.path, f.mode))
}

// staysWithin reports whether a path, which need not exist, has no link that leads out of dir.
func staysWithin(dir, path string) bool {
	root, err := os.OpenRoot(dir)
	if err == nil {
		defer root.Close()
		_, err = root.Stat(path)
	}
	return err == nil || errors.Is(err, fs.ErrNotExist)
}

// KeepConfig replaces the configuration by that of the host, which must refer to the same files.
func (f *Files) KeepConfig(dir string, host *Files) error {
	kept := host.references()
	for i, r := range f.references() {
		if r.isRequired && Resolve(dir, r.path) != Resolve(dir, kept[i].path) {
			return fmt.Errorf("%s is %q on this host, but %q in the new files", r.key, kept[i].path, r.path)
		}
	}
	f.ConfigText = host.ConfigText
	return nil
}

// Check returns an error if the files are unusable, or if dir has those of another cluster.
func (f *Files) Check(dir string) error {
	if err := f.checkCertificate(); err != nil {
		return err
	}

	for _, e := range f.inOrder() { // root must not follow a link that the user of the service may have made
		if !staysWithin(dir, e.path) && !f.isInstalled(dir, e) {
			return fmt.Errorf("%s is unreadable, or leads out of %s; move it away, and repeat the command", Resolve(dir, e.path), dir)
		}
	}

	if err := f.checkSecrets(dir); err != nil {
		return err
	}
	return checkCAs(Resolve(dir, f.Config.CAFile), f.text(f.Config.CAFile))
}

// checkCertificate returns an error if the node would not start with its new certificate.
func (f *Files) checkCertificate() error {
	text := f.text(f.Node.CertFile)
	if text == nil {
		return nil
	}

	_, pairErr := tls.X509KeyPair(text, f.text(f.Node.KeyFile))
	chain, chainErr := pki.ParseBundle(text)
	trusted, trustedErr := pki.ParseBundle(f.text(f.Config.CAFile))
	if err := cmp.Or(pairErr, chainErr, trustedErr); err != nil {
		return fmt.Errorf("the new %s: %w", f.Node.CertFile, err)
	}

	if err := VerifyChain(chain.CAs, trusted.All()); err != nil {
		return fmt.Errorf("the new %s is unusable with the new %s: %w; where the CA is, run `%s`, and get the files again",
			f.Node.CertFile, f.Config.CAFile, err, suggest.Command("eider certificate node %v --force", f.Node.ID))
	}
	return nil
}

// VerifyChain returns an error unless the CAs vouch for a node as both server and client. It accepts
// expired certificates, with which a node starts.
func VerifyChain(chain, cas []*x509.Certificate) error {
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	for _, ca := range cas {
		options.Roots.AddCert(ca)
	}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}

	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		options.KeyUsages = []x509.ExtKeyUsage{usage}
		_, err := chain[0].Verify(options)

		var invalid x509.CertificateInvalidError
		isExpired := errors.As(err, &invalid) && invalid.Reason == x509.Expired
		if err != nil && !isExpired {
			return err
		}
	}
	return nil
}

// OwnFilesOf returns the paths of the files in dir that the host may maintain itself, and that the new ones differ from.
func (f *Files) OwnFilesOf(dir string) (paths []string) {
	for _, e := range f.others {
		isRequired := slices.ContainsFunc(f.references(), func(r reference) bool { return r.isRequired && r.covers(e) })
		if !isRequired && exists(Resolve(dir, e.path)) && !f.isInstalled(dir, e) {
			paths = append(paths, e.path)
		}
	}
	return paths
}

// Omit removes a file, so that the host keeps its own.
func (f *Files) Omit(path string) {
	f.others = slices.DeleteFunc(f.others, reference{path: path}.covers)
}

// ReplacesAllCAs reports whether dir has CAs, and the new files have only others.
func (f *Files) ReplacesAllCAs(dir string) bool {
	return f.text(f.Config.CAFile) != nil && exists(Resolve(dir, f.Config.CAFile)) && !f.sharesCA(dir)
}

// checkSecrets returns an error if a new secret is invalid, or unknown in dir although a file there has its name.
// If dir has a secret, it must also share a secret or a CA with new files that contain secrets.
func (f *Files) checkSecrets(dir string) error {
	sharesSecret := false
	for _, e := range f.others {
		if !f.isSecret(e) {
			continue
		}

		text := bytes.TrimSpace(e.text)
		if secret, err := hex.AppendDecode(nil, text); err != nil || len(secret) != secretSize {
			return fmt.Errorf("the new %s does not contain %d hexadecimal digits", e.path, 2*secretSize)
		}

		switch _, err := readFile(Resolve(dir, e.path)); {
		case errors.Is(err, fs.ErrNotExist): // it is new to this host
		case err != nil:
			return err
		case !hasSecret(Resolve(dir, f.Config.SecretFile), text):
			return otherSecretError(Resolve(dir, e.path))
		default:
			sharesSecret = true
		}
	}

	if sharesSecret || !slices.ContainsFunc(f.others, f.isSecret) || f.sharesCA(dir) {
		return nil
	}
	if own := access.SecretFiles(Resolve(dir, f.Config.SecretFile))[0]; exists(own) {
		return otherSecretError(own)
	}
	return nil
}

// hasSecret reports whether the secret_file at path, or a further one next to it, has these digits.
func hasSecret(path string, digits []byte) bool {
	return slices.ContainsFunc(access.SecretFiles(path), func(file string) bool {
		text, err := readFile(file)
		return err == nil && bytes.EqualFold(bytes.TrimSpace(text), digits)
	})
}

// sharesCA reports whether the new files contain a CA that dir already trusts.
func (f *Files) sharesCA(dir string) bool {
	trusted, _ := pki.ReadCertificates(Resolve(dir, f.Config.CAFile)) // a new host has none
	offered, _ := pki.ParseBundle(f.text(f.Config.CAFile))
	return slices.ContainsFunc(offered.All(), func(ca *x509.Certificate) bool { return slices.ContainsFunc(trusted, ca.Equal) })
}

func otherSecretError(path string) error {
	return fmt.Errorf("%s has another secret, so the new files may belong to another cluster; nothing was installed; "+
		"if the file on this host is wrong, move it away and repeat the command", path)
}

func encodeCertificate(cert *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})
}
