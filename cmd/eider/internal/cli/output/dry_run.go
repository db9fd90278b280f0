package output

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// DryRunStatus replaces the status OK in the output of a dry run.
const DryRunStatus = "DRY-RUN"

// dryRun is the state of the output of a command that runs in a sandbox of the node.
type dryRun struct {
	held []byte // the last JSON value of the command, to which the effect is added

	ListsDifferences bool // the command prints the effect itself
	OmitsDifferences bool // the text has the consequences of the effect, but not its differences
}

type dryRunKey struct{}

// WithDryRun returns a context in which results are printed as those of a dry run.
func WithDryRun(ctx context.Context) context.Context {
	return context.WithValue(ctx, dryRunKey{}, new(dryRun))
}

// DryRunOf returns the dry run that WithDryRun has started, or nil.
func DryRunOf(c *cli.Context) *dryRun {
	d, _ := c.Context.Value(dryRunKey{}).(*dryRun)
	return d
}

// Finish prints the JSON value that is still held and, unless ListsDifferences is set, the effect of the
// command on its sandbox.
func (d *dryRun) Finish(c *cli.Context, sandbox *client.Sandbox) error {
	if d.ListsDifferences {
		Notice(c, "dry run: nothing was changed")
		return d.release(c)
	}

	effect, err := sandbox.Effect(c.Context)
	if err != nil {
		return errors.Join(err, d.release(c))
	}
	if c.Bool("json") {
		return d.writeEffect(c, &effect)
	}

	if !d.OmitsDifferences {
		printDifferences(c, &effect)
	}
	Consequences(c, &effect)
	Notice(c, "dry run: nothing was changed")
	return nil
}

// MarkLine returns a line of the output, in a dry run with DryRunStatus in place of the status OK of
// a change.
func MarkLine(c *cli.Context, line string) string {
	rest, ok := strings.CutPrefix(line, record.OK.String()+" ")
	if ok && DryRunOf(c) != nil && strings.Contains(rest, "=") { // not the answer to BEGIN or ABORT
		return DryRunStatus + " " + rest
	}
	return line
}

// hold prints the previous JSON value of the command, and keeps v, which may turn out to be the last one.
func (d *dryRun) hold(c *cli.Context, v any) error {
	var encoded bytes.Buffer
	if err := errors.Join(d.release(c), EncodeJSON(&encoded, v)); err != nil {
		return err
	}
	d.held = encoded.Bytes()
	return nil
}

// release prints the JSON value that is held, if any.
func (d *dryRun) release(c *cli.Context) error {
	if object, ok := d.takeObject(); ok {
		return EncodeJSON(Unescaped(c.App.Writer), object)
	}
	_, err := Unescaped(c.App.Writer).Write(d.held)
	d.held = nil
	return err
}

// takeObject removes and returns the JSON value that is held, if it is an object, with DryRunStatus in
// place of the status OK.
func (d *dryRun) takeObject() (object map[string]any, ok bool) {
	decoder := json.NewDecoder(bytes.NewReader(d.held))
	decoder.UseNumber()
	if decoder.Decode(&object) != nil || object == nil {
		return nil, false
	}
	if object["status"] == record.OK.String() {
		object["status"] = DryRunStatus
	}
	d.held = nil
	return object, true
}

// writeEffect prints the effect as the member "preview" of the last JSON object.
func (d *dryRun) writeEffect(c *cli.Context, effect *client.Effect) error {
	object, ok := d.takeObject()
	if !ok {
		object = map[string]any{}
	}
	object["preview"] = effect
	return errors.Join(d.release(c), EncodeJSON(Unescaped(c.App.Writer), object))
}

// printDifferences prints the removed and added zones, records, attributes, settings and
// entries of lists.
func printDifferences(c *cli.Context, effect *client.Effect) {
	for i := range effect.Diff {
		e := &effect.Diff[i]
		switch {
		case e.Deleted:
			Line(c, "- zone %s", e.Zone)
			continue
		case e.Start:
			Line(c, "+ zone %s", e.Zone)
		}
		for _, line := range formatDiffLines(e) {
			Line(c, "%s", line)
		}
		if e.Partial {
			Line(c, "... and further differences in %s", e.Zone)
		}
	}

	for _, e := range effect.Events {
		subject := strings.TrimSpace(e.Kind + " " + e.Name)
		if e.Action != "added" {
			Line(c, "- %s", strings.TrimSpace(subject+" "+e.Before))
		}
		if e.Action != "removed" {
			Line(c, "+ %s", strings.TrimSpace(subject+" "+e.After))
		}
	}

	for _, s := range effect.Settings {
		for _, side := range [][2]string{{"-", s.From}, {"+", s.To}} {
			if side[1] != "" {
				Line(c, "%s setting %s %s", side[0], s.Zone, suggest.Word(s.Key+"="+side[1]))
			}
		}
	}
}

// Consequences prints the side effects, warnings and overrides to standard error.
func Consequences(c *cli.Context, effect *client.Effect) {
	for _, e := range effect.Effects {
		Notice(c, "side effect: %s", e.Text)
	}
	for _, w := range effect.Warnings {
		Warning(c, "%s", w.Text)
	}
	for _, o := range effect.Overrides {
		Notice(c, "%s to override: %s", o.Kind, o.Text)
	}
}
