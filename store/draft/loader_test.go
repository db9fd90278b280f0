package draft_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
	lost     bool // every other response is lost
	refuses  bool // all records are refused
	calls    int
	proposed []record.Change
}

func (c *faultyCluster) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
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
	tests := []struct {
		rule       string
		hosts      int
		cluster    faultyCluster
		want       record.Status
		maxChanges int // maximum number of proposed changes
	}{
		{rule: "a small zone is one change", hosts: 100, cluster: faultyCluster{}, want: record.OK, maxChanges: 1},
		{rule: "many RRsets share an op", hosts: 20_000, cluster: faultyCluster{}, want: record.OK, maxChanges: 40},
		{
			rule:       "a change whose response is lost is retried with its ID",
			hosts:      20_000,
			cluster:    faultyCluster{lost: true},
			want:       record.OK,
			maxChanges: 80,
		},
		{rule: "the change of a small zone is retried too", hosts: 100, cluster: faultyCluster{lost: true}, want: record.OK, maxChanges: 2},
		{
			rule:       "a refusal stops the load after the changes in flight",
			hosts:      50_000,
			cluster:    faultyCluster{refuses: true},
			want:       record.Refused,
			maxChanges: 1 + 2*16 + 1,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			s := storetest.New(t)
			c := &tt.cluster
			c.proposer = proposer{s}
			next := content(t, hosts(tt.hosts))

			res, err := draft.Load{}.Run(t.Context(), c, next)

			require.NoError(t, err)
			require.Equal(t, tt.want, res.Status, res.Reason)
			assert.LessOrEqual(t, len(c.proposed), tt.maxChanges)

			v := s.View()
			defer v.Close()
			z, ok := v.FindZone(apex)
			assert.Equal(t, tt.want == record.OK, ok, "zone exists")
			if ok {
				assert.Equal(t, dump(next.RRsets()), dump(v.RRsets(z.ID, "")))
			}
			assert.Empty(t, slices.Collect(v.OpenLoads()))
		})
	}
}

// A load that is repeated with the same ID returns the first result and has no effect.
func TestLoadWithSameIDIsAppliedOnce(t *testing.T) {
	s := storetest.New(t)
	for _, n := range []int{10, 5000} {
		load := draft.Load{ID: record.RequestID{byte(n), 1}}
		first, err := load.Run(t.Context(), proposer{s}, content(t, hosts(n)))
		require.NoError(t, err)
		assert.Equal(t, record.OK, first.Status, "%d hosts", n)

		again, err := load.Run(t.Context(), proposer{s}, content(t, hosts(n+1)))
		require.NoError(t, err)
		assert.Equal(t, first.Index, again.Index, "%d hosts", n)
	}
}
