package secondarywatch

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/zoneindex"
)

// A zone that moves between two catalogs is listed in the new one only after the secondaries of the old
// one have seen the announcement (nameserver/transfer/catalog). That takes seconds. But it takes the REFRESH or
// EXPIRE interval of the old catalog if a secondary does not show the new serial, or if none is known.
// In the meantime, the secondaries of the new catalog lack the zone.
//
// The wait protects only servers that follow both catalogs: they could ignore the new entry, and then
// delete the zone with the old one. So the advice depends on them:
//   - If no working NOTIFY target follows both, the zone can leave one catalog and then join the other.
//   - Otherwise that would interrupt the zone there. The operator removes the overdue targets instead,
//     and the move continues with the remaining ones.

const (
	// overdueAfter is the time for which a secondary may hold up a move before it is reported.
	overdueAfter = 20 * time.Second
	// observationLifetime is the time after which an observation no longer belongs to a current move.
	// A waiting move repeats it every few seconds.
	observationLifetime = time.Minute
)

// Moves counts the secondaries for which moves between catalogs wait, and remembers them for health.
// It is safe for concurrent use.
type Moves struct {
	// Query is Options.Query. Without it, only the NOTIFY targets of a moving zone itself are queried.
	Query func(context.Context, record.Zone, notify.Target) notify.SecondaryStatus

	view  func() *store.View
	where func(ctx context.Context, apex record.Name) ([]notify.SecondaryStatus, error)

	mu           sync.Mutex
	observations map[record.Name]observation // by catalog
}

// observation is the last state of the secondaries of a catalog that a move has seen.
type observation struct {
	time         time.Time
	hasTargets   bool
	lackingSince map[string]time.Time // by NOTIFY target: since when it has not shown the awaited serial
}

// NewMoves returns a Moves that queries the secondaries of a zone with where.
func NewMoves(view func() *store.View, where func(context.Context, record.Name) ([]notify.SecondaryStatus, error)) *Moves {
	return &Moves{view: view, where: where, observations: map[record.Name]observation{}}
}

// CountSecondaries implements catalog.Options.Secondaries.
func (m *Moves) CountSecondaries(ctx context.Context, apex record.Name, serial uint32) (current, outdated, refused int) {
	statuses, err := m.where(ctx, apex)

	view := m.view()
	defer view.Close()
	leaving := leavingTargets(view, apex)
	statuses = m.withSharedTargets(ctx, view, apex, statuses)

	var lacking []string
	for _, s := range statuses {
		if slices.ContainsFunc(leaving, func(target notify.Target) bool { return target.String() == s.Secondary }) {
			continue
		}

		switch {
		case err == nil && s.Serial != nil && !record.SerialLess(*s.Serial, serial):
			current++
			continue
		case err == nil && s.Cause == notify.CauseRefused.String():
			refused++
		default:
			outdated++
		}
		lacking = append(lacking, s.Secondary)
	}

	if err == nil && isProducer(view, apex) {
		m.observe(apex.Lower(), len(statuses) > 0, lacking)
	}
	return current, outdated, refused
}

// withSharedTargets completes the statuses of a moving zone with the secondaries that follow both of its
// catalogs. They may delete the zone, whether or not it notifies them.
func (m *Moves) withSharedTargets(
	ctx context.Context, view *store.View, apex record.Name, statuses []notify.SecondaryStatus,
) []notify.SecondaryStatus {
	member, err := record.DecodeMember(view.ZoneSetting(apex, record.ZoneMember))
	if err != nil || member.From == "" || m.Query == nil {
		return statuses
	}

	zone, _ := view.FindZone(apex)
	newTargets := notify.Configured(view, member.Catalog).Targets
	arriving := notify.TargetsNotIn(newTargets, notify.Configured(view, member.From).Targets)
	for _, target := range notify.TargetsNotIn(newTargets, arriving) {
		hasResponded := func(s notify.SecondaryStatus) bool {
			return s.Secondary == target.String() && s.Cause != notify.CauseNoResponse.String()
		}
		if !slices.ContainsFunc(statuses, hasResponded) {
			// Without the zone, Knot DNS applies the keys of its parent zone to a signed query.
			statuses = append(statuses, m.Query(ctx, zone, notify.Target{Addr: target.Addr}))
		}
	}
	return statuses
}

// leavingTargets returns the secondaries that are meant to delete a moving zone. If their refusals were
// counted, the zone would get a new label, and the secondaries of the new catalog would delete it and
// transfer it again.
func leavingTargets(view *store.View, apex record.Name) []notify.Target {
	member, err := record.DecodeMember(view.ZoneSetting(apex, record.ZoneMember))
	if err != nil || member.From == "" || isProducer(view, apex) {
		return nil
	}

	// If the new catalog has no targets, any server may follow it.
	newTargets := notify.Configured(view, member.Catalog).Targets
	if len(newTargets) == 0 {
		return nil
	}
	return notify.TargetsNotIn(notify.Configured(view, member.From).Targets, newTargets)
}

func (m *Moves) observe(catalog record.Name, hasTargets bool, lacking []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.forgetExpired()

	o := observation{time: time.Now(), hasTargets: hasTargets, lackingSince: map[string]time.Time{}}
	for _, secondary := range lacking {
		since, wasLacking := m.observations[catalog].lackingSince[secondary]
		if !wasLacking {
			since = o.time
		}
		o.lackingSince[secondary] = since
	}
	m.observations[catalog] = o
}

// forgetExpired requires m.mu.
func (m *Moves) forgetExpired() {
	maps.DeleteFunc(m.observations, func(_ record.Name, o observation) bool { return time.Since(o.time) > observationLifetime })
}

// stalledCatalogs returns the catalogs that hold up moves, each with its overdue secondaries. A catalog
// without NOTIFY targets has none.
func (m *Moves) stalledCatalogs() map[record.Name][]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.forgetExpired()

	stalled := map[record.Name][]string{}
	for catalog, o := range m.observations {
		var overdue []string
		for secondary, since := range o.lackingSince {
			if o.time.Sub(since) >= overdueAfter {
				overdue = append(overdue, secondary)
			}
		}

		if len(overdue) > 0 || !o.hasTargets {
			slices.Sort(overdue)
			stalled[catalog] = overdue
		}
	}
	return stalled
}

// announcedMove is a zone whose move to another catalog is at the step record.MoveAnnounced.
type announcedMove struct {
	apex   record.Name
	member record.Member
}

// WaitingMoves returns the zones whose stalled move keeps them from secondaries of their new catalog.
// The first call after a move has stalled reads the settings of all zones.
func (s *Survey) WaitingMoves(view *store.View, rules *access.Snapshot, moves *Moves) []monitor.SecondaryFinding {
	stalled := moves.stalledCatalogs()
	if len(stalled) == 0 {
		return nil
	}

	isAnnounced := func(zone record.Zone) (announcedMove, bool) {
		member, err := record.DecodeMember(view.ZoneSetting(zone.Apex, record.ZoneMember))
		return announcedMove{zone.Apex, member}, err == nil && member.Step == record.MoveAnnounced
	}

	var list findingList
	for _, move := range s.moves.Search(view, zoneindex.Query[announcedMove]{Setting: record.ZoneMember, Examine: isAnnounced}) {
		overdue, isStalled := stalled[move.member.From]
		if !isStalled {
			continue
		}

		newTargets := notify.Configured(view, move.member.Catalog).Targets
		shared := countWorkingIn(newTargets, notify.Configured(view, move.member.From).Targets, overdue)
		if shared == len(newTargets) { // all of them get the zone through the old catalog
			continue
		}

		next := move.adviseRejoining(overdue)
		if shared > 0 {
			next = adviseRemoving(view, move.member.From, overdue, s.connectionsIn(view, rules))
		}
		list.add("zone_move_waiting", monitor.SecondaryFinding{Zone: move.apex.String(), Cause: move.describe(overdue), Next: next})
	}
	return list
}

// countWorkingIn returns the number of targets whose address is among the others, and is not overdue there.
func countWorkingIn(targets, others []notify.Target, overdue []string) (count int) {
	for _, target := range targets {
		isWorking := func(other notify.Target) bool {
			return other.Addr == target.Addr && !slices.Contains(overdue, other.String())
		}
		if slices.ContainsFunc(others, isWorking) {
			count++
		}
	}
	return count
}

func (m announcedMove) describe(overdue []string) string {
	cause := fmt.Sprintf("secondaries of the catalog %v lack zone %v, whose move waits for ", m.member.Catalog, m.apex)
	if len(overdue) == 0 {
		return cause + fmt.Sprintf("the REFRESH interval of %v, since that catalog notifies no server", m.member.From)
	}
	return cause + fmt.Sprintf("%s to show the current serial of %v", strings.Join(overdue, " and "), m.member.From)
}

// adviseRejoining returns the advice to replace the move by two separate changes.
func (m announcedMove) adviseRejoining(overdue []string) string {
	destination := m.member.Catalog.String()
	if m.member.Group != "" {
		destination += "," + m.member.Group
	}

	next := fmt.Sprintf("if no server follows both catalogs, run `%s`, and then `%s`",
		suggest.Command("eider zone set %v member=", m.apex), suggest.Command("eider zone set %v member=%v", m.apex, destination))
	if len(overdue) == 0 {
		return next
	}
	return adviseRepair(m.member.From) + "; " + next
}

func adviseRepair(catalog record.Name) string {
	return fmt.Sprintf("`%s` shows what to repair, after which the move continues", suggest.Command("eider zone propagation %v", catalog))
}

// adviseRemoving returns the advice to remove the overdue targets from a catalog.
func adviseRemoving(view *store.View, catalog record.Name, overdue []string, connections []notify.Connection) string {
	setting := notify.Configured(view, catalog)

	var remaining []notify.Target
	var commands []string
	for _, target := range setting.Targets {
		// `eider disconnect` removes all addresses with the key, so none of them may work.
		hasWorkingAddress := slices.ContainsFunc(setting.Targets, func(other notify.Target) bool {
			return other.Key == target.Key && !slices.Contains(overdue, other.String())
		})
		connected := slices.IndexFunc(connections, func(c notify.Connection) bool { return c.Key == target.Key && c.Zone == catalog })

		switch {
		case !slices.Contains(overdue, target.String()):
			remaining = append(remaining, target)
		case connected >= 0 && !hasWorkingAddress:
			remaining = append(remaining, target) // until the command has run
			command := suggest.Command("eider disconnect %v", connections[connected].Credential())
			if !slices.Contains(commands, command) {
				commands = append(commands, command)
			}
		}
	}

	// This command comes first, since it would add the disconnected targets again.
	if len(remaining) < len(setting.Targets) {
		setting.Targets = remaining
		commands = slices.Insert(commands, 0, suggest.Command("eider zone set %v notify=%v", catalog, setting.String()))
	}
	if len(commands) == 0 { // the overdue secondaries are name servers of the catalog
		return adviseRepair(catalog)
	}

	return fmt.Sprintf("%s; to remove those that are no longer in use, run `%s`",
		adviseRepair(catalog), strings.Join(commands, "`, and then `"))
}
