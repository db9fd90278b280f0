package zones_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestChangesByPeopleOutliveTheJournal(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it fills the journal of an unsigned zone")
	c, dhcp := startWithDHCP(t, 1)
	Run(t, c, "record", "add", "nas.zone.test", "60", "A", "192.0.2.5")
	number := LastChange(t, c)
	require.NoError(t, dhcp.FillJournal())
	list := func() string { return Run(t, c, "changes", "--name", "nas.zone.test", "--since", "2d", "--diff") }

	out := list()
	assert.Regexp(t, `serial=\d+->\d+ by="[^"]+" \+1 nas.zone.test. A \(too old for undo\)`, out)
	assert.Contains(t, out, "+ nas.zone.test. 60 IN A 192.0.2.5")
	assert.Contains(t, out, "the history of zone.test. is complete since")
	MustFail(t, c, "is not in the history", "undo", number, "-c", c.Config)

	t.Run("after a restart, and in a backup", func(t *testing.T) {
		RestartWithBinary(t, c, c.Nodes[0], Binary)
		assert.Equal(t, out, list())

		backup := filepath.Join(t.TempDir(), "backup")
		Run(t, c, "backup", backup)
		RunEider(t, c, "backup", "verify", backup)
		Run(t, c, "record", "remove", "www.zone.test", "A")
		Run(t, c, "restore", "--zone", "zone.test", "--yes", backup)
		assert.Contains(t, list(), "(too old for undo)")
	})

	t.Run("only for callers whom access rules do not restrict", func(t *testing.T) {
		get := func(token, path string) string {
			_, body, _ := APIClient{T: t, Node: c.Nodes[0], Token: token}.DoWithRetry("GET", "/eider/v1"+path, "")
			return body
		}
		const changes = "/changes?name=nas.zone.test"
		reader := APIToken(t, c, "reader", "read")
		customer := APIToken(t, c, "customer", "rules")
		stranger := APIToken(t, c, "stranger", "rules")
		Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "customer", "--allow", "update")

		WantTexts(t, get(reader, changes), `"archived":true`, `"history_starts":[{"zone":"zone.test."`)
		assert.Contains(t, get(customer, changes), `"changes":[],"history_starts":[{"zone":"zone.test."`)
		assert.Contains(t, get(reader, "/zones/zone.test/settings"), `"history_complete_since"`)
		assert.JSONEq(t, `{"changes":[]}`, get(stranger, changes))
	})
}
