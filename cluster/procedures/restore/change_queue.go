package restore

import (
	"context"
	"fmt"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// maxQueuedChanges is the number of changes that are proposed together. They share one timeout.
const maxQueuedChanges = 64

// changeQueue proposes the changes of many zones together, so that they share log entries and round
// trips. They keep their order, and each is applied or refused on its own. The last call must be flush.
type changeQueue struct {
	target *target
	// refused is called with each change that the cluster has refused. It may be nil.
	refused func(*record.Change)

	changes      []record.Change
	descriptions []string // of the changes
	size         int      // of the changes, in bytes
}

func (t *target) newQueue() *changeQueue { return &changeQueue{target: t} }

// add queues a change, and flushes the queue if it is full. what describes the change.
func (q *changeQueue) add(ctx context.Context, what string, change record.Change) error {
	if len(change.Ops) == 0 {
		return nil
	}

	q.changes = append(q.changes, change)
	q.descriptions = append(q.descriptions, what)
	q.size += change.Size()
	if len(q.changes) < maxQueuedChanges && q.size < maxSettingsData {
		return nil
	}
	return q.flush(ctx)
}

// flush proposes the queued changes, and prints the refusals. It empties the queue even if it fails.
func (q *changeQueue) flush(ctx context.Context) error {
	changes := q.changes
	descriptions := q.descriptions
	*q = changeQueue{target: q.target, refused: q.refused}
	if len(changes) == 0 {
		return nil
	}

	results, err := q.target.proposeChanges(ctx, changes)
	for i, res := range results {
		if res.Status != record.Refused {
			continue
		}
		q.target.failures++
		q.target.out.Noticef("restore: %s: %s", descriptions[i], res.Reason)
		if q.refused != nil {
			q.refused(&changes[i])
		}
	}

	switch remaining := descriptions[len(results):]; len(remaining) {
	case 0:
		return nil
	case 1:
		return fmt.Errorf("%s: %w", remaining[0], err)
	default:
		return fmt.Errorf("%s and %s: %w", remaining[0], phrase.Count(len(remaining)-1, "further change"), err)
	}
}
