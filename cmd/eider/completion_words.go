package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
)

const (
	// completionFlag is the last argument when a completion script runs the program.
	completionFlag = "--generate-bash-completion"
	// currentWordVariable is the environment variable in which completion scripts pass the current
	// word.
	currentWordVariable = "EIDER_WORD"
	// completionTimeout limits how long the Tab key blocks.
	completionTimeout = time.Second
	// maxCompletions limits the output; another letter narrows it down.
	maxCompletions = 1000
)

// errCompletionAsArgument is reported if completionFlag follows "--". The command cannot run, since
// the completion scripts of earlier releases pass the same words. They ignore the error.
var errCompletionAsArgument = errors.New("nothing was done: the last word " + completionFlag +
	` requests shell completion; as the text of a record, write '"` + completionFlag + `"'`)

// safeZoneName matches names that are safe to complete: bash expands the words it receives, so a
// zone name could otherwise run commands in the shell of another user.
var safeZoneName = regexp.MustCompile(`^[A-Za-z0-9._/-]+$`)

// complete prints the commands, flags or zone names that can follow words. If the last word is an
// incomplete flag, it prints the flags that start with it. For everything else it prints nothing,
// and the shell completes files.
//
// It only reads the definitions of commands and never runs app, so no words can lead to an action.
// The completion of package cli runs the command if one of the words is "--".
func complete(ctx context.Context, app *cli.App, words []string) {
	if len(words) > 0 && words[0] == "help" {
		words = words[1:]
	} else if len(words) > 0 && strings.HasPrefix(words[0], "-") { // the short form of normalizeArgs
		words = slices.Concat([]string{"node"}, words)
	}
	cmd, words := findCommand(app, words)
	last, before := "", words
	if n := len(words); n > 0 {
		last, before = words[n-1], words[:n-1]
	}
	flags, args := splitFlags(cmd.Flags, words)
	firstArg, _, _ := strings.Cut(strings.Trim(cmd.ArgsUsage, "[]"), " ")
	switch {
	case slices.Contains(before, "--"):
	case last == "--zone" && hasFlag(cmd.Flags, "zone"):
		flags, _ = splitFlags(cmd.Flags, before)
		completeZones(ctx, app.Writer, cmd, flags)
	case strings.HasPrefix(last, "-"):
		completeFlags(app.Writer, cmd, last, before)
	case len(args) > 0:
	case firstArg == "ZONE" || firstArg == "OWNER":
		completeZones(ctx, app.Writer, cmd, flags)
	case firstArg == completionShells:
		fmt.Fprintln(app.Writer, strings.ReplaceAll(completionShells, "|", "\n"))
	default:
		for _, sub := range cmd.VisibleCommands() {
			fmt.Fprintln(app.Writer, strings.Join(sub.Names(), "\n"))
		}
		if len(cmd.Subcommands) > 0 { // cli adds this command only when it runs the program
			fmt.Fprintln(app.Writer, "help\nh")
		}
	}
}

// completeFlags prints the flags of cmd that start with prefix and are not among the used words.
func completeFlags(w io.Writer, cmd *cli.Command, prefix string, used []string) {
	for _, f := range append(cmd.VisibleFlags(), cli.HelpFlag) {
		for _, name := range f.Names() {
			word := "--" + name
			if len(name) == 1 {
				word = "-" + name
			}
			if strings.HasPrefix(word, prefix) && word != prefix && !slices.Contains(used, word) {
				fmt.Fprintln(w, word)
			}
		}
	}
}

// completeZones prints the zone names of the node that cmd would connect to with these flags. It
// prints nothing if the flags are invalid or no node responds.
func completeZones(ctx context.Context, w io.Writer, cmd *cli.Command, flags []string) {
	if !hasFlag(cmd.Flags, "socket") {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	lister := &cli.App{
		Flags: cmd.Flags, HideHelp: true, DisableSliceFlagSeparator: true,
		Reader: strings.NewReader(""), // never prompt for a token
		Writer: io.Discard, ErrWriter: io.Discard, ExitErrHandler: func(*cli.Context, error) {},
		Action: func(c *cli.Context) error { return printZoneNames(c, w) },
	}
	_ = lister.RunContext(ctx, slices.Concat([]string{"eider"}, flags))
}

// printZoneNames prints the zone names that start with the current word.
func printZoneNames(c *cli.Context, w io.Writer) error {
	node, err := connect(c)
	if err != nil {
		return err
	}
	defer node.Close()
	word, left := os.Getenv(currentWordVariable), maxCompletions
	_, err = node.Zones(c.Context, func(z client.ZoneInfo) error {
		name := z.Zone
		if !strings.HasPrefix(name, word) || !safeZoneName.MatchString(name) {
			return nil
		}
		left--
		if left < 0 {
			return context.Canceled
		}
		_, err := fmt.Fprintln(w, name)
		return err
	})
	return err
}
