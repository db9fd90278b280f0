package history_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// Undoing an unconfirmed change of release 0.4.0 also restores the previous comments and disabled records.
func TestUndoRestoresComments(t *testing.T) {
	apex := record.MustName("trial.test")
	www := apex.Below("www")
	commentOp := func(comment string, disabled ...byte) record.Op {
		var data [][]byte
		for _, last := range disabled {
			data = append(data, []byte{192, 0, 2, last})
		}
		op, err := record.AnnotateOp(apex, www, record.TypeA, 60, []record.Comment{{Time: 1, Text: comment}}, data)
		require.NoError(t, err)
		return op
	}

	for _, before := range [][]record.Op{nil, {commentOp("of before", 7)}} {
		s := storetest.NewAt(t, record.Level6)
		s.LoadText("$ORIGIN trial.test.\n@" + apexData + "www 60 A 192.0.2.1\n")
		if before != nil {
			s.Must(before...)
		}

		state := func() string {
			v := s.View()
			defer v.Close()
			zone, _ := v.FindZone(apex)
			return fmt.Sprint(v.AnnotationOf(apex, www, record.TypeA), v.Get(zone.ID, www.Key(), record.TypeA).RRset(www, record.TypeA))
		}

		was := state()
		disable := storetest.Op(t, record.OpReplaceRRset, "www.trial.test. 60 A 192.0.2.9")
		res := s.Apply(record.Change{
			ID:  record.RequestID{1},
			By:  "ann",
			Ops: []record.Op{disable, commentOp("on trial", 1), record.Confirm(time.Minute)},
		})[0]
		require.Equal(t, record.OK, res.Status)
		require.NotEqual(t, was, state())

		s.RaiseLevel(record.LatestLevel())
		v := s.View()
		plan, err := undoFirstUnconfirmed(v)
		v.Close()

		require.NoError(t, err)
		require.Empty(t, plan.NotUndone)
		assert.Equal(t, record.OK, s.Apply(plan.Change)[0].Status)
		assert.Equal(t, was, state())
	}
}
