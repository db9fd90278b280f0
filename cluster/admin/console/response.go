package console

import (
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// ResponseLine returns the response line for the result of a change, without the line end.
func ResponseLine(res record.Result) string { return formatResult(res) }

// OmitAutomaticCatalog removes the catalog of all zones from the result of ops that create or delete a
// zone without naming a catalog: scripts expect only their own zones. open may return nil.
func OmitAutomaticCatalog(res record.Result, ops []record.Op, open func() store.Reader) record.Result {
	addsOrRemovesZone := func(op record.Op) bool {
		switch op.Kind {
		case record.OpZoneCreate, record.OpZoneDelete, record.OpZoneUndelete:
			return true
		case record.OpZoneEnsure:
			return len(res.Zones) > 1 // otherwise no catalog was added to the result, which spares most lines a view
		}
		return false
	}
	if !slices.ContainsFunc(ops, addsOrRemovesZone) {
		return res
	}

	view := open()
	if view == nil {
		return res
	}
	defer view.Close()

	catalog, _ := record.AllZonesCatalog(view, view.Setting(record.SettingAllZones))
	namesCatalog := func(op record.Op) bool {
		return op.Name.Equal(catalog) || op.IsZoneSetting(record.ZoneMember)
	}
	if catalog != "" && !slices.ContainsFunc(ops, namesCatalog) {
		res.Zones = slices.DeleteFunc(slices.Clone(res.Zones), func(z record.ZoneSerial) bool { return z.Zone.Equal(catalog) })
	}
	return res
}

// formatResult returns the response line for an applied or refused change, without the line end.
func formatResult(res record.Result, notes ...string) string {
	if res.Status == record.Refused {
		reason := res.Reason
		if reason == "" {
			reason = "the change violates a rule"
		}
		return "REFUSED: " + operator.Sanitize(reason)
	}

	var b strings.Builder
	b.WriteString(res.Status.String())
	b.WriteString(" index=")
	b.WriteString(strconv.FormatUint(res.Index, 10))
	for _, z := range res.Zones[:min(len(res.Zones), record.MaxResultZones)] {
		b.WriteString(" zone=")
		b.WriteString(z.Zone.String())
		b.WriteString(" serial=")
		b.WriteString(strconv.FormatUint(uint64(z.Serial), 10))
	}

	if res.Change != 0 {
		b.WriteString(" change=")
		b.WriteString(strconv.FormatUint(res.Change, 10))
	}

	if res.Reason != "" {
		notes = append(notes, res.Reason)
	}
	return operator.Sanitize(b.String() + formatNotes(notes))
}

// formatNotes returns the end of a response line that contains notes.
func formatNotes(notes []string) string {
	if len(notes) == 0 {
		return ""
	}
	return " note=" + strconv.Quote(strings.Join(notes, "; "))
}

// formatError returns the response line for a change without a result. It distinguishes changes
// that were not applied from those that may have been.
func formatError(err error) string {
	outcome := operator.OutcomeOf(err)
	text := outcome.Message(operator.Sanitize(outcome.Detail(err)))
	if outcome == operator.Failed {
		return "ERROR: " + text
	}
	return "UNAVAILABLE: " + text
}
