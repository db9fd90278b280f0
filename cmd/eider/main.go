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
	normalized, err := normalizeArgs(app, args)
	if err == nil {
		err = app.RunContext(ctx, normalized)
	}
	if errors.As(err, new(*usageError)) {
		reportHealthMisuse(app, args[1:], err)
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

func newApp(stdin io.Reader, stdout, stderr io.Writer) *cli.App {
	app := &cli.App{
		Name:     "eider",
		HelpName: "eider",
		Usage:    "authoritative DNS server, replicated with Raft",
		UsageText: "eider [OPTIONS] COMMAND [VERB] [OPTIONS] [ARGUMENTS]\n" +
			"   eider -n 0 -c cluster-config.json -z zf0.txt        (same as eider node ...)",
		HideVersion:               true, // there is a version command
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
			category("Operation", clusterCommands(), contextCommands(), configCommands(), tailCommand(), verifyCommand()),
			category("Security",
				keyCommands(), keytabCommands(), aclCommands(), tokenCommands(), userCommands(), sessionCommands(), certificateCommands()),
			category("Tools", consoleCommand(), apiCommand(), versionCommand(), completionCommand(), manCommand()),
		),
	}
	prepareCommands("", app.Commands)
	return app
}

// prepareCommands adds what all commands have in common. prefix is the start of their full names.
func prepareCommands(prefix string, commands []*cli.Command) {
	for _, cmd := range commands {
		name := prefix + cmd.Name
		cmd.OnUsageError = onUsageError
		cmd.Aliases = slices.Concat(cmd.Aliases, formerNames[name])
		if len(cmd.Subcommands) == 0 { // cli would take the argument "h" for a request for help
			cmd.HideHelpCommand, cmd.CustomHelpTemplate = true, cli.CommandHelpTemplate
		} else if !isGroup(cmd) {
			cmd.Action = suggestingVerbs(cmd.Action)
		}
		prepareCommands(name+" ", cmd.Subcommands)
	}
	addSynonyms(commands)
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

// helpText appends examples to the help of a command.
func helpText(text string, lines ...string) string {
	return text + "\n\nExamples:\n   " + strings.Join(lines, "\n   ")
}
