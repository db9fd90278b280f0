package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Parameters of the overload benchmark.
const (
	overloadFor         = time.Minute
	overloadConnections = 5000
	overloadRoom        = 6144 // connection limit that admits all attack connections
	overloadShare       = 0.95 // share of the control client's queries that must be answered
)

// overload floods the leader of three nodes from one loopback prefix and reports the effect on a
// client in another prefix, on memory, descriptors and leadership. It runs twice: with a limit that
// admits all connections, and with the default, where they keep reconnecting.
func overload(s *session) error {
	figures := map[string]*eidertest.Overload{}
	s.results["overload"] = figures
	var errs []error
	for _, run := range []struct {
		name   string
		limits map[string]any
	}{
		{"room", map[string]any{"tcp_connections": overloadRoom}},
		{"default", map[string]any{}},
	} {
		o, err := s.overload(run.name, run.limits)
		if err != nil {
			return fmt.Errorf("%s: %w", run.name, err)
		}
		figures[run.name] = o
		if o.UDP.Share() < overloadShare || o.TCP.Share() < overloadShare || o.TermAfter != o.TermBefore {
			errs = append(errs,
				fmt.Errorf("%s: fewer than %.0f %% of the control client's queries were answered, or the leader changed",
					run.name, 100*overloadShare))
		}
	}
	if h := figures["room"].HalfOpen; h.Median < overloadConnections*9/10 {
		errs = append(errs,
			fmt.Errorf("room: the attack held a median of only %d of %d connections, too few for a result", h.Median, overloadConnections))
	}
	return errors.Join(errs...)
}

// overload runs one attack on a new cluster.
func (s *session) overload(name string, limits map[string]any) (*eidertest.Overload, error) {
	limits["rrl_exempt"] = []string{} // do not exempt loopback
	c, err := s.startCluster(3, "overload-"+name, map[string]any{"limits": limits})
	if err != nil {
		return nil, err
	}
	defer c.StopAll()

	if answer, err := c.Nodes[0].Line("ADD: www.bench.test A 192.0.2.80"); err != nil {
		return nil, fmt.Errorf("%s: %w", answer, err)
	}
	if err := waitAll(c); err != nil {
		return nil, err
	}

	o, err := c.Overload("bench.test", "www.bench.test", overloadConnections, time.Duration(float64(overloadFor)*min(1, s.scale)))
	if err != nil {
		return nil, err
	}

	report := func(what, format string, args ...any) { s.print(name+": "+what, fmt.Sprintf(format, args...)) }
	report("attack from one /24", "%.0f s, %.0f random packets/s, %.0f connections/s",
		o.Seconds, float64(o.Packets)/o.Seconds, float64(o.Connections)/o.Seconds)
	report("half-open at a time", "of %d wanted, median %d, at most %d; the node counts median %d, at most %d",
		overloadConnections, o.HalfOpen.Median, o.HalfOpen.Most, o.AtNode.Median, o.AtNode.Most)
	report("another client, UDP", "%d of %d answered correctly (%.2f %%)", o.UDP.Right, o.UDP.Asked, 100*o.UDP.Share())
	report("another client, TCP", "%d of %d answered correctly (%.2f %%)", o.TCP.Right, o.TCP.Asked, 100*o.TCP.Share())
	report("leadership", "node %s in term %d before, node %s in term %d after", o.Leader, o.TermBefore, o.LeaderAfter, o.TermAfter)
	for _, n := range o.Nodes {
		report("node "+n.ID, "%d MB, at most %d, then %d; %d descriptors, at most %d, then %d",
			n.Memory, n.MemoryMost, n.MemoryIdle, n.Files, n.FilesMost, n.FilesIdle)
	}
	return o, nil
}
