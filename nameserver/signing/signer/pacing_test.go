package signer_test

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestSigningYieldsOnlyToQueriesAndChanges(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}
	t.Parallel()
	const hosts, commitTime = 1100, 20 * time.Millisecond

	tests := []struct {
		rule      string
		queries   signer.QueryLoad
		changeGap time.Duration // 0: no changes
		pauses    bool
	}{
		{rule: "an idle leader does not pause", queries: signer.NoQueries, changeGap: 0},
		{rule: "a few queries need no pauses", queries: signer.SomeQueries, changeGap: 0},
		{
			rule:      "nor do a few changes, which do not repeat the signatures of a step",
			queries:   signer.NoQueries,
			changeGap: 50 * time.Millisecond,
		},
		{rule: "many queries get half of the time", queries: signer.ManyQueries, changeGap: 0, pauses: true},
		{
			rule:      "so does a client that sends one change after another",
			queries:   signer.NoQueries,
			changeGap: 2 * time.Millisecond,
			pauses:    true,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var steps, changes atomic.Int64
				n := openWith(t, true, 300, func(o *signer.Options) {
					propose := o.Propose
					o.QueryLoad = func() signer.QueryLoad { return tt.queries }
					o.Propose = func(ctx context.Context, changes []record.Change) ([]record.Result, error) {
						time.Sleep(commitTime)
						steps.Add(1)
						return propose(ctx, changes)
					}
				})

				_, err := (draft.Load{}).Run(t.Context(), proposer(n.propose), n.zoneWithHosts(hosts))
				require.NoError(t, err)

				n.do(n.policyOp("on,nsec3"))
				testenv.Until(n.t, "the first step", func() bool { return steps.Load() > 0 })
				start := time.Now()

				for n.status().State != signer.StateSigned {
					if tt.changeGap > 0 {
						n.do(add(fmt.Sprintf("new%d", changes.Add(1)), 1))
					}
					time.Sleep(cmp.Or(tt.changeGap, time.Millisecond))
				}

				working := time.Duration(steps.Load()) * commitTime
				paused := time.Since(start) - working
				if tt.pauses {
					assert.Greater(t, paused, working/2)
				} else {
					assert.LessOrEqual(t, paused, working/2)
				}

				const perChange = 4 // the address, the SOA and two NSEC3 records
				assert.LessOrEqual(t, n.signer.Stats().Signatures, uint64(2*hosts*11/10+perChange*changes.Load()))

				n.verify("signed")
			})
		})
	}
}
