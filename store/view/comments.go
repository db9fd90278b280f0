package view

import (
	"bytes"
	"iter"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// NoteOf returns the comments and disabled records of an RRset
// in the zone with that apex. It may be empty. It is valid while the View is open.
func (v *View) NoteOf(apex, owner record.Name, t record.Type) record.Note {
	id := v.attributesID(apex)
	if id == 0 {
		return record.Note{}
	}
	val, _ := v.data.Get(layout.AppendSet(nil, layout.Note, id, owner.Key(), t))
	n, _ := record.DecodeNote(val) // empty if there is none
	return n
}

// NotedSet is an RRset with its comments and disabled records.
type NotedSet struct {
	record.RRset // without Data and Sigs
	Note         record.Note
}

// KeptNotes returns the comments and disabled records of a deleted zone.
func (v *View) KeptNotes(k *ZoneVersion) iter.Seq[NotedSet] {
	return v.commentsFrom(codec.NotesID(k.Setting(record.ZoneNotes)), "")
}

// Notes iterates over the comments and disabled records of a zone in canonical order, starting at
// the owner from. An RRset may have them without having data.
func (v *View) Notes(apex, from record.Name) iter.Seq[NotedSet] {
	return v.commentsFrom(v.attributesID(apex), from)
}

// commentsFrom iterates over the comments and disabled records of a zone id, starting at a name.
func (v *View) commentsFrom(id uint32, from record.Name) iter.Seq[NotedSet] {
	return func(yield func(NotedSet) bool) {
		if id == 0 {
			return
		}
		prefix := layout.AppendID(nil, layout.Note, id)
		start := prefix
		if from != "" {
			start = append(bytes.Clone(prefix), from.Key()...)
		}
		for key, val := range v.data.From(start, prefix) {
			_, name, t, _ := layout.SplitSet(key)
			owner, err := record.NameFromKey(name)
			n, bad := record.DecodeNote(val)
			if err == nil && bad == nil && !yield(NotedSet{record.RRset{Owner: owner, Type: t}, n}) {
				return
			}
		}
	}
}
