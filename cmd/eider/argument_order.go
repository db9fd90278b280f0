package main

import (
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// normalizeArgs rewrites a command line for the flag package that cli uses: the short form `eider
// -n 0 -c FILE -z FILE` gets its command name, and flags after arguments are moved before them, up
// to "--".
func normalizeArgs(app *cli.App, args []string) []string {
	if len(args) > 1 && args[1] == "--version" { // the common way to ask for the version
		args = slices.Concat(args[:1], []string{"version"}, args[2:])
	}
	if len(args) > 1 && strings.HasPrefix(args[1], "-") && !slices.Contains([]string{"-h", "--help", "-help"}, args[1]) {
		args = slices.Insert(slices.Clone(args), 1, "node")
	}
	if len(args) > 2 && args[1] == "help" { // the help command of cli supports only one name
		args = append(slices.Concat(args[:1], args[2:]), "--help")
	}
	if len(args) < 2 {
		return args
	}
	found, words := findCommand(app, args[1:])
	if len(found.Subcommands) > 0 && len(found.Flags) == 0 { // a group that is not a command itself
		return args
	}
	flags, rest := splitFlags(found.Flags, words)
	return slices.Concat(args[:len(args)-len(words)], flags, rest)
}

// findCommand returns the command that the first words name, and the other words. If they name
// none, it returns a group of all commands.
func findCommand(app *cli.App, words []string) (found *cli.Command, rest []string) {
	found = &cli.Command{Subcommands: app.Commands}
	for len(words) > 0 && found.Command(words[0]) != nil {
		found, words = found.Command(words[0]), words[1:]
	}
	return found, words
}

// longFlag matches a word that can only be meant as a flag, unlike -all or -----BEGIN in a text.
var longFlag = regexp.MustCompile(`^--[a-zA-Z][^\s=]*(=|$)`)

// splitFlags separates the flags of a command from its arguments. An unknown --word counts as a
// flag, so that cli reports it. If there is a "--", rest starts with it.
func splitFlags(known []cli.Flag, args []string) (flags, rest []string) {
	takesValue := make(map[string]bool)
	for _, f := range append(known, cli.HelpFlag) {
		doc, ok := f.(cli.DocGenerationFlag)
		for _, name := range f.Names() {
			takesValue[name] = ok && doc.TakesValue()
		}
	}
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "--" {
			return flags, slices.Concat([]string{arg}, rest, args[i+1:])
		}
		name, _, inline := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		value, ok := takesValue[name]
		switch {
		case !strings.HasPrefix(arg, "-") || !ok && !longFlag.MatchString(arg):
			rest = append(rest, arg)
		case value && !inline && i+1 == len(args):
			return append(flags, arg), nil // it would take the first argument as its value
		case value && !inline:
			flags = append(flags, arg, args[i+1])
			i++
		default:
			flags = append(flags, arg)
		}
	}
	return flags, rest
}
