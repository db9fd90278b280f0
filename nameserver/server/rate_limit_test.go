package server

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
		require.NoError(t, zones.Add(apex, text))
	}

	s, err := New(Options{View: func() View { return zones }, RateLimit: limit, Identity: "0"})
	require.NoError(t, err)
	return s
}

func TestRateLimitKinds(t *testing.T) {
	const v4, v6 = "192.0.2.1", "2001:db8:0:1200::1"
	tests := []struct {
		rule               string
		first, from        string
		second, secondFrom string
		shared             bool
	}{
		{rule: "one name", first: "www.example.org.", from: v4, second: "www.example.org.", secondFrom: v4, shared: true},
		{rule: "one name, in any case", first: "www.example.org.", from: v4, second: "wWw.EXAMPLE.org.", secondFrom: v4, shared: true},
		{rule: "two names", first: "www.example.org.", from: v4, second: "mail.example.org.", secondFrom: v4},
		{rule: "one /24", first: "www.example.org.", from: v4, second: "www.example.org.", secondFrom: "192.0.2.255", shared: true},
		{rule: "two /24", first: "www.example.org.", from: v4, second: "www.example.org.", secondFrom: "192.0.3.1"},
		{
			rule:       "one /56",
			first:      "www.example.org.",
			from:       v6,
			second:     "www.example.org.",
			secondFrom: "2001:db8:0:12ff:ffff::",
			shared:     true,
		},
		{rule: "two /56", first: "www.example.org.", from: v6, second: "www.example.org.", secondFrom: "2001:db8:0:1300::1"},
		{rule: "one wildcard", first: "a.wild.example.org.", from: v4, second: "b.c.WILD.example.org.", secondFrom: v4, shared: true},
		{rule: "a wildcard and another name", first: "a.wild.example.org.", from: v4, second: "www.example.org.", secondFrom: v4},
		{rule: "one DNAME", first: "a.old.example.org.", from: v4, second: "b.old.example.org.", secondFrom: v4, shared: true},
		{rule: "an alias and its target", first: "alias.example.org.", from: v4, second: "b.wild.example.org.", secondFrom: v4},
		{rule: "NXDOMAIN of one zone", first: "a.example.org.", from: v4, second: "b.example.org.", secondFrom: v4, shared: true},
		{rule: "NXDOMAIN and NODATA", first: "a.example.org.", from: v4, second: "wild.example.org.", secondFrom: v4, shared: true},
		{rule: "NXDOMAIN of two zones", first: "a.example.org.", from: v4, second: "a.example.com.", secondFrom: v4},
		{rule: "NXDOMAIN and an answer", first: "a.example.org.", from: v4, second: "www.example.org.", secondFrom: v4},
		{rule: "one delegation", first: "a.sub.example.org.", from: v4, second: "b.SUB.example.org.", secondFrom: v4, shared: true},
		{rule: "two delegations", first: "a.sub.example.org.", from: v4, second: "a.other.example.org.", secondFrom: v4},
		{rule: "errors", first: "example.net.", from: v4, second: "example.info.", secondFrom: v4, shared: true},
		{rule: "an error and NXDOMAIN", first: "example.net.", from: v4, second: "a.example.org.", secondFrom: v4},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := rateServer(t, RateLimit{Rate: 5})
			for range 5 {
				require.NotNil(t, askFrom(t, s, addressQuery(tt.first), tt.from, UDP), "limited below the limit")
			}

			assert.Nil(t, askFrom(t, s, addressQuery(tt.first), tt.from, UDP), "not limited above the limit")
			assert.Equal(t, tt.shared, askFrom(t, s, addressQuery(tt.second), tt.secondFrom, UDP) == nil, "limited together")
			assert.NotNil(t, askFrom(t, s, addressQuery(tt.first), tt.from, TCP), "limited over TCP")

			want := uint64(1)
			if tt.shared {
				want++
			}
			st := s.Stats()
			assert.Equal(t, want, st.Dropped["rate"])
			assert.Zero(t, st.Slipped)

			s.responder.clock.microseconds.Add(second)
			assert.NotNil(t, askFrom(t, s, addressQuery(tt.first), tt.from, UDP), "still limited after a second")
		})
	}
}

// limitedQueries is the number of queries that exceedLimit sends above the limit.
const limitedQueries = 4000

// exceedLimit repeats a query above the rate limit, and returns the replies that slip through.
func exceedLimit(t *testing.T, slip int, m *dns.Msg) (replies []*dns.Msg, stats Stats) {
	t.Helper()
	s := rateServer(t, RateLimit{Rate: 1, Slip: slip})
	s.SetCookieSecrets(CookieSecrets{Current: secret(t, secretA)})
	askFrom(t, s, m, "192.0.2.1", UDP)

	for range limitedQueries {
		if r := askFrom(t, s, m, "192.0.2.1", UDP); r != nil {
			replies = append(replies, r)
		}
	}

	stats = s.Stats()
	assert.EqualValues(t, limitedQueries-len(replies), stats.Dropped["rate"])
	return replies, stats
}

func TestRateLimitSlip(t *testing.T) {
	tests := []struct {
		name       string
		slip, want int
		tolerance  float64
	}{
		{name: "never", slip: 0, want: 0},
		{name: "always", slip: 1, want: limitedQueries},
		{name: "every second", slip: 2, want: limitedQueries / 2, tolerance: limitedQueries / 10},
		{name: "every tenth", slip: 10, want: limitedQueries / 10, tolerance: limitedQueries / 20},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			replies, stats := exceedLimit(t, tt.slip, addressQuery("www.example.org."))

			assert.InDelta(t, tt.want, len(replies), tt.tolerance)
			assert.Len(t, replies, int(stats.Slipped))
			for _, r := range replies {
				require.True(t, r.Truncated)
				require.Equal(t, dns.RcodeSuccess, r.Rcode)
				require.Empty(t, r.Answer)
				require.Empty(t, r.Ns)
			}
		})
	}
}

// RFC 7873 section 5.2.3.
func TestSlippedReplyToClientCookieIsBadCookie(t *testing.T) {
	replies, stats := exceedLimit(t, 1, cookieQuery(clientCookie))

	require.Len(t, replies, limitedQueries)
	assert.EqualValues(t, limitedQueries, stats.Slipped)
	assert.Equal(t, dns.RcodeBadCookie, replies[0].Rcode)
	assert.Len(t, cookieOf(replies[0]), fullCookieDigits)
	assert.False(t, replies[0].Truncated)
}

func TestFloodFilterCountsSlippedReplies(t *testing.T) {
	s := rateServer(t, RateLimit{Rate: 1, Slip: 1})
	for range 1 + limitedQueries {
		askFrom(t, s, addressQuery("www.example.org."), "192.0.2.1", UDP)
	}

	counted := slices.Collect(maps.Values(s.responder.stats.takeFloodSources()))

	require.Len(t, counted, 1)
	assert.EqualValues(t, limitedQueries, counted[0])
}

func TestHalfOfTheErrorsSlipUnchanged(t *testing.T) {
	replies, _ := exceedLimit(t, 1, addressQuery("example.net."))

	require.InDelta(t, limitedQueries/2, len(replies), limitedQueries/10)
	assert.Equal(t, dns.RcodeRefused, replies[0].Rcode)
	assert.False(t, replies[0].Truncated)
}

func TestSlippedChaosAnswerIsTruncated(t *testing.T) {
	chaos := addressQuery("id.server.")
	chaos.Question[0].Qtype = dns.TypeTXT
	chaos.Question[0].Qclass = dns.ClassCHAOS

	replies, stats := exceedLimit(t, 1, chaos)

	require.Len(t, replies, limitedQueries)
	assert.EqualValues(t, limitedQueries, stats.Slipped)
	assert.True(t, replies[0].Truncated)
	assert.Empty(t, replies[0].Answer)
}

func TestRateLimitExempts(t *testing.T) {
	s := rateServer(t, RateLimit{Rate: 1, Exempt: cidrs("127.0.0.0/8", "::1/128")})
	s.SetCookieSecrets(CookieSecrets{Current: secret(t, secretA)})
	good := cookieQuery(cookieOf(askFrom(t, s, cookieQuery("0102030405060708"), "192.0.2.1", UDP)))

	for range 10 {
		for _, from := range []string{"127.0.0.1", "127.9.0.1", "::1"} {
			require.NotNil(t, askFrom(t, s, addressQuery("www.example.org."), from, UDP), "%s was limited", from)
		}
		r := askFrom(t, s, good, "192.0.2.1", UDP)
		require.NotNil(t, r, "RFC 7873 5.2.4: limited with a valid cookie")
		require.Len(t, r.Answer, 1)
	}

	askFrom(t, s, good, "192.0.2.2", UDP)
	assert.Nil(t, askFrom(t, s, good, "192.0.2.2", UDP), "not limited with the cookie of another address")
}

func TestRateLimitOptions(t *testing.T) {
	for _, limit := range []RateLimit{{Rate: -1}, {Rate: MaxRate + 1}, {Rate: 1, Slip: -1}, {Rate: 1, Exempt: []netip.Prefix{{}}}} {
		_, err := New(Options{View: func() View { return nil }, RateLimit: limit})
		assert.Error(t, err, "%+v was accepted", limit)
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

		assert.Equal(t, 10, answered, "flood of %s", flood)
		if flood == "r%d.net." {
			assert.LessOrEqual(t, flooded, 10_000/2+500, "every second error slips through unchanged")
		} else {
			assert.LessOrEqual(t, flooded, 41, "flood of %s", flood)
		}
	}
}

func TestAccess(t *testing.T) {
	zones := exampleZones(t)
	s, err := New(Options{View: func() View { return zones }, Allow: cidrs("192.0.2.0/24", "2001:db8::/32"), Deny: cidrs("192.0.2.128/25")})
	require.NoError(t, err)

	tests := []struct {
		from string
		want int
	}{
		{from: "192.0.2.1", want: dns.RcodeSuccess},
		{from: "192.0.2.129", want: dns.RcodeRefused},
		{from: "198.51.100.1", want: dns.RcodeRefused},
		{from: "2001:db8::1", want: dns.RcodeSuccess},
		{from: "2001:db9::1", want: dns.RcodeRefused},
	}

	for _, tt := range tests {
		for _, transport := range []Transport{UDP, TCP} {
			t.Run(tt.from+" over "+transport.String(), func(t *testing.T) {
				withEDNS := askFrom(t, s, cookieQuery(), tt.from, transport)
				plain := askFrom(t, s, addressQuery("www.example.org."), tt.from, transport)

				assert.Equal(t, tt.want, withEDNS.Rcode)
				assert.Equal(t, tt.want == dns.RcodeRefused, extendedError(withEDNS) == dns.ExtendedErrorCodeProhibited, "RFC 8914 4.19")
				assert.Equal(t, tt.want, plain.Rcode)
				assert.Nil(t, plain.IsEdns0())
			})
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
