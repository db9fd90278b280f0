package failover

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/store/util/scheduling"
)

// Only the leader transfers secondary zones and resolves ALIAS targets. If its host has lost its
// uplink, but reaches the other nodes, Raft sees no reason for an election. So a leader whose tasks
// keep failing compares itself with the other voters, in two rounds:
//  1. All of them probe the failing tasks. If the primary is dead, none does better, and that is all.
//  2. Those that did better probe them again, together with tasks that work at the leader. The second
//     probe excludes a primary that has just returned, and the other tasks a voter that is no better.
//
// Each node remembers the last hand-over, and reports it with its probes, so that the next leader
// observes the pause, too.

const (
	// handOverPause is the minimum time between two hand-overs in the cluster.
	handOverPause = time.Hour
	// failureCheckInterval is the interval at which the leader counts its failing tasks.
	failureCheckInterval = 2 * time.Second
	// firstComparisonDelay is the time for which tasks must fail before a comparison. It doubles after
	// each comparison, up to maxComparisonDelay, and starts over if more tasks fail.
	firstComparisonDelay = 10 * time.Second
	maxComparisonDelay   = 5 * time.Minute
	// probeTimeout lets a lookup reach the second resolver if the first one is silent.
	probeTimeout = 7 * time.Second
	// callTimeout limits a request to a node, apart from its probes.
	callTimeout = 2 * time.Second
	// transferTimeout limits the transfer of the leadership.
	transferTimeout = 5 * time.Second

	// maxSample is the number of failing tasks in a comparison, and that of working ones.
	maxSample = 16
	// maxSamplePerSource respects the quotas of primaries. With one task, a zone that its primary has
	// dropped could hide the others.
	maxSamplePerSource = 2
)

// TaskKind is the kind of a Task. Its values are sent to other nodes.
type TaskKind string

// The kinds of tasks.
const (
	Transfer TaskKind = "transfer" // of the secondary zone with this name
	Lookup   TaskKind = "lookup"   // of the ALIAS target with this name
)

// Task is work of the leader that needs a server outside the cluster.
type Task struct {
	Kind TaskKind `json:"kind"`
	Name string   `json:"name"` // in presentation format

	Source    string `json:"-"` // equal for tasks that need the same servers
	IsFailing bool   `json:"-"` // its last attempt at the leader has failed

	weight float64 // the number of tasks that it represents in a sample
}

// HandOver transfers the leadership to a voter at which fewer tasks fail. Its functions are called
// concurrently. It must not be copied.
type HandOver struct {
	ID  string // of this node
	Log *slog.Logger

	CountFailing func() int // is cheaper than Tasks
	Tasks        func() []Task
	Probe        func(context.Context, Task) bool // tries a task from this host, and changes nothing

	Members    func() []string
	CanLead    func() bool // reports whether this node is a working full voter that can sign
	IsRekeying func() bool
	// Request passes a request to HandleRequest of a member.
	Request func(ctx context.Context, id string, request []byte) ([]byte, error)
	// TransferTo returns nil if this node is no longer the leader.
	TransferTo func(ctx context.Context, id string) error

	Jobs *scheduling.Jobs

	last atomic.Pointer[time.Time] // the last hand-over that this node knows of
}

// probeRequest asks a node to probe tasks, or announces a hand-over.
type probeRequest struct {
	Tasks         []Task `json:"tasks,omitempty"`
	HasHandedOver bool   `json:"handed_over,omitempty"`
}

type probeResponse struct {
	IsPaused  bool   `json:"paused,omitempty"`    // there was a hand-over within handOverPause
	Succeeded []bool `json:"succeeded,omitempty"` // for each task; empty if the node cannot lead
}

// HandleRequest answers a request of the leader.
func (h *HandOver) HandleRequest(encoded []byte) ([]byte, error) {
	var request probeRequest
	if err := json.Unmarshal(encoded, &request); err != nil {
		return nil, fmt.Errorf("invalid request for probes: %w", err)
	}
	if len(request.Tasks) > 2*maxSample {
		return nil, fmt.Errorf("invalid request for probes: %d tasks; the limit is %d", len(request.Tasks), 2*maxSample)
	}
	if request.HasHandedOver {
		h.last.Store(new(time.Now()))
	}

	response := probeResponse{IsPaused: h.isPaused()}
	if !response.IsPaused && h.CanLead() {
		response.Succeeded = h.probeAll(context.Background(), request.Tasks)
	}
	return json.Marshal(response)
}

func (h *HandOver) isPaused() bool {
	last := h.last.Load()
	return last != nil && time.Since(*last) < handOverPause
}

func (h *HandOver) probeAll(ctx context.Context, tasks []Task) []bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	succeeded := make([]bool, len(tasks))
	var probes sync.WaitGroup
	for i, task := range tasks {
		probes.Go(func() { succeeded[i] = h.Probe(ctx, task) })
	}
	probes.Wait()
	return succeeded
}

// Lead runs for one term of the leader. ctx lasts until the node stops: a hand-over ends the term
// before it is complete.
func (h *HandOver) Lead(ctx, term context.Context) {
	job := h.Jobs.Add("comparing transfers and lookups with other voters") // works on the leader
	defer job.End()

	var schedule comparisonSchedule
	for now := range scheduling.Ticks(term, failureCheckInterval) {
		job.Step()
		if !schedule.advanceIfDue(now, h.CountFailing()) {
			continue
		}
		if successor := h.findSuccessor(term); successor != "" && term.Err() == nil {
			h.handOverTo(ctx, successor)
		}
	}
}

// comparisonSchedule spaces the comparisons, since a zone whose primary is gone can fail for years.
type comparisonSchedule struct {
	failing int // the number of failing tasks at the last call
	delay   time.Duration
	next    time.Time
}

// advanceIfDue reports whether a comparison is due, and if so, schedules the next one.
func (s *comparisonSchedule) advanceIfDue(now time.Time, failing int) bool {
	before := s.failing
	s.failing = failing
	if failing > before {
		s.delay = firstComparisonDelay
		if soon := now.Add(s.delay); before == 0 || soon.Before(s.next) {
			s.next = soon
		}
	}
	if failing == 0 || now.Before(s.next) {
		return false
	}

	s.delay = min(2*s.delay, maxComparisonDelay)
	s.next = now.Add(s.delay)
	return true
}

// findSuccessor returns the voter to hand over to, or "".
func (h *HandOver) findSuccessor(ctx context.Context) string {
	if h.isPaused() || h.IsRekeying() {
		return ""
	}

	tasks := h.Tasks()
	failing := sampleTasks(tasks, true)
	candidates := h.compare(ctx, h.otherMembers(), failing)
	candidates = h.compare(ctx, candidates, append(failing, sampleTasks(tasks, false)...))

	// A rekey may have started during the probes.
	if len(candidates) == 0 || h.IsRekeying() {
		return ""
	}
	return candidates[0]
}

func (h *HandOver) otherMembers() []string {
	return slices.DeleteFunc(h.Members(), func(id string) bool { return id == h.ID })
}

// compare lets this node and the candidates probe tasks. It returns the candidates that do better,
// the best one first. It returns none if any node knows of a recent hand-over.
func (h *HandOver) compare(ctx context.Context, candidates []string, tasks []Task) (better []string) {
	if len(candidates) == 0 || len(tasks) == 0 {
		return nil
	}

	var own []bool
	var probing sync.WaitGroup
	probing.Go(func() { own = h.probeAll(ctx, tasks) })
	responses := h.askAll(ctx, candidates, probeRequest{Tasks: tasks}, probeTimeout+callTimeout)
	probing.Wait()

	gains := map[string]float64{}
	for i, response := range responses {
		if response.IsPaused {
			return nil
		}
		if gain := gainOver(tasks, own, response.Succeeded); gain > 0 {
			gains[candidates[i]] = gain
		}
	}

	better = slices.Sorted(maps.Keys(gains))
	slices.SortStableFunc(better, func(a, b string) int { return cmp.Compare(gains[b], gains[a]) })
	return better
}

// gainOver estimates how many more tasks succeed at another node than at the leader. It returns 0
// unless they include one that keeps failing at the leader.
func gainOver(tasks []Task, own, other []bool) (gain float64) {
	if len(other) != len(tasks) {
		return 0
	}

	repairsTask := false
	for i, task := range tasks {
		switch {
		case other[i] && !own[i]:
			gain += task.weight
			repairsTask = repairsTask || task.IsFailing
		case own[i] && !other[i]:
			gain -= task.weight
		}
	}

	// Weights are fractions, so a tie may leave a rounding error.
	if !repairsTask || gain < 0.5 {
		return 0
	}
	return gain
}

// askAll sends a request to members concurrently. Those that fail get the zero response.
func (h *HandOver) askAll(ctx context.Context, ids []string, request probeRequest, timeout time.Duration) []probeResponse {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	encoded, _ := json.Marshal(request) // cannot fail for this type
	responses := make([]probeResponse, len(ids))
	var calls sync.WaitGroup
	for i, id := range ids {
		calls.Go(func() {
			var response probeResponse
			if b, err := h.Request(ctx, id, encoded); err == nil && json.Unmarshal(b, &response) == nil {
				responses[i] = response
			}
		})
	}
	calls.Wait()
	return responses
}

// handOverTo transfers the leadership, and starts the pause at all nodes. A failed transfer starts
// none, since zones might expire in the meantime.
func (h *HandOver) handOverTo(ctx context.Context, successor string) {
	h.Log.Warn("transfers or ALIAS lookups fail only at some nodes; handing over the leadership", slog.String("to", successor))

	limited, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	if err := h.TransferTo(limited, successor); err != nil {
		h.Log.Warn("failed to transfer leadership", slog.Any("err", err))
		return
	}

	h.last.Store(new(time.Now()))
	h.askAll(ctx, h.otherMembers(), probeRequest{HasHandedOver: true}, callTimeout)
}

// sampleTasks returns up to maxSample random tasks among the failing or the working ones, from as
// many sources as possible. Their weights add up to the number of all such tasks.
func sampleTasks(tasks []Task, isFailing bool) (sample []Task) {
	bySource := map[string][]Task{}
	total := 0
	for _, task := range tasks {
		if task.IsFailing == isFailing {
			bySource[task.Source] = append(bySource[task.Source], task)
			total++
		}
	}

	groups := shuffled(slices.Collect(maps.Values(bySource)))
	groups = groups[:min(len(groups), maxSample)]
	represented := 0
	for _, group := range groups {
		represented += len(group)
	}

	for _, group := range groups {
		count := min(len(group), maxSamplePerSource, maxSample/len(groups))
		for _, task := range shuffled(group)[:count] {
			task.weight = float64(len(group)) / float64(count) * float64(total) / float64(represented)
			sample = append(sample, task)
		}
	}
	return sample
}

// shuffled shuffles a list in place, and returns it.
func shuffled[T any](list []T) []T {
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}
