package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/record"
)

// breaks describes the values of -break. Each must make a run fail, which proves that the checks
// work.
var breaks = map[string]string{
	"forget":   "the harness forgets an acknowledged change",
	"lose":     "an acknowledged record is removed without the clients' knowledge",
	"double":   "a removed record is added again, as if a change were applied twice",
	"again":    "a contended RRset is changed without a history entry",
	"silent":   "a node is stopped without the probe's knowledge",
	"exit":     "a node is killed without the harness's knowledge",
	"wrong":    "the fixed record is changed",
	"rollback": "all disks are rolled back a few seconds, as if changes were never synced",
}

// breakDelay gives the clients time to make some changes.
const breakDelay = 3 * time.Second

func breakNames() []string { return slices.Sorted(maps.Keys(breaks)) }

// breakDuringRun performs the breaks that need running probes and clients.
func (s *session) breakDuringRun() {
	if s.breaks != "" {
		time.Sleep(breakDelay)
	}
	n := s.nodes[len(s.nodes)-1]
	switch s.breaks {
	case "silent":
		n.Node.Signal(syscall.SIGSTOP)
		_ = eidertest.Until("the probe notices it", s.hasFailed) // otherwise the run passes, which is the error
		n.Node.Signal(syscall.SIGCONT)
	case "exit":
		n.Node.Kill()
		time.Sleep(10 * probeInterval)
	case "wrong":
		s.proposeUnrecorded(record.ReplaceOp("", record.MustName("fixed."+apex), record.TypeA, ttl, []byte{192, 0, 2, 2}))
		time.Sleep(20 * probeInterval)
	case "rollback":
		if err := s.rollback(); err != nil {
			panic(err)
		}
	}
}

// rollback copies all data directories and restores the copies after further changes.
func (s *session) rollback() error {
	copies := map[string]map[string][]byte{}
	for _, n := range s.nodes {
		n.kill()
	}
	for _, n := range s.nodes {
		files, err := readTree(n.DataDir)
		if err != nil {
			return err
		}
		copies[n.ID] = files
	}
	if err := s.recover(healTimeout); err != nil {
		return err
	}
	time.Sleep(3 * time.Second)
	for _, n := range s.nodes {
		n.kill()
	}
	for _, n := range s.nodes {
		if err := writeTree(n.DataDir, copies[n.ID]); err != nil {
			return err
		}
	}
	return s.recover(healTimeout)
}

// breakAtEnd performs the breaks that belong between the last change and the checks.
func (s *session) breakAtEnd() {
	c := s.clients[0]
	switch s.breaks {
	case "forget":
		delete(c.expect, c.markers[0])
		i := slices.IndexFunc(c.entries, func(e entry) bool { return e.out.status == record.OK })
		c.entries = slices.Delete(c.entries, i, i+1)
	case "lose":
		_, name := s.findMarker(present)
		s.proposeUnrecorded(record.RemoveRRsetOp("", record.MustName(name), record.TypeA))
	case "double":
		_, name := s.findMarker(absent)
		if name == "" { // a short run on a busy host may not have removed any
			c, name = s.findMarker(present)
			s.proposeUnrecorded(record.RemoveRRsetOp("", record.MustName(name), record.TypeA))
			c.expect[name] = absent
		}
		s.proposeUnrecorded(record.AddOp("", record.MustName(name), record.TypeA, ttl, valueData(99)))
	case "again":
		// Overwrite an RRset of the first generation.
		s.proposeUnrecorded(record.ReplaceOp("", record.MustName("r0-0."+apex), record.TypeA, ttl,
			valueData(0), valueData(1), valueData(2), valueData(3)))
	}
}

// findMarker returns a marker that is expected in state p, and the client that owns it.
func (s *session) findMarker(p presence) (*loadClient, string) {
	for _, c := range s.clients {
		for _, name := range slices.Sorted(maps.Keys(c.expect)) {
			if c.expect[name] == p {
				return c, name
			}
		}
	}
	return nil, ""
}

// proposeUnrecorded makes a change without a history entry.
func (s *session) proposeUnrecorded(o record.Op) {
	ctx, cancel := context.WithTimeout(context.Background(), healTimeout)
	defer cancel()
	if r, err := s.nodes[0].client.Propose(ctx, []record.Change{{Ops: []record.Op{o}}}); err != nil || r[0].Status != record.OK {
		panic(fmt.Sprint("-break: ", r, err))
	}
}
