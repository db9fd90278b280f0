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

var idleWorkloads = []string{"plain", "tls-signed", "paced", "first"}

const (
	idleHosts = 1000
	month     = 30 * 24 * time.Hour
)

// idleCost is the resource use of an idle process.
type idleCost struct {
	CPU       float64 // percent of a core
	Scheduled float64 // threads scheduled per second
}

// idleTraffic is the traffic of an idle cluster.
type idleTraffic struct {
	Packets float64 // per second
	GB      float64 // per month
}

// idleBench measures a cluster that has nothing or little to do.
func idleBench(s *session) error {
	wanted, err := parseSelection(s.workloads, idleWorkloads, "workload")
	if err != nil {
		return err
	}

	for _, workload := range wanted {
		switch workload {
		case "paced":
			err = s.compare(s.eiderAnd("knot"), (*round).measurePaced)
		case "first":
			err = s.compare(s.eiderNames(), (*round).measureFirstChange)
		default:
			err = s.compareIdle(workload)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", workload, err)
		}
	}
	return nil
}

// compareIdle runs one cluster at a time, since it counts all traffic on loopback.
func (s *session) compareIdle(workload string) error {
	return s.compare(s.eiderNames(), func(r *round) error {
		for _, name := range r.order {
			if err := r.measureIdleCluster(workload, name); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		return nil
	})
}

// measureIdleCluster records the costs of the leader and of a follower.
func (r *round) measureIdleCluster(workload, name string) error {
	isSecure := workload == "tls-signed"
	config := map[string]any{}
	if isSecure {
		config = map[string]any{"secret_file": "secret.key", "tls": map[string]any{"ca_file": "tls/ca.pem"}}
	}

	c, err := r.withBinary(name).newCluster(voterCount, "idle-"+name, config)
	if err != nil {
		return err
	}
	defer os.RemoveAll(c.Dir)
	defer c.StopAll()

	if err := startWithHosts(c, isSecure); err != nil {
		return err
	}
	at, err := waitLeader(c)
	if err != nil {
		return err
	}

	r.settle()
	costs, traffic, err := r.observeIdle(c.Nodes[at].Pid(), c.Nodes[(at+1)%voterCount].Pid())
	if err != nil {
		return err
	}
	if leader(c) != at {
		return errors.New("the leader changed during the measurement")
	}

	for i, role := range []string{"leader", "follower"} {
		r.record(name, workload+" "+role, "% of a core", costs[i].CPU)
		r.record(name, workload+" "+role, "threads scheduled per s", costs[i].Scheduled)
	}
	r.record(name, workload, "packets per s", traffic.Packets)
	r.record(name, workload, "GB per month", traffic.GB)
	return nil
}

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

// observeIdle measures processes and loopback for -each.
func (s *session) observeIdle(pids ...int) (costs []idleCost, traffic idleTraffic, err error) {
	duration := s.each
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
