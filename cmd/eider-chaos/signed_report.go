package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// startSecondaries starts BIND and NSD as secondaries of all nodes.
func (r *signedRun) startSecondaries() error {
	var primaries []string
	for _, n := range r.nodes {
		primaries = append(primaries, n.Query)
	}
	for _, s := range []struct {
		make *otherservers.Make
		more string
	}{
		{otherservers.BIND, "min-refresh-time 1; max-refresh-time 1; "},
		{otherservers.NSD, "  provide-xfr: 127.0.0.0/8 NOKEY\n"},
	} {
		dir := filepath.Join(r.dir, s.make.Name)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		server, err := s.make.Start(otherservers.Setup{
			Dir:   dir,
			Quiet: true,
			Zones: []otherservers.Zone{{Apex: apex, File: "child", Primaries: primaries, More: s.more}},
		})
		if err != nil {
			return err
		}
		r.secondaries = append(r.secondaries, server)
	}
	return nil
}

// checkFinalState runs the checks that need a zone that no longer changes.
func (r *signedRun) checkFinalState() {
	r.compareDigests()
	r.watch.checkKeyHistory()
	r.updates.checkRecords()
	r.checkSecondaries()
	for _, v := range r.validators {
		if v.secure == 0 {
			r.fail("%s never validated a response", v.name)
		}
	}
}

// checkSecondaries waits until the secondaries have the same zone as the nodes.
func (r *signedRun) checkSecondaries() {
	zone := func(addr string) string {
		list, err := transfer(addr, new(dns.Msg).SetAxfr(apex))
		if err != nil {
			return err.Error()
		}
		return zoneText(recordSet(list))
	}

	for _, s := range r.secondaries {
		var theirs, ours string
		if err := eidertest.Until(s.Name+" has the zone", func() bool {
			time.Sleep(minTransferPause)
			theirs = zone(s.Addr)
			ours = zone(r.nodes[0].Query)
			return theirs == ours
		}); err != nil {
			r.fail("%v: it has\n%s\nand node 0\n%s", err, theirs, ours)
		}
	}
}

// report prints the statistics and, if the run failed, the events that led to the failure.
func (r *signedRun) report() (ok bool) {
	p := r.printLine
	r.mu.Lock()
	defer r.mu.Unlock()

	c := r.counts
	p("signed zones: seed %d, %d nodes, %.0f s", r.seed, len(r.nodes), r.now().Seconds())
	p("  steps            %d; %d DS sets at the parent; %d leaders killed at a transition, %d nodes isolated, %d clocks skewed; load %s",
		c["steps"], c["DS sets"], c["leaders killed at a transition"], c["nodes isolated"], c["clocks skewed"], loadAverage())

	queries := 0
	for _, v := range r.validators {
		queries += v.queries
		p("  %-16s %d queries, %d secure, %d bogus, %d unanswered, %d more while its node was down",
			v.name, v.queries, v.secure, v.bogus, v.unanswered, v.excused)
	}
	p("  all resolvers    %d queries, %.0f per second", queries, float64(queries)/max(r.now().Seconds(), 1))

	p("  transfers        %d zones, %d compared at a serial, %d incremental",
		c["zones transferred"], c["zones compared"], c["incremental transfers"])
	for _, v := range append(verifiers, []string{ownCheck}) {
		p("  %-16s %d zones", v[0], c["verified by "+v[0]])
	}
	if r.updates != nil {
		p("  UPDATEs          %d done, %d with an unknown outcome", r.updates.done, r.updates.unknown)
	}

	r.saveLogs()
	if r.printVerdict(r.failures) {
		return true
	}

	r.printEvents()
	p("logs of all servers: %s", r.dir)
	return false
}

// findProgram returns the path of an installed program.
func findProgram(name string) (string, error) {
	if path, err := exec.LookPath(name); err == nil {
		return path, nil
	}
	return "", fmt.Errorf("%s is not installed", name)
}
