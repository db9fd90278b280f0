package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

var idleWorkloads = []string{"plain", "tls-signed", "paced", "first"}

const (
	idleHosts = 1000
	// settleTime is the time after a start or a change in which a cluster becomes idle.
	settleTime = 10 * time.Second
	month      = 30 * 24 * time.Hour
)

// idleCost is the resource use of an idle process.
type idleCost struct {
	CPU       float64 `json:"percent_of_core"`
	Scheduled float64 `json:"threads_scheduled_per_second"`
}

func (c idleCost) String() string {
	return fmt.Sprintf("%.2f %% of a core; %.0f threads scheduled per second", c.CPU, c.Scheduled)
}

// idleTraffic is the traffic of an idle cluster.
type idleTraffic struct {
	Packets float64 `json:"packets_per_second"`
	GB      float64 `json:"gb_per_month"`
}

func (t idleTraffic) String() string {
	return fmt.Sprintf("%.0f packets/s; %.1f GB a month", t.Packets, t.GB)
}

// idleBench measures a cluster that has nothing or little to do.
func idleBench(s *session) error {
	wanted, err := parseSelection(s.workloads, idleWorkloads, "workload")
	if err != nil {
		return err
	}
	for _, workload := range []string{"plain", "tls-signed"} {
		if !slices.Contains(wanted, workload) {
			continue
		}
		if err := s.compareIdle(workload); err != nil {
			return fmt.Errorf("%s: %w", workload, err)
		}
	}
	return s.compareSingleUpdates(slices.Contains(wanted, "paced"), slices.Contains(wanted, "first"))
}

func (s *session) compareIdle(workload string) error {
	ours, err := s.measureIdleCluster(workload, "eider", s.eider)
	if err != nil || s.base == "" {
		return err
	}
	base, err := s.measureIdleCluster(workload, baseName, s.base)
	if err != nil {
		return err
	}
	for i, role := range []string{"leader", "follower"} {
		s.note(workload+", "+role+" beside base", "%.2f times the CPU time; %.2f times the threads scheduled",
			ours[i].CPU/base[i].CPU, ours[i].Scheduled/base[i].Scheduled)
	}
	return nil
}

// measureIdleCluster returns the costs of the leader and of a follower.
func (s *session) measureIdleCluster(workload, name, binary string) ([]idleCost, error) {
	isSecure := workload == "tls-signed"
	config := map[string]any{}
	if isSecure {
		config = map[string]any{"secret_file": "secret.key", "tls": map[string]any{"ca_file": "tls/ca.pem"}}
	}

	c, err := s.newCluster(voterCount, "idle-"+name, config)
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(c.Dir)
	defer c.StopAll()

	if c.Bin, err = filepath.Abs(binary); err != nil {
		return nil, err
	}
	if err := startWithHosts(c, isSecure); err != nil {
		return nil, err
	}
	at, err := waitLeader(c)
	if err != nil {
		return nil, err
	}

	s.settle()
	costs, traffic, err := s.observeIdle(c.Nodes[at].Pid(), c.Nodes[(at+1)%voterCount].Pid())
	if err != nil {
		return nil, err
	}
	if leader(c) != at {
		return nil, errors.New("the leader changed during the measurement")
	}

	label := workload + ", " + name
	s.value(label+", leader", costs[0])
	s.value(label+", follower", costs[1])
	s.value(label+", traffic", traffic)
	return costs, nil
}

func (s *session) settle() { time.Sleep(time.Duration(s.scale * float64(settleTime))) }

// startWithHosts starts a cluster, and loads a zone of idleHosts.
func startWithHosts(c *eidertest.Cluster, isSecure bool) error {
	file := filepath.Join(c.Dir, "hosts.zone")
	err := bigZone{"hosts.test.", idleHosts}.write(file)
	if isSecure {
		err = errors.Join(err, runEider(c, "certificate", "init"), runEider(c, "key", "init-secret"))
	}
	if err == nil {
		err = c.StartAll()
	}
	if err == nil {
		err = errors.Join(waitAll(c), runEider(c, "zone", "load", "-q", "-n", "0", "hosts.test="+file))
	}
	if err != nil || !isSecure {
		return err
	}
	return runEider(c, "zone", "set", "--timeout", "60s", "hosts.test", "dnssec=on")
}

// observeIdle measures processes and loopback for the time of all rounds.
func (s *session) observeIdle(pids ...int) (costs []idleCost, traffic idleTraffic, err error) {
	duration := time.Duration(max(1, s.rounds)) * s.each
	costs = make([]idleCost, len(pids))
	addCounters := func(factor float64) error {
		for i, pid := range pids {
			cpu, scheduled, err := schedulerStats(pid)
			if err != nil {
				return err
			}
			costs[i].CPU += factor * 100 * cpu.Seconds()
			costs[i].Scheduled += factor * float64(scheduled)
		}
		bytes, packets, err := loopbackCounters()
		traffic.Packets += factor * packets
		traffic.GB += factor * bytes * month.Seconds() / 1e9
		return err
	}
	if err := addCounters(-1 / duration.Seconds()); err != nil {
		return nil, traffic, err
	}
	time.Sleep(duration)
	err = addCounters(1 / duration.Seconds())
	return costs, traffic, err
}

func loopbackCounters() (bytes, packets float64, err error) {
	table, err := os.ReadFile("/proc/net/dev")
	if err != nil {
		return 0, 0, err
	}
	_, counters, _ := strings.Cut(string(table), " lo:")
	_, err = fmt.Sscan(counters, &bytes, &packets)
	return bytes, packets, err
}
