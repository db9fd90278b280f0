// Package command builds commands, and adds what they have in common: the connection to a node,
// warnings, --yes, --reason, --force, --dry-run and --wait.
package command

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/syntax"
)

// Local returns a command that runs without a node or connects to one itself. Its errors
// begin with the name of the command.
func Local(kind Kind, name, usage, args, help string, flags []cli.Flag, run cli.ActionFunc) *cli.Command {
	cmd := &cli.Command{
		Name: name, Usage: usage, ArgsUsage: args, Description: help, Flags: flags,
		Action: func(c *cli.Context) error { return output.WithTargetInError(c, commandError(c, run(c))) },
	}
	kind.applyTo(cmd)
	return cmd
}

// RunChange returns a RequestFunc that makes a change and prints the result.
func RunChange[In any](do func(*client.Client, context.Context, In) (client.Changed, error)) RequestFunc[In] {
	return func(ctx context.Context, c *cli.Context, node *client.Client, in In) error {
		done, err := do(node, ctx, in)
		return output.Changed(c, done, err)
	}
}

// PrintList returns a RequestFunc that prints a list, one item a line. If header is not empty, the
// tab-separated fields are aligned in columns below it.
func PrintList[T any](get func(*client.Client, context.Context) ([]T, error), head string, show func(*T) string) RequestFunc[struct{}] {
	return func(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
		all, err := get(node, ctx)
		switch {
		case err != nil:
			return err
		case c.Bool("json"):
			return output.JSON(c, all)
		}
		w := c.App.Writer
		flush := func() error { return nil }
		if head != "" {
			columns := output.Columns(w)
			w = columns
			flush = columns.Flush
			fmt.Fprintln(w, head)
		}
		for i := range all {
			fmt.Fprintln(w, show(&all[i]))
		}
		return flush()
	}
}

// DeleteFrom deletes the named item of a route.
func DeleteFrom(route client.JSONRoute[client.NoBody, client.NoBody]) RequestFunc[string] {
	return func(ctx context.Context, c *cli.Context, node *client.Client, name string) error {
		_, err := route.Call(ctx, node, url.Values{"name": {name}}, client.NoBody{})
		return output.QuietOutcome(c, err)
	}
}

// RequestFunc sends the requests of a command to a node. in was parsed from the command line.
type RequestFunc[In any] func(ctx context.Context, c *cli.Context, node *client.Client, in In) error

// Client returns a command that sends requests to a running node. It parses the command line
// before it connects.
func Client[In any](
	kind Kind, name, usage, args, help string, flags []cli.Flag, parse func(*cli.Context) (In, error), request RequestFunc[In],
) *cli.Command {
	return Local(kind, name, usage, args, help, flags, func(c *cli.Context) error {
		in, err := parse(c)
		if err != nil {
			return err
		}
		return WithNodeAndWarnings(c, func(ctx context.Context, node *client.Client) error {
			return request(ctx, c, node, in)
		})
	})
}

// Read is Client for a command that reads at the consistency level of option.ReadFlags.
func Read[In any](
	name, usage, args, help string, flags []cli.Flag, parse func(*cli.Context) (In, error), request RequestFunc[In],
) *cli.Command {
	return Client(Reads, name, usage, args, help, flags, parse,
		func(ctx context.Context, c *cli.Context, node *client.Client, in In) error {
			level, err := option.ParseConsistency(c)
			if err != nil {
				return err
			}
			return request(ctx, c, node.WithLevel(level), in)
		})
}

// commandError adds the name of the command to an error, unless the error has it or was printed.
func commandError(c *cli.Context, err error) error {
	var misuse *cmdline.Error
	var quiet exit.QuietError
	if errors.As(err, &misuse) || errors.As(err, &quiet) {
		return err
	}
	return cmdline.PrefixError(cmdline.CommandName(c), err)
}

// Group returns a command that only has subcommands.
func Group(name, usageText string, verbs ...*cli.Command) *cli.Command {
	return &cli.Command{Name: name, Usage: usageText, Subcommands: verbs, Action: syntax.UnknownCommand}
}

// Help appends examples to the help of a command.
func Help(text string, lines ...string) string {
	return text + "\n\nExamples:\n   " + strings.Join(lines, "\n   ")
}

// addDryRun adds --dry-run to a command. The command
// needs no code for it: it connects to a sandbox, and the effect is printed after the usual output.
func addDryRun(cmd *cli.Command) {
	cmd.Flags = slices.Insert(cmd.Flags, 0, option.BoolFlag(option.DryRun, "show the result and the differences without changing anything"))
	action := cmd.Action
	cmd.Action = func(c *cli.Context) error {
		if !c.Bool(option.DryRun) {
			return action(c)
		}
		request := &dial.SandboxRequest{}
		c.Context = dial.WithSandbox(output.WithDryRun(c.Context), request)
		err := action(c)
		if request.Opened == nil {
			return err
		}
		defer request.Opened.Close()
		return errors.Join(err, commandError(c, output.DryRunOf(c).Finish(c, request.Opened)))
	}
}

// addYes adds --yes, so that a script need not know which commands ask. Those that do ask describe the
// flag themselves.
func addYes(cmd *cli.Command) {
	isYes := func(f cli.Flag) bool { // cmdline.HasFlag would slow down each start: Flag.Names runs a regular expression
		flag, ok := f.(*cli.BoolFlag)
		return ok && flag.Name == option.Yes
	}
	if slices.ContainsFunc(cmd.Flags, isYes) {
		return
	}

	shortNames := []string{"y"}
	if syntax.TakesRecordData(cmd) { // -y is valid data
		shortNames = nil
	}
	cmd.Flags = append(cmd.Flags, option.BoolFlag(option.Yes, "never ask for confirmation; it overrides no refusal", shortNames...))
}

// Kind describes the effect of a command, from which its common flags and notices follow.
type Kind int

const (
	// Reads is for commands that change nothing. All other kinds name the current context when
	// they connect.
	Reads Kind = iota
	// Changes is for commands that change the cluster. It adds --yes and --reason.
	Changes
	// ChangesZones is for commands that change records or zones. It also adds --dry-run and --force=HAZARD.
	// Commands that implement --dry-run themselves, such as `zone sync`, use Changes.
	ChangesZones
	// ChangesAccess is like ChangesZones, for keys, access rules, tokens, users and revocations.
	ChangesAccess
	// ChangesHost is for commands that change local files, or act on one node. It adds --yes.
	ChangesHost
	// Other adds no flag. It is for `node`, and for commands that prepare a change, such as `cluster wait`.
	Other
)

// applyTo adds the flags and the behavior of the kind to a command.
func (k Kind) applyTo(cmd *cli.Command) {
	switch k {
	case Reads:
		action := cmd.Action
		cmd.Action = func(c *cli.Context) error {
			c.Context = dial.WithoutContextNotice(c.Context)
			return action(c)
		}
	case ChangesHost:
		addYes(cmd)
	case Changes:
		addYes(cmd)
		addReason(cmd)
		addConsent(cmd)
	case ChangesZones, ChangesAccess:
		addYes(cmd)
		addReason(cmd)
		addDryRun(cmd)
		addForce(cmd)
		addConsent(cmd)
	}
}
