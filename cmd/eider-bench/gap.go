package main

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// fault is a way to remove the leader, and to undo that.
type fault struct {
	name   string
	inject func(c *eidertest.Cluster, at int) (done chan error) // receives on completion; nil if synchronous
	heal   func(n *eidertest.Node) error
}

var faults = []fault{
	{"kill -9", func(c *eidertest.Cluster, at int) chan error {
		c.Nodes[at].Kill()
		return nil
	}, func(n *eidertest.Node) error { return n.Start() }},
	{"pause (SIGSTOP)", func(c *eidertest.Cluster, at int) chan error {
		c.Nodes[at].Signal(syscall.SIGSTOP)
		return nil
	}, func(n *eidertest.Node) error { n.Signal(syscall.SIGCONT); return nil }},
	{"transfer", func(c *eidertest.Cluster, at int) chan error {
		done := make(chan error, 1)
		go func() { done <- transferLeadership(c, c.Nodes[at]) }()
		return done
	}, func(*eidertest.Node) error { return nil }},
}

// transferLeadership repeats the transfer, which Raft abandons after an election timeout.
func transferLeadership(c *eidertest.Cluster, from *eidertest.Node) (err error) {
	timeout := eidertest.Until("another node takes over", func() bool {
		err = runEider(c, "cluster", "transfer-leader", "-n", from.ID)
		return err == nil
	})
	return errors.Join(timeout, err)
}

// gap measures the longest time without an OK for a client at a follower, 20 times per fault.
func gap(s *session) error {
	c, err := s.startCluster(3, "gap", nil)
	if err != nil {
		return err
	}
	defer c.StopAll()
	for _, f := range faults {
		var gaps []time.Duration
		for round := range s.scaled(20) {
			took, err := gapOnce(c, f, round)
			if err != nil {
				return fmt.Errorf("%s, round %d: %w", f.name, round, err)
			}
			gaps = append(gaps, took)
		}
		s.value("gap after "+f.name, quantilesOf(gaps))
	}
	return nil
}

func gapOnce(c *eidertest.Cluster, f fault, round int) (time.Duration, error) {
	if err := waitAll(c); err != nil {
		return 0, err
	}
	at, err := waitLeader(c)
	if err != nil {
		return 0, err
	}

	conn, err := dialAdmin(c.Nodes[(at+1)%len(c.Nodes)])
	if err != nil {
		return 0, err
	}
	defer conn.conn.Close()

	i := 0
	add := func() bool {
		i++
		return conn.change(fmt.Sprintf("ADD: g%d-%d-%d.bench.test A 192.0.2.1", f.name[0], round, i)) == nil
	}
	for range 20 {
		add()
	}

	last := time.Now()
	begin := last
	longest := time.Duration(0)
	done := f.inject(c, at)
	for over := done == nil; ; {
		if add() {
			now := time.Now()
			longest = max(longest, now.Sub(last))
			last = now
			if over {
				break
			}
		}
		if time.Since(begin) > eidertest.Patience {
			return 0, fmt.Errorf("no change succeeded for %v", time.Since(last))
		}

		select {
		case err := <-done: // the next OK ends the gap
			if err != nil {
				return 0, err
			}
			over = true
		default:
		}
	}
	return longest, f.heal(c.Nodes[at])
}
