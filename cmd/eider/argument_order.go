package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// normalizeArgs rewrites a command line for the flag package that cli uses: the names of the command
// come first, then the flags up to "--", then the arguments. It returns a usageError for a command
// line that would not do what it seems to.
func normalizeArgs(app *cli.App, args []string) ([]string, error) {
	if len(args) < 2 {
		return args, nil
	}
	found, names, words := findCommand(app, withImpliedCommand(args[1:]))
	command := slices.Concat(args[:1], names)
	if isGroup(found) { // it shows its help, or reports the first word that it does not know
		i := firstArgument(found, words)
		if i == len(words) && slices.ContainsFunc(words, isHelpFlag) {
			return append(command, "--help"), nil
		}
		return slices.Concat(command, words[i:]), nil
	}
	flags, rest, isPlainData := splitSoleData(app, found, words)
	if !isPlainData {
		flags, rest = splitFlags(found.Flags, words)
	}
	if slices.ContainsFunc(flags, isHelpFlag) || slices.Equal(rest, []string{"help"}) { // cli would take an argument for a help topic
		return append(command, "--help"), nil
	}
	given := parseFlags(found.Flags, flags)
	flags, err := withoutEmptyValues(fullName(app, names), given)
	if err == nil {
		err = cmp.Or(checkFlags(app.ErrWriter, found.Flags, given), checkDashes(found.Flags, words))
	}
	if err == nil && takesRecordData(found) && !isPlainData {
		rest, err = checkRecordData(app.ErrWriter, found, words, rest)
	}
	if err != nil {
		return nil, newUsageError(strings.Join(names, " "), err)
	}
	return slices.Concat(command, flags, rest), nil
}

// withImpliedCommand adds the command to `eider --version`, and to the short form `eider -n 0 -c
// FILE -z FILE`, which has no arguments.
func withImpliedCommand(words []string) []string {
	if words[0] == "--version" {
		return slices.Concat([]string{"version"}, words[1:])
	}
	_, args := splitFlags(nodeFlags(), words)
	if len(args) == 0 && findFlag(nodeFlags(), words[0]) != nil {
		return slices.Concat([]string{"node"}, words)
	}
	return words
}

// findCommand returns the command that words name, its names as typed, and the other words. Flags
// may precede each name, and the name "help" becomes the flag. If words name no command, it returns
// a group of all commands.
func findCommand(app *cli.App, words []string) (found *cli.Command, names, rest []string) {
	found = &cli.Command{Subcommands: app.Commands}
	for len(found.Subcommands) > 0 {
		i := firstArgument(found, words)
		switch {
		case i == len(words):
			return found, names, words
		case words[i] == "help" || words[i] == "h":
			words = slices.Concat([]string{"--help"}, words[:i], words[i+1:])
		case found.Command(words[i]) != nil:
			found, names = found.Command(words[i]), append(names, words[i])
			words = slices.Concat(words[:i], words[i+1:])
		default:
			return found, names, words
		}
	}
	return found, names, words
}

// fullName returns the name of a command without synonyms, for names from findCommand.
func fullName(app *cli.App, names []string) string {
	var full []string
	cmd := &cli.Command{Subcommands: app.Commands}
	for _, name := range names {
		cmd = cmd.Command(name)
		full = append(full, cmd.Name)
	}
	return strings.Join(full, " ")
}

// isGroup reports whether a command only has subcommands, and no action of its own.
func isGroup(cmd *cli.Command) bool {
	return len(cmd.Subcommands) > 0 && !slices.ContainsFunc(cmd.Flags, func(f cli.Flag) bool { return f != cli.HelpFlag })
}

// firstArgument returns the index of the first word that is neither a flag of cmd or its subcommands
// nor the value of one, or len(words).
func firstArgument(cmd *cli.Command, words []string) int {
	if len(words) == 0 || !strings.HasPrefix(words[0], "-") { // the usual case needs no list of all flags
		return 0
	}
	takesValue := flagsTakingValues(allFlags(cmd))
	for i := 0; i < len(words); i++ {
		name, _, inline := strings.Cut(strings.TrimLeft(words[i], "-"), "=")
		hasValue, known := takesValue[name]
		switch {
		case words[i] == "--":
			return i + 1
		case !known || !strings.HasPrefix(words[i], "-"):
			return i
		case hasValue && !inline:
			i++
		}
	}
	return len(words)
}

// allFlags returns the flags of a command and of all commands below it.
func allFlags(cmd *cli.Command) []cli.Flag {
	flags := slices.Clone(cmd.Flags)
	for _, sub := range cmd.Subcommands {
		flags = append(flags, allFlags(sub)...)
	}
	return flags
}

// findFlag returns the flag that a word such as -n or --node=0 names, or nil.
func findFlag(known []cli.Flag, word string) cli.Flag {
	name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
	for _, f := range known {
		if strings.HasPrefix(word, "-") && slices.Contains(f.Names(), name) {
			return f
		}
	}
	return nil
}

// flagWord returns the name of a flag with its hyphens.
func flagWord(name string) string {
	if len(name) == 1 {
		return "-" + name
	}
	return "--" + name
}

func isHelpFlag(word string) bool { return word == "-h" || word == "--help" || word == "-help" }

// longFlag matches a word that can only be meant as a flag, unlike -all or -----BEGIN in a text.
var longFlag = regexp.MustCompile(`^--[a-zA-Z][^\s=]*(=|$)`)

// splitFlags separates the flags of a command from its arguments. An unknown --word counts as a
// flag, so that cli reports it. If there is a "--", rest starts with it.
func splitFlags(known []cli.Flag, args []string) (flags, rest []string) {
	return splitWords(known, args, longFlag.MatchString)
}

// splitWords is splitFlags with a function that reports whether an unknown word is a flag.
func splitWords(known []cli.Flag, args []string, isFlag func(string) bool) (flags, rest []string) {
	takesValue := flagsTakingValues(known)
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "--" {
			return flags, slices.Concat([]string{arg}, rest, args[i+1:])
		}
		name, _, inline := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		value, ok := takesValue[name]
		switch {
		case !strings.HasPrefix(arg, "-") || !ok && !isFlag(arg):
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

// flagsTakingValues reports for each name whether a flag of that name takes a value.
func flagsTakingValues(known []cli.Flag) map[string]bool {
	takesValue := make(map[string]bool)
	for _, f := range append(known, cli.HelpFlag) {
		for _, name := range f.Names() {
			takesValue[name] = takesValue[name] || needsValue(f)
		}
	}
	return takesValue
}

func needsValue(f cli.Flag) bool {
	doc, ok := f.(cli.DocGenerationFlag)
	return ok && doc.TakesValue()
}
