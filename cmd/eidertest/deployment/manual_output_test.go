package deployment_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/geoipfile"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestShownOutputMayDifferOnlyInWhatVaries(t *testing.T) {
	t.Parallel()
	const out = "NODE  ROLE\nns1   leader\n\nns2   follower\nOK index=7 at 2026-01-02T03:04:05Z after 1m2.5s, 3 zones\n"
	for _, tt := range []struct {
		shown, varies string
		want          bool
	}{
		{"NODE     ROLE\nns1      leader\n", "", true},
		{"OK index=12 at 2027-11-12T13:14:15Z after 80ms, 3 zones\n", "", true},
		{"NODE ROLE\n...\nOK ... 3 zones\n", "", true},
		{"ns1 follower\nns2 leader\n", "leader|follower", true},
		{"ns1 follower\n", "", false},
		{"NODE ROLE\nns2 follower\n", "", false},
		{"ns2 follower\n...\nns1 leader\n", "", false},
		{"OK ... 4 zones\n", "", false},
		{"NODE\n", "", false},
		{"ROLE\n", "", false},
	} {
		assert.Equal(t, tt.want, ContainsShown(out, tt.shown, strings.Fields(tt.varies)), "%q, where %q varies", tt.shown, tt.varies)
	}
}

func TestVaryingTextMayLookLikeADuration(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"94ae95a7", "1462910d", "63d14d8d"} {
		isShown := ContainsShown("OK ("+id+", text) after 2s\n", "OK (3fa1c09b, text) after 80ms\n", []string{`\(\w+,`})
		assert.True(t, isShown, "the ID %s differs, although a pattern matches it", id)
	}
}

func TestManualOutputHasTests(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../*/*_test.go")
	require.NoError(t, err)
	var tests strings.Builder
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		tests.Write(text)
	}
	for _, block := range MarkedBlocks(t, "output") {
		comment := OutputComment.FindStringSubmatch(block.Comment)
		require.NotNil(t, comment, block.Page)
		assert.Contains(t, tests.String(), `CheckShownOutput(t, "`+comment[1]+`",`, block.Page)
	}
}

// runOnFirstNode returns the output of a shell script whose commands go to the first node.
func runOnFirstNode(t *testing.T, c *eidertest.Cluster, script string) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.Symlink(timelimit.Command(Binary), filepath.Join(dir, "eider")))
	out, _ := RunProgram(t, []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "EIDER_SOCKET=" + c.Nodes[0].Socket}, "",
		"sh", "-c", "cd "+c.Dir+"\n"+script)
	return out
}

// The blocks named "example" run on one node, and print the output that the manual shows. Unlike in
// the walkthrough, commands may fail, since the manual also shows errors.
func TestManualExamples(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it shows unsigned zones")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "zone", "load", ExampleZone(t))
	out := runOnFirstNode(t, c, "eider key init-secret -c "+c.Config+"\neider zone create example.com\n"+
		strings.Join(ManualBlocks(t, "example:"), ""))
	CheckShownOutput(t, "example", out)
}

// Examples that presume certain zones, keys or changes print the output that the manual shows.
func TestManualExamplesWithPreconditions(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it shows unsigned zones")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	runOnFirstNode(t, c, "eider key init-secret -c "+c.Config)
	Run(t, c, "zone", "load", ExampleZone(t))

	database, err := geoipfile.Write(c.Dir, [][3]string{
		{"192.0.2.0/25", "DE", "EU"}, {"192.0.2.128/25", "AT", "EU"}, {"203.0.113.0/24", "CH", "EU"},
	})
	require.NoError(t, err)
	require.NoError(t, os.Rename(database, filepath.Join(c.Dir, "GeoLite2-Country.mmdb")))
	Run(t, c, "zone", "create", "office.example.org")
	Run(t, c, "view", "set", "office", "10.0.0.0/8")
	Run(t, c, "key", "add", "office")
	CheckShownOutput(t, "views", runOnFirstNode(t, c, strings.Join(ManualBlocks(t, "views:"), "")))
	Run(t, c, "acl", "remove", "3", "--zone=example.org.") // it would refuse signing
	Run(t, c, "zone", "delete", "office.example.org")
	Run(t, c, "zone", "load", ExampleZone(t)) // without the records of views

	Run(t, c, "zone", "create", "example.net")
	CheckShownOutput(t, "catalog here", runOnFirstNode(t, c, ManualBlock(t, "catalog here:")))

	Run(t, c, "record", "add", "--owner", "git", "www.example.com", "A", "192.0.2.1")
	Run(t, c, "record", "add", "shop.apps.example.com", "A", "192.0.2.2", "192.0.2.3")
	Run(t, c, "record", "add", "pc.example.com", "A", "192.0.2.4")
	Run(t, c, "owner", "set", "key:old-dhcp", "pc.example.com")
	CheckShownOutput(t, "owners", runOnFirstNode(t, c, ManualBlock(t, "owners:")))

	deploy := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "deploy", "admin")}
	for _, name := range []string{"a.example.org.", "b.example.org."} {
		body := `{"ops":[{"do":"replace","name":"` + name + `","type":"A","ttl":60,"records":["192.0.2.1"]}]}`
		status, response, _ := deploy.Do("POST", "/eider/v1/changes", body)
		require.Equal(t, 2, status/100, "adding %s: %d %s", name, status, response)
	}
	CheckShownOutput(t, "undo many", runOnFirstNode(t, c, strings.TrimSpace(ManualBlock(t, "undo many:"))+" --yes"))

	waitForStatus := func(text string) (status string) {
		testenv.Until(t, "the DNSSEC status contains "+text, func() bool {
			status = Run(t, c, "dnssec", "status", "example.org")
			return strings.Contains(status, text)
		})
		return status
	}
	Run(t, c, "zone", "set", "example.org", "dnssec=on")
	waitForStatus("for cached data to expire")
	runOnFirstNode(t, c, ManualBlock(t, "stop signing:"))
	CheckShownOutput(t, "stop signing", waitForStatus("remove its DS"))
}

// The plans in docs/owners.md are those of a zone that others also write to.
func TestManualZoneSync(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it shows an unsigned zone")
	c := StartCluster(t, 1, nil)
	out := runOnFirstNode(t, c, "cd "+t.TempDir()+`
		mkdir zones
		write() { printf '%s\n' '$TTL 3600' '@ SOA ns1 admin 1 3600 900 1209600 300' '@ NS ns1' "$@" > zones/example.com.zone; }
		write 'ns1 A 192.0.2.1' 'www A 192.0.2.10'
		eider zone sync --owner git --yes zones
		eider record add old.example.com A 192.0.2.79
		eider record add --owner k8s www.example.com A 192.0.2.77
		write 'ns1 60 A 192.0.2.1' 'old A 192.0.2.79' 'www A 192.0.2.11'
		eider zone sync --owner git --out plan.json zones
		eider record ttl --force www.example.com A 120
		eider zone sync --plan plan.json --yes
		eider record add --expires 1h pc.example.com A 192.0.2.78
		write 'ns1 A 192.0.2.1' 'pc CNAME ns1'
		eider zone sync --owner git --check zones`)
	CheckShownOutput(t, "sync", out)
}
