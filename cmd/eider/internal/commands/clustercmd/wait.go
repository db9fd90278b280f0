package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/sleep"
)

// waitPollInterval is the interval between connection attempts while waiting for a node.
const waitPollInterval = 50 * time.Millisecond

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
		return node.Wait(ctx, f)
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
