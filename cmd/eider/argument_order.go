package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// normalizeArgs rewrites a command line for the flag package that cli uses: the short form `eider
// -n 0 -c FILE -z FILE` gets its command name, and flags after arguments are moved before them, up
// to "--". It returns a usageError for a command line that would not do what it seems to.
func normalizeArgs(app *cli.App, args []string) ([]string, error) {
	if len(args) > 1 && args[1] == "--version" { // the common way to ask for the version
		args = slices.Concat(args[:1], []string{"version"}, args[2:])
	}
	if len(args) > 1 && strings.HasPrefix(args[1], "-") && !isHelpFlag(args[1]) {
		args = slices.Insert(slices.Clone(args), 1, "node")
	}
	if len(args) > 2 && args[1] == "help" { // the help command of cli supports only one name
		args = append(slices.Concat(args[:1], args[2:]), "--help")
	}
	if len(args) < 2 {
		return args, nil
	}
	found, words := findCommand(app, args[1:])
	if len(found.Subcommands) > 0 && len(found.Flags) == 0 { // a group that is not a command itself
		return args, nil
	}
	command := args[:len(args)-len(words)]
	if i := subcommandIndex(found, words); i >= 0 { // it would not see the flags before its name
		return normalizeArgs(app, slices.Concat(command, words[i:i+1], words[:i], words[i+1:]))
	}
	flags, rest := splitFlags(found.Flags, words)
	help, err := checkFlags(found.Flags, flags)
	if help { // cli would take an argument for a help topic
		return slices.Concat(command, flags), nil
	}
	if err == nil && takesRecordData(found) {
		rest, err = checkRecordData(app.ErrWriter, found, words, rest)
	}
	if err != nil {
		return nil, newUsageError(strings.Join(command[1:], " "), err)
	}
	return slices.Concat(command, flags, rest), nil
}

// subcommandIndex returns the index of the first argument among words if it names a subcommand of
// cmd, or else -1.
func subcommandIndex(cmd *cli.Command, words []string) int {
	for i, word := range words {
		if cmd.Command(word) == nil {
			continue
		}
		_, args := splitFlags(cmd.Flags, words[:i+1])
		if slices.Equal(args, []string{word}) || slices.Equal(args, []string{"--", word}) {
			return i
		}
	}
	return -1
}

func isHelpFlag(word string) bool { return word == "-h" || word == "--help" || word == "-help" }

// mayBeEmpty lists the flags that accept an empty value: the systemd unit passes --node even if it
// has no ID, and a loop over pages of zones starts with an empty --after.
var mayBeEmpty = []string{flagNode, "n", "after"}

// checkFlags reports whether the flags from splitFlags request help. Otherwise it returns an error
// if one has an empty value. That is probably an unset shell variable, and the default may select
// another node, identity or zone.
func checkFlags(known []cli.Flag, flags []string) (help bool, err error) {
	takesValue := flagsTakingValues(known)
	for i := 0; i < len(flags); i++ {
		if isHelpFlag(flags[i]) {
			return true, nil
		}
		flag, value, inline := strings.Cut(flags[i], "=")
		name := strings.TrimLeft(flag, "-")
		if !takesValue[name] || !inline && i+1 == len(flags) {
			continue
		}
		if !inline {
			i++
			value = flags[i]
		}
		if value == "" && !slices.Contains(mayBeEmpty, name) {
			err = fmt.Errorf("%s is empty; specify a value, or omit the option", flag)
		}
	}
	return false, err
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
	takesValue := flagsTakingValues(known)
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

// flagsTakingValues reports for each name of a flag whether it takes a value.
func flagsTakingValues(known []cli.Flag) map[string]bool {
	takesValue := make(map[string]bool)
	for _, f := range append(known, cli.HelpFlag) {
		doc, ok := f.(cli.DocGenerationFlag)
		for _, name := range f.Names() {
			takesValue[name] = ok && doc.TakesValue()
		}
	}
	return takesValue
}
