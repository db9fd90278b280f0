package output

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/store/util/suggest"
)

// WithTarget adds sudo and the options that have selected the cluster to the commands that a message
// suggests, so that a pasted command reaches the same cluster. It must not be called for data or JSON.
func WithTarget(c *cli.Context, message string) string {
	if !strings.Contains(message, "eider ") {
		return message
	}
	return suggest.Surround(message, func(words []string) (string, suggest.Options) {
		suggested, _, rest := cmdline.FindCommand(c.App, words)
		if c.Command == nil || cmdline.IsGroup(suggested) || slices.ContainsFunc(rest, cmdline.IsHelpFlag) {
			return "", ""
		}
		return sudoPrefix(), targetOptions(c, suggested, rest)
	})
}

// TargetOf returns the additions of WithTarget for a command that connects like the current one.
func TargetOf(c *cli.Context) (sudo string, options suggest.Options) {
	return sudoPrefix(), targetOptions(c, c.Command, nil)
}

// sudoPrefix returns the start of the command line if sudo has started this program. The commands of a
// shell that sudo has started need none, and would lose their environment.
func sudoPrefix() string {
	started := strings.Fields(os.Getenv("SUDO_COMMAND"))
	isProgram := func(word string) bool { return filepath.Base(word) == filepath.Base(os.Args[0]) }
	switch user := os.Getenv("USER"); {
	case os.Getenv("SUDO_USER") == "", len(started) > 0 && !slices.ContainsFunc(started, isProgram):
		return ""
	case os.Geteuid() > 0 && user != "":
		return "sudo -u " + suggest.Word(user) + " "
	}
	return "sudo "
}

// targetOptions returns the connection flags of c that a suggested command accepts and lacks. rest
// contains the words after its name.
func targetOptions(c *cli.Context, suggested *cli.Command, rest []string) suggest.Options {
	if len(rest) > 0 {
		last := rest[len(rest)-1]
		if flag := cmdline.FindFlag(suggested.Flags, last); flag != nil && cmdline.NeedsValue(flag) && !strings.Contains(last, "=") {
			return "" // the message only names an option, which would take the next word as its value
		}
	}

	accepts := func(cmd *cli.Command, name string) bool { return cmdline.FindFlag(cmd.Flags, "--"+name) != nil }
	has := func(name string) bool {
		flag := cmdline.FindFlag(suggested.Flags, "--"+name)
		return slices.ContainsFunc(rest, func(word string) bool { return cmdline.FindFlag(suggested.Flags, word) == flag })
	}

	flags := option.ConnectionFlags()
	if !accepts(c.Command, "socket") || !accepts(suggested, "socket") { // --node and --ca have other meanings there
		flags = []cli.Flag{option.ConfigFlag()}
	}

	var options []string
	for _, flag := range flags {
		names := flag.Names() // the last one is the short form, if there is one
		name := names[0]
		isGiven := accepts(c.Command, name) && c.String(name) != ""
		if !isGiven || !accepts(suggested, name) || has(name) {
			continue
		}

		value := c.String(name)
		if (name == "socket" || name == option.DataDir) && has(option.Node) { // they would take precedence over the node that it names
			value = strings.ToUpper(name) + "-OF-THAT-NODE"
		}
		options = append(options, suggest.Command(cmdline.FlagWord(names[len(names)-1])+"=%v", value))
	}
	return suggest.Options(strings.Join(options, " "))
}

// WithTargetInResult is WithTarget for a result line, such as `OK index=7 note="..."`. Scripts take
// values from notes, so the line only changes on a terminal.
func WithTargetInResult(c *cli.Context, line string) string {
	if !IsTerminal(c.App.Writer) {
		return line
	}
	start, quoted, _ := strings.Cut(line, " note=")
	if note, err := strconv.Unquote(quoted); err == nil {
		return start + FormatNote(WithTarget(c, note))
	}
	return WithTarget(c, line)
}

// Message is Line for a message, which may suggest commands.
func Message(c *cli.Context, format string, a ...any) {
	Line(c, "%s", WithTarget(c, fmt.Sprintf(format, a...)))
}

// ResultLine is Line for a result, which may have a note.
func ResultLine(c *cli.Context, format string, a ...any) {
	Line(c, "%s", WithTargetInResult(c, fmt.Sprintf(format, a...)))
}

// targetedError is an error with the message from WithTarget.
type targetedError struct {
	err     error
	message string
}

func (e *targetedError) Error() string { return e.message }
func (e *targetedError) Unwrap() error { return e.err }

// WithTargetInError is WithTarget for the error of a command, which may be nil.
func WithTargetInError(c *cli.Context, err error) error {
	if err == nil {
		return nil
	}
	return &targetedError{err, WithTarget(c, err.Error())}
}
