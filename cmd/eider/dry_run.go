package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

const flagDryRun = "dry-run"

// dryRunStatus replaces the status OK in the output of a dry run.
const dryRunStatus = "DRY-RUN"

// dryRun is the state of the output of a command that runs in a sandbox of the node.
type dryRun struct {
	held []byte // the last JSON value of the command, to which the effect is added

	listsDifferences bool // the command prints the effect itself
	omitsDifferences bool // the text has the consequences of the effect, but not its differences
}

type dryRunKey struct{}

// withDryRun returns a context in which results are printed as those of a dry run.
func withDryRun(ctx context.Context) context.Context {
	return context.WithValue(ctx, dryRunKey{}, new(dryRun))
}

// dryRunOf returns the dry run that withDryRun has started, or nil.
func dryRunOf(c *cli.Context) *dryRun {
	d, _ := c.Context.Value(dryRunKey{}).(*dryRun)
	return d
}

// addDryRun adds --dry-run to a command, for nodes with at least that feature level. The command
// needs no code for it: it connects to a sandbox, and the effect is printed after the usual output.
func addDryRun(cmd *cli.Command, level uint16) {
	cmd.Flags = slices.Insert(cmd.Flags, 0, boolFlag(flagDryRun, "show the result and the differences without changing anything"))
	action := cmd.Action
	cmd.Action = func(c *cli.Context) error {
		if !c.Bool(flagDryRun) {
			return action(c)
		}
		request := &sandboxRequest{MinLevel: level}
		c.Context = withSandbox(withDryRun(c.Context), request)
		err := action(c)
		if request.Opened == nil {
			return err
		}
		defer request.Opened.Close()
		return errors.Join(err, commandError(c, dryRunOf(c).finish(c, request.Opened)))
	}
}

// sandboxRequest makes a command connect to a sandbox of the node instead of the node itself.
type sandboxRequest struct {
	MinLevel uint16          // the feature level that the node must support; 0: any
	Opened   *client.Sandbox // nil until the command connects; the requester closes it
}

type sandboxKey struct{}

// withSandbox returns a context whose connections fulfill the request.
func withSandbox(ctx context.Context, r *sandboxRequest) context.Context {
	return context.WithValue(ctx, sandboxKey{}, r)
}

// enter opens the sandbox on a node, and returns its client.
func (r *sandboxRequest) enter(c *cli.Context, node *client.Client) (_ *client.Client, err error) {
	ctx, cancel := context.WithTimeout(c.Context, max(c.Duration("timeout"), defaultTimeout))
	defer cancel()
	if r.MinLevel > 0 {
		if status, err := node.Status(ctx); err == nil && status.Level < r.MinLevel {
			node.Close()
			return nil, errors.New("--dry-run: " + oldNodeError)
		}
	}
	if r.Opened, err = node.OpenSandbox(ctx); err != nil {
		node.Close()
		return nil, err
	}
	return r.Opened.Client, nil
}

// finish prints the effect of the command on its sandbox.
func (d *dryRun) finish(c *cli.Context, sandbox *client.Sandbox) error {
	if d.listsDifferences {
		printNotice(c, "dry run: nothing was changed")
		return d.release(c)
	}
	effect, err := sandbox.Effect(c.Context)
	if err != nil {
		return errors.Join(err, d.release(c))
	}
	if c.Bool("json") {
		return d.writeEffect(c, &effect)
	}
	if !d.omitsDifferences {
		printDifferences(c, &effect)
	}
	printConsequences(c, &effect)
	printNotice(c, "dry run: nothing was changed")
	return nil
}

// markLine returns a line of the output, in a dry run with dryRunStatus in place of the status OK of
// a change.
func markLine(c *cli.Context, line string) string {
	rest, ok := strings.CutPrefix(line, record.OK.String()+" ")
	if ok && dryRunOf(c) != nil && strings.Contains(rest, "=") { // not the answer to BEGIN or ABORT
		return dryRunStatus + " " + rest
	}
	return line
}

// hold prints the previous JSON value of the command, and keeps v.
func (d *dryRun) hold(c *cli.Context, v any) error {
	var encoded bytes.Buffer
	if err := errors.Join(d.release(c), encodeJSON(&encoded, v)); err != nil {
		return err
	}
	d.held = encoded.Bytes()
	return nil
}

// release prints the JSON value that is held, if any.
func (d *dryRun) release(c *cli.Context) error {
	if object, ok := d.takeObject(); ok {
		return encodeJSON(unescaped(c.App.Writer), object)
	}
	_, err := unescaped(c.App.Writer).Write(d.held)
	d.held = nil
	return err
}

// takeObject returns the JSON value that is held, if it is an object, with dryRunStatus in place of
// the status OK.
func (d *dryRun) takeObject() (object map[string]any, ok bool) {
	decoder := json.NewDecoder(bytes.NewReader(d.held))
	decoder.UseNumber()
	if decoder.Decode(&object) != nil || object == nil {
		return nil, false
	}
	if object["status"] == record.OK.String() {
		object["status"] = dryRunStatus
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
	return errors.Join(d.release(c), encodeJSON(unescaped(c.App.Writer), object))
}

// printDifferences prints the removed and added zones, records, attributes and settings.
func printDifferences(c *cli.Context, effect *client.Effect) {
	for i := range effect.Diff {
		e := &effect.Diff[i]
		switch {
		case e.Deleted:
			printLine(c, "- zone %s", e.Zone)
			continue
		case e.Start:
			printLine(c, "+ zone %s", e.Zone)
		}
		for _, line := range formatDiffLines(e) {
			printLine(c, "%s", line)
		}
		if e.Partial {
			printLine(c, "... and further differences in %s", e.Zone)
		}
	}
	for _, s := range effect.Settings {
		for _, side := range [][2]string{{"-", s.From}, {"+", s.To}} {
			if side[1] != "" {
				printLine(c, "%s setting %s %s", side[0], s.Zone, suggest.Word(s.Key+"="+side[1]))
			}
		}
	}
}

// printConsequences prints the side effects, warnings and overrides to standard error.
func printConsequences(c *cli.Context, effect *client.Effect) {
	for _, e := range effect.Effects {
		printNotice(c, "side effect: %s", e.Text)
	}
	for _, w := range effect.Warnings {
		printWarning(c, "%s", w.Text)
	}
	for _, o := range effect.Overrides {
		printNotice(c, "%s to override: %s", o.Kind, o.Text)
	}
}

// inSandbox calls try with the client of a new sandbox, and returns its effect and its error. It is
// for commands that list the differences themselves.
func inSandbox(ctx context.Context, node *client.Client, try func(*client.Client) error) (*client.Effect, error) {
	sandbox, err := node.OpenSandbox(ctx)
	if err != nil {
		return nil, err
	}
	defer sandbox.Close()
	refusal := try(sandbox.Client)
	effect, err := sandbox.Effect(ctx)
	if err != nil {
		return nil, errors.Join(refusal, err)
	}
	return &effect, refusal
}
