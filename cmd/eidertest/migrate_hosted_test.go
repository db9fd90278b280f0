package eidertest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/miekg/dns"
)

// The commands in docs/migrate-hosted.md load the exports of Cloudflare and Route 53.
func TestManualHostedDNS(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("jq"); err != nil {
		t.Skip("jq is not installed")
	}
	c := startCluster(t, 1, nil)
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/hosted")))
	must(t, os.Symlink(eider, filepath.Join(dir, "eider")))
	script := "cd " + dir + "\n" + manualBlock(t, "cloudflare:") + manualBlock(t, "route53:") + manualBlock(t, "hosted switch:") +
		"eider zone dump example.com\neider zone dump example.net\n"
	out, err := runProgram(t, []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "EIDER_SOCKET=" + c.Nodes[0].Socket},
		"", "sh", "-euc", script)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, want := range []string{
		`www\S*\s+300\s.*192\.0\.2\.10`, `mail\S*\s+120\s`, `NS\s+ns2`, `MX\s+10 mail\.example\.com\.\n`, `app\.example\.net\. A blue`,
		`ALIAS\s+\*\.example\.net\.`,
	} {
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("no %q in:\n%s", want, out)
		}
	}
	waitData(t, c.Nodes[0], "example.net.", dns.TypeA, "192.0.2.80", "192.0.2.81")
	waitData(t, c.Nodes[0], "other.example.net.", dns.TypeA, "192.0.2.42")
	waitData(t, c.Nodes[0], "shop.example.net.", dns.TypeA, "192.0.2.42")
}
