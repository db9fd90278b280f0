package history

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Status of a change that must be confirmed.
const (
	trialPending   = "pending"
	trialConfirmed = "confirmed"
	trialUndone    = "undone"
)

// undoPrefix precedes the ID of the undone change in the author of an undo.
const undoPrefix = "undo "

// trialStatus determines the status of unconfirmed changes from the authors in the journal: the
// author of an undo contains the ID of the undone change.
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

// addAuthor processes the author of a later change.
func (s trialStatus) addAuthor(by string) {
	if id := undoneBy(by); id != "" {
		s.undone[id] = true
	}
}

// undoneBy returns the ID of the change that was undone by a change with this author, or "".
func undoneBy(by string) string {
	_, rest, _ := strings.Cut(by, undoPrefix)
	id, _, _ := strings.Cut(rest, " ")
	return id
}

// undoneSince reports whether UndoContent has restored a zone after the change with this ID and log
// index.
func undoneSince(view View, apex record.Name, id string, index uint64) bool {
	all, ok := recentEntries(view, apex)
	if !ok {
		return false
	}
	for entry := range all {
		if entry.Index <= index {
			break
		}
		if undoneBy(entry.By) == id {
			return true
		}
	}
	return false
}

// setStatus sets the status in an entry. by is the author as stored in the journal.
func (s trialStatus) setStatus(e *ChangeEntry, by string) {
	_, id := record.CutTrial(by)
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
