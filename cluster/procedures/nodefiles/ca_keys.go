package nodefiles

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/store/util/atomicfile"
)

// installCAKey creates dir, and writes the CA key to it, unless key is nil. If dir has a different key, it
// keeps that under another name, since it may be the last copy.
func installCAKey(dir string, key []byte) error {
	if err := atomicfile.MkdirAll(dir, 0o700); err != nil || key == nil {
		return err
	}

	next := file{config.CAKeyName, key, privateMode}
	if err := next.keepReplaced(dir); err != nil {
		return err
	}
	return next.write(dir)
}

// RemoveRetiredKeys deletes the keys that `eider setup` keeps for the configuration in dir, if they belong to
// a CA in caFile that next lacks, or marks as transitional. It must be called before caFile is replaced.
func RemoveRetiredKeys(dir, caFile string, next pki.Bundle) (err error) {
	entries, _ := os.ReadDir(caKeyDir(dir)) // most hosts of `cluster init` have none
	for _, entry := range entries {
		path := filepath.Join(caKeyDir(dir), entry.Name())
		if !strings.HasPrefix(entry.Name(), config.CAKeyName) && !strings.HasPrefix(entry.Name(), "replaced-") {
			continue
		}

		ca, loadErr := pki.LoadCA(caFile, path)
		if loadErr == nil && !isExternal(ca.Cert) && !slices.ContainsFunc(next.CAs, ca.Cert.Equal) {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}

// InstallCA gives the configuration in dir a new CA. bundle, which contains it, replaces caFile.
func InstallCA(dir, caFile string, ca *pki.CA, bundle pki.Bundle) error {
	key, err := ca.EncodeKey()
	if err != nil {
		return err
	}
	if err := installCAKey(caKeyDir(dir), key); err != nil {
		return err
	}
	if err := RemoveRetiredKeys(dir, caFile, bundle); err != nil {
		return err
	}
	return WriteBundle(caFile, bundle)
}

// WriteBundle replaces the CAs of a host.
func WriteBundle(caFile string, bundle pki.Bundle) error {
	if err := (file{filepath.Base(caFile), bundle.Encode(), publicMode}).write(filepath.Dir(caFile)); err != nil {
		return err
	}
	return Protect(caFile)
}

// checkCAs returns an error if a bundle would undo a step of a CA rotation in the file at path. The
// older CA may be a stolen one.
func checkCAs(path string, bundle []byte) error {
	installed, _ := readFile(path) // a new host has none
	trusted := generatedCAs(installed)
	offered := generatedCAs(bundle)
	if len(trusted) == 0 || len(offered) == 0 {
		return nil
	}

	newest := slices.MaxFunc(trusted, compareAge)
	isRetired := func(ca *x509.Certificate) bool {
		return compareAge(ca, newest) < 0 && !slices.ContainsFunc(trusted, ca.Equal)
	}

	var problem string
	switch {
	case compareAge(slices.MaxFunc(offered, compareAge), newest) < 0:
		problem = "lack the newest CA of this host; get them from where `eider certificate rotate-ca` was run"
	case slices.ContainsFunc(offered, isRetired):
		problem = "have an old CA that this host no longer trusts; run `eider certificate retire-ca` at their source, and get them again"
	default:
		return nil
	}
	return fmt.Errorf("nothing was installed: the new files %s; to install them anyway, move %s away", problem, path)
}

// compareAge orders CAs from the oldest to the newest.
func compareAge(a, b *x509.Certificate) int { return a.NotBefore.Compare(b.NotBefore) }

// generatedCAs returns the CAs of pki.NewCA in a bundle. The age of an external CA does not show when
// the cluster began to use it.
func generatedCAs(bundle []byte) []*x509.Certificate {
	parsed, _ := pki.ParseBundle(bundle) // a host may have none
	return slices.DeleteFunc(parsed.CAs, isExternal)
}

// isExternal reports whether a CA is not one of pki.NewCA.
func isExternal(ca *x509.Certificate) bool {
	return !strings.HasPrefix(ca.Subject.CommonName, "Eider cluster ")
}
