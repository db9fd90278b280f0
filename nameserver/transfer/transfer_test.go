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
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store"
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
	s := &testServer{store: storetest.New(tb), tb: tb}
	s.store.LoadText(text)
	path := filepath.Join(tb.TempDir(), "secret.key")
	require.NoError(tb, access.Init(path))
	sealed := access.NewSecret(path)

	editor := &access.Editor{
		Secret: sealed, View: func() access.View { return s.store.View() },
		Propose: func(_ context.Context, c []record.Change) ([]record.Result, error) { return s.store.Apply(c...), nil },
	}

	for _, name := range []string{"good.", "other.", "updates.", "covert."} {
		key := &tsig.Key{Name: record.MustName(name), Algorithm: tsig.SHA256, MinMAC: 32, Secret: secret}
		_, err := editor.AddKey(context.Background(), key)
		require.NoError(tb, err)
	}

	zone := record.MustName("example.org.")
	for _, r := range []access.Rule{
		{Zone: zone, Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, Allow: access.Transfer},
		{Zone: zone, Key: record.MustName("good."), Allow: access.Transfer},
		{Zone: zone, Key: record.MustName("covert."), TLS: true, Allow: access.Transfer},
		{Zone: zone, Key: record.MustName("updates."), Allow: access.Update | access.Notify | access.Query},
	} {
		_, _, err := editor.AddRule(context.Background(), r)
		require.NoError(tb, err)
	}

	o.View = func() store.Reader { return s.store.View() }
	o.Access = access.NewCache(sealed)
	s.Server = New(o)
	tb.Cleanup(s.Close)
	return s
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
	require.NoError(tb, err)
	return b
}

func transportFor(tcp bool) access.Transport {
	if tcp {
		return access.TCP
	}
	return access.UDP
}

// query sends a query and returns the records of all messages of the response, and its code.
func (s *testServer) query(m *dns.Msg, from netip.AddrPort, tcp bool) (rrs []dns.RR, rcode, messages int) {
	s.tb.Helper()
	err := s.Handle(pack(s.tb, m), from, transportFor(tcp), func(msg []byte) error {
		r := new(dns.Msg)
		require.NoError(s.tb, r.Unpack(msg))
		require.True(s.tb, r.Response)
		require.Equal(s.tb, m.Id, r.Id)
		require.Empty(s.tb, r.Ns)
		require.Equal(s.tb, messages == 0, len(r.Question) == 1, "only the first message has the question")
		if r.Rcode == 0 {
			require.True(s.tb, r.Authoritative)
		}

		rrs = append(rrs, r.Answer...)
		rcode = r.Rcode
		messages++
		return nil
	})
	require.NoError(s.tb, err)

	return rrs, rcode, messages
}

// axfr returns the records of a full transfer to an authorized client.
func (s *testServer) axfr() []dns.RR {
	s.tb.Helper()
	rrs, _, _ := s.query(newQuery(dns.TypeAXFR, 0), localAddr, true)
	return rrs
}

// ixfr returns the records of the response to an authorized client that has this serial.
func (s *testServer) ixfr(serial uint32, tcp bool) []dns.RR {
	s.tb.Helper()
	rrs, rcode, _ := s.query(newQuery(dns.TypeIXFR, serial), localAddr, tcp)
	require.Equal(s.tb, dns.RcodeSuccess, rcode)
	return rrs
}

// onlyReply returns a response that consists of one message, and its size.
func (s *testServer) onlyReply(query []byte, from netip.AddrPort, by access.Transport) (reply *dns.Msg, size int) {
	s.tb.Helper()
	var messages [][]byte
	err := s.Handle(query, from, by, func(msg []byte) error {
		messages = append(messages, slices.Clone(msg))
		return nil
	})
	require.NoError(s.tb, err)
	require.Len(s.tb, messages, 1)

	reply = new(dns.Msg)
	require.NoError(s.tb, reply.Unpack(messages[0]))
	return reply, len(messages[0])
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
	s := newTestServer(t, Options{}, zoneText)

	rrs, _, messages := s.query(newQuery(dns.TypeAXFR, 0), localAddr, true)

	got := texts(rrs)
	require.Equal(t, 1, messages)
	require.Equal(t, got[len(got)-1], got[0])
	require.Equal(t, dns.TypeSOA, rrs[0].Header().Rrtype)

	v := s.store.View()
	defer v.Close()
	want := strings.Split(strings.TrimSpace(storetest.Spaces(storetest.Dump(v, "example.org."))), "\n")
	for i := range want {
		want[i] = strings.Join(strings.Fields(want[i]), " ")
	}
	assert.ElementsMatch(t, want, got[:len(got)-1])
}

// A transfer with many signed messages is consistent even if the zone changes after each of them.
func TestAXFRWhileTheZoneChanges(t *testing.T) {
	var text strings.Builder
	text.WriteString(zoneText)
	for i := range 5000 {
		fmt.Fprintf(&text, "h%d.sub%d A 10.0.%d.%d\n", i, i%7, i/256, i%256)
	}
	s := newTestServer(t, Options{Rate: -1}, text.String())

	m := newQuery(dns.TypeAXFR, 0)
	msg, asked := tsig.SignRequest(pack(t, m),
		&tsig.Key{Name: record.MustName("good."), Algorithm: tsig.SHA256, MinMAC: 32, Secret: secret}, time.Now())
	var rrs []dns.RR
	messages := 0

	err := s.Handle(msg, remoteAddr, access.TCP, func(msg []byte) error {
		assert.LessOrEqual(t, len(msg), messageSize+256)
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

		s.store.Must(storetest.Add(t, fmt.Sprintf("new%d.example.org. 60 A 192.0.2.99", messages))...)
		host := 4999 - messages
		s.store.Must(storetest.Remove(t, fmt.Sprintf("h%d.sub%d.example.org. 300 A 10.0.%d.%d", host, host%7, host/256, host%256))...)
		return nil
	})
	require.NoError(t, err)
	require.True(t, asked.AllVerified())
	assert.GreaterOrEqual(t, messages, 5)
	assert.Len(t, rrs, 5000+13+1)

	for _, r := range rrs {
		require.NotContains(t, r.Header().Name, "new", "the record belongs to another serial")
		if r.Header().Rrtype == dns.TypeSOA {
			require.EqualValues(t, 100, r.(*dns.SOA).Serial, "%v belongs to another serial", r)
		}
	}
}

// history makes random changes and returns the zone content for each serial.
func history(t *testing.T, s *testServer, n int) map[uint32][]string {
	t.Helper()
	at := map[uint32][]string{}
	rnd := rand.New(rand.NewPCG(1, 2))
	note := func() {
		rrs := s.axfr()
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

		s.store.Apply(record.Change{Ops: []record.Op{op}}) // removing missing records is refused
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

		isDeletion := soa%2 == 1
		require.Equal(t, isDeletion, zone[s], "%s: deleted records must exist, and added ones must not", s)
		zone[s] = !isDeletion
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

// nsec3Chain returns the ops that add two NSEC3 records.
func nsec3Chain(t *testing.T, parameters string) (ops []record.Op) {
	for _, name := range []string{"0p9mhaveqvm6t7vbl5lop2u3t2rp3tom", "2t7b4g4vsa5smi47k61mv5bv1a22bojr"} {
		ops = append(ops, storetest.Add(t, name+".example.org. 300 NSEC3 "+parameters+" 2t7b4g4vsa5smi47k61mv5bv1a22bojr A")...)
	}
	return ops
}

// removalOf returns the op that removes the RRset to which op adds a record.
func removalOf(op record.Op) record.Op {
	op.Kind = record.OpRemoveRRset
	op.Data = nil
	return op
}

// RFC 1995 section 5: the whole zone is sent if the increment is longer, or if the complete NSEC or
// NSEC3 chain changes. Over UDP only the SOA is sent, so that the client uses TCP.
func TestIXFRFallsBackToWholeZone(t *testing.T) {
	chain := nsec3Chain(t, "1 0 0 -")
	tests := []struct {
		rule          string
		before, after []record.Op
		whole         bool
	}{
		{rule: "shorter change", before: nil, after: storetest.Add(t, "a.example.org. 60 A 192.0.2.1")},
		{
			rule:   "NSEC3 begins",
			before: nil,
			after:  append(nsec3Chain(t, "1 0 0 -"), storetest.Add(t, "example.org. 0 NSEC3PARAM 1 0 0 -")...),
			whole:  true,
		},
		{rule: "new NSEC3 record", before: chain[:1], after: chain[1:]},
		{
			rule:   "new salt",
			before: storetest.Add(t, "example.org. 0 NSEC3PARAM 1 0 0 -"),
			after: append([]record.Op{removalOf(storetest.Add(t, "example.org. 0 NSEC3PARAM 1 0 0 -")[0])},
				storetest.Add(t, "example.org. 0 NSEC3PARAM 1 0 0 ab")...),
			whole: true,
		},
		{rule: "NSEC enabled", before: nil, after: storetest.Add(t, "example.org. 300 NSEC a.example.org. SOA"), whole: true},
		{
			rule:   "NSEC disabled",
			before: storetest.Add(t, "example.org. 300 NSEC a.example.org. SOA"),
			after:  []record.Op{removalOf(storetest.Add(t, "example.org. 300 NSEC a.example.org. SOA")[0])},
			whole:  true,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := newTestServer(t, Options{}, zoneText+textRecords(20))
			serial := uint32(100)
			if tt.before != nil {
				serial = s.store.Must(tt.before...).Zones[0].Serial
			}
			s.store.Must(tt.after...)

			overTCP := s.ixfr(serial, true)
			overUDP, _, _ := s.query(newQuery(dns.TypeIXFR, serial).SetEdns0(1232, false), localAddr, false)

			if tt.whole {
				assert.Equal(t, texts(s.axfr()), texts(overTCP))
				assert.Len(t, overUDP, 1)
			} else {
				assert.Equal(t, dns.TypeSOA, overTCP[1].Header().Rrtype)
			}
		})
	}
}

// RFC 5155 section 6: opt-out replaces the whole chain.
func TestIXFRAfterOptOutDependsOnTheSizeOfTheZone(t *testing.T) {
	chain := nsec3Chain(t, "1 0 0 -")
	for n, whole := range map[int]bool{0: true, 20: false} {
		s := newTestServer(t, Options{}, zoneText+textRecords(n))
		serial := s.store.Must(chain...).Zones[0].Serial
		s.store.Must(append([]record.Op{removalOf(chain[0]), removalOf(chain[1])}, nsec3Chain(t, "1 1 0 -")...)...)

		isWhole := s.ixfr(serial, true)[1].Header().Rrtype != dns.TypeSOA

		assert.Equal(t, whole, isWhole, "zone with %d other records", n)
	}
}

func TestIXFRLongerThanTheZoneIsTheWholeZone(t *testing.T) {
	s := newTestServer(t, Options{}, zoneText+textRecords(20))
	for i := range 20 { // replace all of them
		s.store.Must(storetest.Add(t, fmt.Sprintf("text%d.example.org. 300 TXT %s", i, strings.Repeat("u", 230)))...)
		s.store.Must(storetest.Remove(t, fmt.Sprintf("text%d.example.org. 300 TXT %s", i, strings.Repeat("t", 230)))...)
	}

	assert.Equal(t, texts(s.axfr()), texts(s.ixfr(100, true)))
}

// RFC 1995: the increment from any serial of the journal results in the current zone, over TCP and
// UDP, and is not longer than necessary.
func TestIXFR(t *testing.T) {
	s := newTestServer(t, Options{}, zoneText+textRecords(100))
	at := history(t, s, 60)
	newest := slices.Max(slices.Collect(maps.Keys(at)))

	for serial, zone := range at {
		for _, tcp := range []bool{true, false} {
			m := newQuery(dns.TypeIXFR, serial)
			m.SetEdns0(1232, false)
			rrs, _, n := s.query(m, localAddr, tcp)
			if serial == newest {
				require.Len(t, rrs, 1, "current serial")
				assert.Equal(t, newest, rrs[0].(*dns.SOA).Serial)
				continue
			}

			require.Equal(t, 1, n)
			require.Equal(t, newest, rrs[0].(*dns.SOA).Serial)
			require.Equal(t, serial, rrs[1].(*dns.SOA).Serial)
			require.Equal(t, newest, rrs[len(rrs)-1].(*dns.SOA).Serial)
			assert.Equal(t, at[newest], applyIXFR(t, zone, rrs), "from %d", serial)

			// a combined difference has at most 8 records for each of the 6 names
			assert.LessOrEqual(t, len(rrs), 60, "from %d", serial)
		}
	}
}

// A journal that is too long to be combined is sent difference by difference, with the same result.
// Over UDP only the SOA is sent.
func TestIXFRWithLongJournal(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}
	s := newTestServer(t, Options{Rate: -1}, zoneText+textRecords(5*maxCondenseBytes/2/250))
	bounds := record.JournalBounds{Count: 10_000, Bytes: 4 * maxCondenseBytes}.Append(nil)
	s.store.Must(record.SetZoneSettingOp(record.MustName("example.org."), record.ZoneJournal, bounds))

	before := s.axfr()
	have := texts(before[:len(before)-1])
	var lines [2][]string
	for i := range 64 {
		lines[i%2] = append(lines[i%2], fmt.Sprintf(`long.example.org. 60 TXT "%d%s"`, i, strings.Repeat("x", 240)))
	}
	changes := 0

	for size := 0; size <= maxCondenseBytes; size += 32 * 240 {
		s.store.Must(storetest.Add(t, lines[changes%2]...)...)
		if changes > 0 {
			s.store.Must(storetest.Remove(t, lines[(changes+1)%2]...)...)
		}
		changes++
	}

	after := s.axfr()
	want := texts(after[:len(after)-1])
	slices.Sort(want)
	rrs := s.ixfr(100, true)
	assert.GreaterOrEqual(t, len(rrs), changes*32)
	assert.Equal(t, want, applyIXFR(t, have, rrs))
	assert.Len(t, s.ixfr(100, false), 1, "over UDP")
}

// The rate of log lines about refused queries is limited.
func TestRefusalsDoNotFillTheLog(t *testing.T) {
	var lines strings.Builder
	now := time.Unix(1_700_000_000, 0)
	s := newTestServer(t, Options{Log: slog.New(slog.NewTextHandler(&lines, nil)), Now: func() time.Time { return now }}, zoneText)

	for range 3 {
		for range 50 {
			_, code, _ := s.query(newQuery(dns.TypeIXFR, 100), remoteAddr, false)
			require.Equal(t, dns.RcodeRefused, code)
		}
		now = now.Add(time.Second)
	}

	assert.Equal(t, 3, strings.Count(lines.String(), "transfer refused"))
	assert.EqualValues(t, 150, s.Stats().Refused)
}

// RFC 1035 section 4.2.1: UDP responses never exceed the client's maximum size, even if the SOA is
// too long.
func TestIXFROverUDPFits(t *testing.T) {
	label := strings.Repeat("n", 60)
	apex := strings.Repeat("a."+label+".", 3) + "org."
	server := strings.Repeat(label+".", 4)
	admin := strings.Repeat(strings.Repeat("h", 60)+".", 4)
	s := newTestServer(t, Options{}, fmt.Sprintf("$ORIGIN %s\n@ 300 SOA %s %s 100 1 1 1 1\n@ 300 NS %s\n", apex, server, admin, server))

	editor := &access.Editor{
		View: func() access.View { return s.store.View() },
		Propose: func(_ context.Context, c []record.Change) ([]record.Result, error) {
			return s.store.Apply(c...), nil
		},
	}

	_, _, err := editor.AddRule(t.Context(),
		access.Rule{Zone: record.MustName(apex), Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, Allow: access.Transfer})
	require.NoError(t, err)

	for _, size := range []uint16{0, 512, 700, 1232} {
		m := new(dns.Msg).SetIxfr(apex, 100, ".", ".")
		if size > 0 {
			m.SetEdns0(size, false)
		}

		reply, length := s.onlyReply(pack(t, m), localAddr, access.UDP)

		assert.LessOrEqual(t, length, max(512, int(size)))
		if size == 1232 {
			assert.False(t, reply.Truncated)
			assert.Len(t, reply.Answer, 1)
		} else {
			assert.True(t, reply.Truncated, "size %d", size)
			assert.Empty(t, reply.Answer, "size %d", size)
		}
	}
}

// RFC 1995 sections 2 and 4, RFC 1982: responses to IXFR queries without an increment.
func TestIXFRWithoutIncrements(t *testing.T) {
	tests := []struct {
		rule   string
		serial uint32
		tcp    bool
		whole  bool
	}{
		{rule: "RFC 1995 2: current serial", serial: 100, tcp: true},
		{rule: "RFC 1995 2: later serial", serial: 200, tcp: true},
		{rule: "RFC 1982 3.2: later serial before the wraparound", serial: 100 + 1<<31 - 1, tcp: true},
		{rule: "RFC 1982 3.2: earlier serial before the wraparound", serial: 1<<32 - 5, tcp: true, whole: true},
		{rule: "RFC 1995 4: serial not in the journal, over TCP", serial: 7, tcp: true, whole: true},
		{rule: "RFC 1995 2: serial not in the journal, over UDP", serial: 7},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := newTestServer(t, Options{}, zoneText+textRecords(20))

			rrs := s.ixfr(tt.serial, tt.tcp)

			if tt.whole {
				assert.Equal(t, texts(s.axfr()), texts(rrs))
			} else {
				assert.Len(t, rrs, 1)
			}
		})
	}
}

func TestLongIncrementNeedsTCP(t *testing.T) {
	s := newTestServer(t, Options{}, zoneText+textRecords(20))
	s.store.Must(storetest.Add(t, `many.example.org. 60 TXT "`+strings.Repeat("x", 200)+`"`)...)
	for i := range 8 {
		s.store.Must(storetest.Add(t, fmt.Sprintf(`many.example.org. 60 TXT "%d%s"`, i, strings.Repeat("x", 200)))...)
	}

	assert.Len(t, s.ixfr(100, false), 1, "over UDP")
	assert.Len(t, s.ixfr(100, true), 4+9, "over TCP")
}

// transferRequest is a combination for TestTransferAccess. The key "wrong." is "good." with a wrong secret.
type transferRequest struct {
	from      netip.AddrPort
	by        access.Transport
	qtype     uint16
	key, zone string
}

func (r transferRequest) pack(t *testing.T) []byte {
	m := newQuery(r.qtype, 1)
	m.Question[0].Name = r.zone
	if len(m.Ns) > 0 {
		m.Ns[0].Header().Name = r.zone
	}

	switch r.key {
	case "":
		return pack(t, m)
	case "wrong.":
		return sign(t, m, "good.", secret[1:])
	default:
		return sign(t, m, r.key, secret)
	}
}

// wantRcode applies the rules of newTestServer.
func (r transferRequest) wantRcode() int {
	switch {
	case r.key == "unknown.", r.key == "wrong.":
		return dns.RcodeNotAuth
	case r.zone != "example.org." && r.key != "":
		return dns.RcodeNotAuth
	case r.zone != "example.org.":
		return dns.RcodeRefused
	case r.from == localAddr, r.key == "good.", r.key == "covert." && r.by.Encrypted():
		return dns.RcodeSuccess
	default:
		return dns.RcodeRefused
	}
}

// Only authorized transfers succeed, for all combinations of transport, operation and key.
func TestTransferAccess(t *testing.T) {
	s := newTestServer(t, Options{}, zoneText)
	for _, from := range []netip.AddrPort{localAddr, remoteAddr} {
		for _, by := range []access.Transport{access.UDP, access.TCP, access.TLS, access.QUIC} {
			for _, qtype := range []uint16{dns.TypeAXFR, dns.TypeIXFR} {
				for _, key := range []string{"", "good.", "other.", "updates.", "covert.", "unknown.", "wrong."} {
					for _, zone := range []string{"example.org.", "child.example.org.", "org.", "other.test."} {
						request := transferRequest{from: from, by: by, qtype: qtype, key: key, zone: zone}
						what := fmt.Sprintf("%s of %s from %v over %v with key %q", dns.TypeToString[qtype], zone, from, by, key)

						reply, _ := s.onlyReply(request.pack(t), from, by)

						assert.Equal(t, request.wantRcode(), reply.Rcode, what)
						assert.Equal(t, key != "", reply.IsTsig() != nil, "signature of the reply to %s", what)
						if reply.Rcode != dns.RcodeSuccess {
							assert.Empty(t, reply.Answer, what)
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
	s := newTestServer(t, Options{}, zoneText)
	for apex, want := range map[string]int{
		"example.org.":     dns.RcodeFormatError,
		"www.example.org.": dns.RcodeNotAuth,
		"example.net.":     dns.RcodeNotAuth,
	} {
		m := new(dns.Msg)
		m.SetQuestion(apex, dns.TypeIXFR)
		_, code, _ := s.query(m, localAddr, true)
		assert.Equal(t, want, code, apex)
	}
}

func sign(tb testing.TB, m *dns.Msg, name string, secret []byte) []byte {
	tb.Helper()
	m.SetTsig(name, dns.HmacSHA256, 300, time.Now().Unix())
	b, _, err := dns.TsigGenerate(m, base64.StdEncoding.EncodeToString(secret), "", false)
	require.NoError(tb, err)
	return b
}

// RFC 7314: the EXPIRE option contains the time until the zone expires.
func TestExpire(t *testing.T) {
	tests := []struct {
		name       string
		left, want uint32
	}{
		{name: "primary zone", want: 86400},
		{name: "secondary zone", left: 77, want: 77},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := newTestServer(t, Options{SecondsUntilExpiry: func(uint32) (uint32, bool) { return tt.left, tt.left > 0 }}, zoneText)
			m := newQuery(dns.TypeAXFR, 0)
			m.SetEdns0(1232, false)
			m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_EXPIRE{Code: dns.EDNS0EXPIRE, Empty: true})

			reply, _ := s.onlyReply(pack(t, m), localAddr, access.TCP)

			require.NotNil(t, reply.IsEdns0())
			require.Len(t, reply.IsEdns0().Option, 1)
			assert.Equal(t, tt.want, reply.IsEdns0().Option[0].(*dns.EDNS0_EXPIRE).Expire)
		})
	}
}

// A query beyond the limit gets SERVFAIL instead of waiting forever. The slot becomes free when a
// client disconnects or the server is closed.
func TestQuota(t *testing.T) {
	s := newTestServer(t, Options{Max: 2}, zoneText)
	stuck := make(chan struct{})
	release := make(chan struct{})
	goOn := sync.OnceFunc(func() { close(release) })
	defer goOn()

	request := pack(t, newQuery(dns.TypeAXFR, 0))
	var first sync.WaitGroup
	first.Go(func() {
		err := s.Handle(request, localAddr, access.TCP, func([]byte) error {
			close(stuck)
			<-release
			return errors.New("client disconnected")
		})
		assert.Error(t, err, "no error after the client disconnected")
	})

	<-stuck
	_, code, _ := s.query(newQuery(dns.TypeAXFR, 0), localAddr, true)
	assert.Equal(t, dns.RcodeServerFailure, code, "second transfer of a client with one slot")

	_, code, _ = s.query(newQuery(dns.TypeIXFR, 100), localAddr, true)
	assert.Equal(t, dns.RcodeSuccess, code, "a query that needs no slot was refused")

	goOn()
	first.Wait()
	_, code, _ = s.query(newQuery(dns.TypeAXFR, 0), localAddr, true)
	assert.Equal(t, dns.RcodeSuccess, code, "after the first transfer")

	s.Close()
	err := s.Handle(pack(t, newQuery(dns.TypeAXFR, 0)), localAddr, access.TCP, func([]byte) error { return nil })
	assert.Error(t, err, "transfer from a closed server")

	st := s.Stats()
	assert.Zero(t, st.Open)
	assert.EqualValues(t, 1, st.AXFR)
	assert.EqualValues(t, 1, st.Busy)
	assert.EqualValues(t, 1, st.Failed)
	assert.EqualValues(t, 1, st.Current)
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
			require.True(t, ok, "no slot although one is free")
			return release
		}

		releaseFirst := begin(key)
		releaseSecond := begin(key)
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
		_, ok := s.acquireSlot(key)
		assert.False(t, ok, "query beyond the waiting limit")
		assert.Zero(t, time.Since(start))

		begin(other)()
		time.Sleep(slotWait / 2)
		releaseFirst()
		assert.Equal(t, slotWait/2, <-waits, "first waiting query")
		assert.Equal(t, slotWait/2, <-waits, "second waiting query")

		releaseThird := begin(key)
		start = time.Now()
		_, ok = s.acquireSlot(key)
		assert.False(t, ok, "all slots in use")
		assert.Equal(t, slotWait, time.Since(start))

		releaseSecond()
		releaseThird()
		assert.Empty(t, s.clients)
		assert.Zero(t, s.Stats().Open)
	})
}

// Any query results in a valid response or none.
func FuzzHandle(f *testing.F) {
	s := newTestServer(f, Options{}, zoneText)
	for _, m := range []*dns.Msg{newQuery(dns.TypeAXFR, 0), newQuery(dns.TypeIXFR, 100), newQuery(dns.TypeIXFR, 7)} {
		f.Add(pack(f, m), true)
		f.Add(sign(f, m, "good.", secret), false)
	}

	f.Fuzz(func(t *testing.T, msg []byte, tcp bool) {
		before := s.Stats().Failed
		_ = s.Handle(msg, localAddr, transportFor(tcp), func(reply []byte) error {
			require.NoError(t, new(dns.Msg).Unpack(reply), "%x: invalid response %x", msg, reply)
			return nil
		})
		require.Equal(t, before, s.Stats().Failed, "%x failed", msg)
	})
}

// A signed query gets all changes confirmed before it, on any node, even if this node lacks the
// zone.
func TestSignedTransferIncludesNewZone(t *testing.T) {
	var s *testServer
	caught := 0
	s = newTestServer(t, Options{CatchUp: func() {
		caught++
		if caught == 1 {
			s.store.LoadText("$ORIGIN example.org.\n@ 300 SOA a b 1 2 3 4 5\n@ 300 NS a\n")
		}
	}}, "$ORIGIN other.test.\n@ 300 SOA a b 1 2 3 4 5\n@ 300 NS a\n")

	unsigned, _ := s.onlyReply(pack(t, newQuery(dns.TypeAXFR, 0)), localAddr, access.TCP)
	assert.Equal(t, dns.RcodeNotAuth, unsigned.Rcode)

	unknownKey, _ := s.onlyReply(sign(t, newQuery(dns.TypeAXFR, 0), "nobody.", secret), localAddr, access.TCP)
	assert.Equal(t, dns.RcodeNotAuth, unknownKey.Rcode)
	assert.Zero(t, caught, "the node has caught up for an unauthenticated client")

	signed, _ := s.onlyReply(sign(t, newQuery(dns.TypeAXFR, 0), "good.", secret), localAddr, access.TCP)
	assert.Equal(t, dns.RcodeSuccess, signed.Rcode)
	assert.Positive(t, caught)
}

// New limits apply to later queries; running transfers continue.
func TestNewLimitsApplyToLaterQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Max: 1, Rate: -1})
		defer s.Close()

		requester := access.Client{Key: record.MustName("a.")}
		first, ok := s.acquireSlot(requester)
		_, more := s.acquireSlot(access.Client{Key: record.MustName("b.")})
		require.True(t, ok)
		require.False(t, more, "a second transfer with one slot")

		s.SetLimits(2, 1000)
		second, ok := s.acquireSlot(access.Client{Key: record.MustName("b.")})
		require.True(t, ok, "a second transfer with two slots")
		require.Equal(t, 2, s.Stats().Open)
		require.EqualValues(t, 1000, s.pacer.rate.Load())

		first()
		second()
		assert.Zero(t, s.Stats().Open)
	})
}
