package api_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Templates are replicated and included in backups. Any node creates zones from them, through the
// CLI or the API.
func TestTemplates(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	a := &NativeAPI{Cluster: c, Token: token}
	file := filepath.Join(t.TempDir(), "mail.records")
	require.NoError(t, os.WriteFile(file,
		[]byte("@ NS ns1.example.net.\n@ MX 10 mail.{zone}.\nmail 5m A 192.0.2.25\n_dmarc TXT \"rua=mailto:dns@{zone}\"\n"), 0o644))
	Run(t, c, "template", "set", "mail", file, "serial=unixtime", "-n", "0")

	t.Run("zones are created from a template", func(t *testing.T) {
		Run(t, c, "zone", "create", "one.test", "--template", "mail", "-n", "1")

		a.Request(t, 200, "POST", "changes?wait=all",
			`{"ops":[{"do":"create-zone","name":"two.test.","template":"mail","servers":["ns9.example.net."]},`+
				`{"do":"create-zone","name":"three.test."}]}`,
			nil)

		for _, n := range c.Nodes {
			WaitData(t, n, "_dmarc.one.test.", dns.TypeTXT, `"rua=mailto:dns@one.test"`)
			WaitData(t, n, "two.test.", dns.TypeMX, "10 mail.two.test.")
			WaitData(t, n, "two.test.", dns.TypeNS, "ns9.example.net.")
			WaitData(t, n, "one.test.", dns.TypeNS, "ns1.example.net.")
			WaitData(t, n, "three.test.", dns.TypeNS, "ns1.three.test.")
		}
		assert.Contains(t, Run(t, c, "zone", "show", "one.test", "-n", "0"), "unixtime", "the zone lacks the template's settings")
	})

	t.Run("invalid and unknown templates are refused", func(t *testing.T) {
		for _, invalid := range []string{"@ SOA a. b. 1 2 3 4 5", "www.example.com. A 192.0.2.1", "www A nonsense"} {
			require.NoError(t, os.WriteFile(file, []byte(invalid), 0o644))
			out, err := c.Run("template", "set", "bad", file, "-n", "0", "-c", c.Config)
			assert.Error(t, err, "invalid template %s was accepted: %s", invalid, out)
		}

		a.Request(t, 422, "POST", "changes", `{"ops":[{"do":"create-zone","name":"four.test.","template":"none"}]}`, nil)
	})

	t.Run("a backup restores a removed template", func(t *testing.T) {
		backup := filepath.Join(t.TempDir(), "eider.backup")
		RunEider(t, c, "backup", "--socket", c.Nodes[0].Socket, backup)
		Run(t, c, "template", "remove", "mail", "-n", "0")
		var list []struct{ Name string }
		a.Request(t, 200, "GET", "templates", "", &list)
		assert.Empty(t, list, "templates after the removal")

		a.Request(t, 404, "DELETE", "templates/mail", "", nil)
		Run(t, c, "restore", "--with-settings", backup, "-n", "0")
		a.Request(t, 200, "GET", "templates", "", &list)
		require.Len(t, list, 1, "templates after the restore")
		assert.Equal(t, "mail", list[0].Name)
	})

	t.Run("the API deletes and creates templates", func(t *testing.T) {
		a.Request(t, 204, "DELETE", "templates/mail", "", nil)
		a.Request(t, 200, "POST", "templates", `{"name":"plain","records":"@ TXT \"x\""}`, nil)
	})
}
