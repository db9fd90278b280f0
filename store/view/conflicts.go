package view

import (
	"iter"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// Conflicts iterates over the unresolved conflicts of limited writers, writer by writer. A conflict
// is resolved when the writer has written the RRset, when the records of others are gone or its own,
// or when it has not occurred for record.ConflictRetention.
func (v *View) Conflicts(now time.Time) iter.Seq[record.Conflict] {
	return func(yield func(record.Conflict) bool) {
		for _, val := range v.data.Prefix([]byte{layout.Conflict}) {
			if c, ok := record.DecodeConflict(val); ok && c.IsRecent(now.Unix()) && v.hasObstacle(&c) && !yield(c) {
				return
			}
		}
	}
}

// hasObstacle reports whether the cause of a conflict may still exist.
func (v *View) hasObstacle(c *record.Conflict) bool {
	zone, exists := v.FindZone(c.Zone)
	if !exists || c.Kind != record.ConflictTaken {
		return exists
	}
	name, t := c.OtherName, c.OtherType
	data := v.NoteOf(c.Zone, name, t).Disabled
	if val, ok := v.data.Get(layout.AppendSet(nil, layout.Of(t), zone.ID, name.Key(), t)); ok {
		data = append(data, record.Set(val).RRset(name, t).Data...)
	}
	ownerships := v.ClaimsOf(c.Zone, name, t)
	return slices.ContainsFunc(data, func(d []byte) bool { return !ownerships.Of(t, d).IsAvailableTo(c.Writer) })
}
