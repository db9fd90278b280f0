package main

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

const (
	// feedZones is the size of the larger catalog. A bulk change affects a tenth of the zones.
	feedZones       = 20_000
	feedSecondaries = 10
	feedCatalog     = "all-zones.invalid."
)

// feedWorkloads are the parts of feedBench. The small ones have a tenth of the zones.
var feedWorkloads = []string{"catalog-small", "notify-small", "catalog", "notify"}

// feedBench measures a primary and its secondaries with a catalog of N and of 10 N zones.
func feedBench(s *session) error {
	wanted, err := parseSelection(s.workloads, feedWorkloads, "workload")
	if err != nil {
		return err
	}

	for _, workload := range wanted {
		zones := smallZones(max(s.scaled(feedZones/10), 10))
		if !strings.HasSuffix(workload, "-small") {
			zones *= 10
		}

		s.note(workload, "%d zones", int(zones))
		if err := s.measureFeed(workload, zones); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) measureFeed(workload string, zones smallZones) error {
	dir := filepath.Join(s.dir, fmt.Sprintf("zones-%d", int(zones)))
	if _, err := zones.writeDir(dir, zones.writeMinimal); err != nil {
		return err
	}
	c, err := s.startCluster(1, "feed-primary", nil)
	if err != nil {
		return err
	}
	defer os.RemoveAll(c.Dir)
	defer c.StopAll()

	for _, args := range [][]string{
		{"zone", "create", feedCatalog, "--ns", "invalid", "catalog=producer", "feed=all-zones"},
		{"acl", "add", "--zone", feedCatalog, "--members", "--prefix", "127.0.0.0/8", "--allow", "transfer"},
		{"zone", "load", "--quiet", dir},
	} {
		if err := runEider(c, args[0], args[1], args[2:]...); err != nil {
			return err
		}
	}

	primary := c.Nodes[0]
	if _, err := costUntilStored(primary); err != nil { // the load must not slow down the first secondary
		return err
	}

	if strings.HasPrefix(workload, "notify") {
		return s.changeBehindOthers(c, zones)
	}
	return s.compareJobs(workload, s.eiderAnd("knot"), func(r *round, server string) (job, error) {
		return r.prepareConsumer(server, primary, zones)
	})
}

// prepareConsumer returns the job in which a new secondary transfers and stores the members of the catalog.
func (r *round) prepareConsumer(server string, primary *eidertest.Node, zones smallZones) (job, error) {
	if server == "knot" {
		return func() (cost, error) { return r.followWithKnot(primary, zones) }, nil
	}

	c, stop, err := r.startSingle(server, "consumer")
	if err != nil {
		return nil, err
	}
	r.atEnd(stop)

	return func() (cost, error) {
		defer stop() // its refreshes would disturb the next consumer

		node := c.Nodes[0]
		defer r.profileContinuously(node, fmt.Sprintf("feed-%s-%d", server, int(zones)))()

		begin := time.Now()
		if err := runEider(c, "zone", "create", feedCatalog, "primaries="+primary.Query, "catalog=consumer"); err != nil {
			return cost{}, err
		}
		return zones.costUntilServed(node.Pid(), portOf(node.Query), begin)
	}, nil
}

// knotConsumer follows a catalog at a port, and stores its members in the journal.
const knotConsumer = `remote:
  - id: primary
    address: 127.0.0.1@%d
template:
  - id: member
    master: primary
` + knotJournalOnly + `zone:
  - domain: ` + feedCatalog + `
    template: member
    catalog-role: interpret
    catalog-template: member
`

func (s *session) followWithKnot(primary *eidertest.Node, zones smallZones) (cost, error) {
	dir, err := os.MkdirTemp(s.dir, "feed-knot")
	if err != nil {
		return cost{}, err
	}
	defer os.RemoveAll(dir)

	// Knot logs each transfer, as Eider does.
	server, err := otherservers.Knot.Launch(otherservers.Setup{Dir: dir, Config: fmt.Sprintf(knotConsumer, portOf(primary.Query))})
	if err != nil {
		return cost{}, err
	}
	defer server.Stop()

	c, err := zones.costUntilServed(server.Pid(), portOf(server.Addr), server.Began)
	if err != nil {
		return c, fmt.Errorf("%w\n%s", err, server.LogTail())
	}
	return c, nil
}

// costUntilServed waits until a server has the zones and is idle. It sends few queries, since they
// count as CPU time of the server.
func (z smallZones) costUntilServed(pid, port int, begin time.Time) (c cost, err error) {
	const pollInterval = 100 * time.Millisecond

	r := rand.New(rand.NewPCG(5, 6))
	for served, sample := 0, z.query(r, positive); served < sampledZones; {
		if _, err := firstAnswerWithin(port, &dataset{known: sample}, begin, 0); err == nil {
			served++
			sample = z.query(r, positive)
			continue
		}

		if time.Since(begin) > manyZonesTimeout {
			return c, fmt.Errorf("%s is not served after %v", sample.name, manyZonesTimeout)
		}
		time.Sleep(pollInterval)
	}
	elapsed := time.Since(begin)

	c, err = costUntilIdle(pid)
	c.elapsed = elapsed
	return c, err
}

// changeBehindOthers reports when the last secondary learns of a change that follows a bulk change.
func (s *session) changeBehindOthers(c *eidertest.Cluster, zones smallZones) error {
	urgent := zones.apex(int(zones) - 1)
	bulk := int(zones) / 10

	notified := make(chan time.Time, feedSecondaries)
	var targets []string
	for range feedSecondaries {
		conn, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		defer conn.Close()
		go acknowledge(conn, urgent, sync.OnceFunc(func() { notified <- time.Now() }))
		targets = append(targets, conn.LocalAddr().String())
	}
	if err := runEider(c, "zone", "set", feedCatalog, "notify="+strings.Join(targets, ",")); err != nil {
		return err
	}

	addToZone := func(i int) string { return "ADD: new." + zones.apex(i) + " A 192.0.2.1" }
	if err := changeAll(c.Nodes[0], bulk, addToZone); err != nil {
		return err
	}

	begin := time.Now()
	last := time.Time{}
	if err := changeAll(c.Nodes[0], 1, func(int) string { return addToZone(int(zones) - 1) }); err != nil {
		return err
	}
	for range feedSecondaries {
		select {
		case last = <-notified:
		case <-time.After(manyZonesTimeout):
			return fmt.Errorf("no NOTIFY for %s within %v", urgent, manyZonesTimeout)
		}
	}

	s.note(fmt.Sprintf("one change behind %d others", bulk), "notified to %d secondaries after %v",
		feedSecondaries, last.Sub(begin).Round(time.Millisecond))
	return nil
}

// acknowledge acts as a secondary that has each change at once, until conn is closed. It calls
// onChange for each NOTIFY about a change of one zone.
func acknowledge(conn net.PacketConn, zone string, onChange func()) {
	latest := map[string][]dns.RR{}
	buf := make([]byte, dns.DefaultMsgSize)
	for {
		n, from, err := conn.ReadFrom(buf)
		if err != nil {
			return
		}
		var m dns.Msg
		if m.Unpack(buf[:n]) != nil || len(m.Question) != 1 {
			continue
		}

		name := m.Question[0].Name
		reply := new(dns.Msg).SetReply(&m)
		reply.Authoritative = true
		reply.Answer = latest[name]
		if m.Opcode == dns.OpcodeNotify {
			reply.Answer = nil
			latest[name] = m.Answer
			if soa := recordsOf[*dns.SOA](m.Answer); name == zone && len(soa) == 1 && soa[0].Serial > 1 {
				onChange()
			}
		}

		if packet, err := reply.Pack(); err == nil {
			_, _ = conn.WriteTo(packet, from) // the primary repeats its message
		}
	}
}
