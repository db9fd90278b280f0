package protocol_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

var secondariesTime = flag.Duration("secondaries", 20*time.Second, "duration of changes and leader kills in TestLongSecondaries")

// secondaryZone has a refresh interval of one hour, so that only NOTIFY triggers transfers.
const secondaryZone = `$ORIGIN zone.test.
$TTL 300
@      SOA ns1 hostmaster 10 3600 1 1209600 60
       NS  ns1
ns1    A   192.0.2.1
www    A   192.0.2.80
*.wild TXT "any"
child  NS  ns.child
ns.child A 192.0.2.53
`

// xfrKey is the name of the transfer key in docs/secondaries.md.
const xfrKey = "xfr-key"

// secondaryServer is a third-party secondary and the zone content observed at each serial.
type secondaryServer struct {
	name     string
	query    string
	seen     map[uint32]string
	conflict string
}

// startSecondary starts a secondary with the manual's configuration. secret belongs to xfrKey, and
// primaries are the ports of the nodes in order of preference.
func startSecondary(t *testing.T, name, port, secret string, primaries []string) *secondaryServer {
	t.Helper()
	portNumber, err := strconv.Atoi(port)
	require.NoError(t, err)
	s := otherservers.Setup{Dir: t.TempDir(), Port: portNumber}
	text := ManualBlock(t, "secondary: "+name)
	for i, p := range primaries { // add the ports, in each server's syntax
		at := fmt.Sprintf("192.0.2.%d", i+1)
		for _, form := range [...][2]string{
			{"request-xfr: " + at, "request-xfr: 127.0.0.1@" + p},
			{"address: " + at, "address: 127.0.0.1@" + p},
			{at + " key", "127.0.0.1 port " + p + " key"},
			{at + ";", "127.0.0.1:" + p + ";"},
		} {
			text = strings.ReplaceAll(text, form[0], form[1])
		}
	}
	text = strings.NewReplacer("192.0.2.0/24", "127.0.0.1", "example.com", "zone.test", "SECRET", secret).Replace(text)
	switch name {
	case "nsd":
		text += "  provide-xfr: 127.0.0.1 NOKEY\n  max-retry-time: 1\n"
	case "knot":
		s.Config = fmt.Sprintf("template:\n  - id: default\n    storage: %q\n    zonefile-sync: -1\n    retry-max-interval: 1\n", s.Dir)
		text = strings.Replace(strings.Replace(text, "acl:\n", "acl:\n  - id: all\n    address: 127.0.0.1\n    action: transfer\n", 1),
			"acl: from-eider", "acl: [from-eider, all]", 1)
	case "bind":
		s.Options = `  notify no;
  allow-transfer { 127.0.0.1; };
  serial-query-rate 100;
  min-retry-time 1;
  max-retry-time 1;
`
	case "powerdns":
		text = strings.Replace(text, `file "`, `file "`+s.Dir+"/", 1)
		require.NoError(t, os.WriteFile(filepath.Join(s.Dir, "zone.test.zone"), nil, 0o600)) // PowerDNS requires the file to exist
		s.Options = "secondary=yes\nquery-local-address=127.0.0.9\nallow-axfr-ips=127.0.0.1\nallow-notify-from=127.0.0.1\n"
	}
	s.Config += text
	otherservers.Named(name).StartForTest(t, s)
	return &secondaryServer{name: name, query: net.JoinHostPort("127.0.0.1", port), seen: map[uint32]string{}}
}

// startFourSecondaries starts NSD, Knot, BIND and PowerDNS as secondaries of zone.test, rotating
// the preferred primary, and configures NOTIFY. The cluster's secret must exist.
func startFourSecondaries(t *testing.T, c *eidertest.Cluster) (servers []*secondaryServer) {
	t.Helper()
	Run(t, c, "key", "add", xfrKey, "--secret", UpdateSecret)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--key", xfrKey, "--allow", "transfer")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.9", "--allow", "transfer")
	ports, err := eidertest.FreePorts(4)
	require.NoError(t, err)
	var primaries, notify []string
	for _, node := range c.Nodes {
		_, port := HostPort(t, node)
		primaries = append(primaries, port)
	}
	for i, name := range []string{"nsd", "knot", "bind", "powerdns"} {
		k := i % len(primaries)
		s := startSecondary(t, name, strconv.Itoa(ports[i]), UpdateSecret, append(slices.Clone(primaries[k:]), primaries[:k]...))
		servers = append(servers, s)
		target := fmt.Sprintf("127.0.0.1@%d", ports[i])
		if name != "powerdns" {
			target += "%" + xfrKey
		}
		notify = append(notify, target)
	}
	Run(t, c, "zone", "set", "zone.test", "notify="+strings.Join(notify, ","))
	return servers
}

// serialOf returns a server's serial of zone.test, or 0 on failure.
func serialOf(addr string) uint32 {
	m := new(dns.Msg)
	m.SetQuestion("zone.test.", dns.TypeSOA)
	c := dns.Client{Timeout: time.Second}
	if r, _, err := c.Exchange(m, addr); err == nil && len(r.Answer) == 1 {
		if soa, ok := r.Answer[0].(*dns.SOA); ok {
			return soa.Serial
		}
	}
	return 0
}

// watch records the zone's content at every serial that it observes.
func (s *secondaryServer) watch(stop <-chan struct{}) {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	last := uint32(0)
	for {
		select {
		case <-stop:
			return
		case <-tick.C:
		}
		if now := serialOf(s.query); now == 0 || now == last {
			continue
		}
		if serial, content, err := ListZone(s.query, ""); err == nil {
			last = serial
			s.record(serial, content)
		}
	}
}

func (s *secondaryServer) record(serial uint32, content string) {
	if old, ok := s.seen[serial]; ok && old != content && s.conflict == "" {
		s.conflict = fmt.Sprintf("two contents at serial %d:\n%s\n-- and\n%s", serial, old, content)
	}
	s.seen[serial] = content
}

// zoneWriter changes the zone through random nodes and tracks its expected content at each serial.
type zoneWriter struct {
	t               *testing.T
	c               *eidertest.Cluster
	zone            map[string]bool
	abandoned       map[string]bool // records with a change of unknown outcome
	contentBySerial map[uint32]string
	last            uint32
	attempts        atomic.Int64
}

func (w *zoneWriter) record(serial uint32) {
	w.last = serial
	w.contentBySerial[serial] = strings.Join(slices.Sorted(maps.Keys(w.zone)), "\n")
}

// resync reads the zone from a node until accept, if set, returns true. A TSIG-signed transfer
// includes all acknowledged changes.
func (w *zoneWriter) resync(accept func(zone map[string]bool) bool) {
	testenv.Until(w.t, "a node transfers the zone", func() bool {
		serial, content, err := ListZone(w.c.Nodes[rand.IntN(len(w.c.Nodes))].Query, xfrKey)
		if err != nil || serial < w.last {
			return false
		}
		zone := map[string]bool{}
		for line := range strings.SplitSeq(content, "\n") {
			zone[line] = true
		}
		if accept != nil && !accept(zone) {
			return false
		}
		w.zone = zone
		w.record(serial)
		return true
	})
}

// step adds or removes one record among about fifty names. It retries until the outcome is known.
// After a retry the record is never changed again, because the first attempt may still commit.
func (w *zoneWriter) step() {
	text := ""
	for text == "" || w.abandoned[text] { // the range grows with the abandoned records
		text = fmt.Sprintf("h%d.zone.test. 300 in a 10.0.0.%d", rand.IntN(50+len(w.abandoned)), rand.IntN(4))
	}
	verb := "ADD: "
	add := !w.zone[text]
	if !add {
		verb = "REMOVE: "
	}

	response := ""
	testenv.Until(w.t, verb+text, func() bool {
		var err error
		response, err = w.c.Nodes[rand.IntN(len(w.c.Nodes))].Line(verb + text)
		w.attempts.Add(1)
		if err == nil &&
			(strings.HasPrefix(response, "OK") || strings.HasPrefix(response, "UNCHANGED") || strings.HasPrefix(response, "NOT-FOUND")) {
			return true
		}
		w.abandoned[text] = true
		return false
	})

	_, after, ok := strings.Cut(response, "serial=")
	serial, err := strconv.ParseUint(strings.Fields(after + " x")[0], 10, 32)
	if !ok || err != nil { // an earlier attempt succeeded
		w.resync(func(zone map[string]bool) bool { return zone[text] == add })
		return
	}
	if add {
		w.zone[text] = true
	} else {
		delete(w.zone, text)
	}
	w.record(uint32(serial))
}

// NSD, Knot, BIND and PowerDNS follow three nodes while the zone changes and leaders are killed. At
// every serial, their content matches the cluster's. They end up current and use IXFR.
func TestLongSecondaries(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	RequireServers(t, otherservers.NSD, otherservers.Knot, otherservers.BIND, otherservers.PowerDNS)
	c := NewCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(secondaryZone), 0o644))
	require.NoError(t, c.Nodes[0].Start("-z", ZoneFile(c)))
	require.NoError(t, c.Nodes[1].Start())
	require.NoError(t, c.Nodes[2].Start())

	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
		WaitVoters(t, node, "0 1 2")
	}
	Run(t, c, "key", "init-secret")
	servers := startFourSecondaries(t, c)

	w := &zoneWriter{t: t, c: c, abandoned: map[string]bool{}, contentBySerial: map[uint32]string{}}
	w.resync(nil)
	waitInSync := func() {
		t.Helper()
		for _, s := range servers {
			testenv.Until(t, fmt.Sprintf("%s has serial %d", s.name, w.last), func() bool { return serialOf(s.query) == w.last })
		}
	}
	waitInSync()

	stop := make(chan struct{})
	var background sync.WaitGroup
	for _, s := range servers {
		background.Go(func() { s.watch(stop) })
	}

	kills := 0
	background.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(2*time.Second + rand.N(4*time.Second)):
			}

			leader := c.Nodes[LeaderIndex(t, c)]
			leader.Signal(syscall.SIGKILL)
			leader.Wait(eidertest.Patience)
			kills++
			select {
			case <-stop:
			case <-time.After(rand.N(2 * time.Second)):
			}
			if !assert.NoError(t, leader.Start()) {
				return
			}
		}
	})

	for end := time.Now().Add(*secondariesTime); time.Now().Before(end); {
		w.step()
		select {
		case <-t.Context().Done():
		case <-time.After(rand.N(60 * time.Millisecond)):
		}
	}
	close(stop)
	background.Wait()

	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	w.resync(nil)
	w.step() // makes the current leader notify all secondaries
	waitInSync()

	serials := 0
	for _, s := range servers {
		testenv.Until(t, s.name+" transfers the zone", func() bool {
			serial, content, err := ListZone(s.query, "")
			if err == nil {
				s.record(serial, content)
			}
			return err == nil
		})
		assert.Empty(t, s.conflict, s.name)

		for serial, content := range s.seen {
			if want, ok := w.contentBySerial[serial]; ok {
				assert.Equal(t, want, content, "%s at serial %d has\n%s\nand the cluster had\n%s", s.name, serial, content, want)
			}
		}
		serials += len(s.seen)
		t.Logf("%s was seen at %d serials", s.name, len(s.seen))
	}
	t.Logf("%d changes, up to serial %d, over %d kills", w.attempts.Load(), w.last, kills)

	// Without failures, only PowerDNS uses AXFR.
	transferCount := func(outcome string) (n int) {
		for _, node := range c.Nodes {
			n += MetricValue(t, node, `eider_transfers_total{outcome="`+outcome+`"}`)
		}
		return n
	}

	axfrBefore := transferCount("axfr")
	ixfrBefore := transferCount("ixfr")
	const rounds = 3
	for range rounds {
		w.step()
		waitInSync()
	}
	w.resync(nil)
	countErr := eidertest.Until("the transfers are counted", func() bool { return transferCount("ixfr")-ixfrBefore >= 3*rounds })
	assert.NoError(t, countErr, "%d IXFRs for three secondaries and %d changes", transferCount("ixfr")-ixfrBefore, rounds)
	assert.LessOrEqual(t, transferCount("axfr")-axfrBefore, 2*rounds+1)
}

// An AXFR contains the same records as one from Knot or BIND.
func TestTransferMatchesOtherServers(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the other servers do not sign")
	c := StartCluster(t, 1, nil)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "transfer")
	_, want, err := ListZone(c.Nodes[0].Query, "")
	require.NoError(t, err)

	for _, m := range []*otherservers.Make{otherservers.Knot, otherservers.BIND} {
		t.Run(m.Name, func(t *testing.T) {
			s := otherservers.Setup{
				Dir:     t.TempDir(),
				Options: "notify no; allow-transfer { 127.0.0.1; };\n",
				Zones:   []otherservers.Zone{{Apex: "zone.test", File: ZoneFile(c)}},
			}

			if m == otherservers.Knot {
				s.Options = ""
				s.Config = "acl:\n  - id: all\n    address: 127.0.0.1\n    action: transfer\n"
				s.Zones[0].More = "    acl: all\n    zonefile-sync: -1\n"
			}
			server := m.StartForTest(t, s)

			got := ""
			testenv.Until(t, m.Name+" sends the zone", func() bool {
				_, content, err := ListZone(server.Addr, "")
				got = content
				return err == nil
			})
			assert.Equal(t, want, got)
		})
	}
}
