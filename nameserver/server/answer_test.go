package server

import (
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/internal/prefixes"
	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store/record"
)

// goldenZones returns the zones and questions of some golden files.
func goldenZones(tb testing.TB, files ...string) (zones *lookuptest.Zones, questions []string) {
	tb.Helper()
	zones = lookuptest.New()
	for _, file := range files {
		for _, f := range readArchive(tb, filepath.Join("testdata", file+".txtar")).files {
			if name, ok := strings.CutSuffix(f.name, ".zone"); ok {
				require.NoError(tb, zones.Add(name, f.data))
				continue
			}

			for line := range strings.Lines(f.data) {
				if q, ok := strings.CutPrefix(line, "? "); ok {
					questions = append(questions, strings.TrimSpace(q))
				}
			}
		}
	}

	return zones, questions
}

// allocationsPerAnswer returns the number of allocations that a worker needs to answer a packet.
func allocationsPerAnswer(s *Server, w *scratch, packet []byte, from string, transport Transport) float64 {
	addr := netip.MustParseAddr(from)
	return testing.AllocsPerRun(50, func() { s.responder.answer(w, packet, addr, transport) })
}

// TestAnswersDoNotAllocate answers every golden question from the memory of a store, with and
// without a subscriber.
func TestAnswersDoNotAllocate(t *testing.T) {
	for _, file := range []string{"basic", "nested", "dname", "lenient", "nsec", "nsec3", "optout"} {
		t.Run(file, func(t *testing.T) {
			_, questions := goldenZones(t, file)
			memory, _ := storeViews(t, readArchive(t, filepath.Join("testdata", file+".txtar")))
			s := testServer(t, memory)
			s.responder.updatePolicy(func(p *policy) { p.stale.Expire = true }) // so that the SOA is read
			s.SetStale(time.Hour)
			w := s.responder.newWorkerScratch()

			assertNoAllocations := func(t *testing.T) {
				for _, q := range questions {
					m, transport := parseQuestion(t, q)
					if m.IsEdns0() == nil {
						m.SetEdns0(1232, false)
					}
					addOptions(m, &dns.EDNS0_LOCAL{Code: message.OptionVersion})

					assert.Zero(t, allocationsPerAnswer(s, w, packed(t, m), "192.0.2.1", transport), q)
				}
			}

			t.Run("without a subscriber", assertNoAllocations)

			defer s.Tap(tap.Options{}).Close()
			t.Run("with a subscriber", assertNoAllocations)
		})
	}
}

// TestCookiesAndRateLimitDoNotAllocate covers valid, invalid and missing cookies, below and above the rate
// limit, from addresses of both families.
func TestCookiesAndRateLimitDoNotAllocate(t *testing.T) {
	s := rateServer(t, RateLimit{Rate: 30, Slip: 2, Exempt: cidrs("127.0.0.0/8")})
	s.responder.updatePolicy(func(p *policy) { p.access = prefixes.FromLists(nil, cidrs("203.0.113.0/24"), true) })
	s.SetCookieSecrets(CookieSecrets{Previous: secret(t, secretOld), Current: secret(t, secretA), Next: secret(t, secretNew)})
	w := s.responder.newWorkerScratch()
	names := []string{
		"www.example.org.", "a.wild.example.org.", "nothere.example.org.", "x.sub.example.org.", "x.old.example.org.", "example.net.",
	}

	for _, from := range []string{"192.0.2.1", "2001:db8::1", "127.0.0.1", "203.0.113.1"} {
		valid := cookieOf(askFrom(t, s, cookieQuery(clientCookie), from, UDP))
		queries := map[string]*dns.Msg{
			"no cookie":      cookieQuery(),
			"client cookie":  cookieQuery(clientCookie),
			"invalid cookie": cookieQuery(valid[:46] + "00"),
			"valid cookie":   cookieQuery(valid),
		}

		for _, name := range names {
			for kind, m := range queries {
				m.Question[0].Name = name
				assert.Zero(t, allocationsPerAnswer(s, w, packed(t, m), from, UDP), "UDP, %s: %s from %s", kind, name, from)
				assert.Zero(t, allocationsPerAnswer(s, w, packed(t, m), from, TCP), "TCP, %s: %s from %s", kind, name, from)
			}
		}
	}

	stats := s.Stats()
	assert.NotZero(t, stats.Slipped, "slipped replies")
	assert.NotZero(t, stats.Dropped["rate"], "dropped replies")
	assert.NotZero(t, stats.Cookies, "valid cookies")
}

// Access rules are checked for every query, whether they concern its zone or not.
func TestAccessRulesDoNotAllocate(t *testing.T) {
	_, questions := goldenZones(t, "nested")
	memory, _ := storeViews(t, readArchive(t, filepath.Join("testdata", "nested.txtar")))
	s := testServer(t, memory)

	rules := withKeys(t,
		access.Rule{Zone: record.MustName("child.example."), Prefixes: cidrs("192.0.2.0/24", "2001:db8::/32"), Allow: access.Query},
		access.Rule{Zone: record.MustName("elsewhere.test."), Key: record.MustName("good."), Allow: access.Query})
	restrictions := rules().QueryRestrictions(nil)
	s.options.QueryRestrictions = func(View) *access.QueryRestrictions { return restrictions }
	s.SetExpiredZones(map[uint32]struct{}{1 << 20: {}})
	w := s.responder.newWorkerScratch()

	hidden := 0
	for _, q := range questions {
		m, transport := parseQuestion(t, q)
		for _, from := range []string{"192.0.2.1", "198.51.100.1", "2001:db8::1"} {
			assert.Zero(t, allocationsPerAnswer(s, w, packed(t, m), from, transport), "%s from %s", q, from)
			if w.clientReader.hidden {
				hidden++
			}
		}
	}

	assert.NotZero(t, hidden, "no zone was hidden")
}

// No input causes a panic or a reply to a reply. Every reply is a valid DNS message with the right
// ID and size.
func FuzzHandle(f *testing.F) {
	zones, questions := goldenZones(f, "basic", "nested", "nsec3")
	for _, q := range questions {
		m, _ := parseQuestion(f, q)
		if p, err := m.Pack(); err == nil {
			f.Add(p)
		}
	}

	for _, cookie := range []string{"0102030405060708", "0102030405060708010000005cf79f111f8130c3eee29480"} {
		m := cookieQuery(cookie)
		m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_TCP_KEEPALIVE{Code: dns.EDNS0TCPKEEPALIVE})
		if p, err := m.Pack(); err == nil {
			f.Add(p)
		}
		m.Question = nil
		if p, err := m.Pack(); err == nil {
			f.Add(p)
		}
	}

	s := testServer(f, fixed(zones))
	s.SetCookieSecrets(CookieSecrets{Current: secret(f, secretA)})
	w := s.responder.newWorkerScratch()
	f.Fuzz(func(t *testing.T, p []byte) {
		if r := s.responder.answer(w, p, netip.AddrFrom4([4]byte{192, 0, 2, 1}), TCP); r != nil {
			require.NoError(t, new(dns.Msg).Unpack(r))
		}

		for _, transport := range []Transport{UDP, TCP} {
			reply := s.Handle(p, nil, transport)
			require.Zero(t, s.Stats().Panics, "the handler panicked")
			if reply == nil {
				if len(p) >= message.HeaderSize {
					require.NotZero(t, p[2]&0x80, "a query got no reply")
				}
				continue
			}

			require.Zero(t, p[2]&0x80, "a reply got a reply")
			require.NotZero(t, reply[2]&0x80, "QR bit of the reply")
			if transport == UDP {
				require.LessOrEqual(t, len(reply), DefaultMaxUDP)
			}

			var m dns.Msg
			require.NoError(t, m.Unpack(reply))
			require.Equal(t, p[:2], reply[:2], "ID")
		}
	})
}

// benchmarkKinds contains a question for each kind of answer.
var benchmarkKinds = []struct{ kind, question string }{
	{kind: "positive", question: "www.example.org. A"},
	{kind: "cname", question: "alias.example.org. A"},
	{kind: "wildcard", question: "x.wild.example.org. A"},
	{kind: "referral", question: "www.sub.example.org. A"},
	{kind: "nodata", question: "www.example.org. AAAA"},
	{kind: "nxdomain", question: "nothere.example.org. A"},
	{kind: "edns", question: "www.example.org. A +size=1232"},
	{kind: "dnssec", question: "www.signed.test. A +do"},
	{kind: "nxdomain-nsec", question: "nothere.signed.test. A +do"},
	{kind: "dname", question: "www.old.example. A"},
	{kind: "refused", question: "www.example.net. A"},
}

func BenchmarkAnswer(b *testing.B) {
	zones, _ := goldenZones(b, "basic", "nsec", "dname")
	s := testServer(b, fixed(zones))
	w := s.responder.newWorkerScratch()
	for _, bm := range benchmarkKinds {
		b.Run("kind="+bm.kind, func(b *testing.B) {
			m, transport := parseQuestion(b, bm.question)
			p := packed(b, m)

			b.ReportAllocs()
			for b.Loop() {
				s.responder.answer(w, p, netip.Addr{}, transport)
			}
		})
	}
}

// BenchmarkAnswerDefended is BenchmarkAnswer with an access list and a rate limit, from changing
// prefixes, without a cookie, with a client cookie and with a valid one.
func BenchmarkAnswerDefended(b *testing.B) {
	zones, _ := goldenZones(b, "basic", "nsec", "dname")
	s, err := New(Options{
		View:      fixed(zones),
		Deny:      cidrs("203.0.113.0/24"),
		RateLimit: RateLimit{Rate: 200, Slip: 2, Exempt: cidrs("127.0.0.0/8", "::1/128")},
	})
	require.NoError(b, err)

	s.SetCookieSecrets(CookieSecrets{Previous: secret(b, secretOld), Current: secret(b, secretA), Next: secret(b, secretNew)})
	w := s.responder.newWorkerScratch()
	good := cookieOf(askFrom(b, s, cookieQuery("0102030405060708"), "10.0.0.1", UDP))
	for _, bm := range benchmarkKinds {
		for _, cookie := range []struct{ kind, cookie string }{
			{kind: "none", cookie: ""}, {kind: "first", cookie: good[:16]}, {kind: "good", cookie: good},
		} {
			b.Run("kind="+bm.kind+"/cookie="+cookie.kind, func(b *testing.B) {
				m, transport := parseQuestion(b, bm.question)
				if cookie.cookie != "" {
					if m.IsEdns0() == nil {
						m.SetEdns0(1232, false)
					}
					m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_COOKIE{Code: dns.EDNS0COOKIE, Cookie: cookie.cookie})
				}

				p := packed(b, m)
				i := uint32(0)
				b.ReportAllocs()

				for b.Loop() {
					from := netip.AddrFrom4([4]byte{10, 0, 0, 1})
					if cookie.kind != "good" {
						i++
						from = netip.AddrFrom4([4]byte{10, byte(i >> 8), byte(i), 1})
						if i&0xffff == 0 {
							s.responder.clock.microseconds.Add(second)
						}
					}

					s.responder.answer(w, p, from, transport)
				}
			})
		}
	}
}

// damagedView is a View that detects corrupt data while it is read.
type damagedView struct{ View }

func (damagedView) Damaged() bool { return true }

// A name that is missing because of corrupt data must not be denied authoritatively.
func TestDamagedViewIsRefused(t *testing.T) {
	memory, _ := storeViews(t, readArchive(t, filepath.Join("testdata", "basic.txtar")))
	s := testServer(t, func() View { return damagedView{memory()} })

	r := askFrom(t, s, addressQuery("nothing.example.org."), "192.0.2.1", UDP)

	assert.Equal(t, dns.RcodeRefused, r.Rcode)
	assert.False(t, r.Authoritative)
}
