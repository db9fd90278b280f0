package history

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Status of a change in the history.
const (
	statusPending      = "pending"
	statusConfirmed    = "confirmed"
	statusUndone       = "undone"
	statusPartlyUndone = "partly undone"
)

// AutomaticUndo is the author of the undo of a change that was not confirmed in time.
const AutomaticUndo = "not confirmed"

// undoStatus determines the status of changes from the attributions of later ones.
type undoStatus struct {
	unconfirmed map[string]string               // by ID: the status of unconfirmed changes that wait for a user
	partly      map[string]map[record.Name]bool // by Attribution.Undoes and zone: whether the last undo left effects
}

func newUndoStatus(view store.Reader) undoStatus {
	s := undoStatus{map[string]string{}, map[string]map[record.Name]bool{}}
	for _, c := range UnconfirmedChanges(view) {
		s.unconfirmed[c.ID] = statusPending
	}
	for _, c := range PartlyUndoneChanges(view) { // a zone that accepts no change has no entry for the undo
		s.unconfirmed[c.ID] = statusPartlyUndone
	}
	return s
}

// addLater processes a later change of a zone. The changes must be passed newest first.
func (s undoStatus) addLater(zone record.Name, number uint64, a *record.Attribution) {
	if a.Undoes == "" || s.undone(number, a) == statusUndone {
		return
	}
	for _, ref := range undoneRefs(a) {
		if s.partly[ref] == nil {
			s.partly[ref] = map[record.Name]bool{}
		}
		if _, known := s.partly[ref][zone]; !known {
			s.partly[ref][zone] = a.Partly
		}
	}
}

// isUndoneIn reports whether a change is undone completely, or has an undo in a zone.
func (s undoStatus) isUndoneIn(zone record.Name, number uint64, a *record.Attribution) bool {
	_, byNumber := s.partly[record.ChangeRef(number)][zone]
	_, byID := s.partly[a.UnconfirmedID][zone]
	return byNumber || byID || s.undone(number, a) == statusUndone
}

// undone returns statusUndone, statusPartlyUndone or "" for a change.
func (s undoStatus) undone(number uint64, a *record.Attribution) string {
	if len(s.partly) == 0 {
		return ""
	}
	zones := s.partly[record.ChangeRef(number)] // an undo by number follows that by ID
	if zones == nil {
		zones = s.partly[a.UnconfirmedID]
	}
	switch {
	case zones == nil:
		return ""
	case slices.Contains(slices.Collect(maps.Values(zones)), true):
		return statusPartlyUndone
	}
	return statusUndone
}

// setStatus sets the status in the entry of a change.
func (s undoStatus) setStatus(e *ChangeEntry, a *record.Attribution) {
	e.Undone = s.undone(e.Change, a)
	switch {
	case a.UnconfirmedID == "":
	case s.unconfirmed[a.UnconfirmedID] == statusPending:
		e.Confirmation = statusPending
		e.Undone = ""
	default:
		e.Undone = cmp.Or(e.Undone, s.unconfirmed[a.UnconfirmedID])
		e.Confirmation = cmp.Or(e.Undone, statusConfirmed)
	}
}

// undoSince returns the attribution of the UndoUnconfirmedContent that has restored a zone after the
// unconfirmed change with this ID and log index. If the attribution is a text, in which any reason
// may look like an undo, it relies only on the cluster's own changes.
func undoSince(view store.Reader, apex record.Name, id string, index uint64) (undo record.Attribution, ok bool) {
	for entry := range view.Recent(apex) {
		if entry.Index <= index {
			break
		}
		if a := entry.Attribution; a.Undoes == id && (!a.FromText || a.Author == AutomaticUndo) {
			return a, true
		}
	}
	return undo, false
}

// EndsUnconfirmed reports whether op is one with which an undo or a confirmation ends an unconfirmed
// change.
func EndsUnconfirmed(op *record.Op) bool {
	if op.Kind != record.OpSetting {
		return false
	}

	removesEntry := record.IsUnconfirmedSetting(op.Type) && op.DeletesSetting()
	return removesEntry || record.IsPartlyUndoneSetting(op.Type)
}

// OverdueChanges returns the IDs of unconfirmed changes that should have been undone some time ago.
// It omits those that wait for a later one (ErrLaterUnconfirmed).
func OverdueChanges(view store.Reader, now time.Time) (ids []string) {
	list := UnconfirmedChanges(view)
	r := Restorer{View: view, Now: now, SettingName: func(record.ZoneSetting) string { return "" }}
	for i := range list {
		t := &list[i]
		if now.UnixNano()-t.Until < int64(undoTimeout) {
			break
		}
		if _, err := r.UndoUnconfirmed(t); errors.Is(err, ErrZoneDeleted) {
			continue
		}
		if !slices.ContainsFunc(list, func(o UnconfirmedChange) bool {
			return o.Index > t.Index && now.UnixNano() < o.Until+int64(undoTimeout) && o.sharesZone(t)
		}) {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

// undoTimeout is the time that an undo may take.
const undoTimeout = 15 * time.Second

// sharesZone reports whether two changes affect the same zone.
func (c *UnconfirmedChange) sharesZone(o *UnconfirmedChange) bool {
	return slices.ContainsFunc(c.Zones, func(z record.UnconfirmedZone) bool { return o.affects(z.Zone) })
}
