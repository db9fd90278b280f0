package record

import (
	"context"
	"errors"
	"strings"
	"testing"
)

func TestEdit(t *testing.T) {
	lost := errors.New("lost")
	conflict := Result{Status: Refused, Cause: CauseSetting}
	for _, tt := range []struct {
		rule     string
		results  []Result // for successive proposals; the last one repeats
		propose  error
		plan     error
		proposed int
		want     Status
		err      string // substring
	}{
		{"success is not retried", []Result{{Status: OK}}, nil, nil, 1, OK, ""},
		{"UNCHANGED is not an error", []Result{{Status: Unchanged}}, nil, nil, 1, Unchanged, ""},
		{"two conflicts", []Result{conflict, conflict, {Status: OK}}, nil, nil, 3, OK, ""},
		{"endless conflicts", []Result{conflict}, nil, nil, MaxAttempts, 0, "cannot change things: too many concurrent changes"},
		{"refused by a rule", []Result{{Status: Refused, Cause: CauseRule, Reason: "a rule"}}, nil, nil, 1, Refused, "a rule"},
		{"proposing fails", []Result{{}}, lost, nil, 1, 0, "lost"},
		{"planning fails", []Result{{}}, nil, lost, 0, 0, "lost"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			proposed := 0
			planned := 0
			res, err := Edit(t.Context(), "things", func(context.Context, []Change) ([]Result, error) {
				proposed++
				if tt.propose != nil {
					return nil, tt.propose
				}
				return tt.results[min(proposed, len(tt.results))-1:][:1], nil
			}, nil, func() (Change, error) {
				planned++
				return Change{}, tt.plan
			})
			if proposed != tt.proposed || planned != max(1, tt.proposed) || res.Status != tt.want ||
				(err != nil) != (tt.err != "") || (err != nil && !strings.Contains(err.Error(), tt.err)) {
				t.Errorf("planned %d times, proposed %d, %v, %v", planned, proposed, res.Status, err)
			}
		})
	}
}

// A missing object may have been created on another node, so Edit catches up before it fails.
func TestEditCatchesUp(t *testing.T) {
	notFound := errors.New("not found")
	propose := func(context.Context, []Change) ([]Result, error) { return []Result{{Status: OK}}, nil }
	for _, tt := range []struct {
		rule    string
		behind  bool
		waits   int
		refused bool
	}{
		{"exists after catching up", true, 1, false},
		{"does not exist", false, 1, true},
	} {
		waits := 0
		res, err := Edit(t.Context(), "things", propose, func(context.Context) { waits++ }, func() (Change, error) {
			if tt.behind && waits > 0 {
				return Change{}, nil
			}
			return Change{}, notFound
		})
		if waits != tt.waits || errors.Is(err, notFound) != tt.refused || (res.Status == OK) == tt.refused {
			t.Errorf("%s: waited %d times, %v, %v", tt.rule, waits, res.Status, err)
		}
	}
	_, err := Edit(t.Context(), "things", propose, func(context.Context) { t.Error("caught up without an error") },
		func() (Change, error) { return Change{}, nil })
	if err != nil {
		t.Error(err)
	}
}
