package main

import (
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/miekg/dns"
)

// measureTransfersOut records the CPU time of an AXFR from each server.
func (r *round) measureTransfersOut(running []*instance) error {
	const turns = 3

	for _, in := range running {
		if !isEider(in.name) {
			continue
		}
		if err := runEider(in.nodes, "acl", "add", "--zone", "bench.test", "--prefix", "127.0.0.0/8", "--allow", "transfer"); err != nil {
			return err
		}
	}

	for range turns {
		for _, in := range running {
			took, _, err := cpuDuring(in.pids, in.transferOut)
			if err != nil {
				return fmt.Errorf("AXFR from %s: %w", in.name, err)
			}
			r.record(in.name, "transfer-out", cpuSeconds, took.Seconds())
		}
	}
	return nil
}

// transferOut receives the zone from the server.
func (in *instance) transferOut() error {
	transfer := dns.Transfer{ReadTimeout: time.Minute}
	messages, err := transfer.In(new(dns.Msg).SetAxfr(registryApex), net.JoinHostPort("127.0.0.1", strconv.Itoa(in.port)))
	if err != nil {
		return err
	}
	for m := range messages {
		if m.Error != nil {
			return m.Error
		}
	}
	return nil
}

// compareTransfersIn runs some of secondaryWorkloads.
func (s *session) compareTransfersIn(data *dataset, wanted []string) error {
	if len(wanted) == 0 {
		return nil
	}

	primary := &instance{name: "knot"}
	defer primary.stop()
	if _, err := s.signWithKnot(primary, data); err != nil {
		return fmt.Errorf("start the primary: %w", err)
	}
	if err := pinTo(loadCore, primary.pids); err != nil {
		return err
	}

	for _, workload := range wanted {
		err := s.compareJobs(workload, s.eiderAnd("knot"), func(r *round, server string) (job, error) {
			if server == "knot" {
				return r.prepareKnotSecondary(workload, primary.port), nil
			}
			return r.prepareEiderSecondary(server, workload, primary.port)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *round) prepareEiderSecondary(server, workload string, primaryPort int) (job, error) {
	args := []string{"--timeout", "60s", "bench.test", fmt.Sprintf("primaries=127.0.0.1@%d", primaryPort)}
	if workload == "transfer-validated" {
		args = append(args, "dnssec-validation=enforce")
	}

	in, err := r.startPinnedNode(server)
	if err != nil {
		return nil, err
	}

	return func() (cost, error) {
		defer in.stop()
		defer r.profileContinuously(in.nodes.Nodes[0], fmt.Sprintf("%s-%s-%d", workload, server, r.scaled(r.delegations)))()

		begin := time.Now()
		if err := runEider(in.nodes, "zone", "create", args...); err != nil {
			return cost{}, err
		}
		return costUntilSigned(in, begin)
	}, nil
}

func (r *round) prepareKnotSecondary(workload string, primaryPort int) job {
	z := knotZone{
		config:     fmt.Sprintf("remote:\n  - id: primary\n    address: 127.0.0.1@%d\n", primaryPort),
		options:    "    master: primary\n",
		writesFile: workload == "transfer-to-file",
	}
	if !z.writesFile {
		z.options += knotJournalOnly
	}
	if workload == "transfer-validated" {
		z.options += "    dnssec-validation: on\n"
	}

	return func() (cost, error) {
		in := &instance{name: "knot"}
		defer in.stop()
		return r.measureKnot(in, "knot", z)
	}
}
