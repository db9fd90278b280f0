package node

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/sleep"
)

// The cluster stores its keys encrypted with a *secret*, which each node reads from a file. After
// the cluster has switched to another secret, the stored values still need the previous one. The
// leader searches for such values, and proposes them again, encrypted with the current secret.

const (
	// reencryptionPause is the minimum time between two searches for values with a previous secret.
	reencryptionPause = 500 * time.Millisecond
	// reencryptionRest is the pause after a search without results, as a multiple of its duration.
	reencryptionRest    = 500
	maxReencryptionRest = 15 * time.Second
	// reencryptionRetry is the interval of searches while the leader lacks the file of a secret.
	reencryptionRetry = 10 * time.Second
)

// reencryption encrypts stored values with the current secret. It keeps searching after it has
// found none, since a restore or a lagging node can store further values with a previous secret.
type reencryption struct {
	secret   *access.Secret
	view     func() access.View
	raft     *deferredRaft
	proposer *deferredProposer
	jobs     *scheduling.Jobs
	log      *slog.Logger
}

// lead re-encrypts values for one term. It stores no progress, since each value shows which secret
// it has.
func (r reencryption) lead(term context.Context) {
	job := r.jobs.Add("re-encrypting keys") // works on the leader
	defer job.End()

	for term.Err() == nil {
		job.Step()
		applied := r.raft.get().Applied()
		r.storeRecordedSecret(term)

		current := r.secret.Choice().Current
		start := time.Now()
		changes, lacksSecret := r.secret.PlanReencryption()
		rest := min(time.Since(start)*reencryptionRest, maxReencryptionRest)

		if len(changes) > 0 {
			if err := r.propose(term, job, changes); err != nil && term.Err() == nil {
				r.log.Warn("failed to re-encrypt keys", slog.Any("err", err))
			}
			rest = 0
		}
		job.End()

		r.pause(term, rest, current)
		if len(changes) == 0 {
			r.waitForChange(term, applied, lacksSecret)
		}
	}
}

// storeRecordedSecret gives a cluster that was created again the secret that `eider setup` has chosen. Other
// members may lack that secret, so it only acts before any has joined.
func (r reencryption) storeRecordedSecret(term context.Context) {
	if r.secret.Choice().Current != "" {
		return
	}
	if st := r.raft.get().Status(); st.Voters+st.NonVoters > 1 {
		return
	}

	editor := access.Editor{Secret: r.secret, View: r.view, Propose: r.proposer.Propose}
	if _, err := editor.FollowSecretRecord(term); err != nil { // repeated after the next log entry, which may set the feature level
		r.log.Debug("failed to store the recorded secret", slog.Any("err", err))
	}
}

// propose commits changes one at a time, and stops at the first failure.
func (r reencryption) propose(term context.Context, job *scheduling.Job, changes []record.Change) error {
	values := 0
	for _, c := range changes {
		job.Step()
		results, err := r.proposer.Propose(term, []record.Change{c})
		if err != nil {
			return err
		}
		if results[0].Status == record.Refused {
			return errors.New(results[0].Reason)
		}
		if c.Ops[0].Kind == record.OpReencrypt { // the others record stolen keys
			values += len(c.Ops)
		}
	}
	r.log.Info("keys re-encrypted", slog.Int("values", values))
	return nil
}

// pause waits for reencryptionPause, and up to d while the secret stays the current one.
func (r reencryption) pause(term context.Context, d time.Duration, current string) {
	for ; d >= 0; d -= reencryptionPause {
		if !sleep.For(term, reencryptionPause) {
			return
		}
		if r.secret.Choice().Current != current {
			return
		}
	}
}

// waitForChange waits for a log entry after the index applied.
func (r reencryption) waitForChange(ctx context.Context, applied uint64, lacksSecret bool) {
	if lacksSecret {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, reencryptionRetry)
		defer cancel()
	}
	_ = r.raft.WaitApplied(ctx, applied+1) // the caller checks its term
}
