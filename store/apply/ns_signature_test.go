package apply_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// Signatures that cover NS are added and removed like all others, also without another one in the
// op.
func TestSignaturesCoveringNS(t *testing.T) {
	const apex = "example.org."
	sig := func(covered, data string) string {
		return apex + " 300 IN RRSIG " + covered + " 13 2 300 20300101000000 20200101000000 12345 example.org. " + data
	}
	soa := func(serial string) string {
		return apex + " 300 SOA ns.example.org. admin.example.org. " + serial + " 1 1 1 1"
	}

	first := sig("NS", "AAAA")
	second := sig("NS", "BBBB")
	add := func(lines ...string) []record.Op { return storetest.Add(t, lines...) }
	replace := func(line string) []record.Op {
		return []record.Op{storetest.Op(t, record.OpReplaceRRset, line)}
	}

	secondary := append(pulled(add(soa("3000000"), first, sig("SOA", "AAAA"))...), zoneSet(apex, record.ZoneSecondary, "primaries"))
	next := func(removed, added string) []record.Op {
		return pulled(append(storetest.Remove(t, removed), add(soa("4000000"), added, sig("SOA", "BBBB"))...)...)
	}

	rows := []opsRow{
		{rule: "added", ops: add(first), status: record.OK, has: first},
		{rule: "added again", before: add(first), ops: add(first), status: record.Unchanged, has: first},
		{rule: "added by UPDATE", ops: flagged(record.OpUpdate, add(first)), status: record.OK, has: first},
		{rule: "replaced", before: add(first), ops: replace(second), status: record.OK, has: second, hasNot: first},
		{rule: "removed", before: add(first, second), ops: storetest.Remove(t, first), status: record.OK, has: second, hasNot: first},
		{rule: "removed but absent", ops: storetest.Remove(t, first), status: record.NotFound},
		{
			rule:   "re-signed by a primary",
			before: secondary,
			ops:    next(first, second),
			status: record.OK,
			serial: 4000000,
			has:    second + "|" + sig("SOA", "BBBB"),
			hasNot: first,
		},
		{
			rule:   "a primary removes one that does not exist",
			before: secondary,
			ops:    next(second, first),
			status: record.Refused,
			cause:  record.CauseRule,
		},
	}

	atCurrentLevelAnd(t, record.Level5, func(t *testing.T, level uint16) { runOpsAt(t, level, rows) })
}

// The op that makes older releases accept a change does not appear in the history, which
// secondaries get by IXFR.
func TestHistoryOfSignaturesCoveringNS(t *testing.T) {
	atCurrentLevelAnd(t, record.Level5, testHistoryOfSignaturesCoveringNS)
}

func testHistoryOfSignaturesCoveringNS(t *testing.T, level uint16) {
	s := storetest.NewAt(t, level)
	s.LoadText(exampleZone)
	sig := "example.org. 300 IN RRSIG NS 13 2 300 20300101000000 20200101000000 12345 example.org. AAAA"

	res := s.Must(storetest.Add(t, sig)...)

	v := s.View()
	defer v.Close()
	diffs, ok := v.Journal(record.MustName("example.org"), res.Zones[0].Serial-1)
	require.True(t, ok, "the change is not in the history")

	for d := range diffs {
		var added []string
		for _, set := range d.Added {
			added = append(added, lines("+", set)...)
		}
		require.Len(t, added, 2)
		assert.Contains(t, added[0], "SOA")
		assert.Equal(t, "+"+sig, added[1])
		assert.Len(t, d.Removed, 1)
	}
}

// During an upgrade, all nodes have the same results as the previous releases.
func TestSignatureCoveringNSDuringUpgrade(t *testing.T) {
	level := func(n byte) record.Op {
		return record.SetSettingOp(record.SettingLevel, []byte{0, n})
	}
	upgrading := record.SetSettingOp(record.SettingUpgrade, []byte("{}"))

	tests := []struct {
		rule     string
		settings []record.Op
		want     record.Status
	}{
		{rule: "some nodes run 0.2.0", settings: []record.Op{level(4)}, want: record.OK},
		{rule: "all nodes run 0.3.0 or later", settings: []record.Op{level(4), upgrading}, want: record.Refused},
		{rule: "the upgrade to feature level 5 is finished", settings: []record.Op{level(5)}, want: record.Refused},
		{rule: "the upgrade to feature level 6 is finished", settings: []record.Op{level(6)}, want: record.OK},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.NewAt(t, record.Level1)
			s.LoadText(exampleZone)
			s.Must(tt.settings...)

			c := record.Change{
				Ops: storetest.Add(t, "example.org. 300 IN RRSIG NS 13 2 300 20300101000000 20200101000000 12345 example.org. AAAA"),
			}
			encoded, err := c.AppendBinary(nil) // as the earlier releases propose it
			require.NoError(t, err)

			entry := store.Entry{Index: s.Applied() + 1, Term: 1, Time: 1e18, Changes: [][]byte{encoded}}
			res := s.Store.Apply([]store.Entry{entry})[0][0]

			assert.Equal(t, tt.want, res.Status, res.Reason)
		})
	}
}

func flagged(flags uint8, ops []record.Op) []record.Op {
	for i := range ops {
		ops[i].Flags |= flags
	}
	return ops
}
