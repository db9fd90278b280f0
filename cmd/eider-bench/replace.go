package main

import (
	"bufio"
	"errors"
	"fmt"
	"path/filepath"
)

// replacedRecords is the number of addresses in the zone that `zone replace` changes.
const replacedRecords = 90_000

// compareReplacements measures `zone replace` with a file in which a number of addresses differ.
func (s *session) compareReplacements(subject string, differing int) error {
	oldFile := filepath.Join(s.dir, "old.zone")
	newFile := filepath.Join(s.dir, "new.zone")
	records := s.scaled(replacedRecords)
	if err := errors.Join(writeAddresses(oldFile, records, 0), writeAddresses(newFile, records, differing)); err != nil {
		return err
	}

	return s.compareJobs(subject, s.eiderNames(), func(r *round, server string) (job, error) {
		in, err := r.startPinnedNode(server)
		if err != nil {
			return nil, err
		}
		if err := runLong(in.nodes, "", "zone", "load", "-q", "bench.test="+oldFile); err != nil {
			return nil, err
		}
		if _, err := costUntilStored(in.nodes.Nodes[0]); err != nil { // the load must not count
			return nil, err
		}

		return func() (cost, error) { return r.replaceZone(in, subject, newFile) }, nil
	})
}

// writeAddresses writes a zone with one address for each host. The first hosts have moved to another.
func writeAddresses(path string, hosts, moved int) error {
	return writeFile(path, func(w *bufio.Writer) {
		fmt.Fprint(w, zoneStart(1))
		for i := range hosts {
			address := hostA(i)
			if i < moved {
				address = hostA(hosts + i)
			}
			fmt.Fprintf(w, "%s A %s\n", scramble(uint32(i)), address)
		}
	})
}

// replaceZone returns the CPU time of the command and the node together, and the memory of the node.
func (r *round) replaceZone(in *instance, subject, file string) (cost, error) {
	node := in.nodes.Nodes[0]
	before, err := cpuTime(in.pids)
	if err != nil {
		return cost{}, err
	}
	defer r.profileContinuously(node, subject+"-"+in.name)()

	command, err := runPinned(in.nodes.Bin, "zone", "replace", "-c", in.nodes.Config, "bench.test", file)
	if err != nil {
		return cost{}, err
	}

	total, err := costUntilStored(node)
	total.cpu += command.cpu - before
	total.elapsed = command.elapsed
	return total, err
}
