package hosts

import (
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Candidates returns the names among stored RRsets that may have hosts, including those of views without a marker.
// It reads each RRset alone, and may repeat a name.
func (z Zone) Candidates(sets iter.Seq[record.RRset]) iter.Seq[record.Name] {
	return func(yield func(record.Name) bool) {
		if !z.MayHaveHosts() {
			return
		}

		for set := range sets {
			mayBeHost := func(data []byte) bool {
				r := RecordOf(set.Type, set.TTL, data)
				return IsMarker(r) || z.pointsToHost(set.Name, r) || z.CoversInView(set.Name, r.View, r.Type)
			}
			if slices.ContainsFunc(set.Data, mayBeHost) && !yield(set.Name) {
				return
			}
		}
	}
}

// Harmed compares the records of a name before and after a file has replaced the zone. For each view in which
// that removes or changes a host, it returns one record of the host.
func (z Zone) Harmed(name record.Name, before, after Records) (harmed Records) {
	add := func(r record.InView) {
		if !slices.ContainsFunc(harmed, func(other record.InView) bool { return other.View == r.View }) {
			harmed = append(harmed, r)
		}
	}

	live := z.At(name, before)
	for _, r := range live {
		if kept, ok := after.Find(r); !ok || kept.TTL != r.TTL {
			add(r)
		}
	}

	for _, r := range after {
		if host, conflicts := live.Conflict(r); conflicts && !before.Has(r) {
			add(host)
		}
	}

	for _, r := range before {
		if len(after) == 0 && z.CoversInView(name, r.View, r.Type) {
			add(r)
		}
	}
	return harmed
}
