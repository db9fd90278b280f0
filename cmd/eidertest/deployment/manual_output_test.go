package deployment_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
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
		if got := ContainsShown(out, tt.shown, strings.Fields(tt.varies)); got != tt.want {
			t.Errorf("%q, where %q varies: got %t, want %t", tt.shown, tt.varies, got, tt.want)
		}
	}
}

func TestManualOutputHasTests(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../*/*_test.go")
	Must(t, err)
	var tests strings.Builder
	for _, file := range files {
		text, err := os.ReadFile(file)
		Must(t, err)
		tests.Write(text)
	}
	for _, block := range MarkedBlocks(t, "output") {
		comment := OutputComment.FindStringSubmatch(block.Comment)
		if comment == nil || !strings.Contains(tests.String(), `CheckShownOutput(t, "`+comment[1]+`",`) {
			t.Errorf("%s: no test calls CheckShownOutput for %s", block.Page, block.Comment)
		}
	}
}

// The blocks named "example" run on one node, and print the output that the manual shows. Unlike in
// the walkthrough, commands may fail, since the manual also shows errors.
func TestManualExamples(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it shows unsigned zones")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "zone", "load", ExampleZone(t))
	dir := t.TempDir()
	Must(t, os.Symlink(Binary, filepath.Join(dir, "eider")))
	out, _ := RunProgram(t, []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "EIDER_SOCKET=" + c.Nodes[0].Socket}, "",
		"sh", "-c", "cd "+c.Dir+"\neider key init-secret -c "+c.Config+"\neider zone create example.com\n"+
			strings.Join(ManualBlocks(t, "example:"), ""))
	CheckShownOutput(t, "example", out)
}

// The plans in docs/owners.md are those of a zone that others also write to.
func TestManualZoneSync(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it shows an unsigned zone")
	c := StartCluster(t, 1, nil)
	dir := t.TempDir()
	Must(t, os.Symlink(Binary, filepath.Join(dir, "eider")))
	out, _ := RunProgram(t, []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "EIDER_SOCKET=" + c.Nodes[0].Socket}, "",
		"sh", "-c", "cd "+dir+`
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
