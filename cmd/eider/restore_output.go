package main

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/cmd/eider/internal/restore"
	"github.com/eider-dns/eider/cmd/eider/internal/statediff"
	"github.com/eider-dns/eider/store/record"
)

// restoreOutput returns the functions that print the progress of a restore.
func restoreOutput(c *cli.Context) restore.Output {
	return restore.Output{
		Noticef: func(format string, a ...any) { printNotice(c, format, a...) },
		Loaded:  func(loaded zoneload.Loaded) { printLoaded(c, loaded) },
		Signing: signingProgress(c),
		Kept: func(apex record.Name, serial uint32, reason string) {
			result := loadResult{File: c.Args().First(), Zone: apex.String(), Status: "UNCHANGED", Serial: serial, Reason: reason}
			// The next write notices a closed standard output.
			_ = printOutcome(c, result, "UNCHANGED zone=%s serial=%d%s", result.Zone, serial, formatNote(reason))
		},
	}
}

// printRestoreReport prints the changes of a dry run to standard output, and the rest to standard
// error.
func printRestoreReport(c *cli.Context, report *restore.Report) error {
	if c.Bool("json") {
		return writeJSON(c, report)
	}
	signs := map[statediff.Change]string{statediff.Removed: "-", statediff.Added: "+", statediff.Changed: "~"}
	for _, d := range report.Changes {
		if d.Kind == statediff.Records {
			printLine(c, "%s %s", signs[d.Change], d.Name)
		} else {
			printLine(c, "%s %s: %s", signs[d.Change], describeKind(d), d.Name)
		}
	}
	printOmissions(c, report.NotRestored)
	for _, rule := range report.UnusedRules {
		printNotice(c, "%s does not exist, but has access rule %d: %s", rule.Missing, rule.ID, rule.Rule)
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
		text := fmt.Sprintf("not restored: %s (%s)", g.kind, listSome(names[g]))
		if g.reason != "" {
			text += "; " + g.reason
		}
		printNotice(c, "%s", text)
	}
}

func describeKind(d statediff.Difference) string {
	if d.Zone == "" {
		return string(d.Kind)
	}
	return fmt.Sprintf("%s of %s", d.Kind, d.Zone)
}

// listSome lists the first names, and the number of others.
func listSome(names []string) string {
	const most = 10
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
