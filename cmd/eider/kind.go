package main

import (
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/store/record"
)

// commandKind describes the effect of a command, from which its common flags and notices follow.
type commandKind int

const (
	// kindReads is for commands that change nothing. All other kinds name the current context when
	// they connect.
	kindReads commandKind = iota
	// kindChanges is for commands that change the cluster. It adds --reason.
	kindChanges
	// kindZones is for commands that change records or zones. It adds --reason and --dry-run.
	// Commands that implement --dry-run themselves, such as `zone sync`, use kindChanges.
	kindZones
	// kindAccess is like kindZones, for keys, access rules, tokens and users.
	kindAccess
	// kindOther adds no flag. It is for commands that write local files, act on one node, or prepare a
	// change, such as `cluster wait`.
	kindOther
)

// applyTo adds the flags and the behavior of the kind to a command.
func (k commandKind) applyTo(cmd *cli.Command) {
	switch k {
	case kindReads:
		action := cmd.Action
		cmd.Action = func(c *cli.Context) error {
			c.Context = withoutContextNotice(c.Context)
			return action(c)
		}
	case kindChanges:
		addReason(cmd)
	case kindZones:
		addReason(cmd)
		addDryRun(cmd, 0)
	case kindAccess:
		addReason(cmd)
		addDryRun(cmd, record.AccessSandboxLevel)
	}
}
