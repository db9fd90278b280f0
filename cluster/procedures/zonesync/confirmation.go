package zonesync

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// checkUndoable returns an error if the updates need confirmation, and the cluster could not undo
// all of their changes.
func (s *Syncer) checkUndoable(ctx context.Context, updates []*update) error {
	if s.Options.Confirm == 0 {
		return nil
	}
	var waiting int
	err := s.retry(ctx, func() error {
		unconfirmed, err := s.Node.UnconfirmedChanges(ctx)
		waiting = len(unconfirmed)
		return err
	})
	if err != nil {
		return fmt.Errorf("reading the unconfirmed changes: %w", err)
	}
	return undoable(updates, waiting)
}

// undoable is checkUndoable for a cluster with this number of unconfirmed changes.
func undoable(updates []*update, waiting int) error {
	needed := 0
	for _, u := range updates {
		if u.changesContent() {
			needed++
		}
		_, _, adoptions := u.contentChange()
		needed += len(u.adoptionChanges(adoptions))
	}
	if waiting+needed > record.MaxUnconfirmed {
		return fmt.Errorf("the plan needs %s, and the cluster has room for %d of at most %d; "+
			"sync fewer zones or adopt fewer records at a time, confirm other changes (eider confirm --list), or omit --confirm",
			phrase.Count(needed, "unconfirmed change"), record.MaxUnconfirmed-waiting, record.MaxUnconfirmed)
	}
	return nil
}

// unconfirmedTracker is a Proposer that collects the IDs of the applied changes that need confirmation.
type unconfirmedTracker struct {
	operator.Proposer

	mu  sync.Mutex               // a loader proposes concurrently
	ids map[record.Name][]string // by apex in lower case
}

func (t *unconfirmedTracker) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	results, err := t.Proposer.Propose(ctx, changes)
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, res := range results {
		c := &changes[i]
		if res.Status != record.OK || c.ConfirmWithin() == 0 {
			continue
		}
		apex := cmp.Or(c.Ops[0].Zone, c.Ops[0].Name).Lower()
		if id := record.UnconfirmedID(c.ID); !slices.Contains(t.ids[apex], id) { // a sender may repeat a change
			t.ids[apex] = append(t.ids[apex], id)
		}
	}
	return results, err
}

// withUnconfirmed returns the outcome of u with the IDs of all its unconfirmed changes.
func (t *unconfirmedTracker) withUnconfirmed(u *update, out Result) Result {
	ids := t.ids[u.plan.Apex.Lower()]
	note := fmt.Sprintf("%s will be undone after %s without a confirmation: %s",
		phrase.Count(len(ids), "change"), u.options.Confirm, suggest.Command("eider confirm %v", ids))
	switch {
	case len(ids) == 0:
	case out.Status == StatusError:
		out.Reason += "; " + note
	case len(ids) > 1 || u.result.Status != record.OK: // otherwise the note of the cluster has the ID
		out.Reason = note
	}
	return out
}
