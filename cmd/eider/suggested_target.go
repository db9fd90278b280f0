package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/store/suggest"
)

// withTarget adds the options that have selected the cluster to the commands that a message suggests,
// so that a pasted command reaches the same cluster. It must not be called for data or JSON.
func withTarget(c *cli.Context, message string) string {
	if !strings.Contains(message, "eider ") {
		return message
	}
	return suggest.Extend(message, func(words []string) suggest.Options { return targetOptions(c, words) })
}

// targetOptions returns the connection flags of c that a suggested command accepts and lacks.
func targetOptions(c *cli.Context, words []string) suggest.Options {
	suggested, _, rest := findCommand(c.App, words)
	if c.Command == nil || slices.ContainsFunc(rest, isHelpFlag) {
		return ""
	}
	if len(rest) > 0 {
		last := rest[len(rest)-1]
		if flag := findFlag(suggested.Flags, last); flag != nil && needsValue(flag) && !strings.Contains(last, "=") {
			return "" // the message only names an option, which would take the next word as its value
		}
	}
	accepts := func(cmd *cli.Command, name string) bool { return findFlag(cmd.Flags, "--"+name) != nil }
	has := func(name string) bool {
		flag := findFlag(suggested.Flags, "--"+name)
		return slices.ContainsFunc(rest, func(word string) bool { return findFlag(suggested.Flags, word) == flag })
	}
	flags := connectionFlags()
	if !accepts(c.Command, "socket") || !accepts(suggested, "socket") { // --node and --ca have other meanings there
		flags = []cli.Flag{configFlag()}
	}
	var options []string
	for _, flag := range flags {
		names := flag.Names() // the last one is the short form, if there is one
		name := names[0]
		if !accepts(c.Command, name) || c.String(name) == "" || !accepts(suggested, name) || has(name) {
			continue
		}
		value := c.String(name)
		if (name == "socket" || name == flagDataDir) && has(flagNode) { // they would take precedence over the node that it names
			value = strings.ToUpper(name) + "-OF-THAT-NODE"
		}
		options = append(options, suggest.Command(flagWord(names[len(names)-1])+"=%v", value))
	}
	return suggest.Options(strings.Join(options, " "))
}

// withTargetInResult is withTarget for a result line, such as `OK index=7 note="..."`. Scripts take
// values from notes, so the line only changes on a terminal.
func withTargetInResult(c *cli.Context, line string) string {
	if !isTerminal(unescaped(c.App.Writer)) {
		return line
	}
	start, quoted, _ := strings.Cut(line, " note=")
	if note, err := strconv.Unquote(quoted); err == nil {
		return start + formatNote(withTarget(c, note))
	}
	return withTarget(c, line)
}

// printMessage is printLine for a message, which may suggest commands.
func printMessage(c *cli.Context, format string, a ...any) {
	printLine(c, "%s", withTarget(c, fmt.Sprintf(format, a...)))
}

// printResultLine is printLine for a result, which may have a note.
func printResultLine(c *cli.Context, format string, a ...any) {
	printLine(c, "%s", withTargetInResult(c, fmt.Sprintf(format, a...)))
}

// targetedError is an error with the message from withTarget.
type targetedError struct {
	err     error
	message string
}

func (e *targetedError) Error() string { return e.message }
func (e *targetedError) Unwrap() error { return e.err }

// withTargetInError is withTarget for the error of a command, which may be nil.
func withTargetInError(c *cli.Context, err error) error {
	if err == nil {
		return nil
	}
	return &targetedError{err, withTarget(c, err.Error())}
}
