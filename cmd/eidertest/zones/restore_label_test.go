package zones_test

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// A zone restored into another cluster keeps its label in the catalog. If the label changes,
// secondaries delete the zone and transfer it again (RFC 9432 section 5.4).
func TestRestoreKeepsCatalogLabels(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunEider(t, c, "zone", "create", "-c", c.Config, "catalog.test", "--ns", "invalid", "catalog=producer")
	RunEider(t, c, "zone", "create", "-c", c.Config, "member.test", "member=catalog.test,blue")
	file := filepath.Join(t.TempDir(), "eider.backup")
	RunEider(t, c, "backup", "-c", c.Config, file)
	fresh := NewCluster(t, 1, nil)
	require.NoError(t, fresh.StartAll())
	LeaderIndex(t, fresh)
	RunEider(t, fresh, "restore", "-c", fresh.Config, file)
	label := regexp.MustCompile(`[0-9a-f]{16}\.zones`)
	want := label.FindString(RunEider(t, c, "zone", "dump", "-c", c.Config, "catalog.test"))
	got := label.FindString(RunEider(t, fresh, "zone", "dump", "-c", fresh.Config, "catalog.test"))
	assert.Equal(t, want, got)
	assert.NotEmpty(t, want)
}
