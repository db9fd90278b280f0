package secondary

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// primariesAt returns the setting of a zone with one primary.
func primariesAt(t testing.TB, addr string) []byte {
	t.Helper()
	setting, err := EncodePrimaries([]Primary{{Addr: netip.MustParseAddrPort(addr)}})
	require.NoError(t, err)
	return setting
}

const testKey = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="

// primary is a server over TCP or TLS that answers each query with the messages that reply returns.
// A nil message stops the response without closing the connection.
type primary struct {
	t       testing.TB
	l       net.Listener
	mu      sync.Mutex
	reply   func(q *dns.Msg) []*dns.Msg
	queries []string
	signs   bool // with testKey
	raw     func(b []byte) []byte
	wg      sync.WaitGroup
}

func startPrimary(t testing.TB, reply func(q *dns.Msg) []*dns.Msg) *primary {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	return servePrimary(t, l, reply)
}

func servePrimary(t testing.TB, l net.Listener, reply func(q *dns.Msg) []*dns.Msg) *primary {
	p := &primary{t: t, l: l, reply: reply}
	p.wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			p.wg.Go(func() { p.serve(c) })
		}
	})
	t.Cleanup(func() { l.Close(); p.wg.Wait() })
	return p
}

func (p *primary) addr() Primary {
	return Primary{Addr: p.l.Addr().(*net.TCPAddr).AddrPort()}
}

func (p *primary) serve(c net.Conn) {
	defer c.Close()
	var length [2]byte
	for {
		if _, err := io.ReadFull(c, length[:]); err != nil {
			return
		}
		b := make([]byte, binary.BigEndian.Uint16(length[:]))
		if _, err := io.ReadFull(c, b); err != nil {
			return
		}
		q := new(dns.Msg)
		if !assert.NoError(p.t, q.Unpack(b), "invalid query") {
			return
		}

		p.mu.Lock()
		p.queries = append(p.queries, dns.TypeToString[q.Question[0].Qtype])
		messages := p.reply(q)
		signs := p.signs
		raw := p.raw
		p.mu.Unlock()

		mac := ""
		if s := q.IsTsig(); s != nil {
			mac = s.MAC
		}

		for i, m := range messages {
			if m == nil { // wait until the client gives up
				_, _ = io.Copy(io.Discard, c)
				return
			}
			m.Id = q.Id ^ m.Id
			var out []byte
			var err error
			if signs {
				m.SetTsig("key.", dns.HmacSHA256, 300, time.Now().Unix())
				out, mac, err = dns.TsigGenerate(m, testKey, mac, i > 0)
			} else {
				out, err = m.Pack()
			}

			if !assert.NoError(p.t, err) {
				return
			}
			if raw != nil {
				out = raw(out)
			}
			if _, err := c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(out))), out...)); err != nil {
				return
			}
		}
	}
}

// rrs parses records of the zone z.test; "SOA n" is its SOA with serial n.
func rrs(t testing.TB, lines ...string) (out []dns.RR) {
	t.Helper()
	for _, l := range lines {
		if n, ok := strings.CutPrefix(l, "SOA "); ok {
			l = "z.test. 60 SOA ns.z.test. h.z.test. " + n + " 1 1 60 1"
		}
		r, err := dns.NewRR(l)
		require.NoError(t, err)
		out = append(out, r)
	}

	return out
}

// answer returns a response with these records.
func answer(t testing.TB, q *dns.Msg, lines ...string) *dns.Msg {
	m := new(dns.Msg)
	m.SetReply(q)
	m.Id = 0
	m.Authoritative = true
	m.Answer = rrs(t, lines...)
	return m
}

var (
	zoneName = record.MustName("z.test")
	soa5     = storetest.RData(record.TypeSOA, "ns.z.test. h.z.test. 5 1 1 60 1")
)

const ns = "z.test. 60 NS ns.z.test."

// Invalid responses result in the right error, and unusual ones are accepted.
func TestHostilePrimary(t *testing.T) {
	patient := Limits{Stall: testTimeout, Time: testTimeout, Bounds: draft.Bounds{Records: 1000}}
	endless := make([]string, 500)
	for i := range endless {
		endless[i] = fmt.Sprintf("h%d.z.test. 60 A 192.0.2.1", i)
	}

	tests := []struct {
		rule string
		axfr bool
		// records of each message; nil stops the response
		reply [][]string
		edit  func(i int, m *dns.Msg)
		raw   func(b []byte) []byte
		err   error  // nil: the response is valid
		says  string // part of the error
	}{
		{rule: "AXFR", axfr: true, reply: [][]string{{"SOA 6", ns, "a.z.test. 60 A 192.0.2.1", "SOA 6"}}},
		{rule: "AXFR, one record per message", axfr: true, reply: [][]string{{"SOA 6"}, {ns}, {"a.z.test. 60 A 192.0.2.1"}, {"SOA 6"}}},
		{rule: "AXFR, unknown type", axfr: true, reply: [][]string{{"SOA 6", ns, `a.z.test. 60 TYPE65400 \# 3 010203`, "SOA 6"}}},
		{
			rule:  "later messages without a question",
			axfr:  true,
			reply: [][]string{{"SOA 6"}, {ns, "SOA 6"}},
			edit: func(i int, m *dns.Msg) {
				if i > 0 {
					m.Question = nil
				}
			},
		},
		{
			rule:  "AXFR without a question, one record per message, as sent by djbdns",
			axfr:  true,
			reply: [][]string{{"SOA 6"}, {ns}, {"SOA 6"}},
			edit:  func(_ int, m *dns.Msg) { m.Question = nil },
		},
		{
			rule:  "IXFR without a question",
			reply: [][]string{{"SOA 6", ns, "SOA 6"}},
			edit:  func(_ int, m *dns.Msg) { m.Question = nil },
			err:   errMessage,
		},
		{
			rule:  "another id",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, "SOA 6"}},
			edit:  func(_ int, m *dns.Msg) { m.Id = 1 },
			err:   errMessage,
			says:  "id",
		},
		{
			rule:  "another id in a later message",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns}, {"SOA 6"}},
			edit:  func(i int, m *dns.Msg) { m.Id = uint16(i) },
			err:   errMessage,
			says:  "id",
		},
		{
			rule:  "no QR flag",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, "SOA 6"}},
			edit:  func(_ int, m *dns.Msg) { m.Response = false },
			err:   errMessage,
		},
		{
			rule:  "another opcode",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, "SOA 6"}},
			edit:  func(_ int, m *dns.Msg) { m.Opcode = dns.OpcodeNotify },
			err:   errMessage,
		},
		{
			rule:  "truncated",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, "SOA 6"}},
			edit:  func(_ int, m *dns.Msg) { m.Truncated = true },
			err:   errMessage,
		},
		{
			rule:  "another question",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, "SOA 6"}},
			edit:  func(_ int, m *dns.Msg) { m.Question[0].Name = "y.test." },
			err:   errMessage,
		},
		{
			rule:  "REFUSED",
			axfr:  true,
			reply: [][]string{{}},
			edit:  func(_ int, m *dns.Msg) { m.Rcode = dns.RcodeRefused },
			err:   rcodeError(5),
			says:  "REFUSED",
		},
		{
			rule:  "SERVFAIL in the middle",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns}, {}},
			edit:  func(i int, m *dns.Msg) { m.Rcode = 2 * i },
			err:   rcodeError(2),
		},
		{
			rule:  "the SOA is not the first record",
			axfr:  true,
			reply: [][]string{{ns, "SOA 6", "SOA 6"}},
			err:   errMessage,
			says:  "the first record is",
		},
		{rule: "no records between the SOAs", axfr: true, reply: [][]string{{"SOA 6", "SOA 6"}}, err: errMessage},
		{rule: "no NS", axfr: true, reply: [][]string{{"SOA 6", "a.z.test. 60 A 192.0.2.1", "SOA 6"}}, err: draft.ErrContent},
		{
			rule:  "another SOA at the end",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, "SOA 7"}},
			err:   errMessage,
			says:  "the last SOA differs",
		},
		{
			rule:  "records after the end",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, "SOA 6", "a.z.test. 60 A 192.0.2.1"}},
			err:   errMessage,
			says:  "after the last SOA",
		},
		{
			rule:  "the SOA of another zone",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, "xz.test. 60 SOA a. b. 1 1 1 1 1", "SOA 6"}},
			err:   errMessage,
			says:  "not in the zone",
		},
		{
			rule:  "a name outside of the zone before the SOA",
			axfr:  true,
			reply: [][]string{{"xz.test. 60 A 192.0.2.1", "SOA 6", ns, "SOA 6"}},
			err:   errMessage,
			says:  "not in the zone",
		},
		{
			rule:  "an SOA below the apex",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, "a.z.test. 60 SOA a. b. 1 1 1 1 1", "SOA 6"}},
			err:   errMessage,
		},
		{rule: "class CH", axfr: true, reply: [][]string{{"SOA 6", ns, "a.z.test. 60 CH TXT x", "SOA 6"}}, err: errMessage, says: "class"},
		{
			rule:  "a meta-type",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, `a.z.test. 60 TYPE252 \# 0`, "SOA 6"}},
			err:   errMessage,
			says:  "not a data type",
		},
		{
			rule:  "type 0",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, `a.z.test. 60 TYPE0 \# 0`, "SOA 6"}},
			err:   errMessage,
			says:  "not a data type",
		},
		{rule: "an endless zone", axfr: true, reply: [][]string{{"SOA 6", ns}, endless, endless, endless}, err: draft.ErrTooLarge},
		{
			rule:  "a ZONEMD record that does not match",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, "z.test. 60 ZONEMD 6 1 1 " + strings.Repeat("00", 48), "SOA 6"}},
			err:   zonemd.ErrMismatch,
		},
		{rule: "no progress", axfr: true, reply: [][]string{{"SOA 6", ns}, nil}, says: "timeout"},
		{
			rule:  "messages without records",
			axfr:  true,
			reply: append([][]string{{"SOA 6", ns}}, slices.Repeat([][]string{{}}, maxEmpty+1)...),
			err:   errMessage,
			says:  "without a record",
		},
		{
			rule:  "an A of three octets",
			axfr:  true,
			reply: [][]string{{"SOA 6", ns, "SOA 6"}},
			raw:   func(b []byte) []byte { return b[:len(b)-3] },
			err:   errMessage,
		},

		{rule: "IXFR, nothing newer", reply: [][]string{{"SOA 5"}}},
		{
			rule:  "IXFR, one step",
			reply: [][]string{{"SOA 6", "SOA 5", "a.z.test. 60 A 192.0.2.1", "SOA 6", "a.z.test. 60 A 192.0.2.2", "SOA 6"}},
		},
		{
			rule: "IXFR, two steps",
			reply: [][]string{
				{"SOA 7", "SOA 5", "SOA 6", "a.z.test. 60 A 192.0.2.2", "SOA 6", "a.z.test. 60 A 192.0.2.2"},
				{"SOA 7", "SOA 7"},
			},
		},
		{rule: "IXFR answered with the whole zone", reply: [][]string{{"SOA 6", ns, "SOA 6"}}},
		{rule: "IXFR from another serial", reply: [][]string{{"SOA 6", "SOA 4", "SOA 6", "SOA 6"}}, err: ErrIncrement},
		{rule: "IXFR with a gap", reply: [][]string{{"SOA 8", "SOA 5", "SOA 6", "SOA 7", "SOA 8", "SOA 8"}}, err: ErrIncrement},
		{rule: "IXFR back in time", reply: [][]string{{"SOA 8", "SOA 5", "SOA 4", "SOA 4", "SOA 8", "SOA 8"}}, err: ErrIncrement},
		{rule: "IXFR beyond its end", reply: [][]string{{"SOA 6", "SOA 5", "SOA 9", "SOA 6"}}, err: ErrIncrement},
		{rule: "IXFR to another SOA", reply: [][]string{{"SOA 6", "SOA 5", "z.test. 60 SOA x. y. 6 1 1 1 1", "SOA 6"}}, err: ErrIncrement},
		{
			rule:  "IXFR of a meta-type",
			reply: [][]string{{"SOA 6", "SOA 5", `a.z.test. 60 TYPE255 \# 0`, "SOA 6", "SOA 6"}},
			err:   ErrIncrement,
		},
		{
			rule:  "IXFR not implemented",
			reply: [][]string{{}},
			edit:  func(_ int, m *dns.Msg) { m.Rcode = dns.RcodeNotImplemented },
			err:   ErrIncrement,
		},
		{rule: "IXFR refused", reply: [][]string{{}}, edit: func(_ int, m *dns.Msg) { m.Rcode = dns.RcodeRefused }, err: ErrIncrement},
		{rule: "IXFR that stops", reply: [][]string{{"SOA 6", "SOA 5"}, nil}, says: "timeout"},
		{rule: "RFC 1982 3.2: a serial that differs by 2^31", reply: [][]string{{"SOA 2147483654"}}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			p := startPrimary(t, func(q *dns.Msg) (out []*dns.Msg) {
				for i, lines := range tt.reply {
					if lines == nil {
						return append(out, nil)
					}
					m := answer(t, q, lines...)
					if tt.edit != nil {
						tt.edit(i, m)
					}
					out = append(out, m)
				}

				return out
			})

			p.raw = tt.raw
			limits := patient
			if tt.says == "timeout" {
				limits.Stall = 300 * time.Millisecond
			}
			c := &Client{Primary: p.addr(), Limits: limits}

			var err error
			if tt.axfr {
				_, err = c.AXFR(t.Context(), zoneName)
			} else {
				_, _, err = c.IXFR(t.Context(), zoneName, soa5)
			}

			if tt.err == nil && tt.says == "" {
				assert.NoError(t, err)
				return
			}
			assert.ErrorContains(t, err, tt.says)
			if tt.err != nil {
				assert.ErrorIs(t, err, tt.err)
			}
		})
	}
}

// Signed queries require a completely signed response.
func TestSignedTransfers(t *testing.T) {
	secret, err := tsig.ParseSecret(testKey)
	require.NoError(t, err)
	key := &tsig.Key{Name: record.MustName("key."), Algorithm: tsig.SHA256, MinMAC: 32, Secret: secret}
	other := *key
	other.Secret = []byte("another secret")

	tests := []struct {
		rule  string
		key   *tsig.Key
		signs bool
		raw   func(b []byte) []byte
		good  bool
	}{
		{rule: "signed, three messages", key: key, signs: true, good: true},
		{rule: "unsigned query and response", key: nil, good: true},
		{rule: "unsigned response", key: key},
		{rule: "another secret", key: &other, signs: true},
		{rule: "modified message", key: key, signs: true, raw: func(b []byte) []byte { b[len(b)/2] ^= 1; return b }},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			p := startPrimary(t, func(q *dns.Msg) []*dns.Msg {
				return []*dns.Msg{answer(t, q, "SOA 6", ns), answer(t, q, "a.z.test. 60 A 192.0.2.1"), answer(t, q, "SOA 6")}
			})
			p.signs = tt.signs
			p.raw = tt.raw
			c := &Client{Primary: p.addr(), Key: tt.key, Limits: Limits{Stall: testTimeout}}

			content, err := c.AXFR(t.Context(), zoneName)

			if !tt.good {
				assert.Error(t, err)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, 3, content.Records())
		})
	}
}

// RFC 6891 section 7: if a primary answers FORMERR because it does not support EDNS, the query is
// repeated without it.
func TestPrimaryWithoutEDNS(t *testing.T) {
	p := startPrimary(t, func(q *dns.Msg) []*dns.Msg {
		if q.IsEdns0() != nil {
			m := answer(t, q)
			m.Rcode = dns.RcodeFormatError
			return []*dns.Msg{m}
		}
		return []*dns.Msg{answer(t, q, "z.test. 60 SOA ns.z.test. h.z.test. 7 3600 600 604800 60")}
	})

	c := &Client{Primary: p.addr(), Limits: Limits{Stall: testTimeout}}
	soa, expire, err := c.SOA(t.Context(), zoneName)

	require.NoError(t, err)
	require.NotNil(t, soa)
	assert.EqualValues(t, 604800, expire)
}

func TestSOA(t *testing.T) {
	withExpire := func(seconds uint32) func(*dns.Msg) {
		return func(m *dns.Msg) {
			m.Extra = append(m.Extra, &dns.OPT{
				Hdr:    dns.RR_Header{Name: ".", Rrtype: dns.TypeOPT},
				Option: []dns.EDNS0{&dns.EDNS0_EXPIRE{Code: dns.EDNS0EXPIRE, Expire: seconds}},
			})
		}
	}

	tests := []struct {
		rule   string
		lines  []string
		edit   func(m *dns.Msg)
		expire uint32
		err    error
	}{
		{rule: "the EXPIRE of the SOA", lines: []string{"SOA 6"}, edit: func(*dns.Msg) {}, expire: 60, err: nil},
		{rule: "RFC 7314: the remaining lifetime at the primary", lines: []string{"SOA 6"}, edit: withExpire(7), expire: 7, err: nil},
		{rule: "at most the EXPIRE of the SOA", lines: []string{"SOA 6"}, edit: withExpire(700), expire: 60, err: nil},
		{
			rule:   "not authoritative",
			lines:  []string{"SOA 6"},
			edit:   func(m *dns.Msg) { m.Authoritative = false },
			expire: 0,
			err:    errMessage,
		},
		{
			rule:   "SOA of another zone",
			lines:  []string{"y.test. 60 SOA a. b. 1 1 1 1 1"},
			edit:   func(*dns.Msg) {},
			expire: 0,
			err:    errMessage,
		},
		{rule: "none", lines: nil, edit: func(*dns.Msg) {}, expire: 0, err: errMessage},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			p := startPrimary(t, func(q *dns.Msg) []*dns.Msg {
				m := answer(t, q, tt.lines...)
				tt.edit(m)
				return []*dns.Msg{m}
			})

			c := &Client{Primary: p.addr(), Limits: Limits{Stall: testTimeout}}
			_, expire, err := c.SOA(t.Context(), zoneName)

			assert.Equal(t, tt.expire, expire)
			assert.ErrorIs(t, err, tt.err)
		})
	}
}

func TestParsePrimaries(t *testing.T) {
	tests := []struct{ text, want string }{
		{text: "192.0.2.1", want: "192.0.2.1"},
		{text: "192.0.2.1@53", want: "192.0.2.1"},
		{text: "192.0.2.1@5353%Key.example", want: "192.0.2.1@5353%key.example"},
		{text: "2001:db8::1%k, ::ffff:192.0.2.1", want: "2001:db8::1%k,192.0.2.1"},
		{text: "192.0.2.1:5353%k,[2001:db8::1]:5353", want: "192.0.2.1@5353%k,2001:db8::1@5353"},
		{text: "tls://192.0.2.1@853", want: "tls://192.0.2.1"},
		{text: "tls://192.0.2.1@53%K#NS1.Example.", want: "tls://192.0.2.1@53%k#ns1.example"},
		{text: "tls://[2001:db8::1]:8853#2001:DB8::1,192.0.2.1", want: "tls://2001:db8::1@8853#2001:db8::1,192.0.2.1"},
		{
			text: "tls://192.0.2.1#pin-sha256=47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=",
			want: "tls://192.0.2.1#pin-sha256=47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=",
		},
	}

	for _, tt := range tests {
		t.Run(tt.text, func(t *testing.T) {
			list, err := ParsePrimaries(tt.text)
			require.NoError(t, err)
			assert.Equal(t, tt.want, FormatPrimaries(list))

			value, err := EncodePrimaries(list)
			require.NoError(t, err)
			again, err := DecodePrimaries(value)
			require.NoError(t, err)
			assert.Equal(t, tt.want, FormatPrimaries(again))
		})
	}
}

func TestParsePrimariesRejectsInvalidText(t *testing.T) {
	for _, text := range []string{
		"tls://192.0.2.1#pin-sha256=47DEQpj8",
		"tls://192.0.2.1#",
		"tls://192.0.2.1#ns1%key",
		"tls://ns.example",
		"192.0.2.1#ns1.example",
		"192.0.2.1@853#ns1.example",
		"192.0.2.1:0",
		"",
		"ns.example",
		"192.0.2.1@0",
		"192.0.2.1@x",
		"192.0.2.1%",
		"0.0.0.0",
		"224.0.0.1",
		"192.0.2.1,",
		strings.Repeat("192.0.2.1,", MaxPrimaries) + "192.0.2.1",
	} {
		_, err := ParsePrimaries(text)
		assert.Error(t, err, "%q", text)
	}
}
