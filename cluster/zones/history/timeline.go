package history

import (
	"iter"
	"time"

	"github.com/eider-dns/eider/store"
)

// eventView is a View with events. Views that access rules restrict have none.
type eventView interface {
	Events() iter.Seq[store.Event]
}

// Timeline is like List, but with f.All it includes the events for which describe does not return nil.
// describe also applies f.Zone and f.Name.
func Timeline(view store.Reader, f Filter, describe func(*store.Event) *Event) (iter.Seq[ChangeEntry], error) {
	changes, err := List(view, f)
	source, hasEvents := view.(eventView)
	wantsEvents := f.All && f.Type == 0
	if err != nil || !hasEvents || !wantsEvents {
		return changes, err
	}

	return func(yield func(ChangeEntry) bool) {
		count := uint32(0)
		emit := func(e ChangeEntry) bool {
			count++
			return yield(e) && count != f.Limit
		}

		next, stop := iter.Pull(matchingEvents(source, &f, describe))
		defer stop()

		// Both lists are ordered newest first, and are merged by their log indexes.
		event, ok := next()
		for change := range changes {
			for ; ok && event.Index >= change.Index; event, ok = next() {
				if !emit(event) {
					return
				}
			}
			if !emit(change) {
				return
			}
		}

		for ok && emit(event) {
			event, ok = next()
		}
	}, nil
}

func matchingEvents(view eventView, f *Filter, describe func(*store.Event) *Event) iter.Seq[ChangeEntry] {
	return func(yield func(ChangeEntry) bool) {
		for stored := range view.Events() {
			e := ChangeEntry{Index: stored.Index, Time: time.Unix(0, stored.Time).UTC()}
			if e.Time.Before(f.Since) || f.isTooLate(stored.Index, stored.Time) || !f.matchesAuthor(&stored.Attribution) {
				continue
			}
			if stored.Zone != "" {
				e.Zone = stored.Zone.String()
			}
			e.setAttribution(stored.Attribution)
			e.Event = describe(&stored)
			if e.Event != nil && !yield(e) {
				return
			}
		}
	}
}
