package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/connect"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
)

// clearScreen moves the cursor of a terminal to the top and clears the screen.
const clearScreen = "\x1b[H\x1b[2J"

func watchClusterStatus(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 0, 0, "no argument"); err != nil {
		return err
	}
	if c.Duration("interval") < 100*time.Millisecond {
		return cmdline.Errorf(c, "--interval: %v is less than 100ms", c.Duration("interval"))
	}
	if !c.Bool("watch") {
		return connect.WithNode(c, func(ctx context.Context, node *client.Client) error { return printClusterStatus(ctx, c, node) })
	}
	tick := time.NewTicker(c.Duration("interval"))
	defer tick.Stop()
	for {
		if !c.Bool("json") {
			fmt.Fprint(output.Unescaped(c.App.Writer), clearScreen)
		}
		// The connected node may restart.
		err := connect.WithNode(c, func(ctx context.Context, node *client.Client) error { return printClusterStatus(ctx, c, node) })
		if err != nil {
			output.Advice(c, func(c *cli.Context) { output.Line(c, "%v", err) })
		}
		select {
		case <-c.Done():
			return nil
		case <-tick.C:
		}
	}
}

// statusReport is the output of --json.
type statusReport struct {
	monitor.ClusterStatus
	Problems []monitor.Problem `json:"problems"`
}

func printClusterStatus(ctx context.Context, c *cli.Context, node *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, option.DefaultTimeout)
	defer cancel()
	st, err := node.Cluster(ctx)
	if err != nil {
		return err
	}
	leader, problems := st.Leader(), monitor.Problems(st, time.Now())
	switch {
	case c.Bool("leader") && leader == "":
		return errors.New("no node knows a leader")
	case c.Bool("leader"):
		return output.Outcome(c, map[string]string{"leader": leader}, "%s", leader)
	case c.Bool("json"):
		return errors.Join(output.JSON(c, statusReport{st, problems}), checkDiverged(st.Nodes))
	}
	if leader == "" {
		output.Line(c, "no leader: queries are answered, changes are refused (connected to node %s)", st.Asked)
	} else {
		output.Line(c, "leader %s (connected to node %s)", leader, st.Asked)
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tROLE\tVOTE\tTERM\tAPPLIED\tCHECKPOINT\tLAG\tSTALE\tQPS\tZONES\tQUERY\tLABELS\tVERSION")
	for _, n := range st.Nodes {
		if n.Role == monitor.RoleUnreachable {
			fmt.Fprintf(w, "%s\t%s\t-\t-\t-\t-\t-\t-\t-\t-\t-\t-\t-\n", n.ID, formatRole(n))
			continue
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d\t%d\t%d\t%s\t%.0f\t%d\t%s\t%s\t%s\n",
			n.ID, formatRole(n), output.YesNo(n.Voter), n.Term, n.Applied, n.Checkpointed,
			n.Lag, formatStaleness(n), n.QueriesPerSecond, n.Zones, cmp.Or(strings.Join(n.QueryAddrs, ","), "-"),
			formatLabels(n), cluster.ReleaseName(n.Version, n.Level)) // an older node does not set n.Release
	}
	if err := w.Flush(); err != nil {
		return err
	}
	printProblems(c, problems)
	return checkDiverged(st.Nodes)
}

// formatLabels returns the labels of a node, sorted by name.
func formatLabels(n monitor.NodeStatus) string {
	out := make([]string, 0, len(n.Labels))
	for _, name := range slices.Sorted(maps.Keys(n.Labels)) {
		out = append(out, name+"="+n.Labels[name])
	}
	return cmp.Or(strings.Join(out, ","), "-")
}

func formatRole(n monitor.NodeStatus) string {
	role := n.Role
	if n.Witness {
		role += ",witness"
	}
	if n.Diverged > 0 {
		role += ",diverged"
	}
	return role
}

// checkDiverged returns an error if the content of a node differs from that of the others.
func checkDiverged(nodes []monitor.NodeStatus) error {
	for _, n := range nodes {
		if n.HoldsLostChanges {
			return fmt.Errorf("node %s has changes that the leader has lost; `eider cluster health` shows how to save them", n.ID)
		}
		if n.Diverged > 0 {
			return fmt.Errorf("node %s has diverged: its content differs from that of other nodes at the same index, "+
				"first detected at %d; `eider cluster health` shows what to do", n.ID, n.Diverged)
		}
	}
	return nil
}

func formatStaleness(n monitor.NodeStatus) string {
	if n.Staleness < 0 {
		return "never"
	}
	text := time.Duration(n.Staleness * float64(time.Second)).Round(10 * time.Millisecond).String()
	if n.Stale {
		text += "!" // exceeds the limit
	}
	return text
}
