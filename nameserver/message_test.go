package nameserver

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"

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
	if err := zones.Add("example.org", testZone); err != nil {
		tb.Fatal(err)
	}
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
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func TestMessage(t *testing.T) {
	s := testServer(t, fixed(exampleZones(t)))
	for _, tt := range []struct {
		rule, packet string
		want         string // rcode and flags as in the golden files; "" for no reply
	}{
		{"RFC 1035 4.1.1: a query is answered", "1234 0000 0001 0000 0000 0000 Q", "NOERROR aa"},
		{"no reply to less than a header", "1234 0000 0001 0000 0000 00", ""},
		{"no reply to an empty message", "", ""},
		{"no reply to a reply", "1234 8000 0001 0000 0000 0000 Q", ""},
		{"no reply to a malformed reply", "1234 8000 0001 0000 0000 0000 ff", ""},
		{"RFC 9619: no question", "1234 0000 0000 0000 0000 0000", "FORMERR"},
		{
			"RFC 7873 5.4: a cookie without a question is not supported here",
			"1234 0000 0000 0000 0000 0001 00 0029 04d0 00000000 000c 000a 0008 0102030405060708", "FORMERR",
		},
		{"RFC 9619: two questions", "1234 0000 0002 0000 0000 0000 Q Q", "FORMERR"},
		{"question cut short", "1234 0000 0001 0000 0000 0000 QNAME 0001 00", "FORMERR"},
		{"a name without an end", "1234 0000 0001 0000 0000 0000 03777777", "FORMERR"},
		{"a pointer in a question", "1234 0000 0001 0000 0000 0000 c00c 0001 0001", "FORMERR"},
		{"RFC 6891 5: extended label types", "1234 0000 0001 0000 0000 0000 41 77 00 0001 0001", "FORMERR"},
		{"bytes after the message are ignored", "1234 0000 0001 0000 0000 0000 Q 00", "NOERROR aa"},
		{"a missing record", "1234 0000 0001 0000 0000 0001 Q", "FORMERR"},
		{"an answer in a query is ignored", "1234 0000 0001 0001 0000 0000 Q 00 0001 0001 00000000 0000", "NOERROR aa"},
		{"a SOA after a question other than IXFR is ignored", "1234 0000 0001 0000 0001 0000 Q 00 0006 0001 00000000 0000", "NOERROR aa"},
		{"RFC 1995 3: a SOA after an IXFR question", "1234 0000 0001 0000 0001 0000 QNAME 00fb 0001 00 0006 0001 00000000 0000", "REFUSED"},
		{"RFC 6891 6.1.1: OPT in the answer section", "1234 0000 0001 0001 0000 0000 Q 00 0029 04d0 00000000 0000", "FORMERR"},
		{"too many records", "1234 0000 0001 0009 0000 0000 Q 00 0001 0001 00000000 0000", "FORMERR"},
		{"rdata longer than the message", "1234 0000 0001 0000 0000 0001 Q 00 0010 0001 00000000 00ff 00", "FORMERR"},
		{"other additional records are ignored", "1234 0000 0001 0000 0000 0001 Q c00c 0010 0001 00000000 0002 0161", "NOERROR aa"},
		{"RFC 1996: NOTIFY", "1234 2000 0001 0000 0000 0000 QNAME 0006 0001", "NOTIMP"},
		{"RFC 2136: UPDATE", "1234 2800 0001 0000 0000 0000 QNAME 0006 0001", "NOTIMP"},
		{"RFC 1035: STATUS", "1234 1000 0001 0000 0000 0000 Q", "NOTIMP"},
		{"RFC 8490 5.4: DSO has no question", "1234 3000 0000 0000 0000 0000", "NOTIMP"},
		{"RFC 1035: IQUERY has no question", "1234 0800 0000 0001 0000 0000 00 0001 0001 00000000 0004 c0000201", "NOTIMP"},
		{"RFC 1035: two questions with an unknown opcode", "1234 7800 0002 0000 0000 0000 Q Q", "NOTIMP"},
		{"RFC 1035: half a question with an unknown opcode", "1234 7800 0001 0000 0000 0000 QNAME 00", "NOTIMP"},
		{"RFC 6891 6.1.1: OPT with another opcode", "1234 1000 0001 0000 0000 0001 Q 00 0029 04d0 00000000 0000", "NOTIMP"},
		{"RFC 6891 6.1.3: version 1 with another opcode", "1234 3000 0000 0000 0000 0001 00 0029 04d0 00010000 0000", "BADVERS"},
		{"RFC 1035: opcode 15", "1234 7800 0001 0000 0000 0000 Q", "NOTIMP"},
		{"RFC 1035 6.2: class ANY is never authoritative", "1234 0000 0001 0000 0000 0000 QNAME 0001 00ff", "NOERROR"},
		{"class HS", "1234 0000 0001 0000 0000 0000 QNAME 0001 0004", "REFUSED"},
		{"no name owns QTYPE OPT", "1234 0000 0001 0000 0000 0000 QNAME 0029 0001", "NOERROR aa"},
		{"no name owns QTYPE TSIG", "1234 0000 0001 0000 0000 0000 QNAME 00fa 0001", "NOERROR aa"},
		{"no name owns QTYPE 0", "1234 0000 0001 0000 0000 0000 QNAME 0000 0001", "NOERROR aa"},
		{"RFC 9824 3.5: NXNAME is only used in NSEC records", "1234 0000 0001 0000 0000 0000 QNAME 0080 0001", "FORMERR"},
		{"no name owns QTYPE 65535", "1234 0000 0001 0000 0000 0000 QNAME ffff 0001", "NOERROR aa"},
		{"no name owns QTYPE MAILB", "1234 0000 0001 0000 0000 0000 QNAME 00fd 0001", "NOERROR aa"},
		{"RFC 6891 6.1.1: OPT is answered with OPT", "1234 0000 0001 0000 0000 0001 Q 00 0029 04d0 00000000 0000", "NOERROR aa"},
		{"RFC 3225: DO is copied", "1234 0000 0001 0000 0000 0001 Q 00 0029 04d0 00008000 0000", "NOERROR aa do"},
		{"RFC 6891 6.1.3: version 1", "1234 0000 0001 0000 0000 0001 Q 00 0029 04d0 00010000 0000", "BADVERS"},
		{"RFC 6891 6.1.1: two OPTs", "1234 0000 0001 0000 0000 0002 Q 00 0029 04d0 00000000 0000 00 0029 04d0 00000000 0000", "FORMERR"},
		{"RFC 6891 6.1.2: OPT not at the root", "1234 0000 0001 0000 0000 0001 Q 0161 00 0029 04d0 00000000 0000", "FORMERR"},
		{
			"RFC 6891 6.1.2: an option longer than the OPT",
			"1234 0000 0001 0000 0000 0001 Q 00 0029 04d0 00000000 0006 ff00 0003 0102", "FORMERR",
		},
		{"RFC 6891 6.1.2: half an option", "1234 0000 0001 0000 0000 0001 Q 00 0029 04d0 00000000 0003 ff00 00", "FORMERR"},
		{
			"RFC 6891 6.1.2: unknown options are ignored",
			"1234 0000 0001 0000 0000 0001 Q 00 0029 04d0 00000000 0006 ff00 0002 0102", "NOERROR aa",
		},
		{"RFC 6891 7: OPT after two questions", "1234 0000 0002 0000 0000 0001 Q Q 00 0029 04d0 00000000 0000", "FORMERR"},
		{
			"RFC 6891 7: OPT after two questions with another opcode",
			"1234 1000 0002 0000 0000 0001 Q Q 00 0029 04d0 00000000 0000", "NOTIMP",
		},
		{
			"RFC 6891 7: OPT after too many records",
			"1234 0000 0001 0000 0008 0001 Q" + strings.Repeat(" 00 0001 0001 00000000 0000", 8) + " 00 0029 04d0 00000000 0000", "FORMERR",
		},
		{"RFC 6891 6.1.3: version 1 after two questions", "1234 0000 0002 0000 0000 0001 Q Q 00 0029 04d0 00010000 0000", "BADVERS"},
		{"RD and CD are copied; AD, Z and RA are not", "1234 01f0 0001 0000 0000 0000 Q", "NOERROR aa rd cd"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			p := packet(t, tt.packet)
			reply := s.Handle(p, nil, UDP)
			if reply == nil || tt.want == "" {
				if reply != nil || tt.want != "" {
					t.Fatalf("got reply % x, want %q", reply, tt.want)
				}
				return
			}
			var m dns.Msg
			if err := m.Unpack(reply); err != nil {
				t.Fatalf("cannot unpack the reply % x: %v", reply, err)
			}
			if got, _, _ := strings.Cut(render(&m), "\n"); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
			if !bytes.Equal(reply[:2], p[:2]) || m.Opcode != int(p[2]>>3&15) {
				t.Errorf("wrong ID or opcode: % x", reply[:4])
			}
			hasOPT := strings.Contains(tt.packet, "0029 04d0")
			if hasOPT != (m.IsEdns0() != nil) && !strings.Contains(tt.rule, "RFC 7873") {
				t.Errorf("OPT in the query: %v, in the reply: %v", hasOPT, m.IsEdns0())
			}
		})
	}
}

func TestReplyCopiesQuestionExactly(t *testing.T) {
	s := testServer(t, fixed(exampleZones(t)))
	p := packet(t, "1234 0000 0001 0000 0000 0000 03775777 076558616d706c45 034f7267 00 0001 0001")
	reply := s.Handle(p, nil, UDP)
	if !bytes.Equal(reply[message.HeaderSize:len(p)], p[message.HeaderSize:]) {
		t.Errorf("sent % x, got % x", p[message.HeaderSize:], reply[message.HeaderSize:])
	}
}

func TestNSID(t *testing.T) {
	s := testServer(t, fixed(exampleZones(t)))
	ask := func(nsid bool) []dns.EDNS0 {
		m := new(dns.Msg)
		m.SetQuestion("www.example.org.", dns.TypeA)
		m.SetEdns0(1232, false)
		if nsid {
			m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_NSID{Code: dns.EDNS0NSID})
		}
		p, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		var a dns.Msg
		if err := a.Unpack(s.Handle(p, nil, UDP)); err != nil {
			t.Fatal(err)
		}
		return a.IsEdns0().Option
	}
	if got := ask(false); len(got) != 0 {
		t.Errorf("RFC 5001 2.1: not requested, got %v", got)
	}
	if got := ask(true); len(got) != 1 || got[0].(*dns.EDNS0_NSID).Nsid != hex.EncodeToString([]byte("node-1")) {
		t.Errorf("RFC 5001 2.2: requested, got %v", got)
	}
}

func TestNoDataYet(t *testing.T) {
	s, err := New(Options{View: func() View { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	if got := ask(t, s, "www.example.org. A +size=1232"); !strings.HasPrefix(got, "SERVFAIL\n") {
		t.Errorf("without a view: got %s, want SERVFAIL", got)
	}
}

// panicView is a view with a bug.
type panicView struct{ View }

func (panicView) Zone([]byte) (record.ZoneRef, bool) { panic("bug in a test") }

func (panicView) Close() {}

func TestPanicIsServfail(t *testing.T) {
	s, err := New(Options{View: func() View { return panicView{} }})
	if err != nil {
		t.Fatal(err)
	}
	p := packet(t, "1234 0100 0001 0000 0000 0000 Q")
	var m dns.Msg
	if err := m.Unpack(s.Handle(p, nil, UDP)); err != nil || m.Rcode != dns.RcodeServerFailure || m.Id != 0x1234 || !m.RecursionDesired {
		t.Errorf("got %v, %v; want SERVFAIL", m.MsgHdr, err)
	}
	if n := s.Stats().Panics; n != 1 {
		t.Errorf("%d panics counted, want 1", n)
	}
}

func TestStatsCountReplies(t *testing.T) {
	s := testServer(t, fixed(exampleZones(t)))
	for _, q := range []string{"www.example.org. A", "www.example.org. A", "no.example.org. MX +tcp", "x.net. CAA"} {
		ask(t, s, q)
	}
	s.Handle(packet(t, "1234 8000 0001 0000 0000 0000 Q"), nil, UDP)
	got := s.Stats()
	want := map[ReplyCount]bool{{UDP, "A", "NOERROR", 2}: true, {TCP, "MX", "NXDOMAIN", 1}: true, {UDP, "other", "REFUSED", 1}: true}
	if len(got.Replies) != len(want) || got.Total() != 4 || got.Dropped["reply"] != 1 {
		t.Errorf("got %+v", got)
	}
	for _, r := range got.Replies {
		if !want[r] {
			t.Errorf("unexpected %+v", r)
		}
	}
}

// Compressed names must be decoded to the original ones, in any case, and pointers must not exceed
// offset 16383.
func TestCompression(t *testing.T) {
	zones := lookuptest.New()
	var text strings.Builder
	text.WriteString("@ SOA ns1 h 1 2 3 4 5\n@ NS ns1\n")
	want := make(map[string]bool)
	for i := range 1200 {
		name := "a-rather-long-label-" + hex.EncodeToString([]byte{byte(i >> 8), byte(i)}) +
			".Sub" + hex.EncodeToString([]byte{byte(i % 150)})
		text.WriteString("many MX 10 " + name + "\n")
		want[strings.ToLower(name)+".example.org."] = true
	}
	if err := zones.Add("example.org", text.String()); err != nil {
		t.Fatal(err)
	}
	s := testServer(t, fixed(zones))
	m := new(dns.Msg)
	m.SetQuestion("mAnY.eXaMpLe.oRg.", dns.TypeMX)
	p, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	reply := s.Handle(p, nil, TCP)
	var a dns.Msg
	if err := a.Unpack(reply); err != nil || a.Truncated {
		t.Fatalf("got the header %v, error %v; want a complete reply", a.MsgHdr, err)
	}
	if len(reply) < 0x3fff {
		t.Fatalf("%d bytes do not test the maximum pointer", len(reply))
	}
	for _, rr := range a.Answer {
		if name := strings.ToLower(rr.(*dns.MX).Mx); !want[name] {
			t.Fatalf("unexpected target %s", name)
		} else {
			delete(want, name)
		}
		if !strings.EqualFold(rr.Header().Name, "many.example.org.") {
			t.Fatalf("owner %s", rr.Header().Name)
		}
	}
	if len(want) != 0 {
		t.Errorf("%d names are missing", len(want))
	}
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
	if err := zones.Add("example.org", text.String()); err != nil {
		t.Fatal(err)
	}
	s := testServer(t, fixed(zones))
	for _, tt := range []struct {
		rule, question string
		tc             bool
	}{
		{"RFC 9471 3.1: all in-domain glue is required", "x.many.example.org. A +size=4096", true},
		{"RFC 9471 3.1: in-domain glue is required", "x.in.example.org. A", true},
		{"RFC 9471 3.1: and present, if it fits", "x.in.example.org. A +size=1232", false},
		{"RFC 9471 3.2: sibling glue is optional", "x.sib.example.org. A", false},
	} {
		got, _, _ := strings.Cut(ask(t, s, tt.question), "\n")
		if tc := strings.Contains(got, " tc"); tc != tt.tc {
			t.Errorf("%s: %s: got %q, TC should be %v", tt.rule, tt.question, got, tt.tc)
		}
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
	if err := zones.Add("example.org", text); err != nil {
		t.Fatal(err)
	}
	s := testServer(t, fixed(zones))
	complete := 0
	truncated := 0
	for n := range 60 {
		for size := uint16(500); size < 700; size += 7 {
			m := new(dns.Msg)
			m.SetQuestion(strings.Repeat("x", n+1)+".example.org.", dns.TypeTXT)
			m.SetEdns0(size, true)
			p, _ := m.Pack()
			reply := s.Handle(p, nil, UDP)
			var a dns.Msg
			if err := a.Unpack(reply); err != nil || len(reply) > max(512, int(size)) {
				t.Fatalf("%d bytes for a payload size of %d: %v", len(reply), size, err)
			}
			if a.Truncated {
				truncated++
			} else {
				complete++
			}
			if (len(a.Answer) != 0 && len(a.Answer) != 2) || (len(a.Answer) == 0) != a.Truncated {
				t.Fatalf("part of an RRset: %d records, TC %v", len(a.Answer), a.Truncated)
			}
		}
	}
	if complete == 0 || truncated == 0 {
		t.Errorf("%d complete, %d truncated: the size limit was not tested", complete, truncated)
	}
}
