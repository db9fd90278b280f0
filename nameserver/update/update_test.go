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
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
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
	s := &testServer{store: storetest.New(t)}
	s.store.LoadText(zoneText)
	path := filepath.Join(t.TempDir(), "secret.key")
	require.NoError(t, access.Init(path))
	sealed := access.NewSecret(path)

	propose := func(_ context.Context, changes []record.Change) ([]record.Result, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.proposed++
		if s.fail != nil {
			if err := s.fail(); err != nil {
				return nil, err
			}
		}

		return s.store.Apply(changes...), nil
	}

	editor := &access.Editor{Secret: sealed, View: func() access.View { return s.store.View() }, Propose: propose}
	for _, name := range []string{"good.", "other.", "host.example.org."} {
		key := &tsig.Key{Name: record.MustName(name), Algorithm: tsig.SHA256, MinMAC: 32, Secret: secret}
		_, err := editor.AddKey(t.Context(), key)
		require.NoError(t, err)
	}

	for _, r := range rules {
		_, _, err := editor.AddRule(t.Context(), r)
		require.NoError(t, err)
	}

	s.Server = New(Options{
		View: func() View { return s.store.View() }, NameView: func() NameView { return s.store.View() },
		Access: access.NewCache(sealed), Propose: propose,
	})
	t.Cleanup(s.Close)
	s.proposed = 0
	return s
}

// Handle calls Server.Handle for one message.
func (s *testServer) Handle(msg []byte, from netip.AddrPort, tcp bool) []byte {
	by := access.UDP
	if tcp {
		by = access.TCP
	}
	return s.Server.Handle([][]byte{msg}, from, by)[0]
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
		require.True(t, ok, "%q: unknown type", text)
		return &dns.ANY{Hdr: dns.RR_Header{Name: f[0], Rrtype: typ, Class: class, Ttl: uint32(ttl)}}
	}

	r, err := dns.NewRR(text)
	require.NoError(t, err, "cannot parse %q", text)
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
	require.NoError(t, err)
	return b
}

func sign(t testing.TB, m *dns.Msg, name string, secret []byte, at time.Time) []byte {
	t.Helper()
	m.SetTsig(name, dns.HmacSHA256, 300, at.Unix())
	b, _, err := dns.TsigGenerate(m, base64.StdEncoding.EncodeToString(secret), "", false)
	require.NoError(t, err)
	return b
}

// noResponse stands for the code of a response that was not sent.
const noResponse = -1

// rcodeOf checks the format of a response and returns its code, or noResponse.
func rcodeOf(t testing.TB, msg, reply []byte) int {
	t.Helper()
	if reply == nil {
		return noResponse
	}

	m := new(dns.Msg)
	require.NoError(t, m.Unpack(reply), "response %x", reply)
	require.True(t, m.Response, "invalid response")
	require.Equal(t, dns.OpcodeUpdate, m.Opcode)
	require.Equal(t, msg[:2], reply[:2], "ID")
	require.Empty(t, m.Answer)
	require.Empty(t, m.Ns)

	return m.Rcode
}

// rcodeFor handles a message, and returns the code of the response.
func (s *testServer) rcodeFor(t testing.TB, msg []byte, from netip.AddrPort, tcp bool) int {
	t.Helper()
	reply := s.Handle(msg, from, tcp)
	return rcodeOf(t, msg, reply)
}

func (s *testServer) dump() string {
	v := s.store.View()
	defer v.Close()
	return "\n" + storetest.Dump(v, "example.org.")
}

// TestRFC2136 tests the rules of RFC 2136 section 3.
func TestRFC2136(t *testing.T) {
	const add = "new.example.org. 60 IN A 192.0.2.77"
	const added = add
	tests := []struct {
		rule         string
		pre, updates string
		want         int
		has, hasNot  string
	}{
		// 2.4, 3.2: prerequisites
		{rule: "2.4.1 RRset exists: existing", pre: "www.example.org. 0 ANY A", updates: add, want: dns.RcodeSuccess, has: added},
		{rule: "2.4.1 RRset exists: other type", pre: "www.example.org. 0 ANY TXT", updates: add, want: dns.RcodeNXRrset, hasNot: added},
		{rule: "2.4.1 RRset exists: unknown name", pre: "no.example.org. 0 ANY A", updates: add, want: dns.RcodeNXRrset, hasNot: added},
		{
			rule:    "2.4.1 RRset exists: names are not case-sensitive",
			pre:     "WWW.Example.ORG. 0 ANY A",
			updates: add,
			want:    dns.RcodeSuccess,
			has:     added,
		},
		{
			rule:    "2.4.2 RRset exists with data: complete",
			pre:     "www.example.org. 0 IN A 192.0.2.11|www.example.org. 0 IN A 192.0.2.10",
			updates: add,
			want:    dns.RcodeSuccess,
			has:     added,
		},
		{
			rule:    "2.4.2 RRset exists with data: incomplete",
			pre:     "www.example.org. 0 IN A 192.0.2.11",
			updates: add,
			want:    dns.RcodeNXRrset,
			hasNot:  added,
		},
		{
			rule:    "2.4.2 RRset exists with data: additional record",
			pre:     "www.example.org. 0 IN A 192.0.2.10|www.example.org. 0 IN A 192.0.2.11|www.example.org. 0 IN A 192.0.2.12",
			updates: add,
			want:    dns.RcodeNXRrset,
			hasNot:  added,
		},
		{
			rule:    "2.4.2 RRset exists with data: missing",
			pre:     "no.example.org. 0 IN A 192.0.2.11",
			updates: add,
			want:    dns.RcodeNXRrset,
			hasNot:  added,
		},
		{
			rule:    "2.4.2 two RRsets in any order",
			pre:     "www.example.org. 0 IN A 192.0.2.11|ns1.example.org. 0 IN A 192.0.2.1|www.example.org. 0 IN A 192.0.2.10",
			updates: add,
			want:    dns.RcodeSuccess,
			has:     added,
		},
		{
			rule:    "2.4.2 a name in RDATA is not case-sensitive",
			pre:     "alias.example.org. 0 IN CNAME WWW.example.org.",
			updates: add,
			want:    dns.RcodeSuccess,
			has:     added,
		},
		{rule: "2.4.3 RRset does not exist: missing", pre: "www.example.org. 0 NONE TXT", updates: add, want: dns.RcodeSuccess, has: added},
		{
			rule:    "2.4.3 RRset does not exist: existing",
			pre:     "www.example.org. 0 NONE A",
			updates: add,
			want:    dns.RcodeYXRrset,
			hasNot:  added,
		},
		{rule: "2.4.4 name is in use: existing", pre: "www.example.org. 0 ANY ANY", updates: add, want: dns.RcodeSuccess, has: added},
		{rule: "2.4.4 name is in use: missing", pre: "no.example.org. 0 ANY ANY", updates: add, want: dns.RcodeNameError, hasNot: added},
		{
			rule:    "2.4.4 name is in use: empty non-terminal",
			pre:     "ent.example.org. 0 ANY ANY",
			updates: add,
			want:    dns.RcodeNameError,
			hasNot:  added,
		},
		{rule: "2.4.5 name is not in use: missing", pre: "no.example.org. 0 NONE ANY", updates: add, want: dns.RcodeSuccess, has: added},
		{
			rule:    "2.4.5 name is not in use: existing",
			pre:     "www.example.org. 0 NONE ANY",
			updates: add,
			want:    dns.RcodeYXDomain,
			hasNot:  added,
		},
		{
			rule:    "2.4.5 name is not in use: empty non-terminal",
			pre:     "ent.example.org. 0 NONE ANY",
			updates: add,
			want:    dns.RcodeSuccess,
			has:     added,
		},
		{
			rule:    "3.2 the first failure decides",
			pre:     "www.example.org. 0 ANY A|no.example.org. 0 ANY ANY|www.example.org. 0 NONE ANY",
			updates: add,
			want:    dns.RcodeNameError,
			hasNot:  added,
		},
		{
			rule:    "3.2.5 RRsets are compared last",
			pre:     "www.example.org. 0 IN A 192.0.2.99|no.example.org. 0 ANY ANY",
			updates: add,
			want:    dns.RcodeNameError,
			hasNot:  added,
		},
		{rule: "3.2.1 TTL", pre: "www.example.org. 1 ANY A", updates: add, want: dns.RcodeFormatError, hasNot: added},
		{rule: "3.2.2 name outside the zone", pre: "www.example.net. 0 ANY A", updates: add, want: dns.RcodeNotZone, hasNot: added},
		{
			rule:    "3.2.5 class ANY with RDATA",
			pre:     "www.example.org. 0 ANY A 192.0.2.10",
			updates: add,
			want:    dns.RcodeFormatError,
			hasNot:  added,
		},
		{
			rule:    "3.2.5 class NONE with RDATA",
			pre:     "www.example.org. 0 NONE A 192.0.2.10",
			updates: add,
			want:    dns.RcodeFormatError,
			hasNot:  added,
		},
		{rule: "3.2.5 other class", pre: "www.example.org. 0 CH A 192.0.2.10", updates: add, want: dns.RcodeFormatError, hasNot: added},
		{
			rule:    "3.2.3 class of the zone with type ANY",
			pre:     "www.example.org. 0 IN ANY",
			updates: add,
			want:    dns.RcodeFormatError,
			hasNot:  added,
		},
		{rule: "prerequisites without updates", pre: "www.example.org. 0 ANY A", want: dns.RcodeSuccess},
		{rule: "failed prerequisites without updates", pre: "www.example.org. 0 NONE A", want: dns.RcodeYXRrset},
		{rule: "empty message", pre: "", want: dns.RcodeSuccess},
		// 3.4.1: prescan
		{rule: "3.4.1.3 name outside the zone", pre: "", updates: "www.example.net. 60 IN A 192.0.2.1", want: dns.RcodeNotZone},
		{
			rule:    "3.4.1.2 one invalid update cancels the message",
			pre:     "",
			updates: add + "|www.example.net. 60 IN A 192.0.2.1",
			want:    dns.RcodeNotZone,
			hasNot:  added,
		},
		{rule: "3.4.1.2 add type ANY", pre: "", updates: "www.example.org. 60 IN ANY", want: dns.RcodeFormatError},
		{
			rule:    "RFC 4592 4.2: NS at a wildcard is refused, not a format error",
			pre:     "",
			updates: "*.example.org. 60 IN NS ns.example.org.",
			want:    dns.RcodeRefused,
		},
		{
			rule:    "RFC 8659 4.1: a CAA tag with a dash, too",
			pre:     "",
			updates: `www.example.org. 60 IN CAA 0 a-b "x"`,
			want:    dns.RcodeRefused,
		},
		{rule: "3.4.1.2 add type AXFR", pre: "", updates: "www.example.org. 60 IN AXFR", want: dns.RcodeFormatError},
		{rule: "3.4.1.2 add type MAILB", pre: "", updates: "www.example.org. 60 IN MAILB", want: dns.RcodeFormatError},
		{rule: "3.4.1.2 class ANY with a TTL", pre: "", updates: "www.example.org. 60 ANY A", want: dns.RcodeFormatError},
		{rule: "3.4.1.2 class ANY with RDATA", pre: "", updates: "www.example.org. 0 ANY A 192.0.2.10", want: dns.RcodeFormatError},
		{rule: "3.4.1.2 class ANY with type AXFR", pre: "", updates: "www.example.org. 0 ANY AXFR", want: dns.RcodeFormatError},
		{rule: "3.4.1.2 class NONE with a TTL", pre: "", updates: "www.example.org. 60 NONE A 192.0.2.10", want: dns.RcodeFormatError},
		{rule: "3.4.1.2 class NONE with type ANY", pre: "", updates: "www.example.org. 0 NONE ANY", want: dns.RcodeFormatError},
		{rule: "3.4.1.2 other class", pre: "", updates: "www.example.org. 60 CH A 192.0.2.10", want: dns.RcodeFormatError},
		// 2.5, 3.4.2: updates
		{rule: "2.5.1 add", pre: "", updates: add, want: dns.RcodeSuccess, has: added},
		{
			rule:    "2.5.1 add an existing record",
			pre:     "",
			updates: "www.example.org. 300 IN A 192.0.2.10",
			want:    dns.RcodeSuccess,
			has:     "www.example.org. 300 IN A 192.0.2.10",
		},
		{
			rule:    "2.5.1 add with TTL 0",
			pre:     "",
			updates: "new.example.org. 0 IN A 192.0.2.77",
			want:    dns.RcodeSuccess,
			has:     "new.example.org. 0 IN A 192.0.2.77",
		},
		{
			rule:    "RFC 2181 8: a TTL with the top bit set is 0",
			pre:     "",
			updates: "new.example.org. 4294967295 IN A 192.0.2.77",
			want:    dns.RcodeSuccess,
			has:     "new.example.org. 0 IN A 192.0.2.77",
		},
		{
			rule:    "RFC 3597: unknown type",
			pre:     "",
			updates: `new.example.org. 60 IN TYPE65280 \# 2 0102`,
			want:    dns.RcodeSuccess,
			has:     `new.example.org. 60 IN TYPE65280 \# 2 0102`,
		},
		{
			rule:    "RFC 4701: DHCID",
			pre:     "",
			updates: "new.example.org. 60 IN DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA=",
			want:    dns.RcodeSuccess,
			has:     "new.example.org. 60 IN DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA=",
		},
		{
			rule:    "2.5.2 delete an RRset",
			pre:     "",
			updates: "www.example.org. 0 ANY A",
			want:    dns.RcodeSuccess,
			has:     "www.example.org. 300 IN AAAA 2001:db8::10",
			hasNot:  "www.example.org. 300 IN A 192.0.2.10",
		},
		{rule: "2.5.2 delete a missing RRset", pre: "", updates: "no.example.org. 0 ANY A", want: dns.RcodeSuccess},
		{
			rule:    "2.5.3 delete a name",
			pre:     "",
			updates: "www.example.org. 0 ANY ANY",
			want:    dns.RcodeSuccess,
			hasNot:  "www.example.org. 300 IN AAAA 2001:db8::10",
		},
		{
			rule:    "2.5.4 delete a record",
			pre:     "",
			updates: "www.example.org. 0 NONE A 192.0.2.10",
			want:    dns.RcodeSuccess,
			has:     "www.example.org. 300 IN A 192.0.2.11",
			hasNot:  "www.example.org. 300 IN A 192.0.2.10",
		},
		{
			rule:    "2.5.4 delete a missing record",
			pre:     "",
			updates: "www.example.org. 0 NONE A 192.0.2.99",
			want:    dns.RcodeSuccess,
			has:     "www.example.org. 300 IN A 192.0.2.10",
		},
		{
			rule:    "3.4.2.2 a CNAME at a name with other data is ignored",
			pre:     "",
			updates: "www.example.org. 60 IN CNAME ns1.example.org.",
			want:    dns.RcodeSuccess,
			has:     "www.example.org. 300 IN A 192.0.2.10",
			hasNot:  "www.example.org. 60 IN CNAME ns1.example.org.",
		},
		{
			rule:    "3.4.2.2 other data at a name with a CNAME is ignored",
			pre:     "",
			updates: "alias.example.org. 60 IN A 192.0.2.77",
			want:    dns.RcodeSuccess,
			has:     "alias.example.org. 300 IN CNAME www.example.org.",
			hasNot:  "alias.example.org. 60 IN A 192.0.2.77",
		},
		{
			rule:    "3.4.2.2 the rest of the message is applied",
			pre:     "",
			updates: "alias.example.org. 60 IN A 192.0.2.77|" + add,
			want:    dns.RcodeSuccess,
			has:     added,
			hasNot:  "alias.example.org. 60 IN A 192.0.2.77",
		},
		{
			rule:    "3.4.2.2 a CNAME replaces a CNAME",
			pre:     "",
			updates: "alias.example.org. 60 IN CNAME ns1.example.org.",
			want:    dns.RcodeSuccess,
			has:     "alias.example.org. 60 IN CNAME ns1.example.org.",
			hasNot:  "alias.example.org. 300 IN CNAME www.example.org.",
		},
		{
			rule:    "3.4.2.2 SOA with a higher serial",
			pre:     "",
			updates: "example.org. 300 IN SOA ns1.example.org. admin.example.org. 200 1 1 1 1",
			want:    dns.RcodeSuccess,
			has:     "example.org. 300 IN SOA ns1.example.org. admin.example.org. 200 1 1 1 1",
		},
		{
			rule:    "3.4.2.2 SOA with the same serial",
			pre:     "",
			updates: "example.org. 300 IN SOA ns1.example.org. admin.example.org. 100 1 1 1 1",
			want:    dns.RcodeSuccess,
			has:     "example.org. 300 IN SOA ns1.example.org. admin.example.org. 100 3600 600 86400 60",
		},
		{
			rule:    "3.4.2.2 SOA below the apex",
			pre:     "",
			updates: "www.example.org. 300 IN SOA ns1.example.org. admin.example.org. 200 1 1 1 1",
			want:    dns.RcodeSuccess,
			has:     "example.org. 300 IN SOA ns1.example.org. admin.example.org. 100 3600 600 86400 60",
		},
		{
			rule:    "3.4.2.3 SOA and NS of the apex cannot be deleted: RRset",
			pre:     "",
			updates: "example.org. 0 ANY SOA|example.org. 0 ANY NS",
			want:    dns.RcodeSuccess,
			has:     "example.org. 300 IN NS ns1.example.org.",
		},
		{
			rule:    "3.4.2.3 SOA and NS of the apex cannot be deleted: name",
			pre:     "",
			updates: "example.org. 0 ANY ANY",
			want:    dns.RcodeSuccess,
			has:     "example.org. 300 IN NS ns1.example.org.",
		},
		{
			rule:    "3.4.2.4 the last NS cannot be deleted",
			pre:     "",
			updates: "example.org. 0 NONE NS ns1.example.org.",
			want:    dns.RcodeSuccess,
			has:     "example.org. 300 IN NS ns1.example.org.",
		},
		{
			rule:    "3.4.2.4 an NS can be deleted after adding another one",
			pre:     "",
			updates: "example.org. 300 IN NS ns2.example.org.|example.org. 0 NONE NS ns1.example.org.",
			want:    dns.RcodeSuccess,
			has:     "example.org. 300 IN NS ns2.example.org.",
			hasNot:  "example.org. 300 IN NS ns1.example.org.",
		},
		{
			rule:    "3.4.2 in order: delete data, add a CNAME",
			pre:     "",
			updates: "www.example.org. 0 ANY ANY|www.example.org. 60 IN CNAME ns1.example.org.",
			want:    dns.RcodeSuccess,
			has:     "www.example.org. 60 IN CNAME ns1.example.org.",
			hasNot:  "www.example.org. 300 IN A 192.0.2.10",
		},
		{
			rule:    "3.4.2 in order: delete and add again",
			pre:     "",
			updates: "www.example.org. 0 NONE A 192.0.2.10|www.example.org. 300 IN A 192.0.2.10",
			want:    dns.RcodeSuccess,
			has:     "www.example.org. 300 IN A 192.0.2.10",
		},
		{
			rule:    "3.4.2 in order: add and delete",
			pre:     "",
			updates: add + "|new.example.org. 0 NONE A 192.0.2.77",
			want:    dns.RcodeSuccess,
			hasNot:  added,
		},
		{
			rule:    "3.7 prerequisites apply to the state before the message",
			pre:     "new.example.org. 0 NONE ANY",
			updates: add + "|new.example.org. 60 IN TXT \"x\"",
			want:    dns.RcodeSuccess,
			has:     added,
		},
		{
			rule:    "RFC 2181 10.1: DS belongs to the parent zone",
			pre:     "",
			updates: "example.org. 60 IN DS 1 13 2 000102030405060708090A0B0C0D0E0F101112131415161718191A1B1C1D1E1F",
			want:    dns.RcodeRefused,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := newTestServer(t, localRule())
			before := s.dump()
			msg := pack(t, updateMsg(t, 77, tt.pre, tt.updates))

			require.Equal(t, tt.want, s.rcodeFor(t, msg, localAddr, false))

			after := s.dump()
			if tt.want != dns.RcodeSuccess {
				assert.Equal(t, before, after)
			}
			for _, l := range lines(tt.has) {
				assert.Contains(t, after, "\n"+l+"\n", "missing %q", l)
			}
			for _, l := range lines(tt.hasNot) {
				assert.NotContains(t, after, "\n"+l+"\n", "unexpected %q", l)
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

	tests := []struct {
		rule string
		msg  []byte
		want int
	}{
		{rule: "valid", msg: good, want: dns.RcodeSuccess},
		{rule: "3.1.1 no zone", msg: edit(func(b []byte) []byte { b[5] = 0; return b }), want: dns.RcodeFormatError},
		{rule: "3.1.1 two zones", msg: edit(func(b []byte) []byte { b[5] = 2; return b }), want: dns.RcodeFormatError},
		{rule: "3.1.1 the type is not SOA", msg: zone("example.org.", dns.TypeA, 1), want: dns.RcodeFormatError},
		{rule: "3.1.2 unknown zone", msg: zone("example.net.", dns.TypeSOA, 1), want: dns.RcodeNotAuth},
		{rule: "3.1.2 name below the apex", msg: zone("www.example.org.", dns.TypeSOA, 1), want: dns.RcodeNotAuth},
		{rule: "3.1.2 other class", msg: zone("example.org.", dns.TypeSOA, dns.ClassCHAOS), want: dns.RcodeNotAuth},
		{rule: "trailing byte", msg: append(append([]byte(nil), good...), 0), want: dns.RcodeFormatError},
		{rule: "truncated", msg: good[:len(good)-1], want: dns.RcodeFormatError},
		{rule: "wrong record count", msg: edit(func(b []byte) []byte { b[9]++; return b }), want: dns.RcodeFormatError},
		{rule: "only a header", msg: good[:12], want: dns.RcodeFormatError},
		{rule: "shorter than a header", msg: good[:11], want: noResponse},
		{rule: "response", msg: edit(func(b []byte) []byte { b[2] |= 0x80; return b }), want: noResponse},
		{rule: "RFC 6891 6.1.3: EDNS version 1", msg: edns(1), want: dns.RcodeBadVers},
		{rule: "RFC 6891 6.1.1: EDNS version 0", msg: edns(0), want: dns.RcodeSuccess},
		{
			rule: "RFC 6891 6.1.1: two OPT records",
			msg: edit(func(b []byte) []byte {
				b[11] = 2
				return append(b, bytes.Repeat([]byte{0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0}, 2)...)
			}),
			want: dns.RcodeFormatError,
		},
		{rule: "invalid RDATA", msg: edit(func(b []byte) []byte { b[len(b)-5]--; return b[:len(b)-1] }), want: dns.RcodeFormatError},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := newTestServer(t, localRule())
			before := s.dump()

			assert.Equal(t, tt.want, s.rcodeFor(t, tt.msg, localAddr, true))
			if tt.want != dns.RcodeSuccess {
				assert.Equal(t, before, s.dump(), "the zone was changed")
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
		{name: "unsigned", msg: pack(t, update()), want: 0},
		{name: "signed", msg: sign(t, update(), "good.", secret, now), key: "good.", want: 0},
		{
			name: "signed with the key of the same name",
			msg:  sign(t, update(), "host.example.org.", secret, now),
			key:  "host.example.org.",
			want: 0,
		},
		{name: "signed with another key", msg: sign(t, update(), "other.", secret, now), key: "other.", want: 0},
		{name: "wrong secret", msg: sign(t, update(), "good.", secret[1:], now), want: dns.RcodeNotAuth},
		{name: "unknown key", msg: sign(t, update(), "none.", secret, now), want: dns.RcodeNotAuth},
		{name: "bad time", msg: sign(t, update(), "good.", secret, now.Add(-time.Hour)), want: dns.RcodeNotAuth},
	}

	with := func(r access.Rule, f func(*access.Rule)) access.Rule { f(&r); return r }
	both := with(keyRule("good."), func(r *access.Rule) { r.Prefixes = localRule().Prefixes })
	owner := func(match access.Match, name string) access.Rule {
		return with(keyRule("good."), func(r *access.Rule) {
			r.Match = match
			r.Name = record.MustName(name)
		})
	}

	type asked struct {
		from netip.AddrPort
		key  string
	}

	never := func(asked) bool { return false }
	good := func(a asked) bool { return a.key == "good." }
	tests := []struct {
		name  string
		rules []access.Rule
		allow func(asked) bool
	}{
		{name: "no rule", rules: nil, allow: never},
		{name: "prefix", rules: []access.Rule{localRule()}, allow: func(a asked) bool { return a.from == localAddr }},
		{name: "key", rules: []access.Rule{keyRule("good.")}, allow: good},
		{name: "key and prefix", rules: []access.Rule{both}, allow: func(a asked) bool { return a.key == "good." && a.from == localAddr }},
		{
			name:  "other zone",
			rules: []access.Rule{with(keyRule("good."), func(r *access.Rule) { r.Zone = record.MustName("example.net.") })},
			allow: never,
		},
		{
			name:  "parent zone",
			rules: []access.Rule{with(keyRule("good."), func(r *access.Rule) { r.Zone = record.MustName("org.") })},
			allow: never,
		},
		{name: "owner", rules: []access.Rule{owner(access.MatchExact, "HOST.example.org.")}, allow: good},
		{name: "other owner", rules: []access.Rule{owner(access.MatchExact, "www.example.org.")}, allow: never},
		{name: "subtree", rules: []access.Rule{owner(access.MatchSubtree, "example.org.")}, allow: good},
		{name: "subtree starting at the owner", rules: []access.Rule{owner(access.MatchSubtree, "host.example.org.")}, allow: good},
		{name: "other subtree", rules: []access.Rule{owner(access.MatchSubtree, "st.example.org.")}, allow: never},
		{name: "wildcard", rules: []access.Rule{owner(access.MatchWildcard, "example.org.")}, allow: good},
		{
			name:  "a wildcard does not include its parent",
			rules: []access.Rule{owner(access.MatchWildcard, "host.example.org.")},
			allow: never,
		},
		{
			name:  "self",
			rules: []access.Rule{with(keyRule("host.example.org."), func(r *access.Rule) { r.Match = access.MatchSelf })},
			allow: func(a asked) bool { return a.key == "host.example.org." },
		},
		{
			name:  "self with another key name",
			rules: []access.Rule{with(keyRule("good."), func(r *access.Rule) { r.Match = access.MatchSelf })},
			allow: never,
		},
		{
			name:  "type",
			rules: []access.Rule{with(keyRule("good."), func(r *access.Rule) { r.Types = []record.Type{record.TypeTXT, record.TypeA} })},
			allow: good,
		},
		{
			name:  "other type",
			rules: []access.Rule{with(keyRule("good."), func(r *access.Rule) { r.Types = []record.Type{record.TypeTXT} })},
			allow: never,
		},
		{
			name: "owner and type in different rules",
			rules: []access.Rule{
				owner(access.MatchExact, "www.example.org."),
				with(keyRule("good."), func(r *access.Rule) { r.Types = []record.Type{record.TypeTXT} }),
			},
			allow: never,
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			for _, m := range messages {
				for _, from := range []netip.AddrPort{localAddr, remoteAddr} {
					for _, tcp := range []bool{false, true} {
						s := newTestServer(t, tt.rules...)
						want := m.want
						if want == dns.RcodeSuccess && !tt.allow(asked{from: from, key: m.key}) {
							want = dns.RcodeRefused
						}

						assert.Equal(t, want, s.rcodeFor(t, m.msg, from, tcp), "%s from %v, tcp %v", m.name, from.Addr(), tcp)
						assert.Equal(t, want == dns.RcodeSuccess, strings.Contains(s.dump(), "192.0.2.77"), "%s from %v, tcp %v", m.name,
							from.Addr(), tcp)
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

	tests := []struct {
		name string
		msg  []byte
		want string
	}{
		{
			name: "unsigned",
			msg:  pack(t, update("example.org.")),
			want: `zone=example.org. from=192.0.2.53 key="" why="no access rule allows it"`,
		},
		{
			name: "a key without a rule",
			msg:  sign(t, update("example.org."), "other.", secret, now),
			want: `key=other. why="no access rule allows it"`,
		},
		{
			name: "wrong secret",
			msg:  sign(t, update("example.org."), "good.", secret[1:], now),
			want: "zone=example.org. from=192.0.2.53 key=good. why=BADSIG",
		},
		{name: "wrong time", msg: sign(t, update("example.org."), "good.", secret, now.Add(-time.Hour)), want: "why=BADTIME"},
		{name: "unknown key", msg: sign(t, update("example.org."), "none.", secret, now), want: "key=none. why=BADKEY"},
		{
			name: "unknown zone",
			msg:  sign(t, update("example.net."), "good.", secret, now),
			want: `zone=example.net. from=192.0.2.53 key=good. why="not a zone of this cluster"`,
		},
		{name: "no refusal", msg: sign(t, update("example.org."), "good.", secret, now), want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var lines strings.Builder
			s := newTestServer(t, keyRule("good."))
			s.options.Log = slog.New(slog.NewTextHandler(&lines, nil))
			s.options.Now = func() time.Time { return now }

			for range 20 {
				s.Handle(tt.msg, remoteAddr, false)
			}

			if tt.want == "" {
				assert.NotContains(t, lines.String(), "update refused")
				return
			}
			assert.Equal(t, 1, strings.Count(lines.String(), "update refused"))
			assert.Contains(t, lines.String(), tt.want)
		})
	}
}

// A rule with types doesn't allow deleting all types of a name, and must allow all updates of a
// message.
func TestAccessCoversTheWholeMessage(t *testing.T) {
	r := localRule()
	r.Types = []record.Type{record.TypeA}
	s := newTestServer(t, r)

	for updates, want := range map[string]int{
		"x.example.org. 60 IN A 192.0.2.1":                                      dns.RcodeSuccess,
		"www.example.org. 0 ANY ANY":                                            dns.RcodeRefused,
		"www.example.org. 0 ANY AAAA":                                           dns.RcodeRefused,
		"www.example.org. 0 NONE AAAA 2001:db8::10":                             dns.RcodeRefused,
		"y.example.org. 60 IN A 192.0.2.1|y.example.org. 60 IN AAAA 2001:db8::": dns.RcodeRefused,
	} {
		msg := pack(t, updateMsg(t, 5, "", updates))
		assert.Equal(t, want, s.rcodeFor(t, msg, localAddr, false), updates)
	}
	assert.NotContains(t, s.dump(), "\ny.", "a message was partially applied")
}

// A repeated message gets the same response and is applied once.
func TestRepeatedMessageIsAppliedOnce(t *testing.T) {
	s := newTestServer(t, localRule())
	const pre, add = "new.example.org. 0 NONE ANY", "new.example.org. 60 IN A 192.0.2.77"
	msg := pack(t, updateMsg(t, 1, pre, add))
	require.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, msg, localAddr, false))

	assert.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, msg, localAddr, false), "the same message, although the name now exists")
	assert.Equal(t, dns.RcodeYXDomain, s.rcodeFor(t, pack(t, updateMsg(t, 2, pre, add)), localAddr, false), "another ID")
	assert.Equal(t, dns.RcodeYXDomain, s.rcodeFor(t, msg, netip.MustParseAddrPort("127.0.0.2:5353"), false), "another client")
	assert.Equal(t, 1, strings.Count(s.dump(), "192.0.2.77"))
}

func TestRepeatedSignedMessageIsAppliedOnce(t *testing.T) {
	s := newTestServer(t, localRule(), keyRule("good."))
	second := time.Unix(time.Now().Unix(), 0)
	signed := sign(t, updateMsg(t, 3, "two.example.org. 0 NONE ANY", "two.example.org. 60 IN A 192.0.2.78"), "good.", secret, second)

	// In the second of signing, another address may be another client with the same update.
	s.options.Now = func() time.Time { return second.Add(800 * time.Millisecond) }
	require.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, signed, localAddr, false))
	assert.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, signed, localAddr, false))
	assert.Equal(t, dns.RcodeYXDomain, s.rcodeFor(t, signed, remoteAddr, false))

	// Later, it is the same message, from any address.
	s.options.Now = func() time.Time { return second.Add(1200 * time.Millisecond) }
	assert.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, signed, remoteAddr, false))
	assert.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, signed, localAddr, false))
	assert.Equal(t, 1, strings.Count(s.dump(), "192.0.2.78"))
}

func TestRepetitionMayOvertakeTheFirstMessage(t *testing.T) {
	s := newTestServer(t, localRule(), keyRule("good."))
	second := time.Unix(time.Now().Unix(), 0)
	overtaken := sign(t, updateMsg(t, 4, "three.example.org. 0 NONE ANY", "three.example.org. 60 IN A 192.0.2.79"), "good.", secret, second)

	s.options.Now = func() time.Time { return second.Add(1200 * time.Millisecond) }
	require.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, overtaken, remoteAddr, false))

	s.options.Now = func() time.Time { return second.Add(800 * time.Millisecond) }
	assert.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, overtaken, localAddr, false))
}

// A signed message is recognized even if data outside its MAC was changed, so it cannot be
// replayed.
func TestModifiedReplayIsNotApplied(t *testing.T) {
	s := newTestServer(t, keyRule("good."))
	now := time.Now()
	s.options.Now = func() time.Time { return now.Add(5 * time.Second) }
	signed := sign(t, updateMsg(t, 3, "", "new.example.org. 60 IN A 192.0.2.77"), "good.", secret, now)
	require.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, signed, localAddr, false))

	s.store.Apply(record.Change{Ops: []record.Op{record.RemoveNameOp("", record.MustName("new.example.org."))}})
	for form, change := range map[string]func(msg []byte){
		"other message ID (RFC 8945 section 4.2, Original ID)": func(msg []byte) { msg[1]++ },
		"key name in upper case": func(msg []byte) {
			copy(msg[bytes.LastIndex(msg, []byte("\x04good\x00")):], "\x04GOOD")
		},
	} {
		again := bytes.Clone(signed)
		change(again)

		assert.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, again, remoteAddr, false), form)
		require.NotContains(t, s.dump(), "192.0.2.77", "%s: the update was applied again", form)
	}
}

// RFC 8945 section 10.3: an intercepted UPDATE remains valid for the fudge time, or longer if the
// client's clock is ahead. It is still applied only once.
func TestReplayWithClientClockAhead(t *testing.T) {
	s := newTestServer(t, keyRule("good."))
	signedAt := time.Now()
	msg := sign(t, updateMsg(t, 3, "", "new.example.org. 60 IN A 192.0.2.77"), "good.", secret, signedAt)

	for i, here := range []time.Duration{-time.Minute, -10 * time.Second, -500 * time.Millisecond, 0, 500 * time.Millisecond, time.Minute} {
		s.options.Now = func() time.Time { return signedAt.Add(here) }
		from := netip.AddrPortFrom(remoteAddr.Addr(), uint16(1024+i))

		require.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, msg, from, false), "%v after the signing time", here)
		require.Equal(t, i == 0, strings.Contains(s.dump(), "192.0.2.77"), "%v after the signing time, attempt %d", here, i+1)
		s.store.Apply(record.Change{Ops: []record.Op{record.RemoveNameOp("", record.MustName("new.example.org."))}})
	}
}

// Prerequisites reveal whether records exist. If queries for the zone are restricted, a client
// needs access to queries, or to updates of the same name.
func TestPrerequisitesNeedQueryAccess(t *testing.T) {
	self := keyRule("host.example.org.")
	self.Match = access.MatchSelf
	reader := access.Rule{Zone: self.Zone, Key: record.MustName("good."), Allow: access.Query}
	tests := []struct {
		pre          string
		open, closed int
	}{
		{pre: "www.example.org. 0 ANY A", open: dns.RcodeSuccess, closed: dns.RcodeRefused},
		{pre: "nothere.example.org. 0 ANY A", open: dns.RcodeNXRrset, closed: dns.RcodeRefused},
		{pre: "host.example.org. 0 NONE A", open: dns.RcodeSuccess, closed: dns.RcodeSuccess},
	}

	for _, tt := range tests {
		t.Run(tt.pre, func(t *testing.T) {
			open := newTestServer(t, self)
			closed := newTestServer(t, self, reader)
			msg := sign(t, updateMsg(t, 1, tt.pre, ""), "host.example.org.", secret, time.Now())

			assert.Equal(t, tt.open, open.rcodeFor(t, msg, remoteAddr, true))
			assert.Equal(t, tt.closed, closed.rcodeFor(t, msg, remoteAddr, true))
		})
	}
}

// An outdated node may use old rules. An update is only applied if they are still valid in the
// cluster.
func TestOutdatedRulesAreChecked(t *testing.T) {
	s := newTestServer(t, localRule(), keyRule("good."))
	editor := &access.Editor{View: func() access.View { return s.store.View() }, Propose: s.options.Propose}
	now := s.options.View
	fallBehind := func() { // use the current view until the node applies another change
		old := s.store.View()
		at := s.store.Applied()
		t.Cleanup(old.Close)

		s.options.View = func() View {
			if s.store.Applied() > at+1 {
				return now()
			}
			return sharedView{old}
		}
	}

	msg := func(name string) []byte {
		return sign(t, updateMsg(t, 3, "", name+" 60 IN A 192.0.2.77"), "good.", secret, time.Now())
	}

	first := msg("one.example.org.")
	fallBehind()
	_, err := editor.RemoveRule(t.Context(), 1) // not the rule of the key
	require.NoError(t, err)
	for range 2 { // a repeated message gets the same response
		got := s.rcodeFor(t, first, remoteAddr, false)
		assert.Equal(t, dns.RcodeSuccess, got, "rule still exists")
		assert.Equal(t, 1, strings.Count(s.dump(), "192.0.2.77"))
	}

	fallBehind()
	_, err = editor.RemoveRule(t.Context(), 2)
	require.NoError(t, err)
	second := msg("two.example.org.")
	got := s.rcodeFor(t, second, remoteAddr, false)
	assert.Equal(t, dns.RcodeRefused, got, "rule was removed")
	assert.NotContains(t, s.dump(), "two.")
}

// If a new key, rule or zone could permit a message, it is refused only after the node has caught
// up; until then there is no response.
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
		"no rule":        {msg: pack(t, unsigned), want: dns.RcodeRefused, sure: false},
		"unknown zone":   {msg: pack(t, elsewhere), want: dns.RcodeNotAuth, sure: false},
		"unknown key":    {msg: sign(t, unsigned.Copy(), "none.", secret, now), want: dns.RcodeNotAuth, sure: false},
		"wrong secret":   {msg: sign(t, unsigned.Copy(), "good.", secret[1:], now), want: dns.RcodeNotAuth, sure: false},
		"wrong time":     {msg: sign(t, unsigned.Copy(), "good.", secret, now.Add(-time.Hour)), want: dns.RcodeNotAuth, sure: true},
		"invalid format": {msg: pack(t, unsigned)[:40], want: dns.RcodeFormatError, sure: true},
	}

	for _, catchesUp := range []bool{false, true} {
		for name, tt := range messages {
			t.Run(fmt.Sprintf("%s, caught up: %t", name, catchesUp), func(t *testing.T) {
				s := newTestServer(t)
				s.options.CatchUp = func(context.Context) error {
					if !catchesUp {
						return errors.New("no leader")
					}
					return nil
				}

				want := tt.want
				if !catchesUp && !tt.sure {
					want = noResponse
				}
				assert.Equal(t, want, s.rcodeFor(t, tt.msg, localAddr, false))
			})
		}
	}
}

func TestManyRefusalsShareFewCatchUps(t *testing.T) {
	msg := pack(t, updateMsg(t, 7, "", "new.example.org. 60 IN A 192.0.2.77"))
	s := newTestServer(t)
	var asked atomic.Int32
	s.options.CatchUp = func(context.Context) error { asked.Add(1); return nil }
	start := time.Now()
	var all sync.WaitGroup

	for range 100 {
		all.Go(func() {
			for range 3 {
				s.Handle(msg, localAddr, false)
			}
		})
	}

	all.Wait()
	assert.LessOrEqual(t, asked.Load(), int32(time.Since(start)/minCatchUpInterval)+1)
}

// If the node cannot catch up, waiting messages of unauthorized clients occupy only a part of the
// slots for UPDATE messages.
func TestCatchUpWaitersAreLimited(t *testing.T) {
	s := newTestServer(t)
	caughtUp := make(chan struct{})
	catchUp := sync.OnceFunc(func() { close(caughtUp) })
	defer catchUp()

	s.options.CatchUp = func(context.Context) error { <-caughtUp; return nil }
	msg := pack(t, updateMsg(t, 7, "", "new.example.org. 60 IN A 192.0.2.77"))
	const more = 50
	answers := make(chan []byte, maxCatchUpWaiters+more)
	for range maxCatchUpWaiters + more {
		go func() { answers <- s.Handle(msg, localAddr, false) }()
	}

	for range more {
		require.Nil(t, <-answers, "a message above the limit got a response")
	}

	catchUp()
	for range maxCatchUpWaiters {
		require.NotNil(t, <-answers, "a waiting message got no response")
	}
	assert.Equal(t, dns.RcodeRefused, s.rcodeFor(t, msg, localAddr, false))
}

// An update that exceeds the limits of a change is refused, and those that came with it are done.
// RRSIG records that cover NS need the most room (record.Change.AppendProposal).
func TestTooLargeUpdateIsRefusedAlone(t *testing.T) {
	s := newTestServer(t, localRule())
	long := strings.Repeat(strings.Repeat("x", 60)+".", 3) + strings.Repeat("y", 50) + ".example.org."
	large := updateMsg(t, 1, "", "")
	for i := range 700 {
		large.Ns = append(large.Ns, rrOf(t, fmt.Sprintf("%s 60 IN RRSIG NS 13 2 60 20300101000000 20200101000000 %d . AAAA", long, i)))
	}
	large.Compress = true
	small := updateMsg(t, 2, "", "new.example.org. 60 IN A 192.0.2.77")
	msgs := [][]byte{pack(t, large), pack(t, small)}

	replies := s.Server.Handle(msgs, localAddr, access.TCP)

	assert.Equal(t, dns.RcodeRefused, rcodeOf(t, msgs[0], replies[0]), "large update")
	assert.Equal(t, dns.RcodeSuccess, rcodeOf(t, msgs[1], replies[1]), "small update")
}

// sharedView is a view that Close does not close.
type sharedView struct{ View }

func (sharedView) Close() {}

// A panic only affects the response to one message.
func TestPanicLeavesNoMessageRegistered(t *testing.T) {
	s := newTestServer(t, localRule())
	s.options.Propose = func(context.Context, []record.Change) ([]record.Result, error) { panic("a bug") }
	msg := pack(t, updateMsg(t, 1, "", "new.example.org. 60 IN A 192.0.2.77"))

	assert.Nil(t, s.Handle(msg, localAddr, false))
	assert.Empty(t, s.pending)
	assert.Empty(t, s.waiting)
}

// delayProposals makes each proposal take some time, as during an election.
func (s *testServer) delayProposals(hold time.Duration) {
	propose := s.options.Propose
	s.options.Propose = func(ctx context.Context, changes []record.Change) ([]record.Result, error) {
		select {
		case <-time.After(hold):
			return propose(ctx, changes)
		case <-ctx.Done():
			return nil, errors.New("no leader")
		}
	}
}

// Without a decision in time there is no response. A decision after an election is in time.
func TestMaxWait(t *testing.T) {
	for delay, want := range map[time.Duration]int{4 * time.Second: dns.RcodeSuccess, 6 * time.Second: noResponse} {
		synctest.Test(t, func(t *testing.T) {
			s := newTestServer(t, localRule())
			msg := pack(t, updateMsg(t, 1, "", "new.example.org. 60 IN A 192.0.2.77"))
			s.delayProposals(delay)
			start := time.Now()

			assert.Equal(t, want, s.rcodeFor(t, msg, localAddr, false), "decision after %v", delay)
			assert.Equal(t, min(delay, maxWait), time.Since(start))
		})
	}
}

// A repeated message waits only once, and the number of waiting messages per client is
// limited.
func TestWaitingMessagesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestServer(t, localRule())
		s.delayProposals(time.Second)
		var answered sync.WaitGroup
		var answers atomic.Int64

		for i := range uint16(maxWaiting + 10) {
			m := pack(t, updateMsg(t, 100+i, "", "new.example.org. 60 IN A 192.0.2.77"))
			for range 2 {
				answered.Go(func() {
					if s.Handle(m, localAddr, false) != nil {
						answers.Add(1)
					}
				})
			}
		}

		answered.Wait()
		assert.EqualValues(t, maxWaiting, answers.Load())
	})
}

// Messages that arrive within a short time share a context. None waits longer than maxWait, or much
// shorter.
func TestContextIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestServer(t, localRule())
		contexts := make(map[context.Context]bool)
		var mu sync.Mutex

		s.options.Propose = func(ctx context.Context, _ []record.Change) ([]record.Result, error) {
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
				assert.Nil(t, s.Handle(msg, localAddr, false))
				took := time.Since(start)
				assert.LessOrEqual(t, took, maxWait, "message %d", i)
				assert.GreaterOrEqual(t, took, maxWait-contextReuse, "message %d", i)
			})

			time.Sleep(contextReuse / 5)
		}

		answered.Wait()
		assert.GreaterOrEqual(t, len(contexts), 3)
		assert.LessOrEqual(t, len(contexts), 5)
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
	s := newTestServer(t, localRule())
	add := func(id uint16, pre, text string) []byte { return pack(t, updateMsg(t, id, pre, text)) }
	msgs := [][]byte{
		add(1, "", "one.example.org. 60 IN A 192.0.2.1"),
		add(2, "one.example.org. 0 NONE ANY", "two.example.org. 60 IN A 192.0.2.2"), // exists after the first message
		{0, 3, 0x28},
		add(4, "one.example.org. 0 IN A 192.0.2.1", "one.example.org. 0 ANY A|one.example.org. 60 IN CNAME www.example.org."),
		add(5, "", "www.example.net. 60 IN A 192.0.2.1"),
		add(6, "one.example.org. 0 ANY CNAME", "three.example.org. 60 IN A 192.0.2.3"),
	}

	replies := s.Server.Handle(msgs, localAddr, access.TCP)

	assert.Equal(t, 1, s.proposed)
	var rcodes []int
	for i, reply := range replies {
		rcodes = append(rcodes, rcodeOf(t, msgs[i], reply))
	}
	assert.Equal(t, []int{dns.RcodeSuccess, dns.RcodeYXDomain, noResponse, dns.RcodeSuccess, dns.RcodeNotZone, dns.RcodeSuccess}, rcodes)
}

// Any input results in a valid response or none, and only updates that a rule allows are proposed.
func FuzzHandle(f *testing.F) {
	server := newTestServer(f, localRule())
	o := server.options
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
		require.Nil(t, last, "%x from an unauthorized address was proposed", msg)

		if reply := s.Handle([][]byte{msg}, localAddr, access.TCP)[0]; reply != nil {
			require.GreaterOrEqual(t, len(reply), headerSize, "%x", msg)
			require.NotZero(t, reply[2]&0x80, "%x", msg)
		}

		for _, c := range last {
			for _, op := range c.Ops {
				require.True(t, op.Name.In(record.MustName("example.org.")), "%x changes %v", msg, op.Name)
			}
		}
	})
}
