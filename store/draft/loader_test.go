package draft_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// hosts returns a zone with n hosts.
func hosts(n int) string {
	var b strings.Builder
	fmt.Fprintf(&b, head, 1)
	for i := range n {
		fmt.Fprintf(&b, "h%d.zone.test. 60 A 10.0.%d.%d\n", i, i>>8, i&255)
	}
	return b.String()
}

// faultyCluster is a proposer that simulates failures.
type faultyCluster struct {
	proposer
	legacy   bool // below feature level 4
	lost     bool // every other response is lost
	refuses  bool // all records are refused
	calls    int
	proposed []record.Change
}

func (c *faultyCluster) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	for _, change := range changes {
		if c.legacy && slices.ContainsFunc(change.Ops, func(op record.Op) bool { return op.Kind == record.OpLoadSets }) {
			return nil, errors.New("unsupported op")
		}
	}
	c.proposed = append(c.proposed, changes...)
	results, err := c.proposer.Propose(ctx, changes)
	for i := range results {
		if op := changes[i].Ops[0]; c.refuses && (op.Kind == record.OpLoadSets || op.Kind == record.OpLoadAdd) {
			results[i] = record.Result{Status: record.Refused, Cause: record.CauseRule, Reason: "odd"}
		}
	}
	c.calls++
	if c.lost && c.calls%2 == 1 {
		return nil, fmt.Errorf("response lost: %w", record.ErrUnknown)
	}
	return results, err
}

// Whatever fails during a load, the zone is loaded completely or not at all, and the result says
// which.
func TestLoadIsAtomicDespiteFailures(t *testing.T) {
	for _, tt := range []struct {
		rule       string
		hosts      int
		cluster    faultyCluster
		want       record.Status
		maxChanges int // maximum number of proposed changes
	}{
		{"a small zone is one change", 100, faultyCluster{}, record.OK, 1},
		{"many RRsets share an op", 20_000, faultyCluster{}, record.OK, 40},
		{"a cluster of older nodes gets an op for each", 20_000, faultyCluster{legacy: true}, record.OK, 60},
		{"a change whose response is lost is retried with its ID", 20_000, faultyCluster{lost: true}, record.OK, 80},
		{"the change of a small zone is retried too", 100, faultyCluster{lost: true}, record.OK, 2},
		{"a refusal stops the load after the changes in flight", 50_000, faultyCluster{refuses: true}, record.Refused, 1 + 2*16 + 1},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			s := storetest.New(t)
			c := &tt.cluster
			c.proposer = proposer{s}
			next := content(t, hosts(tt.hosts))
			res, err := draft.Load{}.Run(t.Context(), c, next)
			if err != nil || res.Status != tt.want {
				t.Fatalf("the load returned %+v, %v; want the status %v", res, err, tt.want)
			}
			if len(c.proposed) > tt.maxChanges {
				t.Errorf("%d changes, want at most %d", len(c.proposed), tt.maxChanges)
			}
			v := s.View()
			defer v.Close()
			z, ok := v.FindZone(apex)
			if ok != (tt.want == record.OK) || (ok && dump(v.RRsets(z.ID, "")) != dump(next.RRsets())) {
				t.Errorf("zone exists: %t; its existence or content is wrong", ok)
			}
			for open := range v.OpenLoads() {
				t.Errorf("left open: %+v", open)
			}
		})
	}
}

// A load that is repeated with the same ID returns the first result and has no effect.
func TestLoadWithSameIDIsAppliedOnce(t *testing.T) {
	s := storetest.New(t)
	for _, n := range []int{10, 5000} {
		load := draft.Load{ID: record.RequestID{byte(n), 1}}
		first, err := load.Run(t.Context(), proposer{s}, content(t, hosts(n)))
		must(t, err)
		again, err := load.Run(t.Context(), proposer{s}, content(t, hosts(n+1)))
		must(t, err)
		if first.Status != record.OK || again.Index != first.Index {
			t.Errorf("%d hosts: first %+v, then %+v", n, first, again)
		}
	}
}
