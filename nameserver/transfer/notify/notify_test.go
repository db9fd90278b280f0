package notify

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// testTimeout is long enough for a busy machine.
const testTimeout = 2 * time.Minute

var keySecret = []byte("0123456789abcdef0123456789abcdef")

const zoneText = "$ORIGIN example.org.\n@ 300 SOA ns1 admin 10 2 3 4 5\n@ 300 NS ns1\n@ 300 NS ns2\n" +
	"@ 300 NS ns3\n@ 300 NS ns.elsewhere.test.\n@ 300 NS ns.other.test.\n" +
	"ns1 300 A 127.0.0.1\nns2 300 A 127.0.0.2\nns2 300 AAAA ::1\nns3 300 A 127.0.0.3\nns3 300 A 224.0.0.1\n" +
	"ns3 300 A 198.51.100.3\nns3 300 AAAA 2001:db8::3\n"

const otherText = "$ORIGIN other.test.\n@ 300 SOA ns admin 10 2 3 4 5\n@ 300 NS ns\nns 300 A 127.0.0.7\n"

// The other zones have no name server except the primary, so that nothing is sent outside of this
// machine.
const thirdText = "$ORIGIN third.test.\n@ 300 SOA ns admin 10 2 3 4 5\n@ 300 NS ns\nns 300 A 192.0.2.7\n"

// testSender is a Sender with its own store.
type testSender struct {
	*Sender
	store   *storetest.Store
	keys    *access.Editor
	leading atomic.Bool
	log     strings.Builder // may be read after Close
}

func newTestSender(t *testing.T) *testSender {
	t.Helper()
	ts := &testSender{store: storetest.New(t)}
	ts.store.LoadText(zoneText, otherText, thirdText)
	path := filepath.Join(t.TempDir(), "secret.key")
	require.NoError(t, access.Init(path))
	sealed := access.NewSecret(path)

	ts.keys = &access.Editor{
		Secret: sealed,
		View:   func() access.View { return ts.store.View() },
		Propose: func(_ context.Context, c []record.Change) ([]record.Result, error) {
			return ts.store.Apply(c...), nil
		},
	}

	ts.addKey(t, "k.")
	cache := access.NewCache(sealed)
	ts.Sender = New(Options{
		Log:     slog.New(slog.NewTextHandler(&ts.log, nil)),
		View:    func() store.Reader { return ts.store.View() },
		Leading: ts.leading.Load,
		Own:     []netip.AddrPort{netip.MustParseAddrPort("127.0.0.3:53")},
		Access: func() *access.Snapshot {
			v := ts.store.View()
			defer v.Close()
			return cache.At(v)
		},
	})
	t.Cleanup(ts.Close)
	ts.setTargets(t, "example.org.", "off")
	return ts
}

func (ts *testSender) addKey(t *testing.T, name string) {
	t.Helper()
	key := &tsig.Key{Name: record.MustName(name), Algorithm: tsig.SHA256, MinMAC: 32, Secret: keySecret}
	_, err := ts.keys.AddKey(t.Context(), key)
	require.NoError(t, err)
}

// setTargets sets the NOTIFY targets of a zone.
func (ts *testSender) setTargets(t *testing.T, zone, text string) {
	t.Helper()
	s, err := Parse(text)
	require.NoError(t, err)
	value, err := s.Encode()
	require.NoError(t, err)
	ts.store.Must(record.SetZoneSettingOp(record.MustName(zone), record.ZoneNotify, value))
}

// change changes a zone.
func (ts *testSender) change(t *testing.T, name string) uint32 {
	t.Helper()
	res := ts.store.Must(storetest.Add(t, name+" 60 TXT "+fmt.Sprint(time.Now().UnixNano()))...)
	ts.Changed(res.Zones, false)
	return res.Zones[0].Serial
}

// startLeading makes this node the leader, right after a change of a zone.
func (ts *testSender) startLeading(zone string) {
	ts.Changed([]record.ZoneSerial{{Zone: record.MustName(zone)}}, false)
	ts.leading.Store(true)
}

// secondary receives NOTIFYs.
type secondary struct {
	net.PacketConn
	t    *testing.T
	from net.Addr // of the last message
}

func newSecondary(t *testing.T) *secondary {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &secondary{PacketConn: conn, t: t}
}

func (s *secondary) at() string { return strings.Replace(s.LocalAddr().String(), ":", "@", 1) }

// noReply makes receive leave a message unanswered.
const noReply = -1

// receive returns the next NOTIFY, and answers it with reply unless that is noReply.
func (s *secondary) receive(within time.Duration, reply int) (*dns.Msg, []byte) {
	s.t.Helper()
	buf := make([]byte, 4096)
	_ = s.SetReadDeadline(time.Now().Add(within))
	n, from, err := s.ReadFrom(buf)
	if err != nil {
		return nil, nil
	}

	s.from = from
	m := new(dns.Msg)
	require.NoError(s.t, m.Unpack(buf[:n]))

	if reply != noReply {
		r := new(dns.Msg)
		r.SetReply(m)
		r.Rcode = reply
		raw, err := r.Pack()
		if ts := m.IsTsig(); ts != nil {
			r.SetTsig(ts.Hdr.Name, ts.Algorithm, 300, time.Now().Unix())
			raw, _, err = dns.TsigGenerate(r, base64.StdEncoding.EncodeToString(keySecret), ts.MAC, false)
		}
		require.NoError(s.t, err)

		_, err = s.WriteTo(raw, from)
		require.NoError(s.t, err)
	}

	return m, buf[:n]
}

// RFC 1996 sections 3.3 and 3.7: the targets are the configured ones and the zone's name servers
// with known addresses, without duplicates, the primary in the SOA, the cluster's nodes, and
// documentation addresses that were not configured.
func TestTargets(t *testing.T) {
	ts := newTestSender(t)
	ts.routes.mu.Lock()
	ts.routes.find = nil // all addresses have a route, even on a host without IPv6
	ts.routes.mu.Unlock()

	tests := []struct{ name, zone, setting, want string }{
		{
			name:    "configured targets and name servers",
			zone:    "example.org.",
			setting: "198.51.100.1,127.0.0.2%k,2001:db8::9@5353",
			want:    "198.51.100.1,127.0.0.2%k,2001:db8::9@5353,127.0.0.7,::1",
		},
		{name: "only configured targets", zone: "example.org.", setting: "only:198.51.100.1,192.0.2.2%k", want: "198.51.100.1,192.0.2.2%k"},
		{name: "off", zone: "example.org.", setting: "off"},
		{name: "the only name server is the primary", zone: "other.test."},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.setting != "" {
				ts.setTargets(t, tt.zone, tt.setting)
			}
			v := ts.store.View()
			defer v.Close()
			z, _ := v.FindZone(record.MustName(tt.zone))
			_, soa := soaOf(v, z)

			assert.Equal(t, tt.want, Setting{Targets: ts.targets(v, z, soa)}.String())
		})
	}
}

func TestExcludedAddresses(t *testing.T) {
	s := &Sender{options: Options{Own: []netip.AddrPort{netip.MustParseAddrPort("10.0.0.1:53")}}}
	tests := []struct {
		rule, first, last string // excluded range
		before, after     string // addresses next to it that are not excluded
	}{
		{rule: "a node of the cluster", first: "10.0.0.1", last: "10.0.0.1", before: "10.0.0.0", after: "10.0.0.2"},
		{rule: "RFC 5737: TEST-NET-1", first: "192.0.2.0", last: "192.0.2.255", before: "192.0.1.255", after: "192.0.3.0"},
		{rule: "RFC 5737: TEST-NET-2", first: "198.51.100.0", last: "198.51.100.255", before: "198.51.99.255", after: "198.51.101.0"},
		{rule: "RFC 5737: TEST-NET-3", first: "203.0.113.0", last: "203.0.113.255", before: "203.0.112.255", after: "203.0.114.0"},
		{
			rule:   "RFC 3849",
			first:  "2001:db8::",
			last:   "2001:db8:ffff:ffff:ffff:ffff:ffff:ffff",
			before: "2001:db7:ffff::",
			after:  "2001:db9::",
		},
		{rule: "RFC 9637", first: "3fff::", last: "3fff:fff:ffff:ffff:ffff:ffff:ffff:ffff", before: "3ffe:ffff::", after: "3fff:1000::"},
		{rule: "RFC 5771: multicast", first: "224.0.0.0", last: "239.255.255.255", before: "127.0.0.1", after: "::1"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			for addr, want := range map[string]bool{tt.before: false, tt.first: true, tt.last: true, tt.after: false} {
				assert.Equal(t, want, s.isExcluded(netip.AddrPortFrom(netip.MustParseAddr(addr), dnsPort)), "%s is excluded", addr)
			}
		})
	}
}

func TestSettingSurvivesEncoding(t *testing.T) {
	for _, text := range []string{"192.0.2.1", "192.0.2.1@5353%k,2001:db8::1", "off", "only:192.0.2.1%k,2001:db8::1"} {
		t.Run(text, func(t *testing.T) {
			s, err := Parse(text)
			require.NoError(t, err)
			value, err := s.Encode()
			require.NoError(t, err)

			decoded, err := Decode(value)

			require.NoError(t, err)
			assert.Equal(t, text, decoded.String())
		})
	}
}

func TestInvalidSettings(t *testing.T) {
	for text, why := range map[string]string{
		"only:":                          "invalid target",
		"only:off":                       "invalid target",
		"":                               "invalid target",
		"ns1.example.org":                "invalid target",
		"192.0.2.1:0":                    "invalid target",
		"192.0.2.1@0":                    "invalid target",
		"192.0.2.1@65536":                "invalid target",
		"0.0.0.0":                        "invalid target",
		"192.0.2.1,192.0.2.1":            "duplicate",
		"192.0.2.1%a..b":                 "invalid key",
		strings.Repeat("192.0.2.1,", 40): "duplicate",
	} {
		_, err := Parse(text)
		assert.ErrorContains(t, err, why, "%q", text)
	}
}

func TestParseColonPort(t *testing.T) {
	s, err := Parse("192.0.2.1:5353%k,[2001:db8::1]:53")

	require.NoError(t, err)
	assert.Equal(t, "192.0.2.1@5353%k,2001:db8::1", s.String())
}

// A change is notified immediately, signed with the key of the target. Changes in quick succession
// share a few messages, the last of which has the last serial.
func TestChangesAreNotified(t *testing.T) {
	ts := newTestSender(t)
	s := newSecondary(t)
	ts.setTargets(t, "other.test.", s.at()+"%k")

	ts.startLeading("other.test.")
	first, raw := s.receive(testTimeout, dns.RcodeSuccess) // a new leader notifies recent changes
	require.NotNil(t, first)
	require.Equal(t, dns.OpcodeNotify, first.Opcode)
	require.True(t, first.Authoritative)
	require.Equal(t, dns.TypeSOA, first.Question[0].Qtype)
	require.EqualValues(t, 10, first.Answer[0].(*dns.SOA).Serial)
	assert.NoError(t, dns.TsigVerify(raw, base64.StdEncoding.EncodeToString(keySecret), "", false))

	var last uint32
	begin := time.Now()
	for range 100 {
		last = ts.change(t, "a.other.test.")
	}

	for n := 1; ; n++ {
		m, _ := s.receive(testTimeout, dns.RcodeSuccess)
		require.NotNil(t, m)
		most := 5 + 3*int(time.Since(begin)/minNotifyInterval) // some may be repeated
		require.LessOrEqual(t, n, most, "number of NOTIFYs")
		if m.Answer[0].(*dns.SOA).Serial == last {
			break
		}
	}

	testenv.Until(t, "no job is waiting", func() bool { return ts.Stats().Waiting == 0 })
	st := ts.Stats()
	assert.NotZero(t, st.Answered)
	assert.Zero(t, st.Refused)
	assert.Zero(t, st.Failed)
}

// RFC 1996 section 3.6: a NOTIFY is repeated until there is a response, which may be an error.
func TestRetry(t *testing.T) {
	ts := newTestSender(t)
	s := newSecondary(t)
	ts.setTargets(t, "other.test.", s.at())
	ts.startLeading("other.test.")

	m, _ := s.receive(testTimeout, noReply)
	again, _ := s.receive(testTimeout, dns.RcodeRefused)
	require.NotNil(t, m)
	require.NotNil(t, again)
	require.Equal(t, "other.test.", again.Question[0].Name)

	testenv.Until(t, "the job has ended", func() bool { st := ts.Stats(); return st.Refused == 1 && st.Waiting == 0 })
}

// RFC 8945 section 5.3.2: responses with a wrong signature, and unsigned errors, are ignored. They
// are not logged, and the valid response is still accepted.
func TestForgedReplies(t *testing.T) {
	ts := newTestSender(t)
	s := newSecondary(t)
	ts.setTargets(t, "other.test.", s.at()+"%k")
	ts.startLeading("other.test.")

	reply := func(m *dns.Msg, rcode int, secret []byte) {
		r := new(dns.Msg)
		r.SetReply(m)
		r.Rcode = rcode
		r.SetTsig("k.", m.IsTsig().Algorithm, 300, time.Now().Unix())
		var raw []byte
		var err error
		if secret == nil { // BADSIG, without a MAC
			r.IsTsig().Error = dns.RcodeBadSig
			raw, err = r.Pack()
		} else {
			raw, _, err = dns.TsigGenerate(r, base64.StdEncoding.EncodeToString(secret), m.IsTsig().MAC, false)
		}
		require.NoError(t, err)

		_, err = s.WriteTo(raw, s.from)
		require.NoError(t, err)
	}

	testenv.Until(t, "the valid response is accepted", func() bool {
		m, _ := s.receive(firstRetry/10, noReply)
		if m != nil { // on a busy machine, it may be repeated before the response arrives
			for range 10 {
				reply(m, dns.RcodeRefused, []byte("another secret"))
				reply(m, dns.RcodeNotAuth, nil)
			}
			reply(m, dns.RcodeSuccess, keySecret)
		}

		return ts.Stats().Answered == 1
	})

	ts.Close()
	st := ts.Stats()
	assert.Zero(t, st.Refused)
	assert.Zero(t, st.Failed)
	assert.Empty(t, ts.log.String())
}

// Only the leader sends NOTIFYs. A new leader notifies recent changes, since the previous one may
// not have done so.
func TestNewLeaderNotifiesRecentChanges(t *testing.T) {
	ts := newTestSender(t)
	s := newSecondary(t)
	ts.setTargets(t, "other.test.", s.at())
	ts.setTargets(t, "third.test.", s.at())

	serial := ts.change(t, "a.other.test.")
	m, _ := s.receive(3*pollInterval, noReply)
	require.Nil(t, m, "a follower has sent a NOTIFY")

	ts.startLeading("third.test.")
	reported := []string{}
	for len(reported) < 2 {
		m, _ := s.receive(testTimeout, dns.RcodeSuccess)
		require.NotNil(t, m, "no NOTIFY was sent")
		if !slices.Contains(reported, m.Question[0].Name) { // not a repeated one
			reported = append(reported, m.Question[0].Name)
		}
		if m.Question[0].Name == "other.test." {
			assert.Equal(t, serial, m.Answer[0].(*dns.SOA).Serial)
		}
	}

	slices.Sort(reported)
	assert.Equal(t, []string{"other.test.", "third.test."}, reported)

	ts.leading.Store(false)
	testenv.Until(t, "all jobs are removed", func() bool { return ts.Stats().Waiting == 0 })
}

// Any packet is either rejected or parsed without a panic.
func FuzzAnswer(f *testing.F) {
	f.Add([]byte{0, 7, 0xa0, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	f.Add(notifyMessage(7, record.MustName("example.org."), 60, []byte{0, 0}))
	f.Fuzz(func(t *testing.T, b []byte) {
		a, ok := parseResponse(b)
		if ok {
			require.GreaterOrEqual(t, len(b), headerSize, "%x was parsed as a response", b)
			require.LessOrEqual(t, a.rcode, uint8(15), "%x was parsed as a response", b)
			_ = rcodeText(a.rcode)
		}
	})
}

func TestNotifyIsSentOnceItsKeyExists(t *testing.T) {
	ts := newTestSender(t)
	to := newSecondary(t)
	ts.setTargets(t, "third.test.", "only:"+to.at()+"%later")
	s := ts.simulate(t, to)

	view := ts.store.View()
	zone, _ := view.FindZone(record.MustName("third.test."))
	s.scheduleZone(view, zone, s.now, func() bool { return false })
	view.Close()

	for range 2 {
		require.Nil(t, s.nextMessage(time.Minute), "a message was sent without its key")
		s.resumeKeyless(s.now)
	}

	ts.addKey(t, "later.")
	s.resumeKeyless(s.now)
	j := s.nextMessage(time.Second)
	require.NotNil(t, j, "no message was sent within a second after the key was added")
	assert.NotEqual(t, CauseNoKey, j.status.cause, "the status still says that the key is missing")
}

// simulation is a senderState with a simulated clock.
type simulation struct {
	*senderState
	t   *testing.T
	now time.Time
}

func (ts *testSender) simulate(t *testing.T, from *secondary) *simulation {
	t.Helper()
	st := newState(ts.Sender)
	st.sockets[0] = from.socket(t)
	return &simulation{senderState: st, t: t, now: time.Now()}
}

// nextMessage advances the clock to the next message and returns its job, or nil if there is none
// within this time.
func (s *simulation) nextMessage(within time.Duration) *job {
	end := s.now.Add(within)
	for {
		if j := s.queue.dueJob(s.now); j != nil {
			q := s.queue.queueOf(j)
			before := q.sent
			s.runJob(j, s.now)
			if q.sent != before {
				return j
			}
			continue
		}

		next, found := s.queue.nextDue()
		if !found || next.After(end) {
			next = end
			found = false
		}
		if s.scan != nil && s.scan.next.Before(next) {
			s.now = latest(s.now, s.scan.next)
			s.scanStep(s.now)
			continue
		}

		s.now = latest(s.now, next)
		if !found {
			return nil
		}
	}
}

// reply handles a response to a job's last message.
func (s *simulation) reply(j *job, rcode uint8, serial uint32) {
	m := new(dns.Msg)
	m.SetQuestion(j.apex.String(), dns.TypeSOA)
	if j.sentNotify {
		m.Opcode = dns.OpcodeNotify
	}
	m.Id = j.messageID
	m.Response = true
	m.Rcode = int(rcode)
	if !j.sentNotify && rcode == 0 {
		m.Answer = []dns.RR{
			&dns.SOA{Hdr: dns.RR_Header{Name: j.apex.String(), Rrtype: dns.TypeSOA, Class: 1}, Ns: "ns.", Mbox: "h.", Serial: serial},
		}
	}

	b, err := m.Pack()
	require.NoError(s.t, err)
	s.handleReply(reply{from: j.to.Addr, msg: b}, s.now)
}

// between is an inclusive range of counts.
type between [2]int

func (b between) assertContains(t *testing.T, count int, what string) {
	t.Helper()
	assert.GreaterOrEqual(t, count, b[0], what)
	assert.LessOrEqual(t, count, b[1], what)
}

// A secondary receives NOTIFYs until it has the change, does not disclose its serial, or should
// have refreshed the zone itself. Then it is queried at increasing intervals until it has the
// change.
func TestNotifyUntilSecondaryIsCurrent(t *testing.T) {
	ts := newTestSender(t)
	at := newSecondary(t)
	ts.store.LoadText("$ORIGIN day.test.\n@ 300 SOA ns admin 10 86400 3 4 5\n@ 300 NS ns\n")
	ts.setTargets(t, "day.test.", at.at())

	answers := func(notifyRcode, queryRcode uint8, serial uint32) func(*simulation, *job) {
		return func(s *simulation, j *job) {
			if j.action == actionNotify {
				s.reply(j, notifyRcode, 0)
			} else {
				s.reply(j, queryRcode, serial)
			}
		}
	}

	tests := []struct {
		rule              string
		notifies, queries between // in a day
		cause             Cause
		why               string // why it is behind after two days; empty if it is not
		reply             func(s *simulation, j *job)
	}{
		{
			rule:     "RFC 1996 3.6: no response",
			notifies: between{100, 200},
			queries:  between{0, 0},
			cause:    CauseNoResponse,
			why:      "no response",
			reply:    func(*simulation, *job) {},
		},
		{rule: "responds and transfers the zone", notifies: between{1, 1}, queries: between{1, 1}, cause: 0, reply: answers(0, 0, 10)},
		{
			rule:     "responds, but does not transfer the zone",
			notifies: between{100, 200},
			queries:  between{100, 400},
			cause:    CauseOldSerial,
			why:      "outdated serial 9",
			reply:    answers(0, 0, 9),
		},
		{
			rule:     "transfers the zone after the third NOTIFY",
			notifies: between{3, 3},
			queries:  between{4, 20},
			cause:    0,
			reply: func(s *simulation, j *job) {
				s.reply(j, 0, uint32(8+j.failedRounds))
				assert.LessOrEqual(t, j.failedRounds, 3, "another NOTIFY was sent")
			},
		},
		{
			rule:     "shows its serial only over TCP",
			notifies: between{100, 200},
			queries:  between{100, 400},
			cause:    CauseOldSerial,
			why:      "outdated serial 9",
			reply: func(s *simulation, j *job) {
				if j.isNotify() {
					s.reply(j, 0, 0)
					return
				}
				s.fallbacks++
				s.handleFallback(fallbackResult{jobKey: j.jobKey, soaStatus: soaStatus{hasSerial: true, serial: 9}}, s.now)
			},
		},
		{
			rule:     "refuses SOA queries",
			notifies: between{8, 8},
			queries:  between{150, 200},
			cause:    CauseRefused,
			why:      "SOA query refused with REFUSED",
			reply:    answers(0, dns.RcodeRefused, 0),
		},
		{
			rule:     "its copy has expired",
			notifies: between{8, 8},
			queries:  between{150, 200},
			cause:    CauseExpired,
			why:      "SERVFAIL",
			reply:    answers(0, dns.RcodeServerFailure, 0),
		},
		{
			rule:     "refuses all messages",
			notifies: between{8, 8},
			queries:  between{150, 200},
			cause:    CauseRefused,
			why:      "REFUSED",
			reply:    answers(dns.RcodeRefused, dns.RcodeRefused, 0),
		},
		{
			rule:     "NOTAUTH, but it refreshes the zone itself",
			notifies: between{1, 1},
			queries:  between{1, 1},
			cause:    0,
			reply:    answers(dns.RcodeNotAuth, 0, 10),
		},
		{
			rule:     "NOTAUTH, and it stays outdated",
			notifies: between{8, 8},
			queries:  between{150, 200},
			cause:    CauseOldSerial,
			why:      "outdated serial 9; NOTIFY refused with NOTAUTH",
			reply:    answers(dns.RcodeNotAuth, 0, 9),
		},
		{
			rule:     "RFC 1982 3.2: a higher serial",
			notifies: between{8, 8},
			queries:  between{150, 200},
			cause:    CauseNewerSerial,
			why:      "the secondary has serial 11, which is later",
			reply:    answers(0, 0, 11),
		},
		{
			rule:     "RFC 1982 3.2: a serial that is lower after wrapping around",
			notifies: between{100, 200},
			queries:  between{100, 400},
			cause:    CauseOldSerial,
			why:      "outdated serial 4294967295",
			reply:    answers(0, 0, 1<<32-1),
		},
		{
			rule:     "RFC 1982 3.2: a serial that differs by 2^31",
			notifies: between{8, 8},
			queries:  between{150, 200},
			cause:    CauseNewerSerial,
			why:      "the secondary has serial 2147483658",
			reply:    answers(0, 0, 10+1<<31),
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := ts.simulate(t, at)
			begin := s.now
			notifies := 0
			queries := 0
			s.scheduleZones(slices.Values([]record.Name{record.MustName("day.test.")}), s.now)

			for s.now.Sub(begin) < 2*maxNotifyTime {
				j := s.nextMessage(time.Hour)
				if j == nil {
					continue
				}

				switch isFirstDay := s.now.Sub(begin) <= maxNotifyTime; {
				case isFirstDay && j.action == actionNotify:
					notifies++
				case isFirstDay:
					queries++
				default:
					require.NotEqual(t, actionNotify, j.action, "NOTIFY after %v", s.now.Sub(begin))
				}

				tt.reply(s, j)
			}

			tt.notifies.assertContains(t, notifies, "NOTIFYs")
			tt.queries.assertContains(t, queries, "SOA queries")

			behind := s.reporter().behind("", MaxBehindRows, s.now)
			if tt.why == "" {
				assert.Empty(t, behind)
				assert.Empty(t, s.queue.jobs)
				assert.Zero(t, s.queue.jobCount())
				assert.Empty(t, s.pendingReplies)
				return
			}

			require.Len(t, behind, 1)
			assert.Equal(t, tt.cause.String(), behind[0].Cause)
			assert.Contains(t, behind[0].Why, tt.why)
			assert.WithinDuration(t, begin, behind[0].Since, 0)
		})
	}
}

// New changes are notified without delay even if other secondaries do not respond, refuse, or lack
// many zones. An address that responds again receives what it missed.
func TestFailingAddressDoesNotDelayOthers(t *testing.T) {
	ts := newTestSender(t)
	silent := newSecondary(t)
	healthy := newSecondary(t)
	var zones []string
	var names []record.Name

	for i := range 250 {
		zones = append(zones, fmt.Sprintf("$ORIGIN z%d.test.\n@ 300 SOA ns admin 10 86400 3 4 5\n@ 300 NS ns\n", i))
		names = append(names, record.MustName(fmt.Sprintf("z%d.test.", i)))
	}

	ts.store.LoadText(zones...)
	var ops []record.Op
	for i, name := range names {
		to := silent.at()
		if i == 0 {
			to = healthy.at()
		}
		setting, _ := Parse(to)
		value, _ := setting.Encode()
		ops = append(ops, record.SetZoneSettingOp(name, record.ZoneNotify, value))
	}
	ts.store.Must(ops...)

	s := ts.simulate(t, silent)
	s.scheduleZones(slices.Values(names[1:]), s.now)

	// The healthy secondary is notified of each change at once.
	for i := range 10 {
		for range 20 {
			s.nextMessage(50 * time.Millisecond)
		}
		begin := s.now
		s.scheduleZones(slices.Values(names[:1]), s.now)
		for s.queue.findJob(jobKey{apex: names[0], to: Target{Addr: netip.MustParseAddrPort(healthy.LocalAddr().String())}}).tries == 0 {
			s.nextMessage(time.Second)
		}
		assert.LessOrEqual(t, s.now.Sub(begin), minNotifyInterval+10*s.queue.interval(typeNotify), "NOTIFY for change %d", i)

		for j := range s.queue.allJobs() {
			if j.apex == names[0] {
				s.reply(j, 0, 0)
				break
			}
		}
	}

	// The silent one gets only a few messages.
	n := 0
	end := s.now.Add(30 * time.Minute)
	for s.now.Before(end) {
		if j := s.nextMessage(end.Sub(s.now)); j != nil && j.apex != names[0] {
			n++
		}
	}
	assert.LessOrEqual(t, n, maxUnanswered+40)

	var last *job
	for s.queue.jobCount() > 0 && (last == nil || last.apex == names[0]) {
		last = s.nextMessage(time.Hour)
	}
	require.NotNil(t, last, "no more messages to an address that does not respond")

	// After its first response, it receives what it has missed.
	s.reply(last, 0, 0)
	begin := s.now
	reached := map[record.Name]bool{}
	for len(reached) < len(names)-2 && s.now.Sub(begin) < 5*time.Minute {
		if j := s.nextMessage(time.Hour); j != nil && j.apex != names[0] {
			reached[j.apex] = true
			s.reply(j, 0, 10)
		}
	}
	assert.GreaterOrEqual(t, len(reached), len(names)-2)
}

// A change is notified when all nodes serve it. Changes made in the meantime cause another NOTIFY.
func TestNotifyAfterNodesServeChange(t *testing.T) {
	ts := newTestSender(t)
	at := newSecondary(t)
	ts.setTargets(t, "other.test.", at.at())
	ts.options.Served = func(context.Context, uint64) {}
	s := ts.simulate(t, at)
	other := slices.Values([]record.Name{record.MustName("other.test.")})

	s.scheduleZones(other, s.now)
	require.Nil(t, s.nextMessage(time.Minute), "NOTIFY for a change that is not served yet")
	require.Len(t, s.held, 1)

	view := ts.store.View()
	index := view.Index()
	view.Close()

	ts.change(t, "a.other.test.")
	s.scheduleZones(other, s.now)
	s.resumeHeld(index, s.now)
	j := s.nextMessage(0)
	require.NotNil(t, j, "no NOTIFY for a served change")
	require.Greater(t, j.pendingFrom, index, "the next change is lost")

	s.reply(j, 0, 0)
	require.Nil(t, s.nextMessage(time.Minute), "NOTIFY for the second change, which is not served yet")
	require.Len(t, s.held, 1)

	s.resumeHeld(index+1, s.now)
	j = s.nextMessage(0)
	require.NotNil(t, j, "second change")
	assert.Zero(t, j.pendingFrom)
}

// socket returns a socket for sending.
func (s *secondary) socket(t *testing.T) *net.UDPConn {
	t.Helper()
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}
