package signer_test

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

func TestExtendedSigningYieldsOnlyToQueriesAndChanges(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}
	t.Parallel()
	const hosts, commitTime = 1100, 20 * time.Millisecond
	for _, tt := range []struct {
		rule      string
		queries   signer.QueryLoad
		changeGap time.Duration // 0: no changes
		pauses    bool
	}{
		{"an idle leader does not pause", signer.NoQueries, 0, false},
		{"a few queries need no pauses", signer.SomeQueries, 0, false},
		{"nor do a few changes, which do not repeat the signatures of a step", signer.NoQueries, 50 * time.Millisecond, false},
		{"many queries get half of the time", signer.ManyQueries, 0, true},
		{"so does a client that sends one change after another", signer.NoQueries, 2 * time.Millisecond, true},
	} {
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
				if _, err := (draft.Load{}).Run(t.Context(), proposer(n.propose), n.zoneWithHosts(hosts)); err != nil {
					t.Fatal(err)
				}
				n.do(n.policyOp("on,nsec3"))
				n.waitFor("the first step", func() bool { return steps.Load() > 0 })
				start := time.Now()
				for n.status().State != signer.StateSigned {
					if tt.changeGap > 0 {
						n.do(add(fmt.Sprintf("new%d", changes.Add(1)), 1))
					}
					time.Sleep(cmp.Or(tt.changeGap, time.Millisecond))
				}
				working := time.Duration(steps.Load()) * commitTime
				if paused := time.Since(start) - working; (paused > working/2) != tt.pauses {
					t.Errorf("%v of pauses for %v of work", paused, working)
				}
				const perChange = 4 // the address, the SOA and two NSEC3 records
				if created := n.signer.Stats().Signatures; created > uint64(2*hosts*11/10+perChange*changes.Load()) {
					t.Errorf("%d signatures for %d hosts and %d changes", created, hosts, changes.Load())
				}
				n.verify("signed")
			})
		})
	}
}
