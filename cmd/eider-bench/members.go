package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

const (
	voterCount = 3
	// changePause lets all members receive a change before the next one.
	changePause = 100 * time.Millisecond
)

// leaderCost is the CPU use of a leader, as the medians of the rounds.
type leaderCost struct {
	Idle   float64 `json:"idle_percent_of_core"`
	Change float64 `json:"cpu_ms_per_change"` // in addition to Idle
}

func (c leaderCost) String() string {
	return fmt.Sprintf("idle %.2f %% of a core; %.2f ms per change", c.Idle, c.Change)
}

// membersBench measures the leader of a cluster that grows to the maximum number of members.
func membersBench(s *session) error {
	for _, name := range s.eiderNames() {
		if err := s.withBinary(name).measureMembers(name); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) measureMembers(name string) error {
	c, err := s.startCluster(voterCount, "members-"+name, nil)
	if err != nil {
		return err
	}
	defer os.RemoveAll(c.Dir)
	defer c.StopAll()
	for _, nonVoters := range []int{0, s.scaled(70), s.scaled(97)} {
		label := fmt.Sprintf("%s, %d members", name, voterCount+nonVoters)
		measured, err := s.measureSize(c, voterCount+nonVoters)
		if err != nil {
			return fmt.Errorf("%s: %w", label, err)
		}
		s.value(label, measured)
	}
	return nil
}

// measureSize adds non-voters up to a number of members, and measures the leader. They join one at a
// time, since nodes that bootstrap together all query each other, which overloads a small host.
func (s *session) measureSize(c *eidertest.Cluster, members int) (leaderCost, error) {
	for len(c.Nodes) < members {
		if err := addNonVoter(c); err != nil {
			return leaderCost{}, err
		}
	}
	if err := waitAll(c); err != nil {
		return leaderCost{}, err
	}
	at, err := waitLeader(c)
	if err != nil {
		return leaderCost{}, err
	}
	measured, err := s.measureLeader(c.Nodes[at])
	if err == nil && leader(c) != at {
		err = errors.New("the leader changed during the measurement")
	}
	return measured, err
}

// addNonVoter starts another node, and waits until it has joined.
func addNonVoter(c *eidertest.Cluster) error {
	n, err := c.Add(strconv.Itoa(len(c.Nodes)), nil)
	if err != nil {
		return err
	}
	if err := runEider(c, "cluster", "admit", "--non-voter", "-n", "0", n.ID); err != nil {
		return err
	}
	if err := n.Start("--join", c.Nodes[0].Raft); err != nil {
		return err
	}
	if out, err := c.Run("cluster", "wait", "--socket", n.Socket, "--timeout", "60s"); err != nil {
		return fmt.Errorf("node %s did not join: %w\n%s\n%s", n.ID, err, tail(out), tail(n.Log()))
	}
	return nil
}

func (s *session) measureLeader(n *eidertest.Node) (leaderCost, error) {
	conn, err := dialAdmin(n)
	if err != nil {
		return leaderCost{}, err
	}
	defer conn.conn.Close()
	count := max(1, int(s.each/changePause))
	var idle, perChange []float64
	for range s.rounds {
		cpu, elapsed, err := cpuDuring([]int{n.Pid()}, func() error { time.Sleep(s.each); return nil })
		if err != nil {
			return leaderCost{}, err
		}
		idleShare := cpu.Seconds() / elapsed.Seconds()
		if cpu, elapsed, err = cpuDuring([]int{n.Pid()}, func() error { return conn.addSeparately(count) }); err != nil {
			return leaderCost{}, err
		}
		idle = append(idle, 100*idleShare)
		perChange = append(perChange, 1000*(cpu.Seconds()-idleShare*elapsed.Seconds())/float64(count))
	}
	return leaderCost{median(idle), median(perChange)}, nil
}

// addSeparately adds count new names, with changePause after each.
func (c *adminConn) addSeparately(count int) error {
	for range count {
		if err := c.change(fmt.Sprintf("ADD: m%d.bench.test A 192.0.2.1", time.Now().UnixNano())); err != nil {
			return err
		}
		time.Sleep(changePause)
	}
	return nil
}
