package clustertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/ports"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/virtualtime"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
)

// Patience is the timeout of all helpers. On a busy host, operations may take a minute that
// normally take 10 ms.
const Patience = 2 * time.Minute

// LogStoreEnv is the environment variable with the default log_store of the nodes, to run the tests
// with each storage.
const LogStoreEnv = "EIDER_LOG_STORE"

// Options configures a cluster. The zero value selects three voters with a Ledger.
type Options struct {
	Nodes    int     // default: 3
	Late     int     // number of nodes at the end that Start does not start
	Voters   int     // number of voters at the beginning; default: all
	Factory  Factory // default: NewLedger
	Tuning   consensus.Tuning
	Timeouts config.Timeouts // the default avoids elections on a busy host
	Log      *slog.Logger    // default: none, or standard error with -v and EIDER_TEST_LOG
	Report   func(i int) func() []byte
	TLS      bool   // use mutual TLS between the nodes; see Keys
	LogStore string // log_store of all nodes; overrides LogStoreEnv

	AgreedTime func(context.Context) (time.Time, bool) // of all nodes, as in consensus.Options
	Adjust     func(i int, o *consensus.Options)       // changes the options of node i before each start; may be nil

	// Network replaces loopback, for tests in virtual time (cluster/consensus/clustertest/virtualtime).
	Network *memnet.Network
}

// Cluster is a set of nodes. Only the goroutine of the test may call its methods, except for Node
// and Machine, which are safe for concurrent use.
type Cluster struct {
	tb      testing.TB
	options Options
	Config  *config.Config
	dir     string

	mu       sync.Mutex
	nodes    []*consensus.Node
	machines []Machine
	keepers  []*pki.Keeper
	ca       *pki.CA
	cut      map[link]bool
	held     map[link]bool
	maxWrite map[link]int
	conns    map[link]map[*heldConn]struct{}
}

type link struct{ from, to int }

// Start starts a cluster. When the test ends, it compares and stops the nodes. Unless some nodes
// are late, all voters have their vote when it returns. On a busy host, the last voter may join
// late, and until then, the two others have no majority without each other.
func Start(tb testing.TB, o Options) *Cluster {
	tb.Helper()
	o.setDefaults(tb)

	c := &Cluster{
		tb:       tb,
		options:  o,
		nodes:    make([]*consensus.Node, o.Nodes),
		machines: make([]Machine, o.Nodes),
		keepers:  make([]*pki.Keeper, o.Nodes),
		cut:      map[link]bool{},
		held:     map[link]bool{},
		maxWrite: map[link]int{},
		conns:    map[link]map[*heldConn]struct{}{},
	}
	if o.Network == nil {
		waitToStart(tb)
		c.dir = tb.TempDir()
		c.Config = Config(tb, o.Nodes)
	} else {
		c.dir = virtualtime.Dir(tb)
		c.Config = configAt(o.Nodes, func(i int) string { return memnet.Host(i).String() + ":4321" })
	}

	c.Config.Timeouts = o.Timeouts
	if o.LogStore != "" {
		for i := range c.Config.Nodes {
			c.Config.Nodes[i].LogStore = o.LogStore
		}
	}
	for i := o.Voters; i < o.Nodes; i++ {
		c.Config.Nodes[i].Voter = false
	}
	if o.TLS {
		c.makeKeys()
	}

	tb.Cleanup(c.cleanUp)
	for i := range o.Nodes - o.Late {
		c.Restart(i)
	}
	if o.Late == 0 {
		c.WaitLeader() // a node that the leader has not met takes itself for a voter
		c.WaitVoters(o.Voters)
	}
	return c
}

func (o *Options) setDefaults(tb testing.TB) {
	setDefault(&o.Nodes, 3)
	setDefault(&o.Voters, o.Nodes)
	setDefault(&o.Timeouts, config.Timeouts{
		Propose: Patience, Heartbeat: time.Second, Election: time.Second, LeaderLease: time.Second, Commit: 50 * time.Millisecond,
	})
	setDefault(&o.Tuning.Poll, 100*time.Millisecond)
	setDefault(&o.Tuning.Stable, 300*time.Millisecond)
	setDefault(&o.Tuning.Gather, 500*time.Millisecond)

	if o.Factory == nil {
		o.Factory = NewLedger
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
		if testing.Verbose() && os.Getenv("EIDER_TEST_LOG") != "" {
			o.Log = slog.New(slog.NewTextHandler(os.Stderr,
				&slog.HandlerOptions{Level: slog.LevelDebug})).With(slog.String("test", tb.Name()))
		}
	}
}

func setDefault[T comparable](v *T, d T) {
	var zero T
	if *v == zero {
		*v = d
	}
}

// Config returns the configuration of n nodes "0", "1" ... with free ports on loopback.
func Config(tb testing.TB, n int) *config.Config {
	tb.Helper()
	free, err := ports.Free(n)
	if err != nil {
		tb.Fatal(err)
	}
	return configAt(n, func(i int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(free[i])) })
}

func configAt(n int, raftLoc func(i int) string) *config.Config {
	c := config.Default()
	c.Nodes = nil
	for i := range n {
		id := strconv.Itoa(i)
		c.Nodes = append(c.Nodes, config.Node{
			ID:       id,
			RaftLoc:  raftLoc(i),
			QueryLoc: []string{"127.0.0.1:0"},
			DataDir:  filepath.Join("eider-data", id),
			LogStore: os.Getenv(LogStoreEnv),
			Voter:    true,
		})
	}
	return c
}

// Dir returns the data directory of node i.
func (c *Cluster) Dir(i int) string { return filepath.Join(c.dir, strconv.Itoa(i)) }

// Node returns node i, or nil while it is stopped.
func (c *Cluster) Node(i int) *consensus.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[i]
}

// Machine returns the state machine of node i.
func (c *Cluster) Machine(i int) Machine {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.machines[i]
}

// Ledger returns the state machine of node i, which must be a Ledger.
func (c *Cluster) Ledger(i int) *Ledger { return c.Machine(i).StateMachine.(*Ledger) }

// Restart starts node i, which must be stopped.
func (c *Cluster) Restart(i int) {
	c.tb.Helper()
	if err := c.TryRestart(i, nil); err != nil {
		c.tb.Fatalf("start node %d: %v", i, err)
	}
}

// TryRestart is like Restart, but returns errors. change may modify the node's copy of the
// configuration.
func (c *Cluster) TryRestart(i int, change func(*config.Config)) error {
	own := *c.Config
	own.Nodes = slices.Clone(own.Nodes)
	self := &own.Nodes[i] // change may rename the node, or replace the list
	if change != nil {
		change(&own)
	}

	if err := os.MkdirAll(c.Dir(i), 0o700); err != nil {
		return err
	}
	m, err := c.options.Factory(c.Dir(i))
	if err != nil {
		return err
	}

	o := consensus.Options{
		ID: self.ID, Config: &own, StateMachine: m.StateMachine, Snapshots: m.Snapshots, Dir: c.Dir(i),
		Log: c.options.Log, Tuning: c.options.Tuning,
	}
	c.Connect(i, &o)
	if own.TLS() {
		if o.Keys, err = c.openKeys(&own, self); err != nil {
			if m.Close != nil {
				err = errors.Join(err, m.Close())
			}
			return err
		}
	}
	if c.options.Report != nil {
		o.Report = c.options.Report(i)
	}
	o.AgreedTime = c.options.AgreedTime
	if c.options.Adjust != nil {
		c.options.Adjust(i, &o)
	}

	n, err := consensus.Open(context.Background(), o)
	if err != nil {
		if m.Close != nil {
			err = errors.Join(err, m.Close())
		}
		if o.Keys != nil {
			o.Keys.Close()
		}
		return err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[i] = n
	c.machines[i] = m
	c.keepers[i] = o.Keys
	return nil
}

// Kill stops node i like a crash, without transferring leadership or writing a checkpoint.
func (c *Cluster) Kill(i int) {
	c.tb.Helper()
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	c.shutDown(canceled, i)
}

// Stop shuts node i down.
func (c *Cluster) Stop(i int) {
	c.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	c.shutDown(ctx, i)
}

func (c *Cluster) shutDown(ctx context.Context, i int) {
	c.tb.Helper()
	c.mu.Lock()
	n := c.nodes[i]
	m := c.machines[i]
	keys := c.keepers[i]
	c.nodes[i] = nil
	c.mu.Unlock()
	if n == nil {
		return
	}
	if err := n.Shutdown(ctx); err != nil {
		c.tb.Errorf("shut down node %d: %v", i, err)
	}
	if keys != nil {
		keys.Close()
	}
	if m.Close != nil {
		if err := m.Close(); err != nil {
			c.tb.Errorf("close the state machine of node %d: %v", i, err)
		}
	}
}

// Wipe deletes the data of node i, which must be stopped.
func (c *Cluster) Wipe(i int) {
	c.tb.Helper()
	if c.Node(i) != nil {
		c.tb.Fatalf("node %d is running", i)
	}
	if err := os.RemoveAll(c.Dir(i)); err != nil {
		c.tb.Fatal(err)
	}
}

// WaitLeader waits until all running nodes agree on a running leader, and returns its index.
func (c *Cluster) WaitLeader() int {
	c.tb.Helper()
	leader := -1
	c.Until("all nodes agree on a leader", func() error {
		leader = -1
		for i, n := range c.running() {
			if n.IsLeader() {
				leader = i
			}
		}
		if leader < 0 {
			return fmt.Errorf("there is no leader")
		}
		for i, n := range c.running() {
			if s := n.Status(); s.Leader != c.Config.Nodes[leader].ID {
				return fmt.Errorf("node %d is %s (%s), and its leader is %q", i, s.State, s.Reason, s.Leader)
			}
		}
		return nil
	})
	return leader
}

// Lead makes node i the leader, even if another one is elected in the meantime.
func (c *Cluster) Lead(i int) {
	c.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	c.Until(fmt.Sprintf("node %d is the leader", i), func() error {
		if c.Node(i).IsLeader() {
			return nil
		}
		return errors.Join(errors.New("not yet"), c.Node(i).TransferLeadership(ctx, c.Config.Nodes[i].ID))
	})
}

func (c *Cluster) running() map[int]*consensus.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := map[int]*consensus.Node{}
	for i, n := range c.nodes {
		if n != nil {
			out[i] = n
		}
	}
	return out
}

// Until waits until check returns nil. It fails the test after Patience.
func (c *Cluster) Until(condition string, check func() error) {
	c.tb.Helper()
	deadline := time.NewTimer(Patience)
	defer deadline.Stop()
	for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) { // each check takes time from the nodes
		err := check()
		if err == nil {
			return
		}
		select {
		case <-time.After(pause):
		case <-deadline.C:
			c.tb.Fatalf("timeout after %v while waiting until %s: %v", Patience, condition, err)
		}
	}
}

// WaitVoters waits until there are n voters and all running nodes know this. If only a new voter
// knew about its vote and the leader failed, there would be no quorum, since other nodes would
// reject its requests for votes.
func (c *Cluster) WaitVoters(n int) {
	c.tb.Helper()
	c.Until(fmt.Sprintf("there are %d voters", n), func() error {
		voters := 0
		for _, node := range c.running() {
			s := node.Status()
			if s.Voter {
				voters++
			}
			if s.Voters != n {
				return fmt.Errorf("node %s knows %d voters", s.ID, s.Voters)
			}
		}
		if voters != n {
			return fmt.Errorf("there are %d", voters)
		}
		return nil
	})
}

// WaitDurable waits until the checkpoint of node i includes everything it has applied. Stop also
// writes a checkpoint, but not if this takes long. With Tuning.SnapshotEntries 1, each node writes
// one after every change.
func (c *Cluster) WaitDurable(i int) {
	c.tb.Helper()
	c.Until(fmt.Sprintf("the checkpoint of node %d is complete", i), func() error {
		if s := c.Node(i).Status(); s.Durable < s.Applied {
			return fmt.Errorf("it is at index %d of %d", s.Durable, s.Applied)
		}
		return nil
	})
}

// WaitEqual waits until all running nodes have applied the same index. It fails the test if their
// content differs.
func (c *Cluster) WaitEqual() {
	c.tb.Helper()
	c.Until("all nodes have the same state", func() error {
		var first uint64
		var digest [32]byte
		seen := false
		for i := range c.running() {
			m := c.Machine(i)
			index := m.StateMachine.Applied()
			d := m.Digest()
			if !seen {
				first = index
				digest = d
				seen = true
			}
			if index != first {
				return fmt.Errorf("node %d is at index %d, another at %d", i, index, first)
			}
			if d != digest {
				return fmt.Errorf("node %d differs at index %d: %x, %x", i, index, d[:4], digest[:4])
			}
		}
		return nil
	})
}

func (c *Cluster) cleanUp() {
	if !c.tb.Failed() {
		c.Heal()
		if len(c.running()) > len(c.Config.Nodes)/2 {
			c.WaitLeader()
			c.WaitEqual()
		}
	}
	for i := range c.nodes {
		c.Kill(i)
	}
}

// Partition interrupts the connections between nodes of different groups in both directions. A node
// without a group is isolated.
func (c *Cluster) Partition(groups ...[]int) {
	group := func(i int) int {
		return slices.IndexFunc(groups, func(g []int) bool { return slices.Contains(g, i) })
	}
	for from := range c.nodes {
		for to := range c.nodes {
			if from != to && (group(from) != group(to) || group(from) < 0) {
				c.Cut(from, to)
			}
		}
	}
}

// Cut closes the connections from one node to another and prevents new ones. It does not affect the
// opposite direction.
func (c *Cluster) Cut(from, to int) {
	c.mu.Lock()
	l := link{from, to}
	c.cut[l] = true
	conns := c.conns[l]
	delete(c.conns, l)
	c.mu.Unlock()
	for conn := range conns {
		conn.Close()
	}
}

// Heal restores all links.
func (c *Cluster) Heal() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.cut)
	for l := range c.maxWrite {
		c.held[l] = true
	}
	clear(c.maxWrite)
	for l := range c.held {
		for conn := range c.conns[l] {
			conn.release()
		}
	}
	clear(c.held)
}

// dialer returns a dial function for node i whose connections can be interrupted.
func (c *Cluster) dialer(i int) func(network, address string, timeout time.Duration) (net.Conn, error) {
	return func(_, address string, timeout time.Duration) (net.Conn, error) {
		conn, err := c.dial(i, address, timeout)
		if err != nil {
			return nil, err
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		l := link{i, slices.IndexFunc(c.Config.Nodes, func(n config.Node) bool { return n.RaftLoc == address })}
		if c.cut[l] {
			conn.Close()
			return nil, fmt.Errorf("link %d to %d is cut", l.from, l.to)
		}
		if c.conns[l] == nil {
			c.conns[l] = map[*heldConn]struct{}{}
		}
		tracked := &heldConn{Conn: conn, held: c.held[l], maxWrite: func() int {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.maxWrite[l]
		}}
		c.conns[l][tracked] = struct{}{}
		return tracked, nil
	}
}

// Checkpoint returns the latest snapshot of node i, which must be stopped.
func (c *Cluster) Checkpoint(i int) (checkpoint datadir.Checkpoint) {
	c.tb.Helper()
	m, err := c.options.Factory(c.Dir(i))
	if err != nil {
		c.tb.Fatal(err)
	}
	list, err := m.Snapshots.List()
	if err != nil {
		c.tb.Fatal(err)
	}
	if len(list) > 0 {
		checkpoint = datadir.Checkpoint{
			Index:         list[0].Index,
			Applied:       m.StateMachine.Applied(),
			Term:          list[0].Term,
			Configuration: raft.EncodeConfiguration(list[0].Configuration),
		}
	}
	if m.Close != nil {
		if err := m.Close(); err != nil {
			c.tb.Fatal(err)
		}
	}
	return checkpoint
}
