package migration_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

// The commands in docs/migration-without-import.md load the exports of Cloudflare and Route 53.
func TestManualHostedDNS(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("jq"); err != nil {
		t.Skip("jq is not installed")
	}
	c := StartCluster(t, 1, nil)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/hosted")))
	require.NoError(t, os.Symlink(timelimit.Command(Binary), filepath.Join(dir, "eider")))
	environment := []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "EIDER_SOCKET=" + c.Nodes[0].Socket}

	// The export has a weighted record. A shell that continues after errors must not load the rest.
	out, err := RunProgram(t, environment, "", "sh", "-c", "cd "+dir+"\n"+ManualBlock(t, "route53:"))
	require.Error(t, err, out)
	assert.Contains(t, out, "app.example.net. A blue")
	assert.NotContains(t, Run(t, c, "zone", "list"), "example.net")

	script := "cd " + dir + "\n" + ManualBlock(t, "cloudflare:") + ManualBlock(t, "route53 without policies:") +
		ManualBlock(t, "route53:") + ManualBlock(t, "hosted switch:") + "eider zone dump example.com\neider zone dump example.net\n"
	out, err = RunProgram(t, environment, "", "sh", "-euc", script)
	require.NoError(t, err, "the commands of the manual failed: %v\n%s", err, out)
	CheckShownOutput(t, "hosted DNS", out)
	for _, want := range []string{
		`www\S*\s+300\s.*192\.0\.2\.10`, `mail\S*\s+120\s`, `NS\s+ns2`, `MX\s+10 mail\.example\.com\.\n`,
		`ALIAS\s+\*\.example\.net\.`,
	} {
		assert.Regexp(t, want, out, "no %q in:\n%s", want, out)
	}
	WaitData(t, c.Nodes[0], "example.net.", dns.TypeA, "192.0.2.80", "192.0.2.81")
	WaitData(t, c.Nodes[0], "other.example.net.", dns.TypeA, "192.0.2.42")
	WaitData(t, c.Nodes[0], "shop.example.net.", dns.TypeA, "192.0.2.42")
}
