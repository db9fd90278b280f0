package zonecmd

import (
	"bytes"
	"context"
	"errors"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zonereplace"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

const flagFromTransfer = "from-transfer"

// newReplacer returns a replacer with the options of the command line.
func newReplacer(c *cli.Context) *zonereplace.Replacer {
	return &zonereplace.Replacer{
		Options: zonereplace.Options{
			FromTransfer: c.Bool(flagFromTransfer),
			Lenient:      c.Bool(option.Lenient),
			Change:       option.OfChange(c),
			Marks:        markOptions(c),
		},
		Warnf:   output.Warner(c),
		Signing: output.SigningProgress(c),
	}
}

// maxReplaceAttempts is the number of times that `zone replace` reads a zone that others keep changing.
const maxReplaceAttempts = 5

// replaceZone gives a zone the content of a file, by committing the difference.
func replaceZone(ctx context.Context, c *cli.Context, node *client.Client, text zonereplace.Text) error {
	for attempt := 1; ; attempt++ {
		err := replaceOnce(operator.WithZoneFile(ctx), c, node, text)
		if !hasOutdatedSerial(err) || attempt == maxReplaceAttempts {
			return err
		}
		output.Notice(c, "the zone has just changed; comparing it with the file again")
	}
}

func hasOutdatedSerial(err error) bool {
	refused, ok := errors.AsType[*zonereplace.RefusedError](err)
	return ok && refused.Result.Cause == record.CauseSerial
}

// replaceOnce is one attempt of replaceZone. It parses the file again, since Complete adapts that to the zone.
func replaceOnce(ctx context.Context, c *cli.Context, node *client.Client, text zonereplace.Text) error {
	apex := text.Apex
	replacer := newReplacer(c)

	// The edited dump of a zone is valid if the cluster computes the digest again.
	file, err := replacer.Read(text, func() bool {
		generated, err := node.GeneratedRecords(ctx, apex)
		return err == nil && generated.Digest
	})
	if err != nil {
		return err
	}

	if err := replacer.CatchUp(ctx, node, apex, c.Bool(option.DryRun)); err != nil {
		return err
	}
	current, err := dial.FetchZone(ctx, node, apex)
	if err != nil {
		return err
	}

	generated, err := node.GeneratedContent(ctx, current)
	if err != nil {
		return err
	}
	if file.Content, err = replacer.Complete(current, file, generated); err != nil {
		return err
	}

	r := replacement{c: c, node: node, current: current, generated: generated}
	_, err = r.replace(ctx, file)
	return err
}

// replacement is the dialog that `zone replace` and `zone edit` share.
type replacement struct {
	c         *cli.Context
	node      *client.Client
	current   *draft.Content
	generated draft.Generated

	// confirm is nil for `zone replace`. `zone edit` shows the difference, and commits it unless
	// confirm returns an error. For its dry run, node is a sandbox that lists the difference itself.
	confirm func(ctx context.Context) error
}

// replace computes the difference to a file, warns about it, commits it and prints the result.
func (r *replacement) replace(ctx context.Context, file *zonereplace.File) (out zonereplace.Result, err error) {
	c := r.c
	next := file.Content
	replacer := newReplacer(c)
	plan, err := replacer.Plan(ctx, r.node, r.current, file, r.generated)
	if err != nil {
		return out, err
	}

	d := plan.Draft
	out = plan.Summary
	isEdit := r.confirm != nil
	if isEdit && !c.Bool("json") && !c.Bool(option.DryRun) {
		if err := printDiff(c, d.Diff, out); err != nil {
			return out, err
		}
	}

	ctx, passWarnings := omitWarnings(ctx, append(warnLikelyMistakes(c, d.Diff, next), file.Warnings...))
	defer passWarnings()

	switch {
	case c.Bool(option.DryRun) && !isEdit:
		if out, err = replacer.Preview(ctx, r.node, plan); hasOutdatedSerial(err) {
			return out, err // the next attempt prints the difference
		}
		return out, printReplacementPreview(c, d.Diff, out, err)
	case d.Diff.Empty():
		out.Status = "UNCHANGED"
		return out, r.finish(c, out) // an earlier run may have ended before the secondaries had the zone
	case isEdit:
		plan.AllowOtherChanges(r.current)
		if err := r.confirm(ctx); err != nil {
			return out, err
		}
	}

	if out, err = replacer.Apply(ctx, r.node, plan); err != nil {
		return out, err
	}
	if isEdit && next.Serial() == r.current.Serial() && !bytes.Equal(next.SOA(), r.current.SOA()) {
		out.Note = "" // omit the note about the increased serial, which the edited text announces
	}

	return out, r.finish(c, out)
}

// finish prints the result, and waits for the secondaries.
func (r *replacement) finish(c *cli.Context, out zonereplace.Result) error {
	if err := printReplaced(c, out); err != nil {
		return err
	}
	return command.WaitForSecondaries(c, r.node, output.ZoneSerial{Zone: out.Zone, Serial: out.Serial})
}

// printReplacementPreview prints a dry run, and returns the error with which the replacement would fail.
func printReplacementPreview(c *cli.Context, d *draft.Diff, out zonereplace.Result, err error) error {
	out.Status = output.DryRunStatus
	printErr := printDiff(c, d, out)

	switch {
	case out.Preview == nil && (client.CannotPreview(err) || errors.Is(err, operator.ErrNoLeader)):
		output.Warning(c, "the node has not checked the difference: %v", err)
		err = nil
	case out.Preview != nil && !c.Bool("json"):
		output.Consequences(c, out.Preview)
	}
	return errors.Join(printErr, err)
}

func printReplaced(c *cli.Context, out zonereplace.Result) error {
	switch {
	case c.Bool("json"):
		return output.JSON(c, out)
	case out.Status == "UNCHANGED":
		output.Line(c, "UNCHANGED zone=%s serial=%d", out.Zone, out.Serial)
		if out.Note != "" { // the cluster has skipped the only difference
			output.Warning(c, "%s", out.Note)
		}
	default:
		how := ""
		if out.Whole {
			how = " loaded whole"
		}
		output.ResultLine(c, "%s index=%d zone=%s serial=%d removed=%d added=%d%s%s%s",
			out.Status, out.Index, out.Zone, out.Serial, out.Removed, out.Added, how, output.FormatChangeNumber(out.Change),
			output.FormatNote(out.Note))
	}
	return nil
}

// printDiff prints removed records with - and added ones with +.
func printDiff(c *cli.Context, d *draft.Diff, out zonereplace.Result) error {
	var b []byte
	for _, part := range []struct {
		sign string
		sets []record.RRset
	}{{"- ", d.Removed}, {"+ ", d.Added}} {
		for i := range part.sets {
			b = zonefile.AppendRRset(b[:0], part.sets[i])
			for text := range strings.Lines(string(b)) {
				out.Diff = append(out.Diff, part.sign+strings.TrimSuffix(text, "\n"))
			}
		}
	}
	if c.Bool("json") {
		return output.JSON(c, out)
	}
	for _, text := range out.Diff {
		output.Line(c, "%s", text)
	}
	return nil
}

func parseZoneReplacement(c *cli.Context) (z zonereplace.Text, err error) {
	zone := c.Args().First()
	z.Path = c.Args().Get(1)
	if c.NArg() == 2 && cmdline.IsFile(zone) && !cmdline.FileExists(z.Path) {
		return z, cmdline.Errorf(c, "wrong order of arguments; did you mean: %s", suggest.Command("eider zone replace %v %v", z.Path, zone))
	}

	if name, path, _ := strings.Cut(zone, "="); c.NArg() == 1 && path != "" {
		zone = name
		z.Path = path
	} else if err := cmdline.CheckArgs(c, 2, 2, "ZONE FILE"); err != nil {
		return z, err
	}

	if z.Apex, err = cmdline.ParseName(c, "ZONE", zone); err != nil {
		return z, err
	}
	z.Data, err = os.ReadFile(z.Path) // read only once, since it may be a pipe
	return z, err
}
