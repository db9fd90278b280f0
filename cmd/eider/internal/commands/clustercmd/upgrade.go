package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

const noUpgrade = "no upgrade is in progress"

// upgradeState is the output of `cluster upgrade --json`.
type upgradeState struct {
	InProgress bool               `json:"in_progress"`
	Upgrade    *consensus.Upgrade `json:"upgrade,omitempty"` // once all nodes run the new release
	Notes      []string           `json:"notes"`             // the lines of the text output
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

	done, err := node.ChangeMembers(ctx, consensus.MemberOp{Kind: consensus.MemberUpgrade})
	switch {
	case err != nil:
		return err
	case done.Index != 0:
		return printMemberChange(c, done, nil)
	}

	// A node of the older release knows of no later feature level, so it has found nothing to finish.
	st, err := node.Cluster(ctx)
	if err != nil {
		return err
	}
	if older := nodesToUpgrade(st.Nodes); len(older) > 0 {
		return fmt.Errorf("the upgrade can only be finished when every node runs the new release: an older release is running on node %s",
			strings.Join(older, ", node "))
	}
	return output.Unchanged(c, noUpgrade)
}

// nodesToUpgrade returns the IDs of the nodes that keep the cluster below the feature level of its
// newest node.
func nodesToUpgrade(nodes []monitor.NodeStatus) (ids []string) {
	var newest, current uint16
	for i := range nodes {
		newest = max(newest, nodes[i].Level)
		current = max(current, nodes[i].ClusterLevel)
	}
	if current >= newest {
		return nil
	}

	for i := range nodes {
		if n := &nodes[i]; n.Role != monitor.RoleUnreachable && n.Level < newest {
			ids = append(ids, n.ID)
		}
	}
	return ids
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
