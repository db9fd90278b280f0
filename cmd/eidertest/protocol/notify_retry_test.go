package protocol_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
)

// oneShotSecondary is a secondary that behaves like CoreDNS. On NOTIFY it queries one node for the
// SOA record and transfers the zone if the serial is newer. It never retries.
type oneShotSecondary struct {
	addr  string
	nodes []string
	zone  string

	mu         sync.Mutex
	serial     uint32
	lastResult string           // result of the last SOA query
	notifies   int              // number of NOTIFY messages received
	ignore     func(n int) bool // reports whether to acknowledge but ignore the nth NOTIFY
}

// startOneShotSecondary starts a secondary whose primaries are nodes.
func startOneShotSecondary(t *testing.T, zone string, nodes []string) *oneShotSecondary {
	t.Helper()
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	s := &oneShotSecondary{
		addr:   "127.0.0.1:" + strconv.Itoa(ports[0]),
		nodes:  nodes,
		zone:   zone + ".",
		ignore: func(int) bool { return false },
	}
	var refreshes sync.WaitGroup
	t.Cleanup(refreshes.Wait) // after the server has stopped
	server := &dns.Server{Addr: s.addr, Net: "udp", Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		m := new(dns.Msg).SetReply(q)
		m.Authoritative = true
		s.mu.Lock()
		if q.Opcode == dns.OpcodeNotify {
			s.notifies++
			if !s.ignore(s.notifies) {
				refreshes.Go(s.refresh)
			}
		} else if s.serial > 0 {
			m.Answer = []dns.RR{&dns.SOA{
				Hdr:    dns.RR_Header{Name: s.zone, Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: 60},
				Ns:     "ns.",
				Mbox:   "h.",
				Serial: s.serial,
			}}
		}
		s.mu.Unlock()
		_ = w.WriteMsg(m)
	}), MsgAcceptFunc: func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept }}
	resolvertest.Start(t, server)
	return s
}

// refresh checks the serial at a random node and transfers the zone if it is newer.
func (s *oneShotSecondary) refresh() {
	primary := s.nodes[rand.IntN(len(s.nodes))]
	r, err := dns.Exchange(new(dns.Msg).SetQuestion(s.zone, dns.TypeSOA), primary)
	s.mu.Lock()
	current := s.serial
	s.lastResult = fmt.Sprintf("node %s: %v, %v", primary, r, err)
	s.mu.Unlock()
	if err != nil || len(r.Answer) != 1 {
		return
	}
	if soa, ok := r.Answer[0].(*dns.SOA); !ok || (int32(soa.Serial-current) <= 0 && current > 0) {
		return
	}
	if _, serial := TransferOf(primary, strings.TrimSuffix(s.zone, "."), ""); serial > 0 {
		s.mu.Lock()
		s.serial = serial
		s.mu.Unlock()
	}
}

func (s *oneShotSecondary) state() (serial uint32, notifies int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.serial, s.notifies
}

// A secondary that queries one random node per NOTIFY gets every change. The leader notifies it
// once all nodes serve the change, even if one is dead or hangs, and repeats the NOTIFY if no
// transfer follows.
func TestOneShotSecondaryGetsEveryChange(t *testing.T) {
	SkipIfSigned(t, "it relies on the serials in line responses")
	t.Parallel()
	c := StartCluster(t, 3, nil)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "transfer")
	var nodes []string
	for _, n := range c.Nodes {
		nodes = append(nodes, n.Query)
	}
	s := startOneShotSecondary(t, "zone.test", nodes)
	Run(t, c, "zone", "set", "zone.test", "notify=only:"+strings.Replace(s.addr, ":", "@", 1))

	count := 0
	change := func(node *eidertest.Node) (start time.Time) {
		t.Helper()
		count++
		start = time.Now()
		response := WantLine(t, node, fmt.Sprintf("ADD: n%d.zone.test 60 A 192.0.2.1", count), "OK")
		_, text, _ := strings.Cut(response, "serial=")
		serial, err := strconv.ParseUint(strings.Fields(text + " 0")[0], 10, 32)
		require.NoError(t, err)
		err = eidertest.Until(fmt.Sprintf("the secondary has change %d", count),
			func() bool { now, _ := s.state(); return int32(now-uint32(serial)) >= 0 })
		if err != nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			t.Fatalf("%v: the secondary has serial %d, want %d, after %d NOTIFYs; %s", err, s.serial, serial, s.notifies, s.lastResult)
		}
		return start
	}
	change(c.Nodes[0]) // initial transfer

	// A change needs about one NOTIFY.
	const changes = 30
	_, before := s.state()
	for i := range changes {
		change(c.Nodes[i%3])
	}
	_, notifies := s.state()
	t.Logf("%d NOTIFYs for %d changes", notifies-before, changes)
	assert.LessOrEqual(t, notifies-before, changes*3/2, "NOTIFY is sent before all nodes serve the change")

	// An ignored NOTIFY is repeated.
	s.mu.Lock()
	first := s.notifies + 1
	s.ignore = func(n int) bool { return n <= first+1 }
	s.mu.Unlock()
	change(c.Nodes[0])
	_, notifies = s.state()
	assert.GreaterOrEqual(t, notifies, first+2, "the secondary ignores the first two NOTIFYs")

	// A hung node does not hold it back.
	follower := RunningFollower(t, c)
	s.mu.Lock()
	s.nodes = nil
	for _, n := range c.Nodes {
		if n != follower {
			s.nodes = append(s.nodes, n.Query)
		}
	}

	s.mu.Unlock()
	follower.Signal(syscall.SIGSTOP)
	leader := c.Nodes[LeaderIndex(t, c)]
	for range 3 {
		t.Logf("with a hung node: transferred after %v", time.Since(change(leader)).Round(time.Millisecond))
	}
	follower.Signal(syscall.SIGCONT)
}
