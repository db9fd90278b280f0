package output

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/util/phrase"
)

// ZoneChange prints a change of a zone, and with --diff its records. If withZone is set, the
// line includes the zone and the changed RRsets.
func ZoneChange(c *cli.Context, w io.Writer, e history.ChangeEntry, withZone bool) error {
	if _, err := fmt.Fprintln(w, FormatZoneChange(e, withZone)); err != nil || !c.Bool("diff") {
		return err
	}
	for _, l := range formatDiffLines(&e) {
		if _, err := fmt.Fprintf(w, "   %s\n", l); err != nil {
			return err
		}
	}
	return nil
}

// Changes is Stream for a list of changes. It then says where the history starts, if that is within their period.
func Changes(
	c *cli.Context, list func(each func(history.ChangeEntry) error) (uint64, history.ShortHistory, error),
	show func(io.Writer, history.ChangeEntry) error,
) error {
	var short history.ShortHistory
	err := Stream(c, func(each func(history.ChangeEntry) error) (index uint64, err error) {
		index, short, err = list(each)
		return index, err
	}, show)

	for _, text := range short.Notices() {
		Notice(c, "%s", text)
	}
	return err
}

// formatDiffLines returns the records and attributes that a change removed and added.
func formatDiffLines(e *history.ChangeEntry) (lines []string) {
	withComment := func(text string, words ...string) string {
		if comment := strings.TrimSpace(strings.Join(words, " ")); comment != "" {
			return text + " ; " + comment
		}
		return text
	}

	for _, l := range e.Changes {
		lines = append(lines, withComment(l.String(), operator.DescribeOwnership(l.OwnerID, l.Expires)))
	}

	for _, l := range e.Attributes {
		text := l.Sign + " " + l.Name + " " + l.Type
		state := ""
		if l.RData == "" {
			lines = append(lines, fmt.Sprintf("%s ; comment %q", text, l.Comment))
			continue
		}
		if l.TTL != nil {
			text = fmt.Sprintf("%s %s %d %s", l.Sign, l.Name, *l.TTL, l.Type)
		}
		if l.Disabled {
			state = "disabled"
		}
		lines = append(lines, withComment(text+" "+l.RData, state, operator.DescribeOwnership(l.OwnerID, l.Expires)))
	}
	return lines
}

// FormatZoneChange returns the line of ZoneChange.
func FormatZoneChange(e history.ChangeEntry, withZone bool) string {
	zone := ""
	what := ""
	switch {
	case e.Deleted:
		what = "deleted"
	case e.Start:
		what = "created or loaded"
	default:
		what = formatRecordCounts(&e)
		if e.Annotated > 0 {
			what = strings.TrimPrefix(fmt.Sprintf("%s ~%d", what, e.Annotated), "SOA ")
		}
		if withZone && len(e.RRsets) > 0 {
			what += " " + strings.Join(e.RRsets, ", ")
		}
		if withZone {
			what += phrase.AndMore(" ", e.More)
		}
	}

	if withZone {
		zone = " zone=" + e.Zone
	}
	if e.OwnerID != "" {
		what = "owner=" + string(e.OwnerID) + " " + what
	}
	switch status := cmp.Or(e.Confirmation, e.Undone); status {
	case "": // neither a trial nor undone
	case "pending":
		what += " (to be confirmed)"
	default:
		what += " (" + status + ")"
	}
	if e.Archived {
		what += " (too old for undo)"
	}

	start := fmt.Sprintf("%s index=%d%s serial=%d->%d", e.Time.Format(time.RFC3339), e.Index, zone, e.From, e.To)
	if e.Change != 0 { // only a change that an undo can reverse has a number
		start += fmt.Sprintf(" change=%d", e.Change)
	}
	return fmt.Sprintf("%s by=%q %s", start, OrDash(e.By), what)
}

// formatRecordCounts formats the number of removed and added records, or the restoration of a
// deleted zone.
func formatRecordCounts(e *history.ChangeEntry) string {
	switch {
	case !e.Again:
		return formatCounts(e.Removed, e.Added)
	case e.Removed+e.Added > 0:
		return "created again " + formatCounts(e.Removed, e.Added)
	case e.Recreated:
		return "created again"
	}
	return "restored"
}

// formatCounts formats the number of removed and added records: "+1", "-1 +2", or "SOA" if only
// that changed.
func formatCounts(went, came int) string {
	switch {
	case went == 0 && came == 0:
		return "SOA"
	case went == 0:
		return fmt.Sprintf("+%d", came)
	case came == 0:
		return fmt.Sprintf("-%d", went)
	}
	return fmt.Sprintf("-%d +%d", went, came)
}
