package eidertest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// signedEnv, if set to 1, signs the zones of all clusters, so that the tests also cover signed
// zones.
const signedEnv = "EIDER_TEST_DNSSEC"

// secretFile contains the secret that encrypts keys, unless a test configures another file.
const secretFile = "secret.key"

// Signed reports whether all zones are signed automatically. Tests that need unsigned zones check
// it.
func Signed() bool { return os.Getenv(signedEnv) == "1" }

// unsignableMessages are fragments of the errors for zones and clusters that cannot be signed.
var unsignableMessages = []string{
	"is a secondary zone", "is a catalog", "signed with keys that this cluster does not have", // the zone
	"it encrypts the keys of zones", "feature level too low", // the cluster
}

// SignZones enables DNSSEC for every zone that the cluster can sign. It does nothing unless Signed
// is true.
func (c *Cluster) SignZones() error {
	if !Signed() || len(c.Nodes) == 0 {
		return nil
	}

	list, err := c.run("zone", "list", "-c", c.Config)
	if err != nil {
		if strings.Contains(list, "no node responds") {
			return nil
		}
		return fmt.Errorf("zone list: %w\n%s", err, list)
	}

	for line := range strings.Lines(list) {
		apex, _, ok := strings.Cut(line, "\t")
		if !ok || slices.Contains(c.signed, apex) {
			continue
		}

		out, err := c.run("zone", "set", apex, "dnssec=on", "-c", c.Config)
		for try := 1; err != nil && strings.Contains(out, "not done") && try < 5; try++ { // an election
			out, err = c.run("zone", "set", apex, "dnssec=on", "-c", c.Config)
		}
		if err != nil {
			if slices.ContainsFunc(unsignableMessages, func(fragment string) bool { return strings.Contains(out, fragment) }) {
				continue
			}
			return fmt.Errorf("sign %s: %w\n%s", apex, err, out)
		}
		c.signed = append(c.signed, apex)
	}
	return nil
}

// sharedSecret is the secret of all clusters, so that one can restore the backup of another.
var sharedSecret struct {
	sync.Mutex
	data []byte
}

// addSecret writes the cluster's secret file.
func (c *Cluster) addSecret() error {
	sharedSecret.Lock()
	defer sharedSecret.Unlock()
	path := filepath.Join(c.Dir, secretFile)
	if sharedSecret.data != nil {
		return os.WriteFile(path, sharedSecret.data, 0o600)
	}
	out, err := c.run("key", "init-secret", "-c", c.Config)
	if err != nil {
		return fmt.Errorf("key init-secret: %w\n%s", err, out)
	}
	sharedSecret.data, err = os.ReadFile(path)
	return err
}

// mayEnableSigning reports whether an eider command may have created a zone or the secret.
func mayEnableSigning(args []string) bool {
	if len(args) < 2 {
		return false
	}
	command := args[0] + " " + args[1]
	return command == "zone load" || command == "zone create" || command == "key init-secret"
}
