package nameserver

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
)

// second is a second in units of the limiter's clock.
const second = uint64(time.Second / time.Microsecond)

// rateServer returns a server with two zones that produce all kinds of answers.
func rateServer(t testing.TB, limit RateLimit) *Server {
	t.Helper()
	zones := lookuptest.New()
	for apex, text := range map[string]string{
		"example.org": "@ SOA ns h 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\nwww A 192.0.2.2\nmail A 192.0.2.3\n*.wild A 192.0.2.4\n" +
			"old DNAME example.net.\nsub NS ns.sub\nns.sub A 192.0.2.5\nother NS ns.sub\nalias CNAME a.wild\n",
		"example.com": "@ SOA ns.example.org. h 1 2 3 4 5\n@ NS ns.example.org.\n",
	} {
		if err := zones.Add(apex, text); err != nil {
			t.Fatal(err)
		}
	}
	s, err := New(Options{View: func() View { return zones }, RateLimit: limit, Identity: "0"})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestRateLimitKinds(t *testing.T) {
	const v4, v6 = "192.0.2.1", "2001:db8:0:1200::1"
	for _, tt := range []struct {
		rule           string
		first, from    string
		second, fromTo string
		shared         bool
	}{
		{"one name", "www.example.org.", v4, "www.example.org.", v4, true},
		{"one name, in any case", "www.example.org.", v4, "wWw.EXAMPLE.org.", v4, true},
		{"two names", "www.example.org.", v4, "mail.example.org.", v4, false},
		{"one /24", "www.example.org.", v4, "www.example.org.", "192.0.2.255", true},
		{"two /24", "www.example.org.", v4, "www.example.org.", "192.0.3.1", false},
		{"one /56", "www.example.org.", v6, "www.example.org.", "2001:db8:0:12ff:ffff::", true},
		{"two /56", "www.example.org.", v6, "www.example.org.", "2001:db8:0:1300::1", false},
		{"one wildcard", "a.wild.example.org.", v4, "b.c.WILD.example.org.", v4, true},
		{"a wildcard and another name", "a.wild.example.org.", v4, "www.example.org.", v4, false},
		{"one DNAME", "a.old.example.org.", v4, "b.old.example.org.", v4, true},
		{"an alias and its target", "alias.example.org.", v4, "b.wild.example.org.", v4, false},
		{"NXDOMAIN of one zone", "a.example.org.", v4, "b.example.org.", v4, true},
		{"NXDOMAIN and NODATA", "a.example.org.", v4, "wild.example.org.", v4, true},
		{"NXDOMAIN of two zones", "a.example.org.", v4, "a.example.com.", v4, false},
		{"NXDOMAIN and an answer", "a.example.org.", v4, "www.example.org.", v4, false},
		{"one delegation", "a.sub.example.org.", v4, "b.SUB.example.org.", v4, true},
		{"two delegations", "a.sub.example.org.", v4, "a.other.example.org.", v4, false},
		{"errors", "example.net.", v4, "example.info.", v4, true},
		{"an error and NXDOMAIN", "example.net.", v4, "a.example.org.", v4, false},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := rateServer(t, RateLimit{Rate: 5})
			for range 5 {
				if askFrom(t, s, addressQuery(tt.first), tt.from, UDP) == nil {
					t.Fatal("limited below the limit")
				}
			}
			if askFrom(t, s, addressQuery(tt.first), tt.from, UDP) != nil {
				t.Error("not limited above the limit")
			}
			if limited := askFrom(t, s, addressQuery(tt.second), tt.fromTo, UDP) == nil; limited != tt.shared {
				t.Errorf("limited together: %v", limited)
			}
			if askFrom(t, s, addressQuery(tt.first), tt.from, TCP) == nil {
				t.Error("limited over TCP")
			}
			want := uint64(1)
			if tt.shared {
				want++
			}
			if st := s.Stats(); st.Dropped["rate"] != want || st.Slipped != 0 {
				t.Errorf("counted %v, slipped %d", st.Dropped, st.Slipped)
			}
			s.responder.clock.microseconds.Add(second)
			if askFrom(t, s, addressQuery(tt.first), tt.from, UDP) == nil {
				t.Error("still limited after a second")
			}
		})
	}
}

func TestRateLimitSlip(t *testing.T) {
	const n = 4000
	slipped := func(limit RateLimit, m *dns.Msg) (replies int, last *dns.Msg) {
		s := rateServer(t, limit)
		s.SetCookieSecrets(CookieSecrets{Current: secret(t, secretA)})
		askFrom(t, s, m, "192.0.2.1", UDP)
		for range n {
			if r := askFrom(t, s, m, "192.0.2.1", UDP); r != nil {
				replies = replies + 1
				last = r
			}
		}
		if st := s.Stats(); st.Slipped != uint64(replies) && last.Rcode != dns.RcodeRefused || st.Dropped["rate"] != uint64(n-replies) {
			t.Errorf("%d replies, counted %+v", replies, st)
		}
		return replies, last
	}
	for _, tt := range []struct {
		slip, least,
		most int
	}{{0, 0, 0}, {1, n, n}, {2, n/2 - n/10, n/2 + n/10}, {10, n/10 - n/20, n/10 + n/20}} {
		replies, last := slipped(RateLimit{Rate: 1, Slip: tt.slip}, addressQuery("www.example.org."))
		if replies < tt.least || replies > tt.most {
			t.Errorf("slip %d: %d replies of %d", tt.slip, replies, n)
		}
		if last != nil && (!last.Truncated || last.Rcode != dns.RcodeSuccess || len(last.Answer)+len(last.Ns) > 0) {
			t.Errorf("slip %d: %v", tt.slip, last)
		}
	}
	_, r := slipped(RateLimit{Rate: 1, Slip: 1}, cookieQuery("0102030405060708"))
	if r.IsEdns0().ExtendedRcode()|r.Rcode != dns.RcodeBadCookie || len(cookieOf(r)) != 48 || r.Truncated {
		t.Errorf("RFC 7873 5.2.3: a client with cookies: %v", r)
	}
	if _, r := slipped(RateLimit{Rate: 1, Slip: 1}, addressQuery("example.net.")); r.Rcode != dns.RcodeRefused || r.Truncated {
		t.Errorf("an error must be sent unchanged: %v", r)
	}
	chaos := addressQuery("id.server.")
	chaos.Question[0].Qtype = dns.TypeTXT
	chaos.Question[0].Qclass = dns.ClassCHAOS
	if _, r := slipped(RateLimit{Rate: 1, Slip: 1}, chaos); !r.Truncated || len(r.Answer) > 0 {
		t.Errorf("CHAOS: %v", r)
	}
}

func TestRateLimitExempts(t *testing.T) {
	s := rateServer(t, RateLimit{Rate: 1, Exempt: cidrs("127.0.0.0/8", "::1/128")})
	s.SetCookieSecrets(CookieSecrets{Current: secret(t, secretA)})
	good := cookieQuery(cookieOf(askFrom(t, s, cookieQuery("0102030405060708"), "192.0.2.1", UDP)))
	for range 10 {
		for _, from := range []string{"127.0.0.1", "127.9.0.1", "::1"} {
			if askFrom(t, s, addressQuery("www.example.org."), from, UDP) == nil {
				t.Fatalf("%s was limited", from)
			}
		}
		if r := askFrom(t, s, good, "192.0.2.1", UDP); r == nil || len(r.Answer) != 1 {
			t.Fatal("RFC 7873 5.2.4: limited with a valid cookie")
		}
	}
	askFrom(t, s, good, "192.0.2.2", UDP)
	if askFrom(t, s, good, "192.0.2.2", UDP) != nil {
		t.Error("not limited with the cookie of another address")
	}
}

func TestRateLimitOptions(t *testing.T) {
	for _, limit := range []RateLimit{{Rate: -1}, {Rate: MaxRate + 1}, {Rate: 1, Slip: -1}, {Rate: 1, Exempt: []netip.Prefix{{}}}} {
		if _, err := New(Options{View: func() View { return nil }, RateLimit: limit}); err == nil {
			t.Errorf("%+v was accepted", limit)
		}
	}
}

// A flood from one prefix does not affect the answers to another. This tests only the rate limit;
// cmd/eidertest includes the sockets.
func TestFloodIsFair(t *testing.T) {
	for _, flood := range []string{"www.example.org.", "r%d.example.org.", "r%d.wild.example.org.", "r%d.sub.example.org.", "r%d.net."} {
		s := rateServer(t, RateLimit{Rate: 20, Slip: 2})
		answered := 0
		flooded := 0
		for i := range 10_000 {
			name := flood
			if name[0] == 'r' {
				name = fmt.Sprintf(flood, i)
			}
			if r := askFrom(t, s, addressQuery(name), "198.51.100.7", UDP); r != nil && !r.Truncated {
				flooded++
			}
			if i%1000 == 0 { // ten per second, during a flood a thousand times larger
				s.responder.clock.microseconds.Add(second / 10)
				if r := askFrom(t, s, addressQuery("www.example.org."), "192.0.2.1", UDP); r != nil && len(r.Answer) == 1 {
					answered++
				}
			}
		}
		if answered != 10 {
			t.Errorf("flood of %s: %d of 10 queries from another prefix were answered", flood, answered)
		}
		if limit := 10_000/2 + 500; (flooded > 41 && flood != "r%d.net.") || flooded > limit {
			t.Errorf("flood of %s: it got %d answers", flood, flooded)
		}
	}
}

func TestAccess(t *testing.T) {
	zones := exampleZones(t)
	s, err := New(Options{View: func() View { return zones }, Allow: cidrs("192.0.2.0/24", "2001:db8::/32"), Deny: cidrs("192.0.2.128/25")})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		from string
		want int
	}{
		{"192.0.2.1", dns.RcodeSuccess},
		{"192.0.2.129", dns.RcodeRefused},
		{"198.51.100.1", dns.RcodeRefused},
		{"2001:db8::1", dns.RcodeSuccess},
		{"2001:db9::1", dns.RcodeRefused},
	} {
		for _, transport := range []Transport{UDP, TCP} {
			r := askFrom(t, s, cookieQuery(), tt.from, transport)
			if r.Rcode != tt.want {
				t.Errorf("%s over %v: %v", tt.from, transport, r)
			}
			if got := extendedError(r); (got == dns.ExtendedErrorCodeProhibited) != (tt.want == dns.RcodeRefused) {
				t.Errorf("RFC 8914 4.19: %s: extended error %d", tt.from, got)
			}
			if r := askFrom(t, s, addressQuery("www.example.org."), tt.from, transport); r.Rcode != tt.want || r.IsEdns0() != nil {
				t.Errorf("without EDNS: %v", r)
			}
		}
	}
}

// extendedError returns the EDE code of a reply, or 0.
func extendedError(r *dns.Msg) uint16 {
	for _, o := range r.IsEdns0().Option {
		if e, ok := o.(*dns.EDNS0_EDE); ok {
			return e.InfoCode
		}
	}
	return 0
}
