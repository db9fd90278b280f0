package rekey

import (
	"cmp"
	"context"
	"crypto/rand"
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
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Finished is the result of Finish.
type Finished struct {
	Review *Review // nil without a theft or Options.AlwaysReview
}

// Finish is the second step. After a theft, its result has a review even if replacing the secrets has failed.
func Finish(ctx context.Context, host Host, opts Options, out Output) (Finished, error) {
	r, err := open(ctx, host, opts, out, true)
	if err != nil {
		return Finished{}, err
	}
	defer r.node.Close()

	switch {
	case r.self.Rekey == nil:
		return Finished{}, errors.New("no rekey has started; first run `eider cluster rekey`")
	case r.self.Rekey.MustStartOver():
		return Finished{}, fmt.Errorf("no CA was created after the theft of %s; start over with `eider cluster rekey`",
			strings.Join(r.self.Rekey.NewlyStolen, ", "))
	}

	state := *r.self.Rekey
	hasFiles := r.hasFilesOf(&state)
	wasFinished := state.Finished
	// The state alone does not show that the rekey is finished: the secret must also have been used.
	switch isConfirmed := !slices.Contains(r.self.NewSecrets, cmp.Or(r.bundle.NextSecret, state.Secret)); {
	case state.Finished && isConfirmed:
		r.out.Noticef("the rekey of %s is already finished", state.Started.Format(time.RFC3339))
		err = r.recordRetirement(ctx)
	case !hasFiles:
		return Finished{}, fmt.Errorf("this host lacks the files of the rekey that node %s has started; run the command on its host, "+
			"or start over here with `eider cluster rekey`", state.Host)
	default:
		if err := r.endTrust(ctx, &state); err != nil {
			return Finished{}, err
		}
		err = r.replaceSecrets(ctx, &state)
	}

	if len(state.Stolen) == 0 && !opts.AlwaysReview {
		return Finished{}, err
	}

	var replacedSince time.Time
	if wasFinished {
		replacedSince = r.safeSince()
	}
	review, reviewErr := r.review(ctx, replacedSince)
	return Finished{Review: review}, errors.Join(reviewErr, err)
}

// safeSince returns a time at which a thief could no longer act as an operator, or zero if none is known.
// The CA file loses its transitional CAs only after the end of the trust.
func (r *rekey) safeSince() time.Time {
	info, err := os.Stat(r.host.CAFile)
	if err != nil || r.bundle.Transitional != nil || pki.CAID(r.bundle.CAs[0]) != r.self.Rekey.CA {
		return time.Time{}
	}
	return info.ModTime()
}

// checkFirstHost returns an error if the end of the trust would lock out the running node that has
// started the rekey. That node keeps its old certificate until the second step runs on its host.
func (r *rekey) checkFirstHost(state *client.Rekey) error {
	isWaiting := func(n monitor.NodeStatus) bool {
		return n.ID == state.Host && responds(&n) && n.CertificateCA != state.CA
	}
	if state.Host == r.self.ID || !slices.ContainsFunc(r.status.Nodes, isWaiting) {
		return nil
	}

	return fmt.Errorf("nothing was changed: node %s has started the rekey, and still has its old certificate, so this would lock it out; "+
		"run the command on its host; if that is impossible, stop that node, and repeat the command here", state.Host)
}

// endTrust gives the node of this host its new certificate, and ends the trust in the old CAs once a
// quorum has new certificates. It updates the state, and commits it.
func (r *rekey) endTrust(ctx context.Context, state *client.Rekey) error {
	hasNewQuorum := func() bool {
		return r.hasQuorum(func(n *monitor.NodeStatus) bool { return n.CertificateCA == state.CA })
	}
	noQuorum := func() error {
		return fmt.Errorf("the old CA is still trusted, since too few voters respond with a new certificate; "+
			"run the printed commands on %s, and repeat this one; `eider cluster rekey` prints new commands",
			strings.Join(r.lacking(state), ", "))
	}

	// If no quorum responds, those with new files may be waiting for the new certificate of this node.
	mayContinue := r.await(ctx, statusTimeout, func() bool {
		return r.checkFirstHost(state) != nil || hasNewQuorum() || !r.hasQuorum(responds)
	})
	if err := r.checkFirstHost(state); err != nil {
		return err
	}
	if !mayContinue {
		return noQuorum()
	}

	if r.self.CertificateCA != state.CA {
		err := r.do(ctx, "issue a new certificate for node "+r.self.ID, func(context.Context) error {
			if err := r.host.RenewOwn(); err != nil {
				return err
			}
			return r.loadFiles(ctx, func() bool { return r.self.CertificateCA == state.CA })
		})
		if err != nil {
			return err
		}
	}
	if !r.opts.DryRun && !r.await(ctx, filesTimeout, hasNewQuorum) {
		return noQuorum()
	}
	if err := r.checkFirstHost(state); err != nil { // it may have returned in the meantime
		return err
	}

	state.TrustEnded = true
	state.Finished = false
	return r.do(ctx, "end the trust in the old CA", func(ctx context.Context) error { return r.node.SetRekey(ctx, *state) })
}

// replaceSecrets performs the remaining steps. Only the secret of the cluster waits for all members.
func (r *rekey) replaceSecrets(ctx context.Context, state *client.Rekey) error {
	secretErr := r.switchSecret(ctx, state)
	err := r.do(ctx, "rotate the secrets of DNS Cookies three times", func(ctx context.Context) error {
		for range 3 { // the previous, the current and the next secret
			if _, err := r.node.RotateCookies(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		err = r.backUp(ctx)
	}
	if err := errors.Join(err, secretErr); err != nil {
		return err
	}

	state.Finished = true
	return r.do(ctx, "finish the rekey", func(ctx context.Context) error {
		if err := r.node.SetRekey(ctx, *state); err != nil {
			return err
		}
		return nodefiles.WriteBundle(r.host.CAFile, pki.Bundle{CAs: r.bundle.CAs})
	})
}

// absent returns the members that lack the files of a rekey, or have not applied the end of the trust.
func (r *rekey) absent(state *client.Rekey) []string {
	ids := r.lacking(state)
	for i := range r.status.Nodes {
		if n := &r.status.Nodes[i]; n.Rekey.TrustsOldCAs() && !r.opts.DryRun && !slices.Contains(ids, n.ID) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// switchSecret makes the new secret the current one, and retires the old one. It returns an error instead
// if members are absent, or if the user does not confirm that a copy exists.
func (r *rekey) switchSecret(ctx context.Context, state *client.Rekey) error {
	file := r.secretFile + "." + state.Secret
	r.out.Noticef("keep a copy of %s off-site: all later backups need it, and earlier ones the old secret", file)
	if !r.await(ctx, statusTimeout, func() bool { return r.absent(state) == nil }) {
		ids := r.absent(state)
		return fmt.Errorf("the secret waits for members that do not respond with the new files: %s\n"+
			"they may still trust the old CA, and the old secret can forge web sessions, so keep a stolen host away from all nodes\n"+
			"run `%s`, and its commands on those hosts, or remove lost nodes with `eider cluster remove`; then repeat this command",
			strings.Join(ids, ", "), suggest.Command("eider cluster invite %v", ids))
	}

	mustAsk := r.self.SecretID != state.Secret && !r.opts.DryRun
	if mustAsk && !r.out.HasCopy() {
		return fmt.Errorf("the secret was not switched; copy %s off-site, and repeat this command", file)
	}

	for _, id := range slices.DeleteFunc(slices.Clone(r.self.NewSecrets), func(id string) bool { return id == state.Secret }) {
		r.out.Warnf("the secret %s was never used, and may be stolen, too; move its files away on all hosts", id)
	}
	return r.do(ctx, "switch to the secret "+state.Secret+", and retire the old one", func(requestCtx context.Context) error {
		found, err := r.host.ReplaceSecret(requestCtx, r.node, state.Secret)
		r.out.Switched(found)
		if err != nil {
			return err
		}
		return r.recordRetirement(ctx)
	})
}

// recordRetirement writes the retired secrets to a file of this host, which outlasts the data of the
// cluster. `eider setup --new-cluster` thus never returns to one of them.
func (r *rekey) recordRetirement(ctx context.Context) error {
	if r.opts.DryRun {
		return nil
	}

	var found access.SecretInventory
	err := r.request(ctx, func(ctx context.Context) (err error) {
		found, err = r.node.Secrets(ctx)
		return err
	})
	current := found.IDs(access.SecretCurrent)
	retired := found.IDs(access.SecretRetired)
	if err != nil || len(current) != 1 || len(retired) == 0 {
		return err
	}

	path := access.SecretRecordPath(r.secretFile)
	if err := nodefiles.CheckWritable(r.dir, path); err != nil {
		return err
	}
	if err := access.WriteSecretRecord(r.secretFile, access.SecretChoice{Current: current[0], Retired: retired}); err != nil {
		return err
	}
	return nodefiles.Protect(path)
}

// backUp saves a backup in the backup directory or, if none exists, next to the CA key.
func (r *rekey) backUp(ctx context.Context) error {
	dir := filepath.Dir(r.host.CAKey)
	configured := r.host.Config.Backup.Dir
	if configured != "" && configured != config.BackupOff && mayExist(nodefiles.Resolve(r.dir, configured)) {
		dir = nodefiles.Resolve(r.dir, configured)
	}

	// The service can write there, and must be unable to prepare a link with that name.
	path := filepath.Join(dir, fmt.Sprintf("rekey-%s-%.10s.backup", time.Now().UTC().Format("20060102T150405Z"), rand.Text()))
	return r.do(ctx, "back up to "+path, func(context.Context) error {
		defer atomicfile.ChownLike(path, dir)
		return r.host.SaveBackup(ctx, r.node, path) // as `eider backup`, without a timeout
	})
}
