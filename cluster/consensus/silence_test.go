package consensus_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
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
	portBlockedAt [scheduleNodes]time.Time // zero: resolvers reach the node
	isSilent      [scheduleNodes]bool

	answeredAt time.Time // the last time at which a reachable node answered, or none could
	silences   int       // the number of times that any node fell silent
	steps      []string
}

// stick withholds a change from a node, as a full disk or a wrong MTU does.
func (s *silenceSchedule) stick(node int) {
	s.steps = append(s.steps, fmt.Sprint("node ", node, " is stuck"))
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
			tuning := consensus.Tuning{Poll: consensus.DefaultPoll}
			c := startCluster(t, clustertest.Options{Nodes: scheduleNodes, Voters: scheduleVoters, Tuning: tuning})
			c.WaitLeader()
			c.Stop(scheduleWitness)
			require.NoError(t, c.TryRestart(scheduleWitness, func(own *config.Config) {
				own.Nodes[scheduleWitness].Witness = true
				own.Nodes[scheduleWitness].QueryLoc = []string{}
			}))
			c.Lead(0)
			c.WaitEqual()

			s := &silenceSchedule{T: t, cluster: c}
			s.observe(progress.GapLimit) // for the connections of small calls, whose handshakes are large
			s.stick(1)
			for nonVoter := scheduleVoters; nonVoter < scheduleNodes; nonVoter++ {
				if random.IntN(2) == 0 {
					s.stick(nonVoter)
				}
			}
			_, err := c.Node(0).Propose(t.Context(), largeChange())
			require.NoError(t, err)
			s.observe(progress.GapLimit + 5*time.Second)
			require.Positive(t, s.silences, "the schedule has silenced no node")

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
