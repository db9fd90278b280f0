package setupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/suggest"
)

const (
	pollInterval   = 200 * time.Millisecond
	reportInterval = 10 * time.Second
	// peerPatience is the wait for a cluster whose other hosts may not have their files yet.
	peerPatience = 3 * time.Second
	// leaderPatience is the wait for a leader to call a member that has returned.
	leaderPatience = 8 * time.Second
)

// result is the output with --json.
type result struct {
	Status string `json:"status"`
	Node   string `json:"node"`
	Config string `json:"config"`
	Ready  bool   `json:"ready"`
}

// connect returns a client of the node of the current configuration.
func (h *host) connect() *client.Client {
	n := h.current.Node
	if h.service != nil {
		dial.SetDataDir(&n, installed.DataDir())
	}
	if config.IsSocketPath(n.AdminLoc) {
		return client.New(h.resolve(n.AdminLoc))
	}
	return client.New(n.AdminLoc)
}

// isRunning reports whether the node of this host may have opened its ports.
func (h *host) isRunning() bool {
	if h.service != nil {
		return slices.Contains([]string{"active", "activating", "reloading"}, serviceState(h.c.Context))
	}
	if h.current == nil {
		return false
	}
	ctx, cancel := dial.HintContext(h.c)
	defer cancel()
	node := h.connect()
	defer node.Close()
	_, err := node.Status(ctx)
	return err == nil
}

// start starts the node or prints how to, and reports the result. It returns the number of voters, or 0
// if the node is not ready. With mustJoin, it waits for --timeout, and a running node that is not ready by
// then is an error. Otherwise it waits only for peerPatience. With --dir, it starts no process.
func (h *host) start(mustJoin bool) (voters int, err error) {
	c := h.c
	id := h.current.Node.ID
	done := result{Status: "OK", Node: id, Config: h.configPath()}
	written := fmt.Sprintf("the files of node %s are in %s", id, h.dir)
	needsRestart := c.Bool("replace-config")
	wasRunning := h.isRunning()

	switch {
	case h.service == nil && !wasRunning:
		defer h.advise("start the node:\n  %s", h.startCommand())
		return 0, output.Outcome(c, done, "%s", written)
	case h.service == nil && needsRestart:
		return 0, output.Outcome(c, done, "%s; restart the node to use its configuration", written)
	}

	ctx, cancel := context.WithTimeout(c.Context, c.Duration("timeout"))
	defer cancel()
	if h.service != nil {
		if cmdline.FileExists(config.DefaultDataDir) {
			output.Warning(c, "commands in this directory use the node in %s; for the service, move that away, or run them elsewhere",
				config.DefaultDataDir)
		}
		if err := startService(ctx, needsRestart); err != nil {
			return 0, fmt.Errorf("%s, but it does not start: %w\nsee `journalctl -u eider`, and repeat this command", written, err)
		}
	}

	node := h.connect()
	defer node.Close()
	if wasRunning && !needsRestart {
		if _, err := node.Reload(ctx); errors.As(err, new(*client.RequestError)) { // otherwise it is still starting
			return 0, fmt.Errorf("%s, but it has not loaded them: %w", written, err)
		}
	}

	if !mustJoin {
		ctx, cancel = context.WithTimeout(ctx, peerPatience)
		defer cancel()
	}
	voters, err = h.waitUntilReady(ctx, node)
	switch {
	case err == nil:
		done.Ready = true
		return voters, output.Outcome(c, done, "node %s is ready; its files are in %s", id, h.dir)
	case !mustJoin && h.isRunning():
		return 0, output.Outcome(c, done, "%s; it is running, and waits for its cluster: %v", written, err)
	}
	return 0, fmt.Errorf("%s, but it is not ready: %w\nsee `journalctl -u eider`, check that the other hosts can reach %s, "+
		"and repeat this command to keep waiting", written, err, h.current.Node.RaftLoc)
}

// tryJoining lets an empty node run for a while, and reports whether it has joined a cluster. A first
// node knows no peers, so only a call of a member shows that its cluster still exists. The result is
// false without an error if the node may create a cluster.
func (h *host) tryJoining() (bool, error) {
	switch {
	case h.hasPermit():
		return false, nil
	case h.service != nil:
		if err := startService(h.c.Context, false); err != nil {
			return false, fmt.Errorf("the node does not start: %w\nsee `journalctl -u eider`, and repeat this command", err)
		}
	case !h.isRunning():
		return false, fmt.Errorf("the node must first look for its cluster; start it, and repeat this command:\n  %s", h.startCommand())
	}

	ctx, cancel := context.WithTimeout(h.c.Context, leaderPatience)
	defer cancel()
	node := h.connect()
	defer node.Close()
	_, notReady := h.waitUntilReady(ctx, node)
	if notReady == nil {
		return true, nil
	}

	members, err := h.awaitMembers(node)
	switch {
	case hasData(h.dataDir(h.current)):
		return true, h.c.Err()
	case err != nil:
		return false, fmt.Errorf("no cluster was created, since the node does not respond: %w\nsee `journalctl -u eider`", err)
	case members.Founding != "":
		return false, fmt.Errorf("no cluster was created, since a running node still has data: %w", notReady)
	case members.Refusal != "" && !h.c.Bool("force"):
		return false, fmt.Errorf("no cluster was created, since it may still exist: %s\nif this host has missed a new certificate or CA, "+
			"run `%s` on a member; if that node is not one of its cluster, stop it, or add --force",
			members.Refusal, suggest.Command("eider cluster invite %v", h.current.Node.ID))
	}
	return false, h.c.Err()
}

// awaitMembers returns the members that a node knows, which may still be starting.
func (h *host) awaitMembers(node *client.Client) (consensus.Members, error) {
	ctx, cancel := context.WithTimeout(h.c.Context, h.c.Duration("timeout"))
	defer cancel()
	for {
		members, err := node.Members(ctx)
		if err == nil || ctx.Err() != nil || !h.isRunning() {
			return members, err
		}
		time.Sleep(pollInterval)
	}
}

// hasJoinedAny reports whether the node of this host has a leader, in a cluster with one of the addresses.
func (h *host) hasJoinedAny(addresses []string) bool {
	if h.current == nil || !h.isRunning() {
		return false
	}

	ctx, cancel := context.WithTimeout(h.c.Context, leaderPatience)
	defer cancel()
	node := h.connect()
	defer node.Close()

	members, err := node.Members(ctx) // first, since it waits for a leader
	if err != nil {
		return false
	}
	if status, err := node.Status(ctx); err != nil || status.Leader == "" {
		return false
	}
	return slices.ContainsFunc(members.Nodes, func(m consensus.Member) bool { return slices.Contains(addresses, m.Address) })
}

func (h *host) startCommand() string {
	return h.command(suggest.Command("eider node -c=%v", config.FileName))
}

// waitUntilReady polls checkReady until it succeeds, the node stops, or ctx is done.
func (h *host) waitUntilReady(ctx context.Context, node *client.Client) (voters int, reason error) {
	poll := time.NewTicker(pollInterval)
	report := time.NewTicker(reportInterval)
	defer poll.Stop()
	defer report.Stop()

	for {
		voters, err := checkReady(ctx, node)
		if err == nil {
			return voters, nil
		}
		if reason == nil || ctx.Err() == nil { // an earlier reason says more than the end of ctx
			reason = err
		}

		select {
		case <-poll.C:
		case <-report.C:
			if !h.isRunning() {
				return 0, errors.New("it has stopped")
			}
			output.Notice(h.c, "waiting for the node: %v", reason)
		case <-ctx.Done():
			return 0, reason
		}
	}
}

// checkReady returns an error unless the node has the data of its cluster, and its intended role.
func checkReady(ctx context.Context, node *client.Client) (voters int, err error) {
	status, err := node.Status(ctx)
	if err != nil {
		return 0, err
	}
	if status.Leader == "" {
		return 0, errors.New(cmp.Or(status.Error, "no leader has contacted it at "+status.RaftAddr))
	}

	members, err := node.Members(ctx)
	if err != nil {
		return 0, err
	}

	i := slices.IndexFunc(members.Nodes, func(m consensus.Member) bool { return m.ID == status.ID })
	hasData := i >= 0 && members.Founding != "" && status.Applied >= members.Index
	switch {
	case !hasData || (status.ToVote && !status.Voter):
		return 0, errors.New("it is catching up")
	case members.Nodes[i].Replaces != "":
		return 0, fmt.Errorf("node %s is not removed yet", members.Nodes[i].Replaces)
	}
	return status.Voters, nil
}

func (h *host) advise(format string, a ...any) {
	output.Advice(h.c, func(c *cli.Context) { output.Message(c, format, a...) })
}

// adviseAfterJoin prints the next step for a ready node of an existing cluster.
func (h *host) adviseAfterJoin(voters int) {
	switch voters {
	case 0: // the node is not ready
	case 2:
		h.advise("the cluster has two voters: if either fails, changes stop\nnext, set up a third node or a witness")
	default:
		h.advise("next, check the cluster:\n  %s", h.command("eider cluster health"))
	}
}
