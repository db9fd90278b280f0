package eidertest_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/others"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
)

// externalPrimary is a third-party primary. Updates and transfers use the TSIG key "out".
type externalPrimary struct {
	*others.Server
	addr string // host:port
	dir  string
}

const externalZone = `$ORIGIN %[1]s.
@ 60 SOA ns.%[1]s. h.%[1]s. 100 1 1 %[2]d 1
@ 60 NS ns.%[1]s.
ns 60 A 192.0.2.53
www 60 A 192.0.2.80
`

// startPrimary starts Knot or BIND as the primary of zones. It notifies the nodes of c.
func startPrimary(t *testing.T, m *others.Make, c *eidertest.Cluster, expire int, zones ...string) *externalPrimary {
	t.Helper()
	return startPrimaryWith(t, m, c, expire, "", nil, zones...)
}

// startPrimaryWith is startPrimary with additional configuration, for the server and for each zone.
func startPrimaryWith(
	t *testing.T, m *others.Make, c *eidertest.Cluster, expire int, config string, zoneConfig map[string]string, zones ...string,
) *externalPrimary {
	t.Helper()
	s := others.Setup{Dir: t.TempDir(), Keys: []others.Key{{Name: "out", Secret: updateSecret}}}
	zoneOptions := "allow-update { key out; }; "
	if m == others.Knot {
		s.Config, zoneOptions = config+knotPrimaryConfig(c, s.Dir), ""
	} else {
		s.Options, s.Config = bindPrimaryOptions(c), config
	}
	for _, z := range zones {
		must(t, os.WriteFile(filepath.Join(s.Dir, z+".zone"), fmt.Appendf(nil, externalZone, z, expire), 0o644))
		s.Zones = append(s.Zones, others.Zone{Apex: z, File: z + ".zone", More: zoneOptions + zoneConfig[z]})
	}
	server := m.StartForTest(t, s)
	o := &externalPrimary{Server: server, addr: server.Addr, dir: s.Dir}
	must(t, eidertest.Until(m.Name+" has its zone", func() bool {
		r, err := dns.Exchange(new(dns.Msg).SetQuestion(zones[0]+".", dns.TypeSOA), o.addr)
		return err == nil && len(r.Answer) == 1
	}))
	return o
}

// knotPrimaryConfig configures Knot to notify the nodes, and to allow updates and transfers with
// the key.
func knotPrimaryConfig(c *eidertest.Cluster, dir string) string {
	var b, ids strings.Builder
	b.WriteString("remote:\n")
	for _, n := range c.Nodes {
		fmt.Fprintf(&b, "  - id: n%s\n    address: %s\n    key: out\n", n.ID, strings.Replace(n.Query, ":", "@", 1))
		fmt.Fprintf(&ids, "n%s,", n.ID)
	}
	fmt.Fprintf(&b, "acl:\n  - id: out\n    key: out\n    action: [transfer, update]\ntemplate:\n"+
		"  - id: default\n    storage: %q\n    zonefile-sync: -1\n    zonefile-load: whole\n"+
		"    journal-content: changes\n    semantic-checks: off\n    acl: out\n    notify: [%s]\n",
		dir, strings.TrimSuffix(ids.String(), ","))
	return b.String()
}

// bindPrimaryOptions configures NOTIFY and transfers for BIND. Updates are allowed per zone.
func bindPrimaryOptions(c *eidertest.Cluster) string {
	var also strings.Builder
	for _, n := range c.Nodes {
		host, p, _ := net.SplitHostPort(n.Query)
		fmt.Fprintf(&also, "%s port %s key out; ", host, p)
	}
	return fmt.Sprintf("  allow-transfer { key out; };\n  notify explicit;\n  also-notify { %s};\n  notify-delay 0;\n", also.String())
}

// update sends one signed UPDATE.
func (o *externalPrimary) update(t *testing.T, zone string, fill func(m *dns.Msg)) {
	t.Helper()
	m := new(dns.Msg)
	m.SetUpdate(zone + ".")
	fill(m)
	m.SetTsig("out.", dns.HmacSHA256, 300, time.Now().Unix())
	client := dns.Client{Net: "tcp", TsigSecret: map[string]string{"out.": updateSecret}, Timeout: eidertest.Patience}
	r, _, err := client.Exchange(m, o.addr)
	if err != nil || r.Rcode != dns.RcodeSuccess {
		t.Fatalf("update: %v\n%v", err, r)
	}
}

// transferOf transfers a zone and returns its sorted records and its serial, or zero values on
// failure.
func transferOf(addr, zone, key string) (lines []string, serial uint32) {
	m := new(dns.Msg)
	m.SetAxfr(zone + ".")
	tr := dns.Transfer{DialTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second}
	if key != "" {
		tr.TsigSecret = map[string]string{key: updateSecret}
		m.SetTsig(key, dns.HmacSHA256, 300, time.Now().Unix())
	}
	c, err := tr.In(m, addr)
	if err != nil {
		return nil, 0
	}
	for e := range c {
		if e.Error != nil {
			for range c {
			}
			return nil, 0
		}
		for _, r := range e.RR {
			if soa, ok := r.(*dns.SOA); ok {
				serial = soa.Serial
			}
			lines = append(lines, strings.ToLower(r.String()))
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines), serial
}

func (o *externalPrimary) transfer(zone string) ([]string, uint32) {
	return transferOf(o.addr, zone, "out.")
}

// startSecondaryCluster starts three nodes that allow transfers of zones with the key "out".
func startSecondaryCluster(t *testing.T, zones ...string) *eidertest.Cluster {
	t.Helper()
	c := startCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	run(t, c, "key", "init-secret")
	run(t, c, "key", "add", "out", "--secret", updateSecret)
	for _, z := range zones {
		run(t, c, "acl", "add", "--zone", z, "--key", "out", "--allow", "transfer")
	}
	return c
}

type zoneShowJSON struct {
	Serial    uint32 `json:"serial"`
	Secondary *struct {
		Checked int64  `json:"checked"`
		Expired bool   `json:"expired"`
		Error   string `json:"error"`
	} `json:"secondary"`
}

func zoneDetails(t *testing.T, c *eidertest.Cluster, n *eidertest.Node, zone string) (z zoneShowJSON) {
	t.Helper()
	must(t, json.Unmarshal([]byte(run(t, c, "zone", "show", "--json", "-n", n.ID, zone)), &z))
	return z
}

// waitInSync waits until every running node has the primary's serial, and compares the content.
func (o *externalPrimary) waitInSync(t *testing.T, c *eidertest.Cluster, zone string) {
	t.Helper()
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		var got, want []string
		var a, b uint32
		if err := eidertest.Until("node "+n.ID+" is at the primary's serial", func() bool {
			want, b = o.transfer(zone)
			got, a = transferOf(n.Query, zone, "out.")
			return a == b && b != 0
		}); err != nil {
			t.Fatalf("%v: %d, the primary has %d\n%v", err, a, b, zoneDetails(t, c, n, zone))
		}
		if !slices.Equal(got, want) {
			t.Fatalf("node %s at serial %d:\n%s\nthe primary:\n%s", n.ID, a, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

// Knot or BIND changes a zone at random while the leader, which transfers it, is killed repeatedly.
// Every node follows the primary's content and serials through IXFR.
func TestSecondaryFollowsPrimary(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	for _, m := range []*others.Make{others.Knot, others.BIND} {
		t.Run(m.Name, func(t *testing.T) {
			t.Parallel()
			c := startSecondaryCluster(t, "out.test")
			o := startPrimary(t, m, c, 3600, "out.test")
			run(t, c, "zone", "create", "out.test", "primaries="+strings.Replace(o.addr, ":", "@", 1)+"%out")
			o.waitInSync(t, c, "out.test")
			rnd := rand.New(rand.NewPCG(1, uint64(len(m.Program))))
			for round := range 60 {
				o.update(t, "out.test", func(m *dns.Msg) {
					for range 1 + rnd.IntN(5) {
						name := fmt.Sprintf("h%d.out.test.", rnd.IntN(12))
						rr, err := dns.NewRR([]string{
							name + " 60 A 192.0.2." + strconv.Itoa(rnd.IntN(9)),
							name + " 300 TXT \"" + strconv.Itoa(rnd.IntN(5)) + "\"",
							name + " 60 MX 5 www.out.test.",
						}[rnd.IntN(3)])
						must(t, err)
						switch rnd.IntN(4) {
						case 0:
							m.RemoveName([]dns.RR{rr})
						case 1:
							m.RemoveRRset([]dns.RR{rr})
						default:
							m.Insert([]dns.RR{rr})
						}
					}
				})
				if round%20 == 10 {
					leader := c.Nodes[leaderIndex(t, c)]
					leader.Kill()
					o.update(t, "out.test", func(m *dns.Msg) {
						rr, _ := dns.NewRR(fmt.Sprintf("k%d.out.test. 60 A 192.0.2.1", round))
						m.Insert([]dns.RR{rr})
					})
					o.waitInSync(t, c, "out.test")
					must(t, leader.Start())
				}
				if round%6 == 0 {
					o.waitInSync(t, c, "out.test")
				}
			}
			o.waitInSync(t, c, "out.test")
			ixfr := 0
			for _, n := range c.Nodes {
				ixfr += metricValue(t, n, `eider_secondary_transfers_total{by="ixfr"}`)
			}
			if ixfr == 0 {
				t.Error("no IXFR was used")
			}
			out, err := c.Run("record", "add", "-c", c.Config, "x.out.test", "60", "A", "192.0.2.1")
			if err == nil || !strings.Contains(out, "secondary zone") {
				t.Errorf("direct change to a secondary zone: %v, %q", err, out)
			}
		})
	}
}

// Without its primary, a zone expires on every node and stays expired across a restart. It recovers
// when the primary returns, with any serial. A zone that was never transferred returns SERVFAIL.
func TestSecondaryExpires(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := startSecondaryCluster(t, "out.test", "never.test")
	o := startPrimary(t, others.BIND, c, 6, "out.test")
	primaryAddr := strings.Replace(o.addr, ":", "@", 1) + "%out"
	run(t, c, "zone", "create", "out.test", "primaries="+primaryAddr)
	run(t, c, "zone", "create", "never.test", "primaries="+primaryAddr)
	query := func(n *eidertest.Node, zone string) (rcode int, ede bool) {
		r, err := n.Ask("udp", "www."+zone+".", dns.TypeA)
		if err != nil {
			return -1, false
		}
		for _, option := range r.IsEdns0().Option {
			e, ok := option.(*dns.EDNS0_EDE)
			ede = ede || ok && e.InfoCode == dns.ExtendedErrorCodeInvalidData
		}
		return r.Rcode, ede
	}
	o.waitInSync(t, c, "out.test")
	for _, n := range c.Nodes {
		if rcode, ede := query(n, "never.test"); rcode != dns.RcodeServerFailure || !ede {
			t.Errorf("zone that was never transferred: rcode %d, EDE %v", rcode, ede)
		}
		if rcode, _ := query(n, "out.test"); rcode != dns.RcodeSuccess {
			t.Errorf("transferred zone: rcode %d", rcode)
		}
	}
	o.Stop()
	for _, n := range c.Nodes {
		must(t, eidertest.Until("the zone has expired", func() bool {
			rcode, ede := query(n, "out.test")
			return rcode == dns.RcodeServerFailure && ede
		}))
		if lines, _ := transferOf(n.Query, "out.test", "out."); len(lines) > 0 {
			t.Errorf("node %s transfers an expired zone", n.ID)
		}
		if !zoneDetails(t, c, n, "out.test").Secondary.Expired {
			t.Errorf("node %s does not report the zone as expired", n.ID)
		}
	}
	c.Nodes[0].Kill()
	must(t, c.Nodes[0].Start())
	must(t, eidertest.Until("node 0 answers", func() bool { rcode, _ := query(c.Nodes[0], "zone.test"); return rcode == dns.RcodeSuccess }))
	if rcode, _ := query(c.Nodes[0], "out.test"); rcode != dns.RcodeServerFailure {
		t.Errorf("after a restart: rcode %d", rcode)
	}

	newZone := strings.Replace(fmt.Sprintf(externalZone, "out.test", 3600), " 100 ", " 50 ", 1) + "anew 60 A 192.0.2.50\n"
	must(t, os.WriteFile(filepath.Join(o.dir, "out.test.zone"), []byte(newZone), 0o644))
	must(t, o.Restart())
	must(t, o.Await())
	o.waitInSync(t, c, "out.test") // like BIND, accept the lower serial
	for _, n := range c.Nodes {
		waitData(t, n, "anew.out.test.", dns.TypeA, "192.0.2.50")
	}
}

// `zone load --from-primary` imports a zone once, keeps its serial and makes it a primary zone.
func TestLoadFromPrimary(t *testing.T) {
	skipIfSigned(t, "it compares serials with an external primary")
	skipIfShort(t)
	t.Parallel()
	for _, m := range []*others.Make{others.Knot, others.BIND} {
		t.Run(m.Name, func(t *testing.T) {
			t.Parallel()
			c := startSecondaryCluster(t, "out.test")
			o := startPrimary(t, m, c, 3600, "out.test")
			primaryAddr := strings.Replace(o.addr, ":", "@", 1)
			out := run(t, c, "zone", "load", "out.test", "--from-primary", primaryAddr, "--key", "out")
			if !strings.Contains(out, "serial=100") {
				t.Errorf("loaded: %q", out)
			}
			o.waitInSync(t, c, "out.test")
			run(t, c, "record", "add", "x.out.test", "60", "A", "192.0.2.1")
			for _, tt := range []struct {
				name, want string
				args       []string
			}{
				{"without its key", "the primary returned", []string{"out.test", "--from-primary", primaryAddr}},
				{"unknown zone", "none.test", []string{"none.test", "--from-primary", primaryAddr, "--key", "out"}},
				{"unknown key", "nokey", []string{"out.test", "--from-primary", primaryAddr, "--key", "nokey"}},
				{"primary is down", "refused", []string{"out.test", "--from-primary", "127.0.0.1@1"}},
			} {
				out, err := c.Run(append([]string{"zone", "load", "-c", c.Config}, tt.args...)...)
				if err == nil || !strings.Contains(out, tt.want) {
					t.Errorf("%s: %v, %q", tt.name, err, out)
				}
			}
		})
	}
}

// An import from a primary does not overwrite concurrent changes unless it is forced.
func TestLoadFromPrimaryOverChanges(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	run(t, c, "zone", "create", "moved.test")
	edits := 0
	primary := &dns.Server{Addr: "127.0.0.1:0", Net: "tcp", Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		edits++
		run(t, c, "record", "add", fmt.Sprintf("edit%d.moved.test", edits), "A", "192.0.2.9")
		m := new(dns.Msg).SetReply(q)
		m.Authoritative = true
		for _, text := range []string{"SOA ns. h. 100 60 60 600 60", "NS ns.", "SOA ns. h. 100 60 60 600 60"} {
			rr, _ := dns.NewRR("moved.test. 60 " + text)
			m.Answer = append(m.Answer, rr)
		}
		w.WriteMsg(m)
	})}
	load := []string{"zone", "load", "-c", c.Config, "moved.test", "--from-primary", resolvertest.Start(t, primary)}
	out, err := c.Run(load...)
	if err == nil || !strings.Contains(out, "it was changed in the meantime; nothing was done: load it again, or use --force") {
		t.Errorf("%v, %q", err, out)
	}
	waitData(t, c.Nodes[0], "edit1.moved.test.", dns.TypeA, "192.0.2.9")
	if out, err := c.Run(append(load, "--force")...); err != nil || !strings.Contains(out, "serial=100") {
		t.Errorf("with --force: %v, %q", err, out)
	}
}
