package main

import (
	"os"
	"slices"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

const flagReason = "reason"

// changingCommands lists the commands that take --reason, in addition to those in sandboxed.
var changingCommands = []string{
	"zone replace", "zone sync", "import", "template set", "template remove", "view geoip", "api",
	"key add", "key remove", "keytab import", "keytab remove", "acl add", "acl remove", "token add", "token rotate", "token remove",
	"user add", "user reset", "user set-role", "user remove-2fa", "user remove", "session end", "certificate revoke",
	"cluster join", "cluster leave", "cluster remove", "cluster replace", "cluster promote", "cluster demote", "cluster cleanup",
	"cluster transfer-leader", "cluster upgrade", "cluster rotate-cookies",
}

// addReason adds --reason to the command with that full name, if it changes the cluster. The command
// needs no code for it: the client takes the reason from the context.
func addReason(name string, cmd *cli.Command) {
	if !slices.Contains(sandboxed, name) && !slices.Contains(changingCommands, name) {
		return
	}
	cmd.Flags = slices.Insert(cmd.Flags, 0, stringFlag(flagReason, "`TEXT` about the change, for the history and the audit log"))
	action := cmd.Action
	cmd.Action = func(c *cli.Context) error {
		reason := record.JoinReasons(sudoNote(), c.String(flagReason))
		if !utf8.ValidString(reason) {
			return usageErrorf(c, "--reason: the text is not valid UTF-8; convert it, or use only ASCII")
		}
		if excess := len(reason) - operator.MaxUserReason; excess > 0 {
			return usageErrorf(c, "--reason: the text is too long; shorten it by %d bytes", excess)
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

// warnIgnoredReason warns if a node is too old for --reason.
func warnIgnoredReason(c *cli.Context, node *client.Client) {
	if node == nil || c.String(flagReason) == "" {
		return
	}
	ctx, cancel := hintContext(c)
	defer cancel()
	if status, err := node.Status(ctx); err == nil && status.Level < record.EventLevel {
		printNoticeOnce(c, "node "+status.ID+" runs an older release, which may ignore --reason")
	}
}
