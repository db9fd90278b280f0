package notify

import (
	"bytes"
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// The audit finds secondaries that have lost a zone, or returned to an old copy, while the zone did
// not change. A *round* visits all zones in small steps, and creates a job with an SOA query for
// each configured target. If the serial is wrong, the job notifies and reports as it does after a
// change.

const (
	// auditInterval is the minimum time between the starts of two rounds.
	auditInterval = time.Hour
	// A step runs every pollInterval. It reads up to auditZones zones, and sends up to auditQueries
	// queries, of which about auditPerAddress are to one address: 40 per second, or 144,000 per hour.
	auditZones      = 500
	auditQueries    = 250
	auditPerAddress = 10
)

// auditor runs the audit. It adds jobs to the queue, and sends nothing itself.
type auditor struct {
	view       func() store.Reader
	queue      *jobQueue
	confirmed  *confirmations // read-only
	configured func(record.ZoneSettingReader, record.Name) Setting
	isSilent   func(netip.AddrPort) bool

	progress audit
	watcher  targetWatcher
}

// audit is the progress of the comparison of all zones. The next leader continues it (lag).
type audit struct {
	Age       time.Duration `json:"age"` // time since startedAt; only set in a lag
	IsRunning bool          `json:"running,omitempty"`
	After     []byte        `json:"after,omitempty"` // the apex of the last zone of the running round

	Secondaries map[netip.AddrPort]auditedSecondary `json:"secondaries,omitempty"`

	startedAt time.Time     // start of the last round
	isDue     bool          // a new round starts at once
	joined    []record.Name // zones that have new targets through a catalog; they go first
}

// auditedSecondary records whether an address answers SOA queries with a serial.
type auditedSecondary struct {
	Answers bool   `json:"answers,omitempty"` // it has shown a serial
	Zone    string `json:"zone,omitempty"`    // unless Answers: the last zone for which it showed none
	IsSeen  bool   `json:"seen,omitempty"`    // it was a target since the start of the last round
}

// resumeAudit returns the audit of a new leader, which continues that of the previous one. If that
// is unknown, the first round can wait, since the new leader then queries all secondaries anyway.
func resumeAudit(from *lag, now time.Time) audit {
	if from == nil || from.Audit == nil {
		return audit{startedAt: now}
	}
	a := *from.Audit
	a.startedAt = now.Add(-a.Age)
	a.Secondaries = maps.Clone(a.Secondaries)
	if !record.Name(a.After).Valid() {
		a.After = nil
	}
	return a
}

// snapshot returns a copy for a lag.
func (a *audit) snapshot(now time.Time) *audit {
	out := *a
	out.Age = now.Sub(a.startedAt)
	out.Secondaries = maps.Clone(a.Secondaries)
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

// markAnswering records that an address shows serials. Its earlier queries had no result, so they are repeated.
func (a *audit) markAnswering(addr netip.AddrPort) {
	a.isDue = a.isDue || a.Secondaries[addr].Zone != ""
	a.set(addr, auditedSecondary{Answers: true})
}

// targetWatcher finds the zones that get new targets through a catalog. They do not change, so
// nothing else would show that these secondaries lack them.
type targetWatcher struct {
	zones    store.ZoneWatcher
	previous store.Reader // the view of the last call; closed, and only read if zones confirms that it is in memory

	abandoned []jobKey // jobs that were removed since that call because their target was gone
}

// auditReturnedTargets queues the zones of abandoned jobs for the audit if their target is back. A
// comparison of two views misses a target that was removed and added again between them.
func (au *auditor) auditReturnedTargets(view store.Reader) {
	for _, k := range au.watcher.abandoned {
		_, exists := view.FindZone(k.apex)
		if exists && slices.Contains(au.configured(view, k.apex).Targets, k.to) {
			au.progress.joined = append(au.progress.joined, k.apex)
		}
	}
	au.watcher.abandoned = nil
}

// auditNewTargets queues the zones that have new targets since the last call. If a catalog that
// passes its targets on has a new one, it starts a whole round.
func (au *auditor) auditNewTargets() {
	view := au.view()
	defer view.Close()
	before := au.watcher.previous
	a := &au.progress
	au.watcher.previous = view
	au.auditReturnedTargets(view)

	au.watcher.zones.Changed(view, func(apex record.Name) {
		feeds := func(v store.Reader) bool { return record.Feed(v.ZoneSetting(apex, record.ZoneFeed)).Notifies() }
		previous, existed := before.FindZone(apex)
		if zone, ok := view.FindZone(apex); ok && zone.ID != previous.ID {
			au.auditUnnotified(view, zone)
		}

		hasJoined := existed && !bytes.Equal(before.ZoneSetting(apex, record.ZoneMember), view.ZoneSetting(apex, record.ZoneMember))
		if !hasJoined && !feeds(view) {
			return
		}

		known := au.configured(before, apex).Targets
		hasNewTarget := slices.ContainsFunc(au.configured(view, apex).Targets, func(to Target) bool { return !slices.Contains(known, to) })
		switch {
		case feeds(view):
			a.isDue = a.isDue || hasNewTarget || !feeds(before)
		case !hasNewTarget:
		case len(a.joined) < maxRecent:
			a.joined = append(a.joined, apex)
		default:
			a.isDue = true
		}
	})
}

// auditUnnotified queues a member zone with new content if a target has neither a job for it nor
// confirmed its serial. A restore loads a zone before it adds it to its catalog, and two views may
// not show the state in between.
func (au *auditor) auditUnnotified(view store.Reader, zone record.Zone) {
	if view.ZoneSetting(zone.Apex, record.ZoneMember) == nil || len(au.progress.joined) >= maxRecent {
		return
	}

	isUnnotified := func(to Target) bool {
		k := jobKey{zone.Apex.Lower(), to}
		confirmed, isConfirmed := au.confirmed.byJob[k]
		hasContent := isConfirmed && confirmed.serial == zone.Serial
		return !hasContent && au.queue.findJob(k) == nil && au.queue.hasRoom(to.Addr) // without room, a scan finds the zone
	}
	if slices.ContainsFunc(au.configured(view, zone.Apex).Targets, isUnnotified) {
		au.progress.joined = append(au.progress.joined, zone.Apex)
	}
}

// auditBudget counts the work of one step.
type auditBudget struct {
	zones, queries, busiest int
	byAddress               map[netip.AddrPort]int
}

func (b *auditBudget) isSpent() bool {
	return b.zones == auditZones || b.queries >= auditQueries || b.busiest >= auditPerAddress
}

// auditZone creates the jobs for the targets of a zone.
func (au *auditor) auditZone(view store.Reader, zone record.Zone, budget *auditBudget, now time.Time) {
	budget.zones++
	for _, to := range au.configured(view, zone.Apex).Targets {
		if au.auditSecondary(view, zone, to, now) {
			budget.queries++
			budget.byAddress[to.Addr]++
			budget.busiest = max(budget.busiest, budget.byAddress[to.Addr])
		}
	}
}

// auditStep starts a round if it is time, and creates the jobs for the next zones.
func (au *auditor) auditStep(now time.Time) {
	a := &au.progress
	if a.isDue || (!a.IsRunning && now.Sub(a.startedAt) >= auditInterval) {
		a.IsRunning = true
		a.After = nil
		a.startedAt = now
		a.isDue = false
		a.joined = nil
		for addr, s := range a.Secondaries {
			a.Secondaries[addr] = auditedSecondary{Answers: s.Answers, Zone: s.Zone}
		}
	}
	if !a.IsRunning && len(a.joined) == 0 {
		return
	}

	view := au.view()
	defer view.Close()
	budget := auditBudget{byAddress: map[netip.AddrPort]int{}}
	for ; len(a.joined) > 0 && !budget.isSpent(); a.joined = a.joined[1:] {
		if zone, ok := view.FindZone(a.joined[0]); ok {
			au.auditZone(view, zone, &budget, now)
		}
	}
	if !a.IsRunning {
		return
	}

	for zone := range view.ZonesAfter(record.Name(a.After)) {
		if budget.isSpent() {
			return
		}
		a.After = []byte(zone.Apex)
		au.auditZone(view, zone, &budget, now)
	}
	a.IsRunning = false
	a.After = nil
	maps.DeleteFunc(a.Secondaries, func(_ netip.AddrPort, s auditedSecondary) bool { return !s.IsSeen })
}

// auditSecondary schedules an SOA query for a zone, and reports whether it did. It skips an address
// that is silent or has too many jobs, since its existing jobs already report it.
func (au *auditor) auditSecondary(view store.Reader, zone record.Zone, to Target, now time.Time) bool {
	au.progress.set(to.Addr, au.progress.Secondaries[to.Addr])

	k := jobKey{zone.Apex.Lower(), to}
	_, soa := soaOf(view, zone)
	numbers, ok := record.ParseSOA(soa)
	if !ok || record.IsPlaceholderSOA(soa) || au.queue.findJob(k) != nil {
		return false
	}
	if !au.queue.hasRoom(to.Addr) || (au.isSilent(to.Addr) && len(au.queue.jobsAt(to.Addr)) > 0) {
		return false
	}

	j := au.queue.addJob(k, now)
	j.isAudit = true
	j.speculative = true
	j.changeIndex = noIndex
	j.notifiedSerial = zone.Serial
	j.isMember = len(record.CatalogsOf(view, zone.Apex)) > 0
	j.behindSince = now
	j.createdAt = now
	j.notifyUntil = now.Add(notifyDuration(numbers.Refresh))
	au.queue.schedule(j, actionQuery, now)
	return true
}

// UnauditedSecondary is a secondary that has never shown a serial, so that its zones cannot be compared.
type UnauditedSecondary struct {
	Secondary string `json:"secondary"` // in the format of the setting "notify"
	Zone      string `json:"zone"`      // one of its zones
}

// unaudited returns the configured targets that have never shown a serial, sorted by address.
func (au *auditor) unaudited() (out []UnauditedSecondary) {
	view := au.view()
	defer view.Close()
	for addr, s := range au.progress.Secondaries {
		apex, err := record.ParseName(s.Zone)
		if s.Zone == "" || err != nil {
			continue
		}
		targets := au.configured(view, apex).Targets
		if i := slices.IndexFunc(targets, func(t Target) bool { return t.Addr == addr }); i >= 0 {
			out = append(out, UnauditedSecondary{targets[i].String(), s.Zone})
		}
	}
	slices.SortFunc(out, func(a, b UnauditedSecondary) int { return cmp.Compare(a.Secondary, b.Secondary) })
	return out
}
