package browser_test

import (
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
)

const zone = `$ORIGIN zone.test.
$TTL 300
@    SOA ns1 host 1 3600 900 1209600 300
@    NS  ns1
ns1  A   192.0.2.1
www  A   192.0.2.80
evil TXT "<img src=x onerror=document.title=1><script>document.title=2</script>"
`

// startCluster starts three nodes with one zone and returns an admin token.
func startCluster(t *testing.T) (*eidertest.Cluster, string) {
	t.Helper()
	return startClusterWith(t, map[string]any{"secret_file": "secret.key"})
}

// startClusterWith is like startCluster, with additional configuration keys.
func startClusterWith(t *testing.T, config map[string]any) (*eidertest.Cluster, string) {
	t.Helper()
	c := startEmptyCluster(t, config)
	loadZone(t, c, "zone.test", zone)
	out := runEider(t, c, "token", "add", "alice", "--role", "admin")
	token, _, _ := strings.Cut(out[strings.Index(out, "eider_"):], "\n")
	return c, token
}

// startEmptyCluster starts three nodes without zones.
func startEmptyCluster(t *testing.T, config map[string]any) *eidertest.Cluster {
	t.Helper()
	config["timeouts"] = map[string]any{"propose": "10s"} // outlasts an election
	if config["resolvers"] == nil {                       // for parent=auto
		config["resolvers"] = []string{resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) { m.Rcode = dns.RcodeRefused }).String()}
	}
	c, err := eidertest.New(eider, t.TempDir(), 3, config)
	require.NoError(t, err)
	t.Cleanup(c.StopAll)
	require.NoError(t, c.StartAll("-s"))
	runEider(t, c, "cluster", "wait", "--all")
	runEider(t, c, "key", "init-secret")
	return c
}

// startSingleNode starts a cluster of one node, without zones.
func startSingleNode(t *testing.T) *eidertest.Cluster {
	t.Helper()
	c, err := eidertest.New(eider, t.TempDir(), 1, map[string]any{"secret_file": "secret.key"})
	require.NoError(t, err)
	t.Cleanup(c.StopAll)

	runEider(t, c, "key", "init-secret")
	require.NoError(t, c.StartAll())
	runEider(t, c, "cluster", "wait")
	return c
}

// loadZone loads a zone from the text of a zone file.
func loadZone(t *testing.T, c *eidertest.Cluster, zone, text string) {
	t.Helper()
	file := filepath.Join(c.Dir, zone+".zone")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	runEider(t, c, "zone", "load", zone+"="+file)
}

// waitServed waits until the nodes answer an A query with the wanted addresses.
func (p *browserPage) waitServed(nodes []*eidertest.Node, name string, want ...string) {
	p.Helper()
	for _, n := range nodes {
		p.check(eidertest.Until(name+" at node "+n.ID, func() bool {
			return strings.Join(n.Data(name, dns.TypeA), " ") == strings.Join(want, " ")
		}))
	}
}

// The workflow of changing a record, including a leader failure during the change.
func TestLongWebInterface(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	leaderID, err := c.Run("cluster", "status", "--leader", "-c", c.Config)
	require.NoError(t, err)
	var others []*eidertest.Node
	var leader *eidertest.Node

	for _, n := range c.Nodes {
		if n.ID == strings.TrimSpace(leaderID) {
			leader = n
		} else {
			others = append(others, n)
		}
	}

	p := openSignedIn(t, b, others[0], token)

	p.then("record data is not interpreted as HTML", func() {
		p.click("Zones")
		p.wait(`document.title.startsWith('Zones')`)
		p.click("zone.test")
		p.waitForText("<img src=x onerror=")
		p.wait(`document.title.startsWith('zone.test') && !document.querySelector('main img, main script')`)
		p.wantNoErrors()
	})

	p.then("a valid edit is staged, and survives a reload", func() {
		p.click("Edit www A")
		p.typeInto("[name=data]", "192.0.2.300\n")
		p.waitForText("Expected an IPv4 address")
		p.typeInto("[name=data]", "192.0.2.81\n")
		p.waitForText("1 change staged")
		p.run(chromedp.Reload())
		p.waitForText("1 change staged")
	})

	p.then("it is served only after its commit", func() {
		p.click("Review")
		p.waitForText("ready to commit")
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.80")

		p.typeInto(".reason input", "CHG-1")
		p.commit()
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.81")
		p.waitForText("served by every node")
	})

	p.then("Undo restores the record", func() {
		p.click("Undo")
		p.undo()
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.80")
		p.wantNoErrors()
	})

	p.then("two users change the same records", func() {
		p.click("Edit www A")
		p.typeInto("[name=data]", "192.0.2.82\n")
		runEider(p.T, c, "record", "add", "www.zone.test", "A", "192.0.2.83")

		p.click("Review")
		p.waitForText("Someone else changed the same records")
		p.waitForText("192.0.2.83")

		p.click("Use yours")
		p.commit()
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.82")
		p.wantNoErrors("412")
	})

	p.then("a zone file is previewed and imported", func() {
		p.navigate("#/zones")
		p.importFromZones()
		p.typeInto("dialog textarea", "$TTL 60\n@ SOA ns1 host 1 2 3 4 5\n@ NS ns1\nns1 A 192.0.2.1\nwww A 192.0.2.70\n")
		p.typeInto("dialog label:not(.grow) input.mono", "import.test")
		p.click("Preview")
		p.waitForText("3 records added, 0 removed")

		p.click("Commit")
		p.waitServed(c.Nodes, "www.import.test.", "192.0.2.70")
		p.wait(`!document.querySelector('dialog') && document.title.startsWith('import.test')`)
		p.waitForText("192.0.2.70")

		p.navigate("#/zones/zone.test.")
		p.waitForText("192.0.2.82")
		p.wantNoErrors("404") // the zone did not exist yet
	})

	p.then("the leader fails between review and commit", func() {
		p.click("Add record")
		p.typeInto("[name=name]", "once")
		p.typeInto("[name=data]", "192.0.2.90\n")
		p.click("Review")
		p.waitForText("ready to commit")

		leader.Kill()
		p.commit()
		p.waitServed(others, "once.zone.test.", "192.0.2.90")
		p.waitForText("Node " + leader.ID + " is not responding")
		assert.Equal(p, 1, timesChanged(p.T, others[1], token, "once.zone.test. A"))
		p.wantNoErrors("503", "504")
	})
}

// timesChanged returns the number of history entries that changed an RRset.
func timesChanged(t *testing.T, node *eidertest.Node, token, rrset string) (n int) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+node.HTTP+"/eider/v1/zones/zone.test/history", nil)
	require.NoError(t, err)
	req.Header.Set("X-API-Key", token)
	res, err := (&http.Client{Timeout: eidertest.Patience}).Do(req)
	require.NoError(t, err)
	defer res.Body.Close()

	var page struct{ Changes []struct{ RRsets []string } }
	require.NoError(t, json.NewDecoder(res.Body).Decode(&page))
	for _, change := range page.Changes {
		for _, set := range change.RRsets {
			if set == rrset {
				n++
			}
		}
	}

	return n
}

// pages maps each page to a text that appears when it has loaded.
var pages = map[string]string{
	"#/":                            "Latest changes",
	"#/zones":                       "1 zone",
	"#/zones/zone.test.":            "192.0.2.80",
	"#/zones/zone.test./history":    "created or imported",
	"#/zones/zone.test./queries":    "No queries yet",
	"#/zones/zone.test./dnssec":     "This zone is not signed",
	"#/zones/zone.test./settings":   "zonemd",
	"#/zones/zone.test./pools":      "No pools yet",
	"#/zones/zone.test./delegation": "Test the delegation",
	"#/views":                       "No views yet",
	"#/history":                     "created or imported",
	"#/statistics":                  "Top names and clients",
	"#/lookup":                      "Test a name",
	"#/access":                      "for API clients",
	"#/nodes":                       "voter",
}

// No page has WCAG violations, as checked by axe, or logs an error.
func TestLongAccessible(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	axe, err := os.ReadFile("../../../bin/node_modules/axe-core/axe.min.js")
	if err != nil {
		t.Skip("axe-core is not installed; run make bin/node_modules")
	}

	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)
	eval[any](p, string(axe)+"; null")

	modes := []struct {
		scheme        string
		width, height int64
	}{{scheme: "light", width: 1280, height: 860}, {scheme: "dark", width: 1280, height: 860}, {scheme: "light", width: 390, height: 844}}

	for _, mode := range modes {
		p.emulate(mode.scheme, mode.width, mode.height)
		for _, hash := range slices.Sorted(maps.Keys(pages)) {
			p.navigate(hash)
			p.waitForText(pages[hash])
			assert.Empty(t, p.violations(), "%s, %s, %d px", hash, mode.scheme, mode.width)
			assert.False(t, eval[bool](p, `document.documentElement.scrollWidth > innerWidth`), "%s is wider than %d px", hash, mode.width)
		}
	}

	p.wantNoErrors(noGeoIP)
}
