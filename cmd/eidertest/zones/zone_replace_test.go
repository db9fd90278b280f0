package zones_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// `zone replace` applies only the difference, with one new serial. It changes nothing if the zone
// already matches the file or the file is invalid.
func TestZoneReplace(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	node := FollowerOf(t, c)
	id := node.ID
	path := filepath.Join(c.Dir, "next.zone")
	write := func(text string) { Must(t, os.WriteFile(path, []byte(text), 0o644)) }
	replace := func(args ...string) string {
		t.Helper()
		return Run(t, c, append(append([]string{"zone", "replace", "-n", id}, args...), "zone.test", path)...)
	}
	dump := Run(t, c, "zone", "dump", "-n", id, "zone.test")
	write(dump)
	if out := replace(); !strings.HasPrefix(out, "UNCHANGED zone=zone.test. serial=") {
		t.Errorf("replace with the zone's own dump: %q", out)
	}
	var before, after struct {
		Serial uint32 `json:"serial"`
		Status string `json:"status"`
		Added  int    `json:"added"`
		Whole  bool   `json:"whole"`
	}
	Must(t, json.Unmarshal([]byte(replace("--json", "--dry-run")), &before))
	write(dump + "replaced.zone.test. 60 IN A 192.0.2.44\n")
	if out := replace("--dry-run"); out != "+ replaced.zone.test.\t60\tIN\tA\t192.0.2.44\n" {
		t.Errorf("dry run: %q", out)
	}
	if got := node.Data("replaced.zone.test.", dns.TypeA); len(got) != 0 {
		t.Errorf("a dry run changed the zone: %q", got)
	}
	Must(t, json.Unmarshal([]byte(replace("--json")), &after))
	if after.Status != "OK" || after.Serial != before.Serial+1 || after.Added != 1 || after.Whole {
		t.Errorf("one added record: %+v after serial %d", after, before.Serial)
	}
	WaitData(t, node, "replaced.zone.test.", dns.TypeA, "192.0.2.44")
	write(dump)
	if out := replace(); !strings.Contains(out, "removed=1 added=0") {
		t.Errorf("reverting: %q", out)
	}
	Run(t, c, "zone", "set", "-n", id, "zone.test", "zonemd=sha384")
	if out := replace(); !strings.HasPrefix(out, "UNCHANGED zone=zone.test. serial=") {
		t.Errorf("a file without the generated ZONEMD: %q", out)
	}
	Run(t, c, "zone", "set", "-n", id, "zone.test", "zonemd=off")
	var large strings.Builder
	for i := range 20000 {
		fmt.Fprintf(&large, "h%d.large.zone.test. 60 IN A 10.0.%d.%d\n", i, i/256, i%256)
	}
	write(dump + large.String())
	if out := replace(); !strings.Contains(out, "added=20000 loaded whole") {
		t.Errorf("20,000 added records: %q", out)
	}
	WaitData(t, node, "h19999.large.zone.test.", dns.TypeA, "10.0.78.31")
	for _, tt := range []struct{ name, text, want string }{
		{"another zone", "other.test. 60 SOA a. b. 1 1 1 1 1\nother.test. 60 NS a.\n", "zone.test"},
		{"no NS", "zone.test. 60 SOA a. b. 1 1 1 1 1\n", "NS"},
		{"CNAME conflict", dump + "ns1.zone.test. 60 CNAME a.\n", "CNAME"},
	} {
		write(tt.text)
		out, err := c.Run("zone", "replace", "-n", id, "-c", c.Config, "zone.test", path)
		if err == nil || !strings.Contains(out, tt.want) {
			t.Errorf("%s: got %v, %q; want a failure with %q", tt.name, err, out, tt.want)
		}
	}
	if got := node.Data("h19999.large.zone.test.", dns.TypeA); len(got) != 1 {
		t.Errorf("a refused file changed the zone")
	}
}

func TestReplaceDoesNotTrustANodeWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 2, nil)
	c.StopAll()
	Must(t, c.Nodes[0].Start())
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")

	MustFail(t, c, "leader", "zone", "replace", "--socket", c.Nodes[0].Socket, "zone.test", ZoneFile(c))
	WantTexts(t, RunEider(t, c, "zone", "replace", "--dry-run", "--socket", c.Nodes[0].Socket, "zone.test", ZoneFile(c)), "may be outdated")
}
