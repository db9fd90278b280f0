package signer_test

import (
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

func TestSigningYieldsOnlyToQueriesAndChanges(t *testing.T) {
	t.Parallel()
	const hosts, commitTime = 1100, time.Second
	for _, tt := range []struct {
		rule             string
		queries, changes bool
	}{
		{"an idle leader does not pause", false, false},
		{"queries get half of the time", true, false},
		{"so do changes, which do not repeat the signatures of a step", false, true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var steps atomic.Int64
				var n *node
				n = openWith(t, true, 300, func(o *signer.Options) {
					propose := o.Propose
					o.HasQueries = func() bool { return tt.queries }
					o.Propose = func(ctx context.Context, changes []record.Change) ([]record.Result, error) {
						time.Sleep(commitTime)
						step := steps.Add(1)
						if tt.changes {
							n.do(add(fmt.Sprintf("new%d", step), 1))
						}
						return propose(ctx, changes)
					}
				})
				if _, err := (draft.Load{}).Run(t.Context(), proposer(n.propose), n.zoneWithHosts(hosts)); err != nil {
					t.Fatal(err)
				}
				n.do(n.policyOp("on,nsec3"))
				start := time.Now()
				n.waitFor("the zone is signed", func() bool { return n.status().State == signer.StateSigned })
				working := time.Duration(steps.Load()) * commitTime
				if paused := time.Since(start) - working; (paused > working/2) != (tt.queries || tt.changes) {
					t.Errorf("%v of pauses for %v of work", paused, working)
				}
				if created := n.signer.Stats().Signatures; created > 2*hosts*11/10 {
					t.Errorf("%d signatures for %d hosts", created, hosts)
				}
				n.verify("signed")
			})
		})
	}
}
