package history

import (
	"errors"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// DeletedAbove is the former name of DeletedAncestor.
//
// Deprecated: use DeletedAncestor.
func DeletedAbove(view View, owner record.Name) (store.ZoneVersion, bool) {
	return DeletedAncestor(view, owner)
}

// WasDeleted is the former name of ZoneDeletedError.
//
// Deprecated: use ZoneDeletedError.
func WasDeleted(zv *store.ZoneVersion) error { return ZoneDeletedError(zv) }

// NoZone is the former name of ZoneNotFoundError.
//
// Deprecated: use ZoneNotFoundError.
func NoZone(view View, apex record.Name) error { return ZoneNotFoundError(view, apex) }

// TellsSerial is the former name of ChangesWithSerial.
//
// Deprecated: use ChangesWithSerial.
func TellsSerial(t string) bool { return ChangesWithSerial(t) }

// Would is the former name of PreviewEntries.
//
// Deprecated: use PreviewEntries.
func Would(view View, zones []store.ZoneDiff) []ChangeEntry { return PreviewEntries(view, zones) }

// Done is the former name of AppliedEntries.
//
// Deprecated: use AppliedEntries.
func Done(view View, res record.Result) []ChangeEntry { return AppliedEntries(view, res) }

// Deprecated: Use ErrSerialUnavailable.
var ErrNotKept = ErrSerialUnavailable

// Deprecated: Use DiffLines.
func Lines(view View, zone record.Zone, from, to uint32) ([]DiffLine, error) {
	return DiffLines(view, zone, from, to)
}

// Deprecated: Use EndOp.
func (c *UnconfirmedChange) Over() (record.Precondition, record.Op) { return c.EndOp() }

// Deprecated: Use ErrLaterUnconfirmed.
var ErrLater = ErrLaterUnconfirmed

// Deprecated: Use OverdueChanges.
func Overdue(view View, now time.Time) (ids []string) { return OverdueChanges(view, now) }

// Deprecated: Use Summarize.
func (e *ChangeEntry) Count() { e.Summarize() }

// SplitAuthor returns the author of a change and the owner as which it was made. by is the text
// that the journal stores below record.AttributionLevel.
//
// Deprecated: use the field Attribution of the diff or journal entry.
func SplitAuthor(by string) (author string, owner record.OwnerID) {
	a := record.ParseAttribution(by)
	return a.String(), a.Owner
}

// Rollback returns the change that restores all records of a zone at a serial.
//
// Deprecated: use Restorer.Rollback.
func Rollback(view View, zone record.Zone, serial uint32) (record.Change, error) {
	plan, err := (&Restorer{View: view, Now: time.Now()}).Rollback(zone, serial, "", true)
	return plan.Change, err
}

// Undo returns the change that undoes an unconfirmed one, and what it leaves alone.
//
// Deprecated: use Restorer.UndoUnconfirmed.
func Undo(view View, change *UnconfirmedChange, settings func(record.ZoneSetting) string) (c record.Change, notUndone []string, err error) {
	plan, err := (&Restorer{View: view, Now: time.Now(), SettingName: settings}).UndoUnconfirmed(change)
	return plan.Change, plan.NotUndone, err
}

// UndoContent returns the part of Undo that restores the records of a single zone.
//
// Deprecated: use Restorer.UndoUnconfirmedContent.
func UndoContent(view View, change *UnconfirmedChange, zone record.UnconfirmedZone) (c record.Change, notUndone []string, err error) {
	plan, err := (&Restorer{View: view, Now: time.Now()}).UndoUnconfirmedContent(change, zone)
	return plan.Change, plan.NotUndone, err
}

// ErrNoJournal was returned for a view without a journal.
//
// Deprecated: No function returns it.
var ErrNoJournal = errors.New("this node has no journal")

// EndsTrial is the former name of EndsUnconfirmed.
//
// Deprecated: Use EndsUnconfirmed.
func EndsTrial(op *record.Op) bool {
	return EndsUnconfirmed(op)
}

// OverdueTrials is the former name of OverdueChanges.
//
// Deprecated: Use OverdueChanges.
func OverdueTrials(view View, now time.Time) (ids []string) {
	return OverdueChanges(view, now)
}

// OpenTrial is the former name of UnconfirmedChange.
//
// Deprecated: Use UnconfirmedChange.
type OpenTrial = UnconfirmedChange

// OpenTrials is the former name of UnconfirmedChanges.
//
// Deprecated: Use UnconfirmedChanges.
func OpenTrials(view View) []UnconfirmedChange {
	return UnconfirmedChanges(view)
}

// PartlyUndoneTrials is the former name of PartlyUndoneChanges.
//
// Deprecated: Use PartlyUndoneChanges.
func PartlyUndoneTrials(view View) []UnconfirmedChange {
	return PartlyUndoneChanges(view)
}

// ErrLaterTrial is the former name of ErrLaterUnconfirmed.
//
// Deprecated: Use ErrLaterUnconfirmed.
var ErrLaterTrial = ErrLaterUnconfirmed

// UndoTrial is the former name of UndoUnconfirmed.
//
// Deprecated: Use UndoUnconfirmed.
func (r *Restorer) UndoTrial(c *UnconfirmedChange) (Plan, error) {
	return r.UndoUnconfirmed(c)
}

// UndoTrialContent is the former name of UndoUnconfirmedContent.
//
// Deprecated: Use UndoUnconfirmedContent.
func (r *Restorer) UndoTrialContent(c *UnconfirmedChange, zone record.UnconfirmedZone) (Plan, error) {
	return r.UndoUnconfirmedContent(c, zone)
}

// Trial is the former name of Unconfirmed.
//
// Deprecated: Use Unconfirmed.
func (c *Change) Trial(view View) (UnconfirmedChange, bool) {
	return c.Unconfirmed(view)
}
