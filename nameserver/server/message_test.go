package server

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

const testZone = `
$TTL 300
@ SOA ns1 hostmaster 1 3600 600 86400 60
@ NS ns1
ns1 A 192.0.2.1
www A 192.0.2.80
alias CNAME www
*.wild A 192.0.2.42
sub NS ns.sub
ns.sub A 192.0.2.53
d DNAME ns1
`

func exampleZones(tb testing.TB) *lookuptest.Zones {
	tb.Helper()
	zones := lookuptest.New()
	require.NoError(tb, zones.Add("example.org", testZone))
	return zones
}

// packet parses hexadecimal bytes; "QNAME" stands for www.example.org, and "Q" for that name with
// type A and class IN.
func packet(tb testing.TB, s string) []byte {
	tb.Helper()
	name := "03777777076578616d706c65036f726700"
	s = strings.ReplaceAll(s, "QNAME", name)
	s = strings.ReplaceAll(s, "Q", name+"00010001")
	b, err := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	require.NoError(tb, err)
	return b
}

func packed(t testing.TB, m *dns.Msg) []byte {
	t.Helper()
	b, err := m.Pack()
	require.NoError(t, err)
	return b
}

func unpacked(t testing.TB, packet []byte) *dns.Msg {
	t.Helper()
	m := new(dns.Msg)
	require.NoError(t, m.Unpack(packet))
	return m
}

// handle returns the reply to a query over UDP, without using a socket.
func handle(t testing.TB, s *Server, query *dns.Msg) *dns.Msg {
	t.Helper()
	return unpacked(t, s.Handle(packed(t, query), nil, UDP))
}

// ednsQuery returns a query with an OPT record that contains the options.
func ednsQuery(name string, qtype uint16, options ...dns.EDNS0) *dns.Msg {
	m := new(dns.Msg).SetQuestion(name, qtype).SetEdns0(1232, false)
	addOptions(m, options...)
	return m
}

func addOptions(m *dns.Msg, options ...dns.EDNS0) {
	opt := m.IsEdns0()
	opt.Option = append(opt.Option, options...)
}

// optionOf returns the first EDNS option of type T, or nil.
func optionOf[T dns.EDNS0](m *dns.Msg) (none T) {
	if m.IsEdns0() == nil {
		return none
	}
	for _, option := range m.IsEdns0().Option {
		if found, ok := option.(T); ok {
			return found
		}
	}
	return none
}

// answerData returns the addresses and targets in the answer section, separated by spaces.
func answerData(m *dns.Msg) string {
	var data []string
	for _, rr := range m.Answer {
		data = append(data, dns.Field(rr, 1))
	}
	return strings.Join(data, " ")
}

func TestMessage(t *testing.T) {
	s := testServer(t, fixed(exampleZones(t)))
	tests := []struct {
		rule, packet string
		want         string // rcode and flags as in the golden files; "" for no reply
	}{
		{rule: "RFC 1035 4.1.1: a query is answered", packet: "1234 0000 0001 0000 0000 0000 Q", want: "NOERROR aa"},
		{rule: "no reply to less than a header", packet: "1234 0000 0001 0000 0000 00", want: ""},
		{rule: "no reply to an empty message", packet: "", want: ""},
		{rule: "no reply to a reply", packet: "1234 8000 0001 0000 0000 0000 Q", want: ""},
		{rule: "no reply to a malformed reply", packet: "1234 8000 0001 0000 0000 0000 ff", want: ""},
		{rule: "RFC 9619: no question", packet: "1234 0000 0000 0000 0000 0000", want: "FORMERR"},
		{
			rule:   "RFC 7873 5.4: a cookie without a question is not supported here",
			packet: "1234 0000 0000 0000 0000 0001 00 0029 04d0 00000000 000c 000a 0008 0102030405060708",
			want:   "FORMERR",
		},
		{rule: "RFC 9619: two questions", packet: "1234 0000 0002 0000 0000 0000 Q Q", want: "FORMERR"},
		{rule: "question cut short", packet: "1234 0000 0001 0000 0000 0000 QNAME 0001 00", want: "FORMERR"},
		{rule: "a name without an end", packet: "1234 0000 0001 0000 0000 0000 03777777", want: "FORMERR"},
		{rule: "a pointer in a question", packet: "1234 0000 0001 0000 0000 0000 c00c 0001 0001", want: "FORMERR"},
		{rule: "RFC 6891 5: extended label types", packet: "1234 0000 0001 0000 0000 0000 41 77 00 0001 0001", want: "FORMERR"},
		{rule: "bytes after the message are ignored", packet: "1234 0000 0001 0000 0000 0000 Q 00", want: "NOERROR aa"},
		{rule: "a missing record", packet: "1234 0000 0001 0000 0000 0001 Q", want: "FORMERR"},
		{rule: "an answer in a query is ignored", packet: "1234 0000 0001 0001 0000 0000 Q 00 0001 0001 00000000 0000", want: "NOERROR aa"},
		{
			rule:   "a SOA after a question other than IXFR is ignored",
			packet: "1234 0000 0001 0000 0001 0000 Q 00 0006 0001 00000000 0000",
			want:   "NOERROR aa",
		},
		{
			rule:   "RFC 1995 3: a SOA after an IXFR question",
			packet: "1234 0000 0001 0000 0001 0000 QNAME 00fb 0001 00 0006 0001 00000000 0000",
			want:   "REFUSED",
		},
		{
			rule:   "RFC 6891 6.1.1: OPT in the answer section",
			packet: "1234 0000 0001 0001 0000 0000 Q 00 0029 04d0 00000000 0000",
			want:   "FORMERR",
		},
		{rule: "too many records", packet: "1234 0000 0001 0009 0000 0000 Q 00 0001 0001 00000000 0000", want: "FORMERR"},
		{rule: "rdata longer than the message", packet: "1234 0000 0001 0000 0000 0001 Q 00 0010 0001 00000000 00ff 00", want: "FORMERR"},
		{
			rule:   "other additional records are ignored",
			packet: "1234 0000 0001 0000 0000 0001 Q c00c 0010 0001 00000000 0002 0161",
			want:   "NOERROR aa",
		},
		{rule: "RFC 1996: NOTIFY", packet: "1234 2000 0001 0000 0000 0000 QNAME 0006 0001", want: "NOTIMP"},
		{rule: "RFC 2136: UPDATE", packet: "1234 2800 0001 0000 0000 0000 QNAME 0006 0001", want: "NOTIMP"},
		{rule: "RFC 1035: STATUS", packet: "1234 1000 0001 0000 0000 0000 Q", want: "NOTIMP"},
		{rule: "RFC 8490 5.4: DSO has no question", packet: "1234 3000 0000 0000 0000 0000", want: "NOTIMP"},
		{
			rule:   "RFC 1035: IQUERY has no question",
			packet: "1234 0800 0000 0001 0000 0000 00 0001 0001 00000000 0004 c0000201",
			want:   "NOTIMP",
		},
		{rule: "RFC 1035: two questions with an unknown opcode", packet: "1234 7800 0002 0000 0000 0000 Q Q", want: "NOTIMP"},
		{rule: "RFC 1035: half a question with an unknown opcode", packet: "1234 7800 0001 0000 0000 0000 QNAME 00", want: "NOTIMP"},
		{
			rule:   "RFC 6891 6.1.1: OPT with another opcode",
			packet: "1234 1000 0001 0000 0000 0001 Q 00 0029 04d0 00000000 0000",
			want:   "NOTIMP",
		},
		{
			rule:   "RFC 6891 6.1.3: version 1 with another opcode",
			packet: "1234 3000 0000 0000 0000 0001 00 0029 04d0 00010000 0000",
			want:   "BADVERS",
		},
		{rule: "RFC 1035: opcode 15", packet: "1234 7800 0001 0000 0000 0000 Q", want: "NOTIMP"},
		{rule: "RFC 1035 6.2: class ANY is never authoritative", packet: "1234 0000 0001 0000 0000 0000 QNAME 0001 00ff", want: "NOERROR"},
		{rule: "class HS", packet: "1234 0000 0001 0000 0000 0000 QNAME 0001 0004", want: "REFUSED"},
		{rule: "no name owns QTYPE OPT", packet: "1234 0000 0001 0000 0000 0000 QNAME 0029 0001", want: "NOERROR aa"},
		{rule: "no name owns QTYPE TSIG", packet: "1234 0000 0001 0000 0000 0000 QNAME 00fa 0001", want: "NOERROR aa"},
		{rule: "no name owns QTYPE 0", packet: "1234 0000 0001 0000 0000 0000 QNAME 0000 0001", want: "NOERROR aa"},
		{
			rule:   "RFC 9824 3.5: NXNAME is only used in NSEC records",
			packet: "1234 0000 0001 0000 0000 0000 QNAME 0080 0001",
			want:   "FORMERR",
		},
		{rule: "no name owns QTYPE 65535", packet: "1234 0000 0001 0000 0000 0000 QNAME ffff 0001", want: "NOERROR aa"},
		{rule: "no name owns QTYPE MAILB", packet: "1234 0000 0001 0000 0000 0000 QNAME 00fd 0001", want: "NOERROR aa"},
		{
			rule:   "RFC 6891 6.1.1: OPT is answered with OPT",
			packet: "1234 0000 0001 0000 0000 0001 Q 00 0029 04d0 00000000 0000",
			want:   "NOERROR aa",
		},
		{rule: "RFC 3225: DO is copied", packet: "1234 0000 0001 0000 0000 0001 Q 00 0029 04d0 00008000 0000", want: "NOERROR aa do"},
		{rule: "RFC 6891 6.1.3: version 1", packet: "1234 0000 0001 0000 0000 0001 Q 00 0029 04d0 00010000 0000", want: "BADVERS"},
		{
			rule:   "RFC 6891 6.1.1: two OPTs",
			packet: "1234 0000 0001 0000 0000 0002 Q 00 0029 04d0 00000000 0000 00 0029 04d0 00000000 0000",
			want:   "FORMERR",
		},
		{
			rule:   "RFC 6891 6.1.2: OPT not at the root",
			packet: "1234 0000 0001 0000 0000 0001 Q 0161 00 0029 04d0 00000000 0000",
			want:   "FORMERR",
		},
		{
			rule:   "RFC 6891 6.1.2: an option longer than the OPT",
			packet: "1234 0000 0001 0000 0000 0001 Q 00 0029 04d0 00000000 0006 ff00 0003 0102",
			want:   "FORMERR",
		},
		{
			rule:   "RFC 6891 6.1.2: half an option",
			packet: "1234 0000 0001 0000 0000 0001 Q 00 0029 04d0 00000000 0003 ff00 00",
			want:   "FORMERR",
		},
		{
			rule:   "RFC 6891 6.1.2: unknown options are ignored",
			packet: "1234 0000 0001 0000 0000 0001 Q 00 0029 04d0 00000000 0006 ff00 0002 0102",
			want:   "NOERROR aa",
		},
		{
			rule:   "RFC 6891 7: OPT after two questions",
			packet: "1234 0000 0002 0000 0000 0001 Q Q 00 0029 04d0 00000000 0000",
			want:   "FORMERR",
		},
		{
			rule:   "RFC 6891 7: OPT after two questions with another opcode",
			packet: "1234 1000 0002 0000 0000 0001 Q Q 00 0029 04d0 00000000 0000",
			want:   "NOTIMP",
		},
		{
			rule:   "RFC 6891 7: OPT after too many records",
			packet: "1234 0000 0001 0000 0008 0001 Q" + strings.Repeat(" 00 0001 0001 00000000 0000", 8) + " 00 0029 04d0 00000000 0000",
			want:   "FORMERR",
		},
		{
			rule:   "RFC 6891 6.1.3: version 1 after two questions",
			packet: "1234 0000 0002 0000 0000 0001 Q Q 00 0029 04d0 00010000 0000",
			want:   "BADVERS",
		},
		{rule: "RD and CD are copied; AD, Z and RA are not", packet: "1234 01f0 0001 0000 0000 0000 Q", want: "NOERROR aa rd cd"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			p := packet(t, tt.packet)

			reply := s.Handle(p, nil, UDP)

			if tt.want == "" {
				assert.Nil(t, reply)
				return
			}

			m := unpacked(t, reply)
			assert.Equal(t, tt.want, renderHeader(m))
			assert.Equal(t, p[:2], reply[:2], "ID")
			assert.Equal(t, int(p[2]>>3&15), m.Opcode)
			if !strings.Contains(tt.rule, "RFC 7873") {
				assert.Equal(t, strings.Contains(tt.packet, "0029 04d0"), m.IsEdns0() != nil, "the reply has an OPT if the query has one")
			}
		})
	}
}

func TestReplyCopiesQuestionExactly(t *testing.T) {
	s := testServer(t, fixed(exampleZones(t)))
	p := packet(t, "1234 0000 0001 0000 0000 0000 03775777 076558616d706c45 034f7267 00 0001 0001")

	reply := s.Handle(p, nil, UDP)

	assert.Equal(t, p[message.HeaderSize:], reply[message.HeaderSize:len(p)])
}

// RFC 5001 section 2.1.
func TestNSIDIsNotSentUnasked(t *testing.T) {
	s := testServer(t, fixed(exampleZones(t)))

	r := handle(t, s, ednsQuery("www.example.org.", dns.TypeA))

	assert.Empty(t, r.IsEdns0().Option)
}

// RFC 5001 section 2.2.
func TestNSIDIsTheIdentity(t *testing.T) {
	s := testServer(t, fixed(exampleZones(t)))

	r := handle(t, s, ednsQuery("www.example.org.", dns.TypeA, &dns.EDNS0_NSID{Code: dns.EDNS0NSID}))

	require.Len(t, r.IsEdns0().Option, 1)
	assert.Equal(t, hex.EncodeToString([]byte("node-1")), optionOf[*dns.EDNS0_NSID](r).Nsid)
}

func TestNoDataYetIsServfail(t *testing.T) {
	s := testServer(t, func() View { return nil })

	assert.Equal(t, "SERVFAIL\n", ask(t, s, "www.example.org. A +size=1232"))
}

// panicView is a view with a bug.
type panicView struct{ View }

func (panicView) Zone([]byte) (record.ZoneRef, bool) { panic("bug in a test") }

func (panicView) Close() {}

func TestPanicIsServfail(t *testing.T) {
	s := testServer(t, func() View { return panicView{} })

	m := unpacked(t, s.Handle(packet(t, "1234 0100 0001 0000 0000 0000 Q"), nil, UDP))

	assert.Equal(t, dns.RcodeServerFailure, m.Rcode)
	assert.EqualValues(t, 0x1234, m.Id)
	assert.True(t, m.RecursionDesired)
	assert.EqualValues(t, 1, s.Stats().Panics)
}

func TestStatsCountReplies(t *testing.T) {
	s := testServer(t, fixed(exampleZones(t)))
	for _, q := range []string{"www.example.org. A", "www.example.org. A", "no.example.org. MX +tcp", "x.net. CAA"} {
		ask(t, s, q)
	}

	s.Handle(packet(t, "1234 8000 0001 0000 0000 0000 Q"), nil, UDP)

	got := s.Stats()
	assert.ElementsMatch(t, []ReplyCount{
		{Transport: UDP, Type: "A", Rcode: "NOERROR", Count: 2},
		{Transport: TCP, Type: "MX", Rcode: "NXDOMAIN", Count: 1},
		{Transport: UDP, Type: "other", Rcode: "REFUSED", Count: 1},
	}, got.Replies)
	assert.EqualValues(t, 4, got.Total())
	assert.EqualValues(t, 1, got.Dropped["reply"])
}

// Compressed names must be decoded to the original ones, in any case, and pointers must not exceed
// offset 16383.
func TestCompression(t *testing.T) {
	zones := lookuptest.New()
	var text strings.Builder
	text.WriteString("@ SOA ns1 h 1 2 3 4 5\n@ NS ns1\n")
	var want []string

	for i := range 1200 {
		name := "a-rather-long-label-" + hex.EncodeToString([]byte{byte(i >> 8), byte(i)}) +
			".Sub" + hex.EncodeToString([]byte{byte(i % 150)})
		text.WriteString("many MX 10 " + name + "\n")
		want = append(want, strings.ToLower(name)+".example.org.")
	}

	require.NoError(t, zones.Add("example.org", text.String()))
	s := testServer(t, fixed(zones))

	reply := s.Handle(packed(t, new(dns.Msg).SetQuestion("mAnY.eXaMpLe.oRg.", dns.TypeMX)), nil, TCP)

	a := unpacked(t, reply)
	require.False(t, a.Truncated)
	require.GreaterOrEqual(t, len(reply), 0x3fff)

	var targets []string
	for _, rr := range a.Answer {
		require.Equal(t, "many.example.org.", strings.ToLower(rr.Header().Name))
		targets = append(targets, strings.ToLower(rr.(*dns.MX).Mx))
	}
	slices.Sort(targets)
	assert.Equal(t, want, targets)
}

func TestRequiredGlueThatDoesNotFitSetsTC(t *testing.T) {
	zones := lookuptest.New()
	var text strings.Builder
	text.WriteString("@ SOA ns1 h 1 2 3 4 5\n@ NS ns1\n")

	for i := range 13 {
		l := string(rune('a' + i))
		text.WriteString("in NS " + l + ".in\n" + l + ".in A 192.0.2.1\n" + l + ".in AAAA 2001:db8::1\n")
		text.WriteString("sib NS " + l + ".x.other\n" + l + ".x.other A 192.0.2.1\n" + l + ".x.other AAAA 2001:db8::1\n")
	}

	for i := range lookup.MaxGlue {
		fmt.Fprintf(&text, "many NS n%d.many\nn%[1]d.many A 192.0.2.1\nn%[1]d.many AAAA 2001:db8::1\n", i)
	}
	require.NoError(t, zones.Add("example.org", text.String()))
	s := testServer(t, fixed(zones))

	tests := []struct {
		rule, question string
		tc             bool
	}{
		{rule: "RFC 9471 3.1: all in-domain glue is required", question: "x.many.example.org. A +size=4096", tc: true},
		{rule: "RFC 9471 3.1: in-domain glue is required", question: "x.in.example.org. A", tc: true},
		{rule: "RFC 9471 3.1: and present, if it fits", question: "x.in.example.org. A +size=1232", tc: false},
		{rule: "RFC 9471 3.2: sibling glue is optional", question: "x.sib.example.org. A", tc: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got, _, _ := strings.Cut(ask(t, s, tt.question), "\n")
			assert.Equal(t, tt.tc, strings.Contains(got, " tc"))
		})
	}
}

func TestRepliesRespectPayloadSize(t *testing.T) {
	zones := lookuptest.New()
	text := "@ SOA ns1 h 1 2 3 4 5\n@ NS ns1\n"
	for n := range 60 {
		for range 3 {
			text += strings.Repeat("x", n+1) + " TXT " + strings.Repeat("y", 5*n+1)[:min(5*n+1, 255)] + "\n"
			text += strings.Repeat("x", n+1) + " TXT " + strings.Repeat("z", 4*n+1) + "\n"
		}
	}

	require.NoError(t, zones.Add("example.org", text))
	s := testServer(t, fixed(zones))

	var complete, truncated int
	for n := range 60 {
		for size := uint16(500); size < 700; size += 7 {
			m := new(dns.Msg)
			m.SetQuestion(strings.Repeat("x", n+1)+".example.org.", dns.TypeTXT)
			m.SetEdns0(size, true)

			reply := s.Handle(packed(t, m), nil, UDP)

			require.LessOrEqual(t, len(reply), max(512, int(size)))
			if a := unpacked(t, reply); a.Truncated {
				require.Empty(t, a.Answer, "size %d", size)
				truncated++
			} else {
				require.Len(t, a.Answer, 2, "size %d", size)
				complete++
			}
		}
	}

	assert.NotZero(t, complete)
	assert.NotZero(t, truncated)
}
