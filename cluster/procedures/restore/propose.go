package restore

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"os"
	"time"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// maxSettingsData is the maximum size of the settings in one change, in bytes. It is far below
// record.MaxChange.
const maxSettingsData = 64 << 10

// leaderRetryInterval is the interval between attempts while there is no leader.
const leaderRetryInterval = 200 * time.Millisecond

// forceProposer overrides the guards of zones: a restore is meant to replace their content.
func (t *target) forceProposer() operator.Proposer {
	return operator.ChangeOptions{Force: true}.WrapProposer(t.node)
}

// propose proposes a change and prints a refusal; what describes the change.
func (t *target) propose(ctx context.Context, what string, ops []record.Op) error {
	queue := t.newQueue()
	if err := queue.add(ctx, what, record.Change{Ops: ops}); err != nil {
		return err
	}
	return queue.flush(ctx)
}

// proposeChange is proposeChanges for one change.
func (t *target) proposeChange(ctx context.Context, change record.Change) (record.Result, error) {
	results, err := t.proposeChanges(ctx, []record.Change{change})
	if err != nil {
		return record.Result{}, err
	}
	return results[0], nil
}

// proposeChanges proposes changes. It retries for up to --retry-for if there is no leader. After an
// error, the results are those of the first changes.
func (t *target) proposeChanges(ctx context.Context, changes []record.Change) (results []record.Result, err error) {
	err = t.retryWithoutLeader(ctx, func() error {
		part, err := t.forceProposer().Propose(ctx, changes[len(results):])
		results = append(results, part...)
		return err
	})
	for _, res := range results {
		t.changedMore = t.changedMore || res.Status == record.OK
	}

	if err == nil && len(results) != len(changes) {
		return nil, operator.ErrNoResult
	}
	return results, err
}

// retryWithoutLeader calls do, and repeats it for up to --retry-for while there is no leader.
func (t *target) retryWithoutLeader(ctx context.Context, do func() error) error {
	err := sleep.Retry(ctx, leaderRetryInterval, t.opts.RetryFor, operator.LacksLeader, do)
	if operator.LacksLeader(err) && ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// planFunc returns the changes that restore some settings. Their preconditions require current.
type planFunc func(current *store.View) ([]record.Change, error)

// applyPlan proposes the changes of plan one after the other. After a lost race, it plans
// again. what describes the settings.
func (t *target) applyPlan(ctx context.Context, what string, plan planFunc) error {
	res, err := record.Retry(record.BasisSettings, func() (res record.Result, err error) {
		current, err := t.currentState(ctx)
		if err != nil {
			return res, err
		}
		changes, err := plan(current)
		for i := 0; i < len(changes) && err == nil && res.Status != record.Refused; i++ {
			res, err = t.proposeChange(ctx, changes[i])
		}
		if err != nil {
			return res, fmt.Errorf("%s: %w", what, err)
		}
		if res.LostRace(record.BasisSettings) {
			t.discardCurrent()
		}
		return res, nil
	})
	if res.Status == record.Refused {
		return fmt.Errorf("%s: %s", what, res.Reason)
	}
	return err
}

// chunkOps splits ops into parts that fit into one change each.
func chunkOps(ops []record.Op) iter.Seq[[]record.Op] {
	return func(yield func([]record.Op) bool) {
		for rest := ops; len(rest) > 0; {
			n := chunkLen(rest)
			if !yield(rest[:n:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// chunkLen returns the number of ops in the first part of chunkOps. It keeps the two ops that
// disable a served record together.
func chunkLen(ops []record.Op) (n int) {
	disables := func(n int) bool { return ops[n-1].Kind == record.OpRemove && ops[n].Kind == record.OpAnnotate }
	for size := 0; n < len(ops) && (size < maxSettingsData || disables(n)); n++ {
		size += opSize(&ops[n])
	}
	return n
}

// opSize returns an upper estimate of the encoded size of an op in bytes.
func opSize(op *record.Op) int {
	const fixedFields = 16
	size := fixedFields + len(op.Zone) + len(op.Name)
	for _, d := range op.Data {
		size += len(d)
	}
	return size
}

// currentState returns the state of the cluster, as of the first call or the last discardCurrent.
// It comes from a backup: no other route of any release returns the slots of keys, rules and views,
// or encrypted keys.
func (t *target) currentState(ctx context.Context) (*store.View, error) {
	if t.currentView != nil {
		return t.currentView, nil
	}
	err := t.retryWithoutLeader(ctx, func() (err error) {
		t.currentFile, err = downloadBackup(ctx, t.node)
		var refused *client.RequestError
		if errors.As(err, &refused) && refused.Status == http.StatusConflict { // another backup is in progress
			return &operator.OutcomeError{Text: err.Error(), Kind: operator.ErrNoLeader}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the current state of the cluster: %w", err)
	}
	t.currentView = t.currentFile.Store.View()
	return t.currentView, nil
}

// latestState is like currentState, but returns a state with all acknowledged changes.
func (t *target) latestState(ctx context.Context) (*store.View, error) {
	t.discardCurrent()
	if _, err := t.upToDateNode().Zones(ctx, func(client.ZoneInfo) error { return nil }); err != nil {
		return nil, err
	}
	return t.currentState(ctx)
}

// discardCurrent releases the result of currentState.
func (t *target) discardCurrent() {
	if t.currentView != nil {
		t.currentView.Close()
		t.currentFile.Close() //nolint:errcheck // only removes a temporary copy
		t.currentView = nil
		t.currentFile = nil
	}
}

// downloadBackup opens a new backup of a node.
func downloadBackup(ctx context.Context, node *client.Client) (*backup.File, error) {
	file, err := os.CreateTemp("", "eider-current-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())
	if err := errors.Join(node.TemporaryBackup(ctx, file), file.Close()); err != nil {
		return nil, err
	}
	return backup.Open(file.Name(), "")
}

// upToDateNode returns the client for a read after which the node has all acknowledged changes,
// even if it lagged behind.
func (t *target) upToDateNode() *client.Client {
	return t.node.WithLevel(client.Level{Consistency: client.Linearizable, Wait: t.opts.RetryFor})
}
