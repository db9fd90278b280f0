package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/backup"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// maxPlanAttempts is the number of times that settings are planned if others change them
// concurrently.
const maxPlanAttempts = 5

// currentState returns the state of the cluster, as of the first call or the last discardCurrent.
// It comes from a backup: no other route of any release returns the slots of keys, rules and views,
// or encrypted keys.
func (r *restorer) currentState(ctx context.Context) (*store.View, error) {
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
func (r *restorer) discardCurrent() {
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

// warnPendingChanges warns of unconfirmed changes of the zones to restore.
func (r *restorer) warnPendingChanges(ctx context.Context) error {
	pending, err := r.node.Trials(ctx)
	var refused *client.RequestError
	if errors.As(err, &refused) && refused.Status == http.StatusNotFound { // older nodes have no pending changes
		return nil
	}
	for _, change := range pending {
		zones := slices.DeleteFunc(change.Zones, func(zone string) bool {
			apex, _ := record.ParseName(zone) // was formatted from a name
			return r.savedZones[apex.Lower()] == nil
		})
		if len(zones) > 0 {
			printNotice(r.c, "restore: warning: the pending change %s will be undone at %s, which can revert restored data in %s; "+
				"to prevent this: %s",
				change.ID, change.Until.Format(time.RFC3339), strings.Join(zones, ", "), suggest.Command("eider confirm %v", change.ID))
		}
	}
	return err
}

// warnUnconfirmedInBackup warns of the changes of the restored zones that were unconfirmed when the
// backup was made. They may have been undone since.
func (r *restorer) warnUnconfirmedInBackup(context.Context) error {
	for _, change := range history.OpenTrials(r.view) {
		var zones []string
		for _, z := range change.Zones {
			apex, _ := record.ParseName(z.Zone) // was formatted from a name
			if r.isWhole() || slices.ContainsFunc(r.zones, func(zone *savedZone) bool { return zone.originalName.Equal(apex) }) {
				zones = append(zones, z.Zone)
			}
		}
		if len(zones) > 0 {
			printNotice(r.c,
				"restore: warning: the backup contains the change %s by %q, which was not confirmed when the backup was made; "+
					"the restore does not undo it, so check the data of %s", change.ID, change.By, strings.Join(zones, ", "))
		}
	}
	return nil
}

// planFunc returns the changes that restore some settings. Their preconditions require current.
type planFunc func(current *store.View) ([]record.Change, error)

// applyPlan proposes the changes of plan one after the other. After a concurrent change, it plans
// again. what describes the settings.
func (r *restorer) applyPlan(ctx context.Context, what string, plan planFunc) error {
	for attempt := 1; ; attempt++ {
		current, err := r.currentState(ctx)
		if err != nil {
			return err
		}
		changes, err := plan(current)
		var res record.Result
		for i := 0; i < len(changes) && err == nil && res.Status != record.Refused; i++ {
			res, err = r.proposeChange(ctx, changes[i])
		}
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w", what, err)
		case res.Status != record.Refused:
			return nil
		case res.Cause != record.CauseSetting || attempt == maxPlanAttempts:
			return fmt.Errorf("%s: %s", what, res.Reason)
		}
		r.discardCurrent()
	}
}
