package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
)

const noUpgrade = "no upgrade is in progress"

// upgradeState is the output of `cluster upgrade --json`.
type upgradeState struct {
	InProgress bool             `json:"in_progress"`
	Upgrade    *cluster.Upgrade `json:"upgrade,omitempty"` // once all nodes run the new release
	Notes      []string         `json:"notes"`             // the lines of the text output
}

func upgradeCluster(ctx context.Context, c *cli.Context, node *client.Client, finish bool) error {
	if !finish {
		st, err := node.Cluster(ctx)
		if err != nil {
			return err
		}
		steps := monitor.UpgradeWarnings(st)
		state := upgradeState{InProgress: len(steps) > 0, Upgrade: st.Upgrade(), Notes: steps}
		return output.Outcome(c, state, "%s", output.WithTarget(c, cmp.Or(strings.Join(steps, "\n"), noUpgrade)))
	}

	done, err := node.ChangeMembers(ctx, cluster.MemberOp{Kind: cluster.MemberUpgrade})
	var answer *client.RequestError
	switch {
	case errors.As(err, &answer) && answer.Status == http.StatusNotFound:
		return errors.New("the connected node runs an older release; finish the upgrade once every node runs the new one")
	case err != nil:
		return err
	case done.Index == 0:
		return output.Unchanged(c, noUpgrade)
	}
	return printMemberChange(c, done, nil)
}

func parseUpgradeAction(c *cli.Context) (finish bool, err error) {
	switch words := strings.Join(c.Args().Slice(), " "); words {
	case "", "finish":
		return words != "", nil
	default:
		return false, cmdline.Errorf(c,
			"unknown argument %q; `eider cluster upgrade` shows the state of an upgrade, `eider cluster upgrade finish` completes it",
			words)
	}
}
