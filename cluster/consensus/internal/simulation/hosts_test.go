package simulation

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/checkpoint"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/store"
)

const (
	hostCount = 7
	storeFile = "store.db"
	// contacts is the number of hosts that new nodes join through. They stay full voters.
	contacts = 2
)

// host is the configuration of a node, and the state that the operator intends.
type host struct {
	listed   int // number of nodes in its configuration; 0: only itself, with "join"
	expect   int
	logStore string
	trailing int // limits.trailing_entries

	isUsed, isMember, isVoter, isStopped bool

	// These last until the cluster has settled. See evictions_test.go.
	mayNeedAdmission bool // it has started without a log or store, while its strays kept running
	isEvicted        bool // a stray has received its ID
}

// found starts the cluster in one of the three ways of the manual.
func (s *simulation) found() {
	size := pick(s.random, 3, 3, 4, 5)
	way := pick(s.random, "list", "expect", "growth")
	if *onlyFound {
		way = "list"
	}
	hasTLS := s.random.IntN(4) == 0
	s.history.add("found a cluster of %d nodes by %s; TLS: %v", size, way, hasTLS)

	s.cluster = clustertest.Start(s.t, clustertest.Options{
		Nodes: hostCount, Late: hostCount, Network: s.network, Factory: s.openMachine, TLS: hasTLS, Timeouts: config.Default().Timeouts,
		Tuning: consensus.Tuning{
			SnapshotEntries: pick[uint64](s.random, 8, 64, 512), SnapshotBytes: 256 << 10, HeldBytes: 64 << 10, CacheBytes: 4 << 10,
			Poll: consensus.DefaultPoll, Stable: consensus.DefaultStable, Gather: consensus.DefaultGather,
		},
	})

	s.cluster.Config.Timeouts.Commit *= pick[time.Duration](s.random, 1, 5, 5) // empty appends take much of the CPU time
	s.cluster.Config.Limits.VerifyEvery = verifyEvery
	s.clients = newClients(s.t, s.cluster)
	for i := range s.hosts {
		h := &s.hosts[i]
		node := &s.cluster.Config.Nodes[i]
		h.logStore = pick(s.random, config.LogWAL, config.LogBolt)
		h.trailing = pick(s.random, 16, 64, 4096)
		mustVote := i < 3 || (size == 5 && i < 5)
		node.Voter = mustVote || s.random.IntN(2) == 0
		node.Witness = node.Voter && i >= contacts && s.random.IntN(4) == 0
		if s.random.IntN(3) > 0 {
			node.RaftDir = s.cluster.Dir(i) + "-log"
		}

		s.history.add("host %d: voter=%v witness=%v log=%s trailing=%d volumes=%d",
			i, node.Voter, node.Witness, h.logStore, h.trailing, len(s.volumes(i)))
	}

	founders := size
	if way == "growth" {
		founders = 1
	}

	for i := range founders {
		if way == "expect" {
			s.hosts[i].expect = founders
		} else {
			s.hosts[i].listed = founders
		}
	}

	order := s.random.Perm(founders)
	if way == "list" && s.random.IntN(3) > 0 {
		s.foundWithMajority(order)
	} else {
		for _, i := range order {
			s.install(i)
			time.Sleep(pick(s.random, 0, 100*time.Millisecond, 2*time.Second))
		}
	}

	s.settle()
	for range size - founders {
		s.addMember()
	}
	s.settle()
}

// install starts the node of an unused host.
func (s *simulation) install(i int) {
	h := &s.hosts[i]
	h.isUsed = true
	h.isMember = true
	h.isVoter = s.cluster.Config.Nodes[i].Voter
	s.start(i)
}

func (s *simulation) start(i int) {
	err := s.tryStart(i)
	if err != nil {
		require.ErrorIs(s.t, err, consensus.ErrRemoved, "start node %d", i)
		require.False(s.t, s.hosts[i].isMember, "start node %d", i)
	}
}

func (s *simulation) tryStart(i int) error {
	s.hosts[i].isStopped = false
	return s.cluster.TryRestart(i, func(c *config.Config) {
		s.configure(i, c)
		s.discardStoreIfAsked(i)
	})
}

// configure reduces the configuration of all hosts to that of host i.
func (s *simulation) configure(i int, c *config.Config) {
	h := &s.hosts[i]
	c.Nodes[i].LogStore = h.logStore
	c.Limits.TrailingEntries = h.trailing
	c.Expect = h.expect
	if h.listed > 0 {
		c.Nodes = c.Nodes[:h.listed]
		return
	}
	for _, peer := range c.Nodes[:max(contacts, h.expect)] {
		c.Join = append(c.Join, peer.RaftLoc)
	}
	c.Nodes = c.Nodes[i : i+1]
}

// discardStoreIfAsked does what the program does before it opens the store.
func (s *simulation) discardStoreIfAsked(i int) {
	dir := s.cluster.Dir(i)
	id, _ := datadir.ReadIdentity(filepath.Join(dir, datadir.IdentityFile)) // the start judges it
	if _, err := os.Stat(filepath.Join(dir, storeFile)); err == nil && id.DiscardReason != "" {
		_, err = datadir.QuarantineLeftBehind(dir, storeFile, errors.New(id.DiscardReason), slog.New(slog.DiscardHandler))
		s.must(err)
	}
}

// hostsWith returns the numbers of the hosts that match.
func (s *simulation) hostsWith(match func(host) bool) (list []int) {
	for i, h := range s.hosts {
		if match(h) {
			list = append(list, i)
		}
	}
	return list
}

func (s *simulation) members() []int { return s.hostsWith(func(h host) bool { return h.isMember }) }

func (s *simulation) voters() int {
	return len(s.hostsWith(func(h host) bool { return h.isMember && h.isVoter }))
}

func nodeID(i int) string { return strconv.Itoa(i) }

// verifyEvery is the interval at which nodes verify their files and compare their data.
const verifyEvery = time.Minute

// machine is the state machine of a real node.
type machine struct {
	*checkpoint.FSM
	store       *store.Store
	beforeApply func(applied uint64, entries []*raft.Log) // may be nil
}

func (m machine) ApplyBatch(logs []*raft.Log) []any {
	if m.beforeApply != nil {
		m.beforeApply(m.Applied(), logs)
	}
	return m.FSM.ApplyBatch(logs)
}

// openMachine opens the state machine of a host, and checks each state that its node would serve.
func (s *simulation) openMachine(dir string) (clustertest.Machine, error) {
	i, _ := strconv.Atoi(filepath.Base(dir))
	return openMachine(dir, func(applied uint64, entries []*raft.Log) {
		s.vacancies.record(entries)
		n := s.cluster.Node(i)
		if n != nil && isClosed(n.CaughtUp()) {
			assert.GreaterOrEqual(s.t, applied, s.minServed[i].Load(), "node %d serves an older state than before it lost its data", i)
		}
	})
}

func openMachine(dir string, beforeApply func(applied uint64, entries []*raft.Log)) (clustertest.Machine, error) {
	st, err := store.Open(filepath.Join(dir, storeFile), store.Options{NoSync: true})
	if err != nil {
		return clustertest.Machine{}, err
	}
	if err := st.Load(context.Background()); err != nil {
		return clustertest.Machine{}, errors.Join(err, st.Close())
	}
	fsm, err := checkpoint.New(st, checkpoint.Options{Dir: dir, CheckpointChanges: 500, VerifyEvery: verifyEvery})
	if err != nil {
		return clustertest.Machine{}, errors.Join(err, st.Close())
	}

	return clustertest.Machine{
		StateMachine: machine{FSM: fsm, store: st, beforeApply: beforeApply},
		Snapshots:    fsm.Snapshots(),
		Digest: func() [32]byte {
			v := st.View()
			defer v.Close()
			return v.Digest()
		},
		Close: func() error { return errors.Join(fsm.Close(), st.Close()) },
	}, nil
}
