package protocol_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

const poolData = "192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health name=www.zone.test"

// Every interface reads and writes POOL and ALIAS like other records. All nodes serve the generated
// addresses, which cannot be changed directly.
func TestPoolThroughEveryInterface(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	waitOnAllNodes := func(name string, want ...string) {
		t.Helper()
		for _, node := range c.Nodes {
			WaitData(t, node, name, dns.TypeA, want...)
		}
	}

	// Commands and input lines.
	Run(t, c, append([]string{"record", "set", "www.zone.test", "60", "POOL"}, strings.Fields(poolData)...)...)
	waitOnAllNodes("www.zone.test.", "192.0.2.10", "192.0.2.11")
	out := Run(t, c, "record", "list", "www.zone.test", "--type", "POOL")
	assert.Contains(t, out, "60\tIN\tPOOL\t"+poolData, "record list")

	Run(t, c, "record", "ttl", "www.zone.test", "POOL", "30")
	WantLine(t, c.Nodes[1], "ADD: www.zone.test A 192.0.2.9",
		"REFUSED: cannot set addresses of www.zone.test.: its POOL record generates them")
	WantLine(t, c.Nodes[1], "ADD: line.zone.test 60 POOL 192.0.2.12", "OK")
	waitOnAllNodes("line.zone.test.", "192.0.2.12")
	WantLine(t, c.Nodes[2], "REMOVE: line.zone.test", "OK")
	waitOnAllNodes("line.zone.test.")

	// The PowerDNS API.
	const path = "/api/v1/servers/localhost/zones/zone.test"
	a := APIClient{T: t, Node: c.Nodes[1], Token: token}
	alias := func(name, changetype string) string {
		return `{"rrsets":[{"name":"` + name + `","type":"ALIAS","ttl":60,"changetype":"` + changetype +
			`","records":[{"content":"lb.provider.example."}]}]}`
	}

	for range 2 { // clients resend it on each run
		status, text, _ := a.Do("PATCH", path, alias("gone.zone.test.", "REPLACE"))
		require.Equal(t, 204, status, "PATCH of an ALIAS: %s", text)
	}
	waitOnAllNodes("gone.zone.test.", "192.0.2.99") // keeps its addresses until the target is resolved
	status, text, _ := a.Do("PATCH", path,
		strings.NewReplacer("ALIAS", "A", "lb.provider.example.", "192.0.2.9").Replace(alias("www.zone.test.", "REPLACE")))
	assert.Equal(t, 422, status, "PATCH of addresses at a POOL name")
	assert.Contains(t, text, "POOL")

	var shown struct {
		RRsets []struct {
			Name, Type string
			TTL        int
			Records    []struct{ Content string }
			Answered   []string
		}
	}

	_, text, _ = a.Do("GET", path, "")
	require.NoError(t, json.Unmarshal([]byte(text), &shown))
	var got []string
	for _, s := range shown.RRsets {
		if s.Name == "www.zone.test." || s.Name == "gone.zone.test." {
			got = append(got, fmt.Sprint(s.Name, " ", s.TTL, " ", s.Type, " ", s.Records[0].Content, " ", s.Answered))
		}
	}
	want := []string{
		"gone.zone.test. 60 ALIAS lb.provider.example. [192.0.2.99]",
		"www.zone.test. 30 POOL " + poolData + " [192.0.2.10 192.0.2.11]",
	}
	assert.Equal(t, want, got)

	status, text, _ = a.Do("PATCH", path, alias("gone.zone.test.", "DELETE"))
	assert.Equal(t, 204, status, "DELETE of an ALIAS: %s", text)

	waitOnAllNodes("gone.zone.test.")

	// Eider's own API.
	step := `{"ops":[{"do":"replace","name":"own.zone.test.","type":"POOL","ttl":60,"records":["192.0.2.13 else nothing"]}]}`
	status, text, _ = a.Do("POST", "/eider/v1/changes", step)
	assert.Equal(t, 200, status)
	assert.Contains(t, text, "192.0.2.13 else nothing")

	waitOnAllNodes("own.zone.test.", "192.0.2.13")
	_, text, _ = a.Do("GET", "/eider/v1/zones/zone.test/rrsets", "")
	assert.Contains(t, text, `"records":["192.0.2.13 else nothing"],"answered":["192.0.2.13"]`)

	// Rollback and history.
	serial := ZoneSerial(t, c.Nodes[0], "zone.test.")
	Run(t, c, "record", "remove", "www.zone.test", "POOL")
	waitOnAllNodes("www.zone.test.")
	Run(t, c, "record", "set", "www.zone.test", "A", "192.0.2.80")
	Run(t, c, "zone", "rollback", "zone.test", fmt.Sprint(serial))
	waitOnAllNodes("www.zone.test.", "192.0.2.10", "192.0.2.11")
	out = Run(t, c, "changes", "--name", "www.zone.test", "--diff")
	assert.Contains(t, out, "+ www.zone.test. 30 IN POOL "+poolData, "the history does not name the POOL")
}

// An unconfirmed POOL change is rolled back to the previous records. Undeleting a zone restores its
// pools.
func TestPoolRollbackAndUndelete(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	Run(t, c, "record", "set", "--confirm", "3s", "www.zone.test", "60", "POOL", "192.0.2.10", "192.0.2.11")
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.10", "192.0.2.11")
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	Run(t, c, "record", "set", "www.zone.test", "60", "POOL", "192.0.2.10", "192.0.2.11")
	Run(t, c, "record", "remove", "--confirm", "3s", "www.zone.test", "POOL")
	WaitData(t, node, "www.zone.test.", dns.TypeA)
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.10", "192.0.2.11")
	Run(t, c, "zone", "delete", "zone.test")
	Run(t, c, "zone", "undelete", "zone.test")
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.10", "192.0.2.11")
	WantLine(t, node, "ADD: www.zone.test A 192.0.2.9", "REFUSED: cannot set addresses of www.zone.test.: its POOL record generates them")
}

// An access rule must list POOL explicitly. A rule for all types does not let users direct health
// checks at arbitrary hosts.
func TestPoolRequiresExplicitAccessRule(t *testing.T) {
	t.Parallel()
	c, _ := APICluster(t)
	for name, extraArgs := range map[string][]string{"all": nil, "pools": {"--type", "POOL"}} {
		token := APIToken(t, c, name, "rules")
		Run(t, c, append([]string{"acl", "add", "--zone", "zone.test", "--token", name, "--allow", "update"}, extraArgs...)...)
		for rrtype, data := range map[string]string{"POOL": "192.0.2.10", "A": "192.0.2.10"} {
			want := 403
			if (name == "pools") == (rrtype == "POOL") {
				want = 204
			}
			body := fmt.Sprintf(`{"rrsets":[{"name":"%s-%s.zone.test.","type":%q,"ttl":60,"changetype":"REPLACE","records":[`+
				`{"content":%q}]}]}`,
				name, strings.ToLower(rrtype), rrtype, data)
			client := APIClient{T: t, Node: c.Nodes[0], Token: token}
			status, text, _ := client.Do("PATCH", "/api/v1/servers/localhost/zones/zone.test", body)
			assert.Equal(t, want, status, "%s with a rule for %s: %d %s", rrtype, name, status, text)
		}
	}
}

// poolZone has pools, and an apex ALIAS with an address for other servers.
const poolZone = `$ORIGIN pool.test.
$TTL 60
@    SOA ns1 hostmaster 5 3600 900 1209600 60
@    NS  ns1
@    A   192.0.2.99
@    ALIAS lb.provider.example.
ns1  A   192.0.2.1
www  POOL 192.0.2.10 192.0.2.11 2001:db8::10 else 198.51.100.7 check=https:/health name=www.pool.test word=ok
*.w  POOL 192.0.2.12 else nothing check=tcp:443
text TXT "any"
`

// NSD, Knot, BIND and PowerDNS load the output of `eider zone dump` unmodified and give the same
// responses. Eider reloads it without loss.
func TestPoolsInZoneFiles(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the other servers do not sign")
	c := StartCluster(t, 1, nil)
	Run(t, c, "zone", "load", "--lenient", WriteFile(t, filepath.Join(t.TempDir(), "pool.test.zone"), poolZone))
	dump := Run(t, c, "zone", "dump", "pool.test")
	file := WriteFile(t, filepath.Join(t.TempDir(), "dump.zone"), dump)

	for _, m := range []*otherservers.Make{otherservers.NSD, otherservers.Knot, otherservers.BIND, otherservers.PowerDNS} {
		t.Run(m.Name, func(t *testing.T) {
			RequireServers(t, m)
			s := m.StartForTest(t, otherservers.Setup{Dir: t.TempDir(), Zones: []otherservers.Zone{{Apex: "pool.test", File: file}}})
			testenv.Until(t, m.Name+" has the zone", func() bool {
				return FirstAnswer(s.Addr, "text.pool.test", dns.TypeTXT) != ""
			})
			out := Run(t, c, "compare", "@"+s.Addr, "@"+c.Nodes[0].Query, "--zone", "pool.test", "--rate", "0")
			assert.Contains(t, out, " 0 differences")
		})
	}

	// Eider finds no difference in the dump, and reloads it.
	assert.Empty(t, Run(t, c, "zone", "replace", "--dry-run", "pool.test", file), "the dump differs from the zone")
	Run(t, c, "zone", "delete", "pool.test")
	Run(t, c, "zone", "load", "pool.test="+file)
	reloaded := Run(t, c, "zone", "dump", "pool.test")
	records := func(text string) (out []string) { // without the serial
		for line := range strings.Lines(text) {
			if !strings.HasPrefix(line, "; zone") && !strings.Contains(line, "\tSOA\t") {
				out = append(out, line)
			}
		}
		return out
	}
	assert.Equal(t, records(dump), records(reloaded), "dump after reloading")
	assert.Equal(t, 3, strings.Count(reloaded, "\n;$ "), reloaded)
}

// No response or transfer contains a POOL or ALIAS record, and ZONEMD covers only the served
// records.
func TestPoolRecordsAreNeverServed(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on")
	Run(t, c, "acl", "add", "--zone", "example.org", "--prefix", "127.0.0.1", "--allow", "transfer")
	Run(t, c, "zone", "set", "example.org", "zonemd=sha384")
	node := c.Nodes[0]
	serial := ZoneSerial(t, node, "example.org.")
	Run(t, c, append([]string{"record", "set", "pool.example.org", "60", "POOL"}, strings.Fields(poolData)...)...)
	Run(t, c, "record", "set", "alias.example.org", "60", "ALIAS", "lb.provider.example")
	WaitData(t, node, "pool.example.org.", dns.TypeA, "192.0.2.10", "192.0.2.11")

	for _, name := range []string{"pool.example.org.", "alias.example.org."} {
		for _, qtype := range []uint16{240, 241, dns.TypeANY, dns.TypeNSEC, dns.TypeTXT} {
			r, err := node.Ask("tcp", name, qtype)
			require.NoError(t, err)
			r.Question = nil
			text := r.String()
			assert.NotContains(t, text, "TYPE24", "query for type %d of %s", qtype, name)
			assert.NotContains(t, text, "health", "query for type %d of %s", qtype, name)
			assert.NotContains(t, text, "provider", "query for type %d of %s", qtype, name)
		}
	}

	VerifyZone(t, c, "with pools")
	for _, from := range []uint32{0, serial} {
		m := new(dns.Msg)
		m.SetAxfr("example.org.")
		if from > 0 {
			m.SetIxfr("example.org.", from, "ns1.example.org.", "h.example.org.")
		}
		tr := &dns.Transfer{DialTimeout: 2 * time.Second, ReadTimeout: 5 * time.Second}
		in, err := tr.In(m, node.Query)
		require.NoError(t, err)
		addresses := 0

		for part := range in {
			require.NoError(t, part.Error)
			for _, rr := range part.RR {
				switch h := rr.Header(); {
				case h.Rrtype == 240 || h.Rrtype == 241:
					assert.Fail(t, "unexpected record", "a transfer from %d has %v", from, rr)
				case h.Name == "pool.example.org." && h.Rrtype == dns.TypeA:
					addresses++
				}
			}
		}
		assert.Equal(t, 2, addresses, "a transfer from %d", from)
	}

	backup := filepath.Join(t.TempDir(), "backup")
	Run(t, c, "backup", backup)
	Run(t, c, "zone", "delete", "--force", "example.org")
	Run(t, c, "restore", "--zone", "example.org", backup)
	WaitData(t, node, "pool.example.org.", dns.TypeA, "192.0.2.10", "192.0.2.11")
	assert.Contains(t, Run(t, c, "record", "list", "pool.example.org", "--type", "POOL"), poolData, "records after a restore")

	VerifyZone(t, c, "after a restore")
}
