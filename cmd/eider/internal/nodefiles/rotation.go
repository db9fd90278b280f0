package nodefiles

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/pki"
)

// checkCAs returns an error if a bundle would undo a step of a CA rotation in the file at path. The
// older CA may be a stolen one.
func checkCAs(path string, bundle []byte) error {
	installed, _ := readFile(path) // a new host has none
	trusted, offered := generatedCAs(installed), generatedCAs(bundle)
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

func compareAge(a, b *x509.Certificate) int { return a.NotBefore.Compare(b.NotBefore) }

// generatedCAs returns the CAs of pki.NewCA in a bundle. The age of an external CA does not show when
// the cluster began to use it.
func generatedCAs(bundle []byte) []*x509.Certificate {
	parsed, _ := pki.ParseBundle(bundle) // a host may have none
	return slices.DeleteFunc(parsed.CAs, func(ca *x509.Certificate) bool {
		return !strings.HasPrefix(ca.Subject.CommonName, "Eider cluster ")
	})
}
