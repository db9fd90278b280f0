package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Workload sends changes and queries to a varying set of nodes and tracks acknowledged changes.
type Workload struct {
	t       *testing.T
	rates   WorkloadRates
	wg      sync.WaitGroup
	next    atomic.Int64
	mu      sync.Mutex
	acked   []ackedChange
	queries int // sent to nodes that have been removed
	active  map[*eidertest.Node]*nodeWorkload
}

// ackedChange is a change and the node that acknowledged it.
type ackedChange struct {
	change int64
	node   *eidertest.Node
}

// nodeWorkload is the running workload of one node.
type nodeWorkload struct {
	stop  chan struct{}
	probe *eidertest.Probe
}

// WorkloadRates are per node and second. A query rate of 0 disables the probe.
type WorkloadRates struct{ Queries, Changes int }

func StartWorkloadAt(t *testing.T, rates WorkloadRates, nodes ...*eidertest.Node) *Workload {
	w := &Workload{t: t, rates: rates, active: map[*eidertest.Node]*nodeWorkload{}}
	for _, n := range nodes {
		w.Add(n)
	}
	return w
}

// Add starts sending changes and queries to a running node.
func (w *Workload) Add(n *eidertest.Node) {
	w.t.Helper()
	d := &nodeWorkload{stop: make(chan struct{})}
	if w.rates.Queries > 0 {
		probe, err := n.Probe(w.rates.Queries, "www.zone.test.", dns.TypeA, func(m *dns.Msg) bool {
			return m.Rcode == dns.RcodeSuccess && m.Authoritative && len(m.Answer) == 1
		})
		require.NoError(w.t, err)
		d.probe = probe
	}
	w.active[n] = d
	w.wg.Go(func() {
		ticker := time.NewTicker(time.Second / time.Duration(w.rates.Changes))
		defer ticker.Stop()
		for {
			select {
			case <-d.stop:
				return
			case <-ticker.C:
			}
			i := w.next.Add(1)
			if got, err := n.Line(fmt.Sprintf("ADD: load%d.zone.test A 192.0.2.7", i)); err == nil && strings.HasPrefix(got, "OK") {
				w.mu.Lock()
				w.acked = append(w.acked, ackedChange{i, n})
				w.mu.Unlock()
			}
		}
	})
}

// Remove stops the workload on nodes. Call it before stopping them.
func (w *Workload) Remove(nodes ...*eidertest.Node) {
	w.t.Helper()
	for _, n := range nodes {
		if d := w.active[n]; d != nil {
			delete(w.active, n)
			close(d.stop)
			if d.probe == nil {
				continue
			}
			assert.NoError(w.t, d.probe.Stop(), "node %s", n.ID)
			w.queries += d.probe.Sent
		}
	}
}

// count returns the number of acknowledged changes.
func (w *Workload) count() int { w.mu.Lock(); defer w.mu.Unlock(); return len(w.acked) }

// WaitProgress waits until more changes are acknowledged.
func (w *Workload) WaitProgress() {
	w.t.Helper()
	n := w.count()
	testenv.Until(w.t, "20 more changes", func() bool { return w.count() >= n+20 })
}

// WaitAckedBy waits until each node acknowledges changes, which implies that it knows the leader.
func (w *Workload) WaitAckedBy(nodes ...*eidertest.Node) {
	w.t.Helper()
	from := w.count()
	testenv.Until(w.t, "each node acknowledges 5 changes", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		by := map[*eidertest.Node]int{}
		for _, a := range w.acked[from:] {
			by[a.node]++
		}
		return !slices.ContainsFunc(nodes, func(n *eidertest.Node) bool { return by[n] < 5 })
	})
}

// DiscardAcksOf forgets the changes acknowledged by nodes whose disks are lost. If those nodes were
// a majority, no other node may have the changes.
func (w *Workload) DiscardAcksOf(lost ...*eidertest.Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acked = slices.DeleteFunc(w.acked, func(a ackedChange) bool { return slices.Contains(lost, a.node) })
}

// StopAndVerify stops the workload and checks that each node has every acknowledged change.
func (w *Workload) StopAndVerify(nodes ...*eidertest.Node) {
	w.t.Helper()
	for n := range w.active {
		w.Remove(n)
	}
	w.wg.Wait()
	for _, n := range nodes {
		lost := 0
		for _, a := range w.acked {
			name := fmt.Sprintf("load%d.zone.test.", a.change)
			if len(n.Data(name, dns.TypeA)) == 1 {
				continue
			}
			if err := eidertest.Until(name, func() bool { return lost > 3 || len(n.Data(name, dns.TypeA)) == 1 }); err != nil {
				lost++
			}
		}
		assert.Zero(w.t, lost, "node %s lacks some of %d acknowledged changes", n.ID, len(w.acked))
	}
	w.t.Logf("%d changes acknowledged, %d queries sent", len(w.acked), w.queries)
}

// Pause waits for d, and reports whether ctx is still active.
func Pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
