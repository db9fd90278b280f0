package client

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/config/nodecerts"
)

// A revoked node would not report its own revocation, so each user has a list, with one certificate in
// each line.

func revokedLine(c *NodeCertificate) string { return c.CA + ":" + c.Serial }

// readRevoked returns the path of the list, or "" without a home directory, and its lines. An unreadable
// list counts as empty.
func readRevoked() (path string, lines []string) {
	if contextsPath() == "" {
		return "", nil
	}
	path = contextsPath() + ".revoked"
	content, _ := os.ReadFile(path) // as in LoadContexts, the home directory may be that of another user
	return path, strings.Fields(string(content))
}

// checkNotRevoked returns an error if SaveRevocations has stored the certificate.
func checkNotRevoked(cert *x509.Certificate) error {
	c := nodecerts.Describe("", cert)
	if path, lines := readRevoked(); slices.Contains(lines, revokedLine(&c)) {
		return fmt.Errorf("its certificate with the serial %s is revoked, according to %s", c.Serial, path)
	}
	return nil
}

// SaveRevocations stores the revoked ones among certs next to the contexts, as `eider certificate list`
// does. All clients and commands of this user then reject them in new connections. Get certs with
// [RouteNodeCertificates] from a node that you trust: a stored revocation is never removed.
func SaveRevocations(certs []NodeCertificate) error {
	path, known := readRevoked()
	var added []string
	for i := range certs {
		if line := revokedLine(&certs[i]); certs[i].IsRevoked() && !slices.Contains(known, line) {
			added = append(added, line)
		}
	}

	switch {
	case len(added) == 0:
		return nil
	case path == "":
		return fmt.Errorf("cannot store revocations without a home directory; set $HOME or $%s", ContextsFileVariable)
	}

	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600) // concurrent writers need no lock
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "\n%s\n", strings.Join(added, "\n")) // the first newline ends a line of an interrupted write
	return errors.Join(err, f.Sync(), f.Close())
}
