package main

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
)

const (
	// probeInterval is the time between two queries to a node.
	probeInterval = 20 * time.Millisecond
	// probeTimeout is generous because the probes share two cores with all nodes.
	probeTimeout = 2 * time.Second
	// startTimeout limits the time from a node's start to its first response.
	startTimeout = 10 * time.Second
	// exitDelay is the time that the harness may need to notice an exit after a query failed.
	// Sockets close before the process is reaped.
	exitDelay = time.Second
	// outdatedAfter is the time without a new serial after which a voter may stop answering. Its log must have
	// made no progress for 30 s, but it may have applied earlier entries for a part of that time.
	outdatedAfter = 25 * time.Second
)

// query sends one query over UDP.
func (n *node) query(name string, qtype uint16) (*dns.Msg, error) {
	m := new(dns.Msg)
	m.SetQuestion(name, qtype)
	m.RecursionDesired = false
	c := dns.Client{Timeout: probeTimeout}
	r, _, err := c.Exchange(m, n.Query)
	return r, err
}

// probe queries one node continuously and checks the responses.
type probe struct {
	s *session
	n *node

	sent, correct, excused int // excused: unanswered while the node was down or paused
	empty                  int // negative responses while the node was catching up after data loss
	slowest                time.Duration
	serial                 uint32
	dataLosses             int

	published    atomic.Uint32 // serial, for the other probes
	serialRaised time.Time
}

// run sends queries until ctx is done.
func (p *probe) run(ctx context.Context) {
	tick := time.NewTicker(probeInterval)
	defer tick.Stop()
	for i := 0; ; i++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if p.n.exitedUnexpectedly() {
			p.s.fail("node %s exited unexpectedly\n%s", p.n.ID, tail(p.n.Log()))
			continue
		}
		if before := p.n.snapshot(); before.state == up {
			p.queryOnce(i, before)
		}
	}
}

func (p *probe) queryOnce(i int, before nodeSnapshot) {
	name := apex
	qtype := dns.TypeSOA
	switch i % 4 {
	case 1:
		name = "fixed." + apex
		qtype = dns.TypeA
	case 3:
		name = "never." + apex
		qtype = dns.TypeA
	}
	started := time.Now()
	cancelDump := p.dumpIfSlow(name)
	r, err := p.n.query(name, qtype)
	cancelDump()
	took := time.Since(started)
	after := p.n.snapshot()
	p.sent++
	if err != nil {
		switch {
		case after.epoch != before.epoch || p.n.stoppedSince(before.epoch, exitDelay):
			p.excused++
		case !before.answered && time.Since(before.started) < startTimeout:
			p.excused++
			time.Sleep(probeInterval)
		case before.catchingUp:
			p.excused++
		default:
			p.s.fail("node %s did not answer %s %s, sent at %.3f s: %v",
				p.n.ID, name, dns.TypeToString[qtype], p.s.now().Seconds()-took.Seconds(), err)
		}
		return
	}
	p.n.markAnswered(before.epoch)
	if after.epoch == before.epoch {
		p.slowest = max(p.slowest, took)
	}
	catchingUp := before.catchingUp || after.catchingUp || before.dataLosses != after.dataLosses
	failed := r.Rcode == dns.RcodeRefused || r.Rcode == dns.RcodeServerFailure || r.Rcode == dns.RcodeNameError
	if catchingUp && (failed || len(r.Answer) == 0) {
		p.empty++
		return
	}

	isWithheld := r.Rcode == dns.RcodeServerFailure && (p.isOutdated() || p.n.mayDiverge.Load())
	p.n.isWithholding.Store(isWithheld)
	if isWithheld {
		p.s.count("withheld responses")
		return
	}
	if problem := p.checkResponse(r, name, qtype, after, catchingUp); problem != "" {
		p.s.fail("node %s answered %s %s incorrectly at %.3f s: %s\n%v",
			p.n.ID, name, dns.TypeToString[qtype], p.s.now().Seconds(), problem, r)
		return
	}
	p.correct++
}

// checkResponse describes what is wrong with r. It returns "" if r is correct.
func (p *probe) checkResponse(r *dns.Msg, name string, qtype uint16, at nodeSnapshot, catchingUp bool) string {
	if !r.Authoritative {
		return "not authoritative"
	}
	switch {
	case name == "never."+apex:
		if r.Rcode != dns.RcodeNameError || len(r.Answer) > 0 {
			return "want NXDOMAIN"
		}
	case r.Rcode != dns.RcodeSuccess || len(r.Answer) != 1:
		return "want one record"
	case qtype == dns.TypeA:
		if a, ok := r.Answer[0].(*dns.A); !ok || a.A.String() != fixedAddress {
			return "want " + fixedAddress
		}
	default:
		soa, ok := r.Answer[0].(*dns.SOA)
		if !ok {
			return "want a SOA"
		}
		if at.dataLosses != p.dataLosses || catchingUp {
			p.dataLosses = at.dataLosses
			p.serial = soa.Serial
		}
		if record.SerialLess(soa.Serial, p.serial) {
			if p.n.isReplaying(at) {
				p.s.count("stale responses")
				return ""
			}
			return fmt.Sprintf("the serial decreased from %d to %d", p.serial, soa.Serial)
		}
		p.serial = soa.Serial
		if p.published.Swap(p.serial) != p.serial {
			p.serialRaised = time.Now()
		}
	}
	return ""
}

// isOutdated reports whether the serial of the node has stood still for long, while another node has a later one.
func (p *probe) isOutdated() bool {
	isAhead := func(other *probe) bool { return record.SerialLess(p.serial, other.published.Load()) }
	return !p.serialRaised.IsZero() && time.Since(p.serialRaised) >= outdatedAfter && slices.ContainsFunc(p.s.probes, isAhead)
}
