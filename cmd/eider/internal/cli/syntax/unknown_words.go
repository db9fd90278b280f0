package syntax

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/lazy"
	"github.com/eider-dns/eider/store/util/phrase"
)

// UnknownCommand reports a missing or unknown subcommand.
func UnknownCommand(c *cli.Context) error {
	valid := "valid commands: " + strings.Join(cmdline.SubcommandNames(c.Command), ", ")
	if c.Args().First() == "" {
		return cmdline.Errorf(c, "missing command; %s", valid)
	}
	return cmdline.Errorf(c, "unknown command %q; %s", c.Args().First(), cmp.Or(commandHint(c), valid))
}

// SuggestingVerbs wraps the action of a command that has both arguments and subcommands. If it fails,
// its first argument may be a misspelled subcommand.
func SuggestingVerbs(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		err := action(c)
		if hint := commandHint(c); err != nil && hint != "" && !cmdline.FileExists(c.Args().First()) {
			return fmt.Errorf("%w; %s", err, hint)
		}
		return err
	}
}

// commandHint returns the advice for a first argument that is not a subcommand, or "".
func commandHint(c *cli.Context) string {
	word := c.Args().First()
	group := cmdline.CommandName(c)
	hint := equivalentOf(word, group)
	if group == "" {
		hint = cmp.Or(equivalentOf(word, c.Args().Get(1)), hint)
	}
	if meant := similarCommands(c); hint == "" && len(meant) > 0 {
		hint = didYouMean(meant)
	}
	if hint == "" && cmdline.IsGroup(c.Command) {
		hint = equivalentOfKey("", keyOf(word))
	}
	return output.WithTarget(c, hint)
}

// similarCommands returns the quoted commands that the first argument may mean: those with that verb,
// as for "health", "list zones" or "zone-check", or else those with a similar name.
func similarCommands(c *cli.Context) (meant []string) {
	parent := c.Command
	word := c.Args().First()
	quote := func(name string) string { return "`" + cmdline.CommandPath(c) + " " + name + "`" }

	before, after, _ := strings.Cut(word, "-")
	var withVerb, spellings []string
	for _, name := range cmdline.SubcommandNames(parent) {
		cmd := parent.Command(name)
		spellings = append(spellings, cmd.Names()...)
		for _, order := range [][2]string{{before, after}, {after, before}} {
			if verb := cmd.Command(order[1]); verb != nil && nearest(order[0], cmd.Names()) != nil {
				meant = append(meant, quote(name+" "+verb.Name))
			}
		}
		if cmd.Command(word) != nil {
			withVerb = append(withVerb, name)
		}
	}

	if nouns := nearest(c.Args().Get(1), withVerb); len(nouns) > 0 {
		withVerb = nouns
	}
	for _, noun := range withVerb {
		meant = append(meant, quote(noun+" "+parent.Command(noun).Command(word).Name))
	}
	if len(meant) > 0 {
		return meant
	}

	for _, spelling := range nearest(word, spellings) {
		meant = append(meant, quote(parent.Command(spelling).Name))
	}
	return slices.Compact(meant)
}

// nearest returns the names that start with word, or else those that differ least from it. A third
// of its letters may differ.
func nearest(word string, names []string) (best []string) {
	if len(word) < 2 {
		return nil
	}
	word = strings.ToLower(word)
	least := max(1, len(word)/3)
	for _, name := range names {
		distance := phrase.EditDistance(word, name)
		if strings.HasPrefix(name, word) {
			distance = 0
		}
		switch {
		case len(name) == 1 || slices.Contains(best, name):
		case distance < least:
			best = []string{name}
			least = distance
		case distance == least:
			best = append(best, name)
		}
	}
	return best
}

// didYouMean returns the question for a list of alternatives, which must not be empty.
func didYouMean(alternatives []string) string {
	last := len(alternatives) - 1
	if last == 0 {
		return "did you mean " + alternatives[0] + "?"
	}
	return "did you mean " + strings.Join(alternatives[:last], ", ") + " or " + alternatives[last] + "?"
}

// OnUsageError is called when package cli cannot parse the flags of a command.
func OnUsageError(c *cli.Context, err error, _ bool) error {
	return cmdline.Errorf(c, "%w", explainFlagError(c, err))
}

// These expressions match the errors of the packages flag and cli, which have no types.
var (
	undefinedFlag    = lazy.Regexp(`(?s)^flag provided but not defined: -(.+)$`)
	missingFlagValue = lazy.Regexp(`^flag needs an argument: -(.+)$`)
	invalidFlagValue = lazy.Regexp(`^invalid (?:boolean )?value ("(?:[^"\\]|\\.)*") for (?:flag )?-([^:]+): parse error$`)
	twoFlagForms     = lazy.Regexp(`^Cannot use two forms of the same flag: (\S+) (\S+)$`)
)

// explainFlagError rewrites an error of the flag parser, and adds advice for the command line.
func explainFlagError(c *cli.Context, err error) error {
	if m := undefinedFlag().FindStringSubmatch(err.Error()); m != nil {
		return unknownOption(c, m[1])
	}
	if m := missingFlagValue().FindStringSubmatch(err.Error()); m != nil {
		return fmt.Errorf("%s needs a value", cmdline.FlagWord(m[1]))
	}
	if m := twoFlagForms().FindStringSubmatch(err.Error()); m != nil {
		return fmt.Errorf("%s and %s are the same option; use one of them", cmdline.FlagWord(m[1]), cmdline.FlagWord(m[2]))
	}
	if m := invalidFlagValue().FindStringSubmatch(err.Error()); m != nil {
		switch cmdline.FindFlag(c.Command.Flags, cmdline.FlagWord(m[2])).(type) {
		case *cli.BoolFlag:
			return fmt.Errorf("%s: invalid value %s; omit it, or use true or false", cmdline.FlagWord(m[2]), m[1])
		case *cli.DurationFlag:
			return fmt.Errorf("--%s: invalid duration %s; for example 30s, 10m or 24h", m[2], m[1])
		case *cli.IntFlag, *cli.UintFlag, *cli.Uint64Flag, *cli.Int64Flag:
			return fmt.Errorf("--%s: invalid number %s", m[2], m[1])
		}
	}
	return err
}

// placeholder matches the name of an argument in a usage line.
var placeholder = lazy.Regexp(`[A-Z]+`)

// unknownOption returns the error for a flag that a command does not have.
func unknownOption(c *cli.Context, name string) error {
	cmd := c.Command
	flags := cmd.Flags
	if cmdline.IsGroup(cmd) {
		flags = cmdline.AllFlags(cmd)
	}
	var names []string
	for _, f := range flags {
		names = append(names, f.Names()...)
	}
	text := "unknown option " + cmdline.FlagWord(name)
	meant := nearest(name, names)
	for i := range meant {
		meant[i] = cmdline.FlagWord(meant[i])
	}
	switch {
	case equivalentOfKey(cmdline.CommandName(c), keyOf(name)) != "" && !cmdline.IsGroup(cmd): // WithUsage adds it
	case slices.Contains(placeholder().FindAllString(cmd.ArgsUsage, -1), strings.ToUpper(name)):
		text += "; " + strings.ToUpper(name) + " is an argument"
	case len(meant) > 0:
		text += "; " + didYouMean(meant)
	case !cmdline.HasFlag(flags, "socket") && cmdline.FindFlag(option.ConnectionFlags(), cmdline.FlagWord(name)) != nil:
		text += "; this command does not connect to the admin port of a node"
	}
	return errors.New(text)
}
