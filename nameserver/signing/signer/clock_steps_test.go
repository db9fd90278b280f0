package signer_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// steppedNode has a signed zone and a cluster time that can be set.
type steppedNode struct {
	*node
	ahead      atomic.Int64
	isFollower atomic.Bool
}

func openStepped(t *testing.T) *steppedNode {
	n := &steppedNode{}
	n.isFollower.Store(true)
	n.node = openWith(t, true, 60, func(o *signer.Options) {
		o.Ahead = func(context.Context) (time.Duration, bool) { return time.Duration(n.ahead.Load()), true }
		o.Leading = func() bool { return !n.isFollower.Load() }
		o.Offline = true
		o.NotBefore = time.Now().AddDate(-1, 0, 0)
	})

	n.do(n.policyOp("on"))
	testenv.Until(n.t, "the zone is scanned and validated", func() bool {
		s := n.signer.Stats()
		return !s.Expires.IsZero() && s.Reviewed > 0
	})
	return n
}

func (n *steppedNode) stepTo(ahead time.Duration) {
	n.ahead.Store(int64(ahead))
	n.signer.Replan()
	testenv.Until(n.t, "the time steps", func() bool { now, _ := n.signer.Time(); return (time.Until(now) - ahead).Abs() < time.Hour })
}

func TestSignaturesAreReportedAndRenewedAfterStep(t *testing.T) {
	t.Parallel()
	for want, step := range map[string]time.Duration{"expired": 40 * 24 * time.Hour, "not valid before": -40 * 24 * time.Hour} {
		t.Run(want, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := openStepped(t)

				n.stepTo(step)
				testenv.Until(n.t, "the signatures are reported", func() bool {
					return slices.ContainsFunc(n.signer.Findings(), func(f signer.Finding) bool { return strings.Contains(f.Text, want) })
				})

				n.isFollower.Store(false)
				testenv.Until(n.t, "the report ends", func() bool { return len(n.signer.Findings()) == 0 })
				n.verify("with a new leader")

				n.stepTo(2 * step)
				testenv.Until(n.t, "the same leader renews them", func() bool {
					r, err := n.signer.Check(apex)
					return err == nil && len(r.Problems) == 0
				})
			})
		})
	}
}

func TestImpossibleTimeReplacesNoSignature(t *testing.T) {
	t.Parallel()
	n := openStepped(t)
	n.stepTo(time.Until(time.Unix(90000, 0)))

	res := n.tryChange(add("www", 1))
	assert.Equal(t, record.Refused, res.Status)
	assert.Contains(t, res.Reason, "1970-01-02")

	n.stepTo(0)
	n.verify("after the clock was set")
}

// restart replaces the signer. The clock of the host shows the cluster time at that moment, so the
// new signer notices no step.
func (n *steppedNode) restart() {
	n.signer.Close()
	time.Sleep(time.Duration(n.ahead.Swap(0)))
	n.mu.Lock()
	defer n.mu.Unlock()
	n.signer = signer.Open(n.options)
	n.t.Cleanup(n.signer.Close)
}

// zoneKeyTag returns the tag of the key that signs the SOA record.
func (n *node) zoneKeyTag() uint16 {
	view := n.store.View()
	defer view.Close()
	zone, _ := view.FindZone(apex)
	sigs := view.Content(zone.ID).Get(apex.Key(), record.TypeSOA).Sigs()
	sigs.Next()
	return binary.BigEndian.Uint16(sigs.RData()[16:])
}

func (n *node) reportDS(tags ...uint16) {
	n.t.Helper()
	require.NoError(n.t, n.signer.SawDS(n.t.Context(), apex, tags, time.Minute))
}

func TestStepShortensNoWait(t *testing.T) {
	t.Parallel()
	// Each function starts a wait of more than 10 minutes, and returns a check for its end.
	waits := map[string]func(n *steppedNode) (isOver func() bool){
		"rollover": func(n *steppedNode) func() bool {
			old := n.zoneKeyTag()
			n.roll(signer.RolloverRequest{ZSK: true})
			return func() bool { return n.zoneKeyTag() != old }
		},
		"deletion": func(n *steppedNode) func() bool {
			n.reportDS(n.status().Keys[0].Tag)
			n.reportDS()
			return func() bool { return n.tryChange(record.DeleteZoneOp(apex)).Status == record.OK }
		},
		"removal of another signer": func(n *steppedNode) func() bool {
			n.do(n.policyOp("on,propagation=10m,multi-signer=127.0.0.1@1"))
			n.do(keysOp(record.OpAdd, newKey(n.t.(*testing.T), dnssec.ECDSAP256SHA256)))
			n.observeOtherSigner()
			time.Sleep(40 * time.Minute) // until a DS is requested for both keys
			keys := n.status().Keys
			n.reportDS(keys[0].Tag, keys[1].Tag)
			return func() bool { return n.tryChange(n.policyOp("on,propagation=10m")).Status == record.OK }
		},
	}

	for name, begin := range waits {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/restart=%t", name, restarts), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := openStepped(t)
					n.isFollower.Store(false)
					n.do(n.policyOp("on,propagation=10m"))
					time.Sleep(25 * time.Minute) // until a DS is requested

					isOver := begin(n)
					time.Sleep(time.Minute)
					n.stepTo(40 * 24 * time.Hour)
					time.Sleep(5 * time.Second)
					if restarts {
						n.restart()
					}

					time.Sleep(8 * time.Minute)
					n.verify("during the wait")
					require.False(t, isOver(), "the wait has ended early")

					time.Sleep(20 * time.Minute)
					assert.True(t, isOver(), "the wait does not end")
				})
			})
		}
	}
}

// observeOtherSigner records that the other signer publishes the same keys as the cluster.
func (n *node) observeOtherSigner() {
	view := n.store.View()
	defer view.Close()
	var st signer.State
	require.NoError(n.t, json.Unmarshal(view.ZoneSetting(apex, record.ZoneSigning), &st))
	st.Roll = st.Roll.ObserveOthers(time.Now().Unix(), st.Roll.Published(), false, 60)
	value, err := json.Marshal(st)
	require.NoError(n.t, err)

	n.do(record.SetZoneSettingOp(apex, record.ZoneSigning, value).WithFlags(record.OpSigner))
}

func TestRolloverContinuesAfterStepBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := openStepped(t)
		n.isFollower.Store(false)
		n.do(n.policyOp("on,propagation=10m"))
		time.Sleep(25 * time.Minute)
		n.stepTo(400 * 24 * time.Hour)

		old := n.zoneKeyTag()
		n.roll(signer.RolloverRequest{ZSK: true})
		time.Sleep(time.Minute)

		n.stepTo(0)
		time.Sleep(8 * time.Minute)
		assert.Equal(t, old, n.zoneKeyTag(), "the new key signs before resolvers know it")

		time.Sleep(20 * time.Minute)
		assert.NotEqual(t, old, n.zoneKeyTag(), "the rollover waits for the wrong date")
	})
}

// A node scans its zones before other nodes can tell it that its clock is behind.
func TestFirstComparisonCanBeStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var hasPeers atomic.Bool
		n := openWith(t, true, 60, func(o *signer.Options) {
			o.Ahead = func(context.Context) (time.Duration, bool) { return 40 * 24 * time.Hour, hasPeers.Load() }
		})
		n.do(n.policyOp("on"))
		time.Sleep(time.Minute)

		hasPeers.Store(true)
		testenv.Until(n.t, "the signatures are renewed", func() bool { return time.Until(n.signer.Stats().Expires) > 40*24*time.Hour })
	})
}
