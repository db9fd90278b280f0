package browser_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

const zone = `$ORIGIN zone.test.
$TTL 300
@    SOA ns1 host 1 3600 900 1209600 300
@    NS  ns1
ns1  A   192.0.2.1
www  A   192.0.2.80
evil TXT "<img src=x onerror=document.title=1><script>document.title=2</script>"
`

// cluster is three nodes with a zone, and a token that may do all.
func cluster(t *testing.T) (*eidertest.Cluster, string) {
	t.Helper()
	return clusterWith(t, map[string]any{"secret_file": "secret.key"})
}

// clusterWith is cluster with keys of its config.
func clusterWith(t *testing.T, config map[string]any) (*eidertest.Cluster, string) {
	t.Helper()
	c := emptyCluster(t, config)
	load(t, c, "zone.test", zone)
	out, err := c.Run("token", "add", "alice", "--role", "admin", "-c", c.Config)
	must(t, err)
	token, _, _ := strings.Cut(out[strings.Index(out, "eider_"):], "\n")
	return c, token
}

// emptyCluster is three nodes without a zone.
func emptyCluster(t *testing.T, config map[string]any) *eidertest.Cluster {
	t.Helper()
	c, err := eidertest.New(eider, t.TempDir(), 3, config)
	must(t, err)
	t.Cleanup(c.StopAll)
	must(t, c.StartAll("-s"))
	eiderRun(t, c, "cluster", "wait", "--all", "--timeout", "60s")
	eiderRun(t, c, "key", "init-secret")
	return c
}

// load loads a zone file with that text.
func load(t *testing.T, c *eidertest.Cluster, zone, text string) {
	t.Helper()
	file := filepath.Join(c.Dir, zone+".zone")
	must(t, os.WriteFile(file, []byte(text), 0o644))
	eiderRun(t, c, "zone", "load", zone+"="+file)
}

// served waits until nodes answer with what the page has changed.
func (p *tab) served(nodes []*eidertest.Node, name string, want ...string) {
	p.Helper()
	for _, n := range nodes {
		p.check(eidertest.Until(name+" at node "+n.ID, func() bool {
			return strings.Join(n.Data(name, dns.TypeA), " ") == strings.Join(want, " ")
		}))
	}
}

// What someone does who comes to change a record, up to the leader that dies while they do.
func TestLongWebInterface(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := browser(t)
	c, token := cluster(t)
	leader, err := c.Run("cluster", "status", "--leader", "-c", c.Config)
	must(t, err)
	var others []*eidertest.Node
	var leads *eidertest.Node
	for _, n := range c.Nodes {
		if n.ID == strings.TrimSpace(leader) {
			leads = n
		} else {
			others = append(others, n)
		}
	}
	p := open(t, b, others[0], token)

	t.Run("texts of users stay texts", func(t *testing.T) {
		p.T = t
		p.click("Zones")
		p.wait(`document.title.startsWith('Zones')`)
		p.click("zone.test")
		p.shows("<img src=x onerror=")
		p.wait(`document.title.startsWith('zone.test') && !document.querySelector('main img, main script')`)
		p.clean()
	})
	t.Run("edit, review, commit, undo", func(t *testing.T) {
		p.T = t
		p.click("Edit www A")
		p.write("[name=data]", "192.0.2.300\n")
		p.shows("Enter a valid IPv4 address")
		p.write("[name=data]", "192.0.2.81\n")
		p.shows("1 change staged")
		p.run(chromedp.Reload())
		p.shows("1 change staged")
		p.click("Review")
		p.shows("ready to commit")
		p.served(c.Nodes, "www.zone.test.", "192.0.2.80")
		p.write(".reason input", "CHG-1")
		p.commit()
		p.served(c.Nodes, "www.zone.test.", "192.0.2.81")
		p.shows("served by every node")
		p.click("Undo")
		p.click("Review")
		p.commit()
		p.served(c.Nodes, "www.zone.test.", "192.0.2.80")
		p.clean()
	})
	t.Run("two people change the same records", func(t *testing.T) {
		p.T = t
		p.click("Edit www A")
		p.write("[name=data]", "192.0.2.82\n")
		_, err := c.Run("record", "add", "www.zone.test", "A", "192.0.2.83", "-c", c.Config)
		must(t, err)
		p.click("Review")
		p.shows("Someone else changed the same records")
		p.shows("192.0.2.83")
		p.click("Use yours")
		p.commit()
		p.served(c.Nodes, "www.zone.test.", "192.0.2.82")
		p.clean("412")
	})
	t.Run("a zone file is previewed and imported", func(t *testing.T) {
		p.T = t
		p.to("#/zones")
		p.click("Import")
		p.write("dialog textarea", "$TTL 60\n@ SOA ns1 host 1 2 3 4 5\n@ NS ns1\nns1 A 192.0.2.1\nwww A 192.0.2.70\n")
		p.write("dialog label:not(.grow) input.mono", "import.test")
		p.click("Preview")
		p.shows("3 records added, 0 removed")
		p.click("Commit")
		p.served(c.Nodes, "www.import.test.", "192.0.2.70")
		p.wait(`!document.querySelector('dialog') && document.title.startsWith('import.test')`)
		p.shows("192.0.2.70")
		p.to("#/zones/zone.test.")
		p.shows("192.0.2.82")
		p.clean("404") // there was no such zone
	})
	t.Run("the leader dies between review and commit", func(t *testing.T) {
		p.T = t
		p.click("Add record")
		p.write("[name=name]", "once")
		p.write("[name=data]", "192.0.2.90\n")
		p.click("Review")
		p.shows("ready to commit")
		leads.Kill()
		p.commit()
		p.served(others, "once.zone.test.", "192.0.2.90")
		p.shows("Node " + leads.ID + " is not responding")
		if n := timesChanged(t, others[1], token, "once.zone.test. A"); n != 1 {
			t.Errorf("the change is in the history %d times", n)
		}
		p.clean("503", "504")
	})
}

// timesChanged is how many changes of the zone touched an RRset.
func timesChanged(t *testing.T, node *eidertest.Node, token, rrset string) (n int) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+node.HTTP+"/eider/v1/zones/zone.test/history", nil)
	must(t, err)
	req.Header.Set("X-API-Key", token)
	res, err := (&http.Client{Timeout: eidertest.Patience}).Do(req)
	must(t, err)
	defer res.Body.Close()
	var page struct{ Changes []struct{ RRsets []string } }
	must(t, json.NewDecoder(res.Body).Decode(&page))
	for _, change := range page.Changes {
		for _, set := range change.RRsets {
			if set == rrset {
				n++
			}
		}
	}
	return n
}

// pages are all there are, with what tells that they are there.
var pages = map[string]string{
	"#/":                          "Latest changes",
	"#/zones":                     "1 zone",
	"#/zones/zone.test.":          "192.0.2.80",
	"#/zones/zone.test./history":  "created or imported",
	"#/zones/zone.test./queries":  "No queries yet",
	"#/zones/zone.test./dnssec":   "This zone is not signed",
	"#/zones/zone.test./settings": "zonemd",
	"#/views":                     "No views yet",
	"#/history":                   "created or imported",
	"#/access":                    "for API clients",
	"#/nodes":                     "votes",
}

// axe finds no violation of the WCAG on any page, and none of them complains of anything.
func TestLongAccessible(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	axe, err := os.ReadFile("../../../bin/node_modules/axe-core/axe.min.js")
	if err != nil {
		t.Skip("there is no axe-core here; make bin/node_modules installs it")
	}
	b := browser(t)
	c, token := cluster(t)
	p := open(t, b, c.Nodes[0], token)
	value[any](p, string(axe)+"; null")
	for _, look := range []struct {
		scheme        string
		width, height int64
	}{{"light", 1280, 860}, {"dark", 1280, 860}, {"light", 390, 844}} {
		p.as(look.scheme, look.width, look.height)
		for hash, text := range pages {
			p.to(hash)
			p.shows(text)
			found := value[[]string](p, `axe.run(document, {resultTypes: ['violations']}).then((r) => r.violations.map((v) => v.id + ': ' + v.help + ': ' + v.nodes.map((n) => n.html).slice(0, 3).join(' ')))`)
			if len(found) > 0 {
				t.Errorf("%s, %s, %d px: %s", hash, look.scheme, look.width, strings.Join(found, "\n"))
			}
			if value[bool](p, `document.documentElement.scrollWidth > innerWidth`) {
				t.Errorf("%s is wider than %d px", hash, look.width)
			}
		}
	}
	p.clean(noMap)
}
