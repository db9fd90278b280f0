package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cmd/eider/internal/certcmd"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/command"
	"github.com/eider-dns/eider/cmd/eider/internal/connect"
	"github.com/eider-dns/eider/cmd/eider/internal/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// A rekey replaces the CA of the cluster, and the secret that encrypts its stored keys. It has two steps,
// which the operator can repeat after an interruption:
//
//  1. start locks the stolen nodes out, creates a CA and a secret, and invites the other members to
//     fetch their "files": the new CA, a certificate and the new secret. The old CA is still trusted.
//  2. finish, in rekey_finish.go, ends that trust, and switches the secret.
//
// The "state" is the client.Rekey that the cluster replicates. It is nil before the first rekey.

func rekeyCommand() *cli.Command {
	flags := func(more ...cli.Flag) []cli.Flag {
		return append(more, option.BoolFlag(option.DryRun, "show the steps without changing anything"),
			option.ConfigFlag(), option.TimeoutFlag(time.Minute), option.JSONFlag())
	}
	cmd := command.Local(command.Changes, "rekey", "replace the CA and the secret, and lock a host out", "",
		command.Help("Run it with sudo on a voter of `eider setup`. It removes and revokes the stolen nodes, cancels all invitations,\n"+
			"creates a CA and a secret, and prints a command for each other host. Run those, and then `eider cluster rekey finish`.\n"+
			"Repeat it after an interruption, or for new tokens. A further stolen node starts it over, with another CA and secret.",
			"eider cluster rekey --stolen ns4",
			"eider cluster rekey                                      (a planned replacement)",
			"eider cluster rekey finish"),
		flags(&cli.StringSliceFlag{Name: "stolen", Usage: "`ID` of a node whose host is stolen; repeatable"}),
		withRekey((*rekey).start))
	cmd.Subcommands = []*cli.Command{
		command.Local(command.Changes, "finish", "end the trust in the old CA, and switch the secret", "",
			command.Help("Once a quorum has new certificates, it ends the trust in the old CA on all nodes.\n"+
				"Once all members have their files, it switches and retires the secret.\n"+
				"It also rotates the secrets of DNS Cookies, and makes a backup.\n"+
				"It then lists the changes to review, and the keys that a thief still has. You can repeat it.\n"+
				"Run it on the host of `eider cluster rekey`, unless that host is lost.",
				"eider cluster rekey finish",
				"eider cluster rekey finish --since 2026-12-20"),
			flags(&cli.StringFlag{Name: "since", Value: "7d", Usage: "`TIME` of the theft: an age (24h, 7d) or a date (2026-12-20)"},
				option.BoolFlag("yes", "do not ask whether the new secret has an off-site copy", "y")),
			withRekey((*rekey).finish)),
	}
	return cmd
}

// rekey is a run of either step, on the host of a member.
type rekey struct {
	c          *cli.Context
	files      *certcmd.Store
	dir        string // of the configuration
	secretFile string
	node       *client.Client // of this host

	// refresh replaces these fields, also during each call of await.
	bundle  pki.Bundle // the CA file of this host
	status  monitor.ClusterStatus
	self    monitor.NodeStatus // of the node of this host
	members []cluster.Member
}

// withRekey returns an action that calls step if this host can run a rekey.
func withRekey(step func(*rekey) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		if err := cmdline.CheckArgs(c, 0, 0, "no argument except finish; name a stolen node with --stolen"); err != nil {
			return err
		}

		files, err := certcmd.OpenStore(c)
		if err != nil {
			return fmt.Errorf("%w; run the command with sudo on the host of a voter", err)
		}

		r := &rekey{c: c, files: files, dir: filepath.Dir(files.ConfigPath)}
		r.secretFile = nodefiles.Resolve(r.dir, files.Config.SecretFile)
		if r.node, err = files.OwnNode(); err == nil {
			defer r.node.Close()
			err = r.refresh()
		}

		// The faults of the files come before err, which a missing file may have caused.
		switch {
		case !files.HasKeyOfSetup() && c.Command.Name == "finish" && r.self.Rekey.IsUnfinished():
			return fmt.Errorf("this host does not have the CA key; run the command on the host of node %s, "+
				"or of another voter that has the new CA key", r.self.Rekey.Host)
		case !files.HasKeyOfSetup():
			return singleSteps(c, "this host does not have the CA key of `eider setup`; run the command with sudo on a voter that has it")
		case files.Config.SecretFile == "":
			return singleSteps(c, "the configuration has no secret_file")
		case err != nil:
			return fmt.Errorf("%w; the node of this host must be running", err)
		}

		if err := errors.Join(files.CheckWritable(), nodefiles.CheckWritable(r.dir, r.secretFile)); err != nil {
			return err
		}
		if r.self.ClusterLevel < record.RekeyLevel {
			return singleSteps(c, "a rekey needs a finished upgrade; see `eider cluster upgrade`")
		}
		return step(r)
	}
}

// singleSteps returns an error that lists the commands which replace a rekey where it is unavailable.
func singleSteps(c *cli.Context, why string) error {
	var steps []string
	for _, id := range cmdline.SplitLists(c.StringSlice("stolen")) {
		steps = append(steps, suggest.Command("eider cluster remove %v --force", id),
			suggest.Command("eider certificate revoke --node-id=%v", id))
	}
	steps = append(steps, "eider certificate rotate-ca", "eider key new-secret", "(give all hosts their files)",
		"eider certificate node --all --force", "eider certificate operator NAME --force", "(give all hosts their files)",
		"eider certificate retire-ca", "(run that on each host of `eider setup`, or give all hosts their files)",
		"eider key switch-secret", "eider key retire-secret", "eider cluster rotate-cookies", "eider cluster rotate-cookies",
		"eider backup FILE")
	return fmt.Errorf("nothing was changed: %s\nor take the steps of reference/rekey.md#single-steps, where the CA key is:\n  %s",
		why, strings.Join(steps, "\n  "))
}

// refresh reads the CAs of this host, and the state of the cluster.
func (r *rekey) refresh() error {
	return r.request(func(ctx context.Context) (err error) {
		if r.bundle, err = pki.ReadBundle(r.files.CAFile); err != nil {
			return err
		}
		if r.status, err = r.node.Cluster(ctx); err != nil {
			return err
		}
		if r.self, err = r.node.Status(ctx); err != nil {
			return err
		}
		members, err := r.node.Members(ctx)
		r.members = members.Nodes
		return err
	})
}

// request limits each request to --timeout, so that the time at a prompt does not count.
func (r *rekey) request(send func(context.Context) error) error {
	if r.c.Duration("timeout") <= 0 {
		return send(r.c.Context)
	}
	ctx, cancel := context.WithTimeout(r.c.Context, r.c.Duration("timeout"))
	defer cancel()
	return send(ctx)
}

// do performs a step, or only names it in a dry run.
func (r *rekey) do(step string, perform func(context.Context) error) error {
	if r.c.Bool(option.DryRun) {
		r.say("would %s", step)
		return nil
	}
	if err := r.request(perform); err != nil {
		return fmt.Errorf("%s: %w\nsee `eider cluster health`, and repeat this command", step, err)
	}
	r.say("done: %s", step)
	return nil
}

func (r *rekey) say(format string, a ...any) {
	output.Advice(r.c, func(c *cli.Context) { output.Message(c, format, a...) })
}

// hasFilesOf reports whether this host has the CA and the secret of a rekey. While the old CA is
// trusted, a thief can alter the state of the cluster, so the files must confirm it.
func (r *rekey) hasFilesOf(state *client.Rekey) bool {
	isConfirmed := r.bundle.NextSecret == state.Secret || (r.bundle.Transitional == nil && state.TrustEnded)
	_, err := pki.LoadCA(r.files.CAFile, r.files.CAKey)
	if !isConfirmed || err != nil {
		return false
	}
	return pki.CAID(r.bundle.CAs[0]) == state.CA && cmdline.FileExists(r.secretFile+"."+state.Secret)
}

// lacking returns the other members that do not respond with the files of a rekey.
func (r *rekey) lacking(state *client.Rekey) (ids []string) {
	for i := range r.status.Nodes {
		if n := &r.status.Nodes[i]; n.ID != r.self.ID && (n.CertificateCA != state.CA || !slices.Contains(n.SecretFiles, state.Secret)) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// start is the first step. It resumes an unfinished rekey if this host has its files and no stolen node
// may have them. Otherwise it creates another CA and secret.
func (r *rekey) start() error {
	stolen := cmdline.SplitLists(r.c.StringSlice("stolen"))
	state := r.self.Rekey
	mayHaveNewFiles := func(id string) bool { return !slices.Contains(state.Stolen, id) || r.isMember(id) }
	isResumable := state.IsUnfinished() && !state.MustStartOver() && r.hasFilesOf(state)
	isResumed := isResumable && !slices.ContainsFunc(stolen, mayHaveNewFiles)

	var inherited []string
	if state.MustStartOver() { // a thief can name any node there, and must not block all hosts that way
		inherited = slices.Clone(state.NewlyStolen)
		stolen = append(stolen, slices.DeleteFunc(slices.Clone(inherited), func(id string) bool { return id == r.self.ID })...)
	}
	stolen = slices.Compact(slices.Sorted(slices.Values(stolen)))

	if err := r.lockOut(stolen, isResumed); err != nil {
		return err
	}
	r.warnOperators()
	if isResumed {
		return r.inviteMembers(state, stolen)
	}

	if state.IsUnfinished() {
		output.Warning(r.c, "the unfinished rekey of node %s starts over; all hosts need the new commands", state.Host)
		inherited = append(inherited, state.Stolen...)
	}
	allStolen := slices.Compact(slices.Sorted(slices.Values(append(inherited, stolen...))))
	next := &client.Rekey{Host: r.self.ID, Started: time.Now().UTC(), Stolen: allStolen}

	if err := r.do("cancel all invitations", r.cancelInvitations); err != nil {
		return err
	}
	if err := r.do("create a CA and a secret", func(ctx context.Context) error { return r.create(ctx, next) }); err != nil {
		return err
	}
	return r.inviteMembers(next, stolen)
}

func (r *rekey) isMember(id string) bool {
	return slices.ContainsFunc(r.members, func(m cluster.Member) bool { return m.ID == id })
}

const noQuorumAdvice = "if the remaining voters have no quorum, see reference/rekey.md#interruptions; " +
	"if most are lost, first run `eider cluster recover`"

// lockOut removes the stolen nodes, and revokes their certificates. Unless the rekey already covers
// them, it first records the theft, so that the need for a new CA outlasts an interruption.
func (r *rekey) lockOut(stolen []string, isCovered bool) error {
	var recorded []client.NodeCertificate
	err := r.request(func(ctx context.Context) (err error) {
		recorded, err = client.RouteNodeCertificates.Call(ctx, r.node, nil, client.NoBody{})
		return err
	})
	if err != nil {
		return err
	}
	hasCertificate := func(id string) bool {
		return slices.ContainsFunc(recorded, func(c client.NodeCertificate) bool { return c.Node == id })
	}

	last := cmp.Or(r.self.Rekey, &client.Rekey{})
	for _, id := range stolen {
		switch wasNamed := slices.Contains(last.Stolen, id) || slices.Contains(last.NewlyStolen, id); {
		case id == r.self.ID:
			return fmt.Errorf("--stolen: %s is the node of this host; run the command on a host that you still trust", id)
		case !r.isMember(id) && !hasCertificate(id) && !wasNamed:
			return fmt.Errorf("--stolen: unknown node %q; see `eider cluster members`, or omit the option for a node that is gone", id)
		}
	}

	if len(stolen) > 0 {
		r.say("first close the cluster port and the operator port (by default 4321 and 8053) of all hosts to %s:\n"+
			"until `eider cluster rekey finish`, the thief can act as any node or operator; remove the host from all contexts, too",
			r.describeHosts(stolen))
	}
	if !r.hasQuorum(responds) || !r.hasQuorum(responds, stolen...) {
		output.Warning(r.c, "too few voters respond for these steps; %s", noQuorumAdvice)
	}

	if len(stolen) > 0 && !isCovered {
		err := r.do("record the theft", func(ctx context.Context) error {
			r.takeLeadership(ctx)
			return r.node.SetRekey(ctx, client.Rekey{NewlyStolen: stolen})
		})
		if err != nil {
			return fmt.Errorf("%w; %s", err, noQuorumAdvice)
		}
	}

	for _, id := range stolen {
		if r.isMember(id) {
			if err := r.do("remove node "+id, func(ctx context.Context) error { return r.remove(ctx, id) }); err != nil {
				return fmt.Errorf("%w; %s", err, noQuorumAdvice)
			}
		}
		if !hasCertificate(id) {
			continue
		}
		err := r.do("revoke the certificates of node "+id, func(ctx context.Context) error { return r.revoke(ctx, id) })
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *rekey) describeHosts(ids []string) string {
	hosts := slices.Clone(ids)
	for _, m := range r.members {
		if i := slices.Index(ids, m.ID); i >= 0 && m.Address != "" {
			hosts[i] += " (" + hostOf(m.Address) + ")"
		}
	}
	return strings.Join(hosts, ", ")
}

func (r *rekey) remove(ctx context.Context, id string) error {
	r.takeLeadership(ctx)
	done, err := r.node.ChangeMembers(ctx, cluster.MemberOp{Kind: cluster.MemberRemove, ID: id})
	noteFormerServers(r.c, done)
	return err
}

func (r *rekey) revoke(ctx context.Context, id string) error {
	_, err := client.RouteRevokeNodeCertificates.Call(ctx, r.node, nil, client.NodeCertificateSelection{Node: id})
	return err
}

// takeLeadership is optional. This node keeps its old certificate until the second step, so it is
// the only one that all others accept in the meantime.
func (r *rekey) takeLeadership(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, connect.ProbeTimeout)
	defer cancel()

	own, err := r.node.Status(ctx)
	if err != nil {
		return
	}
	otherNodeLeads := own.Leader != "" && own.Leader != own.ID
	if own.Voter && otherNodeLeads {
		_ = r.node.TransferLeadership(ctx, own.ID)
	}
}

// warnOperators names the operators that this host has issued certificates to, or that nodes have seen.
func (r *rekey) warnOperators() {
	names := config.Operators(filepath.Dir(r.files.CAFile))
	for i := range r.status.Nodes {
		names = slices.AppendSeq(names, maps.Keys(r.status.Nodes[i].Conditions.Operators))
	}
	known := "none is known here"
	slices.Sort(names)
	if len(names) > 0 {
		known = "known here: " + strings.Join(slices.Compact(names), ", ")
	}
	r.say("all operator certificates of the old CA stop working at `eider cluster rekey finish` (%s);\n"+
		"then run `eider certificate operator NAME --force`, and give %s to all operators and programs", known, r.files.CAFile)
}

func (r *rekey) cancelInvitations(ctx context.Context) error {
	list, err := r.node.Invitations(ctx)
	warnUnreachable(r.c, list)
	for _, open := range list.Invitations {
		if _, err := r.node.CancelInvitation(ctx, open.ID); err != nil {
			return err
		}
	}
	return err
}

// create generates a CA and a secret, and adds their IDs to the state. It commits the state before this
// host gets the files, since the files make the node depend on it. The secret comes last, so that
// hasFilesOf notices an interruption.
func (r *rekey) create(ctx context.Context, state *client.Rekey) error {
	ca, err := pki.NewCA(r.files.Config.Cluster, time.Now(), pki.CALife)
	if err != nil {
		return err
	}

	staging := filepath.Join(filepath.Dir(r.files.CAKey), "rekey")
	defer os.RemoveAll(staging)
	staged, secret, err := access.AddSecretFile(filepath.Join(staging, config.SecretFileName), "")
	if err != nil {
		return err
	}

	next := pki.Bundle{CAs: append(r.bundle.CAs[:0:0], ca.Cert), Transitional: r.bundle.CAs, NextSecret: secret}
	for _, old := range r.bundle.Transitional {
		isTrusted := r.self.Rekey.TrustsOldCAs() && slices.Contains(r.self.Rekey.OldCAs, pki.CAID(old))
		if isTrusted || pki.CAID(old) == r.self.CertificateCA {
			next.Transitional = append(next.Transitional, old)
		}
	}

	state.CA = pki.CAID(ca.Cert)
	state.Secret = secret
	for _, old := range next.Transitional {
		state.OldCAs = append(state.OldCAs, pki.CAID(old))
	}
	for i := range r.status.Nodes {
		if len(state.Stolen) > 0 { // the thief may have unused secrets, too
			state.Superseded = append(state.Superseded, r.status.Nodes[i].NewSecrets...)
		}
	}

	r.takeLeadership(ctx)
	if err := r.node.SetRekey(ctx, *state); err != nil {
		return err
	}
	if err := nodefiles.InstallCA(r.dir, r.files.CAFile, ca, next); err != nil {
		return err
	}
	_, _, err = access.AddSecretFile(r.secretFile, staged)
	return err
}

// loadFiles sets the ownership of the secrets and the CA file, and waits until isLoaded reports that the
// node of this host uses them.
func (r *rekey) loadFiles(isLoaded func() bool) error {
	if err := nodefiles.Protect(append(access.SecretFiles(r.secretFile), r.files.CAFile)...); err != nil {
		return err
	}
	if !r.await(filesTimeout, isLoaded) {
		return fmt.Errorf("node %s has not loaded its new files; see `eider cluster health`, and repeat this command", r.self.ID)
	}
	return nil
}

const (
	// filesTimeout is the wait for the node of this host to load new files, and statusTimeout that
	// for the others to report them.
	filesTimeout  = 30 * time.Second
	statusTimeout = 10 * time.Second
	statusPoll    = 250 * time.Millisecond
)

// await refreshes r until holds returns true. It returns false after the limit or an interruption.
func (r *rekey) await(limit time.Duration, holds func() bool) bool {
	for end := time.Now().Add(limit); r.refresh() != nil || !holds(); time.Sleep(statusPoll) {
		if time.Now().After(end) || r.c.Err() != nil {
			return false
		}
	}
	return true
}

// guests returns the members that lack the files, except those that this run removes. A member with
// an ID in state.Stolen is a new host. Those that get the CA key come first: if this host is lost,
// only they can continue.
func (r *rekey) guests(state *client.Rekey, removed []string) []string {
	ids := slices.DeleteFunc(r.lacking(state), func(id string) bool { return slices.Contains(removed, id) })
	others := slices.DeleteFunc(slices.Clone(ids), r.getsCAKey)
	return append(slices.DeleteFunc(ids, func(id string) bool { return !r.getsCAKey(id) }), others...)
}

func (r *rekey) getsCAKey(id string) bool {
	isWitness := slices.ContainsFunc(r.status.Nodes, func(n monitor.NodeStatus) bool { return n.ID == id && n.Witness })
	return !isWitness && slices.ContainsFunc(r.members, func(m cluster.Member) bool { return m.ID == id && shouldVote(m) && !m.NoCAKey })
}

// inviteMembers waits until the node of this host has loaded its files. It then creates an invitation
// for each of the guests, and prints their commands.
func (r *rekey) inviteMembers(state *client.Rekey, removed []string) error {
	if r.c.Bool(option.DryRun) {
		r.say("would print a command for each of: %s", output.OrDash(strings.Join(r.guests(state, removed), ", ")))
		return r.endDryRun()
	}

	err := r.loadFiles(func() bool {
		return (r.self.TrustedCAs > 1 || r.self.CertificateCA == state.CA) && slices.Contains(r.self.SecretFiles, state.Secret)
	})
	if err != nil {
		return err
	}

	issuer, err := nodefiles.OpenIssuer(r.files.ConfigPath, "")
	if ids := r.guests(state, removed); err == nil && len(ids) > 0 {
		if r.getsCAKey(ids[0]) && !r.getsCAKey(ids[len(ids)-1]) {
			r.say("run the commands in this order: if this host fails, only a host with the new CA key can continue")
		}
		err = r.request(func(ctx context.Context) error { return invite(ctx, r.c, r.node, issuer, ids) })
	}
	if err != nil {
		return fmt.Errorf("%w\nrepeat this command", err)
	}

	r.say("afterwards, run `eider cluster rekey finish` on this host")
	return nil
}

func (r *rekey) endDryRun() error {
	output.Notice(r.c, "dry run: nothing was changed")
	if r.c.Bool("json") {
		return output.JSON(r.c, output.Answer{Status: "DRY-RUN"})
	}
	return nil
}
