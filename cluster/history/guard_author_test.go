package history_test

import (
	"strings"
	"testing"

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
			Ops: []record.Op{{Kind: record.OpZoneSetting, Owner: z.apex, Type: record.ZoneGuard, Data: [][]byte{guard.Encode()}}},
		}
		undo, _ = undo.AtLevel(level)
		if res := z.Apply(undo)[0]; res.Status != record.OK {
			t.Fatalf("level %d: the undo failed: %s", level, res.Reason)
		}
		for _, op := range append(z.ops("-www.z.test. 60 A 192.0.2.1"), record.Op{Kind: record.OpZoneDelete, Owner: z.apex}) {
			res := z.apply(record.Change{Ops: []record.Op{op}})
			if res.Cause != record.CauseGuard || !strings.Contains(res.Reason, "0123abcd") || strings.Contains(res.Reason, "hidden") {
				t.Errorf("level %d, %v: %s", level, op.Kind, res.Reason)
			}
		}
	}
}
