package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/mesh"
)

// wanBandwidth is the bandwidth to the remote node in bytes per second: 100 Mbit/s.
const wanBandwidth = 12_500_000

// wanSnapshots wipes a remote node and measures its snapshot transfer, as well as the latency of
// changes at the leader during it. It then repeats this with periodic connection resets.
func (s *session) wanSnapshots() error {
	c, err := s.startWAN("snapshot", mesh.Conditions{},
		map[string]any{"limits": map[string]any{"trailing_entries": 64, "snapshot_entries": 128}})
	if err != nil {
		return err
	}
	defer c.stop()
	records := s.scaled(700_000)
	file := filepath.Join(s.dir, "far.zone")
	last := fmt.Sprintf("h%d.million.test.", records-1)
	if err := writeZone(file, records); err != nil {
		return err
	}
	if err := runEider(c.Cluster, "zone", "load", "-n", "0", "million.test="+file); err != nil {
		return err
	}
	for _, resets := range []bool{false, true} {
		at, err := waitLeader(c.Cluster)
		if err != nil {
			return err
		}
		if err := c.resync(s, at, (at+1)%3, last, resets); err != nil {
			return err
		}
	}
	return nil
}

// resync wipes node at and measures the time until it serves the name last again.
func (c *wanCluster) resync(s *session, leaderIndex, at int, last string, resets bool) error {
	n := c.Nodes[at]
	label := "100 Mbit/s, 200ms"
	if resets {
		label += ", breaks"
	}

	if err := eidertest.Until("the zone is on node "+n.ID, func() bool { return len(n.Data(last, dns.TypeA)) == 1 }); err != nil {
		return err
	}

	changesLeft := 200 // more than the log retains
	before, err := c.changesUntil(leaderIndex, func() bool { changesLeft--; return changesLeft == 0 })
	if err != nil {
		return err
	}
	if err := allCheckpointed(c.Cluster); err != nil {
		return err
	}

	n.Kill()
	if err := os.RemoveAll(n.DataDir); err != nil {
		return err
	}

	c.mesh.Each(func(from, to int) {
		if from == at || to == at {
			c.mesh.Set(from, to, mesh.Conditions{Delay: wanRTT / 2, Rate: wanBandwidth})
		}
	})
	defer c.mesh.Each(func(from, to int) { c.mesh.Set(from, to, mesh.Conditions{}) })

	start := time.Now()
	passed := c.mesh.Passed(leaderIndex, at)
	if err := n.Start(); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() {
		done <- eidertest.Until("the zone is on node "+n.ID+" again", func() bool { return len(n.Data(last, dns.TypeA)) == 1 })
	}()

	lastCut := time.Now()
	ended := false
	var waitErr error
	during, err := c.changesUntil(leaderIndex, func() bool {
		if resets && time.Since(lastCut) > 4*time.Second {
			lastCut = time.Now()
			c.mesh.Cut(leaderIndex, at)
		}
		select {
		case waitErr = <-done:
			ended = true
		default:
		}
		return ended
	})
	took := time.Since(start)

	if err := errors.Join(err, waitErr); err != nil || !ended {
		return errors.Join(fmt.Errorf("%s: not caught up after %v", label, took), err)
	}
	if snapshots, err := n.Figure(`eider_raft_snapshots_total{direction="in"}`); err != nil || snapshots == 0 {
		return errors.Join(fmt.Errorf("%s: the node caught up without a snapshot", label), err)
	}

	transferred := c.mesh.Passed(leaderIndex, at) - passed
	size := int64(0)
	if info, err := os.Stat(filepath.Join(n.DataDir, "store.db")); err == nil {
		size = info.Size()
	}
	s.note(label+", a new node", "caught up after %.1f s; the link carried %d of a possible %.0f MB; the store has %d MB",
		took.Seconds(), transferred>>20, took.Seconds()*wanBandwidth/(1<<20), size>>20)
	s.value(label+", changes before", quantilesOf(before))
	s.value(label+", changes meanwhile", quantilesOf(during))
	return nil
}

// changesUntil makes up to 50 sequential changes per second at a node until done returns true, and
// returns their latencies.
func (c *wanCluster) changesUntil(at int, done func() bool) (took []time.Duration, err error) {
	conn, err := dialAdmin(c.Nodes[at])
	if err != nil {
		return nil, err
	}
	defer conn.conn.Close()
	begin := time.Now()
	for i := 0; time.Since(begin) < 2*eidertest.Patience; i++ {
		start := time.Now()
		answer := ""
		for !strings.HasPrefix(answer, "OK") && !strings.HasPrefix(answer, "UNCHANGED") { // a busy host may cause an election
			if answer, err = conn.line(fmt.Sprintf("ADD: s%d-%d.bench.test A 192.0.2.1", begin.UnixNano(), i)); err != nil {
				return nil, err
			}
		}
		took = append(took, time.Since(start))
		if done() {
			break
		}
		time.Sleep(20 * time.Millisecond)
	}
	return took, nil
}

// writeZone writes a zone with the given number of A records.
func writeZone(path string, records int) error {
	return writeFile(path, func(w *bufio.Writer) {
		fmt.Fprint(w, "$ORIGIN million.test.\n$TTL 3600\n@ SOA ns1 hostmaster 1 3600 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n")
		for i := range records {
			fmt.Fprintf(w, "h%d A %s\n", i, hostA(i))
		}
	})
}
