package command

import (
	"os"
	"slices"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/store/record"
)

// addReason adds --reason to a command. The command needs no code for it: the client takes the reason
// from the context.
func addReason(cmd *cli.Command) {
	cmd.Flags = slices.Insert(cmd.Flags, 0, option.StringFlag(option.Reason, "`TEXT` about the change, for the history and the audit log"))
	action := cmd.Action
	cmd.Action = func(c *cli.Context) error {
		reason := record.JoinReasons(sudoNote(), c.String(option.Reason))
		if !utf8.ValidString(reason) {
			return cmdline.Errorf(c, "--reason: the text is not valid UTF-8; convert it, or use only ASCII")
		}
		if excess := len(reason) - operator.MaxUserReason; excess > 0 {
			return cmdline.Errorf(c, "--reason: the text is too long; shorten it by %d bytes", excess)
		}
		c.Context = client.WithReason(c.Context, reason)
		return action(c)
	}
}

// sudoNote names the user who ran sudo, or is empty. Only the client knows that name, so it is a part
// of the reason, which has no effect on owners and confirmations.
func sudoNote() string {
	if name := os.Getenv("SUDO_USER"); name != "" && name != "root" {
		return history.SudoNote(name)
	}
	return ""
}
