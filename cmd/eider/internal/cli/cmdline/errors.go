package cmdline

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"
)

// Error is an error in the command line.
type Error struct {
	Err         error
	HelpCommand string // the command whose help is suggested

	HasSuggestion bool // the message already shows what to type
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// NewError returns an [Error] that suggests the help of a command, for example "record add".
func NewError(command string, err error) error {
	return &Error{Err: fmt.Errorf("%s: %w", command, err), HelpCommand: "eider " + command}
}

// Errorf returns an [Error] for the command of c.
func Errorf(c *cli.Context, format string, a ...any) error {
	if words := CommandName(c); words != "" {
		return NewError(words, fmt.Errorf(format, a...))
	}
	return &Error{Err: fmt.Errorf(format, a...), HelpCommand: "eider"}
}

// PrefixError adds the name of a command to an error.
func PrefixError(command string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", command, err)
}

// CommandName returns the name of the command of c, for example "record add".
func CommandName(c *cli.Context) string {
	if c == nil || c.Command == nil {
		return ""
	}
	return strings.TrimPrefix(strings.TrimPrefix(CommandPath(c), "eider"), " ")
}

// CommandPath is CommandName with the name of the program, for example "eider record add".
func CommandPath(c *cli.Context) string {
	if name := c.Command.HelpName; name != "" {
		return name
	}
	return c.Command.Name
}
