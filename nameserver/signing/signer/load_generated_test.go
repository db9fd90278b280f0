package signer_test

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// ptrName returns the name of a generated record. It sorts between those of zoneWithHosts.
func ptrName(i int) record.Name { return record.MustName(fmt.Sprintf("h%dp.signed.test.", i)) }

var ptrTarget = storetest.RData(record.TypePTR, "host.example.")

// generatePTRs adds or removes the records from first to end, as the leader does for reverse=auto.
func (n *node) generatePTRs(kind record.OpKind, first, end int) {
	n.t.Helper()
	var ops []record.Op
	for i := first; i < end; i++ {
		ops = append(ops, record.Op{Kind: kind, Name: ptrName(i), Type: record.TypePTR, TTL: 60, Data: [][]byte{ptrTarget}})
	}

	for part := range slices.Chunk(ops, 200) {
		change := record.Change{Ops: slices.Clip(part)}
		change.SetWriter(record.Writer{ID: record.OwnerReverse})
		results, err := n.propose(n.t.Context(), []record.Change{change})
		require.NoError(n.t, err)
		require.Equal(n.t, record.OK, results[0].Status, results[0].Reason)
	}
}

// countPTRs returns the number of served records before end, and how many of them are generated ones.
func (n *node) countPTRs(end int) (served, generated int) {
	view := n.store.View()
	defer view.Close()
	zone, _ := view.FindZone(apex)
	for i := range end {
		if view.Get(zone.ID, ptrName(i).Key(), record.TypePTR) == nil {
			continue
		}

		served++
		if view.OwnershipsOf(apex, ptrName(i), record.TypePTR).Of(record.TypePTR, ptrTarget).Owner == record.OwnerReverse {
			generated++
		}
	}
	return served, generated
}

// No job adds the records again in this test, so it sees what the commit publishes.
func TestLargeLoadKeepsAllGeneratedRecords(t *testing.T) {
	t.Parallel()
	const count = 1200 // more than a commit keeps without copies

	tests := []struct {
		rule, policy string
		level        uint16
		loaded       int           // the number of generated records that the load contains, too
		meanwhile    func(n *node) // once the load has its copies
		want         int
	}{
		{rule: "with NSEC", policy: "on", want: count},
		{rule: "with NSEC3", policy: "on,nsec3", want: count},
		{rule: "a record of the load is no longer generated", policy: "on", loaded: 3, want: count - 3},
		{
			rule: "new records stay", policy: "on", want: count + 5,
			meanwhile: func(n *node) { n.generatePTRs(record.OpAdd, count, count+5) },
		},
		{
			rule: "removed ones do not return", policy: "on", want: count - 5,
			meanwhile: func(n *node) { n.generatePTRs(record.OpRemove, 0, 5) },
		},
		{
			rule: "nor do more than a commit can sign", policy: "on", want: 20,
			meanwhile: func(n *node) { n.generatePTRs(record.OpRemove, 20, count) },
		},
		{
			rule: "nor do they with NSEC3", policy: "on,nsec3", want: 20,
			meanwhile: func(n *node) { n.generatePTRs(record.OpRemove, 20, count) },
		},
		{rule: "an earlier level keeps its limit", policy: "on,nsec3", level: record.LoadKeepLevel - 1, want: 100},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := openAt(t, cmp.Or(tt.level, record.LatestLevel()), true, 300, func(*signer.Options) {})
				n.do(n.policyOp(tt.policy), record.SetZoneSettingOp(apex, record.ZoneReverse, []byte("auto")))
				n.generatePTRs(record.OpAdd, 0, count)

				content := n.zoneWithHosts(1150)
				for i := range tt.loaded {
					require.NoError(t, content.Add(ptrName(i), record.TypePTR, 60, ptrTarget))
				}

				meanwhile := tt.meanwhile
				load := draft.Load{Signing: func(string) {
					if meanwhile != nil {
						testenv.Until(t, "the load has the generated records", n.loadHasPTRs)
						meanwhile(n)
						meanwhile = nil
					}
				}}
				res, err := load.Run(t.Context(), proposer(n.propose), content)
				require.NoError(t, err)
				require.Equal(t, record.OK, res.Status, res.Reason)
				require.Nil(t, meanwhile, "the load was not signed in steps")

				served, generated := n.countPTRs(2 * count)
				assert.Equal(t, tt.want, generated)
				assert.Equal(t, tt.want+tt.loaded, served)
				n.verify("loaded")
			})
		})
	}
}

func (n *node) loadHasPTRs() bool {
	view := n.store.View()
	defer view.Close()
	for open := range view.OpenLoads() {
		return view.Content(open.ID).Get(ptrName(0).Key(), record.TypePTR) != nil
	}
	return false
}
