package history

import (
	"errors"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Status of a change that must be confirmed.
const (
	trialPending   = "pending"
	trialConfirmed = "confirmed"
	trialUndone    = "undone"
)

// AutomaticUndo is the author of the undo of a change that was not confirmed in time.
const AutomaticUndo = "not confirmed"

// trialStatus determines the status of unconfirmed changes from the attributions in the journal.
type trialStatus struct {
	open, undone map[string]bool
}

func newTrialStatus(view View) trialStatus {
	s := trialStatus{map[string]bool{}, map[string]bool{}}
	for _, t := range OpenTrials(view) {
		s.open[t.ID] = true
	}
	return s
}

// addLater processes the attribution of a later change.
func (s trialStatus) addLater(a *record.Attribution) {
	if a.Undoes != "" {
		s.undone[a.Undoes] = true
	}
}

// undoneSince reports whether UndoContent has restored a zone after the change with this ID and log
// index. If the attribution is a text, in which any reason may look like an undo, it relies only on
// the cluster's own changes.
func undoneSince(view View, apex record.Name, id string, index uint64) bool {
	all, ok := recentEntries(view, apex)
	if !ok {
		return false
	}
	for entry := range all {
		if entry.Index <= index {
			break
		}
		if a := &entry.Attribution; a.Undoes == id && (!a.FromText || a.Author == AutomaticUndo) {
			return true
		}
	}
	return false
}

// setStatus sets the status in an entry. id is that of its trial, or empty.
func (s trialStatus) setStatus(e *ChangeEntry, id string) {
	switch {
	case id == "":
	case s.open[id]:
		e.Trial = trialPending
	case s.undone[id]:
		e.Trial = trialUndone
	default:
		e.Trial = trialConfirmed
	}
}

// EndsTrial reports whether op is the operation returned by OpenTrial.EndOp.
func EndsTrial(op *record.Op) bool {
	return op.Kind == record.OpSetting && record.IsTrialSetting(op.Type) && len(op.Data) == 0
}

// OverdueTrials returns the IDs of unconfirmed changes that should have been undone some time ago.
// It omits those that wait for a later one (ErrLaterTrial).
func OverdueTrials(view View, now time.Time) (ids []string) {
	list := OpenTrials(view)
	for i := range list {
		t := &list[i]
		if now.UnixNano()-t.Until < int64(undoTimeout) {
			break
		}
		if _, _, err := Undo(view, t, func(record.ZoneSetting) string { return "" }); errors.Is(err, ErrZoneDeleted) {
			continue
		}
		if !slices.ContainsFunc(list, func(o OpenTrial) bool {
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
func (t *OpenTrial) sharesZone(o *OpenTrial) bool {
	return slices.ContainsFunc(t.Zones, func(z record.TrialZone) bool {
		return slices.ContainsFunc(o.Zones, func(other record.TrialZone) bool { return other.Zone == z.Zone })
	})
}
