package failover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// newVoters returns the nodes a, b and c. Each letter of primaries is a zone of that primary.
// unreachable has, by node, the primaries that it cannot reach.
func newVoters(primaries string, unreachable map[string]string) map[string]*HandOver {
	nodes := map[string]*HandOver{}
	for _, id := range []string{"a", "b", "c"} {
		nodes[id] = &HandOver{
			ID: id, Log: slog.New(slog.DiscardHandler),
			Tasks: func() (tasks []Task) {
				for primary := range strings.SplitSeq(primaries, "") {
					tasks = append(tasks, Task{Name: primary, Source: primary, IsFailing: strings.Contains(unreachable[id], primary)})
				}
				return tasks
			},
			Probe:      func(_ context.Context, task Task) bool { return !strings.Contains(unreachable[id], task.Name) },
			Members:    func() []string { return []string{"a", "b", "c"} },
			CanLead:    func() bool { return true },
			IsRekeying: func() bool { return false },
			Request: func(_ context.Context, id string, request []byte) ([]byte, error) {
				return nodes[id].HandleRequest(request)
			},
			TransferTo: func(context.Context, string) error { return nil },
		}
	}
	return nodes
}

func TestLeaderHandsOverOnlyToAVoterThatFailsLess(t *testing.T) {
	type reach = map[string]string
	type voters = map[string]*HandOver
	for _, tt := range []struct {
		rule, primaries string
		unreachable     reach
		prepare         func(voters)
		want            string
	}{
		{rule: "only the leader fails", primaries: "P", unreachable: reach{"a": "P"}, want: "b"},
		{rule: "the best voter", primaries: "PQ", unreachable: reach{"a": "PQ", "b": "Q"}, want: "c"},
		{rule: "a dead primary", primaries: "PQ", unreachable: reach{"a": "P", "b": "P", "c": "P"}},
		{rule: "a dead primary hides no other", primaries: "PPPPQ", unreachable: reach{"a": "PQ", "b": "PQ", "c": "P"}, want: "c"},
		{rule: "the others fail as much", primaries: "PQ", unreachable: reach{"a": "P", "b": "Q", "c": "Q"}},
		{rule: "the others fail for more zones", primaries: "PPPQQQQ", unreachable: reach{"a": "P", "b": "Q", "c": "Q"}},
		{rule: "the others fail for fewer zones", primaries: "PPPPQQQ", unreachable: reach{"a": "P", "b": "Q", "c": "Q"}, want: "b"},
		{
			rule: "a voter that cannot sign", primaries: "P", unreachable: reach{"a": "P"}, want: "c",
			prepare: func(v voters) { v["b"].CanLead = func() bool { return false } },
		},
		{
			rule: "a rekey", primaries: "P", unreachable: reach{"a": "P"},
			prepare: func(v voters) { v["a"].IsRekeying = func() bool { return true } },
		},
		{
			rule: "voters with an earlier release", primaries: "P", unreachable: reach{"a": "P"},
			prepare: func(v voters) {
				v["a"].Request = func(context.Context, string, []byte) ([]byte, error) { return nil, errors.ErrUnsupported }
			},
		},
		{
			rule: "the primary returns during the first probes", primaries: "P", unreachable: reach{"a": "P"},
			prepare: func(v voters) {
				var probes atomic.Int32
				v["a"].Probe = func(context.Context, Task) bool { return probes.Add(1) > 1 }
			},
		},
	} {
		nodes := newVoters(tt.primaries, tt.unreachable)
		if tt.prepare != nil {
			tt.prepare(nodes)
		}
		if got := nodes["a"].findSuccessor(t.Context()); got != tt.want {
			t.Errorf("%s: the successor is %q, want %q", tt.rule, got, tt.want)
		}
	}
}

func TestClusterHandsOverAtMostHourly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unreachable := map[string]string{"a": "P"}
		nodes := newVoters("P", unreachable)
		transfer := nodes["a"].TransferTo
		nodes["a"].TransferTo = func(context.Context, string) error { return errors.ErrUnsupported }
		nodes["a"].handOverTo(t.Context(), "b")
		if nodes["a"].findSuccessor(t.Context()) == "" {
			t.Error("a failed transfer must not start the pause")
		}

		nodes["a"].TransferTo = transfer
		nodes["a"].handOverTo(t.Context(), "b")
		unreachable["a"] = ""
		unreachable["b"] = "P"
		nodes["a"].last.Store(nil) // both restart
		nodes["b"].last.Store(nil)

		time.Sleep(59 * time.Minute)
		if got := nodes["b"].findSuccessor(t.Context()); got != "" {
			t.Errorf("within the hour, the successor is %q, want none", got)
		}
		time.Sleep(time.Minute)
		if got := nodes["b"].findSuccessor(t.Context()); got != "a" {
			t.Errorf("after an hour, the successor is %q, want a", got)
		}
	})
}

func TestComparisonsGetRarerUntilMoreTasksFail(t *testing.T) {
	var schedule comparisonSchedule
	var due []int
	for second := range 1100 {
		failing := 0
		switch {
		case second >= 1000:
			failing = 2
		case second >= 100, second < 9:
			failing = 1
		}
		if schedule.advanceIfDue(time.Unix(int64(second), 0), failing) {
			due = append(due, second)
		}
	}
	if want := []int{110, 130, 170, 250, 410, 710, 1010, 1030, 1070}; !slices.Equal(due, want) {
		t.Errorf("comparisons at the seconds %v, want %v", due, want)
	}
}

func TestSampleIsSmallAndRepresentsAllTasks(t *testing.T) {
	for _, sources := range []int{1, 5, 12, 500} {
		var tasks []Task
		for i := range 1000 {
			tasks = append(tasks, Task{Source: fmt.Sprint(i % sources)})
		}

		sample := sampleTasks(tasks, false)
		weight := 0.0
		for _, task := range sample {
			weight += task.weight
		}
		if limit := min(maxSample, maxSamplePerSource*sources); len(sample) > limit || math.Round(weight) != 1000 {
			t.Errorf("%d sources: %d tasks with the weight %v, want at most %d with 1000", sources, len(sample), weight, limit)
		}
	}
}
