package nodes_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// laterCommands are compared only if the release that wrote the directory supports them.
var laterCommands = [][]string{
	{"zone", "dump", "signed.test"},
	{"dnssec", "ds", "signed.test"},
	{"zone", "dump", "made.test"},
	{"zone", "show", "--json", "made.test"},
	{"zone", "history", "--limit", "0", "--json", "made.test"},
	{"record", "list", "www.checked.test", "--type", "POOL"},
	{"record", "show", "mail.made.test"},
	{"view", "list", "--json"},
	{"view", "list", "--json", "office"},
}

// tokenFile contains the API token that was used to write the directory.
const tokenFile = "api.token"

const featureZonePath = "/api/v1/servers/localhost/zones/made.test."

// writeLaterFeatures uses the features that 0.3.0 introduced: generated addresses, also in a
// signed zone, views, guards, comments and disabled records. It returns false if the release is
// older.
func writeLaterFeatures(t *testing.T, c *eidertest.Cluster) bool {
	t.Helper()
	if _, err := c.Run("view", "set", "-c", c.Config, "office", OfficeIP, "10.0.0.0/8"); err != nil {
		return false
	}
	for _, args := range [][]string{
		{"zone", "create", "made.test"},
		{"record", "add", "ns1.made.test", "A", "192.0.2.1"},
		{"record", "add", "ns2.made.test", "A", "192.0.2.2"},
		{"record", "add", "made.test", "NS", "ns2.made.test"},
		{"record", "set", "made.test", "60", "ALIAS", "www.zone.test"},
		{"record", "set", "www.made.test", "60", "POOL", "192.0.2.10", "192.0.2.11", "else", "198.51.100.7"},
		{"record", "set", "weights.made.test", "60", "POOL", "192.0.2.10*1", "192.0.2.11*3"},
		{"record", "set", "www.made.test@office", "60", "A", "10.0.0.10"},
		{"record", "set", "ns2.made.test@office", "NOTHING"},
		{"record", "add", "mail.made.test", "A", "192.0.2.40"},
		{"record", "comment", "mail.made.test", "A", "rack 7"},
		{"record", "comment", "www.made.test", "POOL", "both in rack 8"},
		{"zone", "set", "made.test", "guard=mail A|AAAA, removals<90%"},
		{"zone", "create", "checked.test"},
		{"record", "set", "www.checked.test", "60", "POOL", "192.0.2.12", "192.0.2.13", "check=https:/health", "name=www.checked.test"},
		{"record", "set", "pool.signed.test", "60", "POOL", "192.0.2.14", "192.0.2.15"},
	} {
		RunEider(t, c, append(args, "-c", c.Config)...)
	}
	token := APIToken(t, c, "api", "admin")
	require.NoError(t, os.WriteFile(filepath.Join(c.Dir, tokenFile), []byte(token), 0o600))
	const disabled = `{"rrsets":[{"name":"off.made.test.","type":"A","ttl":60,"changetype":"REPLACE","records":[` +
		`{"content":"192.0.2.50","disabled":true},{"content":"192.0.2.51"}]}]}`
	status, text, _ := (APIClient{T: t, Node: c.Nodes[0], Token: token}).Do("PATCH", featureZonePath, disabled)
	require.Equal(t, 204, status, "a disabled record: %d %s", status, text)
	WaitData(t, c.Nodes[0], "made.test.", dns.TypeA, "192.0.2.80")
	writeOwnersAndUnconfirmed(t, c)
	return true
}

// writeOwnersAndUnconfirmed adds a record with an owner, a confirmed and an undone change, unless the
// release is older than 0.4.0.
func writeOwnersAndUnconfirmed(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	if _, err := c.Run("record", "add", "synced.made.test", "A", "192.0.2.60", "--owner", "git", "-c", c.Config); err != nil {
		return
	}
	unconfirmed := Run(t, c, "record", "add", "kept.made.test", "A", "192.0.2.61", "--owner", "git", "--confirm", "1h")
	Run(t, c, "confirm", UnconfirmedID(t, unconfirmed))
	Run(t, c, "confirm", "--undo", UnconfirmedID(t, Run(t, c, "record", "add", "undone.made.test", "A", "192.0.2.62", "--confirm", "1h")))
}

// releasedToken returns the token that the release has created, or a new one once that expires.
func releasedToken(t *testing.T, c *eidertest.Cluster) string {
	t.Helper()
	newToken := APIToken(t, c, "new", "admin")
	var tokens []struct{ Made, Expires time.Time } // ordered by name
	require.NoError(t, json.Unmarshal([]byte(Run(t, c, "token", "list", "--json")), &tokens))
	if now := tokens[len(tokens)-1].Made; tokens[0].Expires.Sub(now) < time.Hour {
		return newToken
	}
	token, err := os.ReadFile(filepath.Join(c.Dir, tokenFile))
	require.NoError(t, err)
	return string(token)
}

// verifyLaterFeatures verifies that the data of writeLaterFeatures still has the same effect.
func verifyLaterFeatures(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	node := c.Nodes[0]
	_, inView := QueryFromClient(t, node, OfficeIP, "www.made.test.", dns.TypeA)
	assert.Equal(t, []string{"10.0.0.10"}, inView)
	_, data := QueryFromClient(t, node, OutsideIP, "www.made.test.", dns.TypeA)
	assert.Equal(t, []string{"192.0.2.10", "192.0.2.11"}, data)
	WaitData(t, node, "pool.signed.test.", dns.TypeA, "192.0.2.14", "192.0.2.15")
	api := APIClient{T: t, Node: node, Token: releasedToken(t, c)}
	_, text, _ := api.Do("GET", featureZonePath, "")
	assert.Contains(t, text, `"content":"192.0.2.50","disabled":true`, "the disabled record is missing")
	out, err := c.Run("record", "remove", "mail.made.test", "A", "-c", c.Config)
	assert.Error(t, err, "the guard allowed removing the last address of mail.made.test: %s", out)
}

func isLaterCommand(command []string) bool {
	return slices.ContainsFunc(laterCommands, func(q []string) bool { return slices.Equal(q, command) })
}
