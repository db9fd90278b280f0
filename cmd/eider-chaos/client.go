package main

import (
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
)

const (
	apex = "chaos.test."
	// generation is the time for which clients contend for the same RRsets. Switching to new ones
	// keeps each history small enough to check.
	generation = 4 * time.Second
	rrsets     = 3 // per generation
	// liveMarkers is the maximum number of existing markers per client.
	liveMarkers = 150
	// proposeTimeout limits one attempt to propose a change.
	proposeTimeout = 3 * time.Second
	// retries is the number of times a change with an unknown outcome is resent with the same ID.
	retries = 4
	// meanPause is the mean pause between a client's operations. It leaves CPU time to the nodes.
	meanPause = 25 * time.Millisecond
	// ttl is the TTL of all records, in seconds.
	ttl = 60
)

// presence is the expected state of a marker, a record that only one client changes.
type presence int

const (
	absent presence = iota
	present
	either // the outcome of its last change is unknown
)

// loadClient makes sequential changes through its home node.
type loadClient struct {
	s    *session
	id   int
	home *node
	rnd  *rand.Rand

	next        int      // number of the next marker
	markers     []string // existing markers, oldest first
	expect      map[string]presence
	pairs       [][2]string // markers of transactions with an unknown outcome; never changed again
	entries     []entry
	checked     int    // number of writes that were read back
	index       uint64 // highest log index seen; the minimum for session reads
	reads       map[client.Consistency]int
	failedReads int // number of failed or unusable reads
}

func newClient(s *session, id int, home *node) *loadClient {
	return &loadClient{
		s:      s,
		id:     id,
		home:   home,
		rnd:    s.rand(uint64(1000 + id)),
		expect: map[string]presence{},
		reads:  map[client.Consistency]int{},
	}
}

// run makes changes until ctx is done.
func (c *loadClient) run(ctx context.Context) {
	for ctx.Err() == nil {
		c.s.operating.RLock()
		e := c.randomOperation()
		c.s.operating.RUnlock()
		pause := time.Duration(c.rnd.Int64N(int64(2 * meanPause)))
		if e.out.status == 0 {
			pause += 4 * meanPause
		}
		if c.s.light {
			pause *= 10
		}
		sleep(ctx, pause)
	}
}

// randomOperation performs one randomly chosen read or change.
func (c *loadClient) randomOperation() entry {
	switch x := c.rnd.IntN(100); {
	case x < 20:
		return c.read()
	case x < 45:
		return c.changeContended()
	case x < 55:
		return c.addMarkerPair()
	case len(c.markers) >= liveMarkers || (x < 65 && len(c.markers) > 0):
		return c.removeMarker()
	}
	return c.addMarker()
}

// addMarker adds a new marker.
func (c *loadClient) addMarker() entry {
	name := fmt.Sprintf("m%d-%d.%s", c.id, c.next, apex)
	c.next++
	e := c.propose(record.Change{
		Ops: []record.Op{record.AddOp("", record.MustName(name), record.TypeA, ttl, valueData(99))},
	}, entry{description: "add " + name})
	c.updateExpected(e, name, present)
	if e.out.status == record.OK {
		c.markers = append(c.markers, name)
	}
	return e
}

// removeMarker removes the oldest marker.
func (c *loadClient) removeMarker() entry {
	name := c.markers[0]
	c.markers = c.markers[1:]
	e := c.propose(record.Change{
		Ops: []record.Op{record.RemoveOp("", record.MustName(name), record.TypeA, valueData(99))},
	}, entry{description: "remove " + name})
	c.updateExpected(e, name, absent)
	if c.expect[name] == present {
		c.markers = append(c.markers, name)
	}
	return e
}

// updateExpected records the state of a marker after e, which tried to change it to want.
func (c *loadClient) updateExpected(e entry, name string, want presence) {
	switch {
	case e.out.status == record.OK:
		c.expect[name] = want
		c.readBack(e, name, want)
	case e.out.status != 0:
		c.s.fail("a change of a marker returned %v: %v", e.out, e)
	case !e.out.known:
		c.expect[name] = either
	}
}

// addMarkerPair adds two markers in one console transaction.
func (c *loadClient) addMarkerPair() entry {
	a := fmt.Sprintf("p%d-%d-a.%s", c.id, c.next, apex)
	b := fmt.Sprintf("p%d-%d-b.%s", c.id, c.next, apex)
	c.next++
	e := entry{client: c.id, node: c.home.index, description: "pair " + a + " " + b, call: c.s.now(), tries: 1}
	answers, err := c.home.Lines("BEGIN", "ADD: "+a+" 60 A 10.9.0.99", "ADD: "+b+" 60 A 10.9.0.99", "COMMIT")
	e.ret = c.s.now()
	var dial *net.OpError
	switch {
	case errors.As(err, &dial) && dial.Op == "dial":
		e.out.known = true
	case err != nil:
	default:
		last := answers[len(answers)-1]
		word, rest, _ := strings.Cut(last, " ")
		switch {
		case word == "OK":
			e.out.status = record.OK
			e.serial = parseSerial(rest)
		case strings.HasPrefix(last, "UNAVAILABLE: not done"):
			e.out.known = true
		case word != "UNAVAILABLE:":
			c.s.fail("a transaction of two new records returned %q", answers)
			e.out.known = true
		}
	}
	c.entries = append(c.entries, e)
	c.updateExpected(e, a, present)
	c.updateExpected(e, b, present)
	switch {
	case e.out.status == record.OK:
		c.markers = append(c.markers, a, b)
	case !e.out.known:
		c.pairs = append(c.pairs, [2]string{a, b})
	}
	return e
}

func parseSerial(answer string) uint32 {
	for f := range strings.FieldsSeq(answer) {
		if s, ok := strings.CutPrefix(f, "serial="); ok {
			n, _ := strconv.ParseUint(s, 10, 32)
			return uint32(n)
		}
	}
	return 0
}

// changeContended changes one of the RRsets that all clients share.
func (c *loadClient) changeContended() entry {
	o := op{rrset: c.s.rrset(c.rnd.IntN(rrsets)), action: action(c.rnd.IntN(int(read))), value: c.rnd.IntN(values)}
	owner := record.MustName(o.rrset)
	ch := record.Change{Ops: []record.Op{{Name: owner, Type: record.TypeA, TTL: ttl, Data: [][]byte{valueData(o.value)}}}}
	switch o.action {
	case add:
		ch.Ops[0].Kind = record.OpAdd
	case remove:
		ch.Ops[0].Kind = record.OpRemove
	case clearAll:
		ch.Ops[0] = record.RemoveRRsetOp("", owner, record.TypeA)
	case cas:
		if r, err := c.home.query(o.rrset, dns.TypeA); err == nil {
			o.old = answerMask(r)
		}
		pre := record.Precondition{Kind: record.PreRRsetEquals, Name: owner, Type: record.TypeA, Data: o.old.data()}
		if o.old == 0 {
			pre = record.Precondition{Kind: record.PreRRsetAbsent, Name: owner, Type: record.TypeA}
		}
		ch.Pre = []record.Precondition{pre}
		fallthrough
	default:
		ch.Ops[0].Kind = record.OpReplaceRRset
	}
	return c.propose(ch, entry{op: o})
}

// read reads a contended RRset from a random node at a random consistency level.
func (c *loadClient) read() entry {
	target := c.s.nodes[c.rnd.IntN(len(c.s.nodes))]
	l := client.Level{
		Consistency: []client.Consistency{client.Local, client.Session, client.Linearizable}[c.rnd.IntN(3)],
		Wait:        proposeTimeout,
	}
	if l.Consistency == client.Session {
		l.Index = c.index
		if l.Index == 0 {
			l.Consistency = client.Local
		}
	}

	e := entry{client: c.id, node: target.index, op: op{rrset: c.s.rrset(c.rnd.IntN(rrsets)), action: read, level: l}, tries: 1}
	before := target.snapshot()
	e.call = c.s.now()
	ctx, cancel := context.WithTimeout(context.Background(), 2*proposeTimeout)
	defer cancel()

	var err error
	e.index, err = target.client.WithLevel(l).
		Records(ctx, client.Filter{Name: record.MustName(e.op.rrset), Type: record.TypeA}, func(r history.Record) error {
			v := 0
			if _, err := fmt.Sscanf(r.RData, "10.9.0.%d", &v); err != nil || v < 0 || v >= values {
				return fmt.Errorf("%s is %s", r.Name, r.RData)
			}
			e.out.state |= 1 << v
			return nil
		})
	e.ret = c.s.now()
	e.dataLosses = before.dataLosses

	after := target.snapshot()
	mayLackData := before.catchingUp || after.catchingUp || before.dataLosses != after.dataLosses
	if err != nil || mayLackData || target.isReplaying(after) {
		c.failedReads++
		return e
	}

	e.out.status = record.OK
	c.reads[l.Consistency]++
	c.entries = append(c.entries, e)
	return e
}

// propose sends a change to the home node. Half of the changes with an unknown outcome are resent
// to random nodes with the same ID, which must not apply them twice.
func (c *loadClient) propose(ch record.Change, e entry) entry {
	if _, err := crand.Read(ch.ID[:]); err != nil {
		panic(err) // never
	}

	e.client = c.id
	e.node = c.home.index
	e.call = c.s.now()

	retry := c.rnd.IntN(2) == 0
	target := c.home
	maybeApplied := false // an earlier attempt may have been applied

	for e.tries = 1; ; e.tries++ {
		ctx, cancel := context.WithTimeout(context.Background(), proposeTimeout)
		results, err := target.client.Propose(ctx, []record.Change{ch})
		cancel()

		if len(results) == 1 && results[0].Status != 0 {
			e.out.status = results[0].Status
			for _, z := range results[0].Zones {
				e.serial = z.Serial
			}
			e.index = results[0].Index
			c.index = max(c.index, e.index)
			break
		}

		if !errors.Is(err, operator.ErrNoLeader) {
			maybeApplied = true
		}
		if !maybeApplied || !retry || e.tries > retries {
			e.out.known = !maybeApplied
			break
		}

		target = c.s.nodes[c.rnd.IntN(len(c.s.nodes))]
		time.Sleep(4 * meanPause)
	}

	e.ret = c.s.now()
	c.entries = append(c.entries, e)
	return e
}

// readBack checks a third of the acknowledged changes on the home node. The node must serve them,
// even after a kill, unless it lost data.
func (c *loadClient) readBack(e entry, name string, want presence) {
	if e.tries > 1 || c.rnd.IntN(3) > 0 {
		return
	}

	before := c.home.snapshot()
	wasWithholding := c.home.isWithholding.Load()
	r, err := c.home.query(name, dns.TypeA)
	after := c.home.snapshot()
	mayLackData := before.catchingUp || after.catchingUp || before.dataLosses != after.dataLosses
	if err != nil || mayLackData {
		return
	}

	// A node that has caught up resumes its answers at the next check of its staleness.
	if (wasWithholding || c.home.mayDiverge.Load()) && r.Rcode == dns.RcodeServerFailure {
		return
	}

	c.checked++
	isServed := slices.ContainsFunc(r.Answer, func(rr dns.RR) bool { return rr.Header().Rrtype == dns.TypeA })
	if isServed != (want == present) {
		c.s.fail("node %s does not serve a change it acknowledged: %v; response:\n%v", c.home.ID, e, r)
	}
}

// answerMask returns the state of the RRset in the answer section.
func answerMask(r *dns.Msg) mask {
	var list []int
	for _, rr := range r.Answer {
		if a, ok := rr.(*dns.A); ok {
			list = append(list, int(a.A.To4()[3]))
		}
	}
	return maskOf(list)
}
