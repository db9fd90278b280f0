package transfer

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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
@        SOA   ns1 admin 100 3600 600 86400 60
@        NS    ns1
@        MX    10 Mail.Example.ORG.
ns1      A     192.0.2.1
Mail     A     192.0.2.2
www      A     192.0.2.10
www      A     192.0.2.11
www      RRSIG A 13 3 300 20300101000000 20250101000000 1 example.org. c2lnbmF0dXJl
*.wild   TXT   "any"
a.b.ent  A     192.0.2.20
child    NS    ns.child
ns.child A     192.0.2.30
x.child  A     192.0.2.31
`

var (
	localAddr  = netip.MustParseAddrPort("127.0.0.1:5353")
	remoteAddr = netip.MustParseAddrPort("192.0.2.53:5353")
	secret     = []byte("0123456789abcdef0123456789abcdef")
)

// testServer is a Server with a store of its own.
type testServer struct {
	*Server
	store *storetest.Store
	tb    testing.TB
}

func newTestServer(tb testing.TB, o Options, text string) *testServer {
	tb.Helper()
	b := &testServer{store: storetest.New(tb), tb: tb}
	b.store.LoadText(text)
	path := filepath.Join(tb.TempDir(), "secret.key")
	if err := access.Init(path); err != nil {
		tb.Fatal(err)
	}
	sealed := access.NewSecret(path)
	editor := &access.Editor{
		Secret: sealed, View: func() access.View { return b.store.View() },
		Propose: func(_ context.Context, c []record.Change) ([]record.Result, error) { return b.store.Apply(c...), nil },
	}
	for _, name := range []string{"good.", "other.", "updates.", "covert."} {
		key := &tsig.Key{Name: record.MustName(name), Algorithm: tsig.SHA256, MinMAC: 32, Secret: secret}
		if _, err := editor.AddKey(context.Background(), key); err != nil {
			tb.Fatal(err)
		}
	}
	zone := record.MustName("example.org.")
	for _, r := range []access.Rule{
		{Zone: zone, Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, Allow: access.Transfer},
		{Zone: zone, Key: record.MustName("good."), Allow: access.Transfer},
		{Zone: zone, Key: record.MustName("covert."), TLS: true, Allow: access.Transfer},
		{Zone: zone, Key: record.MustName("updates."), Allow: access.Update | access.Notify | access.Query},
	} {
		if _, _, err := editor.AddRule(context.Background(), r); err != nil {
			tb.Fatal(err)
		}
	}
	o.View, o.Access = func() View { return b.store.View() }, access.NewCache(sealed)
	b.Server = New(o)
	tb.Cleanup(b.Close)
	return b
}

func newQuery(t uint16, serial uint32) *dns.Msg {
	m := new(dns.Msg)
	m.SetQuestion("example.org.", t)
	if t == dns.TypeIXFR {
		m.SetIxfr("example.org.", serial, "ns1.example.org.", "admin.example.org.")
	}
	return m
}

func pack(tb testing.TB, m *dns.Msg) []byte {
	tb.Helper()
	b, err := m.Pack()
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func transportFor(tcp bool) access.Transport {
	if tcp {
		return access.TCP
	}
	return access.UDP
}

// query sends a query and returns the records of all messages of the response, and its code.
func (b *testServer) query(m *dns.Msg, from netip.AddrPort, tcp bool) (rrs []dns.RR, rcode, messages int) {
	b.tb.Helper()
	err := b.Handle(pack(b.tb, m), from, transportFor(tcp), func(msg []byte) error {
		r := new(dns.Msg)
		if err := r.Unpack(msg); err != nil {
			b.tb.Fatalf("message %d: %v", messages+1, err)
		}
		if !r.Response || r.Id != m.Id || len(r.Ns) > 0 || (messages == 0) != (len(r.Question) == 1) || r.Rcode == 0 && !r.Authoritative {
			b.tb.Fatalf("message %d is\n%v", messages+1, r)
		}
		rrs = append(rrs, r.Answer...)
		rcode = r.Rcode
		messages++
		return nil
	})
	if err != nil {
		b.tb.Fatal(err)
	}
	return rrs, rcode, messages
}

func texts(rrs []dns.RR) []string {
	out := make([]string, len(rrs))
	for i, r := range rrs {
		out[i] = strings.Join(strings.Fields(r.String()), " ")
	}
	return out
}

// RFC 5936 section 3: a transfer contains all records of the zone once, including glue, occluded
// names, wildcards and signatures. The SOA is first and last. The case of names is preserved.
func TestAXFR(t *testing.T) {
	b := newTestServer(t, Options{}, zoneText)
	rrs, _, n := b.query(newQuery(dns.TypeAXFR, 0), localAddr, true)
	got := texts(rrs)
	if n != 1 || got[0] != got[len(got)-1] || rrs[0].Header().Rrtype != dns.TypeSOA {
		t.Fatalf("%d messages, the first record %s, the last %s", n, got[0], got[len(got)-1])
	}
	v := b.store.View()
	defer v.Close()
	want := strings.Split(strings.TrimSpace(storetest.Spaces(storetest.Dump(v, "example.org."))), "\n")
	for i := range want {
		want[i] = strings.Join(strings.Fields(want[i]), " ")
	}
	body := slices.Clone(got[:len(got)-1])
	slices.Sort(body)
	slices.Sort(want)
	if !slices.Equal(body, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(body, "\n"), strings.Join(want, "\n"))
	}
}

// A transfer with many signed messages is consistent even if the zone changes after each of them.
func TestAXFRWhileTheZoneChanges(t *testing.T) {
	var text strings.Builder
	text.WriteString(zoneText)
	for i := range 5000 {
		fmt.Fprintf(&text, "h%d.sub%d A 10.0.%d.%d\n", i, i%7, i/256, i%256)
	}
	b := newTestServer(t, Options{Rate: -1}, text.String())
	m := newQuery(dns.TypeAXFR, 0)
	msg, asked := tsig.SignRequest(pack(t, m),
		&tsig.Key{Name: record.MustName("good."), Algorithm: tsig.SHA256, MinMAC: 32, Secret: secret}, time.Now())
	var rrs []dns.RR
	messages := 0
	err := b.Handle(msg, remoteAddr, access.TCP, func(msg []byte) error {
		if len(msg) > messageSize+256 {
			t.Errorf("a message has %d bytes", len(msg))
		}
		end, err := asked.Check(msg, time.Now())
		if err != nil {
			return err
		}
		plain := append([]byte(nil), msg[:end]...)
		plain[11]--
		r := new(dns.Msg)
		if err := r.Unpack(plain); err != nil {
			return err
		}
		rrs = append(rrs, r.Answer...)
		messages++
		b.store.Must(storetest.Add(t, fmt.Sprintf("new%d.example.org. 60 A 192.0.2.99", messages))...)
		b.store.Must(storetest.Remove(t, fmt.Sprintf("h%d.sub%d.example.org. 300 A 10.0.%d.%d",
			4999-messages, (4999-messages)%7, (4999-messages)/256, (4999-messages)%256))...)
		return nil
	})
	if err != nil || !asked.AllVerified() {
		t.Fatalf("%v, complete: %v", err, asked.AllVerified())
	}
	if messages < 5 || len(rrs) != 5000+13+1 {
		t.Errorf("%d records in %d messages", len(rrs), messages)
	}
	for _, r := range rrs {
		if strings.HasPrefix(r.Header().Name, "new") || (r.Header().Rrtype == dns.TypeSOA && r.(*dns.SOA).Serial != 100) {
			t.Fatalf("%v belongs to another serial", r)
		}
	}
}

// history makes random changes and returns the zone content for each serial.
func history(t *testing.T, b *testServer, n int) map[uint32][]string {
	t.Helper()
	at := map[uint32][]string{}
	rnd := rand.New(rand.NewPCG(1, 2))
	note := func() {
		rrs, _, _ := b.query(newQuery(dns.TypeAXFR, 0), localAddr, true)
		list := texts(rrs[:len(rrs)-1])
		slices.Sort(list)
		at[rrs[0].(*dns.SOA).Serial] = list
	}
	note()
	for range n {
		name := fmt.Sprintf("r%d.example.org.", rnd.IntN(6))
		rr := fmt.Sprintf("%s %d A 192.0.2.%d", name, 60+60*rnd.IntN(2), rnd.IntN(4))
		op := storetest.Op(t, record.OpAdd, rr)
		switch rnd.IntN(4) {
		case 0:
			op = storetest.Op(t, record.OpRemove, rr)
		case 1:
			op = storetest.Op(t, record.OpReplaceRRset, rr)
		}
		b.store.Apply(record.Change{Ops: []record.Op{op}}) // removing missing records is refused
		note()
	}
	return at
}

// applyIXFR applies an IXFR like a secondary (RFC 1995 section 4).
func applyIXFR(t *testing.T, have []string, rrs []dns.RR) []string {
	t.Helper()
	zone := map[string]bool{}
	for _, s := range have {
		zone[s] = true
	}
	list := texts(rrs)
	soa := 0
	for i, r := range rrs[1 : len(rrs)-1] {
		s := list[i+1]
		if r.Header().Rrtype == dns.TypeSOA {
			soa++
		}
		switch gone := soa%2 == 1; {
		case gone && !zone[s]:
			t.Fatalf("deleted record %s does not exist", s)
		case !gone && zone[s]:
			t.Fatalf("added record %s already exists", s)
		default:
			zone[s] = !gone
		}
	}
	maps.DeleteFunc(zone, func(_ string, there bool) bool { return !there })
	return slices.Sorted(maps.Keys(zone))
}

// textRecords returns n additional records of about 250 bytes each, which make the zone longer than
// an increment.
func textRecords(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "text%d 300 TXT \"%s\"\n", i, strings.Repeat("t", 230))
	}
	return b.String()
}

// RFC 1995 section 5: the whole zone is sent if the increment is longer, or if the complete NSEC or
// NSEC3 chain changes. Over UDP only the SOA is sent, so that the client uses TCP.
func TestIXFRFallsBackToWholeZone(t *testing.T) {
	hashed := func(by string) (ops []record.Op) {
		for _, name := range []string{"0p9mhaveqvm6t7vbl5lop2u3t2rp3tom", "2t7b4g4vsa5smi47k61mv5bv1a22bojr"} {
			ops = append(ops, storetest.Add(t, name+".example.org. 300 NSEC3 "+by+" 2t7b4g4vsa5smi47k61mv5bv1a22bojr A")...)
		}
		return ops
	}
	gone := func(op record.Op) record.Op { op.Kind = record.OpRemoveRRset; op.Data = nil; return op }
	chain := hashed("1 0 0 -")
	for _, tt := range []struct {
		rule          string
		before, after []record.Op
		whole         bool
	}{
		{"shorter change", nil, storetest.Add(t, "a.example.org. 60 A 192.0.2.1"), false},
		{"NSEC3 begins", nil, append(hashed("1 0 0 -"), storetest.Add(t, "example.org. 0 NSEC3PARAM 1 0 0 -")...), true},
		{"new NSEC3 record", chain[:1], chain[1:], false},
		{
			"new salt", storetest.Add(t, "example.org. 0 NSEC3PARAM 1 0 0 -"),
			append([]record.Op{gone(storetest.Add(t, "example.org. 0 NSEC3PARAM 1 0 0 -")[0])},
				storetest.Add(t, "example.org. 0 NSEC3PARAM 1 0 0 ab")...),
			true,
		},
		{"NSEC enabled", nil, storetest.Add(t, "example.org. 300 NSEC a.example.org. SOA"), true},
		{
			"NSEC disabled", storetest.Add(t, "example.org. 300 NSEC a.example.org. SOA"),
			[]record.Op{gone(storetest.Add(t, "example.org. 300 NSEC a.example.org. SOA")[0])},
			true,
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			b := newTestServer(t, Options{}, zoneText+textRecords(20))
			serial := uint32(100)
			if tt.before != nil {
				serial = b.store.Must(tt.before...).Zones[0].Serial
			}
			b.store.Must(tt.after...)
			want, _, _ := b.query(newQuery(dns.TypeAXFR, 0), localAddr, true)
			rrs, _, _ := b.query(newQuery(dns.TypeIXFR, serial), localAddr, true)
			if whole := slices.Equal(texts(rrs), texts(want)); whole != tt.whole || (!whole && rrs[1].Header().Rrtype != dns.TypeSOA) {
				t.Errorf("got\n%s", strings.Join(texts(rrs), "\n"))
			}
			m := newQuery(dns.TypeIXFR, serial)
			m.SetEdns0(1232, false)
			if rrs, _, _ := b.query(m, localAddr, false); tt.whole && len(rrs) != 1 {
				t.Errorf("over UDP: %d records", len(rrs))
			}
		})
	}
	for n, whole := range map[int]bool{0: true, 20: false} {
		b := newTestServer(t, Options{}, zoneText+textRecords(n))
		serial := b.store.Must(chain...).Zones[0].Serial
		b.store.Must(append([]record.Op{gone(chain[0]), gone(chain[1])}, hashed("1 1 0 -")...)...)
		if rrs, _, _ := b.query(newQuery(dns.TypeIXFR, serial), localAddr, true); (rrs[1].Header().Rrtype != dns.TypeSOA) != whole {
			t.Errorf("RFC 5155 6: opt-out, zone with %d other records: got\n%s", n, strings.Join(texts(rrs), "\n"))
		}
	}
	b := newTestServer(t, Options{}, zoneText+textRecords(20))
	for i := range 20 { // replace all of them
		b.store.Must(storetest.Add(t, fmt.Sprintf("text%d.example.org. 300 TXT %s", i, strings.Repeat("u", 230)))...)
		b.store.Must(storetest.Remove(t, fmt.Sprintf("text%d.example.org. 300 TXT %s", i, strings.Repeat("t", 230)))...)
	}
	if rrs, _, _ := b.query(newQuery(dns.TypeIXFR, 100), localAddr, true); rrs[1].Header().Rrtype == dns.TypeSOA {
		t.Errorf("RFC 1995 5: an increment with %d records is longer than the zone", len(rrs))
	}
}

// RFC 1995: the increment from any serial of the journal results in the current zone, over TCP and
// UDP, and is not longer than necessary.
func TestIXFR(t *testing.T) {
	b := newTestServer(t, Options{}, zoneText+textRecords(100))
	at := history(t, b, 60)
	newest := slices.Max(slices.Collect(maps.Keys(at)))
	for serial, zone := range at {
		for _, tcp := range []bool{true, false} {
			m := newQuery(dns.TypeIXFR, serial)
			m.SetEdns0(1232, false)
			rrs, _, n := b.query(m, localAddr, tcp)
			if serial == newest {
				if len(rrs) != 1 || rrs[0].(*dns.SOA).Serial != newest {
					t.Errorf("current serial: got %d records", len(rrs))
				}
				continue
			}
			if n != 1 || rrs[0].(*dns.SOA).Serial != newest || rrs[1].(*dns.SOA).Serial != serial ||
				rrs[len(rrs)-1].(*dns.SOA).Serial != newest {
				t.Fatalf("from %d: got\n%s", serial, strings.Join(texts(rrs), "\n"))
			}
			if got := applyIXFR(t, zone, rrs); !slices.Equal(got, at[newest]) {
				t.Errorf("from %d: got\n%s\nwant\n%s", serial, strings.Join(got, "\n"), strings.Join(at[newest], "\n"))
			}
			if len(rrs) > 60 { // a combined difference has at most 8 records for each of the 6 names
				t.Errorf("from %d: %d records were not combined", serial, len(rrs))
			}
		}
	}
}

// A journal that is too long to be combined is sent difference by difference, with the same result.
// Over UDP only the SOA is sent.
func TestExtendedIXFRWithLongJournal(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}
	b := newTestServer(t, Options{Rate: -1}, zoneText+textRecords(5*maxCondenseBytes/2/250))
	bounds := record.JournalBounds{Count: 10_000, Bytes: 4 * maxCondenseBytes}.Append(nil)
	b.store.Must(record.Op{
		Kind:  record.OpZoneSetting,
		Owner: record.MustName("example.org."),
		Type:  record.ZoneJournal,
		Data:  [][]byte{bounds},
	})
	before, _, _ := b.query(newQuery(dns.TypeAXFR, 0), localAddr, true)
	have := texts(before[:len(before)-1])
	var lines [2][]string
	for i := range 64 {
		lines[i%2] = append(lines[i%2], fmt.Sprintf(`long.example.org. 60 TXT "%d%s"`, i, strings.Repeat("x", 240)))
	}
	changes := 0
	for size := 0; size <= maxCondenseBytes; size += 32 * 240 {
		b.store.Must(storetest.Add(t, lines[changes%2]...)...)
		if changes > 0 {
			b.store.Must(storetest.Remove(t, lines[(changes+1)%2]...)...)
		}
		changes++
	}
	after, _, _ := b.query(newQuery(dns.TypeAXFR, 0), localAddr, true)
	want := texts(after[:len(after)-1])
	slices.Sort(want)
	rrs, _, _ := b.query(newQuery(dns.TypeIXFR, 100), localAddr, true)
	if len(rrs) < changes*32 {
		t.Errorf("%d records for %d changes of 32", len(rrs), changes)
	}
	if got := applyIXFR(t, have, rrs); !slices.Equal(got, want) {
		t.Errorf("got %d records, want %d", len(got), len(want))
	}
	if rrs, _, _ := b.query(newQuery(dns.TypeIXFR, 100), localAddr, false); len(rrs) != 1 {
		t.Errorf("over UDP: %d records", len(rrs))
	}
}

// The rate of log lines about refused queries is limited.
func TestRefusalsDoNotFillTheLog(t *testing.T) {
	var lines strings.Builder
	now := time.Unix(1_700_000_000, 0)
	b := newTestServer(t, Options{Log: slog.New(slog.NewTextHandler(&lines, nil)), Now: func() time.Time { return now }}, zoneText)
	for range 3 {
		for range 50 {
			if _, code, _ := b.query(newQuery(dns.TypeIXFR, 100), remoteAddr, false); code != dns.RcodeRefused {
				t.Fatalf("IXFR returned %s, want REFUSED", dns.RcodeToString[code])
			}
		}
		now = now.Add(time.Second)
	}
	if n := strings.Count(lines.String(), "transfer refused"); n != 3 || b.Stats().Refused != 150 {
		t.Errorf("%d lines for %d queries", n, b.Stats().Refused)
	}
}

// RFC 1035 section 4.2.1: UDP responses never exceed the client's maximum size, even if the SOA is
// too long.
func TestIXFROverUDPFits(t *testing.T) {
	label := strings.Repeat("n", 60)
	apex := strings.Repeat("a."+label+".", 3) + "org."
	server := strings.Repeat(label+".", 4)
	admin := strings.Repeat(strings.Repeat("h", 60)+".", 4)
	b := newTestServer(t, Options{}, fmt.Sprintf("$ORIGIN %s\n@ 300 SOA %s %s 100 1 1 1 1\n@ 300 NS %s\n", apex, server, admin, server))
	editor := &access.Editor{
		View: func() access.View { return b.store.View() },
		Propose: func(_ context.Context, c []record.Change) ([]record.Result, error) {
			return b.store.Apply(c...), nil
		},
	}
	_, _, err := editor.AddRule(t.Context(),
		access.Rule{Zone: record.MustName(apex), Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, Allow: access.Transfer})
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []uint16{0, 512, 700, 1232} {
		m := new(dns.Msg).SetIxfr(apex, 100, ".", ".")
		if size > 0 {
			m.SetEdns0(size, false)
		}
		err := b.Handle(pack(t, m), localAddr, access.UDP, func(msg []byte) error {
			r := new(dns.Msg)
			if err := r.Unpack(msg); err != nil {
				return err
			}
			if whole := size == 1232; len(msg) > max(512, int(size)) || r.Truncated == whole || (len(r.Answer) == 1) != whole {
				t.Errorf("size %d: %d bytes, TC %v, %d records", size, len(msg), r.Truncated, len(r.Answer))
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// RFC 1995 sections 2 and 4, RFC 1982: responses to IXFR queries without an increment.
func TestIXFRWithoutIncrements(t *testing.T) {
	b := newTestServer(t, Options{}, zoneText+textRecords(20))
	for _, tt := range []struct {
		rule   string
		serial uint32
		tcp    bool
		whole  bool
	}{
		{"RFC 1995 2: current serial", 100, true, false},
		{"RFC 1995 2: later serial", 200, true, false},
		{"RFC 1982 3.2: later serial before the wraparound", 100 + 1<<31 - 1, true, false},
		{"RFC 1982 3.2: earlier serial before the wraparound", 1<<32 - 5, true, true},
		{"RFC 1995 4: serial not in the journal, over TCP", 7, true, true},
		{"RFC 1995 2: serial not in the journal, over UDP", 7, false, false},
	} {
		rrs, code, _ := b.query(newQuery(dns.TypeIXFR, tt.serial), localAddr, tt.tcp)
		whole := len(rrs) > 2 && rrs[1].Header().Rrtype != dns.TypeSOA
		if code != 0 || whole != tt.whole || (!whole && len(rrs) != 1) {
			t.Errorf("%s: got %d records", tt.rule, len(rrs))
		}
	}
	b.store.Must(storetest.Add(t, `many.example.org. 60 TXT "`+strings.Repeat("x", 200)+`"`)...)
	for i := range 8 {
		b.store.Must(storetest.Add(t, fmt.Sprintf(`many.example.org. 60 TXT "%d%s"`, i, strings.Repeat("x", 200)))...)
	}
	if rrs, _, _ := b.query(newQuery(dns.TypeIXFR, 100), localAddr, false); len(rrs) != 1 {
		t.Errorf("increment too long for UDP: %d records", len(rrs))
	}
	if rrs, _, _ := b.query(newQuery(dns.TypeIXFR, 100), localAddr, true); len(rrs) != 4+9 {
		t.Errorf("the same over TCP: %d records", len(rrs))
	}
}

// Only authorized transfers succeed, for all combinations of transport, operation and key.
func TestTransferAccess(t *testing.T) {
	b := newTestServer(t, Options{}, zoneText)
	for _, from := range []netip.AddrPort{localAddr, remoteAddr} {
		for _, by := range []access.Transport{access.UDP, access.TCP, access.TLS, access.QUIC} {
			for _, qtype := range []uint16{dns.TypeAXFR, dns.TypeIXFR} {
				for _, key := range []string{"", "good.", "other.", "updates.", "covert.", "unknown.", "wrong."} {
					for _, zone := range []string{"example.org.", "child.example.org.", "org.", "other.test."} {
						m := newQuery(qtype, 1)
						m.Question[0].Name = zone
						if len(m.Ns) > 0 {
							m.Ns[0].Header().Name = zone
						}
						msg := pack(t, m)
						if key != "" {
							name := key
							with := secret
							if key == "wrong." {
								name = "good."
								with = secret[1:]
							}
							msg = sign(t, m, name, with)
						}
						want := map[bool]int{true: dns.RcodeSuccess, false: dns.RcodeRefused}[zone == "example.org." &&
							((from == localAddr && (key == "" || key == "other." || key == "updates.")) ||
								key == "good." || (key == "covert." && (by.Encrypted() || from == localAddr)))]
						if key == "unknown." || key == "wrong." || (key != "" && zone != "example.org.") {
							want = dns.RcodeNotAuth
						}
						got := -1
						var raw []byte
						if err := b.Handle(msg, from, by, func(reply []byte) error {
							raw = slices.Clone(reply)
							r := new(dns.Msg)
							if err := r.Unpack(reply); err != nil {
								return err
							}
							got = r.Rcode
							if (r.IsTsig() != nil) != (key != "") {
								t.Errorf("%v %v %s key %q: signature %v", from, by, dns.TypeToString[qtype], key, r.IsTsig())
							}
							if got != 0 && len(r.Answer) > 0 {
								t.Errorf("error response with %d records", len(r.Answer))
							}
							return nil
						}); err != nil {
							t.Fatal(err)
						}
						if got != want {
							t.Errorf("%v %v %s %s key %q: %s, want %s\n%x",
								from, by, zone, dns.TypeToString[qtype], key, dns.RcodeToString[got], dns.RcodeToString[want], raw)
						}
					}
				}
			}
		}
	}
}

// An IXFR query without the client's SOA is a format error, but an unknown zone is reported first,
// as in other servers.
func TestIXFRWithoutSOA(t *testing.T) {
	b := newTestServer(t, Options{}, zoneText)
	for apex, want := range map[string]int{
		"example.org.":     dns.RcodeFormatError,
		"www.example.org.": dns.RcodeNotAuth,
		"example.net.":     dns.RcodeNotAuth,
	} {
		m := new(dns.Msg)
		m.SetQuestion(apex, dns.TypeIXFR)
		if _, code, _ := b.query(m, localAddr, true); code != want {
			t.Errorf("%s: %s, want %s", apex, dns.RcodeToString[code], dns.RcodeToString[want])
		}
	}
}

func sign(tb testing.TB, m *dns.Msg, name string, secret []byte) []byte {
	tb.Helper()
	m.SetTsig(name, dns.HmacSHA256, 300, time.Now().Unix())
	b, _, err := dns.TsigGenerate(m, base64.StdEncoding.EncodeToString(secret), "", false)
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

// RFC 7314: the EXPIRE option contains the time until the zone expires.
func TestExpire(t *testing.T) {
	left := uint32(0) // 0 for a primary zone
	b := newTestServer(t, Options{Left: func(uint32) (uint32, bool) { return left, left > 0 }}, zoneText)
	for _, want := range []uint32{86400, 77} {
		if want != 86400 {
			left = want
		}
		expireOf(t, b, want)
	}
}

func expireOf(t *testing.T, b *testServer, want uint32) {
	t.Helper()
	m := newQuery(dns.TypeAXFR, 0)
	m.SetEdns0(1232, false)
	m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_EXPIRE{Code: dns.EDNS0EXPIRE, Empty: true})
	seen := false
	if err := b.Handle(pack(t, m), localAddr, access.TCP, func(msg []byte) error {
		r := new(dns.Msg)
		if err := r.Unpack(msg); err != nil {
			return err
		}
		if opt := r.IsEdns0(); opt != nil && len(opt.Option) == 1 {
			seen = opt.Option[0].(*dns.EDNS0_EXPIRE).Expire == want
		}
		return nil
	}); err != nil || !seen {
		t.Errorf("missing EXPIRE option with %d (%v)", want, err)
	}
}

// A query beyond the limit gets SERVFAIL instead of waiting forever. The slot becomes free when a
// client disconnects or the server is closed.
func TestQuota(t *testing.T) {
	b := newTestServer(t, Options{Max: 2}, zoneText)
	stuck := make(chan struct{})
	release := make(chan struct{})
	goOn := sync.OnceFunc(func() { close(release) })
	defer goOn()
	var first sync.WaitGroup
	first.Go(func() {
		err := b.Handle(pack(t, newQuery(dns.TypeAXFR, 0)), localAddr, access.TCP, func([]byte) error {
			close(stuck)
			<-release
			return errors.New("client disconnected")
		})
		if err == nil {
			t.Error("no error after the client disconnected")
		}
	})
	<-stuck
	if _, code, _ := b.query(newQuery(dns.TypeAXFR, 0), localAddr, true); code != dns.RcodeServerFailure {
		t.Errorf("second transfer of a client with one slot: got %s", dns.RcodeToString[code])
	}
	if _, code, _ := b.query(newQuery(dns.TypeIXFR, 100), localAddr, true); code != 0 {
		t.Error("a query that needs no slot was refused")
	}
	goOn()
	first.Wait()
	if _, code, _ := b.query(newQuery(dns.TypeAXFR, 0), localAddr, true); code != 0 {
		t.Errorf("after the first transfer: got %s", dns.RcodeToString[code])
	}
	b.Close()
	if err := b.Handle(pack(t, newQuery(dns.TypeAXFR, 0)), localAddr, access.TCP, func([]byte) error { return nil }); err == nil {
		t.Error("transfer from a closed server")
	}
	if st := b.Stats(); st.Open != 0 || st.AXFR != 1 || st.Busy != 1 || st.Failed != 1 || st.Current != 1 {
		t.Errorf("got %+v", st)
	}
}

// If a client uses all of its slots, the same number of queries can wait. Others are refused
// immediately.
func TestSlotsPerClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Max: 4})
		defer s.Close()
		key := access.Client{Key: record.MustName("good.")}
		other := access.Client{From: localAddr.Addr()}
		begin := func(requester access.Client) func() {
			release, ok := s.acquireSlot(requester)
			if !ok {
				t.Fatal("no slot although one is free")
			}
			return release
		}
		first := begin(key)
		second := begin(key)
		start := time.Now()
		waits := make(chan time.Duration, 3)
		for range 2 {
			go func() {
				if release, ok := s.acquireSlot(key); ok {
					defer release()
				}
				waits <- time.Since(start)
			}()
		}
		synctest.Wait()
		if _, ok := s.acquireSlot(key); ok || time.Since(start) > 0 {
			t.Errorf("query beyond the waiting limit: slot %v, after %v", ok, time.Since(start))
		}
		begin(other)()
		time.Sleep(slotWait / 2)
		first()
		if one, two := <-waits, <-waits; one != slotWait/2 || two != slotWait/2 {
			t.Errorf("the waiting queries got a slot after %v and %v", one, two)
		}
		third := begin(key)
		start = time.Now()
		if _, ok := s.acquireSlot(key); ok || time.Since(start) != slotWait {
			t.Errorf("all slots in use: slot %v, after %v", ok, time.Since(start))
		}
		second()
		third()
		if len(s.clients) != 0 || s.Stats().Open != 0 {
			t.Errorf("%d clients and %d slots are still registered", len(s.clients), s.Stats().Open)
		}
	})
}

// Any query results in a valid response or none.
func FuzzHandle(f *testing.F) {
	b := newTestServer(f, Options{}, zoneText)
	for _, m := range []*dns.Msg{newQuery(dns.TypeAXFR, 0), newQuery(dns.TypeIXFR, 100), newQuery(dns.TypeIXFR, 7)} {
		f.Add(pack(f, m), true)
		f.Add(sign(f, m, "good.", secret), false)
	}
	f.Fuzz(func(t *testing.T, msg []byte, tcp bool) {
		before := b.Stats().Failed
		_ = b.Handle(msg, localAddr, transportFor(tcp), func(reply []byte) error {
			if err := new(dns.Msg).Unpack(reply); err != nil {
				t.Fatalf("%x: invalid response %x: %v", msg, reply, err)
			}
			return nil
		})
		if b.Stats().Failed != before {
			t.Fatalf("%x failed", msg)
		}
	})
}

// A signed query gets all changes confirmed before it, on any node, even if this node lacks the
// zone.
func TestSignedTransferIncludesNewZone(t *testing.T) {
	var b *testServer
	caught := 0
	b = newTestServer(t, Options{CatchUp: func() {
		caught++
		if caught == 1 {
			b.store.LoadText("$ORIGIN example.org.\n@ 300 SOA a b 1 2 3 4 5\n@ 300 NS a\n")
		}
	}}, "$ORIGIN other.test.\n@ 300 SOA a b 1 2 3 4 5\n@ 300 NS a\n")
	for _, tt := range []struct {
		key    string
		caught bool
		rcode  int
	}{{"", false, dns.RcodeNotAuth}, {"nobody.", false, dns.RcodeNotAuth}, {"good.", true, dns.RcodeSuccess}} {
		msg := pack(t, newQuery(dns.TypeAXFR, 0))
		if tt.key != "" {
			msg, _ = tsig.SignRequest(msg,
				&tsig.Key{Name: record.MustName(tt.key), Algorithm: tsig.SHA256, MinMAC: 32, Secret: secret}, time.Now())
		}
		rcode := -1
		err := b.Handle(msg, localAddr, access.TCP, func(m []byte) error { rcode = int(m[3] & 15); return nil })
		if err != nil || rcode != tt.rcode || (caught > 0) != tt.caught {
			t.Errorf("key %q: rcode %d, caught up %d times, %v", tt.key, rcode, caught, err)
		}
	}
}

// New limits apply to later queries; running transfers continue.
func TestChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Max: 1, Rate: -1})
		defer s.Close()
		requester := access.Client{Key: record.MustName("a.")}
		first, ok := s.acquireSlot(requester)
		if _, more := s.acquireSlot(access.Client{Key: record.MustName("b.")}); !ok || more {
			t.Fatalf("one slot: %t, %t", ok, more)
		}
		s.SetLimits(2, 1000)
		second, ok := s.acquireSlot(access.Client{Key: record.MustName("b.")})
		if got := s.Stats().Open; !ok || got != 2 || s.pacer.rate.Load() != 1000 {
			t.Fatalf("two slots: %t, %d running, %d bytes per second", ok, got, s.pacer.rate.Load())
		}
		first()
		second()
		if got := s.Stats().Open; got != 0 {
			t.Errorf("%d running at the end", got)
		}
	})
}
