package restore

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/backup"
)

// currentState returns the state of the cluster, as of the first call or the last discardCurrent.
// It comes from a backup: no other route of any release returns the slots of keys, rules and views,
// or encrypted keys.
func (r *target) currentState(ctx context.Context) (*store.View, error) {
	if r.currentView != nil {
		return r.currentView, nil
	}
	err := r.retryWithoutLeader(ctx, func() (err error) {
		r.currentFile, err = downloadBackup(ctx, r.node)
		var refused *client.RequestError
		if errors.As(err, &refused) && refused.Status == http.StatusConflict { // another backup is in progress
			return &operator.OutcomeError{Text: err.Error(), Kind: operator.ErrNoLeader}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the current state of the cluster: %w", err)
	}
	r.currentView = r.currentFile.Store.View()
	return r.currentView, nil
}

// discardCurrent releases the result of currentState.
func (r *target) discardCurrent() {
	if r.currentView != nil {
		r.currentView.Close()
		r.currentFile.Close() //nolint:errcheck // only removes a temporary copy
		r.currentView, r.currentFile = nil, nil
	}
}

// downloadBackup opens a new backup of a node.
func downloadBackup(ctx context.Context, node *client.Client) (*backup.File, error) {
	file, err := os.CreateTemp("", "eider-current-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())
	if err := errors.Join(node.Backup(ctx, file), file.Close()); err != nil {
		return nil, err
	}
	return backup.Open(file.Name(), "")
}

// upToDateNode returns the client for a read after which the node has all acknowledged changes,
// even if it lagged behind.
func (r *target) upToDateNode() *client.Client {
	return r.node.WithLevel(client.Level{Consistency: client.Linearizable, Wait: r.opts.Patience})
}
