package notify

import (
	"sync"
	"time"

	"github.com/eider-dns/eider/store/record"
)

const (
	// bulkZones is the number of zones that an author may change within bulkWindow before the
	// changes count as a bulk change.
	bulkZones  = 20
	bulkWindow = time.Second
)

// bulkDetector tells bulk changes from single changes and failovers, whose NOTIFYs go first.
type bulkDetector struct {
	since  time.Time
	counts map[string]int // zones that were changed a few at a time, by author
}

// classifier returns a function that reports whether the last change of one of the zones, which have
// changed together, is part of a bulk change. Without a call, it reads nothing.
func (d *bulkDetector) classifier(view View, zones []record.Name, now time.Time) func(record.Name) bool {
	classify := sync.OnceValue(func() map[record.Name]bool {
		if now.Sub(d.since) >= bulkWindow {
			d.since, d.counts = now, map[string]int{}
		}
		state, byAuthor := complete(view), map[string][]record.Name{}
		for _, apex := range zones {
			zone, _ := view.FindZone(apex)
			last, _ := state.LastDiff(zone) // without a journal, the author is empty
			byAuthor[last.Attribution.Author] = append(byAuthor[last.Attribution.Author], apex)
		}
		isBulk := map[record.Name]bool{}
		for author, list := range byAuthor {
			// Large batches are not counted, so that a single change of their author stands out.
			if len(list) <= bulkZones {
				d.counts[author] += len(list)
			}
			for _, apex := range list {
				isBulk[apex] = len(list) > bulkZones || d.counts[author] > bulkZones
			}
		}
		return isBulk
	})
	return func(apex record.Name) bool { return classify()[apex] }
}
