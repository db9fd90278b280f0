package history

import (
	"bytes"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// undoAnnotations restores the previous comments and disabled records, unless they changed again
// after the change on trial.
func (u *zoneUndo) undoAnnotations(apex record.Name) {
	view, ok := u.view.(interface {
		NoteOf(apex, owner record.Name, t record.Type) record.Note
	})
	if !ok {
		return
	}
	for _, n := range u.trial.Notes {
		owner, err := record.ParseName(n.Owner)
		current := view.NoteOf(apex, owner, n.Type)
		encoded, encodeErr := current.Append(nil)
		if current.Empty() {
			encoded = nil
		}
		if err != nil || encodeErr != nil || !bytes.Equal(encoded, n.Is) {
			u.skip("the comments of %s %s", n.Owner, zonefile.TypeString(n.Type))
			continue
		}
		previous, _ := record.DecodeNote(n.Was) // a missing note decodes as an empty one
		removed := record.WithoutRData(n.Type, current.Disabled, previous.Disabled)
		if len(removed) > 0 {
			u.ops = append(u.ops, record.Op{Kind: record.OpRemove, Flags: record.OpNoted, Zone: apex, Owner: owner, Type: n.Type, Data: removed})
		}
		op, err := record.NoteOp(apex, owner, n.Type, previous.TTL, append([]record.Comment{}, previous.Comments...), previous.Disabled)
		if err == nil {
			u.ops = append(u.ops, op)
		}
	}
}
