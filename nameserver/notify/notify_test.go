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

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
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
	b := &testSender{store: storetest.New(t)}
	b.store.LoadText(zoneText, otherText, thirdText)
	path := filepath.Join(t.TempDir(), "secret.key")
	if err := access.Init(path); err != nil {
		t.Fatal(err)
	}
	sealed := access.NewSecret(path)
	b.keys = &access.Editor{
		Secret: sealed,
		View:   func() access.View { return b.store.View() },
		Propose: func(_ context.Context, c []record.Change) ([]record.Result, error) {
			return b.store.Apply(c...), nil
		},
	}
	b.addKey(t, "k.")
	cache := access.NewCache(sealed)
	b.Sender = New(Options{
		Log:     slog.New(slog.NewTextHandler(&b.log, nil)),
		View:    func() View { return b.store.View() },
		Leading: b.leading.Load,
		Own:     []netip.AddrPort{netip.MustParseAddrPort("127.0.0.3:53")},
		Access: func() *access.Snapshot {
			v := b.store.View()
			defer v.Close()
			return cache.At(v)
		},
	})
	t.Cleanup(b.Close)
	b.setTargets(t, "example.org.", "off")
	return b
}

// setTargets sets the NOTIFY targets of a zone.
func (b *testSender) addKey(t *testing.T, name string) {
	t.Helper()
	key := &tsig.Key{Name: record.MustName(name), Algorithm: tsig.SHA256, MinMAC: 32, Secret: keySecret}
	if _, err := b.keys.AddKey(t.Context(), key); err != nil {
		t.Fatal(err)
	}
}

func (b *testSender) setTargets(t *testing.T, zone, text string) {
	t.Helper()
	s, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	value, err := s.Encode()
	if err != nil {
		t.Fatal(err)
	}
	b.store.Must(record.Op{Kind: record.OpZoneSetting, Owner: record.MustName(zone), Type: record.ZoneNotify, Data: [][]byte{value}})
}

// change changes a zone.
func (b *testSender) change(t *testing.T, name string) uint32 {
	t.Helper()
	res := b.store.Must(storetest.Add(t, name+" 60 TXT "+fmt.Sprint(time.Now().UnixNano()))...)
	b.Changed(res.Zones, false)
	return res.Zones[0].Serial
}

// startLeading makes this node the leader, right after a change of a zone.
func (b *testSender) startLeading(zone string) {
	b.Changed([]record.ZoneSerial{{Zone: record.MustName(zone)}}, false)
	b.leading.Store(true)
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
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return &secondary{PacketConn: conn, t: t}
}

func (s *secondary) at() string { return strings.Replace(s.LocalAddr().String(), ":", "@", 1) }

// receive returns the next NOTIFY, and answers it with reply unless that is negative.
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
	if err := m.Unpack(buf[:n]); err != nil {
		s.t.Fatal(err)
	}
	if reply >= 0 {
		r := new(dns.Msg)
		r.SetReply(m)
		r.Rcode = reply
		raw, err := r.Pack()
		if ts := m.IsTsig(); ts != nil {
			r.SetTsig(ts.Hdr.Name, ts.Algorithm, 300, time.Now().Unix())
			raw, _, err = dns.TsigGenerate(r, base64.StdEncoding.EncodeToString(keySecret), ts.MAC, false)
		}
		if err != nil {
			s.t.Fatal(err)
		}
		if _, err := s.WriteTo(raw, from); err != nil {
			s.t.Fatal(err)
		}
	}
	return m, buf[:n]
}

func waitFor(t *testing.T, what string, cond func() bool) {
	t.Helper()
	for deadline := time.Now().Add(testTimeout); !cond(); {
		if time.Now().After(deadline) {
			t.Fatalf("timed out: %s", what)
		}
		select {
		case <-t.Context().Done():
		case <-time.After(2 * time.Millisecond):
		}
	}
}

// RFC 1996 sections 3.3 and 3.7: the targets are the configured ones and the zone's name servers
// with known addresses, without duplicates, the primary in the SOA, the cluster's nodes, and
// documentation addresses that were not configured.
func TestTargets(t *testing.T) {
	b := newTestSender(t)
	b.routes.mu.Lock()
	b.routes.find = nil // all addresses have a route, even on a host without IPv6
	b.routes.mu.Unlock()

	b.setTargets(t, "example.org.", "198.51.100.1,127.0.0.2%k,2001:db8::9@5353")
	v := b.store.View()
	defer v.Close()
	for zone, want := range map[string]string{
		"example.org.": "198.51.100.1,127.0.0.2%k,2001:db8::9@5353,127.0.0.7,::1",
		"other.test.":  "", // its name server is the primary
	} {
		z, _ := v.FindZone(record.MustName(zone))
		_, soa := soaOf(v, z)
		if got := (Setting{Targets: b.targets(v, z, soa)}).String(); got != want {
			t.Errorf("%s: got %q, want %q", zone, got, want)
		}
	}
	b.setTargets(t, "example.org.", "only:198.51.100.1,192.0.2.2%k")
	o := b.store.View()
	defer o.Close()
	zone, _ := o.FindZone(record.MustName("example.org."))
	_, data := soaOf(o, zone)
	if got := (Setting{Targets: b.targets(o, zone, data)}).String(); got != "198.51.100.1,192.0.2.2%k" {
		t.Errorf("only: %q", got)
	}
	b.setTargets(t, "example.org.", "off")
	w := b.store.View()
	defer w.Close()
	z, _ := w.FindZone(record.MustName("example.org."))
	_, soa := soaOf(w, z)
	if got := b.targets(w, z, soa); len(got) > 0 {
		t.Errorf("off: %v", got)
	}
}

func TestExcludedAddresses(t *testing.T) {
	s := &Sender{options: Options{Own: []netip.AddrPort{netip.MustParseAddrPort("10.0.0.1:53")}}}
	for _, tt := range []struct {
		rule, first, last string // excluded range
		before, after     string // addresses next to it that are not excluded
	}{
		{"a node of the cluster", "10.0.0.1", "10.0.0.1", "10.0.0.0", "10.0.0.2"},
		{"RFC 5737: TEST-NET-1", "192.0.2.0", "192.0.2.255", "192.0.1.255", "192.0.3.0"},
		{"RFC 5737: TEST-NET-2", "198.51.100.0", "198.51.100.255", "198.51.99.255", "198.51.101.0"},
		{"RFC 5737: TEST-NET-3", "203.0.113.0", "203.0.113.255", "203.0.112.255", "203.0.114.0"},
		{"RFC 3849", "2001:db8::", "2001:db8:ffff:ffff:ffff:ffff:ffff:ffff", "2001:db7:ffff::", "2001:db9::"},
		{"RFC 9637", "3fff::", "3fff:fff:ffff:ffff:ffff:ffff:ffff:ffff", "3ffe:ffff::", "3fff:1000::"},
		{"RFC 5771: multicast", "224.0.0.0", "239.255.255.255", "127.0.0.1", "::1"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			for addr, want := range map[string]bool{tt.before: false, tt.first: true, tt.last: true, tt.after: false} {
				if got := s.isExcluded(netip.AddrPortFrom(netip.MustParseAddr(addr), dnsPort)); got != want {
					t.Errorf("%s is excluded: %v, want %v", addr, got, want)
				}
			}
		})
	}
}

func TestSetting(t *testing.T) {
	for text, why := range map[string]string{
		"192.0.2.1":                      "",
		"192.0.2.1@5353%k,2001:db8::1":   "",
		"off":                            "",
		"only:192.0.2.1%k,2001:db8::1":   "",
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
		s, err := Parse(text)
		if why != "" {
			if err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("%q: %v, want %q", text, err, why)
			}
			continue
		}
		value, encErr := s.Encode()
		again, decErr := Decode(value)
		if err != nil || encErr != nil || decErr != nil || again.String() != text {
			t.Errorf("%q is read back as %q, want it unchanged (parsing: %v, encoding: %v, decoding: %v)",
				text, again.String(), err, encErr, decErr)
		}
	}
}

func TestParseColonPort(t *testing.T) {
	s, err := Parse("192.0.2.1:5353%k,[2001:db8::1]:53")
	if got := s.String(); err != nil || got != "192.0.2.1@5353%k,2001:db8::1" {
		t.Errorf("got %q, %v", got, err)
	}
}

// A change is notified immediately, signed with the key of the target. Changes in quick succession
// share a few messages, the last of which has the last serial.
func TestChangesAreNotified(t *testing.T) {
	b := newTestSender(t)
	s := newSecondary(t)
	b.setTargets(t, "other.test.", s.at()+"%k")
	b.startLeading("other.test.")
	first, raw := s.receive(testTimeout, dns.RcodeSuccess) // a new leader notifies recent changes
	if first == nil || first.Opcode != dns.OpcodeNotify || !first.Authoritative ||
		first.Question[0].Qtype != dns.TypeSOA || first.Answer[0].(*dns.SOA).Serial != 10 {
		t.Fatalf("got\n%v", first)
	}
	if err := dns.TsigVerify(raw, base64.StdEncoding.EncodeToString(keySecret), "", false); err != nil {
		t.Error(err)
	}
	var last uint32
	begin := time.Now()
	for range 100 {
		last = b.change(t, "a.other.test.")
	}
	for n := 1; ; n++ {
		m, _ := s.receive(testTimeout, dns.RcodeSuccess)
		if most := 5 + 3*int(time.Since(begin)/minNotifyInterval); m == nil || n > most { // some may be repeated
			t.Fatalf("after %d messages, at most %d expected, there was none with serial %d", n, most, last)
		}
		if m.Answer[0].(*dns.SOA).Serial == last {
			break
		}
	}
	waitFor(t, "no job is waiting", func() bool { return b.Stats().Waiting == 0 })
	if st := b.Stats(); st.Answered == 0 || st.Refused+st.Failed > 0 {
		t.Errorf("counted %+v", st)
	}
}

// RFC 1996 section 3.6: a NOTIFY is repeated until there is a response, which may be an error.
func TestRetry(t *testing.T) {
	b := newTestSender(t)
	s := newSecondary(t)
	b.setTargets(t, "other.test.", s.at())
	b.startLeading("other.test.")
	m, _ := s.receive(testTimeout, -1)
	again, _ := s.receive(testTimeout, dns.RcodeRefused)
	if m == nil || again == nil || again.Question[0].Name != "other.test." {
		t.Fatalf("got %v, then %v", m, again)
	}
	waitFor(t, "the job has ended", func() bool { st := b.Stats(); return st.Refused == 1 && st.Waiting == 0 })
}

// RFC 8945 section 5.3.2: responses with a wrong signature, and unsigned errors, are ignored. They
// are not logged, and the valid response is still accepted.
func TestForgedReplies(t *testing.T) {
	b := newTestSender(t)
	s := newSecondary(t)
	b.setTargets(t, "other.test.", s.at()+"%k")
	b.startLeading("other.test.")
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
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.WriteTo(raw, s.from); err != nil {
			t.Fatal(err)
		}
	}
	waitFor(t, "the valid response is accepted", func() bool {
		m, _ := s.receive(firstRetry/10, -1)
		if m != nil { // on a busy machine, it may be repeated before the response arrives
			for range 10 {
				reply(m, dns.RcodeRefused, []byte("another secret"))
				reply(m, dns.RcodeNotAuth, nil)
			}
			reply(m, dns.RcodeSuccess, keySecret)
		}
		return b.Stats().Answered == 1
	})
	b.Close()
	if st := b.Stats(); st.Refused+st.Failed > 0 || b.log.Len() > 0 {
		t.Errorf("statistics %+v, log %q", st, b.log.String())
	}
}

// Only the leader sends NOTIFYs. A new leader notifies recent changes, since the previous one may
// not have done so.
func TestNewLeaderNotifiesRecentChanges(t *testing.T) {
	b := newTestSender(t)
	s := newSecondary(t)
	b.setTargets(t, "other.test.", s.at())
	b.setTargets(t, "third.test.", s.at())
	serial := b.change(t, "a.other.test.")
	if m, _ := s.receive(3*pollInterval, -1); m != nil {
		t.Fatalf("a node that is not the leader sent\n%v", m)
	}
	b.startLeading("third.test.")
	told := []string{}
	for len(told) < 2 {
		m, _ := s.receive(testTimeout, dns.RcodeSuccess)
		if m == nil {
			t.Fatal("no NOTIFY was sent")
		}
		if !slices.Contains(told, m.Question[0].Name) { // not a repeated one
			told = append(told, m.Question[0].Name)
		}
		if m.Question[0].Name == "other.test." && m.Answer[0].(*dns.SOA).Serial != serial {
			t.Errorf("received\n%v", m)
		}
	}
	slices.Sort(told)
	if !slices.Equal(told, []string{"other.test.", "third.test."}) {
		t.Errorf("received NOTIFYs for %v", told)
	}
	b.leading.Store(false)
	waitFor(t, "all jobs are removed", func() bool { return b.Stats().Waiting == 0 })
}

// Any packet is either rejected or parsed without a panic.
func FuzzAnswer(f *testing.F) {
	f.Add([]byte{0, 7, 0xa0, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	f.Add(notifyMessage(7, record.MustName("example.org."), 60, []byte{0, 0}))
	f.Fuzz(func(t *testing.T, b []byte) {
		a, ok := parseResponse(b)
		if ok && (len(b) < headerSize || a.rcode > 15) {
			t.Fatalf("%x was parsed as a response", b)
		}
		if ok {
			_ = rcodeText(a.rcode)
		}
	})
}

func TestNotifyIsSentOnceItsKeyExists(t *testing.T) {
	b := newTestSender(t)
	to := newSecondary(t)
	b.setTargets(t, "third.test.", "only:"+to.at()+"%later")
	s := b.simulate(t, to)

	view := b.store.View()
	zone, _ := view.FindZone(record.MustName("third.test."))
	s.scheduleZone(view, zone, s.now, func() bool { return false })
	view.Close()

	for range 2 {
		if s.nextMessage(time.Minute) != nil {
			t.Fatal("a message was sent without its key")
		}
		s.resumeKeyless(s.now)
	}

	b.addKey(t, "later.")
	s.resumeKeyless(s.now)
	j := s.nextMessage(time.Second)
	if j == nil {
		t.Fatal("no message was sent within a second after the key was added")
	}
	if j.status.cause == CauseNoKey {
		t.Error("the status still says that the key is missing")
	}
}

// simulation is a senderState with a simulated clock.
type simulation struct {
	*senderState
	t   *testing.T
	now time.Time
}

func (b *testSender) simulate(t *testing.T, from *secondary) *simulation {
	t.Helper()
	st := newState(b.Sender)
	st.sockets[0] = from.socket(t)
	return &simulation{st, t, time.Now()}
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
	if err != nil {
		s.t.Fatal(err)
	}
	s.handleReply(reply{j.to.Addr, b}, s.now)
}

// A secondary receives NOTIFYs until it has the change, does not disclose its serial, or should
// have refreshed the zone itself. Then it is queried at increasing intervals until it has the
// change.
func TestNotifyUntilSecondaryIsCurrent(t *testing.T) {
	b := newTestSender(t)
	at := newSecondary(t)
	b.store.LoadText("$ORIGIN day.test.\n@ 300 SOA ns admin 10 86400 3 4 5\n@ 300 NS ns\n")
	b.setTargets(t, "day.test.", at.at())
	answers := func(told, asked uint8, serial uint32) func(*simulation, *job) {
		return func(s *simulation, j *job) {
			if j.action == actionNotify {
				s.reply(j, told, 0)
			} else {
				s.reply(j, asked, serial)
			}
		}
	}
	for _, tt := range []struct {
		rule                string
		least, most         int // number of NOTIFYs in a day
		leastAsks, mostAsks int // number of SOA queries in a day
		cause               Cause
		why                 string // why it is behind after two days; empty if it is not
		reply               func(s *simulation, j *job)
	}{
		{"RFC 1996 3.6: no response", 100, 200, 0, 0, CauseNoResponse, "no response", func(*simulation, *job) {}},
		{"responds and transfers the zone", 1, 1, 1, 1, 0, "", answers(0, 0, 10)},
		{"responds, but does not transfer the zone", 100, 200, 100, 400, CauseOldSerial, "outdated serial 9", answers(0, 0, 9)},
		{"transfers the zone after the third NOTIFY", 3, 3, 4, 20, 0, "", func(s *simulation, j *job) {
			s.reply(j, 0, uint32(8+j.failedRounds))
			if j.failedRounds > 3 {
				t.Error("another NOTIFY was sent")
			}
		}},
		{"shows its serial only over TCP", 100, 200, 100, 400, CauseOldSerial, "outdated serial 9", func(s *simulation, j *job) {
			if j.isNotify() {
				s.reply(j, 0, 0)
				return
			}
			s.fallbacks++
			s.handleFallback(fallbackResult{j.jobKey, soaStatus{hasSerial: true, serial: 9}}, s.now)
		}},
		{"refuses SOA queries", 8, 8, 150, 200, CauseRefused, "SOA query refused with REFUSED", answers(0, dns.RcodeRefused, 0)},
		{"its copy has expired", 8, 8, 150, 200, CauseExpired, "SERVFAIL", answers(0, dns.RcodeServerFailure, 0)},
		{"refuses all messages", 8, 8, 150, 200, CauseRefused, "REFUSED", answers(dns.RcodeRefused, dns.RcodeRefused, 0)},
		{"NOTAUTH, but it refreshes the zone itself", 1, 1, 1, 1, 0, "", answers(dns.RcodeNotAuth, 0, 10)},
		{
			"NOTAUTH, and it stays outdated", 8, 8, 150, 200, CauseOldSerial,
			"outdated serial 9; NOTIFY refused with NOTAUTH", answers(dns.RcodeNotAuth, 0, 9),
		},
		{
			"RFC 1982 3.2: a higher serial", 8, 8, 150, 200, CauseNewerSerial,
			"the secondary has serial 11, which is later", answers(0, 0, 11),
		},
		{
			"RFC 1982 3.2: a serial that is lower after wrapping around", 100, 200, 100, 400, CauseOldSerial,
			"outdated serial 4294967295", answers(0, 0, 1<<32-1),
		},
		{
			"RFC 1982 3.2: a serial that differs by 2^31", 8, 8, 150, 200, CauseNewerSerial,
			"the secondary has serial 2147483658", answers(0, 0, 10+1<<31),
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := b.simulate(t, at)
			begin := s.now
			told := 0
			asked := 0
			s.scheduleZones(slices.Values([]record.Name{record.MustName("day.test.")}), s.now)
			for s.now.Sub(begin) < 2*maxNotifyTime {
				j := s.nextMessage(time.Hour)
				if j == nil {
					continue
				}
				switch first := s.now.Sub(begin) <= maxNotifyTime; {
				case first && j.action == actionNotify:
					told++
				case first:
					asked++
				case j.action == actionNotify:
					t.Fatalf("NOTIFY after %v", s.now.Sub(begin))
				}
				tt.reply(s, j)
			}
			if told < tt.least || told > tt.most || asked < tt.leastAsks || asked > tt.mostAsks {
				t.Errorf("%d NOTIFYs, want %d to %d; %d SOA queries, want %d to %d",
					told, tt.least, tt.most, asked, tt.leastAsks, tt.mostAsks)
			}
			behind := s.reporter().behind("", MaxBehindRows, s.now)
			switch {
			case tt.why == "" && len(s.queue.jobs)+s.queue.jobCount()+len(s.pendingReplies)+len(behind) != 0:
				t.Errorf("%d jobs remain, behind: %+v", len(s.queue.jobs), behind)
			case tt.why != "" &&
				(len(behind) != 1 || behind[0].Cause != tt.cause.String() ||
					!strings.Contains(behind[0].Why, tt.why) || !behind[0].Since.Equal(begin)):
				t.Errorf("behind: %+v, want one with cause %v: %s", behind, tt.cause, tt.why)
			}
		})
	}
}

// New changes are notified without delay even if other secondaries do not respond, refuse, or lack
// many zones. An address that responds again receives what it missed.
func TestFailingAddressDoesNotDelayOthers(t *testing.T) {
	b := newTestSender(t)
	silent := newSecondary(t)
	well := newSecondary(t)
	var zones []string
	var names []record.Name
	for i := range 250 {
		zones = append(zones, fmt.Sprintf("$ORIGIN z%d.test.\n@ 300 SOA ns admin 10 86400 3 4 5\n@ 300 NS ns\n", i))
		names = append(names, record.MustName(fmt.Sprintf("z%d.test.", i)))
	}
	b.store.LoadText(zones...)
	var ops []record.Op
	for i, name := range names {
		to := silent.at()
		if i == 0 {
			to = well.at()
		}
		setting, _ := Parse(to)
		value, _ := setting.Encode()
		ops = append(ops, record.Op{Kind: record.OpZoneSetting, Owner: name, Type: record.ZoneNotify, Data: [][]byte{value}})
	}
	for list := range slices.Chunk(ops, 500) {
		b.store.Must(list...)
	}
	s := b.simulate(t, silent)
	s.scheduleZones(slices.Values(names[1:]), s.now)
	for i := range 10 {
		for range 20 {
			s.nextMessage(50 * time.Millisecond)
		}
		begin := s.now
		s.scheduleZones(slices.Values(names[:1]), s.now)
		for s.queue.findJob(jobKey{names[0], Target{Addr: netip.MustParseAddrPort(well.LocalAddr().String())}}).tries == 0 {
			s.nextMessage(time.Second)
		}
		if took := s.now.Sub(begin); took > minNotifyInterval+10*s.queue.interval(typeNotify) {
			t.Errorf("NOTIFY for change %d after %v", i, took)
		}
		for j := range s.queue.allJobs() {
			if j.apex == names[0] {
				s.reply(j, 0, 0)
				break
			}
		}
	}
	n := 0
	end := s.now.Add(30 * time.Minute)
	for s.now.Before(end) {
		if j := s.nextMessage(end.Sub(s.now)); j != nil && j.apex != names[0] {
			n++
		}
	}
	if n > maxUnanswered+40 {
		t.Errorf("an address that does not respond got %d messages in half an hour", n)
	}
	var last *job
	for s.queue.jobCount() > 0 && (last == nil || last.apex == names[0]) {
		last = s.nextMessage(time.Hour)
	}
	if last == nil {
		t.Fatal("no more messages to an address that does not respond")
	}
	s.reply(last, 0, 0)
	begin := s.now
	reached := map[record.Name]bool{}
	for len(reached) < len(names)-2 && s.now.Sub(begin) < 5*time.Minute {
		if j := s.nextMessage(time.Hour); j != nil && j.apex != names[0] {
			reached[j.apex] = true
			s.reply(j, 0, 10)
		}
	}
	if len(reached) < len(names)-2 {
		t.Errorf("an address that responds again got messages for only %d zones in %v", len(reached), s.now.Sub(begin))
	}
}

// A change is notified when all nodes serve it. Changes made in the meantime cause another NOTIFY.
func TestNotifyAfterNodesServeChange(t *testing.T) {
	b := newTestSender(t)
	at := newSecondary(t)
	b.setTargets(t, "other.test.", at.at())
	b.options.Served = func(context.Context, uint64) {}
	s := b.simulate(t, at)
	other := slices.Values([]record.Name{record.MustName("other.test.")})
	s.scheduleZones(other, s.now)
	if j := s.nextMessage(time.Minute); j != nil || len(s.held) != 1 {
		t.Fatalf("NOTIFY for a change that is not served yet: %+v", j)
	}
	view := b.store.View()
	index := view.Index()
	view.Close()
	b.change(t, "a.other.test.")
	s.scheduleZones(other, s.now)
	s.resumeHeld(index, s.now)
	j := s.nextMessage(0)
	if j == nil || j.pendingFrom <= index {
		t.Fatalf("no NOTIFY for a served change, or the next change is lost: %+v", j)
	}
	s.reply(j, 0, 0)
	if j := s.nextMessage(time.Minute); j != nil || len(s.held) != 1 {
		t.Fatalf("NOTIFY for the second change, which is not served yet: %+v", j)
	}
	s.resumeHeld(index+1, s.now)
	if j := s.nextMessage(0); j == nil || j.pendingFrom != 0 {
		t.Errorf("second change: %+v", j)
	}
}

// socket returns a socket for sending.
func (s *secondary) socket(t *testing.T) *net.UDPConn {
	t.Helper()
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}
