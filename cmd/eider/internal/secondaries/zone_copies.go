package secondaries

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/notify"
	"github.com/eider-dns/eider/nameserver/scheduling"
	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/zoneindex"
)

// Normally an equal serial proves that a secondary has the records of the cluster. Two settings say
// that it does not, and the leader then transfers the zone from each secondary to compare the records:
//
//   - record.ZoneUsedSerial: the cluster has replaced a version without a later serial. Health warns.
//     The setting is removed if all secondaries turn out to have the current records.
//   - record.ZoneUncompared: the zone was restored, and the serials that a lost cluster has used are
//     unknown. Most such zones are fine, and health does not warn. A secondary with other records or
//     a later serial causes record.ZoneUsedSerial. So does one that refuses the transfer, unless it
//     has the serial of the backup.

// connectionWait is the time for which a restored zone without secondaries stays uncompared. The restore
// or the operator may have yet to add them.
const connectionWait = time.Hour

// copyVerdict is the result of comparing the copy of a secondary with the cluster's zone.
type copyVerdict uint8

const (
	copyUndecided  copyVerdict = iota // it is silent, lacks the zone, or has yet to transfer it
	copyUnreadable                    // it has the same serial, but its records cannot be compared
	copyEqual
	copyDifferent // it has other records under the same serial, or a later serial
)

// TargetFinder returns the NOTIFY targets of a zone.
type TargetFinder func(notify.View, record.Zone) []notify.Target

// ZoneComparer compares the records of zones whose serial proves nothing.
type ZoneComparer struct {
	Options
	Targets TargetFinder
	Propose func(context.Context, []record.Change) ([]record.Result, error)
}

// attempt is the progress of the comparison of a zone.
type attempt struct {
	zone    record.Zone
	targets []notify.Target
	equal   []notify.Target // those that have this version, and need no further transfer

	firstSeen time.Time
	next      time.Time     // of the next comparison, unless the zone or its targets change
	pause     time.Duration // before next
}

// Run compares zones during one term as the leader, one transfer at a time.
func (c ZoneComparer) Run(term context.Context) {
	job := c.Jobs.Add("comparing zones with secondaries")
	defer job.End()

	var used, uncompared zoneindex.Index[record.Zone]
	var attempts map[record.Name]*attempt
	for range scheduling.Ticks(term, checkInterval) {
		job.Step()
		view := c.View()
		zones := slices.Concat(zonesWith(&used, view, record.ZoneUsedSerial), zonesWith(&uncompared, view, record.ZoneUncompared))
		view.Close()

		job.End() // a round may rightly take long, and each of its steps has a timeout
		attempts = c.compareDue(term, zones, attempts)
	}
}

// zonesWith returns the zones that have a setting.
func zonesWith(index *zoneindex.Index[record.Zone], view *store.View, setting record.ZoneSetting) []record.Zone {
	all := func(zone record.Zone) (record.Zone, bool) { return zone, true }
	return index.Search(view, zoneindex.Query[record.Zone]{Setting: setting, Examine: all})
}

// compareDue compares the zones whose pause has ended, and returns the attempts of all zones.
func (c ZoneComparer) compareDue(ctx context.Context, zones []record.Zone, before map[record.Name]*attempt) map[record.Name]*attempt {
	attempts := map[record.Name]*attempt{}
	silent := map[notify.Target]bool{}
	for _, zone := range zones {
		if attempts[zone.Apex] != nil || ctx.Err() != nil {
			continue
		}

		a := before[zone.Apex]
		if a == nil {
			a = &attempt{firstSeen: time.Now()}
		}
		attempts[zone.Apex] = a
		c.compareIfDue(ctx, zone.Apex, a, silent)
	}
	return attempts
}

// compareIfDue compares the current version of a zone, and updates a.
func (c ZoneComparer) compareIfDue(ctx context.Context, apex record.Name, a *attempt, silent map[notify.Target]bool) {
	view := c.View()
	defer view.Close()
	zone, ok := view.FindZone(apex)
	if !ok {
		return
	}

	targets := secondariesOf(view, zone, c.Targets)
	if a.zone != zone || !slices.Equal(a.targets, targets) {
		*a = attempt{zone: zone, targets: targets, firstSeen: a.firstSeen}
	}

	switch {
	case time.Now().Before(a.next):
	case len(targets) == 0 && time.Since(a.firstSeen) < connectionWait:
	case len(targets) > 0 && awaitsTransfer(view, apex):
	default:
		c.compareZone(ctx, view, a, silent)
		a.pause = min(max(2*a.pause, checkInterval), maxCheckInterval)
		a.next = time.Now().Add(a.pause)
	}
}

// secondariesOf returns the targets of a zone and of its catalog. The latter have the zone even if it
// does not notify them.
func secondariesOf(view *store.View, zone record.Zone, find TargetFinder) []notify.Target {
	targets := find(view, zone)
	member, err := record.DecodeMember(view.ZoneSetting(zone.Apex, record.ZoneMember))
	if err != nil {
		return targets
	}
	return append(targets, notify.TargetsNotIn(notify.Configured(view, member.Catalog).Targets, targets)...)
}

// compareZone compares the copies of a zone, and stores the result. It skips the targets in silent,
// and adds those that do not respond, which would otherwise delay each zone of a round.
func (c ZoneComparer) compareZone(ctx context.Context, view *store.View, a *attempt, silent map[notify.Target]bool) {
	zone := a.zone
	counts := map[copyVerdict]int{}
	highest := zone.Serial // of the copies that differ
	for _, to := range a.targets {
		if slices.Contains(a.equal, to) {
			continue
		}
		if silent[to] {
			counts[copyUndecided]++
			continue
		}

		status := c.Query(ctx, zone, to)
		silent[to] = status.Cause == notify.CauseNoResponse.String()
		verdict := c.judgeCopy(ctx, view, zone, to, status)
		counts[verdict]++
		if verdict == copyEqual {
			a.equal = append(a.equal, to)
		}
		if verdict == copyDifferent && record.SerialLess(highest, *status.Serial) {
			highest = *status.Serial
		}
	}

	used := slices.Clone(view.ZoneSetting(zone.Apex, record.ZoneUsedSerial))
	_, isRecorded := record.UsedSerial(used, highest)
	restored := view.ZoneSetting(zone.Apex, record.ZoneUncompared)
	hasChangedSinceBackup := restored != nil && !slices.Equal(restored, record.EncodeUsedSerial(zone.Serial))
	mayDiffer := counts[copyDifferent] > 0 || (counts[copyUnreadable] > 0 && hasChangedSinceBackup)

	var ops []record.Op
	switch {
	case mayDiffer && !isRecorded:
		ops = append(ops, record.SetZoneSettingOp(zone.Apex, record.ZoneUsedSerial, record.EncodeUsedSerial(highest)))
	case used != nil && len(a.targets) > 0 && len(a.equal) == len(a.targets):
		ops = append(ops, record.DeleteZoneSettingOp(zone.Apex, record.ZoneUsedSerial))
	}

	// record.ZoneUsedSerial takes over, also for a silent secondary. Otherwise the warning would return
	// after each remedy for as long as that is silent.
	if restored != nil && (mayDiffer || counts[copyUndecided] == 0) {
		ops = append(ops, record.DeleteZoneSettingOp(zone.Apex, record.ZoneUncompared))
	}
	if len(ops) > 0 {
		c.store(ctx, zone, used, ops)
	}
}

// awaitsTransfer reports whether a restored zone has not reached its primary yet. Its secondaries may
// rightly be ahead until then.
func awaitsTransfer(view *store.View, apex record.Name) bool {
	refreshed, _ := secondary.DecodeRefreshed(view.ZoneSetting(apex, record.ZoneRefresh))
	return view.ZoneSetting(apex, record.ZoneSecondary) != nil && refreshed.Checked == 0
}

// store proposes the result of a comparison, unless the zone or its record.ZoneUsedSerial has changed.
func (c ZoneComparer) store(ctx context.Context, zone record.Zone, used []byte, ops []record.Op) {
	// A forced transfer keeps the serial, and changes only the ID of the content.
	view := c.View()
	current, _ := view.FindZone(zone.Apex)
	view.Close()
	if current != zone {
		return
	}

	sameSetting := record.Precondition{Kind: record.PreZoneSettingIs, Owner: zone.Apex, Type: record.ZoneUsedSerial}
	if used != nil {
		sameSetting.Data = [][]byte{used}
	}
	sameSerial := record.Precondition{Kind: record.PreSerialIs, Owner: zone.Apex, Serial: zone.Serial}
	change := record.Change{By: "comparison with secondaries", Pre: []record.Precondition{sameSerial, sameSetting}, Ops: ops}

	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	_, _ = c.Propose(ctx, []record.Change{change}) // after a failure, the settings remain and cause another attempt
}

// judgeCopy transfers the copy of a secondary if its status shows the serial of the zone.
func (c ZoneComparer) judgeCopy(
	ctx context.Context, view *store.View, zone record.Zone, to notify.Target, status notify.SecondaryStatus,
) copyVerdict {
	switch {
	case status.Serial == nil, record.SerialLess(*status.Serial, zone.Serial):
		return copyUndecided
	case *status.Serial != zone.Serial:
		return copyDifferent
	case hasViews(view, zone): // its key may select one
		return copyUnreadable
	}

	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	theirs, err := c.Transfer(ctx, zone.Apex, to)
	if err != nil {
		return copyUnreadable
	}

	difference := draft.Compare(zone.Apex, transferredRRsets(view, zone), theirs, 0, true)
	if slices.EqualFunc(difference.Removed, difference.Added, record.SameData) {
		return copyEqual
	}
	return copyDifferent
}

// transferredRRsets returns the RRsets of a zone that a transfer contains.
func transferredRRsets(view *store.View, zone record.Zone) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		for set := range view.RRsets(zone.ID, zone.Apex) {
			if !set.Type.Local() && !yield(set) {
				return
			}
		}
	}
}
