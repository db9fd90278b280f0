package history_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// Below record.UndoLevel, the state machine stores the whole text of an undo as the author of a guard
// that it restores.
func TestRestoredGuardDoesNotDescribeItsUndo(t *testing.T) {
	for _, level := range []uint16{record.AttributionLevel - 1, record.AttributionLevel} {
		z := newSharedZoneAt(t, level)
		z.mustApply(z.ops("+www.z.test. 60 A 192.0.2.1")...)
		required := record.RequiredRRset{Text: "www A", Name: record.MustName("www"), Types: []record.Type{record.TypeA}}
		guard := record.Guard{Keeps: []record.RequiredRRset{required}}

		undo := record.Change{
			By: "dan", Undoes: "0123abcd", Reason: record.UndoReason("0123abcd", "but for a.hidden.test A (bob: merger), of ann"),
			Ops: []record.Op{record.SetZoneSettingOp(z.apex, record.ZoneGuard, guard.Encode())},
		}

		undo, _ = undo.AtLevel(level)
		require.Equal(t, record.OK, z.Apply(undo)[0].Status, "level %d", level)

		for _, op := range append(z.ops("-www.z.test. 60 A 192.0.2.1"), record.Op{Kind: record.OpZoneDelete, Name: z.apex}) {
			res := z.apply(record.Change{Ops: []record.Op{op}})
			assert.Equal(t, record.CauseGuard, res.Cause, "level %d, %v", level, op.Kind)
			assert.Contains(t, res.Reason, "0123abcd", "level %d, %v", level, op.Kind)
			assert.NotContains(t, res.Reason, "hidden", "level %d, %v", level, op.Kind)
		}
	}
}
