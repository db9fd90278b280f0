package server

import (
	"encoding/hex"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/util/testenv"
)

func TestSipHash(t *testing.T) { // the test vector of the paper, appendix A
	var key [16]byte
	var message [15]byte
	for i := range key {
		key[i] = byte(i)
	}
	copy(message[:], key[:])

	assert.Equal(t, uint64(0xa129ca6149be45e5), sipHash(&key, message[:]))
}

func secret(t testing.TB, text string) (s CookieSecret) {
	t.Helper()
	n, err := hex.Decode(s[:], []byte(text))
	require.NoError(t, err, "%q is not a cookie secret in hexadecimal", text)
	require.Equal(t, len(s), n, "%q is not a cookie secret in hexadecimal", text)
	return s
}

const (
	secretA   = "e5e973e5a6b2a43f48e7dc849e37bfcf" // from RFC 9018 appendix A
	secretOld = "dd3bdf9344b678b185a6f5cb60fca715"
	secretNew = "445536bcd2513298075a5d379663c962"

	clientCookie     = "0102030405060708"
	fullCookieDigits = 48 // of a client and a server cookie in hexadecimal
)

// cookieServer returns a server with the given time and keys (hexadecimal).
func cookieServer(t testing.TB, o Options, unix int64, previous, current, next string) *Server {
	t.Helper()
	zones := exampleZones(t)
	o.View = func() View { return zones }
	s, err := New(o)
	require.NoError(t, err)
	s.responder.clock.unix.Store(uint32(unix))

	var c CookieSecrets
	for to, text := range map[*CookieSecret]string{&c.Previous: previous, &c.Current: current, &c.Next: next} {
		if text != "" {
			*to = secret(t, text)
		}
	}

	s.SetCookieSecrets(c)
	return s
}

// cookieQuery returns a query with one COOKIE option for each argument (hexadecimal).
func cookieQuery(cookies ...string) *dns.Msg {
	m := ednsQuery("www.example.org.", dns.TypeA)
	for _, c := range cookies {
		addOptions(m, &dns.EDNS0_COOKIE{Code: dns.EDNS0COOKIE, Cookie: c})
	}
	return m
}

// askFrom sends a query from the given address. It returns nil if there is no reply.
func askFrom(t testing.TB, s *Server, m *dns.Msg, from string, transport Transport) *dns.Msg {
	t.Helper()
	w := s.responder.pool.Get().(*scratch)
	defer s.responder.pool.Put(w)

	reply := s.responder.answer(w, packed(t, m), netip.MustParseAddr(from), transport)
	if reply == nil {
		return nil
	}
	return unpacked(t, reply)
}

// cookieOf returns the COOKIE option of a reply in hexadecimal, or "".
func cookieOf(r *dns.Msg) string {
	if c := optionOf[*dns.EDNS0_COOKIE](r); c != nil {
		return c.Cookie
	}
	return ""
}

func TestCookies(t *testing.T) {
	const (
		clientA = "2464c4abcf10c957"
		madeA   = clientA + "010000005cf79f111f8130c3eee29480" // made at 1559731985
		fromA   = "198.51.100.100"
		atA     = 1559731985
		clientB = "22681ab97d52c298"
		fromB   = "2001:db8:220:1:59de:d0f4:8769:82b8"
		madeB   = clientB + "010000005cf7c57926556bd0934c72f8" // made with secretOld
		renewed = clientB + "010000005cf7c609a6bb79d16625507a" // made with secretNew
		atB     = 0x5cf7c609
	)

	tests := []struct {
		rule                    string
		previous, current, next string
		at                      int64
		from                    string
		cookies                 []string
		want                    string
		valid                   bool
	}{
		{rule: "RFC 9018 A.1: a first cookie", current: secretA, at: atA, from: fromA, cookies: []string{clientA}, want: madeA},
		{
			rule:    "RFC 9018 A.2: a cookie of 40 minutes is replaced",
			current: secretA,
			at:      1559734385,
			from:    fromA,
			cookies: []string{madeA},
			want:    clientA + "010000005cf7a871d4a564a1442aca77",
			valid:   true,
		},
		{
			rule:    "RFC 9018 A.3: the hash covers reserved bytes",
			current: secretA,
			at:      0x5cf78f71 + 1900,
			from:    "203.0.113.203",
			cookies: []string{"fc93fc62807ddb8601abcdef5cf78f71a314227b6679ebf5"},
			valid:   true,
		},
		{
			rule:    "RFC 9018 A.3: another client, later",
			current: secretA,
			at:      1559734700,
			from:    "203.0.113.203",
			cookies: []string{"fc93fc62807ddb86"},
			want:    "fc93fc62807ddb86010000005cf7a9acf73a7810aca2381e",
		},
		{
			rule:     "RFC 9018 A.4: IPv6, made with the previous secret",
			previous: secretOld,
			current:  secretNew,
			at:       atB,
			from:     fromB,
			cookies:  []string{madeB},
			want:     renewed,
			valid:    true,
		},
		{
			rule:    "a recent cookie is returned unchanged",
			current: secretA,
			at:      atA + 1800,
			from:    fromA,
			cookies: []string{madeA},
			want:    madeA,
			valid:   true,
		},
		{
			rule:    "a cookie made with the next secret",
			current: secretOld,
			next:    secretNew,
			at:      atB + 1,
			from:    fromB,
			cookies: []string{renewed},
			want:    renewed,
			valid:   true,
		},
		{rule: "RFC 9018 4.3: valid for an hour", current: secretA, at: atA + 3600, from: fromA, cookies: []string{madeA}, valid: true},
		{rule: "RFC 9018 4.3: not for longer", current: secretA, at: atA + 3601, from: fromA, cookies: []string{madeA}},
		{
			rule:    "RFC 9018 4.3: from up to five minutes ahead",
			current: secretA,
			at:      atA - 300,
			from:    fromA,
			cookies: []string{madeA},
			want:    madeA,
			valid:   true,
		},
		{rule: "RFC 9018 4.3: not from further ahead", current: secretA, at: atA - 301, from: fromA, cookies: []string{madeA}},
		{rule: "another address", current: secretA, at: atA, from: "198.51.100.101", cookies: []string{madeA}},
		{rule: "another client cookie", current: secretA, at: atA, from: fromA, cookies: []string{"3464c4abcf10c957" + madeA[16:]}},
		{rule: "another secret", current: secretNew, at: atA, from: fromA, cookies: []string{madeA}},
		{rule: "another version", current: secretA, at: atA, from: fromA, cookies: []string{clientA + "02" + madeA[18:]}},
		{
			rule:    "a server cookie of another length",
			current: secretA,
			at:      atA,
			from:    fromA,
			cookies: []string{clientA + "0102030405060708"},
			want:    madeA,
		},
		{
			rule:    "an all-zero key is unset",
			current: secretA,
			at:      atA,
			from:    fromA,
			cookies: []string{clientA + "010000005cf79f11" + "0000000000000000"},
			want:    madeA,
		},
		{
			rule:    "RFC 7873 5.2: the first of two cookies is used",
			current: secretA,
			at:      atA,
			from:    fromA,
			cookies: []string{clientA, clientB},
			want:    madeA,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := cookieServer(t, Options{}, tt.at, tt.previous, tt.current, tt.next)
			for _, transport := range []Transport{UDP, TCP} {
				before := s.Stats().Cookies
				r := askFrom(t, s, cookieQuery(tt.cookies...), tt.from, transport)
				require.Equal(t, dns.RcodeSuccess, r.Rcode)
				require.Len(t, r.Answer, 1)

				got := cookieOf(r)
				if tt.want != "" {
					assert.Equal(t, tt.want, got, "%v", transport)
				}
				require.Len(t, got, fullCookieDigits, "%v", transport)
				assert.Equal(t, tt.cookies[0][:16], got[:16], "%v", transport)
				assert.Equal(t, tt.valid, s.Stats().Cookies > before, "%v", transport)
			}
		})
	}
}

// askWithCookies sends a query to a server that has a cookie secret.
func askWithCookies(t *testing.T, m *dns.Msg) *dns.Msg {
	t.Helper()
	s := cookieServer(t, Options{}, 1559731985, "", secretA, "")
	return askFrom(t, s, m, "198.51.100.100", UDP)
}

// RFC 7873 section 5.2.2.
func TestCookieOfInvalidLengthGetsFormErr(t *testing.T) {
	for _, size := range []int{0, 1, 7, 9, 15, 41, 64} {
		r := askWithCookies(t, cookieQuery(strings.Repeat("00", size)))

		assert.Equal(t, dns.RcodeFormatError, r.Rcode, "%d bytes", size)
		assert.Empty(t, cookieOf(r), "%d bytes", size)
	}
}

func TestCookieOfValidLengthGetsServerCookie(t *testing.T) {
	for _, size := range []int{8, 16, 40} {
		r := askWithCookies(t, cookieQuery(strings.Repeat("00", size)))

		assert.Equal(t, dns.RcodeSuccess, r.Rcode, "%d bytes", size)
		assert.Len(t, cookieOf(r), fullCookieDigits, "%d bytes", size)
	}
}

func TestQueryWithoutCookieGetsNone(t *testing.T) {
	assert.Empty(t, cookieOf(askWithCookies(t, cookieQuery())))
}

// RFC 7873 section 5.4.
func TestCookieWithoutQuestion(t *testing.T) {
	valid := cookieOf(askWithCookies(t, cookieQuery(clientCookie)))
	damaged := packet(t, valid)
	damaged[len(damaged)-1]++

	tests := []struct {
		name                string
		query               *dns.Msg
		rcode, cookieDigits int
	}{
		{name: "client cookie", query: cookieQuery(clientCookie), rcode: dns.RcodeSuccess, cookieDigits: fullCookieDigits},
		{name: "valid server cookie", query: cookieQuery(valid), rcode: dns.RcodeSuccess, cookieDigits: fullCookieDigits},
		{
			name:         "invalid server cookie",
			query:        cookieQuery(hex.EncodeToString(damaged)),
			rcode:        dns.RcodeBadCookie,
			cookieDigits: fullCookieDigits,
		},
		{name: "no cookie", query: cookieQuery(), rcode: dns.RcodeFormatError, cookieDigits: 0},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.query.Question = nil

			r := askWithCookies(t, tt.query)

			assert.Equal(t, tt.rcode, r.Rcode)
			assert.Empty(t, r.Question)
			assert.Len(t, cookieOf(r), tt.cookieDigits)
		})
	}
}

func TestBadVersionReplyHasCookie(t *testing.T) {
	query := cookieQuery(clientCookie)
	query.IsEdns0().SetVersion(1)

	r := askWithCookies(t, query)

	assert.Equal(t, dns.RcodeBadVers, r.Rcode)
	assert.Len(t, cookieOf(r), fullCookieDigits)
}

func TestCookiesAreIgnoredWithoutSecrets(t *testing.T) {
	s := cookieServer(t, Options{}, 1559731985, "", secretA, "")
	s.SetCookieSecrets(CookieSecrets{})

	r := askFrom(t, s, cookieQuery(clientCookie), "198.51.100.100", UDP)

	assert.Equal(t, dns.RcodeSuccess, r.Rcode)
	assert.Empty(t, cookieOf(r))
}

// Every node accepts the cookies of every other node before, during and after a key rotation that
// reaches them at different times.
func TestCookiesAcrossNodes(t *testing.T) {
	const now = 1_700_000_000
	before := [3]string{"", secretA, secretOld}
	after := [3]string{secretA, secretOld, secretNew}

	for _, a := range [][3]string{before, after} {
		for _, b := range [][3]string{before, after} {
			issuer := cookieServer(t, Options{}, now, a[0], a[1], a[2])
			cookie := cookieOf(askFrom(t, issuer, cookieQuery(clientCookie), "192.0.2.1", UDP))
			other := cookieServer(t, Options{}, now+10, b[0], b[1], b[2])

			askFrom(t, other, cookieQuery(cookie), "192.0.2.1", UDP)

			assert.EqualValues(t, 1, other.Stats().Cookies, "a cookie made with %v is invalid with %v", a, b)
		}
	}
}

func TestClockFollowsSystemTime(t *testing.T) {
	s, _ := serve(t, Options{Addrs: []string{"127.0.0.1:0"}})
	before := s.responder.clock.microseconds.Load()

	testenv.Until(t, "the clock advances", func() bool { return s.responder.clock.microseconds.Load() != before })

	secondsBehind := time.Now().Unix() - int64(s.responder.clock.unix.Load())
	assert.GreaterOrEqual(t, secondsBehind, int64(0))
	assert.LessOrEqual(t, secondsBehind, int64(10))
}
