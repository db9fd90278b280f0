package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/mesh"
)

const (
	// wanRTT is the round-trip time between any two nodes, except in the elections workload.
	wanRTT = 200 * time.Millisecond
	// wanClients is the number of concurrent clients.
	wanClients = 64
	// wanLoss and wanJitter are the packet loss and the relative jitter in the elections workload.
	wanLoss, wanJitter = 0.01, 0.2
)

// electionRTTs lists the round-trip times of the elections workload.
var electionRTTs = []time.Duration{100 * time.Millisecond, 200 * time.Millisecond, 500 * time.Millisecond, time.Second}

// wanCluster is a cluster with simulated network latency.
type wanCluster struct {
	*eidertest.Cluster
	mesh *mesh.Mesh
}

func (c *wanCluster) stop() {
	c.StopAll()
	c.mesh.Close()
}

// startWAN starts three nodes whose links all have these conditions.
func (s *session) startWAN(name string, conditions mesh.Conditions, extra map[string]any) (*wanCluster, error) {
	c, err := s.newCluster(3, name, extra)
	if err != nil {
		return nil, err
	}
	m, err := mesh.Between(c)
	if err != nil {
		return nil, err
	}
	m.Each(func(from, to int) { m.Set(from, to, conditions) })
	cluster := &wanCluster{c, m}
	if err := startUp(c); err != nil {
		cluster.stop()
		return nil, err
	}
	return cluster, nil
}

// distance measures a cluster that spans continents. Consecutive workloads with run share one
// cluster, which is stopped before a standalone workload starts its own.
func distance(s *session) error {
	chosen := strings.Split(s.workloads, ",")
	var c *wanCluster
	for _, part := range wanWorkloads {
		if s.workloads != "" && !slices.Contains(chosen, part.name) {
			continue
		}

		if part.standalone != nil {
			if c != nil {
				c.stop()
				c = nil
			}
			if err := part.standalone(s); err != nil {
				return fmt.Errorf("%s: %w", part.name, err)
			}
			continue
		}

		if c == nil {
			var err error
			if c, err = s.startWAN("apart", mesh.Conditions{Delay: wanRTT / 2}, nil); err != nil {
				return err
			}
			defer func() {
				if c != nil {
					c.stop()
				}
			}()
		}

		if err := part.run(s, c); err != nil {
			return fmt.Errorf("%s: %w", part.name, err)
		}
	}
	return nil
}

// wanWorkloads lists the workloads of distance. Those with standalone set start their own clusters.
var wanWorkloads = []struct {
	name       string
	run        func(*session, *wanCluster) error
	standalone func(*session) error
}{
	{name: "changes", run: (*session).wanLatency},
	{name: "clients", run: (*session).wanThroughput},
	{name: "deaths", run: (*session).wanFailover},
	{name: "snapshot", standalone: (*session).wanSnapshots},
	{name: "elections", standalone: (*session).wanElections},
}

func wanWorkloadNames() (names []string) {
	for _, part := range wanWorkloads {
		names = append(names, part.name)
	}
	return names
}

// wanLatency measures the latency of sequential changes at the leader and at a follower.
func (s *session) wanLatency(c *wanCluster) error {
	at, err := waitLeader(c.Cluster)
	if err != nil {
		return err
	}
	for _, where := range []struct {
		name string
		node int
	}{{"at the leader", at}, {"at another node", (at + 1) % len(c.Nodes)}} {
		conn, err := dialAdmin(c.Nodes[where.node])
		if err != nil {
			return err
		}
		defer conn.conn.Close()

		var took []time.Duration
		for i := range s.scaled(30) {
			start := time.Now()
			if err := conn.change(fmt.Sprintf("ADD: one%d-%d.bench.test A 192.0.2.1", where.node, i)); err != nil {
				return err
			}
			took = append(took, time.Since(start))
		}
		q := quantilesOf(took)
		s.value(fmt.Sprintf("%v, a change %s", wanRTT, where.name), q)
		s.note(fmt.Sprintf("%v, round trips %s", wanRTT, where.name), "%.2f", q.Median/float64(wanRTT.Milliseconds()))
	}
	return nil
}

// wanThroughput measures many clients, spread over the nodes, that each wait for their response.
func (s *session) wanThroughput(c *wanCluster) error {
	at, err := waitLeader(c.Cluster)
	if err != nil {
		return err
	}
	r, err := commit(c.Cluster, wanClients, max(time.Duration(20*s.scale)*time.Second, 2*time.Second))
	if err != nil {
		return err
	}
	ideal := 0.0 // without queueing: one round trip at the leader, two at a follower
	for i := range wanClients {
		trips := 2
		if i%len(c.Nodes) == at {
			trips = 1
		}
		ideal += 1 / (float64(trips) * wanRTT.Seconds())
	}
	s.value(fmt.Sprintf("%v, %d clients", wanRTT, wanClients), r)
	s.note(fmt.Sprintf("%v, of what is possible", wanRTT), "%.0f %% of %.0f changes/s", 100*r.PerSecond/ideal, ideal)
	return nil
}

// wanFailover repeatedly kills the leader and measures the time without a successful change.
func (s *session) wanFailover(c *wanCluster) error {
	var gaps []time.Duration
	for round := range s.scaled(10) {
		if err := waitAll(c.Cluster); err != nil {
			return err
		}
		at, err := waitLeader(c.Cluster)
		if err != nil {
			return err
		}
		took, err := c.failover(at, round)
		if err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
		gaps = append(gaps, took)
	}
	s.value(fmt.Sprintf("%v, no change once the leader dies", wanRTT), quantilesOf(gaps))
	return nil
}

// failover kills the leader, c.Nodes[at], while clients write through the other nodes. It returns the
// time from the kill to the first change that a new leader committed. Unless a client has failed, it
// then starts the killed node again. round makes the added names unique.
//
// A response does not tell which leader committed the change, and responses of the old one may still
// be on their way after the kill. So a success only counts from two round trips after the kill on,
// and the result is never shorter than that.
func (c *wanCluster) failover(at, round int) (time.Duration, error) {
	var mu sync.Mutex          // guards killed, done and errs
	var killed, done time.Time // of the kill, and of the first success that counts; zero until then
	var wg sync.WaitGroup
	var errs []error

	// Eight clients at each follower send one change after the other, until any of them has set done.
	// A client continues after an error response, but gives up if its connection fails.
	for i, n := range c.Nodes {
		if i == at {
			continue
		}
		for k := range 8 {
			wg.Go(func() {
				conn, err := dialAdmin(n)
				if err == nil {
					defer conn.conn.Close()
				}
				for j := 0; err == nil; j++ {
					answer := ""
					answer, err = conn.line(fmt.Sprintf("ADD: d%d-%d-%d-%d.bench.test A 192.0.2.1", round, i, k, j))

					mu.Lock()
					isFromNewLeader := !killed.IsZero() && time.Since(killed) > 2*wanRTT
					if strings.HasPrefix(answer, "OK") && isFromNewLeader && done.IsZero() {
						done = time.Now()
					}
					over := !done.IsZero()
					mu.Unlock()
					if over {
						return
					}
				}

				mu.Lock()
				errs = append(errs, err)
				mu.Unlock()
			})
		}
	}

	// Let the clients get going, so that the leader dies with changes in flight.
	time.Sleep(5 * wanRTT)
	mu.Lock()
	killed = time.Now()
	mu.Unlock()
	c.Nodes[at].Kill()

	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return 0, err
	}
	return done.Sub(killed), c.Nodes[at].Start()
}

// wanElections counts unnecessary elections at several round-trip times in parallel, with one
// change per second at each node.
func (s *session) wanElections() error {
	each := max(time.Duration(3*s.scale*float64(time.Minute)), 10*time.Second)
	var wg sync.WaitGroup
	found := make([]string, len(electionRTTs))
	errs := make([]error, len(electionRTTs))
	for i, rtt := range electionRTTs {
		wg.Go(func() { found[i], errs[i] = s.countElections(rtt, each) })
	}
	wg.Wait()
	for i, rtt := range electionRTTs {
		s.note(fmt.Sprintf("%v, elections in %v", rtt, each), "%s", found[i])
	}
	return errors.Join(errs...)
}

// countElections runs a cluster with lossy links for the duration each, and returns a line for the
// report. The number of elections in that line is the growth of the Raft term.
func (s *session) countElections(rtt, each time.Duration) (string, error) {
	link := mesh.Conditions{Delay: rtt / 2, Jitter: time.Duration(wanJitter * float64(rtt) / 2), Loss: wanLoss}
	c, err := s.startWAN(fmt.Sprintf("peace%v", rtt), link, nil)
	if err != nil {
		return "the cluster did not start", nil // a result, not an error
	}
	defer c.stop()

	before, err := c.term()
	if err != nil {
		return "", err
	}

	var mu sync.Mutex
	var wg sync.WaitGroup
	done := 0
	failed := 0
	end := time.Now().Add(each)

	for _, n := range c.Nodes {
		conn, err := dialAdmin(n)
		if err != nil {
			return "", err
		}
		defer conn.conn.Close()

		wg.Go(func() {
			for i := 0; time.Now().Before(end); i++ {
				answer, err := conn.line(fmt.Sprintf("ADD: p%s-%d.bench.test A 192.0.2.1", n.ID, i))
				mu.Lock()
				if err == nil && strings.HasPrefix(answer, "OK") {
					done++
				} else {
					failed++
				}
				mu.Unlock()
				if err != nil {
					return
				}
				time.Sleep(time.Second)
			}
		})
	}

	wg.Wait()
	after, err := c.term()
	return fmt.Sprintf("%.0f; link %v; %d changes succeeded, %d failed", after-before, link, done, failed), err
}

// term returns the highest term of any node.
func (c *wanCluster) term() (newest float64, err error) {
	for _, n := range c.Nodes {
		term, err := n.Figure("eider_raft_term")
		if err != nil {
			return 0, err
		}
		newest = max(newest, term)
	}
	return newest, nil
}
