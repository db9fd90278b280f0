package browser_test

import (
	"testing"

	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

func TestLongClusterSettings(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	noBackups := map[string]any{"dir": "off"} // so the nodes ignore backup.keep
	c, token := startClusterWith(t, map[string]any{"secret_file": "secret.key", "backup": noBackups})
	require.NoError(t, c.Nodes[1].Own(map[string]any{"stale_limit": "1h"}))
	runEider(t, c, "config", "reload", "-n", "1")
	runEider(t, c, "config", "set", "stale_limit=24h", "check_allow=10.0.0.0/8,:8080", "backup.keep=3")
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.open("#/nodes")
	for _, text := range []string{"10.0.0.0/8, :8080", "File of node 1", "Ignored by node 2"} {
		p.waitForText(text)
	}
	p.inspect("cluster-settings")
	p.clickSelector(".cluster-settings + p button")
	p.waitForText("limits.rrl_slip")

	p.click("Change stale_limit")
	p.waitForText("no effect on node 1")
	p.inspect("cluster-setting-overridden")
	p.typeInto("[name=value]", "2h"+kb.Escape)
	p.wait(noDialog)

	p.click("Change auto_zone")
	p.waitForText("Enter true or false")
	p.wait(`!document.querySelector('dialog .copy')`)
	p.typeInto("[name=value]", "true")
	p.waitForText("eider config set auto_zone=true")
}
