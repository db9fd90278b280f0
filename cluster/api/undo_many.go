package api

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
	"github.com/eider-dns/eider/zonefile"
)

// Undoing many changes takes two requests: getUndoable lists the changes of a period, and
// postUndoChanges reverses those whose numbers it gets. The second is no transaction: it submits one undo
// after another, and reports the changes that remain. A "batch" is several changes with a common undo.

const (
	// maxUndoEntries is the maximum number of changes that are undone together. In a list, each zone of a
	// change counts.
	maxUndoEntries = 50_000
	// maxUndoWarnings is the number of warnings in the response.
	maxUndoWarnings = 20
	// maxUndoRaces is the number of times that an undo is planned again after others have changed its names.
	maxUndoRaces = 10

	// undoPatience is the time that a request waits for a leader between two undos. If it gave up at once,
	// the history that it has secured would be lost.
	undoPatience = time.Minute
	undoPause    = 100 * time.Millisecond
)

// newSelection returns the selection of all changes that the caller may undo. In a zone where access
// rules limit the caller, these are only the caller's own changes.
func newSelection(c *endpoint.Call, view store.Reader) history.Selection {
	mayUndo := func(part *store.JournalEntry) bool {
		if !isPartVisible(view, part) {
			return false
		}
		return !endpoint.IsLimited(view, part.Zone) || part.Attribution.Author == record.Author(c.Caller.Who)
	}
	return history.Selection{MayUndo: mayUndo, IsAutomatic: history.IsAutomaticAuthor}
}

// openCurrentView is OpenView for handlers that would give wrong results without the latest changes.
func openCurrentView(c *endpoint.Call) (store.Reader, error) {
	var view store.Reader
	errStale := endpoint.Errorf(http.StatusServiceUnavailable, "not done, may be repeated: no leader confirms that this node is current")
	isStale := func(err error) bool { return errors.Is(err, errStale) }

	err := sleep.Retry(c.R.Context(), undoPause, endpoint.WriteLeaderWait, isStale, func() (err error) {
		c.W.Header().Del("Eider-Stale")
		if view, err = c.OpenView(); err != nil {
			return err
		}
		if c.W.Header().Get("Eider-Stale") != "" || !view.Resident() {
			view.Close()
			return errStale
		}
		return nil
	})
	return view, err
}

// getUndoable lists the changes of a period.
func getUndoable(c *endpoint.Call) error {
	f, err := client.ParseChangesFilter(c.R.URL.Query())
	switch {
	case err != nil:
		return endpoint.Invalidf("%v", err)
	case f.Since.IsZero():
		return endpoint.InvalidField("since", "missing start of the period; for example 2026-12-20T03:00:00Z")
	case !f.Until.IsZero() && !f.Until.After(f.Since):
		return endpoint.InvalidField("until", "the end of the period is not after its start")
	}

	view, err := openCurrentView(c)
	if err != nil {
		return err
	}
	defer view.Close()

	if _, err := history.List(view, history.Filter{Zone: f.Zone}); err != nil {
		return endpoint.NotFoundf("%v", err)
	}

	all := endpoint.Unrestricted(view)
	selection := newSelection(c, view)
	selection.Since = f.Since
	selection.Until = f.Until
	selection.Zone = f.Zone
	selection.Author = f.By
	selected := history.Select(all, &selection)

	out := client.UndoableChanges{Index: view.Index(), Changes: []history.ChangeEntry{}, LeftOut: selected.LeftOut}
	for _, change := range selected.Changes {
		for _, e := range change.Entries(all) {
			endpoint.HideClosedNames(view, &e, false)
			out.Changes = append(out.Changes, e)
		}
		if len(out.Changes) > maxUndoEntries {
			return endpoint.Invalidf("the period has more than %d changes; undo it in parts, starting with the latest", maxUndoEntries)
		}
	}

	if len(out.Changes) == 0 {
		out.OtherAuthors = selected.Authors
	}
	out.FromChange = selected.FromChange
	out.ShortHistory = zonesWithVisibleHistory(view, selection.ZonesWithShortHistory(all))

	// In a short history, the first change is not the start of the period.
	if len(out.Changes) == 0 && out.FromChange != 0 && len(out.ShortHistory) == 0 {
		out.Differences = selected.Differences(all, &selection, seesAllRecords(view))
	}
	return c.WriteJSON(http.StatusOK, out)
}

// seesAllRecords returns a function that reports whether a view has all records of a visible zone.
func seesAllRecords(view store.Reader) func(record.Name) bool {
	return func(apex record.Name) bool { return !endpoint.IsPartial(view, apex) }
}

// zonesWithVisibleHistory returns the names of those zones whose history the caller may read.
func zonesWithVisibleHistory(view store.Reader, zones []record.Name) (names []string) {
	for _, apex := range zones {
		if isHistoryVisible(view, apex) {
			names = append(names, apex.String())
		}
	}
	return names
}

// postUndoChanges reverses many changes, each with an undo of its own or in a batch.
func postUndoChanges(c *endpoint.Call) error {
	var body client.UndoRequest
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	if len(body.Changes) == 0 || len(body.Changes) > maxUndoEntries {
		return endpoint.InvalidField("changes", "expected 1 to %d numbers of changes, as GET %s/undo lists them",
			maxUndoEntries, endpoint.EiderPath)
	}
	options, err := c.ChangeOptions()
	if err != nil {
		return err
	}

	view, err := openCurrentView(c)
	if err != nil {
		return err
	}
	defer view.Close()

	selection := newSelection(c, view)
	selection.Numbers = slices.Compact(slices.Sorted(slices.Values(body.Changes)))
	selection.FromChange = min(body.FromChange, selection.Numbers[0])
	if body.Zone != "" {
		if selection.Zone, err = zonefile.ParseName(body.Zone); err != nil {
			return endpoint.InvalidField("zone", "%v", err)
		}
	}

	// With a key, all undos would have one request ID, and get the result of the first.
	c.R.Header.Del(endpoint.IdempotencyKey[0])

	all := endpoint.Unrestricted(view)
	selected := history.Select(all, &selection)
	u := bulkUndo{call: c, options: options, secured: history.Secure(all), zones: map[record.Name]bool{}}
	u.addUnselected(selected, selection.Numbers)

	// The journals may have dropped diffs since the list was made, above all if this request repeats one
	// that another node had started.
	if selection.Zone == "" {
		u.report.ShortHistory = zonesWithVisibleHistory(view, selected.ZonesWithDroppedParts(all))
	}

	for _, batch := range selected.Batches() {
		err := u.undo(batch)
		if statusOf(err) == http.StatusServiceUnavailable && len(u.zones) > 0 { // that status promises that nothing was changed
			return endpoint.Errorf(http.StatusGatewayTimeout, "stopped after some undos: %v", err)
		}
		if err != nil {
			return err
		}
	}
	return u.respond(selected, &selection)
}

// bulkUndo is the state of a request that reverses many changes.
type bulkUndo struct {
	call    *endpoint.Call
	options operator.ChangeOptions
	secured *history.SecuredHistory // the history from before the first undo, which later ones may displace

	report client.UndoReport
	zones  map[record.Name]bool // that the request has changed
}

// addUnselected reports the requested changes that need no undo, or can have none.
func (u *bulkUndo) addUnselected(selected *history.Selected, numbers []uint64) {
	isSelected := map[uint64]bool{}
	for _, change := range selected.Changes {
		isSelected[change.Number] = true
	}

	isCanceled := map[uint64]bool{}
	for _, number := range selected.Canceled {
		isCanceled[number] = true
	}

	var partly, missing []uint64
	for _, number := range slices.Backward(numbers) {
		switch isUndone, hasOmissions := selected.EarlierUndo(number); {
		case isSelected[number]: // undo reports it
		case isCanceled[number]:
			u.report.Unchanged++
		case isUndone && hasOmissions:
			partly = append(partly, number)
		case isUndone:
			u.report.Undone++
		default:
			missing = append(missing, number)
		}
	}

	u.addRemaining(partly, true, "an earlier undo had to leave some records alone; the history names them")
	u.addRemaining(missing, false, "no longer in the history, or an automatic change or an undo")
}

// addRemaining reports changes that are not undone or, with partly, not completely.
func (u *bulkUndo) addRemaining(numbers []uint64, partly bool, reason string) {
	if len(numbers) > 0 {
		u.report.Remaining = append(u.report.Remaining, client.RemainingChange{Changes: numbers, Partly: partly, Reason: reason})
	}
}

// undo reverses a change or a batch, and reports the outcome. It returns an error only if no further undo
// can succeed.
func (u *bulkUndo) undo(change *history.Change) error {
	ctx := u.call.R.Context()
	races := 0
	isTemporary := func(err error) bool {
		status := statusOf(err)
		if status == http.StatusPreconditionFailed {
			races++
			return races <= maxUndoRaces
		}
		return status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout
	}

	var parts []*history.Change
	var submitted history.Omissions
	err := sleep.Retry(ctx, undoPause, undoPatience, isTemporary, func() (err error) {
		u.call.ExtendWriteDeadline()
		parts, err = u.attempt(change, &submitted)
		return err
	})

	switch status := statusOf(err); {
	case ctx.Err() != nil:
		return endpoint.Errorf(http.StatusServiceUnavailable, "the request was interrupted; a repetition undoes the remaining changes")
	case err == nil: // attempt has reported the outcome, or returned the parts
	case status/100 == 4 && status != http.StatusUnauthorized: // a 4xx refusal of this undo; others may succeed
		u.addRemaining(change.Numbers(), false, err.Error())
	default:
		return err
	}

	for _, part := range parts {
		if err := u.undo(part); err != nil {
			return err
		}
	}
	return nil
}

// statusOf returns the HTTP status of an error, or 0 if it has none.
func statusOf(err error) int {
	e, ok := errors.AsType[*endpoint.Error](err)
	if !ok {
		return 0
	}
	return e.Status
}

// attempt plans and submits an undo. It returns the parts of a batch if these must be undone instead.
// submitted has the omissions of the last undo that was submitted for the change.
func (u *bulkUndo) attempt(change *history.Change, submitted *history.Omissions) ([]*history.Change, error) {
	c := u.call

	// If this node lags, the preconditions of the undo fail.
	all, err := c.Admin.LocalView()
	if err != nil {
		return nil, endpoint.Errorf(http.StatusServiceUnavailable, "%v", err)
	}
	defer all.Close()
	if !all.Resident() {
		return nil, endpoint.Errorf(http.StatusServiceUnavailable, "this node is loading its data")
	}

	// The outcome of the previous attempt may have been unknown.
	if u.secured.HasUndo(all, change) {
		u.addUndone(change, submitted)
		return nil, nil
	}

	view := c.Restrict(all)
	if err := authorizeUndo(c, view, change, change.Parts); err != nil {
		return nil, err
	}

	plan, err := c.Admin.PlanUndo(c.R.Context(), u.secured.With(all), change, u.options)
	if parts := change.Split(&plan, err); parts != nil {
		return parts, nil
	}
	if err != nil {
		return nil, endpoint.Errorf(http.StatusConflict, "%v", endpoint.VisibilityOf(view).Error(err))
	}
	if !plan.HasEffect() {
		u.report.Unchanged += len(change.Numbers())
		return nil, nil
	}

	*submitted = endpoint.VisibilityOf(view).Omissions(plan.Omissions)
	_, err = c.Submit(plan.Change)
	c.W.Header().Del("Eider-Warning") // it would grow with each undo
	if err == nil {
		u.addUndone(change, submitted)
	}
	return nil, err
}

// addUndone reports a change that has its undo.
func (u *bulkUndo) addUndone(change *history.Change, omissions *history.Omissions) {
	for i := range change.Parts {
		u.zones[change.Parts[i].Zone] = true
	}

	u.report.EndedLeases += omissions.EndedLeases
	if len(omissions.NotUndone) == 0 {
		u.report.Undone += len(change.Numbers())
		return
	}
	u.addRemaining(change.Numbers(), true, omissions.Annotate(record.Result{}).Reason)
}

func (u *bulkUndo) respond(selected *history.Selected, selection *history.Selection) error {
	view, err := u.call.Admin.LocalView()
	if err != nil {
		return fmt.Errorf("the changes were processed, but the result cannot be read: %w", err)
	}
	defer view.Close()

	out := u.report
	out.Index = view.Index()
	out.Status = record.Unchanged.String()
	if out.Undone > 0 || len(u.zones) > 0 {
		out.Status = record.OK.String()
	}

	for _, apex := range slices.Sorted(maps.Keys(u.zones)) {
		if zone, ok := record.ZoneAt(view, apex); ok {
			out.Zones = append(out.Zones, client.ZoneSerial{Zone: apex.String(), Serial: zone.Serial})
		}
	}

	if selection.FromChange != 0 {
		if !view.Resident() {
			return endpoint.Errorf(http.StatusGatewayTimeout, "the result cannot be compared, since this node is loading its data")
		}
		out.Differences = selected.Differences(u.secured.With(view), selection, seesAllRecords(u.call.Restrict(view)))
	}

	warnings := u.call.Warnings()
	out.Warnings = warnings[:min(len(warnings), maxUndoWarnings)]
	return u.call.WriteJSON(http.StatusOK, out)
}
