package update

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const zoneText = `
$ORIGIN example.org.
$TTL 300
@      SOA   ns1 admin 100 3600 600 86400 60
@      NS    ns1
ns1    A     192.0.2.1
www    A     192.0.2.10
www    A     192.0.2.11
www    AAAA  2001:db8::10
alias  CNAME www
a.ent  A     192.0.2.20
child  NS    ns.child
`

var (
	localAddr  = netip.MustParseAddrPort("127.0.0.1:5353")
	remoteAddr = netip.MustParseAddrPort("192.0.2.53:5353")
	secret     = []byte("0123456789abcdef0123456789abcdef")
)

// testServer is a Server with a store of its own.
type testServer struct {
	*Server
	store    *storetest.Store
	mu       sync.Mutex
	proposed int
	fail     func() error
}

func newTestServer(t testing.TB, rules ...access.Rule) *testServer {
	t.Helper()
	b := &testServer{store: storetest.New(t)}
	b.store.LoadText(zoneText)
	path := filepath.Join(t.TempDir(), "secret.key")
	if err := access.Init(path); err != nil {
		t.Fatal(err)
	}
	sealed := access.NewSecret(path)
	propose := func(_ context.Context, changes []record.Change) ([]record.Result, error) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.proposed++
		if b.fail != nil {
			if err := b.fail(); err != nil {
				return nil, err
			}
		}
		return b.store.Apply(changes...), nil
	}
	editor := &access.Editor{Secret: sealed, View: func() access.View { return b.store.View() }, Propose: propose}
	for _, name := range []string{"good.", "other.", "host.example.org."} {
		key := &tsig.Key{Name: record.MustName(name), Algorithm: tsig.SHA256, MinMAC: 32, Secret: secret}
		if _, err := editor.AddKey(t.Context(), key); err != nil {
			t.Fatal(err)
		}
	}
	for _, r := range rules {
		if _, _, err := editor.AddRule(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	b.Server = New(Options{View: func() View { return b.store.View() }, Access: access.NewCache(sealed), Propose: propose})
	t.Cleanup(b.Close)
	b.proposed = 0
	return b
}

// Handle calls Server.Handle for one message.
func (b *testServer) Handle(msg []byte, from netip.AddrPort, tcp bool) []byte {
	by := access.UDP
	if tcp {
		by = access.TCP
	}
	return b.Server.Handle([][]byte{msg}, from, by)[0]
}

func localRule() access.Rule {
	return access.Rule{
		Zone:     record.MustName("example.org."),
		Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")},
		Allow:    access.Update,
	}
}

func keyRule(name string) access.Rule {
	return access.Rule{Zone: record.MustName("example.org."), Key: record.MustName(name), Allow: access.Update}
}

// rrOf parses a record in presentation format; the class may be ANY or NONE.
func rrOf(t testing.TB, text string) dns.RR {
	t.Helper()
	class := uint16(dns.ClassINET)
	for name, c := range map[string]uint16{" ANY ": dns.ClassANY, " NONE ": dns.ClassNONE, " CH ": dns.ClassCHAOS} {
		if head, rest, ok := strings.Cut(text, name); ok {
			text = head + " IN " + rest
			class = c
		}
	}
	if f := strings.Fields(text); len(f) == 4 { // without RDATA
		ttl := 0
		_, _ = fmt.Sscan(f[1], &ttl)
		typ, ok := dns.StringToType[f[3]]
		if !ok {
			t.Fatalf("%q: unknown type", text)
		}
		return &dns.ANY{Hdr: dns.RR_Header{Name: f[0], Rrtype: typ, Class: class, Ttl: uint32(ttl)}}
	}
	r, err := dns.NewRR(text)
	if err != nil {
		t.Fatalf("cannot parse %q: %v", text, err)
	}
	r.Header().Class = class
	return r
}

func updateMsg(t testing.TB, id uint16, pre, updates string) *dns.Msg {
	m := new(dns.Msg)
	m.SetUpdate("example.org.")
	m.Id = id
	for _, l := range lines(pre) {
		m.Answer = append(m.Answer, rrOf(t, l))
	}
	for _, l := range lines(updates) {
		m.Ns = append(m.Ns, rrOf(t, l))
	}
	return m
}

func lines(s string) []string {
	if s == "" {
		return nil
	}
	return strings.Split(s, "|")
}

func pack(t testing.TB, m *dns.Msg) []byte {
	t.Helper()
	b, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func sign(t testing.TB, m *dns.Msg, name string, secret []byte, at time.Time) []byte {
	t.Helper()
	m.SetTsig(name, dns.HmacSHA256, 300, at.Unix())
	b, _, err := dns.TsigGenerate(m, base64.StdEncoding.EncodeToString(secret), "", false)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// rcodeOf checks the format of a response and returns its code, or -1 without a response.
func rcodeOf(t testing.TB, msg, reply []byte) int {
	t.Helper()
	if reply == nil {
		return -1
	}
	m := new(dns.Msg)
	if err := m.Unpack(reply); err != nil {
		t.Fatalf("response %x: %v", reply, err)
	}
	if !m.Response || m.Opcode != dns.OpcodeUpdate || reply[0] != msg[0] || reply[1] != msg[1] || len(m.Answer)+len(m.Ns) > 0 {
		t.Fatalf("invalid response:\n%v", m)
	}
	return m.Rcode
}

func (b *testServer) dump() string {
	v := b.store.View()
	defer v.Close()
	return "\n" + storetest.Dump(v, "example.org.")
}

// TestRFC2136 tests the rules of RFC 2136 section 3.
func TestRFC2136(t *testing.T) {
	const add = "new.example.org. 60 IN A 192.0.2.77"
	const added = "new.example.org. 60 IN A 192.0.2.77"
	for _, tt := range []struct {
		rule         string
		pre, updates string
		want         int
		has, hasNot  string
	}{
		// 2.4, 3.2: prerequisites
		{"2.4.1 RRset exists: existing", "www.example.org. 0 ANY A", add, dns.RcodeSuccess, added, ""},
		{"2.4.1 RRset exists: other type", "www.example.org. 0 ANY TXT", add, dns.RcodeNXRrset, "", added},
		{"2.4.1 RRset exists: unknown name", "no.example.org. 0 ANY A", add, dns.RcodeNXRrset, "", added},
		{"2.4.1 RRset exists: names are not case-sensitive", "WWW.Example.ORG. 0 ANY A", add, dns.RcodeSuccess, added, ""},
		{
			"2.4.2 RRset exists with data: complete",
			"www.example.org. 0 IN A 192.0.2.11|www.example.org. 0 IN A 192.0.2.10", add, dns.RcodeSuccess, added, "",
		},
		{"2.4.2 RRset exists with data: incomplete", "www.example.org. 0 IN A 192.0.2.11", add, dns.RcodeNXRrset, "", added},
		{
			"2.4.2 RRset exists with data: additional record",
			"www.example.org. 0 IN A 192.0.2.10|www.example.org. 0 IN A 192.0.2.11|www.example.org. 0 IN A 192.0.2.12",
			add, dns.RcodeNXRrset, "", added,
		},
		{"2.4.2 RRset exists with data: missing", "no.example.org. 0 IN A 192.0.2.11", add, dns.RcodeNXRrset, "", added},
		{
			"2.4.2 two RRsets in any order",
			"www.example.org. 0 IN A 192.0.2.11|ns1.example.org. 0 IN A 192.0.2.1|www.example.org. 0 IN A 192.0.2.10",
			add, dns.RcodeSuccess, added, "",
		},
		{"2.4.2 a name in RDATA is not case-sensitive", "alias.example.org. 0 IN CNAME WWW.example.org.", add, dns.RcodeSuccess, added, ""},
		{"2.4.3 RRset does not exist: missing", "www.example.org. 0 NONE TXT", add, dns.RcodeSuccess, added, ""},
		{"2.4.3 RRset does not exist: existing", "www.example.org. 0 NONE A", add, dns.RcodeYXRrset, "", added},
		{"2.4.4 name is in use: existing", "www.example.org. 0 ANY ANY", add, dns.RcodeSuccess, added, ""},
		{"2.4.4 name is in use: missing", "no.example.org. 0 ANY ANY", add, dns.RcodeNameError, "", added},
		{"2.4.4 name is in use: empty non-terminal", "ent.example.org. 0 ANY ANY", add, dns.RcodeNameError, "", added},
		{"2.4.5 name is not in use: missing", "no.example.org. 0 NONE ANY", add, dns.RcodeSuccess, added, ""},
		{"2.4.5 name is not in use: existing", "www.example.org. 0 NONE ANY", add, dns.RcodeYXDomain, "", added},
		{"2.4.5 name is not in use: empty non-terminal", "ent.example.org. 0 NONE ANY", add, dns.RcodeSuccess, added, ""},
		{
			"3.2 the first failure decides", "www.example.org. 0 ANY A|no.example.org. 0 ANY ANY|www.example.org. 0 NONE ANY",
			add, dns.RcodeNameError, "", added,
		},
		{
			"3.2.5 RRsets are compared last", "www.example.org. 0 IN A 192.0.2.99|no.example.org. 0 ANY ANY", add,
			dns.RcodeNameError, "", added,
		},
		{"3.2.1 TTL", "www.example.org. 1 ANY A", add, dns.RcodeFormatError, "", added},
		{"3.2.2 name outside the zone", "www.example.net. 0 ANY A", add, dns.RcodeNotZone, "", added},
		{"3.2.5 class ANY with RDATA", "www.example.org. 0 ANY A 192.0.2.10", add, dns.RcodeFormatError, "", added},
		{"3.2.5 class NONE with RDATA", "www.example.org. 0 NONE A 192.0.2.10", add, dns.RcodeFormatError, "", added},
		{"3.2.5 other class", "www.example.org. 0 CH A 192.0.2.10", add, dns.RcodeFormatError, "", added},
		{"3.2.3 class of the zone with type ANY", "www.example.org. 0 IN ANY", add, dns.RcodeFormatError, "", added},
		{"prerequisites without updates", "www.example.org. 0 ANY A", "", dns.RcodeSuccess, "", ""},
		{"failed prerequisites without updates", "www.example.org. 0 NONE A", "", dns.RcodeYXRrset, "", ""},
		{"empty message", "", "", dns.RcodeSuccess, "", ""},
		// 3.4.1: prescan
		{"3.4.1.3 name outside the zone", "", "www.example.net. 60 IN A 192.0.2.1", dns.RcodeNotZone, "", ""},
		{"3.4.1.2 one invalid update cancels the message", "", add + "|www.example.net. 60 IN A 192.0.2.1", dns.RcodeNotZone, "", added},
		{"3.4.1.2 add type ANY", "", "www.example.org. 60 IN ANY", dns.RcodeFormatError, "", ""},
		{
			"RFC 4592 4.2: NS at a wildcard is refused, not a format error", "",
			"*.example.org. 60 IN NS ns.example.org.", dns.RcodeRefused, "", "",
		},
		{"RFC 8659 4.1: a CAA tag with a dash, too", "", `www.example.org. 60 IN CAA 0 a-b "x"`, dns.RcodeRefused, "", ""},
		{"3.4.1.2 add type AXFR", "", "www.example.org. 60 IN AXFR", dns.RcodeFormatError, "", ""},
		{"3.4.1.2 add type MAILB", "", "www.example.org. 60 IN MAILB", dns.RcodeFormatError, "", ""},
		{"3.4.1.2 class ANY with a TTL", "", "www.example.org. 60 ANY A", dns.RcodeFormatError, "", ""},
		{"3.4.1.2 class ANY with RDATA", "", "www.example.org. 0 ANY A 192.0.2.10", dns.RcodeFormatError, "", ""},
		{"3.4.1.2 class ANY with type AXFR", "", "www.example.org. 0 ANY AXFR", dns.RcodeFormatError, "", ""},
		{"3.4.1.2 class NONE with a TTL", "", "www.example.org. 60 NONE A 192.0.2.10", dns.RcodeFormatError, "", ""},
		{"3.4.1.2 class NONE with type ANY", "", "www.example.org. 0 NONE ANY", dns.RcodeFormatError, "", ""},
		{"3.4.1.2 other class", "", "www.example.org. 60 CH A 192.0.2.10", dns.RcodeFormatError, "", ""},
		// 2.5, 3.4.2: updates
		{"2.5.1 add", "", add, dns.RcodeSuccess, added, ""},
		{
			"2.5.1 add an existing record", "", "www.example.org. 300 IN A 192.0.2.10", dns.RcodeSuccess,
			"www.example.org. 300 IN A 192.0.2.10", "",
		},
		{"2.5.1 add with TTL 0", "", "new.example.org. 0 IN A 192.0.2.77", dns.RcodeSuccess, "new.example.org. 0 IN A 192.0.2.77", ""},
		{
			"RFC 2181 8: a TTL with the top bit set is 0", "", "new.example.org. 4294967295 IN A 192.0.2.77",
			dns.RcodeSuccess, "new.example.org. 0 IN A 192.0.2.77", "",
		},
		{
			"RFC 3597: unknown type", "", `new.example.org. 60 IN TYPE65280 \# 2 0102`, dns.RcodeSuccess,
			`new.example.org. 60 IN TYPE65280 \# 2 0102`, "",
		},
		{
			"RFC 4701: DHCID", "", "new.example.org. 60 IN DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA=",
			dns.RcodeSuccess, "new.example.org. 60 IN DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA=", "",
		},
		{
			"2.5.2 delete an RRset", "", "www.example.org. 0 ANY A", dns.RcodeSuccess,
			"www.example.org. 300 IN AAAA 2001:db8::10", "www.example.org. 300 IN A 192.0.2.10",
		},
		{"2.5.2 delete a missing RRset", "", "no.example.org. 0 ANY A", dns.RcodeSuccess, "", ""},
		{"2.5.3 delete a name", "", "www.example.org. 0 ANY ANY", dns.RcodeSuccess, "", "www.example.org. 300 IN AAAA 2001:db8::10"},
		{
			"2.5.4 delete a record", "", "www.example.org. 0 NONE A 192.0.2.10", dns.RcodeSuccess,
			"www.example.org. 300 IN A 192.0.2.11", "www.example.org. 300 IN A 192.0.2.10",
		},
		{
			"2.5.4 delete a missing record", "", "www.example.org. 0 NONE A 192.0.2.99", dns.RcodeSuccess,
			"www.example.org. 300 IN A 192.0.2.10", "",
		},
		{
			"3.4.2.2 a CNAME at a name with other data is ignored", "", "www.example.org. 60 IN CNAME ns1.example.org.",
			dns.RcodeSuccess, "www.example.org. 300 IN A 192.0.2.10", "www.example.org. 60 IN CNAME ns1.example.org.",
		},
		{
			"3.4.2.2 other data at a name with a CNAME is ignored", "", "alias.example.org. 60 IN A 192.0.2.77",
			dns.RcodeSuccess, "alias.example.org. 300 IN CNAME www.example.org.", "alias.example.org. 60 IN A 192.0.2.77",
		},
		{
			"3.4.2.2 the rest of the message is applied", "", "alias.example.org. 60 IN A 192.0.2.77|" + add,
			dns.RcodeSuccess, added, "alias.example.org. 60 IN A 192.0.2.77",
		},
		{
			"3.4.2.2 a CNAME replaces a CNAME", "", "alias.example.org. 60 IN CNAME ns1.example.org.", dns.RcodeSuccess,
			"alias.example.org. 60 IN CNAME ns1.example.org.", "alias.example.org. 300 IN CNAME www.example.org.",
		},
		{
			"3.4.2.2 SOA with a higher serial", "", "example.org. 300 IN SOA ns1.example.org. admin.example.org. 200 1 1 1 1",
			dns.RcodeSuccess, "example.org. 300 IN SOA ns1.example.org. admin.example.org. 200 1 1 1 1", "",
		},
		{
			"3.4.2.2 SOA with the same serial", "", "example.org. 300 IN SOA ns1.example.org. admin.example.org. 100 1 1 1 1",
			dns.RcodeSuccess, "example.org. 300 IN SOA ns1.example.org. admin.example.org. 100 3600 600 86400 60", "",
		},
		{
			"3.4.2.2 SOA below the apex", "", "www.example.org. 300 IN SOA ns1.example.org. admin.example.org. 200 1 1 1 1",
			dns.RcodeSuccess, "example.org. 300 IN SOA ns1.example.org. admin.example.org. 100 3600 600 86400 60", "",
		},
		{
			"3.4.2.3 SOA and NS of the apex cannot be deleted: RRset", "", "example.org. 0 ANY SOA|example.org. 0 ANY NS",
			dns.RcodeSuccess, "example.org. 300 IN NS ns1.example.org.", "",
		},
		{
			"3.4.2.3 SOA and NS of the apex cannot be deleted: name", "", "example.org. 0 ANY ANY",
			dns.RcodeSuccess, "example.org. 300 IN NS ns1.example.org.", "",
		},
		{
			"3.4.2.4 the last NS cannot be deleted", "", "example.org. 0 NONE NS ns1.example.org.",
			dns.RcodeSuccess, "example.org. 300 IN NS ns1.example.org.", "",
		},
		{
			"3.4.2.4 an NS can be deleted after adding another one", "",
			"example.org. 300 IN NS ns2.example.org.|example.org. 0 NONE NS ns1.example.org.", dns.RcodeSuccess,
			"example.org. 300 IN NS ns2.example.org.", "example.org. 300 IN NS ns1.example.org.",
		},
		{
			"3.4.2 in order: delete data, add a CNAME", "", "www.example.org. 0 ANY ANY|www.example.org. 60 IN CNAME ns1.example.org.",
			dns.RcodeSuccess, "www.example.org. 60 IN CNAME ns1.example.org.", "www.example.org. 300 IN A 192.0.2.10",
		},
		{
			"3.4.2 in order: delete and add again", "", "www.example.org. 0 NONE A 192.0.2.10|www.example.org. 300 IN A 192.0.2.10",
			dns.RcodeSuccess, "www.example.org. 300 IN A 192.0.2.10", "",
		},
		{"3.4.2 in order: add and delete", "", add + "|new.example.org. 0 NONE A 192.0.2.77", dns.RcodeSuccess, "", added},
		{
			"3.7 prerequisites apply to the state before the message", "new.example.org. 0 NONE ANY",
			add + "|new.example.org. 60 IN TXT \"x\"", dns.RcodeSuccess, added, "",
		},
		{
			"RFC 2181 10.1: DS belongs to the parent zone", "",
			"example.org. 60 IN DS 1 13 2 000102030405060708090A0B0C0D0E0F101112131415161718191A1B1C1D1E1F", dns.RcodeRefused, "", "",
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			b := newTestServer(t, localRule())
			before := b.dump()
			msg := pack(t, updateMsg(t, 77, tt.pre, tt.updates))
			if got := rcodeOf(t, msg, b.Handle(msg, localAddr, false)); got != tt.want {
				t.Fatalf("got %s, want %s", dns.RcodeToString[got], dns.RcodeToString[tt.want])
			}
			after := b.dump()
			if tt.want != dns.RcodeSuccess && after != before {
				t.Errorf("%s, but the zone is now%s", dns.RcodeToString[tt.want], after)
			}
			for _, l := range lines(tt.has) {
				if !strings.Contains(after, "\n"+l+"\n") {
					t.Errorf("missing %q in%s", l, after)
				}
			}
			for _, l := range lines(tt.hasNot) {
				if strings.Contains(after, "\n"+l+"\n") {
					t.Errorf("unexpected %q in%s", l, after)
				}
			}
		})
	}
}

// Messages with an invalid zone section or format (RFC 2136 section 3.1).
func TestMessageFormat(t *testing.T) {
	good := pack(t, updateMsg(t, 77, "", "new.example.org. 60 IN A 192.0.2.77"))
	edit := func(f func([]byte) []byte) []byte { return f(append([]byte(nil), good...)) }
	zone := func(name string, qtype, class uint16) []byte {
		m := updateMsg(t, 77, "", "")
		m.Question[0] = dns.Question{Name: name, Qtype: qtype, Qclass: class}
		return pack(t, m)
	}
	edns := func(version uint8) []byte {
		m := updateMsg(t, 77, "", "new.example.org. 60 IN A 192.0.2.77")
		m.SetEdns0(1232, false)
		m.IsEdns0().SetVersion(version)
		return pack(t, m)
	}
	for _, tt := range []struct {
		rule string
		msg  []byte
		want int // -1: no response
	}{
		{"valid", good, dns.RcodeSuccess},
		{"3.1.1 no zone", edit(func(b []byte) []byte { b[5] = 0; return b }), dns.RcodeFormatError},
		{"3.1.1 two zones", edit(func(b []byte) []byte { b[5] = 2; return b }), dns.RcodeFormatError},
		{"3.1.1 the type is not SOA", zone("example.org.", dns.TypeA, 1), dns.RcodeFormatError},
		{"3.1.2 unknown zone", zone("example.net.", dns.TypeSOA, 1), dns.RcodeNotAuth},
		{"3.1.2 name below the apex", zone("www.example.org.", dns.TypeSOA, 1), dns.RcodeNotAuth},
		{"3.1.2 other class", zone("example.org.", dns.TypeSOA, dns.ClassCHAOS), dns.RcodeNotAuth},
		{"trailing byte", append(append([]byte(nil), good...), 0), dns.RcodeFormatError},
		{"truncated", good[:len(good)-1], dns.RcodeFormatError},
		{"wrong record count", edit(func(b []byte) []byte { b[9]++; return b }), dns.RcodeFormatError},
		{"only a header", good[:12], dns.RcodeFormatError},
		{"shorter than a header", good[:11], -1},
		{"response", edit(func(b []byte) []byte { b[2] |= 0x80; return b }), -1},
		{"RFC 6891 6.1.3: EDNS version 1", edns(1), dns.RcodeBadVers},
		{"RFC 6891 6.1.1: EDNS version 0", edns(0), dns.RcodeSuccess},
		{"RFC 6891 6.1.1: two OPT records", edit(func(b []byte) []byte {
			b[11] = 2
			return append(b, bytes.Repeat([]byte{0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0}, 2)...)
		}), dns.RcodeFormatError},
		{"invalid RDATA", edit(func(b []byte) []byte { b[len(b)-5]--; return b[:len(b)-1] }), dns.RcodeFormatError},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			b := newTestServer(t, localRule())
			before := b.dump()
			if got := rcodeOf(t, tt.msg, b.Handle(tt.msg, localAddr, true)); got != tt.want {
				t.Errorf("got %d, want %d", got, tt.want)
			}
			if tt.want != dns.RcodeSuccess && b.dump() != before {
				t.Error("the zone was changed")
			}
		})
	}
}

// Only updates that a rule allows are applied, for all combinations of transport, key and rule.
func TestAccess(t *testing.T) {
	now := time.Now()
	update := func() *dns.Msg { return updateMsg(t, 7, "", "host.example.org. 60 IN A 192.0.2.77") }
	messages := []struct {
		name string
		msg  []byte
		key  string // the authenticated key
		want int    // result independent of the rules
	}{
		{"unsigned", pack(t, update()), "", 0},
		{"signed", sign(t, update(), "good.", secret, now), "good.", 0},
		{"signed with the key of the same name", sign(t, update(), "host.example.org.", secret, now), "host.example.org.", 0},
		{"signed with another key", sign(t, update(), "other.", secret, now), "other.", 0},
		{"wrong secret", sign(t, update(), "good.", secret[1:], now), "", dns.RcodeNotAuth},
		{"unknown key", sign(t, update(), "none.", secret, now), "", dns.RcodeNotAuth},
		{"bad time", sign(t, update(), "good.", secret, now.Add(-time.Hour)), "", dns.RcodeNotAuth},
	}
	with := func(r access.Rule, f func(*access.Rule)) access.Rule { f(&r); return r }
	both := with(keyRule("good."), func(r *access.Rule) { r.Prefixes = localRule().Prefixes })
	owner := func(match access.Match, name string) access.Rule {
		return with(keyRule("good."), func(r *access.Rule) { r.Match, r.Owner = match, record.MustName(name) })
	}
	type asked struct {
		from netip.AddrPort
		key  string
	}
	never := func(asked) bool { return false }
	good := func(a asked) bool { return a.key == "good." }
	for _, tt := range []struct {
		name  string
		rules []access.Rule
		allow func(asked) bool
	}{
		{"no rule", nil, never},
		{"prefix", []access.Rule{localRule()}, func(a asked) bool { return a.from == localAddr }},
		{"key", []access.Rule{keyRule("good.")}, good},
		{"key and prefix", []access.Rule{both}, func(a asked) bool { return a.key == "good." && a.from == localAddr }},
		{"other zone", []access.Rule{with(keyRule("good."), func(r *access.Rule) { r.Zone = record.MustName("example.net.") })}, never},
		{"parent zone", []access.Rule{with(keyRule("good."), func(r *access.Rule) { r.Zone = record.MustName("org.") })}, never},
		{"owner", []access.Rule{owner(access.MatchExact, "HOST.example.org.")}, good},
		{"other owner", []access.Rule{owner(access.MatchExact, "www.example.org.")}, never},
		{"subtree", []access.Rule{owner(access.MatchSubtree, "example.org.")}, good},
		{"subtree starting at the owner", []access.Rule{owner(access.MatchSubtree, "host.example.org.")}, good},
		{"other subtree", []access.Rule{owner(access.MatchSubtree, "st.example.org.")}, never},
		{"wildcard", []access.Rule{owner(access.MatchWildcard, "example.org.")}, good},
		{"a wildcard does not include its parent", []access.Rule{owner(access.MatchWildcard, "host.example.org.")}, never},
		{
			"self",
			[]access.Rule{with(keyRule("host.example.org."), func(r *access.Rule) { r.Match = access.MatchSelf })},
			func(a asked) bool { return a.key == "host.example.org." },
		},
		{"self with another key name", []access.Rule{with(keyRule("good."), func(r *access.Rule) { r.Match = access.MatchSelf })}, never},
		{
			"type",
			[]access.Rule{with(keyRule("good."), func(r *access.Rule) { r.Types = []record.Type{record.TypeTXT, record.TypeA} })},
			good,
		},
		{"other type", []access.Rule{with(keyRule("good."), func(r *access.Rule) { r.Types = []record.Type{record.TypeTXT} })}, never},
		{
			"owner and type in different rules",
			[]access.Rule{
				owner(access.MatchExact, "www.example.org."),
				with(keyRule("good."), func(r *access.Rule) { r.Types = []record.Type{record.TypeTXT} }),
			},
			never,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, m := range messages {
				for _, from := range []netip.AddrPort{localAddr, remoteAddr} {
					for _, tcp := range []bool{false, true} {
						b := newTestServer(t, tt.rules...)
						want := m.want
						if want == 0 && !tt.allow(asked{from, m.key}) {
							want = dns.RcodeRefused
						}
						if got := rcodeOf(t, m.msg, b.Handle(m.msg, from, tcp)); got != want {
							t.Errorf("%s from %v, tcp %v: got %s, want %s",
								m.name, from.Addr(), tcp, dns.RcodeToString[got], dns.RcodeToString[want])
						}
						if done := strings.Contains(b.dump(), "192.0.2.77"); done != (want == 0) {
							t.Errorf("%s from %v, tcp %v: applied: %v", m.name, from.Addr(), tcp, done)
						}
					}
				}
			}
		})
	}
}

// The reason of a refusal is logged, once even if the client tries often.
func TestRefusalsAreLogged(t *testing.T) {
	now := time.Now()
	update := func(zone string) *dns.Msg {
		m := updateMsg(t, 7, "", "host.example.org. 60 IN A 192.0.2.77")
		m.Question[0].Name = zone
		return m
	}
	for _, tt := range []struct {
		msg  []byte
		want string
	}{
		{pack(t, update("example.org.")), `zone=example.org. from=192.0.2.53 key="" why="no access rule allows it"`},
		{sign(t, update("example.org."), "other.", secret, now), `key=other. why="no access rule allows it"`},
		{sign(t, update("example.org."), "good.", secret[1:], now), "zone=example.org. from=192.0.2.53 key=good. why=BADSIG"},
		{sign(t, update("example.org."), "good.", secret, now.Add(-time.Hour)), "why=BADTIME"},
		{sign(t, update("example.org."), "none.", secret, now), "key=none. why=BADKEY"},
		{
			sign(t, update("example.net."), "good.", secret, now),
			`zone=example.net. from=192.0.2.53 key=good. why="not a zone of this cluster"`,
		},
		{sign(t, update("example.org."), "good.", secret, now), ""},
	} {
		var lines strings.Builder
		b := newTestServer(t, keyRule("good."))
		b.options.Log = slog.New(slog.NewTextHandler(&lines, nil))
		b.options.Now = func() time.Time { return now }
		for range 20 {
			b.Handle(tt.msg, remoteAddr, false)
		}
		if got := lines.String(); strings.Count(got, "update refused") != min(1, len(tt.want)) || !strings.Contains(got, tt.want) {
			t.Errorf("got %q, want one line with %q", got, tt.want)
		}
	}
}

// A rule with types doesn't allow deleting all types of a name, and must allow all updates of a
// message.
func TestAccessCoversTheWholeMessage(t *testing.T) {
	r := localRule()
	r.Types = []record.Type{record.TypeA}
	b := newTestServer(t, r)
	for updates, want := range map[string]int{
		"x.example.org. 60 IN A 192.0.2.1":                                      dns.RcodeSuccess,
		"www.example.org. 0 ANY ANY":                                            dns.RcodeRefused,
		"www.example.org. 0 ANY AAAA":                                           dns.RcodeRefused,
		"www.example.org. 0 NONE AAAA 2001:db8::10":                             dns.RcodeRefused,
		"y.example.org. 60 IN A 192.0.2.1|y.example.org. 60 IN AAAA 2001:db8::": dns.RcodeRefused,
	} {
		msg := pack(t, updateMsg(t, 5, "", updates))
		if got := rcodeOf(t, msg, b.Handle(msg, localAddr, false)); got != want {
			t.Errorf("%s: got %d, want %d", updates, got, want)
		}
	}
	if strings.Contains(b.dump(), "\ny.") {
		t.Error("a message was partially applied")
	}
}

// A repeated message gets the same response and is applied once.
func TestRepeatedMessageIsAppliedOnce(t *testing.T) {
	b := newTestServer(t, localRule(), keyRule("good."))
	const pre, add = "new.example.org. 0 NONE ANY", "new.example.org. 60 IN A 192.0.2.77"
	again := func(msg []byte, from netip.AddrPort, want int) {
		t.Helper()
		if got := rcodeOf(t, msg, b.Handle(msg, from, false)); got != want {
			t.Errorf("got %s, want %s", dns.RcodeToString[got], dns.RcodeToString[want])
		}
	}
	msg := pack(t, updateMsg(t, 1, pre, add))
	again(msg, localAddr, dns.RcodeSuccess)
	again(msg, localAddr, dns.RcodeSuccess) // although the name now exists
	again(pack(t, updateMsg(t, 2, pre, add)), localAddr, dns.RcodeYXDomain)
	again(msg, netip.MustParseAddrPort("127.0.0.2:5353"), dns.RcodeYXDomain) // from another client
	second := time.Unix(time.Now().Unix(), 0)
	b.options.Now = func() time.Time { return second.Add(800 * time.Millisecond) }
	signed := sign(t, updateMsg(t, 3, "two.example.org. 0 NONE ANY", "two.example.org. 60 IN A 192.0.2.78"), "good.", secret, second)
	again(signed, localAddr, dns.RcodeSuccess)
	again(signed, localAddr, dns.RcodeSuccess)
	again(signed, remoteAddr, dns.RcodeYXDomain) // in the second of signing: maybe another client with the same update
	b.options.Now = func() time.Time { return second.Add(1200 * time.Millisecond) }
	again(signed, remoteAddr, dns.RcodeSuccess) // later: the same message, from any address
	again(signed, localAddr, dns.RcodeSuccess)
	// If the first message was delayed, its repetition may be applied first.
	overtaken := sign(t, updateMsg(t, 4, "three.example.org. 0 NONE ANY", "three.example.org. 60 IN A 192.0.2.79"), "good.", secret, second)
	again(overtaken, remoteAddr, dns.RcodeSuccess)
	b.options.Now = func() time.Time { return second.Add(800 * time.Millisecond) }
	again(overtaken, localAddr, dns.RcodeSuccess)
	if n := strings.Count(b.dump(), "192.0.2.77") + strings.Count(b.dump(), "192.0.2.78"); n != 2 {
		t.Errorf("%d records", n)
	}
}

// A signed message is recognized even if data outside its MAC was changed, so it cannot be
// replayed.
func TestModifiedReplayIsNotApplied(t *testing.T) {
	b := newTestServer(t, keyRule("good."))
	now := time.Now()
	b.options.Now = func() time.Time { return now.Add(5 * time.Second) }
	signed := sign(t, updateMsg(t, 3, "", "new.example.org. 60 IN A 192.0.2.77"), "good.", secret, now)
	if got := rcodeOf(t, signed, b.Handle(signed, localAddr, false)); got != dns.RcodeSuccess {
		t.Fatalf("got %s", dns.RcodeToString[got])
	}
	b.store.Apply(record.Change{Ops: []record.Op{{Kind: record.OpRemoveName, Owner: record.MustName("new.example.org.")}}})
	for form, change := range map[string]func(msg []byte){
		"other message ID (RFC 8945 section 4.2, Original ID)": func(msg []byte) { msg[1]++ },
		"key name in upper case": func(msg []byte) {
			copy(msg[bytes.LastIndex(msg, []byte("\x04good\x00")):], "\x04GOOD")
		},
	} {
		again := bytes.Clone(signed)
		change(again)
		if got := rcodeOf(t, again, b.Handle(again, remoteAddr, false)); got != dns.RcodeSuccess {
			t.Errorf("%s: got %s", form, dns.RcodeToString[got])
		}
		if strings.Contains(b.dump(), "192.0.2.77") {
			t.Fatalf("%s: the update was applied again", form)
		}
	}
}

// RFC 8945 section 10.3: an intercepted UPDATE remains valid for the fudge time, or longer if the
// client's clock is ahead. It is still applied only once.
func TestReplayWithClientClockAhead(t *testing.T) {
	b := newTestServer(t, keyRule("good."))
	signedAt := time.Now()
	msg := sign(t, updateMsg(t, 3, "", "new.example.org. 60 IN A 192.0.2.77"), "good.", secret, signedAt)
	for i, here := range []time.Duration{-time.Minute, -10 * time.Second, -500 * time.Millisecond, 0, 500 * time.Millisecond, time.Minute} {
		b.options.Now = func() time.Time { return signedAt.Add(here) }
		from := netip.AddrPortFrom(remoteAddr.Addr(), uint16(1024+i))
		if got := rcodeOf(t, msg, b.Handle(msg, from, false)); got != dns.RcodeSuccess {
			t.Fatalf("%v after the signing time: got %s", here, dns.RcodeToString[got])
		}
		if done := strings.Contains(b.dump(), "192.0.2.77"); done != (i == 0) {
			t.Fatalf("%v after the signing time, attempt %d: applied: %v", here, i+1, done)
		}
		b.store.Apply(record.Change{Ops: []record.Op{{Kind: record.OpRemoveName, Owner: record.MustName("new.example.org.")}}})
	}
}

// Prerequisites reveal whether records exist. If queries for the zone are restricted, a client
// needs access to queries, or to updates of the same name.
func TestPrerequisitesNeedQueryAccess(t *testing.T) {
	self := keyRule("host.example.org.")
	self.Match = access.MatchSelf
	reader := access.Rule{Zone: self.Zone, Key: record.MustName("good."), Allow: access.Query}
	for _, tt := range []struct {
		pre          string
		open, closed int
	}{
		{"www.example.org. 0 ANY A", dns.RcodeSuccess, dns.RcodeRefused},
		{"nothere.example.org. 0 ANY A", dns.RcodeNXRrset, dns.RcodeRefused},
		{"host.example.org. 0 NONE A", dns.RcodeSuccess, dns.RcodeSuccess},
	} {
		for want, rules := range map[*int][]access.Rule{&tt.open: {self}, &tt.closed: {self, reader}} {
			b := newTestServer(t, rules...)
			msg := sign(t, updateMsg(t, 1, tt.pre, ""), "host.example.org.", secret, time.Now())
			if got := rcodeOf(t, msg, b.Handle(msg, remoteAddr, true)); got != *want {
				t.Errorf("%s with %d rules: got %s, want %s", tt.pre, len(rules), dns.RcodeToString[got], dns.RcodeToString[*want])
			}
		}
	}
}

// An outdated node may use old rules. An update is only applied if they are still valid in the
// cluster.
func TestOutdatedRulesAreChecked(t *testing.T) {
	b := newTestServer(t, localRule(), keyRule("good."))
	editor := &access.Editor{View: func() access.View { return b.store.View() }, Propose: b.options.Propose}
	now := b.options.View
	away := func() { // use the current view until the node applies another change
		old := b.store.View()
		at := b.store.Applied()
		t.Cleanup(old.Close)
		b.options.View = func() View {
			if b.store.Applied() > at+1 {
				return now()
			}
			return sharedView{old}
		}
	}
	msg := func(name string) []byte {
		return sign(t, updateMsg(t, 3, "", name+" 60 IN A 192.0.2.77"), "good.", secret, time.Now())
	}
	first := msg("one.example.org.")
	away()
	if _, err := editor.RemoveRule(t.Context(), 1); err != nil { // not the rule of the key
		t.Fatal(err)
	}
	for range 2 { // a repeated message gets the same response
		got := rcodeOf(t, first, b.Handle(first, remoteAddr, false))
		if got != dns.RcodeSuccess || strings.Count(b.dump(), "192.0.2.77") != 1 {
			t.Errorf("rule still exists: got %s, and\n%s", dns.RcodeToString[got], b.dump())
		}
	}
	away()
	if _, err := editor.RemoveRule(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	second := msg("two.example.org.")
	if got := rcodeOf(t, second, b.Handle(second, remoteAddr, false)); got != dns.RcodeRefused || strings.Contains(b.dump(), "two.") {
		t.Errorf("rule was removed: got %s, and\n%s", dns.RcodeToString[got], b.dump())
	}
}

// If a new key, rule or zone could permit a message, it is refused only after the node has caught
// up; until then there is no response. CatchUp is called rarely, no matter how many messages
// arrive.
func TestRefusalsWaitForCatchUp(t *testing.T) {
	unsigned := updateMsg(t, 7, "", "new.example.org. 60 IN A 192.0.2.77")
	elsewhere := unsigned.Copy()
	elsewhere.Question[0].Name = "example.net."
	now := time.Now()
	messages := map[string]struct {
		msg  []byte
		want int
		sure bool // does not depend on catching up
	}{
		"no rule":        {pack(t, unsigned), dns.RcodeRefused, false},
		"unknown zone":   {pack(t, elsewhere), dns.RcodeNotAuth, false},
		"unknown key":    {sign(t, unsigned.Copy(), "none.", secret, now), dns.RcodeNotAuth, false},
		"wrong secret":   {sign(t, unsigned.Copy(), "good.", secret[1:], now), dns.RcodeNotAuth, false},
		"wrong time":     {sign(t, unsigned.Copy(), "good.", secret, now.Add(-time.Hour)), dns.RcodeNotAuth, true},
		"invalid format": {pack(t, unsigned)[:40], dns.RcodeFormatError, true},
	}
	for _, hears := range []bool{false, true} {
		for name, tt := range messages {
			b := newTestServer(t)
			b.options.CatchUp = func(context.Context) error {
				if !hears {
					return errors.New("no leader")
				}
				return nil
			}
			want := tt.want
			if !hears && !tt.sure {
				want = -1
			}
			if got := rcodeOf(t, tt.msg, b.Handle(tt.msg, localAddr, false)); got != want {
				t.Errorf("%s, node caught up: %v: got %d, want %d", name, hears, got, want)
			}
		}
	}
	b := newTestServer(t)
	var asked atomic.Int32
	b.options.CatchUp = func(context.Context) error { asked.Add(1); return nil }
	start := time.Now()
	var all sync.WaitGroup
	for range 100 {
		all.Go(func() {
			for range 3 {
				b.Handle(messages["no rule"].msg, localAddr, false)
			}
		})
	}
	all.Wait()
	if most := int32(time.Since(start)/minCatchUpInterval) + 1; asked.Load() > most {
		t.Errorf("called %d times in %v, want at most %d", asked.Load(), time.Since(start), most)
	}
}

// If the node cannot catch up, waiting messages of unauthorized clients occupy only a part of the
// slots for UPDATE messages.
func TestCatchUpWaitersAreLimited(t *testing.T) {
	b := newTestServer(t)
	hears := make(chan struct{})
	hear := sync.OnceFunc(func() { close(hears) })
	defer hear()
	b.options.CatchUp = func(context.Context) error { <-hears; return nil }
	msg := pack(t, updateMsg(t, 7, "", "new.example.org. 60 IN A 192.0.2.77"))
	const more = 50
	answers := make(chan []byte, maxCatchUpWaiters+more)
	for range maxCatchUpWaiters + more {
		go func() { answers <- b.Handle(msg, localAddr, false) }()
	}
	for i := range maxCatchUpWaiters + more {
		if i == more {
			hear()
		}
		if got := <-answers; (got == nil) != (i < more) {
			t.Fatalf("response %d: got %x", i+1, got)
		}
	}
	if got := rcodeOf(t, msg, b.Handle(msg, localAddr, false)); got != dns.RcodeRefused {
		t.Errorf("afterwards: got %d", got)
	}
}

// An update that exceeds the limits of a change is refused, and those that came with it are done.
// RRSIG records that cover NS need the most room (record.Change.AppendProposal).
func TestTooLargeUpdateIsRefusedAlone(t *testing.T) {
	b := newTestServer(t, localRule())
	long := strings.Repeat(strings.Repeat("x", 60)+".", 3) + strings.Repeat("y", 50) + ".example.org."
	large := updateMsg(t, 1, "", "")
	for i := range 700 {
		large.Ns = append(large.Ns, rrOf(t, fmt.Sprintf("%s 60 IN RRSIG NS 13 2 60 20300101000000 20200101000000 %d . AAAA", long, i)))
	}
	large.Compress = true
	small := updateMsg(t, 2, "", "new.example.org. 60 IN A 192.0.2.77")
	msgs := [][]byte{pack(t, large), pack(t, small)}
	replies := b.Server.Handle(msgs, localAddr, access.TCP)
	if got := rcodeOf(t, msgs[0], replies[0]); got != dns.RcodeRefused {
		t.Errorf("large update: got %d", got)
	}
	if got := rcodeOf(t, msgs[1], replies[1]); got != dns.RcodeSuccess {
		t.Errorf("small update: got %d", got)
	}
}

// sharedView is a view that Close does not close.
type sharedView struct{ View }

func (sharedView) Close() {}

// A panic only affects the response to one message.
func TestPanic(t *testing.T) {
	b := newTestServer(t, localRule())
	b.options.Propose = func(context.Context, []record.Change) ([]record.Result, error) { panic("a bug") }
	msg := pack(t, updateMsg(t, 1, "", "new.example.org. 60 IN A 192.0.2.77"))
	if reply := b.Handle(msg, localAddr, false); reply != nil {
		t.Errorf("got response %x", reply)
	}
	if len(b.pending)+len(b.waiting) != 0 {
		t.Error("the message is still registered")
	}
}

// Without a decision in time there is no response. A decision after an election is in time.
func TestMaxWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestServer(t, localRule())
		msg := pack(t, updateMsg(t, 1, "", "new.example.org. 60 IN A 192.0.2.77"))
		propose := b.options.Propose
		hold := time.Duration(0)
		b.options.Propose = func(ctx context.Context, changes []record.Change) ([]record.Result, error) {
			select {
			case <-time.After(hold):
				return propose(ctx, changes)
			case <-ctx.Done():
				return nil, errors.New("no leader")
			}
		}
		for _, tt := range []struct {
			hold time.Duration
			want int
		}{{4 * time.Second, dns.RcodeSuccess}, {6 * time.Second, -1}} {
			hold = tt.hold
			start := time.Now()
			if got := rcodeOf(t, msg, b.Handle(msg, localAddr, false)); got != tt.want {
				t.Errorf("delayed by %v: got %d, want %d", hold, got, tt.want)
			}
			if took := time.Since(start); took != min(hold, maxWait) {
				t.Errorf("delayed by %v: took %v", hold, took)
			}
		}
		// A repeated message waits only once, and the number of waiting messages per client is
		// limited.
		hold = time.Second
		var answered sync.WaitGroup
		var mu sync.Mutex
		answers := 0
		for i := range uint16(maxWaiting + 10) {
			for range 2 {
				answered.Go(func() {
					m := pack(t, updateMsg(t, 100+i, "", "new.example.org. 60 IN A 192.0.2.77"))
					if b.Handle(m, localAddr, false) != nil {
						mu.Lock()
						answers++
						mu.Unlock()
					}
				})
			}
		}
		answered.Wait()
		if answers != maxWaiting {
			t.Errorf("%d responses, want %d", answers, maxWaiting)
		}
	})
}

// Messages that arrive within a short time share a context. None waits longer than maxWait, or much
// shorter.
func TestContextIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestServer(t, localRule())
		contexts := make(map[context.Context]bool)
		var mu sync.Mutex
		b.options.Propose = func(ctx context.Context, _ []record.Change) ([]record.Result, error) {
			mu.Lock()
			contexts[ctx] = true
			mu.Unlock()
			<-ctx.Done()
			return nil, ctx.Err()
		}
		var answered sync.WaitGroup
		for i := range uint16(20) {
			msg := pack(t, updateMsg(t, i, "", "new.example.org. 60 IN A 192.0.2.77"))
			answered.Go(func() {
				start := time.Now()
				if reply := b.Handle(msg, localAddr, false); reply != nil {
					t.Errorf("got response %x", reply)
				}
				if took := time.Since(start); took > maxWait || took < maxWait-contextReuse {
					t.Errorf("message %d: took %v", i, took)
				}
			})
			time.Sleep(contextReuse / 5)
		}
		answered.Wait()
		if len(contexts) < 3 || len(contexts) > 5 {
			t.Errorf("20 messages in %v had %d contexts", 4*contextReuse, len(contexts))
		}
	})
}

// BenchmarkHandle measures a message that adds a record, without the time for consensus.
func BenchmarkHandle(b *testing.B) {
	s := newTestServer(b, localRule())
	results := []record.Result{{Status: record.OK}}
	s.options.Propose = func(context.Context, []record.Change) ([]record.Result, error) { return results, nil }
	msg := pack(b, updateMsg(b, 1, "", "new.example.org. 60 IN A 192.0.2.77"))
	b.ReportAllocs()
	for b.Loop() {
		s.Handle(msg, localAddr, true)
	}
}

// Messages that are received together are proposed together in their order, and each gets its own
// response.
func TestBatchIsProposedOnce(t *testing.T) {
	b := newTestServer(t, localRule())
	add := func(id uint16, pre, text string) []byte { return pack(t, updateMsg(t, id, pre, text)) }
	msgs := [][]byte{
		add(1, "", "one.example.org. 60 IN A 192.0.2.1"),
		add(2, "one.example.org. 0 NONE ANY", "two.example.org. 60 IN A 192.0.2.2"), // exists after the first message
		{0, 3, 0x28},
		add(4, "one.example.org. 0 IN A 192.0.2.1", "one.example.org. 0 ANY A|one.example.org. 60 IN CNAME www.example.org."),
		add(5, "", "www.example.net. 60 IN A 192.0.2.1"),
		add(6, "one.example.org. 0 ANY CNAME", "three.example.org. 60 IN A 192.0.2.3"),
	}
	replies := b.Server.Handle(msgs, localAddr, access.TCP)
	if b.proposed != 1 {
		t.Errorf("proposed %d times", b.proposed)
	}
	for i, want := range map[int]int{0: 0, 1: dns.RcodeYXDomain, 3: 0, 4: dns.RcodeNotZone, 5: 0} {
		if replies[i] == nil || replies[i][1] != byte(i+1) || int(replies[i][3]) != want {
			t.Errorf("message %d got %x, want rcode %d", i+1, replies[i], want)
		}
	}
	if replies[2] != nil {
		t.Errorf("a message shorter than a header got the response %x", replies[2])
	}
}

// Any input results in a valid response or none, and only updates that a rule allows are proposed.
func FuzzHandle(f *testing.F) {
	b := newTestServer(f, localRule())
	o := b.options
	f.Add(pack(f, updateMsg(f, 77, "www.example.org. 0 ANY A", "new.example.org. 60 IN MX 1 mx.example.org.|www.example.org. 0 ANY ANY")))
	f.Add(sign(f, updateMsg(f, 77, "", "new.example.org. 60 IN A 192.0.2.77"), "good.", secret, time.Now()))
	var last []record.Change
	o.Propose = func(_ context.Context, changes []record.Change) ([]record.Result, error) {
		last = changes
		encoded, err := changes[0].AppendBinary(nil)
		if err != nil {
			return nil, err
		}
		_, err = record.DecodeChange(encoded)
		return []record.Result{{Status: record.OK}}, err
	}
	s := New(o)
	f.Fuzz(func(t *testing.T, msg []byte) {
		last = nil
		s.Handle([][]byte{msg}, remoteAddr, access.TCP)
		if last != nil {
			t.Fatalf("%x from an unauthorized address was proposed", msg)
		}
		if reply := s.Handle([][]byte{msg}, localAddr, access.TCP)[0]; reply != nil {
			if len(reply) < headerSize || reply[2]&0x80 == 0 {
				t.Fatalf("%x: invalid response %x", msg, reply)
			}
		}
		for _, c := range last {
			for _, op := range c.Ops {
				if !op.Owner.In(record.MustName("example.org.")) {
					t.Fatalf("%x changes %v", msg, op.Owner)
				}
			}
		}
	})
}
