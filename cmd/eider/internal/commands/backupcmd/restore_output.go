package backupcmd

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/cluster/procedures/restore"
	"github.com/eider-dns/eider/cluster/procedures/restore/statediff"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
)

// restoreOutput returns the functions that print the progress of a restore.
func restoreOutput(c *cli.Context) restore.Output {
	sudo, connection := output.TargetOf(c)
	return restore.Output{
		Sudo: sudo, Connection: connection,

		Noticef: func(format string, a ...any) { output.Notice(c, format, a...) },
		Loaded:  func(loaded zoneload.Loaded) { output.Loaded(c, loaded) },
		Signing: output.SigningProgress(c),
		Kept: func(apex record.Name, serial uint32, reason string) {
			result := output.LoadResult{File: c.Args().First(), Zone: apex.String(), Status: "UNCHANGED", Serial: serial, Reason: reason}
			// The next write notices a closed standard output.
			_ = output.Outcome(c, result, "UNCHANGED zone=%s serial=%d%s", result.Zone, serial, output.FormatNote(reason))
		},
	}
}

// printRestoreReport prints the changes of a dry run to standard output, and the rest to standard
// error.
func printRestoreReport(c *cli.Context, report *restore.Report) error {
	if c.Bool("json") {
		return output.JSON(c, report)
	}
	signs := map[statediff.Change]string{statediff.Removed: "-", statediff.Added: "+", statediff.Changed: "~"}
	for _, d := range report.Changes {
		if d.Kind == statediff.Records {
			output.Line(c, "%s %s", signs[d.Change], d.Name)
		} else {
			output.Line(c, "%s %s: %s", signs[d.Change], describeKind(d), d.Name)
		}
	}
	printOmissions(c, report.NotRestored)
	for _, rule := range report.UnusedRules {
		output.Notice(c, "%s does not exist, but has access rule %d: %s", rule.Missing, rule.ID, rule.Rule)
	}
	return nil
}

// printOmissions prints one line for the items with the same kind, zone and reason.
func printOmissions(c *cli.Context, list []restore.Omission) {
	type group struct{ kind, reason string }
	var order []group
	names := map[group][]string{}
	for _, o := range list {
		g := group{describeKind(o.Difference), o.Reason}
		if names[g] == nil {
			order = append(order, g)
		}
		names[g] = append(names[g], o.Name)
	}
	for _, g := range order {
		items := output.ListSome(names[g])
		if g.kind == replicated.Plural { // the operator has to review all of them
			items = strings.Join(names[g], " ")
		}
		text := fmt.Sprintf("not restored: %s (%s)", g.kind, items)
		if g.reason != "" {
			text += "; " + g.reason
		}
		output.Notice(c, "%s", text)
	}
}

func describeKind(d statediff.Difference) string {
	if d.Zone == "" {
		return string(d.Kind)
	}
	return fmt.Sprintf("%s of %s", d.Kind, d.Zone)
}
