package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

const (
	// rolloverTTL is the TTL of all records, in seconds. Each step of a rollover waits for it.
	rolloverTTL = 3
	// changeInterval is the interval between changes, and changeClients the number of connections
	// that send them.
	changeInterval = 10 * time.Millisecond
	changeClients  = 64
)

// rolloverRun is one node with the zone of a registry, and the clients that use it.
type rolloverRun struct {
	*session
	in       *instance
	node     *eidertest.Node
	zone     registryZone
	resolver *validatingClient
	changes  int // number of changes sent
}

// rolloverBench loads and signs a zone, restarts the node, and replaces the key. In the meantime,
// changes arrive and a client validates responses.
func rolloverBench(s *session) error {
	r := &rolloverRun{session: s, in: &instance{name: "eider"}, zone: registryZone{s.scaled(s.delegations), rolloverTTL}}
	d, err := r.zone.dataset(s.dir)
	if err != nil {
		return err
	}
	defer r.in.stop()
	if err := s.startNode(r.in, "rollover"); err != nil {
		return err
	}
	r.node = r.in.nodes.Nodes[0]
	s.note("delegations", "%d", r.zone.delegations)
	load := func() error { return runLong(r.in.nodes, "", "zone", "load", "-q", "bench.test="+d.zones[0].file) }
	if err := r.phase("load", load); err != nil {
		return err
	}
	r.resolver = &validatingClient{port: r.in.port, zone: r.zone}
	stop := inBackground(r.resolver.run)
	err = r.signAndRoll(d)
	stop()
	s.note("responses", "%d validated, %d bogus, %d queries without a response", r.resolver.validated, r.resolver.bogus, r.resolver.lost)
	if err != nil {
		return fmt.Errorf("%w\n%s", err, tail(r.node.Log()))
	}
	return r.resolver.firstError
}

func (r *rolloverRun) signAndRoll(d *dataset) error {
	err := r.phaseWithChanges("sign", func() error {
		return r.awaitKeysAfter("zone", "set", "bench.test", "dnssec=on,nsec3-optout,propagation=1s")
	})
	if err != nil {
		return err
	}
	if err := r.restart(d); err != nil {
		return err
	}
	return r.phaseWithChanges("key rollover", func() error { return r.awaitKeysAfter("dnssec", "roll", "bench.test") })
}

// phase reports the duration and CPU time of work, and the node's peak memory since its start.
func (r *rolloverRun) phase(name string, work func() error) error {
	defer r.profileContinuously(r.node, strings.ReplaceAll(name, " ", "-"))()
	cpu, elapsed, err := cpuDuring(r.in.pids, work)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	r.note(name, "%.1f s, CPU time of the node %.1f s, peak %d MB", elapsed.Seconds(), cpu.Seconds(), procMB(r.in.pid(), "VmHWM"))
	return nil
}

// phaseWithChanges is like phase, and also reports the time until changes are acknowledged.
func (r *rolloverRun) phaseWithChanges(name string, work func() error) error {
	var latencies []time.Duration
	var changeErr error
	stop := inBackground(func(stopped <-chan struct{}) { latencies, changeErr = r.sendChanges(stopped) })
	err := r.phase(name, work)
	stop()
	r.note(name+", changes", "%s", quantilesOf(latencies))
	return errors.Join(err, changeErr)
}

// sendChanges sends changes at a steady rate, regardless of responses. Latencies are measured from
// the scheduled time.
func (r *rolloverRun) sendChanges(stopped <-chan struct{}) (latencies []time.Duration, firstErr error) {
	type change struct {
		line string
		due  time.Time
	}

	queue := make(chan change)
	var mu sync.Mutex
	var clients sync.WaitGroup
	defer clients.Wait()
	defer close(queue)

	for range changeClients {
		conn, err := dialAdmin(r.node)
		if err != nil {
			return nil, err
		}
		clients.Go(func() {
			defer conn.conn.Close()
			for c := range queue {
				response, err := conn.line(c.line)
				if err == nil && !strings.HasPrefix(response, "OK") {
					err = fmt.Errorf("%s: %s", c.line, response)
				}

				mu.Lock()
				latencies = append(latencies, time.Since(c.due))
				if firstErr == nil {
					firstErr = err
				}
				mu.Unlock()
			}
		})
	}

	for due := time.Now(); !isClosed(stopped); due = due.Add(changeInterval) {
		time.Sleep(time.Until(due))
		queue <- change{r.nextChange(), due}
	}
	return //nolint:nakedret // the clients set the results until they exit
}

// nextChange alternates between a new delegation and a new DS record for an existing one.
func (r *rolloverRun) nextChange() string {
	r.changes++
	if r.changes%2 == 0 {
		return fmt.Sprintf("ADD %s %d NS %s", delegationName(r.zone.delegations+r.changes), rolloverTTL, nameServer(r.changes, 1))
	}
	return fmt.Sprintf("ADD %s %d DS %s", delegationName(rand.IntN(r.zone.delegations)), rolloverTTL, dsText(strconv.Itoa(r.changes)))
}

// keyStatus is a key in the response of /v1/dnssec.
type keyStatus struct {
	Tag                 uint16
	Shown, Signs, Asked bool
}

// awaitKeysAfter runs a command that starts to sign the zone or to replace its key. Then it acts as
// the parent zone until only the new key is published and has a DS record.
func (r *rolloverRun) awaitKeysAfter(group, command string, args ...string) error {
	previous := r.resolver.parentDS.Load()
	if err := runEider(r.in.nodes, group, command, append([]string{"--timeout", "60s"}, args...)...); err != nil {
		return err
	}

	var err error
	waitErr := waitLong("the new key is the only one", func() bool {
		time.Sleep(200 * time.Millisecond) // each request costs the node CPU time
		var zones []struct{ Keys []keyStatus }
		if err = r.node.Get("/v1/dnssec", &zones); err != nil || len(zones) == 0 {
			return err != nil
		}

		keys := slices.DeleteFunc(zones[0].Keys, func(k keyStatus) bool { return !k.Shown })
		at := slices.IndexFunc(keys, func(k keyStatus) bool { return k.Asked })
		if at < 0 {
			return false
		}

		tag := keys[at].Tag
		if ds := r.resolver.parentDS.Load(); ds == nil || *ds != tag {
			r.resolver.parentDS.Store(&tag)
			err = runEider(r.in.nodes, "dnssec", "ds-seen", "--ttl", fmt.Sprintf("%ds", rolloverTTL), "bench.test", strconv.Itoa(int(tag)))
		}

		isNewKey := previous == nil || *previous != tag
		return err != nil || (len(keys) == 1 && isNewKey)
	})
	return errors.Join(err, waitErr)
}

// restart restarts the node, and reports when it responds and when it accepts changes.
func (r *rolloverRun) restart(d *dataset) error {
	if _, err := r.node.Stop(); err != nil {
		return fmt.Errorf("stop the node: %w", err)
	}
	start := time.Now()
	if err := r.node.Start(); err != nil {
		return err
	}
	r.in.pids = []int{r.in.pid()}
	first, err := firstAnswer(r.in.port, d, start)
	if err != nil {
		return err
	}
	err = waitLong("a change is accepted", func() bool {
		response, err := r.node.Line(r.nextChange())
		return err == nil && strings.HasPrefix(response, "OK")
	})
	r.note("restart", "first response after %.2f s, first change after %.1f s", first.Seconds(), time.Since(start).Seconds())
	return err
}
