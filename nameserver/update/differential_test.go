package update

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

var (
	differential     = flag.Int("differential", 300, "number of random updates that are also sent to BIND and Knot DNS")
	differentialSeed = flag.Uint64("differential-seed", testenv.Seed(20261121), "seed of the random updates; 0 picks a new one")
)

// referenceServer is another DNS server that gets the same random updates. It has the test zone and
// allows updates and transfers from loopback addresses.
type referenceServer struct {
	name string
	make *otherservers.Make
	with otherservers.Setup
	zone string // configuration of the zone
}

var referenceServers = []referenceServer{
	{
		name: "BIND",
		make: otherservers.BIND,
		with: otherservers.Setup{Options: "  allow-transfer { any; };\n  notify no;\n"},
		zone: "allow-update { any; }; check-names ignore; check-integrity no; ",
	},
	{
		name: "Knot",
		make: otherservers.Knot,
		with: otherservers.Setup{Config: "acl:\n  - id: home\n    address: 127.0.0.0/8\n    action: [update, transfer]\n"},
		zone: "    acl: home\n    zonefile-sync: -1\n    semantic-checks: off\n",
	},
}

// start runs the server until the end of the test.
func (rs *referenceServer) start(t *testing.T) (addr string) {
	t.Helper()
	s := rs.with
	s.Dir = t.TempDir()
	s.Zones = []otherservers.Zone{{Apex: "example.org", File: filepath.Join(s.Dir, "zone"), More: rs.zone}}
	require.NoError(t, os.WriteFile(s.Zones[0].File, []byte(zoneText), 0o644))
	addr = rs.make.StartForTest(t, s).Addr

	err := eidertest.Until(rs.name+" serves the zone", func() bool {
		r, _, err := new(dns.Client).Exchange(new(dns.Msg).SetQuestion("example.org.", dns.TypeSOA), addr)
		return err == nil && r.Rcode == dns.RcodeSuccess
	})
	require.NoError(t, err)
	return addr
}

// generator creates random messages with few names, so that they affect each other. It avoids
// updates for which servers have rules of their own: NS at a wildcard (ignored by BIND), removing
// the address of a name server of the apex (refused by BIND), names below a DNAME (refused by
// eider).
type generator struct{ *rand.Rand }

func (g generator) pick(list ...string) string { return list[g.IntN(len(list))] }

func (g generator) owner() string {
	if g.IntN(60) == 0 {
		return "www.example.net."
	}
	return g.pick("example.org.", "www.example.org.", "WWW.example.org.", "alias.example.org.", "a.ent.example.org.", "ent.example.org.",
		"child.example.org.", "ns.child.example.org.", "*.w.example.org.", "n1.example.org.", "n2.example.org.",
		"n3.example.org.", "x.n3.example.org.")
}

func (g generator) data() string {
	switch g.IntN(9) {
	case 0, 1:
		return g.pick("A 192.0.2.1", "A 192.0.2.10", "A 192.0.2.11")
	case 2:
		return g.pick("AAAA 2001:db8::1", "AAAA 2001:db8::10")
	case 3:
		return g.pick(`TXT "a"`, `TXT "b" "c"`)
	case 4, 5:
		return g.pick("CNAME www.example.org.", "CNAME ns1.example.org.", "CNAME N1.Example.ORG.")
	case 6:
		return g.pick("MX 1 www.example.org.", "MX 2 www.example.org.")
	case 7:
		return g.pick("NS ns1.example.org.", "NS ns2.example.net.", "NS ns3.example.net.")
	}

	return g.pick("SRV 0 0 1 www.example.org.", `TYPE65280 \# 1 00`,
		fmt.Sprintf("SOA ns1.example.org. admin.example.org. %d 1 1 1 60", 1+g.IntN(1<<31)))
}

func (g generator) typ() string {
	return g.pick("A", "AAAA", "TXT", "CNAME", "MX", "NS", "SOA", "SRV")
}

func (g generator) update() string {
	for {
		if u := g.anyUpdate(); !strings.HasPrefix(u, "*") || !strings.Contains(u, " NS ") {
			return u
		}
	}
}

func (g generator) anyUpdate() string {
	ttl := g.pick("0", "60", "300")
	switch g.IntN(40) {
	case 0:
		return g.owner() + " 60 NONE " + g.data() // a TTL
	case 1:
		return g.owner() + " 0 ANY " + g.data() // rdata
	case 2:
		return g.owner() + " 0 NONE ANY"
	case 3:
		return g.owner() + " " + ttl + " IN " + g.pick("AXFR", "MAILB", "ANY")
	case 4, 5, 6:
		return g.owner() + " 0 ANY ANY"
	case 7, 8, 9, 10:
		return g.owner() + " 0 ANY " + g.typ()
	case 11, 12, 13, 14, 15, 16, 17, 18:
		return g.owner() + " 0 NONE " + g.data()
	}

	return g.owner() + " " + ttl + " IN " + g.data()
}

// prerequisite returns a random prerequisite. It is invalid only if it is the only one, because
// BIND and eider check several prerequisites in a different order.
func (g generator) prerequisite(only bool) string {
	owner := g.owner()
	if !only && strings.HasSuffix(owner, "net.") {
		owner = "n1.example.org."
	}
	if only && g.IntN(8) == 0 {
		return g.pick(owner+" 1 ANY A", owner+" 0 ANY A 192.0.2.1", owner+" 0 NONE A 192.0.2.1", owner+" 0 CH A 192.0.2.1")
	}

	switch g.IntN(6) {
	case 0:
		return owner + " 0 ANY ANY"
	case 1:
		return owner + " 0 NONE ANY"
	case 2:
		return owner + " 0 ANY " + g.typ()
	case 3:
		return owner + " 0 NONE " + g.typ()
	}

	return owner + " 0 IN " + g.data()
}

func (g generator) message(t *testing.T, id uint16) *dns.Msg {
	var pre, updates []string
	n := max(0, g.IntN(7)-4)
	for range n {
		pre = append(pre, g.prerequisite(n == 1))
	}
	for range g.IntN(5) {
		updates = append(updates, g.update())
	}

	return updateMsg(t, id, strings.Join(pre, "|"), strings.Join(updates, "|"))
}

// contents normalizes and sorts records, one per line, without the SOA, because each server has its
// own serial.
func contents(text []string) []string {
	out := slices.DeleteFunc(text, func(l string) bool { return l == "" || strings.Contains(l, " IN SOA ") })
	for i := range out {
		out[i] = strings.ReplaceAll(strings.ToLower(out[i]), " class1 ", " in ") // format of unknown types in the dns package
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func transferZone(t *testing.T, addr string) []string {
	t.Helper()
	m := new(dns.Msg)
	m.SetAxfr("example.org.")
	c, err := (&dns.Transfer{DialTimeout: eidertest.Patience, ReadTimeout: eidertest.Patience}).In(m, addr)
	require.NoError(t, err)
	var out []string

	for e := range c {
		require.NoError(t, e.Error)
		for _, r := range e.RR {
			out = append(out, storetest.Spaces(r.String()))
		}
	}
	return contents(out)
}

// Random updates have the same response codes and results as on other servers.
func TestDifferential(t *testing.T) {
	for i := range referenceServers {
		t.Run(referenceServers[i].name, func(t *testing.T) { compareWith(t, &referenceServers[i]) })
	}
}

func compareWith(t *testing.T, rs *referenceServer) {
	addr := rs.start(t)
	s := newTestServer(t, localRule())
	conn, err := dns.DialTimeout("tcp", addr, eidertest.Patience)
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()

	seed := *differentialSeed
	if seed == 0 {
		seed = uint64(time.Now().UnixNano())
	}
	t.Logf("seed %d", seed)
	g := generator{rand.New(rand.NewPCG(seed, 0))}
	codes := map[string]int{}
	why := map[string]int{}
	var before []string

	for i := range *differential {
		m := g.message(t, uint16(i))
		if rule := rs.skipReason(m); rule != "" {
			why[rule]++
			continue
		}

		wire := pack(t, m)
		theirs, err := exchange(&conn, addr, wire)
		require.NoError(t, err, "message %d", i)

		ours := s.rcodeFor(t, wire, localAddr, true)
		codes[dns.RcodeToString[ours]]++
		if ours != theirs.Rcode {
			rule := rs.explainDifference(m, ours, theirs.Rcode)
			require.NotEmpty(t, rule, "eider returns %s and %s %s for\n%v", dns.RcodeToString[ours], rs.name,
				dns.RcodeToString[theirs.Rcode], m)
			why[rule]++
		}

		if (ours != dns.RcodeSuccess && theirs.Rcode != dns.RcodeSuccess) || len(m.Ns) == 0 {
			continue
		}

		mine := rs.normalize(contents(strings.Split(s.dump(), "\n")))
		its := rs.normalize(transferZone(t, addr))
		require.Equal(t, its, mine, "different zones after message %d\n%v\nprevious zone: %q", i, m, before)
		before = mine
	}

	t.Logf("%d messages: %v; explained differences: %v", *differential, codes, why)
}

// exchange sends a message. If the server has closed the connection, it opens a new one.
func exchange(conn **dns.Conn, addr string, wire []byte) (*dns.Msg, error) {
	for again := range 2 {
		_ = (*conn).SetDeadline(time.Now().Add(eidertest.Patience))
		_, err := (*conn).Write(wire)
		if err == nil {
			var reply *dns.Msg
			if reply, err = (*conn).ReadMsg(); err == nil {
				return reply, nil
			}
		}

		if again == 1 {
			return nil, err
		}
		_ = (*conn).Close()
		fresh, err := dns.DialTimeout("tcp", addr, eidertest.Patience)
		if err != nil {
			return nil, err
		}

		*conn = fresh
	}

	return nil, nil // unreachable
}

// normalize removes the TTLs from the records of Knot DNS. If an existing record is added again,
// the new one replaces it (RFC 2136 section 3.4.2.2), but Knot DNS keeps the old TTL.
func (rs *referenceServer) normalize(records []string) []string {
	if rs.name == "Knot" {
		for i, r := range records {
			f := strings.SplitN(r, " ", 3)
			records[i] = f[0] + " " + f[len(f)-1]
		}
		slices.Sort(records)
	}
	return records
}

// skipReason returns the reason why the server is known to process a message differently, or "".
// Such messages are not sent, because the zones would differ from then on.
func (rs *referenceServer) skipReason(m *dns.Msg) string {
	if rs.name != "Knot" {
		return ""
	}

	for _, rr := range m.Ns {
		h := rr.Header()
		switch {
		case h.Class == dns.ClassINET && h.Rrtype == dns.TypeMAILB:
			return "RFC 2136 section 3.4.1.2: MAILB is not a data type; Knot DNS adds it"
		case h.Class == dns.ClassINET && h.Rrtype == dns.TypeSOA && !strings.EqualFold(h.Name, "example.org."):
			return "RFC 2136 section 3.4.2.2: an SOA outside the apex is ignored; Knot DNS 3.2 crashes"
		}
	}

	return ""
}

// explainDifference returns the reason why different response codes are both acceptable, or "".
func (rs *referenceServer) explainDifference(m *dns.Msg, ours, theirs int) string {
	format, outside := faults(m)
	isJustified := func(rcode int) bool {
		isMalformed := rcode == dns.RcodeFormatError && format
		isOutside := rcode == dns.RcodeNotZone && outside
		return isMalformed || isOutside
	}

	switch {
	case isJustified(ours) && isJustified(theirs):
		return "RFC 2136 sections 3.2.5 and 3.4.1.3: the message has two errors, and either can be reported"

	case rs.name == "Knot" && isJustified(ours) && slices.Contains(unmet, theirs):
		return "RFC 2136 sections 3.2 and 3.4.1: Knot DNS checks prerequisites before the format of updates; " +
			"eider and BIND check the format first"
	}

	return ""
}

// unmet contains the response codes of failed prerequisites (RFC 2136 section 3.2.5).
var unmet = []int{dns.RcodeYXDomain, dns.RcodeYXRrset, dns.RcodeNameError, dns.RcodeNXRrset}

// faults reports whether a message has a record with an invalid format (RFC 2136 sections 2.4 and
// 2.5), and whether a name is outside the zone.
func faults(m *dns.Msg) (format, outside bool) {
	for i, rr := range slices.Concat(m.Answer, m.Ns) {
		format = format || hasInvalidFormat(rr, i < len(m.Answer))
		outside = outside || !dns.IsSubDomain("example.org.", rr.Header().Name)
	}
	return format, outside
}

func hasInvalidFormat(rr dns.RR, isPrerequisite bool) bool {
	h := rr.Header()
	_, empty := rr.(*dns.ANY)

	switch {
	case h.Class == dns.ClassANY, h.Class == dns.ClassNONE && isPrerequisite:
		return h.Ttl != 0 || !empty
	case h.Class == dns.ClassNONE:
		return h.Ttl != 0 || h.Rrtype == dns.TypeANY
	case h.Class == dns.ClassINET:
		isMeta := h.Rrtype == dns.TypeANY || h.Rrtype == dns.TypeAXFR || h.Rrtype == dns.TypeMAILB
		return isMeta || (isPrerequisite && h.Ttl != 0)
	default:
		return true
	}
}
