package migratecmd

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/questions"
	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/phrase"
)

// maxDifferenceLines is the number of lines printed for a difference; --json prints all.
const maxDifferenceLines = 12

// serialAheadWarning explains why a result without differences may be incomplete: queries that are
// generated from the zones of NEW do not include names that only OLD has.
const serialAheadWarning = "a higher serial is normal if NEW signs the zone or is its primary; " +
	"only if `eider cluster health` shows transfer_failed, NEW may lack names that were not compared: " +
	"then run `eider zone refresh ZONE --force`, and compare again"

// warnSerialAhead warns if NEW has a higher serial for any zone.
func warnSerialAhead(c *cli.Context, s compare.Summary) {
	if slices.ContainsFunc(s.Groups, func(g compare.Group) bool { return g.Cause == compare.SerialAhead }) {
		output.Notice(c, "%s", serialAheadWarning)
	}
}

// printComparison prints the number of queries, then the differences by cause.
func printComparison(w io.Writer, s compare.Summary, left *questions.Skipped, all bool) error {
	text := fmt.Sprintf("%s, %s%s", formatCountOf(s.Questions, "query"), formatCountOf(s.Differences, "difference"), formatSkipped(left))
	if s.Moved > 0 {
		text += fmt.Sprintf("; %s matched on a retry, because zones changed during the comparison", formatCountOf(s.Moved, "response"))
	}
	for _, server := range []struct {
		name string
		of   compare.Server
	}{{"OLD", s.Old}, {"NEW", s.New}} {
		if server.of.Repeated > 0 {
			text += fmt.Sprintf("; %s was slow to answer %s", server.name, formatCountOf(server.of.Repeated, "query"))
		}
	}
	if _, err := fmt.Fprintln(w, text); err != nil {
		return err
	}

	hasIgnoredHeading := false
	for _, g := range s.Groups {
		if !g.Counts {
			if !hasIgnoredHeading {
				fmt.Fprintln(w, "\nIgnored, because servers may legitimately differ:")
			}
			hasIgnoredHeading = true
			fmt.Fprintf(w, "  %s  %s: %s\n", formatCount(g.Count), g.Cause.Label(), g.Text)
			continue
		}

		detail := ""
		if g.Detail != "" {
			detail = " (" + g.Detail + ")"
		}
		fmt.Fprintf(w, "\n%s  %s%s: %s\n", formatCount(g.Count), g.Cause.Label(), detail, g.Text)
		if all {
			continue // all differences were already printed
		}
		for _, d := range g.Examples {
			if err := printDifference(w, d, "  "); err != nil {
				return err
			}
		}
	}
	return nil
}

// printDifference prints a query and the parts of the responses that differ. Without an indent, it stands
// below no heading, and also names its cause.
func printDifference(w io.Writer, d compare.Difference, indent string) error {
	text := fmt.Sprintf("%s%s", indent, d.Question)
	if indent == "" {
		text += fmt.Sprintf("  ; %s", d.Cause)
	}

	lines := d.Lines()
	for i, l := range lines {
		if i == maxDifferenceLines {
			text += fmt.Sprintf("\n%s    and %s", indent, phrase.Count(len(lines)-i, "more line"))
			break
		}
		text += "\n" + indent + "  " + l
	}
	_, err := fmt.Fprintln(w, text)
	return err
}

// differenceJSON returns a difference for --json.
func differenceJSON(d compare.Difference) any {
	old, new := d.ReplyTexts()
	return struct {
		Name   string            `json:"name"`
		Type   string            `json:"type"`
		RD     bool              `json:"rd,omitempty"`
		CD     bool              `json:"cd,omitempty"`
		DO     bool              `json:"do,omitempty"`
		Cause  string            `json:"cause"`
		Detail string            `json:"detail,omitempty"`
		Old    compare.ReplyText `json:"old"`
		New    compare.ReplyText `json:"new"`
	}{
		d.Question.Name.String(), compare.TypeName(d.Question.Type), d.Question.Flags&reply.RD != 0,
		d.Question.Flags&reply.CD != 0, d.Question.DO,
		string(d.Cause), d.Detail, old, new,
	}
}

// summaryJSON returns the summary for --json.
func summaryJSON(s compare.Summary, left *questions.Skipped) any {
	type group struct {
		Cause  string `json:"cause"`
		Detail string `json:"detail,omitempty"`
		Counts bool   `json:"counts"` // counted as a difference
		Count  uint64 `json:"questions"`
		Text   string `json:"text"`
	}
	type server struct {
		Repeated uint64 `json:"repeated"`
		TCP      uint64 `json:"tcp"`
		Silent   uint64 `json:"silent"`
	}

	groups := []group{}
	for _, g := range s.Groups {
		groups = append(groups, group{string(g.Cause), g.Detail, g.Counts, g.Count, g.Text})
	}
	return struct {
		Questions   uint64            `json:"questions"`
		Again       uint64            `json:"came_again"`
		Differences uint64            `json:"differences"`
		Moved       uint64            `json:"alike_when_asked_again"`
		Groups      []group           `json:"causes"`
		LeftOut     map[string]uint64 `json:"left_out,omitempty"`
		Old         server            `json:"old"`
		New         server            `json:"new"`
	}{s.Questions, s.Again, s.Differences, s.Moved, groups, left.Counts(), server(s.Old), server(s.New)}
}

// formatCountOf is [phrase.Count] with thousands separators.
func formatCountOf(n uint64, noun string) string {
	return formatCount(n) + " " + phrase.Plural(n, noun)
}

// formatCount formats a number with thousands separators.
func formatCount(n uint64) string {
	text := strconv.FormatUint(n, 10)
	for at := len(text) - 3; at > 0; at -= 3 {
		text = text[:at] + "," + text[at:]
	}
	return text
}
