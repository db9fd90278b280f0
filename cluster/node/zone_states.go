package node

import (
	"cmp"
	"context"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// secondariesTimeout limits the time for which the list of zones waits for the leader.
const secondariesTimeout = time.Second

// zoneStates returns what the cluster has observed of each zone. It sends no DNS queries.
func (sr *statusReporter) zoneStates(ctx context.Context, view store.Reader, zones []record.Zone) []monitor.ZoneStates {
	ctx, cancel := context.WithTimeout(ctx, secondariesTimeout)
	defer cancel()
	secondaries := sr.notifies.Summarize(ctx, zones)

	// A zone has the worst state of its pools.
	pools := map[record.Name]string{}
	hasUnhealthy := map[record.Name]bool{}
	for _, p := range sr.checks.PoolStates() {
		apex := p.Zone.Lower()
		hasUnhealthy[apex] = hasUnhealthy[apex] || p.HasUnhealthy

		switch {
		case p.IsDown || pools[apex] == "down":
			pools[apex] = "down"
		case p.IsOnStandby:
			pools[apex] = "standby"
		default:
			pools[apex] = cmp.Or(pools[apex], "preferred")
		}
	}

	current := sr.store.View()
	defer current.Close()

	out := make([]monitor.ZoneStates, len(zones))
	for i, z := range zones {
		seen := inspect.LastObservation(view, z)
		if seen.DS == parent.DSWrong && signer.JudgeParent(current, z.Apex).DS != parent.DSWrong {
			seen.DS = "" // it was corrected since, or the domain has moved
		}
		out[i] = monitor.ZoneStates{
			Delegation:  observedState(seen.Delegation, seen.Checked),
			DNSSEC:      sr.dnssecState(view, z, seen),
			Secondaries: monitor.ObservedState(secondaries[z.Apex.String()]),
			Pools:       monitor.ObservedState{State: pools[z.Apex.Lower()]},

			HasUnhealthyAddress: hasUnhealthy[z.Apex.Lower()],
		}

		// A wrong DS record breaks the delegation, even if its name servers are right. The state of
		// DNSSEC may be that of an earlier scan.
		if ds := out[i].DNSSEC; ds.State == parent.DSWrong && signer.JudgeParent(current, z.Apex).DS == parent.DSWrong {
			out[i].Delegation = observedState(inspect.StatusError, ds.Checked)
		}
	}
	return out
}

// dnssecState returns the state of DNSSEC for a zone. It is empty if the zone is unsigned and has no wrong DS record.
func (sr *statusReporter) dnssecState(view store.Reader, z record.Zone, seen parent.Observation) monitor.ObservedState {
	if seen.DS == parent.DSWrong {
		return observedState(seen.DS, seen.Checked)
	}

	if view.ZoneSetting(z.Apex, record.ZoneDNSSEC) == nil {
		if len(draft.RRsetIn(view, z.ID, z.Apex, record.TypeDNSKEY).Sigs) == 0 {
			return monitor.ObservedState{}
		}
		return observedState(seen.DS, seen.Checked) // another server signs it
	}

	switch s := sr.signer.Summary(z.Apex); {
	case s.IsInvalid:
		return monitor.ObservedState{State: "invalid"}
	case s.State == signer.StateSigned, s.ParentDS == parent.DSWrong:
		return observedState(s.ParentDS, s.Checked)
	default:
		return observedState(s.State, time.Time{})
	}
}

func observedState(state string, checked time.Time) monitor.ObservedState {
	if state == "" {
		return monitor.ObservedState{State: "unchecked"}
	}
	return monitor.ObservedState{State: state, Checked: checked}
}
