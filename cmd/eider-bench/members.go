package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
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

// membersBench measures the leader of clusters with up to the maximum number of members.
func membersBench(s *session) error {
	for _, nonVoters := range []int{0, s.scaled(70), s.scaled(97)} {
		for _, server := range []struct{ name, binary string }{{"eider", s.eider}, {baseName, s.base}} {
			if server.binary == "" {
				continue
			}
			label := fmt.Sprintf("%s, %d members", server.name, voterCount+nonVoters)
			measured, err := s.measureMembers(server.binary, nonVoters)
			if err != nil {
				return fmt.Errorf("%s: %w", label, err)
			}
			s.value(label, measured)
		}
	}
	return nil
}

func (s *session) measureMembers(binary string, nonVoters int) (leaderCost, error) {
	c, err := s.newCluster(voterCount+nonVoters, "members", nil)
	if err != nil {
		return leaderCost{}, err
	}
	defer os.RemoveAll(c.Dir)
	if c.Bin, err = filepath.Abs(binary); err != nil {
		return leaderCost{}, err
	}
	for _, n := range c.Nodes[voterCount:] {
		if err := n.Own(map[string]any{"voter": false}); err != nil {
			return leaderCost{}, err
		}
	}
	if err := startUp(c); err != nil {
		return leaderCost{}, err
	}
	defer c.StopAll()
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

func (s *session) measureLeader(n *eidertest.Node) (leaderCost, error) {
	conn, err := dialAdmin(n)
	if err != nil {
		return leaderCost{}, err
	}
	defer conn.conn.Close()
	count := max(1, int(s.each/changePause))
	var idle, perChange []float64
	for round := range s.rounds {
		cpu, elapsed, err := cpuDuring(n.Pid(), func() error { time.Sleep(s.each); return nil })
		if err != nil {
			return leaderCost{}, err
		}
		idleShare := cpu.Seconds() / elapsed.Seconds()
		if cpu, elapsed, err = cpuDuring(n.Pid(), func() error { return conn.addSeparately(round*count, count) }); err != nil {
			return leaderCost{}, err
		}
		idle = append(idle, 100*idleShare)
		perChange = append(perChange, 1000*(cpu.Seconds()-idleShare*elapsed.Seconds())/float64(count))
	}
	return leaderCost{median(idle), median(perChange)}, nil
}

// addSeparately adds count names, numbered from first, with changePause after each.
func (l *adminConn) addSeparately(first, count int) error {
	for i := range count {
		response, err := l.line(fmt.Sprintf("ADD: m%d.bench.test A 192.0.2.1", first+i))
		if err != nil {
			return err
		}
		if !strings.HasPrefix(response, "OK") {
			return fmt.Errorf("add a name: %s", response)
		}
		time.Sleep(changePause)
	}
	return nil
}

// cpuDuring returns the CPU time that a process uses while work runs, and the duration of work.
func cpuDuring(pid int, work func() error) (cpu, elapsed time.Duration, err error) {
	before, err := cpuTime([]int{pid})
	if err != nil {
		return 0, 0, err
	}
	start := time.Now()
	if err := work(); err != nil {
		return 0, 0, err
	}
	after, err := cpuTime([]int{pid})
	return after - before, time.Since(start), err
}
