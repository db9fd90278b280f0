package simulation

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/virtualtime"
	"github.com/eider-dns/eider/store/storetest"
)

var (
	firstSeed = flag.Uint64("seed", 1, "first seed")
	seeds     = flag.Uint64("seeds", 8, "number of seeds; 1 with -short")
	onlyLag   = flag.Bool("lagging", false, "only keep a voter behind, and omit the other steps")
	onlyFound = flag.Bool("founding", false, "only found a cluster from a list of nodes, and omit the other steps")
	duration  = flag.Duration("duration", 0, "real time until which further seeds start")
)

const stepsPerSeed = 25

func TestSimulation(t *testing.T) {
	if testing.Short() {
		*seeds = 1
	}
	storetest.LowerThresholds(t)
	var simulated time.Duration
	start := time.Now()
	seed := *firstSeed
	for ; seed < *firstSeed+*seeds || time.Since(start) < *duration; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			s := &simulation{random: rand.New(rand.NewPCG(seed, 0))}
			s.simulate(t, func() { simulated += s.run() })
		})
	}
	t.Logf("%d seeds simulated %v", seed-*firstSeed, simulated.Round(time.Second))
}

// simulation is the run of one seed. Only the goroutine of the test uses it. Its choices depend on
// hosts and random, but never on what the nodes did, so that the seed fixes the steps.
type simulation struct {
	t       *testing.T
	random  *rand.Rand
	history history
	network *memnet.Network
	cluster *clustertest.Cluster
	clients *clients
	hosts   [hostCount]host

	newAddresses int // number of addresses that newAddress has assigned
	strays       []*stray
	vacancies    vacancies
	// minServed is, for each host, an index that was committed when its node last lost its store.
	minServed [hostCount]atomic.Uint64

	founding string            // random ID of the cluster
	leaders  map[uint64]string // by term

	// isFragile means that a disk was lost or the members changed since the last call of settle. A
	// second such step could leave the fault model, which needs the disks of a majority.
	isFragile  bool
	unfinished *consensus.MemberOp // settle repeats it
}

// simulate runs a scenario in virtual time, and prints its steps if it fails.
func (s *simulation) simulate(t *testing.T, scenario func()) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(s.history.String())
		}
	})

	virtualtime.Run(t, func(t *testing.T) {
		s.t = t
		s.network = memnet.New()
		s.leaders = map[uint64]string{}
		scenario()
	}, s.history.String)
}

// run takes random steps, and returns the simulated time.
func (s *simulation) run() time.Duration {
	start := time.Now()
	s.found()
	defer s.clients.stop()
	allHosts := s.hostsWith(func(host) bool { return true })
	defer s.switchOffStrays(allHosts...)
	if *onlyFound {
		return time.Since(start)
	}

	s.clients.start()
	if *onlyLag {
		s.keepVoterBehind()
		return time.Since(start)
	}

	// Later steps rarely leave five voters, or unused hosts.
	s.readmitTwoWhileOneIsDown()
	if s.random.IntN(2) == 0 {
		s.keepVoterBehind()
	}
	for i := 0; i < stepsPerSeed && !s.t.Failed(); i++ {
		pick(s.random, steps...)(s)
		s.observeAll()
		s.wait(pick(s.random, 0, 50*time.Millisecond, time.Second, 3*time.Second, 15*time.Second))
	}
	s.settle()
	s.clients.stop()
	s.switchOffStrays(allHosts...)
	s.checkGoroutines()
	s.cluster.WaitEqual()
	for _, i := range s.members() {
		s.clients.verify(i)
	}
	if s.random.IntN(3) == 0 {
		s.recoverBehindPartition()
	}
	return time.Since(start)
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// history is the list of steps so far. It is safe for concurrent use.
type history struct {
	mu   sync.Mutex
	text strings.Builder
}

func (h *history) add(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	fmt.Fprintf(&h.text, "\n%s %s", time.Now().UTC().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

func (h *history) String() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return "steps:" + h.text.String()
}
