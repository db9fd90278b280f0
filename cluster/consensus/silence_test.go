package consensus_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The cluster of these schedules has two hosts, a witness, and two non-voters.
const (
	scheduleNodes   = 5
	scheduleVoters  = 3
	scheduleWitness = 2

	sampleInterval = 250 * time.Millisecond
	// portCheckTime is the longest time that the nodes need to notice an unreachable port: a pause and three queries.
	portCheckTime = 5 * time.Second
)

// silenceSchedule injects faults, and observes which nodes answer.
type silenceSchedule struct {
	*testing.T
	cluster *clustertest.Cluster

	isDown        [scheduleNodes]bool
	isDiskFull    [scheduleNodes]atomic.Bool
	portBlockedAt [scheduleNodes]time.Time // zero: resolvers reach the node
	isSilent      [scheduleNodes]bool

	answeredAt time.Time // the last time at which a reachable node answered, or none could
	silences   int       // the number of times that any node fell silent
	steps      []string
}

// connectDisk lets the log of a node fail while its disk is full.
func (s *silenceSchedule) connectDisk(node int, o *consensus.Options) {
	o.Tuning.WriteError = func() error {
		if s.isDiskFull[node].Load() {
			return syscall.ENOSPC
		}
		return nil
	}
}

// stick withholds the next large change from a node. A full disk also stops its Raft, and a wrong MTU does not.
func (s *silenceSchedule) stick(node int, byFullDisk bool) {
	if byFullDisk {
		s.steps = append(s.steps, fmt.Sprint("the disk of node ", node, " is full"))
		s.isDiskFull[node].Store(true)
		return
	}

	s.steps = append(s.steps, fmt.Sprint("node ", node, " gets no large messages"))
	for from := range scheduleNodes {
		s.cluster.LoseLargeMessages(from, node, packetSize)
	}
}

func (s *silenceSchedule) kill(node int) {
	s.steps = append(s.steps, fmt.Sprint("node ", node, " is killed"))
	if !s.isDown[node] {
		s.isDown[node] = true
		s.cluster.Kill(node)
	}
}

// reboot kills a node, and starts it again after some time.
func (s *silenceSchedule) reboot(node int, downtime time.Duration) {
	s.kill(node)
	s.observe(downtime)

	s.steps = append(s.steps, fmt.Sprint("node ", node, " starts after ", downtime))
	s.start(node)
	s.isDown[node] = false
	s.isSilent[node] = false
}

func (s *silenceSchedule) start(node int) {
	require.NoError(s, s.cluster.TryRestart(node, func(own *config.Config) {
		own.Nodes[scheduleWitness].Witness = true
		own.Nodes[scheduleWitness].QueryLoc = []string{}
	}))
}

func (s *silenceSchedule) blockPort(node int) {
	s.steps = append(s.steps, fmt.Sprint("the port of node ", node, " is blocked"))
	if s.portBlockedAt[node].IsZero() {
		s.portBlockedAt[node] = time.Now()
	}
}

// observe lets some time pass without a further fault. No node may fall silent twice in it.
func (s *silenceSchedule) observe(duration time.Duration) {
	var silences [scheduleNodes]int
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(sampleInterval) {
		for i := range scheduleNodes {
			if s.isDown[i] {
				continue
			}

			node := s.cluster.Node(i)
			node.SetFailedPorts(s.failedPorts())
			wasSilent := s.isSilent[i]
			s.isSilent[i] = node.MaySilence()
			if s.isSilent[i] && !wasSilent {
				s.silences++
				silences[i]++
				require.Equal(s, 1, silences[i], "node %d flaps after %q", i, s.steps)
			}
		}
		s.requireAnswers()
	}
}

func (s *silenceSchedule) failedPorts() (ids []string) {
	for i, since := range s.portBlockedAt {
		if !since.IsZero() && time.Since(since) >= portCheckTime {
			ids = append(ids, strconv.Itoa(i))
		}
	}
	return ids
}

// requireAnswers fails the test if all reachable nodes have been silent for too long.
func (s *silenceSchedule) requireAnswers() {
	var silent []bool
	for i := range scheduleNodes {
		if i != scheduleWitness && !s.isDown[i] && s.portBlockedAt[i].IsZero() {
			silent = append(silent, s.isSilent[i])
		}
	}
	if len(silent) == 0 || slices.Contains(silent, false) {
		s.answeredAt = time.Now()
	}

	isBlockedRecently := func(since time.Time) bool { return time.Since(since) <= 10*time.Second }
	if !slices.ContainsFunc(s.portBlockedAt[:], isBlockedRecently) {
		require.LessOrEqual(s, time.Since(s.answeredAt), 5*time.Second, "all reachable nodes are silent after %q", s.steps)
	}
}

func TestNoScheduleSilencesAllReachableNodes(t *testing.T) {
	for seed := range uint64(6) {
		seed = testenv.Seed(seed)
		runInVirtualTime(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			s := &silenceSchedule{T: t}
			c := startCluster(t, clustertest.Options{
				Nodes: scheduleNodes, Voters: scheduleVoters, Tuning: consensus.Tuning{Poll: consensus.DefaultPoll}, Adjust: s.connectDisk,
			})
			s.cluster = c
			c.WaitLeader()
			c.Stop(scheduleWitness)
			s.start(scheduleWitness)
			c.Lead(0)
			c.WaitEqual()

			s.observe(progress.GapLimit) // for the connections of small calls, whose handshakes are large
			s.stick(1, random.IntN(2) == 0)
			for nonVoter := scheduleVoters; nonVoter < scheduleNodes; nonVoter++ {
				if random.IntN(2) == 0 {
					s.stick(nonVoter, random.IntN(2) == 0)
				}
			}
			_, err := c.Node(0).Propose(t.Context(), largeChange())
			require.NoError(t, err)
			s.observe(progress.GapLimit + 5*time.Second)
			require.Positive(t, s.silences, "the schedule has silenced no node")

			for _, node := range random.Perm(scheduleNodes)[:2] {
				s.reboot(node, time.Duration(1+random.IntN(20))*time.Second)
				s.observe(progress.GapLimit + 5*time.Second)
			}

			// One node after the other is lost, until none is left.
			for _, node := range random.Perm(scheduleNodes) {
				if random.IntN(2) == 0 {
					s.kill(node)
				} else {
					s.blockPort(node)
				}
				s.observe(15 * time.Second)
			}

			for node := range scheduleNodes { // the remaining ones cannot agree on their data
				s.kill(node)
			}
		})
	}
}
