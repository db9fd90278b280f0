package server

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
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

var keySecret = []byte("0123456789abcdef0123456789abcdef")

// withKeys returns access rules and the TSIG keys "good." and "other.".
func withKeys(t *testing.T, rules ...access.Rule) func() *access.Snapshot {
	t.Helper()
	st := storetest.New(t)
	path := filepath.Join(t.TempDir(), "secret.key")
	require.NoError(t, access.Init(path))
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
		require.NoError(t, err)
	}

	for _, r := range rules {
		_, _, err := e.AddRule(t.Context(), r)
		require.NoError(t, err)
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
	require.NoError(t, err)
	return packet, mac
}

// RFC 8945 section 5.3: every response to a signed request is signed, errors included.
func TestSignedQueries(t *testing.T) {
	var catchUps atomic.Int64
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, Access: withKeys(t), CatchUp: func() { catchUps.Add(1) }})

	twoQuestions := ednsQuery("www.example.org.", dns.TypeA)
	twoQuestions.Question = append(twoQuestions.Question, twoQuestions.Question[0])
	status := ednsQuery("www.example.org.", dns.TypeA)
	status.Opcode = dns.OpcodeStatus
	version := ednsQuery("www.example.org.", dns.TypeA)
	version.IsEdns0().SetVersion(1)

	tests := []struct {
		rule      string
		query     *dns.Msg
		key       string
		secret    []byte
		age       time.Duration
		rcode     int
		tsigError uint16
	}{
		{
			rule:      "an answer",
			query:     ednsQuery("www.example.org.", dns.TypeA),
			key:       "good.",
			secret:    keySecret,
			age:       0,
			rcode:     dns.RcodeSuccess,
			tsigError: 0,
		},
		{
			rule:      "SOA",
			query:     ednsQuery("example.org.", dns.TypeSOA),
			key:       "GOOD.",
			secret:    keySecret,
			age:       0,
			rcode:     dns.RcodeSuccess,
			tsigError: 0,
		},
		{
			rule:      "NXDOMAIN",
			query:     ednsQuery("no.example.org.", dns.TypeA),
			key:       "good.",
			secret:    keySecret,
			age:       0,
			rcode:     dns.RcodeNameError,
			tsigError: 0,
		},
		{
			rule:      "a name in no local zone",
			query:     ednsQuery("www.example.net.", dns.TypeA),
			key:       "good.",
			secret:    keySecret,
			age:       0,
			rcode:     dns.RcodeRefused,
			tsigError: 0,
		},
		{
			rule:      "a transfer without a handler",
			query:     ednsQuery("example.org.", dns.TypeIXFR),
			key:       "good.",
			secret:    keySecret,
			age:       0,
			rcode:     dns.RcodeRefused,
			tsigError: 0,
		},
		{rule: "FORMERR", query: twoQuestions, key: "good.", secret: keySecret, age: 0, rcode: dns.RcodeFormatError, tsigError: 0},
		{rule: "NOTIMP", query: status, key: "good.", secret: keySecret, age: 0, rcode: dns.RcodeNotImplemented, tsigError: 0},
		{rule: "BADVERS", query: version, key: "good.", secret: keySecret, age: 0, rcode: dns.RcodeBadVers, tsigError: 0},
		{
			rule:      "RFC 8945 5.2.1: unknown key",
			query:     ednsQuery("www.example.org.", dns.TypeA),
			key:       "unknown.",
			secret:    keySecret,
			age:       0,
			rcode:     dns.RcodeNotAuth,
			tsigError: dns.RcodeBadKey,
		},
		{
			rule:      "RFC 8945 5.2.2: wrong secret",
			query:     ednsQuery("www.example.org.", dns.TypeA),
			key:       "good.",
			secret:    keySecret[1:],
			age:       0,
			rcode:     dns.RcodeNotAuth,
			tsigError: dns.RcodeBadSig,
		},
		{
			rule:      "RFC 8945 5.2.3: wrong time",
			query:     ednsQuery("www.example.org.", dns.TypeA),
			key:       "good.",
			secret:    keySecret,
			age:       time.Hour,
			rcode:     dns.RcodeNotAuth,
			tsigError: dns.RcodeBadTime,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			for _, network := range []string{"udp", "tcp"} {
				packet, mac := signedQuery(t, tt.query.Copy(), tt.key, tt.secret, time.Now().Add(-tt.age))
				reply := exchangeRaw(t, network, addrs[0].String(), packet)

				r := unpacked(t, reply)
				assert.Equal(t, tt.rcode, r.Rcode, network)
				require.NotNil(t, r.IsTsig(), network)
				assert.Equal(t, tt.tsigError, r.IsTsig().Error, network)

				if tt.tsigError == 0 {
					assert.NoError(t, dns.TsigVerify(reply, base64.StdEncoding.EncodeToString(keySecret), mac, false), network)
				}
			}
		})
	}

	assert.EqualValues(t, 2, catchUps.Load(), "only the SOA queries wait for the node to catch up")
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

		r := unpacked(t, reply)
		require.LessOrEqual(t, len(reply), int(size), "size %d", size)
		require.NotNil(t, r.IsTsig(), "size %d", size)

		total++
		if !r.Truncated {
			complete++
		}
	}

	assert.NotZero(t, complete)
	assert.NotEqual(t, total, complete)
}

// A client without permission sees nothing of a zone, not even through an alias in another zone.
// Zones without access rules are visible to everyone.
func TestAccessRules(t *testing.T) {
	const inner = "$ORIGIN inner.test.\n@ 300 SOA ns admin 1 2 3 4 5\n@ 300 NS ns\nns 300 A 192.0.2.1\nwww 300 A 192.0.2.80\n"
	const outer = "$ORIGIN outer.test.\n@ 300 SOA ns admin 1 2 3 4 5\n@ 300 NS ns.inner.test.\n" +
		"alias 300 CNAME www.inner.test.\nwww 300 A 192.0.2.81\n"
	const hidden = "$ORIGIN hidden.outer.test.\n@ 300 SOA ns admin 1 2 3 4 5\n@ 300 NS ns.inner.test.\n"
	st := storetest.New(t)
	st.LoadText(inner, outer, hidden)

	rules := withKeys(t,
		access.Rule{Zone: record.MustName("inner.test."), Key: record.MustName("good."), Allow: access.Query},
		access.Rule{Zone: record.MustName("hidden.outer.test."), Key: record.MustName("good."), Allow: access.Query},
		access.Rule{Zone: record.MustName("outer.test."), Key: record.MustName("good."), Allow: access.Transfer})

	var restrictions atomic.Pointer[access.QueryRestrictions]
	restrictions.Store(rules().QueryRestrictions(nil))
	s, addrs := serve(t, Options{
		Addrs:             []string{"127.0.0.1:0"},
		View:              func() View { return st.View() },
		Access:            rules,
		QueryRestrictions: func(View) *access.QueryRestrictions { return restrictions.Load() },
	})

	tests := []struct {
		name, key string
		rcode     int
		answer    string
	}{
		// The parent zone answers: NXDOMAIN would also deny all names below it (RFC 8020).
		{name: "DS hidden.outer.test.", key: "", rcode: dns.RcodeSuccess},
		{name: "hidden.outer.test.", key: "", rcode: dns.RcodeRefused},
		{name: "www.inner.test.", key: "", rcode: dns.RcodeRefused},
		{name: "no.inner.test.", key: "", rcode: dns.RcodeRefused},
		{name: "www.inner.test.", key: "other.", rcode: dns.RcodeRefused},
		{name: "www.inner.test.", key: "good.", rcode: dns.RcodeSuccess, answer: "192.0.2.80"},
		{name: "www.outer.test.", key: "", rcode: dns.RcodeSuccess, answer: "192.0.2.81"},
		{name: "alias.outer.test.", key: "", rcode: dns.RcodeSuccess, answer: "www.inner.test."},
		{name: "alias.outer.test.", key: "good.", rcode: dns.RcodeSuccess, answer: "www.inner.test. 192.0.2.80"},
	}

	for _, tt := range tests {
		t.Run(strings.TrimSpace(tt.name+" "+tt.key), func(t *testing.T) {
			for _, network := range []string{"udp", "tcp"} {
				m := new(dns.Msg)
				m.SetQuestion(strings.TrimPrefix(tt.name, "DS "), dns.TypeA)
				if strings.HasPrefix(tt.name, "DS ") {
					m.Question[0].Qtype = dns.TypeDS
				}
				packet := packed(t, m)
				if tt.key != "" {
					packet, _ = signedQuery(t, m, tt.key, keySecret, time.Now())
				}

				r := unpacked(t, exchangeRaw(t, network, addrs[0].String(), packet))

				assert.Equal(t, tt.rcode, r.Rcode, network)
				assert.Equal(t, tt.answer, answerData(r), network)
			}
		})
	}

	t.Run("without rules", func(t *testing.T) {
		restrictions.Store(nil)

		r := unpacked(t, s.Handle(mustPack(t, "www.inner.test."), nil, UDP))

		assert.Equal(t, "192.0.2.80", answerData(r))
	})
}

func mustPack(t *testing.T, name string) []byte {
	t.Helper()
	return packed(t, addressQuery(name))
}

// exchangeRaw sends a packet and returns the encoded reply.
func exchangeRaw(t *testing.T, network, to string, packet []byte) []byte {
	t.Helper()
	c := &dns.Client{Net: network, Timeout: testTimeout}
	conn, err := c.Dial(to)
	require.NoError(t, err)
	defer conn.Close()

	_ = conn.SetDeadline(time.Now().Add(testTimeout))
	_, err = conn.Write(packet)
	require.NoError(t, err)
	conn.UDPSize = 4096
	reply, err := conn.ReadMsgHeader(nil)
	require.NoError(t, err)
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
	tests := []struct {
		network string
		qtype   uint16
		rcode   int
		called  string
	}{
		{network: "tcp", qtype: dns.TypeAXFR, rcode: 0, called: "tcp"},
		{network: "tcp", qtype: dns.TypeIXFR, rcode: 0, called: "tcp"},
		{network: "udp", qtype: dns.TypeIXFR, rcode: 0, called: "udp"},
		{network: "udp", qtype: dns.TypeAXFR, rcode: dns.RcodeNotImplemented},
	}

	for _, tt := range tests {
		t.Run(dns.TypeToString[tt.qtype]+" over "+tt.network, func(t *testing.T) {
			request := packed(t, new(dns.Msg).SetQuestion("example.org.", tt.qtype))

			r := unpacked(t, exchangeRaw(t, tt.network, addrs[0].String(), request))

			got := ""
			select {
			case got = <-called:
			default:
			}
			assert.Equal(t, tt.rcode, r.Rcode)
			assert.Equal(t, tt.called, got)
		})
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
			t.Run(fmt.Sprintf("version %d, key %q", version, key), func(t *testing.T) {
				m := new(dns.Msg).SetNotify("example.org.")
				m.SetEdns0(1232, false)
				m.IsEdns0().SetVersion(version)
				packet := packed(t, m)
				if key != "" {
					packet, _ = signedQuery(t, m, key, keySecret, time.Now())
				}
				calls.Store(0)

				r := unpacked(t, exchangeRaw(t, "udp", addrs[0].String(), packet))

				if version == 0 {
					assert.EqualValues(t, 1, calls.Load())
					return
				}
				assert.Zero(t, calls.Load())
				assert.Equal(t, dns.RcodeBadVers, r.Rcode)
				assert.Equal(t, key != "", r.IsTsig() != nil, "the reply is signed if the request is")
			})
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
		Addrs:              []string{"127.0.0.1:0"},
		View:               func() View { return st.View() },
		SecondsUntilExpiry: func(uint32) (uint32, bool) { return left, left > 0 },
	})

	tests := []struct {
		name  string
		left  uint32
		qtype uint16
		want  uint32 // 0: no option
	}{
		{name: "primary zone", left: 0, qtype: dns.TypeSOA, want: 4000},
		{name: "secondary zone", left: 1234, qtype: dns.TypeSOA, want: 1234},
		{name: "another type than SOA", left: 1234, qtype: dns.TypeNS, want: 0},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			left = tt.left

			r := handle(t, s, ednsQuery("example.org.", tt.qtype, &dns.EDNS0_EXPIRE{Code: dns.EDNS0EXPIRE, Empty: true}))

			var got uint32
			if option := optionOf[*dns.EDNS0_EXPIRE](r); option != nil {
				got = option.Expire
			}
			assert.Equal(t, tt.want, got)
		})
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
	require.NoError(t, err)

	send := func(t *testing.T, from string, m *dns.Msg, tr Transport) (replies int) {
		packet := packed(t, m)
		for range queries {
			w := s.responder.pool.Get().(*scratch)
			require.Nil(t, s.responder.answer(w, packet, netip.MustParseAddr(from), tr), "answered by a worker")
			require.True(t, w.kind.isSlow())

			err := s.slowPath.answer(w, packet, netip.AddrPortFrom(netip.MustParseAddr(from), 1053), tr,
				func([]byte) error { replies++; return nil })
			require.NoError(t, err)
			s.responder.pool.Put(w)
		}

		return replies
	}

	ixfr := new(dns.Msg).SetIxfr("example.org.", 1, "a.", "b.")
	notify := new(dns.Msg).SetNotify("example.org.")

	t.Run("IXFR over UDP is limited", func(t *testing.T) {
		replies := send(t, "192.0.2.1", ixfr, UDP)

		assert.NotZero(t, replies)
		assert.LessOrEqual(t, replies, 2*rate)
		assert.LessOrEqual(t, transfers.Load(), int64(2*rate))
	})

	t.Run("IXFR over TCP is not limited", func(t *testing.T) {
		assert.Equal(t, queries, send(t, "192.0.2.1", ixfr, TCP))
	})

	t.Run("IXFR with an invalid TSIG is limited", func(t *testing.T) {
		claimed := new(dns.Msg).SetIxfr("example.org.", 1, "a.", "b.").SetTsig("none.", dns.HmacSHA256, 300, time.Now().Unix())
		claimed.IsTsig().MAC = strings.Repeat("00", 32)
		claimed.IsTsig().MACSize = 32

		replies := send(t, "100.64.0.1", claimed, UDP)

		assert.NotZero(t, replies)
		assert.LessOrEqual(t, replies, 2*rate)
	})

	t.Run("accepted NOTIFY is not limited", func(t *testing.T) {
		assert.Equal(t, queries, send(t, "198.51.100.1", notify, UDP))
	})

	t.Run("refused NOTIFY is limited", func(t *testing.T) {
		refuse = true
		assert.LessOrEqual(t, send(t, "203.0.113.1", notify, UDP), 2*rate)
	})
}
