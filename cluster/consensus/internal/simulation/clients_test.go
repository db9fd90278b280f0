package simulation

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const (
	mainZone       = "main.test."
	namesPerPart   = 250
	requestTimeout = 5 * time.Second
)

// clients send requests to random nodes in the background, and remember the outcomes.
type clients struct {
	t       *testing.T
	cluster *clustertest.Cluster
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	counter atomic.Uint64 // for names and IDs

	mayBeAlone [hostCount]atomic.Bool // nodes that get no requests

	mu     sync.Mutex
	exists map[record.Name]bool // whether a name must exist or must not; absent if the outcome is unknown

	acknowledged []acknowledgement
}

// acknowledgement is a change that has added a name.
type acknowledgement struct {
	name  record.Name
	index uint64
	term  uint64 // of the node that responded; the change was committed in this term or an earlier one
}

func newClients(t *testing.T, c *clustertest.Cluster) *clients {
	ctx, cancel := context.WithCancel(t.Context())
	return &clients{t: t, cluster: c, ctx: ctx, cancel: cancel, exists: map[record.Name]bool{}}
}

// start adds single names until stop is called.
func (c *clients) start() {
	if err := c.propose(c.creation(mainZone)); err != nil {
		c.t.Fatal(err)
	}
	for range 2 {
		c.running.Go(func() {
			for c.ctx.Err() == nil {
				ops := c.newNames(record.Op{Kind: record.OpAdd}, mainZone, 1)
				c.remember(ops, c.propose(ops...))
				time.Sleep(rand.N(2 * time.Second))
			}
		})
	}
}

func (c *clients) stop() {
	c.cancel()
	c.running.Wait()
}

// call makes a request at a random node.
func (c *clients) call(request func(context.Context, *consensus.Node) error) error {
	ctx, cancel := context.WithTimeout(c.ctx, requestTimeout)
	defer cancel()
	for _, i := range rand.Perm(hostCount) {
		if n := c.cluster.Node(i); n != nil && !c.mayBeAlone[i].Load() {
			return request(ctx, n)
		}
	}
	return consensus.ErrNoLeader
}

func (c *clients) newID() (id [16]byte) {
	binary.BigEndian.PutUint64(id[:], c.counter.Add(1))
	return id
}

// propose makes a change, and repeats it while its outcome is unknown. Each change adds something
// new, so the result would not be OK if it were applied twice.
func (c *clients) propose(ops ...record.Op) error {
	change := record.Change{ID: c.newID(), Ops: ops}
	for attempt := range 3 {
		err := c.call(func(ctx context.Context, n *consensus.Node) error {
			return c.proposeAt(ctx, n, change)
		})
		if err == nil || (attempt == 0 && errors.Is(err, consensus.ErrNoLeader)) {
			return err
		}
	}
	return consensus.ErrUnknown
}

// proposeAt makes one attempt, and remembers an acknowledgement.
func (c *clients) proposeAt(ctx context.Context, n *consensus.Node, change record.Change) error {
	results, err := n.Propose(ctx, []record.Change{change})
	if err != nil {
		return err
	}

	op := change.Ops[0]
	term := n.Status().Term
	if results[0].Status != record.OK {
		c.t.Errorf("change of %s: %+v", op.Name, record.FormatReasons(results)[0])
	} else if op.Kind == record.OpAdd && term > 0 { // a node that has stopped reports no term
		c.mu.Lock()
		defer c.mu.Unlock()
		c.acknowledged = append(c.acknowledged, acknowledgement{op.Name, results[0].Index, term})
	}
	return nil
}

// addName adds a name at n.
func (c *clients) addName(n *consensus.Node) error {
	return c.proposeAt(c.ctx, n, record.Change{ID: c.newID(), Ops: c.newNames(record.Op{Kind: record.OpAdd}, mainZone, 1)})
}

// lastBefore returns the change with the highest index among those acknowledged before a term, or the zero value.
func (c *clients) lastBefore(term uint64) (last acknowledgement) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range c.acknowledged {
		if a.term < term && a.index > last.index {
			last = a
		}
	}
	return last
}

// remember stores the outcome of the change that publishes the names of ops.
func (c *clients) remember(ops []record.Op, outcome error) {
	if errors.Is(outcome, consensus.ErrUnknown) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, op := range ops {
		c.exists[op.Name] = outcome == nil
	}
}

func (c *clients) newNames(op record.Op, zone string, count int) (ops []record.Op) {
	op.Type = record.TypeA
	op.TTL = 60
	op.Data = [][]byte{{192, 0, 2, 1}}
	for range count {
		op.Name = record.MustName(fmt.Sprintf("h%d.%s", c.counter.Add(1), zone))
		ops = append(ops, op)
	}
	return ops
}

func (c *clients) newZone() string { return fmt.Sprintf("z%d.test.", c.counter.Add(1)) }

// apexRecords returns the ops that add the required records of a zone.
func (c *clients) apexRecords(kind record.OpKind, zone string) []record.Op {
	return []record.Op{
		storetest.Op(c.t, kind, zone+" 60 SOA ns.example. admin.example. 1 60 60 600 60"),
		storetest.Op(c.t, kind, zone+" 60 NS ns.example."),
	}
}

// creation returns the op that creates a zone.
func (c *clients) creation(zone string) record.Op {
	apex := c.apexRecords(record.OpZoneCreate, zone)
	return record.Op{Kind: record.OpZoneCreate, Name: apex[0].Name, TTL: 60, Data: append(apex[0].Data, apex[1].Data...)}
}

// beginLoad returns the ops that open a load, and the op that commits it.
func (c *clients) beginLoad(zone string) (begin []record.Op, commit record.Op) {
	begin = append([]record.Op{{Kind: record.OpLoadBegin, Name: record.MustName(zone)}}, c.apexRecords(record.OpLoadAdd, zone)...)
	id := c.newID()
	for i := range begin {
		begin[i].Load = id
	}
	return begin, record.Op{Kind: record.OpLoadCommit, Load: id}
}

// probe makes a change at n.
func (c *clients) probe(n *consensus.Node) error {
	_, err := n.Propose(c.ctx, []record.Change{{ID: c.newID(), Ops: []record.Op{c.creation(c.newZone())}}})
	return err
}

func (c *clients) fillZone(parts int) {
	c.running.Go(func() {
		zone := c.newZone()
		err := c.propose(c.creation(zone))
		for ; err == nil && parts > 0; parts-- {
			ops := c.newNames(record.Op{Kind: record.OpAdd}, zone, namesPerPart)
			err = c.propose(ops...)
			c.remember(ops, err)
		}
	})
}

func (c *clients) loadZone(parts int) {
	c.running.Go(func() {
		zone := c.newZone()
		begin, commit := c.beginLoad(zone)
		var loaded []record.Op
		err := c.propose(begin...)

		for ; err == nil && parts > 0; parts-- {
			ops := c.newNames(record.Op{Kind: record.OpLoadAdd, Load: commit.Load}, zone, namesPerPart)
			loaded = append(loaded, ops...)
			err = c.propose(ops...)
		}

		if err != nil {
			c.remember(loaded, consensus.ErrNoLeader) // an open load is invisible
			return
		}
		c.remember(loaded, c.propose(commit))
	})
}

// transferLeadership may fail for many valid reasons. Only its effects on other requests are checked.
func (c *clients) transferLeadership(to string) {
	c.running.Go(func() {
		c.call(func(ctx context.Context, n *consensus.Node) error { return n.TransferLeadership(ctx, to) })
	})
}

func (c *clients) changeMembers(op consensus.MemberOp) error {
	return c.call(func(ctx context.Context, n *consensus.Node) error {
		_, err := n.ChangeMembers(ctx, op)
		return err
	})
}

// verify checks that node i has all acknowledged changes, and none that was reported as not made.
func (c *clients) verify(i int) {
	for name, want := range c.exists {
		if got := c.hasName(i, name); got != want {
			c.t.Fatalf("node %d: %s exists: %v, want %v", i, name, got, want)
		}
	}
}

func (c *clients) hasName(i int, name record.Name) bool {
	v := c.cluster.Machine(i).StateMachine.(machine).store.View()
	defer v.Close()
	zone, ok := v.FindZone(name.Parent())
	return ok && v.Get(zone.ID, name.Key(), record.TypeA) != nil
}
