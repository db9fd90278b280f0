package monitor

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
)

// minRefusedPeriod is the time between the first and the last refused update of a key from which it is
// reported. A few attempts during the set-up of a client are no problem.
const minRefusedPeriod = time.Hour

// addRefusedKeys adds the keys whose updates all nodes have refused for minRefusedPeriod.
func (l *problemList) addRefusedKeys(nodes []NodeStatus) {
	byKey := map[string][]access.KeyOutcome{}
	for i := range nodes {
		for _, o := range nodes[i].Conditions.KeyOutcomes {
			byKey[o.Key] = append(byKey[o.Key], o)
		}
	}

	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		o := combineOutcomes(byKey[key])
		if !o.IsRefused() || o.Last.Sub(o.RefusedSince) < minRefusedPeriod {
			continue
		}
		l.add(codeUpdatesRefused, Problem{
			Subject: "key " + key,
			Cause: fmt.Sprintf("all updates of the key %s have been refused since %s (last attempt %s %s)",
				key, formatTime(o.RefusedSince), formatTime(o.Last), o.Why),
			Next: "correct the client, or the rules of its key, which `eider acl list` shows; " +
				"this entry ends with an accepted update, or 24 hours after the last attempt",
		})
	}
}

// combineOutcomes returns the outcome of a key in the whole cluster, given those at its nodes. A client
// may change between nodes, so an update that one has accepted ends the refusals at the others.
func combineOutcomes(outcomes []access.KeyOutcome) access.KeyOutcome {
	combined := slices.MaxFunc(outcomes, func(a, b access.KeyOutcome) int { return a.Last.Compare(b.Last) })
	if !combined.IsRefused() {
		return combined
	}

	for _, o := range outcomes {
		if !o.IsRefused() && o.Last.After(combined.RefusedSince) {
			combined.RefusedSince = o.Last
		}
	}
	return combined
}
