package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/history"
)

// printZoneChange prints a change of a zone, and with --diff its records. If withZone is set, the
// line includes the zone and the changed RRsets.
func printZoneChange(c *cli.Context, w io.Writer, e history.ChangeEntry, others bool) error {
	if _, err := fmt.Fprintln(w, formatZoneChange(e, others)); err != nil || !c.Bool("diff") {
		return err
	}
	for _, l := range e.Changes {
		if _, err := fmt.Fprintf(w, "   %s\n", l); err != nil {
			return err
		}
	}
	return nil
}

func formatZoneChange(e history.ChangeEntry, others bool) string {
	zone, what := "", ""
	switch {
	case e.Deleted:
		what = "deleted"
	case e.Start:
		what = "created or loaded"
	default:
		what = formatRecordCounts(e.Again, e.Removed, e.Added)
		if others && len(e.RRsets) > 0 {
			what += " " + strings.Join(e.RRsets, ", ")
		}
		if others && e.More > 0 {
			what += fmt.Sprintf(" and %d more", e.More)
		}
	}
	if others {
		zone = " zone=" + e.Zone
	}
	if e.OwnerID != "" {
		what = "owner=" + string(e.OwnerID) + " " + what
	}
	switch e.Trial {
	case "":
	case "pending":
		what += " (to be confirmed)"
	default:
		what += " (" + e.Trial + ")"
	}
	return fmt.Sprintf("%s index=%d%s serial=%d->%d by=%q %s", e.Time.Format(time.RFC3339), e.Index, zone, e.From, e.To, orDash(e.By), what)
}

// formatRecordCounts formats the number of removed and added records, or the restoration of a
// deleted zone.
func formatRecordCounts(again bool, went, came int) string {
	switch {
	case again && went+came == 0:
		return "restored"
	case again:
		return "created again " + formatCounts(went, came)
	}
	return formatCounts(went, came)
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
