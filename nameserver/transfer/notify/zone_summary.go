package notify

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// summaryStates lists the values of ZoneSummary.State, best first.
var summaryStates = []string{"current", "unchecked", "pending", "behind"}

// ZoneSummary is the state of the worst secondary of a zone.
type ZoneSummary struct {
	State   string    `json:"state"`            // current, unchecked, pending or behind
	Checked time.Time `json:"checked,omitzero"` // time of that observation
}

// zoneSummaries is the response of the leader.
type zoneSummaries struct {
	Zones map[string]ZoneSummary `json:"zones"`
}

// Summarize returns what the leader knows about those of the zones that have secondaries, by apex in
// text form. It sends no queries to them. Without a response of the leader, they are unchecked.
func (s *Sender) Summarize(ctx context.Context, zones []record.Zone) map[string]ZoneSummary {
	out := map[string]ZoneSummary{}
	var names []string
	view := s.options.View()
	for _, z := range zones {
		if _, soa := soaOf(view, z); len(s.targets(view, z, soa)) > 0 {
			name := z.Apex.String()
			names = append(names, name)
			out[name] = ZoneSummary{State: "unchecked"}
		}
	}
	view.Close()
	if len(names) > 0 {
		known, _ := queryLeader[zoneSummaries](ctx, s, leaderQuery{Summarize: names})
		maps.Copy(out, known.Zones)
	}
	return out
}

func (r reporter) summarizeZones(names []string, now time.Time) zoneSummaries {
	view := r.sender.options.View()
	defer view.Close()
	out := map[string]ZoneSummary{}
	for _, name := range names {
		apex, err := record.ParseName(name)
		if err != nil {
			continue
		}
		zone, ok := view.FindZone(apex)
		if !ok {
			continue
		}
		_, soa := soaOf(view, zone)
		for _, to := range r.sender.targets(view, zone, soa) {
			one := r.summarizeSecondary(jobKey{apex.Lower(), to}, zone.Serial, now)
			if one.State == "current" && hasReusedSerial(view, zone) {
				one.State = "behind"
			}
			if slices.Index(summaryStates, one.State) > slices.Index(summaryStates, out[name].State) {
				out[name] = one
			}
		}
	}
	return zoneSummaries{out}
}

func (r reporter) summarizeSecondary(k jobKey, serial uint32, now time.Time) ZoneSummary {
	confirmed, isConfirmed := r.confirmed.byJob[k]
	switch j := r.queue.findJob(k); {
	case j != nil && j.isBehind(now):
		return ZoneSummary{"behind", j.queriedAt.UTC()}
	case j != nil && !j.speculative:
		return ZoneSummary{State: "pending"}
	case isConfirmed && confirmed.serial == serial:
		return ZoneSummary{"current", confirmed.time.UTC()}
	}
	return ZoneSummary{State: "unchecked"}
}
