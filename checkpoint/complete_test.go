package checkpoint_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/eider-dns/eider/checkpoint"
	"github.com/eider-dns/eider/cluster/clustertest"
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
	var more [][]byte
	for _, c := range storetest.Sign(p) {
		b, err := c.AppendBinary(nil)
		if err != nil {
			return 0, nil, err
		}
		more = append(more, b)
	}
	return p.Changes, more, nil
}

func newSigningNode(dir string) (clustertest.Machine, error) {
	s, err := store.Open(filepath.Join(dir, "store.db"), store.Options{NoSync: true})
	if err == nil {
		err = s.Load(context.Background())
	}
	if err != nil {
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
	at := func(i int) *signingNode { return c.Machine(i).StateMachine.(*signingNode) }
	propose := func(node int, ops ...record.Op) record.Result {
		ctx, cancel := context.WithTimeout(t.Context(), clustertest.Patience)
		defer cancel()
		results, err := c.Node(node).Propose(ctx, []record.Change{{Ops: ops}})
		if err != nil {
			t.Errorf("node %d: %v", node, err)
			return record.Result{}
		}
		return results[0]
	}
	c.Until("the feature level supports signing", func() error {
		if level := at(0).Setting(record.SettingLevel); !slices.Equal(level, []byte{0, checkpoint.Level}) {
			return fmt.Errorf("it is %v", level)
		}
		return nil
	})
	for _, zone := range []string{"signed.test.", "plain.test."} {
		soa := storetest.RData(record.TypeSOA, "ns.%[1]s admin.%[1]s 0 0 0 0 0", zone)
		propose(0, record.Op{
			Kind:  record.OpZoneCreate,
			Owner: record.MustName(zone),
			TTL:   60,
			Data:  [][]byte{soa, []byte(record.MustName("ns.test."))},
		})
	}
	propose(1, record.Op{
		Kind:  record.OpZoneSetting,
		Owner: record.MustName("signed.test."),
		Type:  record.ZoneDNSSEC,
		Data:  [][]byte{[]byte("on")},
	})
	add := func(owner string) record.Op {
		return record.Op{Kind: record.OpAdd, Owner: record.MustName(owner), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}}}
	}
	const each = 20
	var all sync.WaitGroup
	for caller := range 12 {
		all.Go(func() {
			zone := []string{"signed.test.", "plain.test."}[caller/3%2]
			for i := range each {
				if r := propose(caller%3, add(fmt.Sprintf("n%d-%d.%s", caller, i, zone))); r.Status != record.OK {
					t.Errorf("the change has the status %v (%s), want OK", r.Status, r.Reason)
				}
			}
		})
	}
	if r := propose(2, add("bad.signed.test.")); r.Status != record.Refused || !strings.Contains(r.Reason, "invalid name") {
		t.Errorf(`the change with an invalid name has the status %v (%s), want Refused with "invalid name"`, r.Status, r.Reason)
	}
	all.Wait()
	leader := c.WaitLeader()
	c.Kill(leader)
	propose((leader+1)%3, add("late.signed.test."))
	c.Restart(leader)
	c.WaitEqual()
	for i := range 3 {
		v := at(i).store.View()
		defer v.Close()
		for z := range v.Zones() {
			if err := storetest.CheckSigned(v, z); err != nil {
				t.Errorf("node %d: %v", i, err)
			}
			names := 0
			for set := range v.RRsets(z.ID, "") {
				if set.Type == record.TypeA {
					names++
				}
			}
			if names < 6*each || names > 6*each+1 {
				t.Errorf("node %d: %d names of %v, want %d", i, names, z.Apex, 6*each)
			}
		}
	}
}
