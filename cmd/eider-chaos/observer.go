package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/record"
)

const (
	// healthZone receives the changes of the observer. Its serial shows which of them a node has.
	healthZone = "health.test."
	// quietZone is signed and never changed, so only the signer renews its signatures.
	quietZone = "quiet.test."
	quietName = "fixed." + quietZone
	// quietAddress is the AAAA record of quietName. Its bytes occur nowhere else.
	quietAddress = "2001:db8:c4a0:5f1e:9d27:b36a:48e1:7c55"

	roundInterval = 2 * time.Second
	// verifyEvery is limits.verify_every of the nodes.
	verifyEvery = 5 * time.Second
	// slowHostSync is the duration of a sync from which the disk of the host explains disk_slow.
	slowHostSync = 125 * time.Millisecond
	// noFault is the number in excuses that belong to no fault.
	noFault = -1
)

// observer asks all nodes for their health, sends them changes and queries, and passes the results
// to the oracle. It is safe for concurrent use.
type observer struct {
	s *session

	mu           sync.Mutex
	oracle       oracle
	acknowledged uint32
	clockStep    time.Duration // offset of the time that the nodes agree on
	declared     []finding     // symptoms that only the injected fault knows
	last         round
	verdict      verdict // of last
	rounds       int
	transient    int
	slowest      map[symptom]time.Duration // longest time until all nodes reported a symptom
}

// createZones creates the zones of the observer, and waits until all nodes serve them.
func (o *observer) createZones() error {
	s := o.s
	for _, args := range [][]string{
		{"zone", "create", "--if-absent", healthZone, "--ns", "ns.example.net"},
		{"zone", "create", "--if-absent", quietZone, "--ns", "ns.example.net"},
		{"record", "add", quietName, "AAAA", quietAddress},
		{"zone", "set", quietZone, "dnssec=on"},
	} {
		if err := s.eider(args...); err != nil {
			return err
		}
	}
	if len(s.nodes)%2 == 0 {
		o.excuse(excuse{fault: noFault, codes: []string{"even_voters"}, ended: never})
	}
	o.slowest = map[symptom]time.Duration{}
	return eidertest.Until("all nodes serve the signed zone", func() bool {
		return !slices.ContainsFunc(s.nodes, func(n *node) bool {
			r, err := n.Ask("udp", quietName, dns.TypeRRSIG)
			return err != nil || len(r.Answer) == 0
		})
	})
}

// run judges a round every roundInterval until ctx is done.
func (o *observer) run(ctx context.Context) {
	for sleep(ctx, roundInterval) {
		o.checkHostDisk()
		r := o.observe()
		o.mu.Lock()
		v := o.oracle.judge(r)
		o.last = r
		o.verdict = v
		o.rounds = o.rounds + 1
		o.transient = o.transient + len(v.transient)
		for f, age := range v.reported {
			o.slowest[f.symptom] = max(o.slowest[f.symptom], age)
			if age > 0 {
				o.s.logf("all nodes report after %.0f s that node %s %s", age.Seconds(), f.node, f.symptom)
			}
		}
		o.mu.Unlock()
		for _, text := range v.transient {
			o.s.logf("without a fault, %s", text)
		}
		for _, text := range v.violations {
			o.s.fail("%s", text)
		}
	}
}

// checkHostDisk excuses disk_slow if other programs make the disk of the host slow.
func (o *observer) checkHostDisk() {
	start := time.Now()
	file, err := os.OpenFile(filepath.Join(o.s.dir, "sync"), os.O_CREATE|os.O_WRONLY|os.O_SYNC, 0o600)
	if err == nil {
		_, err = file.WriteString("x")
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		o.s.fail("%v", err)
	}
	if time.Since(start) >= slowHostSync {
		o.excuse(excuse{fault: noFault, codes: []string{"disk_slow"}, ended: o.s.now()})
	}
}

// observe performs a round.
func (o *observer) observe() round {
	o.mu.Lock()
	r := round{at: o.s.now(), acknowledged: o.acknowledged, samples: make([]sample, len(o.s.nodes))}
	o.mu.Unlock()
	for _, step := range []func(*node, *sample){o.askHealth, o.findSymptoms} {
		var wg sync.WaitGroup
		for i, n := range o.s.nodes {
			r.samples[i].node = n.ID
			wg.Go(func() { step(n, &r.samples[i]) })
		}
		wg.Wait()
	}
	return r
}

// askHealth runs `eider cluster health` at a running node.
func (o *observer) askHealth(n *node, s *sample) {
	before := n.snapshot()
	if before.state != up {
		return
	}
	out, err := o.s.cluster.Run("cluster", "health", "--json", "--socket", n.Socket)
	var report struct{ Problems []monitor.Problem }
	if json.Unmarshal([]byte(out), &report) != nil {
		o.s.fail("health at node %s printed no list of problems (%v): %s", n.ID, err, out)
		return
	}
	if n.snapshot().epoch == before.epoch && n.Running() {
		// The zones of the sessions need no working name servers.
		s.asked = true
		s.problems = slices.DeleteFunc(report.Problems, func(p monitor.Problem) bool {
			return p.Code == "zone_incomplete" || p.Code == "records_hidden"
		})
	}
}

// findSymptoms sends queries and a change to a node.
func (o *observer) findSymptoms(n *node, s *sample) {
	o.mu.Lock()
	step := o.clockStep
	for _, f := range o.declared {
		if f.node == n.ID {
			s.symptoms = append(s.symptoms, f.symptom)
		}
	}
	o.mu.Unlock()
	if n.snapshot().state != up {
		s.symptoms = append(s.symptoms, failsChanges)
		return
	}
	if r, err := n.query(healthZone, dns.TypeSOA); err == nil {
		s.answered = true
		for _, rr := range r.Answer {
			if soa, ok := rr.(*dns.SOA); ok {
				s.serial = soa.Serial
			}
		}
	}
	s.symptoms = append(s.symptoms, checkQuietAnswer(n.quietAnswer(), time.Now().Add(step))...)
	if o.change(n, "node"+n.ID, 0) != nil {
		s.symptoms = append(s.symptoms, failsChanges)
	}
}

// quietAnswer returns the signed record of quietName, or nothing if the node does not respond.
func (n *node) quietAnswer() []dns.RR {
	c := dns.Client{Timeout: probeTimeout}
	r, _, err := c.Exchange(new(dns.Msg).SetQuestion(quietName, dns.TypeAAAA).SetEdns0(dns.DefaultMsgSize, true), n.Query)
	if err != nil {
		return nil
	}
	return r.Answer
}

// checkQuietAnswer returns the symptoms in the result of quietAnswer.
func checkQuietAnswer(answer []dns.RR, now time.Time) (out []symptom) {
	for _, rr := range answer {
		switch rr := rr.(type) {
		case *dns.AAAA:
			if !rr.AAAA.Equal(net.ParseIP(quietAddress)) {
				out = append(out, wrongRecord)
			}
		case *dns.RRSIG:
			if !rr.ValidityPeriod(now) {
				out = append(out, badSignature)
			}
		}
	}
	return slices.Compact(out)
}

// change replaces the TXT record of a label in healthZone with a new text and the given number of
// empty strings, which take a byte each.
func (o *observer) change(n *node, label string, padding int) error {
	text := fmt.Sprint(int64(o.s.now()))
	data := append(append([]byte{byte(len(text))}, text...), make([]byte, padding)...)
	ctx, cancel := context.WithTimeout(context.Background(), proposeTimeout)
	defer cancel()

	op := record.ReplaceOp("", record.MustName(label+"."+healthZone), record.TypeTXT, ttl, data)
	results, err := n.client.Propose(ctx, []record.Change{{Ops: []record.Op{op}}})
	if len(results) != 1 || results[0].Status != record.OK {
		return errors.Join(fmt.Errorf("node %s returned %v", n.ID, results), err)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, z := range results[0].Zones {
		if o.acknowledged == 0 || record.SerialLess(o.acknowledged, z.Serial) {
			o.acknowledged = z.Serial
		}
	}
	return nil
}

func (o *observer) excuse(e excuse) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.oracle.excuses = append(o.oracle.excuses, e)
}

// endFault starts the time within which the problems of a fault must go away.
func (o *observer) endFault(number int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := range o.oracle.excuses {
		if e := &o.oracle.excuses[i]; e.fault == number {
			e.ended = o.s.now()
		}
	}
}

// declare replaces the symptoms that queries and changes do not show.
func (o *observer) declare(findings ...finding) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.declared = findings
}

func (o *observer) setClockStep(step time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.clockStep = step
}

// latest returns the last round and its verdict. ok is false if it started before since.
func (o *observer) latest(since time.Duration) (r round, v verdict, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.last, o.verdict, o.last.at >= since
}

// await waits for a new round whose verdict is a violation or satisfies done.
func (o *observer) await(ctx context.Context, done func(verdict) bool) {
	for since := o.s.now(); sleep(ctx, 100*time.Millisecond); {
		if _, v, ok := o.latest(since); ok && (len(v.violations) > 0 || done(v)) {
			return
		}
	}
}

// awaitReports waits until all symptoms are reported or gone, or until that is overdue.
func (o *observer) awaitReports(ctx context.Context) {
	o.await(ctx, func(v verdict) bool { return v.unreported == 0 })
}

// awaitNoProblems waits until all symptoms and problems are gone, or until that is overdue.
func (o *observer) awaitNoProblems(ctx context.Context) {
	o.await(ctx, func(v verdict) bool { return v.unreported == 0 && v.problems == 0 })
}

// summary returns a line for the report.
func (o *observer) summary() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	parts := []string{fmt.Sprintf("%d rounds, %d brief problems without a fault", o.rounds, o.transient)}
	for _, s := range slices.Sorted(maps.Keys(o.slowest)) {
		parts = append(parts, fmt.Sprintf("%q reported within %.0f s", s, o.slowest[s].Seconds()))
	}
	return strings.Join(parts, "; ")
}
