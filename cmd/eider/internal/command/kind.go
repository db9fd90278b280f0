package command

import (
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/connect"
	"github.com/eider-dns/eider/store/record"
)

// Kind describes the effect of a command, from which its common flags and notices follow.
type Kind int

const (
	// Reads is for commands that change nothing. All other kinds name the current context when
	// they connect.
	Reads Kind = iota
	// Changes is for commands that change the cluster. It adds --reason.
	Changes
	// ChangesZones is for commands that change records or zones. It adds --reason and --dry-run.
	// Commands that implement --dry-run themselves, such as `zone sync`, use Changes.
	ChangesZones
	// ChangesAccess is like ChangesZones, for keys, access rules, tokens and users.
	ChangesAccess
	// Other adds no flag. It is for commands that write local files, act on one node, or prepare a
	// change, such as `cluster wait`.
	Other
)

// applyTo adds the flags and the behavior of the kind to a command.
func (k Kind) applyTo(cmd *cli.Command) {
	switch k {
	case Reads:
		action := cmd.Action
		cmd.Action = func(c *cli.Context) error {
			c.Context = connect.WithoutContextNotice(c.Context)
			return action(c)
		}
	case Changes:
		addReason(cmd)
	case ChangesZones:
		addReason(cmd)
		addDryRun(cmd, 0)
	case ChangesAccess:
		addReason(cmd)
		addDryRun(cmd, record.AccessSandboxLevel)
	}
}
