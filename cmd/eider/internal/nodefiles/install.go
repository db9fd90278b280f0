package nodefiles

import (
	"bytes"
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
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cmd/eider/internal/installed"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/newfile"
)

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

// keepReplaced copies the private file that e would replace to another name, since it may be the last copy.
func (e file) keepReplaced(dir string) error {
	old, _ := readFile(Resolve(dir, e.path)) // usually, there is none
	if len(old) == 0 || bytes.Equal(old, e.text) {
		return nil
	}
	return file{fmt.Sprintf("replaced-%.4x.key", sha256.Sum256(old)), old, privateMode}.write(dir)
}

// write replaces the file atomically. A new file gets the owner of its directory.
func (e file) write(dir string) error {
	path := Resolve(dir, e.path)
	if _, isService := serviceOwner(installed.ConfigDir()); isService && stepsTo(installed.ConfigDir(), path) != nil {
		e.mode = serviceFileMode // at once, so that an interruption leaves no file that the node cannot read
	}
	if err := newfile.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return newfile.Replace(path, e.mode, func(w io.Writer) error {
		if temporary, ok := w.(*os.File); ok {
			newfile.ChownLike(temporary.Name(), filepath.Dir(path))
		}
		_, err := w.Write(e.text)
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
	if next, err := pki.ParseBundle(f.text(f.Config.CAFile)); err == nil {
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
func (e file) giveToService() error {
	if _, isService := serviceOwner(installed.ConfigDir()); isService {
		return Protect(Resolve(installed.ConfigDir(), e.path))
	}

	uid, gid, _ := newfile.Owner(installed.ConfigDir()) // that of a container; the directory exists
	if !staysWithin(installed.ConfigDir(), e.path) {
		return nil
	}
	root, err := os.OpenRoot(installed.ConfigDir())
	if err != nil {
		return err
	}
	defer root.Close()
	return errors.Join(root.Chown(filepath.Dir(e.path), uid, gid), root.Chown(e.path, uid, gid), root.Chmod(e.path, e.mode))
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
	if cert := f.text(f.Node.CertFile); cert != nil {
		if _, err := tls.X509KeyPair(cert, f.text(f.Node.KeyFile)); err != nil {
			return fmt.Errorf("the new %s: %w", f.Node.CertFile, err)
		}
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

// checkSecrets returns an error if a new secret is invalid or differs from the file with its name in dir.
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

		switch old, err := readFile(Resolve(dir, e.path)); {
		case errors.Is(err, fs.ErrNotExist): // it is new to this host
		case err != nil:
			return err
		case !bytes.EqualFold(bytes.TrimSpace(old), text):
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
