package main

import (
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/buildinfo"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// Set by the linker: -ldflags "-X main.version=... -X main.commit=... -X main.date=...".
var version, commit, date string

func init() { buildinfo.SetLinked(version, commit, date) }

func versionCommand() *cli.Command {
	return command.Local(command.Reads, "version", "print the version of this program", "",
		command.Help("This is the version of the binary, not of running nodes; `eider cluster status` shows theirs.",
			"eider version", "eider version --json"),
		[]cli.Flag{option.JSONFlag()},
		showVersion)
}

func showVersion(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 0, 0, "no argument"); err != nil {
		return err
	}
	info := buildinfo.Current()
	if c.Bool("json") {
		return output.JSON(c, info)
	}
	output.Line(c, "%s", info)
	return nil
}
