package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// This file makes comparisons between servers fair. Three things distort them:
//
//   - A node has work left after its start (see settleTime). The one that has started last is the
//     most likely to do it during the measurement.
//   - A process keeps the physical pages of its binary and its data. If they are slower than those of
//     another process, a longer measurement does not even that out.
//   - The speed of a virtual machine changes within seconds.
//
// A comparison therefore consists of rounds. Each round starts new servers in another order, from
// new copies of the Eider binaries. Within a round, the servers take short turns. Work that cannot
// be divided, such as a zone transfer, is a job: a single turn for each server.
//
// For example, with the servers A and B and two turns, the first round starts A and B and measures
// A B A B. The second starts B and A and measures B A B A. Each round yields one ratio.

// baseName labels the second Eider binary (-base).
const baseName = "base"

const (
	// turnTime is the usual duration of a server's turn.
	turnTime = 250 * time.Millisecond
	// settleTime is the time after a start or a change in which a node becomes idle. Ten seconds after
	// it has read its store, it collects the garbage twice, and returns the memory to the system.
	settleTime = 12 * time.Second
)

// round is one repetition of a comparison.
type round struct {
	*session // a copy, with the directory and the binaries of this round

	number   int      // from 0
	order    []string // of the servers
	samples  []sample
	cleanups []func()
}

// orderOfRound returns the order in which servers start and take turns. Each odd round reverses the
// previous one, so that any two servers swap places. Each even round starts with the next server.
func orderOfRound(servers []string, number int) []string {
	first := number / 2 % len(servers)
	order := slices.Concat(servers[first:], servers[:first])
	if number%2 == 1 {
		slices.Reverse(order)
	}
	return order
}

// compare calls measure for each of -rounds, and reports the figures that it records.
func (s *session) compare(servers []string, measure func(*round) error) error {
	if len(servers) == 0 {
		return nil
	}

	var measured figures
	for number := range s.rounds {
		begin := time.Now()
		own := *s
		r := &round{session: &own, number: number, order: orderOfRound(servers, number)}
		if err := r.perform(measure); err != nil {
			return fmt.Errorf("round %d: %w", number+1, err)
		}

		measured.addRound(r.samples)
		progress := fmt.Sprintf("%s; %.0f s", strings.Join(r.order, ", "), time.Since(begin).Seconds())
		s.print(fmt.Sprintf("round %d of %d", number+1, s.rounds), progress)
	}

	for _, f := range measured {
		s.results[f.Name] = f
	}
	if !s.json {
		measured.print(os.Stdout, servers)
	}
	return nil
}

// perform calls measure with a new directory and new binaries, and cleans up.
func (r *round) perform(measure func(*round) error) (err error) {
	if r.dir, err = os.MkdirTemp(r.dir, ""); err != nil {
		return err
	}
	defer os.RemoveAll(r.dir)

	binaries, err := os.MkdirTemp("", "eider-bench") // -dir may be mounted with noexec
	if err != nil {
		return err
	}
	defer os.RemoveAll(binaries)
	if err := r.copyBinaries(binaries); err != nil {
		return err
	}

	err = measure(r)
	for _, cleanup := range slices.Backward(r.cleanups) {
		cleanup()
	}
	return err
}

// copyBinaries replaces the Eider binaries of the round with copies in dir.
func (r *round) copyBinaries(dir string) error {
	paths := map[string]*string{"eider": &r.eider, baseName: &r.base}
	for _, name := range orderOfRound(r.eiderNames(), r.number) {
		target := filepath.Join(dir, name)
		if err := copyProgram(*paths[name], target); err != nil {
			return err
		}
		*paths[name] = target
	}
	return nil
}

// copyProgram copies an executable file. It syncs the copy, which the kernel would otherwise write
// during a measurement.
func copyProgram(source, target string) error {
	program, err := os.ReadFile(source)
	if err != nil {
		return err
	}

	file, err := os.OpenFile(target, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o755)
	if err != nil {
		return err
	}
	_, err = file.Write(program)
	return errors.Join(err, file.Sync(), file.Close())
}

// atEnd registers a function that runs at the end of the round, like a deferred call.
func (r *round) atEnd(cleanup func()) { r.cleanups = append(r.cleanups, cleanup) }

// record adds the value of a server's next turn to the figure "subject, quantity".
func (r *round) record(server, subject, quantity string, value float64) {
	r.samples = append(r.samples, sample{figure: figureName(subject, quantity), server: server, value: value})
}

// recordLatencies records the median and the 99th percentile of some durations.
func (r *round) recordLatencies(server, subject string, latencies []time.Duration) {
	r.record(server, subject, "p50 us", percentile(latencies, 0.5))
	r.record(server, subject, "p99 us", percentile(latencies, 0.99))
}

// turns returns the number of turns of a duration that each server has in a round.
func (r *round) turns(duration time.Duration) int { return max(1, int(r.each/duration)) }

func (r *round) settle() { time.Sleep(time.Duration(min(1, r.scale) * float64(settleTime))) }

// noteCount reports events that should not occur, such as lost queries. A median would hide them.
func (r *round) noteCount(server, subject, events string, count int) {
	if count > 0 {
		r.note(fmt.Sprintf("%s, %s, round %d, %s", subject, server, r.number+1, events), "%d", count)
	}
}

// job is work for which a server is ready. It returns when the server is idle again.
type job func() (cost, error)

// cost is the resource use of a job.
type cost struct {
	elapsed time.Duration // until the result is served
	cpu     time.Duration // until it is on disk, and the server is idle
	peakMB  float64       // resident memory
}

// runJobs prepares and runs a job for each server, one server at a time unless -side-by-side is set.
// It records the costs, and returns them by server.
func (r *round) runJobs(subject string, prepare func(server string) (job, error)) (map[string]cost, error) {
	groupSize := 1
	if r.sideBySide {
		groupSize = len(r.order)
	}

	byServer := map[string]cost{}
	for group := range slices.Chunk(r.order, groupSize) {
		costs, err := runTogether(group, prepare)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", subject, err)
		}

		for i, server := range group {
			byServer[server] = costs[i]
			r.record(server, subject, cpuSeconds, costs[i].cpu.Seconds())
			r.record(server, subject, peakMegabytes, costs[i].peakMB)
			if !r.sideBySide {
				r.record(server, subject, elapsedSeconds, costs[i].elapsed.Seconds())
			}
		}
	}
	return byServer, nil
}

// runTogether prepares the jobs of the servers, and then starts them at the same time.
func runTogether(servers []string, prepare func(server string) (job, error)) ([]cost, error) {
	var jobs []job
	for _, server := range servers {
		prepared, err := prepare(server)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", server, err)
		}
		jobs = append(jobs, prepared)
	}

	costs := make([]cost, len(jobs))
	errs := make([]error, len(jobs))
	var running sync.WaitGroup
	for i, run := range jobs {
		running.Go(func() {
			var err error
			if costs[i], err = run(); err != nil {
				errs[i] = fmt.Errorf("%s: %w", servers[i], err)
			}
		})
	}
	running.Wait()
	return costs, errors.Join(errs...)
}

// compareJobs is compare for rounds that consist of one job for each server.
func (s *session) compareJobs(subject string, servers []string, prepare func(r *round, server string) (job, error)) error {
	return s.compare(servers, func(r *round) error {
		_, err := r.runJobs(subject, func(server string) (job, error) { return prepare(r, server) })
		return err
	})
}

// eiderNames returns the labels of the binaries to measure.
func (s *session) eiderNames() []string {
	if s.base == "" {
		return []string{"eider"}
	}
	return []string{"eider", baseName}
}

// eiderAnd returns eiderNames, and those of the peers that are selected and installed.
func (s *session) eiderAnd(peers ...string) []string {
	names := s.eiderNames()
	for _, peer := range peers {
		if s.servers != "" && !slices.Contains(strings.Split(s.servers, ","), peer) {
			continue
		}
		if program, debian := missingProgram(peer); program != "" {
			s.note(peer, "skipped: %s is not installed (Debian: %s)", program, debian)
			continue
		}
		names = append(names, peer)
	}
	return names
}

// withBinary returns a session whose nodes run the binary with that label.
func (s *session) withBinary(label string) *session {
	own := *s
	if label == baseName {
		own.eider = s.base
	}
	return &own
}
