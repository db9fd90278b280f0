package command

import (
	"errors"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/connect"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
)

// addDryRun adds --dry-run to a command, for nodes with at least that feature level. The command
// needs no code for it: it connects to a sandbox, and the effect is printed after the usual output.
func addDryRun(cmd *cli.Command, level uint16) {
	cmd.Flags = slices.Insert(cmd.Flags, 0, option.BoolFlag(option.DryRun, "show the result and the differences without changing anything"))
	action := cmd.Action
	cmd.Action = func(c *cli.Context) error {
		if !c.Bool(option.DryRun) {
			return action(c)
		}
		request := &connect.SandboxRequest{MinLevel: level}
		c.Context = connect.WithSandbox(output.WithDryRun(c.Context), request)
		err := action(c)
		if request.Opened == nil {
			return err
		}
		defer request.Opened.Close()
		return errors.Join(err, commandError(c, output.DryRunOf(c).Finish(c, request.Opened)))
	}
}
