package main

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store/record"
)

// The oracle compares what `eider cluster health` reports with what queries and changes show. This
// file does no I/O and reads no clock; observer.go provides the input.

const (
	// reportTime is the time within which a fault must be reported, and after its end no longer.
	reportTime = 60 * time.Second
	// minFalseRounds is the number of consecutive rounds from which a problem without a fault is a
	// violation. Shorter ones are only counted: a busy host can really cause an election.
	minFalseRounds = 3
	// never is the end of a fault that is in progress.
	never = time.Duration(math.MaxInt64)
)

// symptom is something that is wrong with a node. It completes the sentence "node 1 ...".
type symptom string

const (
	lacksChange  symptom = "lacks an acknowledged change"
	failsChanges symptom = "fails changes"
	badSignature symptom = "serves a signature that is not valid now"
	wrongRecord  symptom = "serves a wrong record"
	hasSlowDisk  symptom = "has a slow disk"
	holdsLost    symptom = "holds changes that the others have lost"
)

// stoppedProblems are the codes of a node that does not take part in the cluster.
var stoppedProblems = []string{"no_leader", "node_joining", "node_stuck", "replication_stopped", "changes_lost", "disk_error", "disk_full"}

// descriptions contains the codes that say what is wrong with a node that has a symptom.
var descriptions = map[symptom][]string{
	lacksChange:  append([]string{"node_catching_up", "node_behind", "node_silent", "node_stale"}, stoppedProblems...),
	failsChanges: append([]string{"node_catching_up", "forwarding_failed"}, stoppedProblems...),
	badSignature: {"signatures_expiring", "dnssec_invalid"},
	wrongRecord:  {"node_diverged"},
	hasSlowDisk:  {"disk_slow"},
	holdsLost:    {"changes_lost"},
}

var (
	// commonProblems can result from any fault.
	commonProblems = []string{
		"no_connection", "no_quorum", "no_leader", "node_unreachable", "node_joining", "node_stuck", "node_behind", "node_catching_up",
		"leader_stuck", "forwarding_failed", "even_voters", "job_failed", "voters_disconnected", "node_silent",
	}
	// damageProblems can result from damage to the files of a node.
	damageProblems = []string{"file_quarantined", "replication_stopped", "disk_error"}
	// permanentNotices stay after their fault has ended.
	permanentNotices = []string{"file_quarantined"}
)

// describes reports whether p tells an operator about the symptom of a node.
func describes(p monitor.Problem, node string, s symptom) bool {
	switch {
	case p.Code == "node_unreachable": // the promise only covers nodes that can be reached
		return p.Node == node
	case p.Code == "leader_stuck":
		return s == failsChanges // at all nodes
	case p.Node == "" && (p.Code == "no_quorum" || p.Code == "no_leader"):
		return s == failsChanges || s == lacksChange
	}

	concernsNode := p.Node == node || (p.Node == "" && s == badSignature)
	return concernsNode && slices.Contains(descriptions[s], p.Code)
}

// excuse allows problems while a fault lasts, and for reportTime after it.
type excuse struct {
	fault int    // its number
	node  string // empty: any
	codes []string
	ended time.Duration
}

// excusedUntil returns the time up to which p may be reported, and whether any fault could cause it.
func excusedUntil(excuses []excuse, p monitor.Problem) (until time.Duration, ok bool) {
	for _, e := range excuses {
		if !slices.Contains(e.codes, p.Code) || (e.node != "" && e.node != p.Node) {
			continue
		}
		if e.ended == never || slices.Contains(permanentNotices, p.Code) {
			return never, true
		}
		until = max(until, e.ended+reportTime)
		ok = true
	}
	return until, ok
}

// round is one observation of all nodes. The problems are fetched first, so that a symptom that an
// earlier round has seen, too, existed at that time.
type round struct {
	at           time.Duration // its start
	acknowledged uint32        // highest serial of healthZone that was acknowledged before
	samples      []sample
}

// sample is the part of a round that concerns one node.
type sample struct {
	node     string
	asked    bool // the node was running, and problems is the result of `cluster health` at it
	problems []monitor.Problem
	answered bool   // it responded to the query for serial
	serial   uint32 // of healthZone; 0 if the node does not have the zone
	symptoms []symptom
}

// finding is a symptom of a node.
type finding struct {
	node    string
	symptom symptom
}

// course is the history of a finding that each round since its first has confirmed.
type course struct {
	since    time.Duration
	silent   map[string]int // consecutive rounds without a report, by the node that was asked
	reported bool           // all nodes have reported it in one round
}

// listing is a problem in the list of a node.
type listing struct{ asked, code, node string }

// verdict is the result of a round.
type verdict struct {
	violations []string
	reported   map[finding]time.Duration // findings that all nodes report for the first time, with their age
	transient  []string                  // new problems without a fault
	unreported int                       // findings that a node does not report
	problems   int                       // problems that must go away
}

// oracle judges consecutive rounds. The zero value is ready for use.
type oracle struct {
	excuses []excuse
	missing map[string]uint32 // by node: the serial that it lacked first
	courses map[finding]*course
	listed  map[listing]int // consecutive rounds
}

func (o *oracle) judge(r round) verdict {
	v := verdict{reported: map[finding]time.Duration{}}
	o.judgeFindings(r, &v)
	o.judgeProblems(r, &v)
	return v
}

// findings returns the symptoms of a round. A node lacks a change for as long as it lacks the same
// one: a node that always lags a little is healthy.
func (o *oracle) findings(r round) (out []finding) {
	missing := map[string]uint32{}
	for _, s := range r.samples {
		for _, symptom := range s.symptoms {
			out = append(out, finding{s.node, symptom})
		}

		lacks := func(serial uint32) bool { return s.serial == 0 || record.SerialLess(s.serial, serial) }
		if !s.answered || !lacks(r.acknowledged) {
			continue
		}

		f := finding{s.node, lacksChange}
		serial, ok := o.missing[s.node]
		if !ok || !lacks(serial) {
			serial = r.acknowledged
			delete(o.courses, f)
		}
		missing[s.node] = serial
		out = append(out, f)
	}
	o.missing = missing
	return out
}

// judgeFindings checks that each symptom is reported from reportTime on. One round without the
// report is tolerated, since the nodes are not asked at the same instant.
func (o *oracle) judgeFindings(r round, v *verdict) {
	courses := map[finding]*course{}
	for _, f := range o.findings(r) {
		c := o.courses[f]
		if c == nil {
			c = &course{since: r.at, silent: map[string]int{}}
		}
		courses[f] = c

		age := r.at - c.since
		isReportedByAll := true
		for _, s := range r.samples {
			if !s.asked || slices.ContainsFunc(s.problems, func(p monitor.Problem) bool { return describes(p, f.node, f.symptom) }) {
				delete(c.silent, s.node)
				continue
			}
			isReportedByAll = false
			c.silent[s.node]++
			if age >= reportTime && c.silent[s.node] > 1 {
				v.violations = append(v.violations, fmt.Sprintf(
					"health at node %s does not report that node %s %s, after %.0f s; it lists %q",
					s.node, f.node, f.symptom, age.Seconds(), monitor.Texts(s.problems)))
			}
		}

		switch {
		case !isReportedByAll:
			v.unreported++
		case !c.reported && slices.ContainsFunc(r.samples, func(s sample) bool { return s.asked }):
			c.reported = true
			v.reported[f] = age
		}
	}
	o.courses = courses
}

// judgeProblems checks that a fault explains each problem.
func (o *oracle) judgeProblems(r round, v *verdict) {
	listed := map[listing]int{}
	for _, s := range r.samples {
		for _, p := range s.problems {
			l := listing{s.node, p.Code, p.Node}
			listed[l] = o.listed[l] + 1
			until, hadFault := excusedUntil(o.excuses, p)
			if until != never {
				v.problems++
			}
			switch {
			case hadFault && r.at < until:
			case listed[l] == 1:
				v.transient = append(v.transient, fmt.Sprintf("health at node %s lists %s: %s", s.node, p.Code, p.Cause))
			case listed[l] < minFalseRounds:
			case hadFault:
				v.violations = append(v.violations, fmt.Sprintf("health at node %s still reports %s, %.0f s after the last fault: %s",
					s.node, p.Code, (r.at-until+reportTime).Seconds(), p.Cause))
			default:
				v.violations = append(v.violations, fmt.Sprintf("health at node %s reports %s without a fault: %s",
					s.node, p.Code, p.Cause))
			}
		}
	}
	o.listed = listed
}
