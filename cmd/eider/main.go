// Command eider runs a node of an Eider cluster and administers running ones.
//
// The package contains the commands and their flags; the exit status is defined in this file.
// Tables such as the one in zone_commands.go list the commands. Package node runs a node.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"
)

// Exit statuses.
const (
	exitOK     = 0
	exitFailed = 1 // refused or failed
	exitUsage  = 2 // invalid command line or configuration: retrying does not help
)

func main() { os.Exit(run(os.Args, os.Stdin, os.Stdout, os.Stderr)) }

// run runs the program; args[0] is its name. The context of commands is canceled on SIGINT or
// SIGTERM; the same signal again kills the process.
func run(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	ctx, stop := signalContext()
	defer stop()
	return runApp(ctx, newApp(stdin, stdout, stderr), args)
}

// runApp runs a command line, or completes it for a shell, and returns the exit status.
func runApp(ctx context.Context, app *cli.App, args []string) int {
	stdout, stderr := &escapingWriter{out: unescaped(app.Writer)}, &escapingWriter{out: unescaped(app.ErrWriter)}
	app.Writer, app.ErrWriter = stdout, stderr
	defer stdout.flush()
	defer stderr.flush()
	if len(args) > 1 && args[len(args)-1] == completionFlag {
		complete(ctx, app, args[1:len(args)-1])
		if slices.Contains(args, "--") {
			return exitStatus(&usageError{err: errCompletionAsArgument}, app.ErrWriter)
		}
		return exitOK
	}
	args, err := normalizeArgs(app, args)
	if err == nil {
		err = app.RunContext(ctx, args)
	}
	return exitStatus(err, app.ErrWriter)
}

// signalContext returns a context that is cancelled on SIGINT or SIGTERM. If the same signal arrives
// again, it kills the process; the other signal is ignored. On Ctrl-C, a node receives SIGINT from
// the terminal and often SIGTERM from the script that started it, and must still stop cleanly.
func signalContext() (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		select {
		case first := <-signals:
			signal.Reset(first)
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(); signal.Stop(signals) }
}

// exitStatus prints err, if it is not nil, and returns the exit status.
func exitStatus(err error, stderr io.Writer) int {
	var quiet quietError
	var misuse *usageError
	var status statusError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &status):
		return int(status)
	case errors.As(err, &quiet):
		return exitFailed
	}
	fmt.Fprintf(stderr, "eider: %v\n", err)
	if errors.As(err, &misuse) {
		if misuse.helpCommand != "" {
			fmt.Fprintf(stderr, "See `%s --help`.\n", misuse.helpCommand)
		}
		return exitUsage
	}
	return exitFailed
}

// usageError is an error in the command line.
type usageError struct {
	err         error
	helpCommand string // the command whose help is suggested
}

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

// newUsageError returns a usageError that suggests the help of a command, for example "record add".
func newUsageError(command string, err error) error {
	return &usageError{err: fmt.Errorf("%s: %w", command, err), helpCommand: "eider " + command}
}

// usageErrorf returns a usageError for the command of c.
func usageErrorf(c *cli.Context, format string, a ...any) error {
	if words := commandName(c); words != "" {
		return newUsageError(words, fmt.Errorf(format, a...))
	}
	return &usageError{err: fmt.Errorf(format, a...), helpCommand: "eider"}
}

// prefixError adds the name of a command to an error.
func prefixError(command string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", command, err)
}

// commandName returns the name of the command of c, for example "record add".
func commandName(c *cli.Context) string {
	if c == nil || c.Command == nil {
		return ""
	}
	return strings.TrimPrefix(strings.TrimPrefix(commandPath(c), "eider"), " ")
}

func commandPath(c *cli.Context) string {
	if name := c.Command.HelpName; name != "" {
		return name
	}
	return c.Command.Name
}

// quietError makes a command exit with exitFailed after it has printed the error itself.
type quietError struct{}

func (quietError) Error() string { return "failed" }

// statusError makes a command exit with a status of its own, without a message.
type statusError int

func (e statusError) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// formerNames maps commands to the names that earlier releases used for them.
var formerNames = map[string][]string{
	"user":                    {"person"},
	"user remove-2fa":         {"forget-factor"},
	"view geoip":              {"map"},
	"zone propagation":        {"where"},
	"cluster transfer-leader": {"transfer"},
}

func newApp(stdin io.Reader, stdout, stderr io.Writer) *cli.App {
	app := &cli.App{
		Name:     "eider",
		HelpName: "eider",
		Usage:    "authoritative DNS server, replicated with Raft",
		UsageText: "eider COMMAND [VERB] [OPTIONS] [ARGUMENTS]\n" +
			"   eider -n 0 -c cluster-config.json -z zf0.txt        (same as eider node ...)",
		HideVersion:               true, // there is a version command
		Suggest:                   true,
		DisableSliceFlagSeparator: true, // file names may contain commas
		Reader:                    stdin,
		Writer:                    stdout,
		ErrWriter:                 stderr,
		ExitErrHandler:            func(*cli.Context, error) {}, // run determines the exit status
		OnUsageError:              onUsageError,
		Action:                    unknownCommand,
		// Help sorts the categories by name.
		Commands: slices.Concat(
			category("Basics", nodeCommand(), zoneCommands(), recordCommands(), queryCommand(), webCommand(),
				changesCommand(), undoCommand()),
			category("DNS features", dnssecCommands(), viewCommands(), checkCommand(), templateCommands(),
				ownerCommands(), confirmCommand()),
			category("Migration and backup", importCommand(), compareCommand(), backupCommand(), restoreCommand()),
			category("Operation", clusterCommands(), configCommands(), tailCommand(), verifyCommand()),
			category("Security", keyCommands(), aclCommands(), tokenCommands(), userCommands(), sessionCommands(), certificateCommands()),
			category("Tools", consoleCommand(), apiCommand(), versionCommand(), completionCommand(), manCommand()),
		),
	}
	for _, cmd := range app.Commands {
		cmd.OnUsageError = onUsageError
		cmd.Aliases = formerNames[cmd.Name]
		addDryRun(cmd.Name, cmd)
		for _, sub := range cmd.Subcommands {
			sub.OnUsageError = onUsageError
			sub.Aliases = formerNames[cmd.Name+" "+sub.Name]
			addDryRun(cmd.Name+" "+sub.Name, sub)
		}
	}
	return app
}

// category puts commands under a heading of the help.
func category(name string, commands ...*cli.Command) []*cli.Command {
	for _, cmd := range commands {
		cmd.Category = name
	}
	return commands
}

// group returns a command that only has subcommands.
func group(name, usageText string, verbs ...*cli.Command) *cli.Command {
	return &cli.Command{Name: name, Usage: usageText, Subcommands: verbs, Action: unknownCommand}
}

// unknownCommand reports a missing or unknown subcommand.
func unknownCommand(c *cli.Context) error {
	var names []string
	for _, cmd := range c.Command.Subcommands {
		if !cmd.Hidden && cmd.Name != "help" {
			names = append(names, cmd.Name)
		}
	}
	list := strings.Join(names, ", ")
	see := commandPath(c)
	what := commandName(c)
	if what != "" {
		what += ": "
	}
	if word := c.Args().First(); word != "" {
		return &usageError{err: fmt.Errorf("%sunknown command %q; valid commands: %s", what, word, list), helpCommand: see}
	}
	return &usageError{err: fmt.Errorf("%smissing command; valid commands: %s", what, list), helpCommand: see}
}

func onUsageError(c *cli.Context, err error, _ bool) error {
	return usageErrorf(c, "%w", explainFlagError(c, err))
}

// invalidFlagValue matches the errors of package flag for values it cannot parse.
var invalidFlagValue = regexp.MustCompile(`^invalid value ("(?:[^"\\]|\\.)*") for flag -([^:]+): parse error$`)

// explainFlagError adds a valid example to the error for an invalid flag value, and the use of "--"
// to that for an unknown flag.
func explainFlagError(c *cli.Context, err error) error {
	if strings.HasPrefix(err.Error(), "flag provided but not defined: ") && c.Command != nil && c.Command.ArgsUsage != "" {
		return fmt.Errorf("%w; if it is an argument, write -- before it", err)
	}
	m := invalidFlagValue.FindStringSubmatch(err.Error())
	if m == nil || c.Command == nil {
		return err
	}
	for _, f := range c.Command.Flags {
		if !slices.Contains(f.Names(), m[2]) {
			continue
		}
		switch f.(type) {
		case *cli.DurationFlag:
			return fmt.Errorf("--%s: invalid duration %s; for example 30s, 10m or 24h", m[2], m[1])
		case *cli.IntFlag, *cli.UintFlag, *cli.Uint64Flag, *cli.Int64Flag:
			return fmt.Errorf("--%s: invalid number %s", m[2], m[1])
		}
	}
	return err
}

// helpText appends examples to the help of a command.
func helpText(text string, lines ...string) string {
	return text + "\n\nExamples:\n   " + strings.Join(lines, "\n   ")
}
