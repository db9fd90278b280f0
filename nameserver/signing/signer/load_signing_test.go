package signer_test

import (
	"context"
	"fmt"
	"slices"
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

type proposer func(context.Context, []record.Change) ([]record.Result, error)

func (p proposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	return p(ctx, changes)
}

// zoneWithHosts returns the content of the zone with this number of hosts.
func (n *node) zoneWithHosts(hosts int) *draft.Content {
	n.t.Helper()
	view := n.store.View()
	defer view.Close()

	zone, _ := view.FindZone(apex)
	c := draft.New(apex, draft.Bounds{})
	put := func(owner record.Name, rt record.Type, data []byte) {
		require.NoError(n.t, c.Add(owner, rt, 60, data))
	}
	for _, rt := range []record.Type{record.TypeSOA, record.TypeNS} {
		put(apex, rt, view.Get(zone.ID, apex.Key(), rt).First())
	}

	for i := range hosts {
		put(record.MustName(fmt.Sprintf("h%d.signed.test.", i)), record.TypeA, []byte{10, 0, byte(i >> 8), byte(i)})
	}
	return c
}

// A load that needs more signatures than one entry may have is signed while it is open, even if the
// leader or the policy changes in the meantime.
func TestLargeLoadIsSignedInSteps(t *testing.T) {
	t.Parallel()
	tests := []struct {
		rule, policy string
		meanwhile    func(n *node, leads *atomic.Bool)
	}{
		{rule: "one leader", policy: "on", meanwhile: func(*node, *atomic.Bool) {}},
		{
			rule:   "another leader",
			policy: "on,nsec3",
			meanwhile: func(n *node, leads *atomic.Bool) {
				leads.Store(false)
				testenv.Until(n.t, "the progress is discarded", n.signer.Idle)
				leads.Store(true)
			},
		},
		{rule: "another policy", policy: "on", meanwhile: func(n *node, _ *atomic.Bool) { n.do(n.policyOp("on,nsec3")) }},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var leads atomic.Bool
				leads.Store(true)
				n := openWith(t, true, 300, func(o *signer.Options) { o.Leading = leads.Load })
				n.do(n.policyOp(tt.policy))

				progressReports := 0
				load := draft.Load{Signing: func(how string) {
					progressReports++
					assert.Contains(t, how, "signed.test. is being signed: ", "progress message")
					if progressReports == 1 {
						tt.meanwhile(n, &leads)
					}
				}}

				res, err := load.Run(t.Context(), proposer(n.propose), n.zoneWithHosts(1150))
				require.NoError(t, err)
				require.Equal(t, record.OK, res.Status, res.Reason)
				require.NotZero(t, progressReports)

				n.verify("loaded")
				n.do(add("more", 1))
				n.verify("changed")
			})
		})
	}
}

// A load that the client cancels while it is being signed is removed.
func TestCanceledLargeLoadIsRemoved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 300)
		n.do(n.policyOp("on"))

		ctx, cancel := context.WithCancel(t.Context())
		_, err := draft.Load{Signing: func(string) { cancel() }}.Run(ctx, proposer(n.propose), n.zoneWithHosts(1150))
		require.Error(t, err, "the canceled load was committed")

		view := n.store.View()
		defer view.Close()
		assert.Empty(t, slices.Collect(view.OpenLoads()))

		n.do(add("more", 1))
		n.verify("changed")
	})
}

// The addresses that unresolved ALIAS records keep may need more signatures than one entry may have.
func TestKeptAddressesOfLargeLoadAreSignedInSteps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const hosts = 1150
		n := open(t, true, 300)
		n.do(n.policyOp("on"))
		plain := n.zoneWithHosts(hosts)
		aliases := n.zoneWithHosts(0)

		for i := range 2 * hosts { // the new names keep the load from being signed in one entry
			name := record.MustName(fmt.Sprintf("h%d.signed.test.", i))
			require.NoError(t, aliases.Add(name, record.TypeAlias, 60, []byte(record.MustName("lb.test"))))
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, content := range []*draft.Content{plain, aliases} {
			res, err := (draft.Load{}).Run(ctx, proposer(n.propose), content)
			require.NoError(t, err)
			require.Equal(t, record.OK, res.Status)
		}

		n.verify("loaded")

		view := n.store.View()
		defer view.Close()
		zone, _ := view.FindZone(apex)
		for set := range plain.RRsets() {
			require.NotNil(t, view.Get(zone.ID, set.Name.Key(), set.Type), "%v has lost its %v record", set.Name, set.Type)
		}
	})
}
