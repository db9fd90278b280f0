package protocol_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// To run TestLongFeaturesTogether longer or with another seed:
//
//	go test -run TestLongFeaturesTogether ./cmd/eidertest/protocol -v -together 500000 -together-seed 7
var (
	togetherQueries = flag.Int("together", 10_000, "number of random `queries` to a zone that uses all features")
	togetherSeed    = flag.Uint64("together-seed", testenv.Seed(1), "`seed` of the random changes and queries")
)

// queriesPerRound is the number of queries after each round of changes.
const queriesPerRound = 2000

// One zone has wildcards, POOL, ALIAS, views, guards, access rules, signatures and loads at once,
// while nodes are killed. All nodes, a BIND secondary and a secondary of that one answer as a
// simple model of the zone does.
func TestLongFeaturesTogether(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	testFeaturesTogether(t, *togetherQueries)
}

// A short version of TestLongFeaturesTogether.
func TestFeaturesTogether(t *testing.T) {
	t.Parallel()
	testFeaturesTogether(t, 2*queriesPerRound)
}

func testFeaturesTogether(t *testing.T, queries int) {
	f := startFeatureFixture(t)
	for sent := 0; sent < queries && !t.Failed(); sent += queriesPerRound {
		for range 4 + f.IntN(9) {
			f.change()
		}
		f.waitConverged()
		for range queriesPerRound {
			f.query()
		}
	}
	t.Logf("changes by outcome: %v", f.outcomes)
}

// featureFixture is a cluster with one zone, the servers that transfer it, and the model of its
// content.
type featureFixture struct {
	*testing.T
	*rand.Rand
	c           *eidertest.Cluster
	model       zoneModel
	servers     map[string]string // addresses of all servers of the zone, by name
	secondaries map[string]bool   // the servers without views and access rules
	sites       []*flappingSite   // addresses of POOL records
	port        int
	restricted  bool // 127.0.0.9 may not query
	signed      bool
	outcomes    map[string]int
}

// flappingSite is a web server with the times of its recent state changes.
type flappingSite struct {
	*webServer
	flips []time.Time
}

const (
	togetherZone   = "zone.test."
	togetherView   = "office"
	officeClient   = "127.0.0.2"
	excludedClient = "127.0.0.9"
)

func startFeatureFixture(t *testing.T) *featureFixture {
	RequireServers(t, otherservers.BIND)
	f := &featureFixture{T: t, Rand: rand.New(rand.NewPCG(*togetherSeed, 0)), outcomes: map[string]int{}}
	lb := new(externalServer)
	lb.setAddresses("192.0.2.200", "2001:db8::200")
	list, port := startWebServers(t, 3)
	f.port = port
	for _, s := range list {
		f.sites = append(f.sites, &flappingSite{webServer: s})
	}
	f.c = NewCluster(t, 3, map[string]any{
		"secret_file": "secret.key", "check_allow": []string{"127.0.0.0/8"},
		"resolvers": []string{resolvertest.Serve(t, lb.answer).String()},
	})
	Run(t, f.c, "key", "init-secret")
	require.NoError(t, f.c.StartAll())
	Run(t, f.c, "cluster", "wait", "--all")
	Run(t, f.c, "zone", "create", "zone.test")
	Run(t, f.c, "view", "set", togetherView, officeClient+"/32")
	Run(t, f.c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "transfer")
	f.startSecondaries()
	f.model = zoneModel{
		apex: togetherZone, down: map[string]bool{},
		external: map[string][]string{"lb.provider.test.": {"192.0.2.200", "2001:db8::200"}},
		records:  map[string]map[string][]string{togetherZone: {"SOA": nil}},
	}
	// ALIAS targets always have an address; otherwise the ALIAS would keep returning the last one.
	f.set("target1.zone.test.", "A", "192.0.2.101")
	f.set("target2.zone.test.", "A", "192.0.2.102")
	f.set("target2.zone.test.", "AAAA", "2001:db8::102")
	return f
}

// startSecondaries starts BIND as secondary of the cluster, and a node as secondary of BIND.
func (f *featureFixture) startSecondaries() {
	f.Helper()
	downstream := NewCluster(f.T, 1, nil)
	require.NoError(f.T, downstream.StartAll())
	var primaries []string
	f.servers = map[string]string{}
	f.secondaries = map[string]bool{"bind": true, "secondary": true}

	for _, n := range f.c.Nodes {
		primaries = append(primaries, n.Query)
		f.servers["node "+n.ID] = n.Query
	}
	host, port, err := net.SplitHostPort(downstream.Nodes[0].Query)
	require.NoError(f.T, err)
	bind := otherservers.BIND.StartForTest(f.T, otherservers.Setup{
		Dir: f.TempDir(),
		Options: fmt.Sprintf("  allow-transfer { 127.0.0.1; };\n  notify explicit;\n"+
			"  also-notify { %s port %s; };\n  notify-delay 0;\n  serial-query-rate 100;\n",
			host, port),
		Zones: []otherservers.Zone{{Apex: "zone.test", File: "zone.test.zone", Primaries: primaries}},
	})
	f.servers["bind"], f.servers["secondary"] = bind.Addr, downstream.Nodes[0].Query
	Run(f.T, f.c, "zone", "set", "zone.test", "notify="+strings.Replace(bind.Addr, ":", "@", 1))
	Run(f.T, downstream, "zone", "create", "zone.test", "primaries="+strings.Replace(bind.Addr, ":", "@", 1))
}

var togetherNames = []string{
	"@", "a", "b", "c", "x.a", "y.x.a", "*", "*.b", "*.x.a", "sub", "www.sub", "web", "lb", "Cap",
}

func (f *featureFixture) pick(list ...string) string { return list[f.IntN(len(list))] }

func (f *featureFixture) owner() string {
	name := strings.ToLower(f.pick(togetherNames...))
	if name == "@" {
		return togetherZone
	}
	return name + "." + togetherZone
}

// applyLine sends a line to a random node and reports whether it was accepted.
func (f *featureFixture) applyLine(line string) bool {
	f.Helper()
	node := f.c.Nodes[f.IntN(len(f.c.Nodes))]
	var got string
	testenv.Until(f.T, "an outcome of "+line, func() (done bool) {
		var err error
		got, err = node.Line(line)
		return err == nil && !strings.HasPrefix(got, "UNAVAILABLE")
	})
	word := strings.TrimSuffix(strings.Fields(got)[0], ":")
	f.outcomes[word]++
	f.Logf("%s: %s", line, got)
	if word == "ERROR" {
		f.Errorf("%s: unexpected error: %s", line, got)
	}
	return word != "REFUSED" && word != "ERROR"
}

// set writes an RRset to the cluster and, if it is accepted, to the model.
func (f *featureFixture) set(owner, rrtype, data string) {
	f.Helper()
	if !f.applyLine(fmt.Sprintf("SET: %s 60 %s %s", owner, rrtype, data)) {
		return
	}
	if f.model.records[owner] == nil {
		f.model.records[owner] = map[string][]string{}
	}
	types := f.model.records[owner]
	if rrtype == "POOL" || rrtype == "ALIAS" { // they replace address records
		delete(types, "A")
		delete(types, "AAAA")
	}
	types[rrtype] = []string{data}
}

func (f *featureFixture) run(args ...string) string {
	f.Helper()
	out := Run(f.T, f.c, args...)
	f.Logf("eider %s: %.200s", strings.Join(args, " "), out)
	return out
}

// change makes one random change.
func (f *featureFixture) change() {
	f.Helper()
	owner := f.owner()
	switch n := f.IntN(100); {
	case n < 12:
		f.set(owner, "A", fmt.Sprintf("192.0.2.%d", f.IntN(99)))
	case n < 18:
		f.set(owner, "TXT", fmt.Sprintf("\"text %d; more\"", f.IntN(9)))
	case n < 24:
		f.set(owner, "CNAME", f.pick("a.zone.test.", "x.a.zone.test.", "web.zone.test.", "elsewhere.test."))
	case n < 32:
		f.set(owner, "ALIAS", f.pick("target1.zone.test.", "target2.zone.test.", "lb.provider.test."))
	case n < 40:
		f.set(owner, "POOL", fmt.Sprintf("127.0.0.1 %s check=tcp:%d every=2s", f.pick("127.0.0.2", "127.0.0.3"), f.port))
	case n < 46:
		f.set(owner+"@"+togetherView, "A", f.pick("10.0.0.1", "10.0.0.2"))
	case n < 47:
		f.set(owner+"@"+togetherView, "TXT", "\"inside\"")
	case n < 49:
		f.set("sub.zone.test.", "NS", "ns.elsewhere.test.")
	case n < 53:
		f.set(f.pick("target1.zone.test.", "target2.zone.test."), "A", fmt.Sprintf("192.0.2.%d", 100+f.IntN(50)))
	case n < 56:
		f.set("target1.zone.test.@"+togetherView, "A", fmt.Sprintf("10.0.1.%d", f.IntN(9)))
	case n < 76:
		f.remove(owner + f.pick("", "", "@"+togetherView))
	case n < 80: // failover
		s := f.sites[1+f.IntN(2)]
		s.flips = slices.DeleteFunc(s.flips, func(t time.Time) bool { return time.Since(t) > 11*time.Minute })
		if len(s.flips) == 3 { // the fourth change within ten minutes would hold it down
			return
		}
		s.flips = append(s.flips, time.Now())
		if a, _, _ := net.SplitHostPort(s.addr); f.model.down[a] {
			f.Logf("%s is up", a)
			require.NoError(f.T, s.start())
			delete(f.model.down, a)
		} else {
			f.Logf("%s is down", a)
			s.stop()
			f.model.down[a] = true
		}
	case n < 88:
		value := f.pick("on", "nsec3", "off")
		out, err := f.c.Run("zone", "set", "zone.test", "dnssec="+value, "-c", f.c.Config)
		f.Logf("dnssec=%s: %s", value, out)
		if err == nil {
			f.signed = value != "off"
		}
	case n < 91:
		f.run("zone", "set", "zone.test", "guard="+f.pick("removals<50%", "@ NS", ""))
	case n < 94:
		if f.restricted {
			f.run("acl", "remove", "2", "--force") // the first rule is that of the secondary
		} else {
			f.run("acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.0/29", "--allow", "query", "--force=exposure")
		}
		f.restricted = !f.restricted
	case n < 98: // a dump loads to the same content
		file := filepath.Join(f.c.Dir, "dumped.zone")
		require.NoError(f.T, os.WriteFile(file, []byte(f.run("zone", "dump", "zone.test")), 0o644))
		f.run("zone", "load", "zone.test="+file)
	default:
		node := f.c.Nodes[f.IntN(len(f.c.Nodes))]
		f.Logf("node %s is killed", node.ID)
		node.Signal(syscall.SIGKILL)
		node.Wait(eidertest.Patience)
		require.NoError(f.T, node.Start())
	}
}

// remove removes all records of a name, also those of views if the owner names none.
func (f *featureFixture) remove(owner string) {
	f.Helper()
	if !f.applyLine("REMOVE: " + owner) {
		return
	}
	delete(f.model.records, owner)
	delete(f.model.records, owner+"@"+togetherView)
	if owner == togetherZone {
		f.model.records[owner] = map[string][]string{"SOA": nil}
	}
}

// ask returns what a server answers: the response code, and the sorted data of the answer section.
func (f *featureFixture) ask(server, client, name, qtype string) string {
	m := new(dns.Msg)
	m.SetQuestion(name, dns.StringToType[qtype])
	c := dns.Client{Timeout: eidertest.Patience, Dialer: &net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(client)}}}
	r, _, err := c.Exchange(m, server)
	if err != nil {
		return err.Error()
	}
	var data []string
	for _, rr := range r.Answer {
		data = append(data, strings.ToLower(strings.TrimPrefix(rr.String(), rr.Header().String())))
	}
	slices.Sort(data)
	return fmt.Sprint(dns.RcodeToString[r.Rcode], " ", data)
}

// want returns the expected result of ask.
func (f *featureFixture) want(server, client, name, qtype string) string {
	view := ""
	if !f.secondaries[server] {
		if f.restricted && client == excludedClient {
			return "REFUSED []"
		}
		if client == officeClient {
			view = togetherView
		}
	}
	rcode, data, loops := f.model.answer(name, qtype, view)
	if loops && server == "bind" {
		rcode = dns.RcodeServerFailure
	}
	return fmt.Sprint(dns.RcodeToString[rcode], " ", data)
}

// waitConverged waits until all servers answer for all names as the model does: health checks,
// aliases and transfers take a moment.
func (f *featureFixture) waitConverged() {
	f.Helper()
	last := ""
	err := eidertest.Until("all servers match the model", func() bool {
		for server, addr := range f.servers {
			for _, name := range togetherNames {
				name = strings.TrimPrefix(strings.ToLower(name)+"."+togetherZone, "@.")
				for _, client := range []string{"127.0.0.1", officeClient} {
					for _, qtype := range []string{"A", "TXT"} {
						if got, want := f.ask(addr, client, name, qtype), f.want(server, client, name, qtype); got != want {
							last = fmt.Sprintf("%s, query %s %s from %s: got %s, want %s", server, name, qtype, client, got, want)
							return false
						}
					}
				}
			}
		}
		return true
	})
	if err != nil {
		dump, _ := f.c.Run("zone", "dump", "zone.test", "-c", f.c.Config)
		status, _ := f.c.Run("cluster", "status", "-c", f.c.Config)
		f.Fatalf("the nodes did not converge: %v: %s\n%s\n%s", err, last, status, dump)
	}

	if f.signed {
		Run(f.T, f.c, "dnssec", "check", "zone.test")
	}
}

// query sends one random query to all servers.
func (f *featureFixture) query() {
	f.Helper()
	name := f.owner()
	for range f.IntN(3) {
		name = f.pick("a", "b", "x", "new", "*") + "." + name
	}
	qtype := f.pick("A", "A", "AAAA", "TXT", "CNAME", "MX")
	client := f.pick("127.0.0.1", "127.0.0.1", officeClient, excludedClient)
	for server, addr := range f.servers {
		if got, want := f.ask(addr, client, name, qtype), f.want(server, client, name, qtype); got != want {
			f.Errorf("%s, query %s %s from %s: got %s, want %s", server, name, qtype, client, got, want)
		}
	}
}
