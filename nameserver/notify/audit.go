package notify

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// The audit finds secondaries that have lost a zone, or returned to an old copy, while the zone did
// not change. It only creates jobs, which then notify and report as they do after a change.

const (
	// auditInterval is the minimum time between the starts of two rounds.
	auditInterval = time.Hour
	// A step runs every pollInterval. It reads up to auditZones zones, and sends up to auditQueries
	// queries, of which about auditPerAddress are to one address: 40 per second, or 144,000 per hour.
	auditZones      = 500
	auditQueries    = 250
	auditPerAddress = 10
)

// audit is the progress of the comparison of all zones. The next leader continues it (lag).
type audit struct {
	Age       time.Duration `json:"age"` // time since startedAt; only set in a lag
	IsRunning bool          `json:"running,omitempty"`
	After     []byte        `json:"after,omitempty"` // the apex of the last zone of the running round

	Secondaries map[netip.AddrPort]auditedSecondary `json:"secondaries,omitempty"`

	startedAt time.Time // of the last round
}

// auditedSecondary is the experience with the SOA queries to an address.
type auditedSecondary struct {
	Answers bool   `json:"answers,omitempty"` // it has shown a serial
	Zone    string `json:"zone,omitempty"`    // otherwise, the last zone for which it has not
	IsSeen  bool   `json:"seen,omitempty"`    // it was a target since the start of the last round
}

// resumeAudit returns the audit of a new leader. Without that of the previous one, the first round can
// wait, since the new leader then queries all secondaries anyway.
func resumeAudit(from *lag, now time.Time) audit {
	if from == nil || from.Audit == nil {
		return audit{startedAt: now}
	}
	a := *from.Audit
	a.startedAt, a.Secondaries = now.Add(-a.Age), maps.Clone(a.Secondaries)
	if !record.Name(a.After).Valid() {
		a.After = nil
	}
	return a
}

// snapshot returns a copy for a lag.
func (a *audit) snapshot(now time.Time) *audit {
	out := *a
	out.Age, out.Secondaries = now.Sub(a.startedAt), maps.Clone(a.Secondaries)
	return &out
}

func (a *audit) set(addr netip.AddrPort, s auditedSecondary) {
	if a.Secondaries == nil {
		a.Secondaries = map[netip.AddrPort]auditedSecondary{}
	}
	if _, isKnown := a.Secondaries[addr]; isKnown || len(a.Secondaries) < maxLagAddresses {
		s.IsSeen = true
		a.Secondaries[addr] = s
	}
}

func (a *audit) markAnswering(addr netip.AddrPort) { a.set(addr, auditedSecondary{Answers: true}) }

// auditStep starts a round if it is time, and creates the jobs for the next zones.
func (st *senderState) auditStep(now time.Time) {
	a := &st.audit
	if !a.IsRunning {
		if now.Sub(a.startedAt) < auditInterval {
			return
		}
		a.IsRunning, a.After, a.startedAt = true, nil, now
		for addr, s := range a.Secondaries {
			a.Secondaries[addr] = auditedSecondary{Answers: s.Answers, Zone: s.Zone}
		}
	}
	view := complete(st.sender.options.View())
	defer view.Close()
	zones, queries, busiest, byAddress := 0, 0, 0, map[netip.AddrPort]int{}
	for zone := range view.ZonesAfter(record.Name(a.After)) {
		if zones == auditZones || queries >= auditQueries || busiest >= auditPerAddress {
			return
		}
		zones, a.After = zones+1, []byte(zone.Apex)
		for _, to := range Configured(view, zone.Apex).Targets {
			if st.auditSecondary(view, zone, to, now) {
				byAddress[to.Addr]++
				queries, busiest = queries+1, max(busiest, byAddress[to.Addr])
			}
		}
	}
	a.IsRunning, a.After = false, nil
	maps.DeleteFunc(a.Secondaries, func(_ netip.AddrPort, s auditedSecondary) bool { return !s.IsSeen })
}

// auditSecondary schedules a query for a zone, and reports whether one is needed. The jobs of a
// secondary that is silent or has too many of them already report it.
func (st *senderState) auditSecondary(view View, zone record.Zone, to Target, now time.Time) bool {
	st.audit.set(to.Addr, st.audit.Secondaries[to.Addr])
	k := jobKey{zone.Apex.Lower(), to}
	_, soa := soaOf(view, zone)
	numbers, ok := record.ParseSOA(soa)
	if !ok || record.IsPlaceholderSOA(soa) || st.findJob(k) != nil {
		return false
	}
	if !st.hasRoom(to.Addr) || st.isSilent(to.Addr) && len(st.jobsAt(to.Addr)) > 0 {
		return false
	}
	j := st.addJob(k, now)
	j.isAudit, j.speculative, j.changeIndex, j.notifiedSerial = true, true, noIndex, zone.Serial
	j.behindSince, j.createdAt, j.notifyUntil = now, now, now.Add(notifyDuration(numbers.Refresh))
	st.schedule(j, actionQuery, now)
	return true
}

// endAuditQuery handles a query of the audit that has shown no serial. That only means that the zone is
// missing if the secondary answers such queries.
func (st *senderState) endAuditQuery(j *job, now time.Time) {
	if !st.audit.Secondaries[j.to.Addr].Answers {
		st.audit.set(j.to.Addr, auditedSecondary{Zone: j.apex.String()})
		st.removeJob(j)
		return
	}
	j.status.cause = cmp.Or(j.status.cause, CauseNoResponse)
	st.markBehind(j)
	st.retry(j, now)
}

// markBehind records that the secondary of a job lacks the zone, also for the next leader.
func (st *senderState) markBehind(j *job) {
	if j.isAudit {
		view := st.sender.options.View()
		defer view.Close()
		zone, _ := view.FindZone(j.apex)
		j.changeIndex = lastChange(view, zone)
	}
	j.speculative, j.isAudit = false, false
}

// UnauditedSecondary is a secondary that has never shown a serial, so that its zones cannot be compared.
type UnauditedSecondary struct {
	Secondary string `json:"secondary"` // in the format of the setting "notify"
	Zone      string `json:"zone"`      // one of its zones
}

// unaudited returns the first such secondaries that are still targets.
func (st *senderState) unaudited() (out []UnauditedSecondary) {
	view := st.sender.options.View()
	defer view.Close()
	for addr, s := range st.audit.Secondaries {
		apex, err := record.ParseName(s.Zone)
		if s.Zone == "" || err != nil {
			continue
		}
		targets := Configured(view, apex).Targets
		if i := slices.IndexFunc(targets, func(t Target) bool { return t.Addr == addr }); i >= 0 {
			out = append(out, UnauditedSecondary{targets[i].String(), s.Zone})
		}
	}
	slices.SortFunc(out, func(a, b UnauditedSecondary) int { return cmp.Compare(a.Secondary, b.Secondary) })
	return out[:min(len(out), maxLate)]
}
