package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// localCommand returns a command that runs without a node or connects to one itself. Its errors
// begin with the name of the command.
func localCommand(kind commandKind, name, usage, args, help string, flags []cli.Flag, run cli.ActionFunc) *cli.Command {
	cmd := &cli.Command{
		Name: name, Usage: usage, ArgsUsage: args, Description: help, Flags: flags,
		Action: func(c *cli.Context) error { return withTargetInError(c, commandError(c, run(c))) },
	}
	kind.applyTo(cmd)
	return cmd
}

// runChange returns a requestFunc that makes a change and prints the result.
func runChange[In any](do func(*client.Client, context.Context, In) (client.Changed, error)) requestFunc[In] {
	return func(ctx context.Context, c *cli.Context, node *client.Client, in In) error {
		done, err := do(node, ctx, in)
		return printChanged(c, done, err)
	}
}

// printChanged prints the index of a change.
func printChanged(c *cli.Context, done client.Changed, err error) error {
	switch {
	case err != nil:
		return err
	case c.Bool("json"):
		return writeJSON(c, done)
	case done.Rule != 0:
		printLine(c, "OK index=%d rule=%d", done.Index, done.Rule)
	default:
		printLine(c, "OK index=%d", done.Index)
	}
	return nil
}

// printList returns a requestFunc that prints a list, one item a line. If header is not empty, the
// tab-separated fields are aligned in columns below it.
func printList[T any](get func(*client.Client, context.Context) ([]T, error), head string, show func(*T) string) requestFunc[struct{}] {
	return func(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
		all, err := get(node, ctx)
		switch {
		case err != nil:
			return err
		case c.Bool("json"):
			return writeJSON(c, all)
		}
		w, flush := c.App.Writer, func() error { return nil }
		if head != "" {
			columns := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
			w, flush = columns, columns.Flush
			fmt.Fprintln(w, head)
		}
		for i := range all {
			fmt.Fprintln(w, show(&all[i]))
		}
		return flush()
	}
}

func noArgs(c *cli.Context) (none struct{}, err error) {
	return none, checkArgs(c, 0, 0, "no argument")
}

// oneArg parses the only argument; what describes it in an error.
func oneArg(what string) func(*cli.Context) (string, error) {
	return func(c *cli.Context) (string, error) { return c.Args().First(), checkArgs(c, 1, 1, what) }
}

// hintContext returns the context for requests after a change, whose result is only a hint:
// --timeout was for the change.
func hintContext(c *cli.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(c.Context, defaultTimeout)
}

// optionalArg parses at most one argument; what describes it in an error.
func optionalArg(what string) func(*cli.Context) (string, error) {
	return func(c *cli.Context) (string, error) { return c.Args().First(), checkArgs(c, 0, 1, what) }
}

func optionalZoneArg(c *cli.Context) (record.Name, error) {
	if c.NArg() == 0 {
		return "", nil
	}
	return firstNameArg(c, "ZONE", 1, 1, "at most one ZONE")
}

// firstNameArg parses the first argument, a domain name called label. Low and high limit the number
// of arguments, as in checkArgs.
func firstNameArg(c *cli.Context, label string, low, high int, what string) (record.Name, error) {
	if err := checkArgs(c, low, high, what); err != nil {
		return "", err
	}
	return parseNameArg(c, label, c.Args().First())
}

// parseNameArg parses a domain name; what is the name of its argument or flag.
func parseNameArg(c *cli.Context, what, text string) (record.Name, error) {
	name, err := zonefile.ParseName(text)
	if err != nil {
		return "", usageErrorf(c, "%s: %w", what, err)
	}
	return name, nil
}

// nameFlag parses a flag that is a domain name, "" if it is not set.
func nameFlag(c *cli.Context, flag string) (record.Name, error) {
	if c.String(flag) == "" {
		return "", nil
	}
	return parseNameArg(c, "--"+flag, c.String(flag))
}

// parseTypeArg parses an RR type.
func parseTypeArg(c *cli.Context, text string) (record.Type, error) {
	t, ok := zonefile.ParseType(text)
	if !ok {
		return 0, usageErrorf(c, "unknown record type %.40q; for example AAAA or TYPE65280", text)
	}
	return t, nil
}

// deleteFrom deletes the named item of a route.
func deleteFrom(route string) requestFunc[string] {
	return func(ctx context.Context, c *cli.Context, node *client.Client, name string) error {
		_, err := client.Call[struct{}](ctx, node, http.MethodDelete, route+"/"+url.PathEscape(name), nil)
		return printQuietOutcome(c, err)
	}
}

// requestFunc sends the requests of a command to a node. in was parsed from the command line.
type requestFunc[In any] func(ctx context.Context, c *cli.Context, node *client.Client, in In) error

// clientCommand returns a command that sends requests to a running node. It parses the command line
// before it connects.
func clientCommand[In any](
	kind commandKind, name, usage, args, help string, flags []cli.Flag, parse func(*cli.Context) (In, error), request requestFunc[In],
) *cli.Command {
	return localCommand(kind, name, usage, args, help, flags, func(c *cli.Context) error {
		in, err := parse(c)
		if err != nil {
			return err
		}
		return withNodeAndWarnings(c, func(ctx context.Context, node *client.Client) error {
			return request(ctx, c, node, in)
		})
	})
}

// readCommand is clientCommand for a command that reads at the consistency level of readFlags.
func readCommand[In any](
	name, usage, args, help string, flags []cli.Flag, parse func(*cli.Context) (In, error), request requestFunc[In],
) *cli.Command {
	return clientCommand(kindReads, name, usage, args, help, flags, parse,
		func(ctx context.Context, c *cli.Context, node *client.Client, in In) error {
			level, err := parseConsistency(c)
			if err != nil {
				return err
			}
			return request(ctx, c, node.WithLevel(level), in)
		})
}

// requestFlags adds the flags of a command that connects to a node, and --timeout and --json.
func requestFlags(more ...cli.Flag) []cli.Flag {
	return connectionFlags(append(more, timeoutFlag(defaultTimeout), jsonFlag())...)
}

// commandError adds the name of the command to an error, unless the error has it or was printed.
func commandError(c *cli.Context, err error) error {
	var misuse *usageError
	var quiet quietError
	if errors.As(err, &misuse) || errors.As(err, &quiet) {
		return err
	}
	return prefixError(commandName(c), err)
}

// withNode connects to a node and calls do, with a context that ends after --timeout, if the command
// has that flag.
func withNode(c *cli.Context, do func(ctx context.Context, node *client.Client) error) error {
	node, err := connect(c)
	if err != nil {
		return err
	}
	defer node.Close()
	ctx := c.Context
	if d := c.Duration("timeout"); d > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d)
		defer cancel()
	}
	return do(ctx, node)
}

// zoneArg parses ZONE, the only argument.
func zoneArg(c *cli.Context) (record.Name, error) { return firstNameArg(c, "ZONE", 1, 1, "ZONE") }
