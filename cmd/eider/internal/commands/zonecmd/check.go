package zonecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/dryrun"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

func checkZoneFiles(c *cli.Context) error {
	sources, err := sourcesOrZoneAndFile(c)
	if err != nil {
		return err
	}

	var guard record.Guard
	if text := c.String("guard"); text != "" {
		if guard, err = zoneconfig.ParseGuard(text); err != nil {
			return cmdline.Errorf(c, "--guard: %w", err)
		}
	}

	hasInvalidFile := false
	for _, src := range sources {
		result, err := checkZoneFile(c, src, &guard)
		if err != nil {
			hasInvalidFile = true
			result.Status = "ERROR"
			result.Reason = err.Error()
		}

		switch {
		case c.Bool("json"):
			if err := output.JSON(c, result); err != nil {
				return err
			}
		case err != nil:
			output.Notice(c, "zone check: %v", err)
		default:
			output.Line(c, "OK zone=%s records=%d file=%s", result.Zone, result.Records, result.File)
		}
	}

	if hasInvalidFile {
		return exit.QuietError{}
	}
	return nil
}

// checkZoneFile prints the findings about a file. The result describes the file even if it is invalid.
func checkZoneFile(c *cli.Context, src zoneload.Source, guard *record.Guard) (output.LoadResult, error) {
	examined, err := zoneload.ExamineFile(c.Context, src, c.Bool("lenient"), guard)
	report := examined.Report

	var zones []string
	for _, apex := range report.Summary.Apexes {
		zones = append(zones, apex.String())
	}
	result := output.LoadResult{File: src.Path, Zone: strings.Join(zones, " "), Status: "OK", Records: report.Summary.Records}

	if err := printFindings(c, src.Path, report, err); err != nil {
		return result, err
	}
	if err := printZoneFindings(c, src.Path, &examined); err != nil {
		return result, err
	}
	return result, checkGuard(src, guard)
}

// printZoneFindings prints the findings about the zones of a file, without the commands for a node.
func printZoneFindings(c *cli.Context, path string, examined *zoneload.Examined) error {
	warnings := 0
	for _, f := range examined.Findings {
		kind := "notice"
		if !f.IsNotice() {
			kind = "warning"
			warnings++
		}
		output.Notice(c, "%s: %s: %s", path, kind, cmp.Or(dryrun.NewWarning("", dryrun.Subject{}, f.String()).Message, f.String()))
	}
	if warnings > 0 && c.Bool("strict") {
		return fmt.Errorf("%s: %s", path, phrase.Count(warnings, "warning"))
	}
	return examined.Refusal
}

// checkGuard returns an error if a zone file violates a guard.
func checkGuard(src zoneload.Source, guard *record.Guard) error {
	if len(guard.Keeps) == 0 {
		return nil
	}
	broken, err := zoneload.GuardViolations(src, guard)
	if err == nil && len(broken) > 0 {
		err = fmt.Errorf("%s: %s", src.Path, strings.Join(broken, "; "))
	}
	return err
}

// printFindings prints the findings in a file. It returns the only error, or the number of errors,
// if the file is invalid.
func printFindings(c *cli.Context, path string, report zonefile.Report, err error) error {
	if err != nil {
		return err
	}
	bad := report.Errors()
	var only error
	for _, f := range report.Findings {
		if f.Fatal && bad == 1 {
			only = errors.New(strings.Replace(f.String(), "error: ", "", 1))
			continue
		}
		output.Notice(c, "%s", f)
	}
	if report.More > 0 {
		output.Notice(c, "%s: %s", path, phrase.AndMore("", report.More))
	}
	switch odd := len(report.Findings) - bad; {
	case only != nil:
		return only
	case bad > 0:
		return fmt.Errorf("%s: %s", path, phrase.Count(bad, "error"))
	case odd > 0 && c.Bool("strict"):
		return fmt.Errorf("%s: %s", path, phrase.Count(odd, "warning"))
	}
	return nil
}

// warnLikelyMistakes prints warnings about likely mistakes in the records that a change adds. next is
// the content of the zone after the change. It returns the warnings, which the node may send again.
func warnLikelyMistakes(c *cli.Context, d *draft.Diff, next *draft.Content) (warnings []string) {
	exists := func(name record.Name) bool { return mayExist(next, name) }

	for i := range d.Added {
		set := &d.Added[i]
		for _, data := range set.Data {
			if mistake := zonefile.LikelyMistake(next.Apex(), set.Name, set.Type, data, exists); mistake != "" {
				output.Warning(c, "%s", mistake)
				warnings = append(warnings, mistake)
			}
		}
	}
	return warnings
}

// mayExist reports whether a name has records in a zone, or may exist because of a delegation or a
// wildcard below the apex.
func mayExist(zone *draft.Content, name record.Name) bool {
	if len(zone.TypesAt(name)) > 0 {
		return true
	}

	for ancestor := name; !ancestor.Equal(zone.Apex()) && ancestor != record.Root; ancestor = ancestor.Parent() {
		if slices.Contains(zone.TypesAt(ancestor), record.TypeNS) {
			return true
		}
		if ancestor != name && len(zone.TypesAt("\x01*"+ancestor)) > 0 {
			return true
		}
	}
	return false
}

// omitWarnings returns a context that collects the node's warnings, and a function that passes those
// that are not printed yet on to ctx.
func omitWarnings(ctx context.Context, printed []string) (context.Context, func()) {
	if len(printed) == 0 {
		return ctx, func() {}
	}

	collecting := operator.WithWarnings(ctx)
	return collecting, func() {
		warnings, hints := operator.WarningsOf(collecting).Texts()
		for _, text := range warnings {
			if !slices.Contains(printed, text) {
				operator.Warn(ctx, text)
			}
		}
		for _, text := range hints {
			operator.Hint(ctx, text)
		}
	}
}
