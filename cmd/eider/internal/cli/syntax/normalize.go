// Package syntax checks a command line and puts its words in the order that package cli expects. For
// unknown commands and flags it suggests similar ones.
package syntax

import (
	"cmp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

// Normalize rewrites a command line for the flag package that cli uses: the names of the command
// come first, then the flags up to "--", then the arguments. It returns a cmdline.Error for a command
// line that would not do what it seems to.
func Normalize(app *cli.App, args []string) ([]string, error) {
	if len(args) < 2 {
		return args, nil
	}

	found, names, words := cmdline.FindCommand(app, withMainNames(app, withImpliedCommand(args[1:])))
	command := slices.Concat(args[:1], names)
	if cmdline.IsGroup(found) { // it shows its help, or reports the first word that it does not know
		i := cmdline.FirstArgument(found, words)
		if i == len(words) && slices.ContainsFunc(words, cmdline.IsHelpFlag) {
			return append(command, "--help"), nil
		}
		return slices.Concat(command, words[i:]), nil
	}

	flags, rest, isPlainData := splitSoleData(app, found, words)
	if !isPlainData {
		flags, rest = cmdline.SplitFlags(found.Flags, words)
	} else if data := rest[len(rest)-1]; optionWithValue().MatchString(data) {
		warnOfOptionInData(app.ErrWriter, data)
	}

	// cli would take an argument for a help topic
	if slices.ContainsFunc(flags, cmdline.IsHelpFlag) || slices.Equal(rest, []string{"help"}) {
		return append(command, "--help"), nil
	}

	given := parseFlags(found.Flags, flags)
	flags, err := withoutEmptyValues(fullName(app, names), given)
	if err == nil {
		err = cmp.Or(checkFlags(app.ErrWriter, found.Flags, given), checkDashes(found.Flags, words))
	}
	if err == nil && TakesRecordData(found) && !isPlainData {
		rest, err = checkRecordData(app.ErrWriter, found, words, rest)
	}
	if err != nil {
		return nil, cmdline.NewError(strings.Join(names, " "), err)
	}
	return slices.Concat(command, flags, rest), nil
}

// withImpliedCommand adds the command to `eider --version`, and to the short form `eider -n 0 -c
// FILE -z FILE`, which has no arguments.
func withImpliedCommand(words []string) []string {
	if words[0] == "--version" {
		return slices.Concat([]string{"version"}, words[1:])
	}
	_, args := cmdline.SplitFlags(option.NodeFlags(), words)
	if len(args) == 0 && cmdline.FindFlag(option.NodeFlags(), words[0]) != nil {
		return slices.Concat([]string{"node"}, words)
	}
	return words
}

// fullName returns the name of a command without synonyms, for names from cmdline.FindCommand.
func fullName(app *cli.App, names []string) string {
	var full []string
	cmd := &cli.Command{Subcommands: app.Commands}
	for _, name := range names {
		cmd = cmd.Command(name)
		full = append(full, cmd.Name)
	}
	return strings.Join(full, " ")
}
