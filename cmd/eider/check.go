package main

import (
	"context"
	"fmt"
	"os"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/node"
)

func checkCommand() *cli.Command {
	cmd := localCommand(kindReads, "check", "show the health checks of pools, and drain addresses", "",
		helpText("Without a subcommand it is `eider check list`. With a data directory as its argument it is `eider verify`.",
			"eider check"),
		connectionFlags(jsonFlag(), raftDirFlag()), checkDirOrPools)
	cmd.Subcommands = poolCheckCommands()
	return cmd
}

func verifyCommand() *cli.Command {
	return localCommand(kindReads, "verify", "verify the data directory of a stopped node", "DATA_DIR",
		helpText("It reads every file, and verifies checksums, completeness and consistency. "+
			"It changes nothing, and shows what the next start will do with each file.\n"+
			"Status 1: files are damaged or do not belong to a node, or a node uses the directory.",
			"eider verify eider-data/0",
			"eider verify --json /var/lib/eider | jq '.files[] | select(.ok | not)'"),
		[]cli.Flag{jsonFlag(), raftDirFlag()}, checkDataDir)
}

func raftDirFlag() cli.Flag {
	return stringFlag(flagRaftDir, "log `DIR`, if it is neither in DATA_DIR nor recorded in its identity.json")
}

// dataDirReport is the output of --json.
type dataDirReport struct {
	Dir   string            `json:"dir"`
	OK    bool              `json:"ok"`
	Files []datadir.Finding `json:"files"`
}

func checkDataDir(c *cli.Context) error {
	if err := checkArgs(c, 1, 1, "DATA_DIR"); err != nil {
		return err
	}
	dir := c.Args().First()
	if info, err := os.Stat(dir); err != nil {
		return err
	} else if !info.IsDir() {
		return usageErrorf(c, "%s is a file; name the directory of data_dir in the configuration", dir)
	}
	v := dataDirReport{Dir: dir, OK: true}
	var err error
	if v.Files, err = node.CheckFolder(dir, c.String(flagRaftDir)); err != nil {
		return err
	}
	bad := 0
	for _, f := range v.Files {
		if !f.OK {
			bad++
		}
	}
	v.OK = bad == 0
	if err := printDataDirReport(c, v); err != nil {
		return err
	}
	if bad > 0 {
		return fmt.Errorf("%s: %s", dir, operator.Count(bad, "damaged or unusable file"))
	}
	return nil
}

func printDataDirReport(c *cli.Context, v dataDirReport) error {
	if c.Bool("json") {
		return writeJSON(c, v)
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	for _, f := range v.Files {
		what := "OK"
		if !f.OK {
			what = "BAD"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", what, f.File, f.Says)
		if f.Then != "" {
			fmt.Fprintf(w, "\t\t-> %s\n", f.Then)
		}
	}
	return w.Flush()
}

func checkDirOrPools(c *cli.Context) error {
	if c.NArg() > 0 {
		return checkDataDir(c)
	}
	err := withNode(c, func(ctx context.Context, node *client.Client) error { return printChecks(ctx, c, node, struct{}{}) })
	if err != nil {
		return usageErrorf(c, "cannot show health checks: %w; to verify a stopped node, use `eider verify DATA_DIR`", err)
	}
	return nil
}
