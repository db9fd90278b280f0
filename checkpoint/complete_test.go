package checkpoint_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/checkpoint"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// signingNode is a store whose entries are signed before they are proposed.
type signingNode struct {
	*checkpoint.FSM
	store *store.Store
	calls atomic.Int64
}

// complete fails at every seventh call, as if the key were missing, and refuses additions at
// bad.signed.test.
func (n *signingNode) complete(changes [][]byte, now int64) (int, [][]byte, error) {
	bad := []byte(record.MustName("bad.signed.test."))
	switch i := slices.IndexFunc(changes, func(c []byte) bool { return bytes.Contains(c, bad) }); {
	case i == 0:
		return 0, nil, fmt.Errorf("complete: %w", &record.Refusal{Cause: record.CauseRule, Reason: "invalid name"})
	case i > 0:
		changes = changes[:i]
	}

	p, err := n.store.PreviewEntry(changes, now)
	if err != nil {
		return 0, nil, err
	}
	if len(p.Zones) > 0 && n.calls.Add(1)%7 == 0 {
		if p.Zones[0].First > 0 {
			return p.Zones[0].First, nil, nil
		}
		return 0, nil, errors.New("no key")
	}

	var signatures [][]byte
	for _, c := range storetest.Sign(p) {
		b, err := c.AppendBinary(nil)
		if err != nil {
			return 0, nil, err
		}
		signatures = append(signatures, b)
	}

	return p.Changes, signatures, nil
}

func newSigningNode(dir string) (clustertest.Machine, error) {
	s, err := store.Open(filepath.Join(dir, "store.db"), store.Options{NoSync: true})
	if err != nil {
		return clustertest.Machine{}, err
	}
	if err := s.Load(context.Background()); err != nil {
		return clustertest.Machine{}, err
	}

	fsm, err := checkpoint.New(s, checkpoint.Options{Dir: dir})
	if err != nil {
		return clustertest.Machine{}, err
	}

	n := &signingNode{FSM: fsm, store: s}
	fsm.CompleteBy(n.complete)
	return clustertest.Machine{
		StateMachine: n, Snapshots: fsm.Snapshots(),
		Digest: func() [32]byte { v := s.View(); defer v.Close(); return v.Digest() },
		Close:  func() error { return errors.Join(fsm.Close(), s.Close()) },
	}, nil
}

// Changes of a signed zone through all nodes include the signatures made by the current leader, and
// each change is made once. If signing fails, the change is retried. Refused changes return the
// reason.
func TestSignaturesAreAddedToEntries(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, clustertest.Options{Factory: newSigningNode})
	machine := func(i int) *signingNode { return c.Machine(i).StateMachine.(*signingNode) }
	propose := func(node int, ops ...record.Op) record.Result {
		ctx, cancel := context.WithTimeout(t.Context(), clustertest.Patience)
		defer cancel()
		results, err := c.Node(node).Propose(ctx, []record.Change{{Ops: ops}})
		if !assert.NoError(t, err, "node %d", node) {
			return record.Result{}
		}
		return results[0]
	}

	c.Until("the feature level supports signing", func() error {
		if level := machine(0).Setting(record.SettingLevel); !slices.Equal(level, []byte{0, checkpoint.Level}) {
			return fmt.Errorf("it is %v", level)
		}
		return nil
	})

	for _, zone := range []string{"signed.test.", "plain.test."} {
		soa := storetest.RData(record.TypeSOA, "ns.%[1]s admin.%[1]s 0 0 0 0 0", zone)
		ns := storetest.RData(record.TypeNS, "ns.test.")
		propose(0, record.CreateZoneOp(record.MustName(zone), 60, [][]byte{soa, ns}))
	}

	propose(1, record.SetZoneSettingOp(record.MustName("signed.test."), record.ZoneDNSSEC, []byte("on")))

	// Six callers for each zone write through all nodes, while another change is refused.
	add := func(owner string) record.Op {
		return record.AddOp("", record.MustName(owner), record.TypeA, 60, []byte{192, 0, 2, 1})
	}
	const addsPerCaller = 20
	var callers sync.WaitGroup

	for caller := range 12 {
		callers.Go(func() {
			zone := []string{"signed.test.", "plain.test."}[caller/3%2]
			for i := range addsPerCaller {
				assert.Equal(t, record.OK, propose(caller%3, add(fmt.Sprintf("n%d-%d.%s", caller, i, zone))).Status)
			}
		})
	}

	refused := propose(2, add("bad.signed.test."))
	assert.Equal(t, record.Refused, refused.Status)
	assert.Contains(t, refused.Reason, "invalid name")
	callers.Wait()

	// The next leader signs, too.
	leader := c.WaitLeader()
	c.Kill(leader)
	propose((leader+1)%3, add("late.signed.test."))
	c.Restart(leader)
	c.WaitEqual()

	wantNames := map[string]int{"signed.test.": 6*addsPerCaller + 1, "plain.test.": 6 * addsPerCaller}
	for i := range 3 {
		v := machine(i).store.View()
		defer v.Close()

		for z := range v.Zones() {
			assert.NoError(t, storetest.CheckSigned(v, z), "node %d", i)

			names := 0
			for set := range v.RRsets(z.ID, "") {
				if set.Type == record.TypeA {
					names++
				}
			}
			assert.Equal(t, wantNames[z.Apex.String()], names, "%v on node %d", z.Apex, i)
		}
	}
}
