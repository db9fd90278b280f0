package migration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Keys and rules share changes, but the audit log names each of them.
func TestImportOfManyKeysAuditsEach(t *testing.T) {
	t.Parallel()
	const count = 19 // two full changes and a part of one
	c := startNodeWithSecret(t)
	dir := t.TempDir()
	WriteFile(t, dir+"/z", oldZone(7))

	var keys, grants strings.Builder
	for i := range count {
		fmt.Fprintf(&keys, "key k%d { algorithm hmac-sha256; secret %q; };\n", i, UpdateSecret)
		fmt.Fprintf(&grants, "grant k%d name h%[1]d.z0.test. A; ", i)
	}
	conf := WriteFile(t, dir+"/named.conf", fmt.Sprintf("options { directory %q; allow-transfer { none; }; };\n%s"+
		"zone z0.test { type primary; file \"z\"; update-policy { %s}; };\n", dir, &keys, &grants))

	WantTexts(t, runImport(t, c, false, conf, "--yes", "--no-compare"), "Imported 19 keys, 19 access rules and 1 zone")

	rules := Run(t, c, "acl", "list")
	for i := range count {
		assert.Contains(t, rules, fmt.Sprintf("h%d.z0.test.", i))
		WaitLog(t, c.Nodes[0], fmt.Sprintf("key %d k", i+1))
		WaitLog(t, c.Nodes[0], fmt.Sprintf("h%d.z0.test.", i))
	}
}
