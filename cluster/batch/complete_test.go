package batch

import (
	"errors"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// Changes that do not fit into an entry return to the front of the queue in their order. A change
// that cannot be signed fails without affecting the others.
func TestRequeue(t *testing.T) {
	b := New(t.Context(), [16]byte{}, 1, nil)
	var list []*proposal
	for _, names := range []string{"ab", "cde", "f"} {
		p := &proposal{done: make(chan struct{})}
		for _, name := range names {
			p.changes = append(p.changes, []byte{byte(name)})
		}
		list = append(list, p)
		if err := b.submit(p); err != nil {
			t.Fatal(err)
		}
	}
	taken := func(want string, n int) []entryPart {
		t.Helper()
		changes, parts := b.nextEntry()
		got := ""
		for _, c := range changes {
			got += string(c)
		}
		if got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
		return b.requeue(parts, n)
	}
	ok := []record.Result{{Status: record.OK}, {Status: record.OK}, {Status: record.OK}}
	deliverResults(taken("abcdef", 3), ok, 5, nil)
	if len(list[0].results) != 2 || len(list[1].results) != 1 || list[1].inFlight {
		t.Fatalf("the proposals are %+v and %+v, want 2 results and 1 result, and the second not in flight", list[0], list[1])
	}
	taken("def", 0)
	b.refuseFirst(&record.Refusal{Cause: record.CauseRule, Reason: "too large"})
	taken("ef", 0)
	b.refuseFirst(errors.New("no key"))
	if o := list[1].outcome(); len(o.Results) != 2 || o.Results[1].Reason != "too large" || o.Unsure != 0 || o.Err == nil || o.Index != 5 {
		t.Errorf(`outcome = %+v, want 2 sure results, the second "too large", an error and the index 5`, o)
	}
	deliverResults(taken("f", 1), ok, 6, nil)
	if o := list[2].outcome(); len(o.Results) != 1 || o.Err != nil {
		t.Errorf("outcome = %+v, want 1 result and no error", o)
	}
	if b.queuedBytes != 0 || b.queuedChanges != 0 || len(b.queue) != 0 {
		t.Errorf("the empty queue has %d bytes, %d changes, %d callers", b.queuedBytes, b.queuedChanges, len(b.queue))
	}
}

// A change that was not made because of missing signatures is retried. Later changes of the same
// entry may have been made.
func TestUnsignedChangesAreRetried(t *testing.T) {
	done := record.Result{Status: record.OK}
	undone := record.Result{Status: record.Refused, Cause: record.CauseSigning, Reason: "missing key"}
	for _, tt := range []struct {
		rule             string
		results          []record.Result
		results0, unsure int
	}{
		{"no later change was made", []record.Result{done, undone, undone}, 1, 0},
		{"the last change was made", []record.Result{undone, undone, done}, 0, 3},
	} {
		p := &proposal{changes: make([][]byte, 3), proposed: 3, inFlight: true, done: make(chan struct{})}
		deliverResults([]entryPart{{p, 3}}, tt.results, 7, nil)
		o := p.outcome()
		if len(o.Results) != tt.results0 || o.Unsure != tt.unsure || !errors.Is(o.Err, ErrUnsigned) ||
			!strings.Contains(o.Err.Error(), "missing key") {
			t.Errorf(`%s: outcome = %+v, want %d results, %d unsure, and ErrUnsigned with "missing key"`,
				tt.rule, o, tt.results0, tt.unsure)
		}
	}
}
