package main

import (
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/miekg/dns"
)

// compareTransfersOut measures the CPU time of an AXFR from each server, in alternating rounds.
func (b *signingSession) compareTransfersOut(eider, knot *instance) error {
	if err := runEider(eider.nodes, "acl", "add", "--zone", "bench.test", "--prefix", "127.0.0.0/8", "--allow", "transfer"); err != nil {
		return err
	}
	var seconds [2][]float64
	for range b.rounds {
		for i, in := range []*instance{eider, knot} {
			took, err := transferOut(in)
			if err != nil {
				return fmt.Errorf("AXFR from %s: %w", in.name, err)
			}
			seconds[i] = append(seconds[i], took.Seconds())
		}
	}
	b.rows = append(b.rows, comparison{"transfer out, CPU s", median(seconds[0]), median(seconds[1])})
	return nil
}

// transferOut returns the CPU time that a server needs to send the zone.
func transferOut(in *instance) (time.Duration, error) {
	before, err := cpuTime(in.pids)
	if err != nil {
		return 0, err
	}
	transfer := dns.Transfer{ReadTimeout: time.Minute}
	messages, err := transfer.In(new(dns.Msg).SetAxfr(registryApex), net.JoinHostPort("127.0.0.1", strconv.Itoa(in.port)))
	if err != nil {
		return 0, err
	}
	for m := range messages {
		if m.Error != nil {
			return 0, m.Error
		}
	}
	after, err := cpuTime(in.pids)
	return after - before, err
}

// compareTransfersIn starts each server as a secondary of the primary at that port.
func (b *signingSession) compareTransfersIn(name string, primary int, validate bool) error {
	what := "transfer in"
	settings := []string{"--timeout", "60s", "bench.test", fmt.Sprintf("primaries=127.0.0.1@%d", primary)}
	config := fmt.Sprintf("remote:\n  - id: primary\n    address: 127.0.0.1@%d\n", primary)
	options := "    master: primary\n"
	if validate {
		what += " with validation"
		settings = append(settings, "dnssec-validation=enforce")
		options += "    dnssec-validation: on\n"
	}

	eider := &instance{name: "eider"}
	knot := &instance{name: "knot"}
	defer eider.stop()
	defer knot.stop()

	if err := b.startNode(eider, name+"-eider"); err != nil {
		return err
	}
	ours, err := b.measureEider(eider, name, func() error { return runEider(eider.nodes, "zone", "create", settings...) })
	if err != nil {
		return err
	}

	eider.stop()
	theirs, err := b.measureKnot(knot, name+"-knot", config, options, knotSecondaryWithJournal)
	b.addCosts(what, ours, theirs)
	if err != nil || validate {
		return err
	}

	knot.stop()
	theirs, err = b.measureKnot(knot, name+"-knot", config, options, knotSecondaryWithFile)
	b.rows = append(b.rows, comparison{what + ", Knot with a zone file, CPU s", ours.cpu.Seconds(), theirs.cpu.Seconds()})
	return err
}
