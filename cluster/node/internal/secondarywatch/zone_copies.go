package secondarywatch

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/nameserver/transfer/zonecopy"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/zoneindex"
)

// Normally an equal serial proves that a secondary has the records of the cluster. Two settings say
// that it does not, and the leader then transfers the zone from each secondary to compare the records:
//
//   - record.ZoneUsedSerial: the cluster has replaced a version without a later serial. Health warns.
//     The setting is removed if all secondaries turn out to have the current records.
//   - record.ZoneUncompared: the zone was restored, or a secondary was connected to it. The serials
//     that an earlier primary has used are unknown. Most such zones are fine, and health does not warn.
//     A secondary with other records or a later serial causes record.ZoneUsedSerial. After a restore,
//     so does one that refuses the transfer, unless it has the serial of the backup.

const (
	// connectionWait is the minimum time for which a zone keeps record.ZoneUncompared. After a restore, the
	// operator has yet to connect the secondaries again that the backup lacks.
	connectionWait = time.Hour
	// maxAwaitedPause limits the pause for a copyAwaited, which costs only a query. The secondary may
	// return at any time and mix two versions by IXFR, which health must report within a minute.
	maxAwaitedPause = 20 * time.Second
)

// copyVerdict is the result of comparing the copy of a secondary with the cluster's zone.
type copyVerdict uint8

const (
	copyAwaited    copyVerdict = iota // the secondary is silent, or has an earlier serial
	copyMissing                       // it responds without a serial
	copyUnreadable                    // it has the same serial, but its records cannot be compared
	copyLocked                        // the same, since the secondary rejects the key
	copyEqual
	copyDifferent // it has other records under the same serial, or a later serial
)

// ZoneComparer compares the records of zones whose serial proves nothing.
type ZoneComparer struct {
	Options
	Access  *access.Cache
	Targets zonecopy.TargetFinder
	Propose func(context.Context, []record.Change) ([]record.Result, error)
}

// attempt is the progress of the comparison of a zone.
type attempt struct {
	zone    record.Zone
	targets []notify.Target
	equal   []notify.Target // those that have this version, and need no further transfer
	judged  []notify.Target // those whose verdict on any version has taken effect

	firstSeen time.Time
	next      time.Time     // of the next comparison, unless the zone or its targets change
	pause     time.Duration // before next
}

// Run compares zones during one term as the leader, one transfer at a time.
func (c ZoneComparer) Run(term context.Context) {
	job := c.Jobs.Add("comparing zones with secondaries") // works on the leader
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

	targets := zonecopy.Holders(view, zone, c.Targets)
	if a.zone != zone || !slices.Equal(a.targets, targets) {
		*a = attempt{zone: zone, targets: targets, judged: a.judged, firstSeen: a.firstSeen}
	}

	if time.Now().Before(a.next) || (len(targets) > 0 && awaitsTransfer(view, apex)) {
		return
	}

	found := c.compareCopies(ctx, view, a, silent)
	if c.store(ctx, view, zone, found.settingOps(view, a)) {
		a.judged = append(a.judged, found.judged...)
	}

	a.pause = min(max(2*a.pause, checkInterval), maxCheckInterval)
	if found.isAwaited && view.ZoneSetting(apex, record.ZoneUsedSerial) == nil {
		a.pause = min(a.pause, maxAwaitedPause)
	}
	a.next = time.Now().Add(a.pause)
}

// comparison is the result of comparing the copies of a zone.
type comparison struct {
	mayDiffer bool
	highest   uint32          // the latest serial of the zone and of the copies that differ
	judged    []notify.Target // those with their first verdict
	isAwaited bool            // a copy is copyAwaited
	isMissing bool            // a copy is copyMissing
}

// compareCopies compares the copies of a zone, and updates a.equal. It skips the targets in silent, and
// adds those that do not respond, which would otherwise delay each zone of a round.
func (c ZoneComparer) compareCopies(ctx context.Context, view *store.View, a *attempt, silent map[notify.Target]bool) comparison {
	zone := a.zone
	hasWarning := view.ZoneSetting(zone.Apex, record.ZoneUsedSerial) != nil
	uncompared := view.ZoneSetting(zone.Apex, record.ZoneUncompared)
	isRestored := uncompared != nil && string(uncompared) != record.UncomparedConnection
	hasChangedSinceBackup := isRestored && !slices.Equal(uncompared, record.EncodeUsedSerial(zone.Serial))

	found := comparison{highest: zone.Serial}
	for _, to := range a.targets {
		if to.Key == "" && !isRestored && !hasWarning { // it is not the one that was connected
			continue
		}

		// Each secondary needs one verdict. Another would bring a warning back after its remedy.
		isJudged := slices.Contains(a.judged, to)
		if isJudged && (!hasWarning || slices.Contains(a.equal, to)) {
			continue
		}
		if silent[to] {
			found.isAwaited = true
			continue
		}

		status := c.Query(ctx, zone, to)
		silent[to] = status.Cause == notify.CauseNoResponse.String()
		switch c.judgeCopy(ctx, view, zone, to, status) {
		case copyAwaited:
			found.isAwaited = true
			continue
		case copyMissing:
			found.isMissing = true
			continue
		case copyEqual:
			a.equal = append(a.equal, to)
		case copyLocked:
			if !isRestored && time.Since(a.firstSeen) < connectionWait { // it has yet to get the text of `eider connect`
				found.isAwaited = true
				continue
			}
			fallthrough
		case copyUnreadable:
			found.mayDiffer = found.mayDiffer || hasChangedSinceBackup
		case copyDifferent:
			found.mayDiffer = true
			if record.SerialLess(found.highest, *status.Serial) {
				found.highest = *status.Serial
			}
		}

		if !isJudged {
			found.judged = append(found.judged, to)
		}
	}
	return found
}

// settingOps returns the ops that store the result.
func (c comparison) settingOps(view *store.View, a *attempt) (ops []record.Op) {
	apex := a.zone.Apex
	used := view.ZoneSetting(apex, record.ZoneUsedSerial)
	_, isRecorded := record.UsedSerial(used, c.highest)
	areAllEqual := len(a.targets) > 0 && len(notify.TargetsNotIn(a.targets, a.equal)) == 0

	switch {
	case c.mayDiffer && !isRecorded:
		ops = append(ops, record.SetZoneSettingOp(apex, record.ZoneUsedSerial, record.EncodeUsedSerial(c.highest)))
	case used != nil && areAllEqual:
		ops = append(ops, record.DeleteZoneSettingOp(apex, record.ZoneUsedSerial))
	}

	isComplete := !c.isAwaited && !c.isMissing && time.Since(a.firstSeen) >= connectionWait
	if isComplete && view.ZoneSetting(apex, record.ZoneUncompared) != nil {
		ops = append(ops, record.DeleteZoneSettingOp(apex, record.ZoneUncompared))
	}
	return ops
}

// awaitsTransfer reports whether a restored zone has not reached its primary yet. Its secondaries may
// rightly be ahead until then.
func awaitsTransfer(view *store.View, apex record.Name) bool {
	refreshed, _ := secondary.DecodeRefreshed(view.ZoneSetting(apex, record.ZoneRefresh))
	return view.ZoneSetting(apex, record.ZoneSecondary) != nil && refreshed.Checked == 0
}

// store proposes ops, unless the zone or its record.ZoneUsedSerial has changed since the view compared.
// It reports whether they have taken effect.
func (c ZoneComparer) store(ctx context.Context, compared *store.View, zone record.Zone, ops []record.Op) bool {
	if len(ops) == 0 {
		return true
	}

	// A forced transfer keeps the serial, and changes only the ID of the content.
	view := c.View()
	current, _ := view.FindZone(zone.Apex)
	view.Close()
	if current != zone {
		return false
	}

	sameSetting := record.ZoneSettingIs(zone.Apex, record.ZoneUsedSerial, compared.ZoneSetting(zone.Apex, record.ZoneUsedSerial))
	sameSerial := record.Precondition{Kind: record.PreSerialIs, Name: zone.Apex, Serial: zone.Serial}
	change := record.Change{By: "comparison with secondaries", Pre: []record.Precondition{sameSerial, sameSetting}, Ops: ops}

	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	results, err := c.Propose(ctx, []record.Change{change}) // after a failure, the settings remain and cause another attempt
	return err == nil && len(results) == 1 && results[0].Status != record.Refused
}

// judgeCopy transfers the copy of a secondary if its status shows the serial of the zone.
func (c ZoneComparer) judgeCopy(
	ctx context.Context, view *store.View, zone record.Zone, to notify.Target, status notify.SecondaryStatus,
) copyVerdict {
	switch {
	case status.Serial == nil && status.Cause != notify.CauseNoResponse.String():
		return copyMissing
	case status.Serial == nil, record.SerialLess(*status.Serial, zone.Serial):
		return copyAwaited
	case *status.Serial != zone.Serial:
		return copyDifferent
	case zonecopy.GetsClientView(view, c.Access, zone, to):
		return copyUnreadable
	}

	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	theirs, err := c.Transfer(ctx, zone.Apex, to)
	_, rejectsKey := errors.AsType[*tsig.ReplyError](err)
	switch {
	case rejectsKey:
		return copyLocked
	case errors.Is(err, zonemd.ErrMismatch): // an IXFR has mixed two versions
		return copyDifferent
	case err != nil:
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
