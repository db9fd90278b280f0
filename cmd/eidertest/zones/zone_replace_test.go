package zones_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// `zone replace` applies only the difference, with one new serial. It changes nothing if the zone
// already matches the file or the file is invalid.
func TestZoneReplace(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	node := FollowerOf(t, c)
	id := node.ID
	path := filepath.Join(c.Dir, "next.zone")
	write := func(t *testing.T, text string) { require.NoError(t, os.WriteFile(path, []byte(text), 0o644)) }

	replace := func(t *testing.T, args ...string) string {
		t.Helper()
		return Run(t, c, append(append([]string{"zone", "replace", "-n", id}, args...), "zone.test", path)...)
	}
	dump := Run(t, c, "zone", "dump", "-n", id, "zone.test")

	t.Run("the zone's own dump changes nothing", func(t *testing.T) {
		write(t, dump)
		assert.Regexp(t, `^UNCHANGED zone=zone\.test\. serial=`, replace(t))
	})

	t.Run("an added record takes one serial, and none in a dry run", func(t *testing.T) {
		var before, after struct {
			Serial uint32 `json:"serial"`
			Status string `json:"status"`
			Added  int    `json:"added"`
			Whole  bool   `json:"whole"`
		}

		require.NoError(t, json.Unmarshal([]byte(replace(t, "--json", "--dry-run")), &before))
		write(t, dump+"replaced.zone.test. 60 IN A 192.0.2.44\n")
		assert.Equal(t, "+ replaced.zone.test.\t60\tIN\tA\t192.0.2.44\n", replace(t, "--dry-run"), "dry run")
		assert.Empty(t, node.Data("replaced.zone.test.", dns.TypeA), "a dry run changed the zone")

		require.NoError(t, json.Unmarshal([]byte(replace(t, "--json")), &after))
		assert.Equal(t, "OK", after.Status, "one added record")
		assert.Equal(t, before.Serial+1, after.Serial)
		assert.Equal(t, 1, after.Added)
		assert.False(t, after.Whole)
		WaitData(t, node, "replaced.zone.test.", dns.TypeA, "192.0.2.44")
	})

	t.Run("a record that the file lacks is removed", func(t *testing.T) {
		write(t, dump)
		assert.Contains(t, replace(t), "removed=1 added=0")
	})

	t.Run("a generated ZONEMD record is no difference", func(t *testing.T) {
		Run(t, c, "zone", "set", "-n", id, "zone.test", "zonemd=sha384")
		assert.Regexp(t, `^UNCHANGED zone=zone\.test\. serial=`, replace(t))
		Run(t, c, "zone", "set", "-n", id, "zone.test", "zonemd=off")
	})

	t.Run("a large difference is loaded as a whole zone", func(t *testing.T) {
		var large strings.Builder
		for i := range 20000 {
			fmt.Fprintf(&large, "h%d.large.zone.test. 60 IN A 10.0.%d.%d\n", i, i/256, i%256)
		}
		write(t, dump+large.String())
		assert.Contains(t, replace(t), "added=20000 loaded whole", "20,000 added records")
		WaitData(t, node, "h19999.large.zone.test.", dns.TypeA, "10.0.78.31")
	})

	t.Run("an invalid file changes nothing", func(t *testing.T) {
		tests := []struct{ name, text, want string }{
			{name: "another zone", text: "other.test. 60 SOA a. b. 1 1 1 1 1\nother.test. 60 NS a.\n", want: "zone.test"},
			{name: "no NS", text: "zone.test. 60 SOA a. b. 1 1 1 1 1\n", want: "NS"},
			{name: "CNAME conflict", text: dump + "ns1.zone.test. 60 CNAME a.\n", want: "CNAME"},
		}

		for _, tt := range tests {
			write(t, tt.text)
			out, err := c.Run("zone", "replace", "-n", id, "-c", c.Config, "zone.test", path)
			require.Error(t, err, "%s: %s", tt.name, out)
			assert.Contains(t, out, tt.want, tt.name)
		}
		assert.Len(t, node.Data("h19999.large.zone.test.", dns.TypeA), 1, "a refused file changed the zone")
	})
}

func TestReplaceDoesNotTrustANodeWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 2, nil)
	c.StopAll()
	require.NoError(t, c.Nodes[0].Start())
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")

	MustFail(t, c, "leader", "zone", "replace", "--socket", c.Nodes[0].Socket, "zone.test", ZoneFile(c))
	WantTexts(t, RunEider(t, c, "zone", "replace", "--dry-run", "--socket", c.Nodes[0].Socket, "zone.test", ZoneFile(c)), "may be outdated")
}
