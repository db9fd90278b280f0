package main

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
)

func upgradeCluster(ctx context.Context, c *cli.Context, node *client.Client, finish bool) error {
	if !finish {
		st, err := node.Cluster(ctx)
		if err != nil {
			return err
		}
		steps := monitor.UpgradeWarnings(st)
		if len(steps) == 0 {
			steps = []string{"no upgrade is in progress"}
		}
		printLine(c, "%s", strings.Join(steps, "\n"))
		return nil
	}
	done, err := node.ChangeMembers(ctx, cluster.MemberOp{Kind: cluster.MemberUpgrade})
	var answer *client.RequestError
	switch {
	case errors.As(err, &answer) && answer.Status == http.StatusNotFound:
		return errors.New("the connected node runs an older release; finish the upgrade once every node runs the new one")
	case err != nil:
		return err
	case done.Index == 0:
		printLine(c, "UNCHANGED: no upgrade is in progress")
	default:
		printLine(c, "OK index=%d", done.Index)
	}
	return nil
}

func parseUpgradeAction(c *cli.Context) (finish bool, err error) {
	switch words := strings.Join(c.Args().Slice(), " "); words {
	case "", "finish":
		return words != "", nil
	default:
		return false, usageErrorf(c,
			"unknown argument %q; `eider cluster upgrade` shows the state of an upgrade, `eider cluster upgrade finish` completes it",
			words)
	}
}
