// Package rekey replaces the CA of a cluster, and the secret that encrypts its stored keys. A rekey has
// two steps, which the operator can repeat after an interruption:
//
//  1. Start locks the stolen nodes out, and creates a CA and a secret. The caller invites the other members
//     to fetch their "files": the new CA, a certificate and the new secret. The old CA is still trusted.
//  2. Finish ends that trust, and switches the secret.
//
// The "state" is the client.Rekey that the cluster replicates. It is nil before the first rekey.
package rekey

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Options are the choices of the user. Messages refer to them by the flags of `eider cluster rekey`.
type Options struct {
	DryRun  bool          // only name the steps
	Timeout time.Duration // of each request; 0: none

	Stolen []string // for Start: the IDs of the nodes to lock out

	Since        time.Time // for Finish: the start of the Review
	AlwaysReview bool      // for Finish: return a Review even if no node was stolen
}

// WithTimeout returns the context for one request.
func (o Options) WithTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if o.Timeout <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, o.Timeout)
}

// Output receives the progress of a rekey, and answers its question.
type Output struct {
	Noticef   func(format string, a ...any) // a step, or advice
	Warnf     func(format string, a ...any)
	Removed   func(client.MemberResult)
	Canceling func(invitation.List)
	Switched  func(access.SecretInventory)

	// HasCopy reports whether the new secret has an off-site copy. Otherwise it is not used.
	HasCopy func() bool
}

// Host has the files of the member on which a rekey runs, and the steps that are commands of their own.
type Host struct {
	Certificates

	Config     *config.Config
	ConfigPath string
	CAFile     string
	CAKey      string

	SaveBackup    func(ctx context.Context, node *client.Client, path string) error
	ReplaceSecret func(ctx context.Context, node *client.Client, id string) (access.SecretInventory, error)
}

// Certificates manages the certificates of a host, as certcmd.Store does.
type Certificates interface {
	HasKeyOfSetup() bool
	CheckWritable() error
	OwnNode() (*client.Client, error)
	RenewOwn() error
}

// rekey is a run of either step, on the host of a member.
type rekey struct {
	opts       Options
	out        Output
	host       Host
	dir        string // of the configuration
	secretFile string
	node       *client.Client // of this host

	// refresh replaces these fields, also during each call of await.
	bundle  pki.Bundle // the CA file of this host
	status  monitor.ClusterStatus
	self    monitor.NodeStatus // of the node of this host
	members []consensus.Member
}

// open returns a rekey if this host can run it. The caller closes its node.
func open(ctx context.Context, host Host, opts Options, out Output, isFinish bool) (*rekey, error) {
	r := &rekey{opts: opts, out: out, host: host, dir: filepath.Dir(host.ConfigPath)}
	r.secretFile = nodefiles.Resolve(r.dir, host.Config.SecretFile)

	var err error
	if r.node, err = host.OwnNode(); err != nil {
		return nil, r.checkHost(err, isFinish)
	}
	if err := r.checkHost(r.refresh(ctx), isFinish); err != nil {
		r.node.Close()
		return nil, err
	}
	return r, nil
}

// checkHost returns the reason why this host cannot run a step. The faults of the files come before
// nodeErr, which a missing file may have caused.
func (r *rekey) checkHost(nodeErr error, isFinish bool) error {
	switch {
	case !r.host.HasKeyOfSetup() && isFinish && r.self.Rekey.IsUnfinished():
		return fmt.Errorf("this host does not have the CA key; run the command on the host of node %s, "+
			"or of another voter that has the new CA key", r.self.Rekey.Host)
	case !r.host.HasKeyOfSetup():
		return r.singleSteps("this host does not have the CA key of `eider setup`; run the command with sudo on a voter that has it")
	case r.host.Config.SecretFile == "":
		return r.singleSteps("the configuration has no secret_file")
	case nodeErr != nil:
		return fmt.Errorf("%w; the node of this host must be running", nodeErr)
	}

	if err := errors.Join(r.host.CheckWritable(), nodefiles.CheckWritable(r.dir, r.secretFile)); err != nil {
		return err
	}
	if !isFinish && !r.canInvite() {
		return r.singleSteps("invitations need relative paths in secret_file and tls.ca_file; change them on all hosts")
	}
	return nil
}

// canInvite reports whether invitations can carry the files, or no remaining member needs one.
func (r *rekey) canInvite() bool {
	isGuest := func(m consensus.Member) bool {
		return m.In && m.ID != r.self.ID && !slices.Contains(r.opts.Stolen, m.ID)
	}
	arePathsLocal := filepath.IsLocal(r.host.Config.SecretFile) && filepath.IsLocal(r.host.Config.CAFile)
	return arePathsLocal || !slices.ContainsFunc(r.members, isGuest)
}

// singleSteps returns an error that lists the commands which replace a rekey where it is unavailable.
func (r *rekey) singleSteps(why string) error {
	var steps []string
	for _, id := range r.opts.Stolen {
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
func (r *rekey) refresh(ctx context.Context) error {
	return r.request(ctx, func(ctx context.Context) (err error) {
		if r.bundle, err = pki.ReadBundle(r.host.CAFile); err != nil {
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

// request limits each request to Options.Timeout, so that the time at a prompt does not count.
func (r *rekey) request(ctx context.Context, send func(context.Context) error) error {
	ctx, cancel := r.opts.WithTimeout(ctx)
	defer cancel()
	return send(ctx)
}

// do performs a step, or only names it in a dry run.
func (r *rekey) do(ctx context.Context, step string, perform func(context.Context) error) error {
	if r.opts.DryRun {
		r.out.Noticef("would %s", step)
		return nil
	}
	if err := r.request(ctx, perform); err != nil {
		return fmt.Errorf("%s: %w\nsee `eider cluster health`, and repeat this command", step, err)
	}
	r.out.Noticef("done: %s", step)
	return nil
}

// hasFilesOf reports whether this host has the CA and the secret of a rekey. While the old CA is
// trusted, a thief can alter the state of the cluster, so the files must confirm it.
func (r *rekey) hasFilesOf(state *client.Rekey) bool {
	isConfirmed := r.bundle.NextSecret == state.Secret || (r.bundle.Transitional == nil && state.TrustEnded)
	_, err := pki.LoadCA(r.host.CAFile, r.host.CAKey)
	if !isConfirmed || err != nil {
		return false
	}
	return pki.CAID(r.bundle.CAs[0]) == state.CA && mayExist(r.secretFile+"."+state.Secret)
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

// loadFiles sets the ownership of the secrets and the CA file, and waits until isLoaded reports that the
// node of this host uses them.
func (r *rekey) loadFiles(ctx context.Context, isLoaded func() bool) error {
	if err := nodefiles.Protect(append(access.SecretFiles(r.secretFile), r.host.CAFile)...); err != nil {
		return err
	}
	if !r.await(ctx, filesTimeout, isLoaded) {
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
func (r *rekey) await(ctx context.Context, limit time.Duration, holds func() bool) bool {
	for end := time.Now().Add(limit); r.refresh(ctx) != nil || !holds(); time.Sleep(statusPoll) {
		if time.Now().After(end) || ctx.Err() != nil {
			return false
		}
	}
	return true
}

// hasQuorum reports whether this node and the others that match are a majority of the voters
// that remain after a removal.
func (r *rekey) hasQuorum(matches func(*monitor.NodeStatus) bool, removed ...string) bool {
	voters := 0
	votes := 0
	for _, m := range r.members {
		i := slices.IndexFunc(r.status.Nodes, func(n monitor.NodeStatus) bool { return n.ID == m.ID })
		if !m.Voter || slices.Contains(removed, m.ID) {
			continue
		}
		voters++
		if m.ID == r.self.ID || (i >= 0 && matches(&r.status.Nodes[i])) {
			votes++
		}
	}
	return 2*votes > voters
}

func responds(n *monitor.NodeStatus) bool { return n.Role != monitor.RoleUnreachable }

// mayExist reports whether a file exists, or cannot be examined.
func mayExist(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, os.ErrNotExist)
}
