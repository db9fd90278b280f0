package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// waitPollInterval is the interval between connection attempts while waiting for a node.
	waitPollInterval = 50 * time.Millisecond
	// upgradePollInterval replaces it for --upgraded, where each attempt queries all nodes.
	upgradePollInterval = time.Second
)

func waitForCluster(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 0, 0, "no argument"); err != nil {
		return err
	}

	f := client.WaitFor{Index: c.Uint64("index"), Leader: c.Bool("leader"), All: c.Bool("all")}
	if text := c.String("zone"); text != "" {
		apex, err := cmdline.ParseZone(text)
		if err != nil {
			return cmdline.Errorf(c, "--zone: %w", err)
		}
		f.Zone = apex
	}

	// check reads f when it runs, so it sees the default condition that is set below.
	check := func(ctx context.Context, node *client.Client) (monitor.ClusterStatus, error) {
		status, err := node.Wait(ctx, f)
		if err == nil && c.Bool("upgraded") {
			err = checkUpgraded(ctx, node)
		}
		return status, err
	}
	switch hasCondition := f != (client.WaitFor{}); {
	case c.Bool("can-stop") && hasCondition:
		return cmdline.Errorf(c, "--can-stop cannot be combined with other conditions")
	case c.Bool("can-stop"):
		check = waitUntilStoppable
	case !hasCondition:
		f.Leader = true
	}
	if c.Duration("delay") < 0 {
		return cmdline.Errorf(c, "--delay: %v is negative; for example 5s", c.Duration("delay"))
	}

	ctx, cancel := context.WithTimeout(c.Context, c.Duration("timeout"))
	defer cancel()
	tick := time.NewTicker(waitPollInterval)
	defer tick.Stop()
	if c.Bool("upgraded") {
		tick.Reset(upgradePollInterval)
	}
	for {
		st, err := waitOnce(ctx, c, check)
		var answered *client.RequestError
		var misuse *cmdline.Error
		var denied dial.DeniedError
		switch {
		case err == nil && c.Bool("json"):
			return output.JSON(c, st)
		case err == nil:
			output.Line(c, "OK leader=%s", st.Leader())
			return nil
		case errors.As(err, &misuse):
			return err
		case errors.As(err, &denied): // waiting does not grant permissions
			return err
		case errors.As(err, &answered) && ctx.Err() == nil && isRefusal(answered):
			return err
		case errors.As(err, &answered) || ctx.Err() != nil:
			return fmt.Errorf("timeout after %v: %w", c.Duration("timeout"), err)
		}

		select {
		case <-ctx.Done():
			return fmt.Errorf("timeout after %v: %w", c.Duration("timeout"), err)
		case <-tick.C:
		}
	}
}

// checkUpgraded returns an error while a reachable node lacks features of this release. Helm does not wait for
// a rolling upgrade, so the chart uses this to keep its sync away from the pods of the previous release.
func checkUpgraded(ctx context.Context, node *client.Client) error {
	status, err := node.Cluster(ctx)
	for _, n := range status.Nodes {
		if n.Role != monitor.RoleUnreachable && n.Level < consensus.FeatureLevel {
			return fmt.Errorf("node %s still runs the release %s", n.ID, n.Version)
		}
	}
	return err
}

// isRefusal reports whether a node has rejected the request itself, for example because of its token.
func isRefusal(err *client.RequestError) bool {
	switch err.Status {
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests:
		return true
	}
	return false
}

// waitCheck waits until a node reports the wanted state.
type waitCheck = func(context.Context, *client.Client) (monitor.ClusterStatus, error)

// waitOnce connects to the node, waits for the state, and then for --delay.
func waitOnce(ctx context.Context, c *cli.Context, check waitCheck) (monitor.ClusterStatus, error) {
	node, err := dial.Node(c)
	if err != nil {
		return monitor.ClusterStatus{}, err
	}
	defer node.Close()

	status, err := check(ctx, node)
	if err != nil {
		return status, err
	}
	sleep.For(c.Context, c.Duration("delay"))
	return status, c.Context.Err()
}
