package rekey

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/nameserver/access"
)

// Started is the result of Start.
type Started struct {
	NeedInvitation []string // the members that need an invitation
	OrderMatters   bool     // only the first guests get the CA key
}

// Start is the first step. It resumes an unfinished rekey if this host has its files and no stolen node
// may have them. Otherwise it creates another CA and secret.
func Start(ctx context.Context, host Host, opts Options, out Output) (Started, error) {
	r, err := open(ctx, host, opts, out, false)
	if err != nil {
		return Started{}, err
	}
	defer r.node.Close()

	stolen := slices.Clone(opts.Stolen)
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

	if err := r.lockOut(ctx, stolen, isResumed); err != nil {
		return Started{}, err
	}
	r.warnOperators()
	r.warnAboutExpectedNodes(stolen)
	if isResumed {
		return r.prepareInvitations(ctx, state, stolen)
	}

	if state.IsUnfinished() {
		r.out.Warnf("the unfinished rekey of node %s starts over; all hosts need the new commands", state.Host)
		inherited = append(inherited, state.Stolen...)
	}
	allStolen := slices.Compact(slices.Sorted(slices.Values(append(inherited, stolen...))))
	next := &client.Rekey{Host: r.self.ID, Started: time.Now().UTC(), Stolen: allStolen}

	if err := r.do(ctx, "cancel all invitations", r.cancelInvitations); err != nil {
		return Started{}, err
	}
	if err := r.do(ctx, "create a CA and a secret", func(ctx context.Context) error { return r.create(ctx, next) }); err != nil {
		return Started{}, err
	}
	return r.prepareInvitations(ctx, next, stolen)
}

func (r *rekey) isMember(id string) bool {
	return slices.ContainsFunc(r.members, func(m consensus.Member) bool { return m.ID == id })
}

const noQuorumAdvice = "if the remaining voters have no quorum, see reference/rekey.md#interruptions; " +
	"if most are lost, first run `eider cluster recover`"

// lockOut removes the stolen nodes, and revokes their certificates. Unless the rekey already covers
// them, it first records the theft, so that the need for a new CA outlasts an interruption.
func (r *rekey) lockOut(ctx context.Context, stolen []string, isCovered bool) error {
	var recorded []client.NodeCertificate
	err := r.request(ctx, func(ctx context.Context) (err error) {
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
		r.out.Noticef("first close the cluster port and the operator port (by default 4321 and 8053) of all hosts to %s:\n"+
			"until `eider cluster rekey finish`, the thief can act as any node or operator; remove the host from all contexts, too",
			r.describeHosts(stolen))
	}
	if !r.hasQuorum(responds) || !r.hasQuorum(responds, stolen...) {
		r.out.Warnf("too few voters respond for these steps; %s", noQuorumAdvice)
	}

	if len(stolen) > 0 && !isCovered {
		err := r.do(ctx, "record the theft", func(ctx context.Context) error {
			r.takeLeadership(ctx)
			return r.node.SetRekey(ctx, client.Rekey{NewlyStolen: stolen})
		})
		if err != nil {
			return fmt.Errorf("%w; %s", err, noQuorumAdvice)
		}
	}

	for _, id := range stolen {
		if r.isMember(id) {
			if err := r.do(ctx, "remove node "+id, func(ctx context.Context) error { return r.remove(ctx, id) }); err != nil {
				return fmt.Errorf("%w; %s", err, noQuorumAdvice)
			}
		}
		if !hasCertificate(id) {
			continue
		}
		err := r.do(ctx, "revoke the certificates of node "+id, func(ctx context.Context) error { return r.revoke(ctx, id) })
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
			host, _, _ := net.SplitHostPort(m.Address)
			hosts[i] += " (" + host + ")"
		}
	}
	return strings.Join(hosts, ", ")
}

func (r *rekey) remove(ctx context.Context, id string) error {
	r.takeLeadership(ctx)
	done, err := r.node.ChangeMembers(ctx, consensus.MemberOp{Kind: consensus.MemberRemove, ID: id})
	r.out.Removed(done)
	return err
}

func (r *rekey) revoke(ctx context.Context, id string) error {
	_, err := client.RouteRevokeNodeCertificates.Call(ctx, r.node, nil, client.NodeCertificateSelection{Node: id})
	return err
}

// leadershipTimeout is short, since the leader may be the stolen node.
const leadershipTimeout = 2 * time.Second

// takeLeadership is optional. This node keeps its old certificate until the second step, so it is
// the only one that all others accept in the meantime.
func (r *rekey) takeLeadership(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leadershipTimeout)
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
	names := config.Operators(filepath.Dir(r.host.CAFile))
	for i := range r.status.Nodes {
		names = slices.AppendSeq(names, maps.Keys(r.status.Nodes[i].Conditions.Operators))
	}
	known := "none is known here"
	slices.Sort(names)
	if len(names) > 0 {
		known = "known here: " + strings.Join(slices.Compact(names), ", ")
	}
	r.out.Noticef("all operator certificates of the old CA stop working at `eider cluster rekey finish` (%s),\n"+
		"and contexts may fail from now on, so work on the hosts;\n"+
		"then run `eider certificate operator NAME --force`, and give %s to all operators and programs", known, r.host.CAFile)
}

// warnAboutExpectedNodes names the admitted nodes that have not joined, and thus get no new files.
func (r *rekey) warnAboutExpectedNodes(stolen []string) {
	for _, m := range r.members {
		if !m.In && !slices.Contains(stolen, m.ID) {
			r.out.Warnf("node %s has not joined yet, and the files on its host stop working; invite it again after the rekey", m.ID)
		}
	}
}

func (r *rekey) cancelInvitations(ctx context.Context) error {
	list, err := r.node.Invitations(ctx)
	r.out.Canceling(list)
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
	ca, err := pki.NewCA(r.host.Config.Cluster, time.Now(), pki.CALife)
	if err != nil {
		return err
	}

	staging := filepath.Join(filepath.Dir(r.host.CAKey), "rekey")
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
	if err := nodefiles.InstallCA(r.dir, r.host.CAFile, ca, next); err != nil {
		return err
	}
	_, _, err = access.AddSecretFile(r.secretFile, staged)
	return err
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
	return !isWitness && slices.ContainsFunc(r.members, func(m consensus.Member) bool {
		return m.ID == id && nodefiles.ShouldVote(m) && !m.NoCAKey
	})
}

// prepareInvitations waits until the node of this host has loaded its files, and returns the guests.
func (r *rekey) prepareInvitations(ctx context.Context, state *client.Rekey, removed []string) (Started, error) {
	if !r.opts.DryRun {
		err := r.loadFiles(ctx, func() bool {
			return (r.self.TrustedCAs > 1 || r.self.CertificateCA == state.CA) && slices.Contains(r.self.SecretFiles, state.Secret)
		})
		if err != nil {
			return Started{}, err
		}
	}

	ids := r.guests(state, removed)
	orderMatters := len(ids) > 0 && r.getsCAKey(ids[0]) && !r.getsCAKey(ids[len(ids)-1])
	return Started{NeedInvitation: ids, OrderMatters: orderMatters}, nil
}
