package monitorcmd

import (
	"context"
	"fmt"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/node"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/phrase"
)

func Check() *cli.Command {
	cmd := command.Local(command.Reads, "check", "show the health checks of pools, and drain addresses", "",
		command.Help("Without a subcommand it is `eider check list`. With a data directory as its argument it is `eider verify`.",
			"eider check"),
		option.ConnectionFlags(option.JSONFlag(), raftDirFlag()), checkDirOrPools)
	cmd.Subcommands = poolCheckCommands()
	return cmd
}

func Verify() *cli.Command {
	return command.Local(command.Reads, "verify", "verify the data directory of a stopped node", "DATA_DIR",
		command.Help("It reads every file, and verifies checksums, completeness and consistency. "+
			"It changes nothing, and shows what the next start will do with each file.\n"+
			"Status 1: files are damaged or do not belong to a node, or a node uses the directory.",
			"eider verify eider-data/0",
			"eider verify --json /var/lib/eider | jq '.files[] | select(.ok | not)'"),
		[]cli.Flag{option.JSONFlag(), raftDirFlag()}, checkDataDir)
}

func raftDirFlag() cli.Flag {
	return option.StringFlag(option.RaftDir, "log `DIR`, if it is neither in DATA_DIR nor recorded in its identity.json")
}

// dataDirReport is the output of --json.
type dataDirReport struct {
	Dir   string            `json:"dir"`
	OK    bool              `json:"ok"`
	Files []datadir.Finding `json:"files"`
}

func checkDataDir(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 1, 1, "DATA_DIR"); err != nil {
		return err
	}

	dir := c.Args().First()
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return cmdline.Errorf(c, "%s is a file; name the directory of data_dir in the configuration", dir)
	}

	files, err := node.CheckDataDir(dir, c.String(option.RaftDir))
	if err != nil {
		return err
	}
	damaged := 0
	for _, f := range files {
		if !f.OK {
			damaged++
		}
	}

	if err := printDataDirReport(c, dataDirReport{Dir: dir, OK: damaged == 0, Files: files}); err != nil {
		return err
	}
	if damaged > 0 {
		return fmt.Errorf("%s: %s", dir, phrase.Count(damaged, "damaged or unusable file"))
	}
	return nil
}

func printDataDirReport(c *cli.Context, r dataDirReport) error {
	if c.Bool("json") {
		return output.JSON(c, r)
	}
	w := output.Columns(c.App.Writer)
	for _, f := range r.Files {
		what := "OK"
		if !f.OK {
			what = "BAD"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", what, f.File, f.Text)
		if f.NextStart != "" {
			fmt.Fprintf(w, "\t\t-> %s\n", f.NextStart)
		}
	}
	return w.Flush()
}

func checkDirOrPools(c *cli.Context) error {
	if c.NArg() > 0 {
		return checkDataDir(c)
	}
	err := dial.WithNode(c, func(ctx context.Context, node *client.Client) error { return printChecks(ctx, c, node, struct{}{}) })
	if err != nil {
		return cmdline.Errorf(c, "cannot show health checks: %w; to verify a stopped node, use `eider verify DATA_DIR`", err)
	}
	return nil
}
