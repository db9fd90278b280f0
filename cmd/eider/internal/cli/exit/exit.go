// Package exit derives the exit status of the program from the error of a command.
package exit

import (
	"errors"
	"fmt"
	"io"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
)

// Exit statuses.
const (
	OK     = 0
	Failed = 1 // refused or failed
	Usage  = 2 // invalid command line or configuration: retrying does not help
)

// Report prints err, if it is not nil, and returns the exit status.
func Report(err error, stderr io.Writer) int {
	var quiet QuietError
	var status StatusError
	switch {
	case err == nil:
		return OK
	case errors.As(err, &status):
		return int(status)
	case errors.As(err, &quiet):
		return Failed
	}
	fmt.Fprintf(stderr, "eider: %v\n", err)
	if misuse, ok := errors.AsType[*cmdline.Error](err); ok {
		if misuse.HelpCommand != "" {
			fmt.Fprintf(stderr, "See `%s --help`.\n", misuse.HelpCommand)
		}
		return Usage
	}
	return Failed
}

// QuietError makes a command exit with Failed after it has printed the error itself.
type QuietError struct{}

func (QuietError) Error() string { return "failed" }

// StatusError makes a command exit with a status of its own, without a message.
type StatusError int

func (e StatusError) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// PartlyUndone is the exit status of an undo or a rollback if later changes prevented a part of it.
const PartlyUndone = 3

// WouldChange is the exit status of a sync with --check if there are changes.
const WouldChange = 3
