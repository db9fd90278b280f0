package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/util/usertext"
)

func printMembers(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
	ctx, cancel := context.WithTimeout(ctx, option.DefaultTimeout)
	defer cancel()
	m, err := node.Members(ctx)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, m)
	}

	output.Line(c, "cluster %s id %s epoch %d configuration %d", m.Cluster, m.ClusterID, m.Epoch, m.Index)
	w := output.Columns(c.App.Writer)
	fmt.Fprintln(w, "NODE\tADDRESS\tJOINED\tVOTE\tINTENDED\tREPLACES")
	for _, n := range m.Nodes {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n",
			n.ID, output.OrDash(n.Address), output.YesNo(n.In), output.YesNo(n.Voter), formatIntendedRole(n.Vote),
			output.OrDash(n.Replaces))
	}
	if err := w.Flush(); err != nil {
		return err
	}

	for _, a := range m.JoinRequests {
		output.Message(c, "node %s at %s requests to join (%v ago); to admit it: %s",
			a.ID, a.Address, time.Since(a.At).Round(time.Second), suggest.Command("eider cluster admit %v", a.ID))
	}
	if m.Fenced > 0 {
		output.Line(c, "%s can never join again", phrase.Count(m.Fenced, "removed data directory"))
	}
	if m.Cleanup > 0 {
		output.Line(c, "nodes that are unreachable for %v are removed automatically while there are more than %d voters",
			m.Cleanup, consensus.CleanupVoters)
	}
	return nil
}

// formatIntendedRole formats [consensus.Member.Vote].
func formatIntendedRole(vote string) string {
	switch vote {
	case "yes":
		return "voter"
	case "no":
		return "non-voter"
	}
	return "as-configured"
}

// memberPollInterval is the interval between requests while waiting for a membership change.
const memberPollInterval = 200 * time.Millisecond

// waitForMembers polls the members until cond returns "", or ctx is done. cond gets the members by their
// IDs, and returns what is missing.
func waitForMembers(ctx context.Context, node *client.Client, cond func(members map[string]consensus.Member) (missing string)) error {
	tick := time.NewTicker(memberPollInterval)
	defer tick.Stop()

	missing := ""
	for {
		m, err := node.Members(ctx)
		if err == nil {
			members := make(map[string]consensus.Member, len(m.Nodes))
			for _, n := range m.Nodes {
				members[n.ID] = n
			}
			missing = cond(members)
			if missing == "" {
				return nil
			}
		}

		select {
		case <-tick.C:
		case <-ctx.Done():
			if missing == "" {
				missing = "the node does not respond"
			}
			return fmt.Errorf("the membership change was accepted and continues, but did not complete %s: %s",
				describeTimeout(ctx), missing)
		}
	}
}

func describeTimeout(ctx context.Context) string {
	if errors.Is(context.Cause(ctx), context.Canceled) {
		return "before the interruption"
	}
	return "within --timeout"
}

// catchUpTimeout is the default time for a new node to receive all data.
const catchUpTimeout = 5 * time.Minute

// memberChangeTimeout limits the time to commit a membership change; --timeout is for what follows.
const memberChangeTimeout = 20 * time.Second

var nodeIDArg = cmdline.OneArg("the ID of a node")

// joinNode implements `cluster admit`. With --wait, it waits until the node has joined in its role.
func joinNode(ctx context.Context, c *cli.Context, node *client.Client, id string) error {
	op := consensus.MemberOp{Kind: consensus.MemberJoin, ID: id, Vote: !c.Bool("non-voter")}
	isMember := func(m consensus.Member) bool {
		needsNoDemotion := op.Vote || !m.Voter
		return m.ID == id && m.In && needsNoDemotion
	}

	before, err := node.Members(ctx) // only for the messages, so the admission continues after an error
	var missing memberCondition
	switch {
	case c.Bool("wait"):
		missing = func(m map[string]consensus.Member) string { return missingToJoin(m[id], id, op.Vote) }
	case err == nil && slices.ContainsFunc(before.Nodes, isMember):
		return output.Unchanged(c, "node "+id+" is already a member; if its disk was lost, "+
			"restart it with an empty data directory (keep its subdirectory backups)")
	}

	if err := changeMembers(ctx, c, node, op, missing); err != nil {
		return err
	}
	if err == nil && missing == nil {
		printJoinHint(c, id, before)
	}
	return nil
}

// missingToJoin returns what a new node still lacks, or "" if it is a member and votes as planned.
func missingToJoin(m consensus.Member, id string, vote bool) string {
	switch {
	case !m.In:
		return fmt.Sprintf("node %s has not requested to join; start it with --join, or set \"join\" in its configuration", id)
	case m.Voter != vote:
		return fmt.Sprintf("node %s has joined and is catching up", id)
	}
	return ""
}

// printJoinHint prints how to continue if the admitted node has not requested to join: it may not
// be running, or may have another ID.
func printJoinHint(c *cli.Context, id string, m consensus.Members) {
	if slices.ContainsFunc(m.JoinRequests, func(a consensus.JoinRequest) bool { return a.ID == id }) {
		return
	}

	address := "HOST:PORT"
	if i := slices.IndexFunc(m.Nodes, func(member consensus.Member) bool { return member.In }); i >= 0 {
		address = m.Nodes[i].Address
	}
	output.Notice(c, "node %s has not requested to join yet; start it with --join %s. To undo the admission: %s",
		id, address, suggest.Command("eider cluster remove %v", id))

	for _, a := range m.JoinRequests {
		output.Notice(c, "node %s at %s requests to join; to admit it: %s",
			a.ID, a.Address, suggest.Command("eider cluster admit %v", a.ID))
	}
}

func removeNode(ctx context.Context, c *cli.Context, node *client.Client, id string) error {
	if !c.Bool("force") && isHealthy(ctx, node, id) {
		if c.Bool(option.DryRun) { // the advice must not turn a dry run into a removal
			return fmt.Errorf("node %s is healthy, so it should leave instead; to check its removal anyway: %s",
				id, suggest.Command("eider cluster remove --dry-run --force %v", id))
		}
		return fmt.Errorf("node %s is healthy; let it leave with `%s`, or remove it anyway: %s",
			id, suggest.Command("eider cluster leave -n=%v", id), suggest.Command("eider cluster remove --force %v", id))
	}

	if c.Bool(option.DryRun) {
		return previewRemoval(ctx, c, node, id)
	}

	advice := revocationAdvice(ctx, node, id) // first, since the connected node may be the one to remove
	err := changeMembers(ctx, c, node, consensus.MemberOp{Kind: consensus.MemberRemove, ID: id}, nil)
	if err == nil && advice != "" {
		output.Notice(c, "%s", advice)
	}
	return err
}

// previewRemoval prints what removeNode would do.
func previewRemoval(ctx context.Context, c *cli.Context, node *client.Client, id string) error {
	members, err := node.Members(ctx)
	if err != nil {
		return err
	}
	voters := countIntendedVoters(slices.DeleteFunc(members.Nodes, func(m consensus.Member) bool { return m.ID == id }))
	advice := revocationAdvice(ctx, node, id)

	preview, err := node.ChangeMembers(ctx, consensus.MemberOp{Kind: "check-remove", ID: id})
	if err != nil {
		return err
	}

	outcome := struct {
		memberOutcome
		Node            string `json:"node"`
		RemainingVoters int    `json:"remaining_voters"`
	}{memberOutcome{output.DryRunStatus, preview}, id, voters}
	err = output.Outcome(c, outcome, "%s node=%s remaining-voters=%d", output.DryRunStatus, id, voters)
	noteFormerServers(c, preview)
	if voters == 2 {
		output.Warning(c, twoVoters)
	}
	if advice != "" {
		output.Notice(c, "%s", advice)
	}
	output.Notice(c, "dry run: nothing was changed")
	return err
}

// revocationAdvice returns the notice for the removal of a node, or "" if it has no valid certificate.
func revocationAdvice(ctx context.Context, node *client.Client, id string) string {
	ctx, cancel := context.WithTimeout(ctx, dial.ProbeTimeout)
	defer cancel()
	recorded, _ := client.RouteNodeCertificates.Call(ctx, node, nil, client.NoBody{}) // the advice is optional
	if !slices.ContainsFunc(recorded, func(c client.NodeCertificate) bool { return c.Node == id && !c.IsRevoked() }) {
		return ""
	}
	return fmt.Sprintf("the certificate of node %s stays valid; unless a new node will use it, revoke it at a remaining member: %s",
		id, suggest.Command("eider certificate revoke --node-id=%v", id))
}

func promoteNode(ctx context.Context, c *cli.Context, node *client.Client, id string) error {
	promote := consensus.MemberOp{Kind: consensus.MemberPromote, ID: id}
	return changeMembers(ctx, c, node, promote, func(m map[string]consensus.Member) string {
		if m[id].Voter {
			return ""
		}
		return fmt.Sprintf("node %s is catching up", id)
	})
}

func demoteNode(ctx context.Context, c *cli.Context, node *client.Client, id string) error {
	return changeMembers(ctx, c, node, consensus.MemberOp{Kind: consensus.MemberDemote, ID: id}, nil)
}

func parseNodeReplacement(c *cli.Context) (ids [2]string, err error) {
	return [2]string{c.Args().Get(0), c.Args().Get(1)}, cmdline.CheckArgs(c, 2, 2, "the IDs of the old and the new node")
}

func replaceNode(ctx context.Context, c *cli.Context, node *client.Client, ids [2]string) error {
	oldID := ids[0]
	newID := ids[1]
	m, err := node.Members(ctx)
	if err != nil {
		return err
	}

	op := consensus.MemberOp{Kind: consensus.MemberJoin, ID: newID, By: oldID}
	op.Vote = slices.ContainsFunc(m.Nodes, func(member consensus.Member) bool { return member.ID == oldID && member.Voter })
	err = changeMembers(ctx, c, node, op, func(m map[string]consensus.Member) string {
		if m[newID].In && m[oldID].ID == "" {
			return ""
		}
		return cmp.Or(missingToJoin(m[newID], newID, op.Vote), fmt.Sprintf("node %s is not removed yet", oldID))
	})

	if err == nil {
		if advice := revocationAdvice(ctx, node, oldID); advice != "" {
			output.Notice(c, "%s", advice)
		}
		dial.FollowReplacement(ctx, c, node, newID)
	}
	return err
}

func parseLeavingNode(c *cli.Context) (id string, err error) {
	if err := cmdline.CheckArgs(c, 0, 1, "at most the ID of the connected node, which leaves"); err != nil {
		return "", err
	}

	selectsNode := c.IsSet("node") || c.IsSet("socket") || c.IsSet("data-dir")
	if c.NArg() == 0 && !selectsNode {
		return "", cmdline.Errorf(c, "select the node that leaves by its ID, or with -n, -d or --socket")
	}
	return c.Args().First(), nil
}

// leaveCluster makes the connected node leave. Its ID must be id, if that is not empty.
func leaveCluster(ctx context.Context, c *cli.Context, node *client.Client, id string) error {
	if id != "" {
		if st, err := node.Cluster(ctx); err != nil {
			return err
		} else if st.Responder != id {
			return fmt.Errorf("connected to node %s, but only the connected node can leave; "+
				"run the command on the host of %s, or select it with -n or --socket",
				st.Responder, id)
		}
	}

	self, _ := node.Status(ctx) // Leave reports a failure
	advice := revocationAdvice(ctx, node, self.ID)
	done, err := node.Leave(ctx)
	if err == nil && advice != "" {
		defer fmt.Fprintf(c.App.ErrWriter, "eider: %s\n", advice) // see printMemberChange
	}
	return printMemberChange(c, done, err)
}

func transferLeadership(ctx context.Context, c *cli.Context, node *client.Client, id string) error {
	if err := node.TransferLeadership(ctx, id); err != nil {
		return err
	}
	return output.Outcome(c, output.Answer{Status: "OK"}, "OK")
}

// parseCleanupDelay parses a duration, or "off" as 0.
func parseCleanupDelay(c *cli.Context) (delay time.Duration, err error) {
	if err := cmdline.CheckArgs(c, 1, 1, "a duration, or off"); err != nil {
		return 0, err
	}
	if text := c.Args().First(); text != "off" {
		if delay, err = usertext.ParseDuration(text); err != nil || delay <= 0 {
			return 0, cmdline.Errorf(c, "invalid duration %q; for example 24h, or off", text)
		}
	}
	return delay, nil
}

func setCleanup(ctx context.Context, c *cli.Context, node *client.Client, delay time.Duration) error {
	return changeMembers(ctx, c, node, consensus.MemberOp{Kind: consensus.MemberCleanup, For: delay}, nil)
}

func rotateCookies(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
	done, err := node.RotateCookies(ctx)
	return output.Changed(c, client.Changed{Index: done.Index}, err)
}

// memberCondition returns what is missing until a membership change is complete, "" if nothing is.
type memberCondition func(members map[string]consensus.Member) (missing string)

// printMemberChange prints the result of a membership change, and the zones whose NS records still
// contain the node that left.
func printMemberChange(c *cli.Context, done client.MemberResult, err error) error {
	if err != nil {
		return err
	}
	err = output.Outcome(c, memberOutcome{"OK", done}, "OK index=%d", done.Index)
	noteFormerServers(c, done)
	return err
}

func noteFormerServers(c *cli.Context, done client.MemberResult) {
	for _, f := range done.FormerServers {
		if c.Command.Name != "leave" {
			output.Notice(c, "%s", f)
			continue
		}
		// Notice would add the options that select the node that has left.
		fmt.Fprintf(c.App.ErrWriter, "eider: correct this at a remaining member: %s\n", f)
	}

	if done.MoreFormerServers > 0 {
		output.Notice(c, "%d more NS records name this node; the health of the cluster lists them next", done.MoreFormerServers)
	}
}

// memberOutcome is the output of a membership change with --json.
type memberOutcome struct {
	Status string `json:"status"`
	client.MemberResult
}

// isHealthy reports whether a node is reachable from the others and reports no problems. It returns
// false if the state is unknown.
func isHealthy(ctx context.Context, node *client.Client, id string) bool {
	st, err := node.Cluster(ctx)
	return err == nil && slices.ContainsFunc(st.Nodes, func(n monitor.NodeStatus) bool {
		responds := n.Role != monitor.RoleUnreachable && n.Error == ""
		isHealthy := len(n.DiskErrors) == 0 && n.Diverged == 0 && n.LeftBehind == 0
		return n.ID == id && responds && isHealthy
	})
}

// changeMembers proposes a membership change, waits until nothing is missing, and prints the result. If
// missing is nil, it waits only for the commit.
func changeMembers(ctx context.Context, c *cli.Context, node *client.Client, op consensus.MemberOp, missing memberCondition) error {
	commitCtx, cancel := context.WithTimeout(ctx, memberChangeTimeout)
	defer cancel()
	done, err := node.ChangeMembers(commitCtx, op)
	if err == nil && missing != nil {
		err = waitForMembers(ctx, node, missing)
	}

	if err == nil && op.Kind != consensus.MemberCleanup {
		if m, err := node.Members(ctx); err == nil && countIntendedVoters(m.Nodes) == 2 {
			defer output.Warning(c, twoVoters)
		}
	}
	return printMemberChange(c, done, err)
}
