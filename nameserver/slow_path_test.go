package nameserver

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

var keySecret = []byte("0123456789abcdef0123456789abcdef")

// withKeys returns access rules and the TSIG keys "good." and "other.".
func withKeys(t *testing.T, rules ...access.Rule) func() *access.Snapshot {
	t.Helper()
	st := storetest.New(t)
	path := filepath.Join(t.TempDir(), "secret.key")
	if err := access.Init(path); err != nil {
		t.Fatal(err)
	}
	sealed := access.NewSecret(path)
	e := &access.Editor{
		Secret: sealed,
		View:   func() access.View { return st.View() },
		Propose: func(_ context.Context, c []record.Change) ([]record.Result, error) {
			return st.Apply(c...), nil
		},
	}
	for _, name := range []string{"good.", "other."} {
		_, err := e.AddKey(t.Context(), &tsig.Key{Name: record.MustName(name), Algorithm: tsig.SHA256, MinMAC: 32, Secret: keySecret})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, r := range rules {
		if _, _, err := e.AddRule(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	cache := access.NewCache(sealed)
	return func() *access.Snapshot {
		v := st.View()
		defer v.Close()
		return cache.At(v)
	}
}

// signedQuery signs m with key. It returns the packet and the MAC, which is needed to verify the
// reply.
func signedQuery(t *testing.T, m *dns.Msg, key string, secret []byte, at time.Time) (packet []byte, mac string) {
	t.Helper()
	m.SetTsig(key, dns.HmacSHA256, 300, at.Unix())
	packet, mac, err := dns.TsigGenerate(m, base64.StdEncoding.EncodeToString(secret), "", false)
	if err != nil {
		t.Fatal(err)
	}
	return packet, mac
}

// RFC 8945 section 5.3: every response to a signed request is signed, errors included.
func TestSignedQueries(t *testing.T) {
	var catchUps atomic.Int64
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, Access: withKeys(t), CatchUp: func() { catchUps.Add(1) }})
	ask := func(name string, qtype uint16) *dns.Msg {
		m := new(dns.Msg)
		m.SetQuestion(name, qtype)
		return m.SetEdns0(1232, false)
	}
	two := ask("www.example.org.", dns.TypeA)
	two.Question = append(two.Question, two.Question[0])
	status := ask("www.example.org.", dns.TypeA)
	status.Opcode = dns.OpcodeStatus
	version := ask("www.example.org.", dns.TypeA)
	version.IsEdns0().SetVersion(1)
	for _, tt := range []struct {
		rule   string
		m      *dns.Msg
		key    string
		secret []byte
		at     time.Duration
		rcode  int
		error  uint16
	}{
		{"an answer", ask("www.example.org.", dns.TypeA), "good.", keySecret, 0, dns.RcodeSuccess, 0},
		{"SOA", ask("example.org.", dns.TypeSOA), "GOOD.", keySecret, 0, dns.RcodeSuccess, 0},
		{"NXDOMAIN", ask("no.example.org.", dns.TypeA), "good.", keySecret, 0, dns.RcodeNameError, 0},
		{"a name in no local zone", ask("www.example.net.", dns.TypeA), "good.", keySecret, 0, dns.RcodeRefused, 0},
		{"a transfer without a handler", ask("example.org.", dns.TypeIXFR), "good.", keySecret, 0, dns.RcodeRefused, 0},
		{"FORMERR", two, "good.", keySecret, 0, dns.RcodeFormatError, 0},
		{"NOTIMP", status, "good.", keySecret, 0, dns.RcodeNotImplemented, 0},
		{"BADVERS", version, "good.", keySecret, 0, dns.RcodeBadVers, 0},
		{"RFC 8945 5.2.1: unknown key", ask("www.example.org.", dns.TypeA), "unknown.", keySecret, 0, dns.RcodeNotAuth, dns.RcodeBadKey},
		{"RFC 8945 5.2.2: wrong secret", ask("www.example.org.", dns.TypeA), "good.", keySecret[1:], 0, dns.RcodeNotAuth, dns.RcodeBadSig},
		{
			"RFC 8945 5.2.3: wrong time", ask("www.example.org.", dns.TypeA), "good.", keySecret, time.Hour,
			dns.RcodeNotAuth, dns.RcodeBadTime,
		},
	} {
		for _, network := range []string{"udp", "tcp"} {
			packet, mac := signedQuery(t, tt.m.Copy(), tt.key, tt.secret, time.Now().Add(-tt.at))
			reply := exchangeRaw(t, network, addrs[0].String(), packet)
			m := new(dns.Msg)
			if err := m.Unpack(reply); err != nil {
				t.Fatal(err)
			}
			ts := m.IsTsig()
			if m.Rcode != tt.rcode || ts == nil || ts.Error != tt.error {
				t.Errorf("%s over %s: got\n%v", tt.rule, network, m)
				continue
			}
			if tt.error == 0 {
				if err := dns.TsigVerify(reply, base64.StdEncoding.EncodeToString(keySecret), mac, false); err != nil {
					t.Errorf("%s over %s: %v", tt.rule, network, err)
				}
			}
		}
	}
	if n := catchUps.Load(); n != 2 {
		t.Errorf("CatchUp was called for %d of 2 signed SOA queries", n)
	}
}

// A large UDP reply leaves room for its signature.
func TestSignedAnswersFit(t *testing.T) {
	zone := "$ORIGIN example.org.\n@ 300 SOA ns admin 1 2 3 4 5\n@ 300 NS ns\nns 300 A 192.0.2.1\nbig 300 TXT"
	for i := range 9 {
		zone += fmt.Sprintf(" %d%s", i, strings.Repeat("x", 80))
	}
	st := storetest.New(t)
	st.LoadText(zone + "\n")
	s, _ := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, View: func() View { return st.View() }, Access: withKeys(t)})
	var total, complete int
	for size := uint16(512); size < 1300; size += 7 {
		m := new(dns.Msg)
		m.SetQuestion("big.example.org.", dns.TypeTXT)
		packet, _ := signedQuery(t, m.SetEdns0(size, false), "good.", keySecret, time.Now())
		reply := s.Handle(packet, nil, UDP)
		r := new(dns.Msg)
		if err := r.Unpack(reply); err != nil || len(reply) > int(size) || r.IsTsig() == nil {
			t.Fatalf("size %d: %d bytes, %v", size, len(reply), err)
		}
		total++
		if !r.Truncated {
			complete++
		}
	}
	if complete == 0 || complete == total {
		t.Errorf("%d of %d answers were complete", complete, total)
	}
}

// A client without permission sees nothing of a zone, not even through an alias in another zone.
// Zones without access rules are visible to everyone.
func TestAccessRules(t *testing.T) {
	const inner = "$ORIGIN inner.test.\n@ 300 SOA ns admin 1 2 3 4 5\n@ 300 NS ns\nns 300 A 192.0.2.1\nwww 300 A 192.0.2.80\n"
	const outer = "$ORIGIN outer.test.\n@ 300 SOA ns admin 1 2 3 4 5\n@ 300 NS ns.inner.test.\n" +
		"alias 300 CNAME www.inner.test.\nwww 300 A 192.0.2.81\n"
	st := storetest.New(t)
	const hidden = "$ORIGIN hidden.outer.test.\n@ 300 SOA ns admin 1 2 3 4 5\n@ 300 NS ns.inner.test.\n"
	st.LoadText(inner, outer, hidden)
	rules := withKeys(t,
		access.Rule{Zone: record.MustName("inner.test."), Key: record.MustName("good."), Allow: access.Query},
		access.Rule{Zone: record.MustName("hidden.outer.test."), Key: record.MustName("good."), Allow: access.Query},
		access.Rule{Zone: record.MustName("outer.test."), Key: record.MustName("good."), Allow: access.Transfer})
	var guards atomic.Pointer[access.Guards]
	guards.Store(rules().Guards(nil))
	s, addrs := serve(t, Options{
		Addrs:  []string{"127.0.0.1:0"},
		View:   func() View { return st.View() },
		Access: rules,
		Guards: func(View) *access.Guards { return guards.Load() },
	})
	for _, tt := range []struct {
		name, key string
		rcode     int
		answer    string
	}{
		// The parent zone answers: NXDOMAIN would also deny all names below it (RFC 8020).
		{"DS hidden.outer.test.", "", dns.RcodeSuccess, ""},
		{"hidden.outer.test.", "", dns.RcodeRefused, ""},
		{"www.inner.test.", "", dns.RcodeRefused, ""},
		{"no.inner.test.", "", dns.RcodeRefused, ""},
		{"www.inner.test.", "other.", dns.RcodeRefused, ""},
		{"www.inner.test.", "good.", dns.RcodeSuccess, "192.0.2.80"},
		{"www.outer.test.", "", dns.RcodeSuccess, "192.0.2.81"},
		{"alias.outer.test.", "", dns.RcodeSuccess, "www.inner.test."},
		{"alias.outer.test.", "good.", dns.RcodeSuccess, "www.inner.test. 192.0.2.80"},
	} {
		for _, network := range []string{"udp", "tcp"} {
			m := new(dns.Msg)
			m.SetQuestion(strings.TrimPrefix(tt.name, "DS "), dns.TypeA)
			if strings.HasPrefix(tt.name, "DS ") {
				m.Question[0].Qtype = dns.TypeDS
			}
			packet, err := m.Pack()
			if tt.key != "" {
				packet, _ = signedQuery(t, m, tt.key, keySecret, time.Now())
			}
			if err != nil {
				t.Fatal(err)
			}
			r := new(dns.Msg)
			if err := r.Unpack(exchangeRaw(t, network, addrs[0].String(), packet)); err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, rr := range r.Answer {
				got = append(got, strings.Fields(rr.String())[4])
			}
			if r.Rcode != tt.rcode || strings.Join(got, " ") != tt.answer {
				t.Errorf("%s by %q over %s: %s %q", tt.name, tt.key, network, dns.RcodeToString[r.Rcode], got)
			}
		}
	}
	guards.Store(nil)
	if r := new(dns.Msg); r.Unpack(s.Handle(mustPack(t, "www.inner.test."), nil, UDP)) != nil || len(r.Answer) != 1 {
		t.Errorf("without rules: %v", r)
	}
}

func mustPack(t *testing.T, name string) []byte {
	t.Helper()
	m := new(dns.Msg)
	m.SetQuestion(name, dns.TypeA)
	b, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// exchangeRaw sends a packet and returns the encoded reply.
func exchangeRaw(t *testing.T, network, to string, packet []byte) []byte {
	t.Helper()
	c := &dns.Client{Net: network, Timeout: testTimeout}
	conn, err := c.Dial(to)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(testTimeout))
	if _, err := conn.Write(packet); err != nil {
		t.Fatal(err)
	}
	conn.UDPSize = 4096
	reply, err := conn.ReadMsgHeader(nil)
	if err != nil {
		t.Fatal(err)
	}
	return reply
}

// Transfer requests reach Options.Transfer over supported transports only.
func TestTransferHandler(t *testing.T) {
	called := make(chan string, 1)
	transfer := func(p []byte, from netip.AddrPort, transport Transport, send func([]byte) error) error {
		called <- transport.String()
		if err := send(emptyReply(p)); err != nil {
			return err
		}
		return send(emptyReply(p))
	}
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, Transfer: transfer})
	for _, tt := range []struct {
		network string
		qtype   uint16
		rcode   int
		called  string
	}{
		{"tcp", dns.TypeAXFR, 0, "tcp"},
		{"tcp", dns.TypeIXFR, 0, "tcp"},
		{"udp", dns.TypeIXFR, 0, "udp"},
		{"udp", dns.TypeAXFR, dns.RcodeNotImplemented, ""},
	} {
		m := new(dns.Msg)
		m.SetQuestion("example.org.", tt.qtype)
		packet, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		r := new(dns.Msg)
		err = r.Unpack(exchangeRaw(t, tt.network, addrs[0].String(), packet))
		got := ""
		select {
		case got = <-called:
		default:
		}
		if err != nil || r.Rcode != tt.rcode || got != tt.called {
			t.Errorf("%s over %s: %v, handler called for %q", dns.TypeToString[tt.qtype], tt.network, r.Rcode, got)
		}
	}
}

// RFC 6891 section 6.1.3: a NOTIFY with an unsupported EDNS version gets BADVERS, signed if the
// request was.
func TestNotifyWithUnsupportedEDNSVersion(t *testing.T) {
	var calls atomic.Int64
	notify := func(p []byte, _ netip.AddrPort, _ Transport) []byte { calls.Add(1); return emptyReply(p) }
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, Notify: notify, Access: withKeys(t)})
	for _, version := range []uint8{0, 1} {
		for _, key := range []string{"", "good."} {
			m := new(dns.Msg).SetNotify("example.org.")
			m.SetEdns0(1232, false)
			m.IsEdns0().SetVersion(version)
			packet, err := m.Pack()
			if err != nil {
				t.Fatal(err)
			}
			if key != "" {
				packet, _ = signedQuery(t, m, key, keySecret, time.Now())
			}
			before := calls.Load()
			r := new(dns.Msg)
			if err := r.Unpack(exchangeRaw(t, "udp", addrs[0].String(), packet)); err != nil {
				t.Fatal(err)
			}
			called := calls.Load() > before
			if called != (version == 0) || (version == 1 && (r.Rcode != dns.RcodeBadVers || (r.IsTsig() != nil) != (key != ""))) {
				t.Errorf("version %d, key %q: handler called %v, answer\n%v", version, key, called, r)
			}
		}
	}
}

// RFC 7314: the EXPIRE option contains the value of the SOA for a primary zone (section 3), and the
// remaining time for a secondary zone (section 4).
func TestExpireOption(t *testing.T) {
	st := storetest.New(t)
	st.LoadText("$ORIGIN example.org.\n@ 300 SOA ns admin 1 2 3 4000 5\n@ 300 NS ns\nns 300 A 192.0.2.1\n")
	var left uint32
	s, _ := serve(t, Options{
		Addrs: []string{"127.0.0.1:0"},
		View:  func() View { return st.View() },
		Left:  func(uint32) (uint32, bool) { return left, left > 0 },
	})
	for _, tt := range []struct {
		left  uint32
		qtype uint16
		want  uint32 // 0: no option
	}{
		{0, dns.TypeSOA, 4000},
		{1234, dns.TypeSOA, 1234},
		{1234, dns.TypeNS, 0},
	} {
		left = tt.left
		m := new(dns.Msg)
		m.SetQuestion("example.org.", tt.qtype)
		m.SetEdns0(1232, false)
		m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_EXPIRE{Code: dns.EDNS0EXPIRE, Empty: true})
		p, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		r := new(dns.Msg)
		if err := r.Unpack(s.Handle(p, nil, UDP)); err != nil {
			t.Fatal(err)
		}
		var got uint32
		for _, o := range r.IsEdns0().Option {
			if e, ok := o.(*dns.EDNS0_EXPIRE); ok {
				got = e.Expire
			}
		}
		if got != tt.want {
			t.Errorf("%s with %d s left: got %d", dns.TypeToString[tt.qtype], tt.left, got)
		}
	}
}

// Unsigned transfer requests over UDP are rate limited, since their address may be forged, and so
// are refusals of NOTIFY. Accepted NOTIFYs are not.
func TestSlowPathIsRateLimited(t *testing.T) {
	const rate, queries = 5, 50
	var transfers atomic.Int64
	refuse := false
	s, err := New(Options{
		Addrs: []string{"127.0.0.1:0"}, RateLimit: RateLimit{Rate: rate}, View: func() View { return nil },
		Transfer: func(p []byte, _ netip.AddrPort, _ Transport, send func([]byte) error) error {
			transfers.Add(1)
			return send(emptyReply(p))
		},
		Notify: func(p []byte, _ netip.AddrPort, _ Transport) []byte {
			r := emptyReply(p)
			if refuse {
				r[3] |= dns.RcodeRefused
			}
			return r
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	send := func(from string, m *dns.Msg, tr Transport) (replies int) {
		packet, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		for range queries {
			w := s.responder.pool.Get().(*scratch)
			if s.responder.answer(w, packet, netip.MustParseAddr(from), tr) != nil || !w.kind.isSlow() {
				t.Fatal("answered by a worker")
			}
			err := s.slowPath.answer(w, packet, netip.AddrPortFrom(netip.MustParseAddr(from), 1053), tr,
				func([]byte) error { replies++; return nil })
			if err != nil {
				t.Fatal(err)
			}
			s.responder.pool.Put(w)
		}
		return replies
	}
	ixfr := new(dns.Msg).SetIxfr("example.org.", 1, "a.", "b.")
	if n := send("192.0.2.1", ixfr, UDP); n > 2*rate || transfers.Load() > 2*rate || n == 0 {
		t.Errorf("%d of %d IXFRs over UDP were answered, %d reached the handler", n, queries, transfers.Load())
	}
	if n := send("192.0.2.1", ixfr, TCP); n != queries {
		t.Errorf("%d of %d IXFRs over TCP were answered", n, queries)
	}
	claimed := new(dns.Msg).SetIxfr("example.org.", 1, "a.", "b.").SetTsig("none.", dns.HmacSHA256, 300, time.Now().Unix())
	claimed.Extra[0].(*dns.TSIG).MAC, claimed.Extra[0].(*dns.TSIG).MACSize = strings.Repeat("00", 32), 32
	if n := send("100.64.0.1", claimed, UDP); n > 2*rate || n == 0 {
		t.Errorf("%d of %d IXFRs with an invalid TSIG were answered", n, queries)
	}
	notify := new(dns.Msg).SetNotify("example.org.")
	if n := send("198.51.100.1", notify, UDP); n != queries {
		t.Errorf("%d of %d accepted NOTIFYs were answered", n, queries)
	}
	refuse = true
	if send("203.0.113.1", notify, UDP) > 2*rate {
		t.Error("refusals of NOTIFY are not limited")
	}
}
