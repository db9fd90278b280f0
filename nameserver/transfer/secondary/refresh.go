package secondary

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// refreshMode is the type of a refresh. Higher values take precedence.
type refreshMode uint8

const (
	refreshNormal   refreshMode = iota
	refreshForced               // transfers the whole zone regardless of its serial
	refreshOverride             // the same, and ignores the zone's guard
)

// refreshZone updates a zone from its primaries: it queries the SOA and transfers the zone if the
// serial is higher (RFC 1034 section 4.3.5). If a primary has no newer version, the others are
// queried, too, unless they were recently unreachable. The first refresh, and one with force,
// transfers the whole zone regardless of its serial. So does the refresh of an expired zone if all
// responding primaries have lower serials. It returns the current SOA.
func (rf *Refresher) refreshZone(ctx context.Context, z *task, mode refreshMode) (soa record.SOA, err error) {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	memory := rf.memory.newReservation(end)
	defer memory.close()

	var errs []error
	var current record.SOA // of the first primary without a newer version
	answered := -1         // index of that primary
	lowerSerial := -1      // index of the first primary with a lower serial
	for i, index := range rf.primaryOrder(z) {
		// Unreachable primaries are last in the order, so the rest would only add timeouts.
		if answered >= 0 && rf.isUnreachable(z.primaries[index]) && z.primaries[index].Addr.Addr() != z.notifier {
			break
		}

		var client *Client
		client, err = rf.switchPrimary(z, index, i > 0, memory)
		if err == nil {
			var newer bool
			soa, newer, err = rf.refreshFrom(ctx, z, client, mode)
			z.noteMissed(client.Primary, newer, err)
			if err == nil && !newer {
				if answered < 0 {
					current = soa
					answered = index
				}
				continue
			}
		}
		if err == nil {
			z.lastGood = index
			return soa, nil
		}

		if cause := context.Cause(ctx); cause != nil {
			return soa, cause
		}
		// These errors concern the local zone or this node, not the primary.
		if errors.Is(err, errChanged) || errors.Is(err, errMemory) || errors.Is(err, errGuard) {
			return soa, err
		}

		if lowerSerial < 0 && errors.Is(err, errStaleSerial) {
			lowerSerial = index
		}
		errs = append(errs, err)
	}

	// A primary with the local serial has postponed the expiration, but the zone may not be up to date.
	if answered >= 0 {
		z.lastGood = answered
		return current, z.missedError()
	}
	if lowerSerial >= 0 {
		return rf.acceptLowerSerial(ctx, z, lowerSerial, memory, errs)
	}
	if err := rf.setFormerExpiry(ctx, z); err != nil {
		errs = append(errs, err)
	}
	return soa, errors.Join(errs...)
}

// noteMissed updates t.missed with the results of refreshFrom.
func (t *task) noteMissed(primary Primary, newer bool, err error) {
	switch {
	case errors.Is(err, errChanged), errors.Is(err, errMemory): // they say nothing about the primary
	case newer && err == nil:
		t.missed = nil
	case newer && t.missed == nil:
		t.missed = map[Primary]error{primary: err}
	case newer:
		t.missed[primary] = err
	case err == nil || errors.Is(err, errStaleSerial):
		delete(t.missed, primary)
	}
}

// missedError returns an error if a primary of the zone was last seen with a newer version.
func (t *task) missedError() error {
	var errs []error
	for _, primary := range t.primaries {
		errs = append(errs, t.missed[primary])
	}
	return errors.Join(errs...)
}

// switchPrimary returns a client for the primary with this index, which takes over the memory of
// the refresh. needsSlot is false if the task already has its transfer slot for that primary.
func (rf *Refresher) switchPrimary(z *task, index int, needsSlot bool, memory *reservation) (*Client, error) {
	if needsSlot {
		if err := rf.moveSlot(z, index); err != nil {
			return nil, err
		}
	}

	client, err := rf.newClient(z.primaries[index])
	if err != nil {
		return nil, err
	}

	memory.release() // of the previous primary's response
	client.memory = memory
	client.slot = z.slot
	return client, nil
}

// errStaleSerial is wrapped by errors about a primary whose serial is too low to replace the local zone.
var errStaleSerial = errors.New("increase it on the primary; " +
	"`eider zone refresh --force` also accepts it, but secondaries of the cluster then keep their records")

// acceptLowerSerial transfers an expired zone from a primary with a lower serial, since the local
// content is no longer served. errs are the errors of all primaries.
func (rf *Refresher) acceptLowerSerial(
	ctx context.Context, z *task, index int, memory *reservation, errs []error,
) (soa record.SOA, err error) {
	zs, ok := rf.readZone(z)
	lacksExpiry := zs.wasPrimary && !zs.refreshed.Former // see setFormerExpiry
	if !ok || lacksExpiry || rf.options.AgreedTime().Unix() <= zs.refreshed.Expires {
		return soa, errors.Join(errs...)
	}

	client, err := rf.switchPrimary(z, index, true, memory)
	if err != nil {
		return soa, err
	}

	rf.options.Log.LogAttrs(ctx, slog.LevelWarn, "secondary zone has expired; accepting a lower serial",
		slog.String("zone", z.apex.String()), slog.String("primary", client.Primary.String()))
	if soa, _, err = rf.refreshFrom(ctx, z, client, refreshForced); err == nil {
		z.lastGood = index
	}
	return soa, err
}

// unreachableTime is how long an unreachable primary is tried only after the others, and skipped if
// another one responds.
const unreachableTime = time.Minute

// primaryOrder returns the order in which the primaries of a zone are queried: the sender of a
// NOTIFY (RFC 1996 section 3.11), the others from task.lastGood on, and recently unreachable ones.
func (rf *Refresher) primaryOrder(z *task) (list []int) {
	for i, primary := range z.primaries {
		if primary.Addr.Addr() == z.notifier {
			list = append(list, i)
		}
	}
	for _, silent := range [2]bool{false, true} {
		for i := range z.primaries {
			if at := (z.lastGood + i) % len(z.primaries); rf.isUnreachable(z.primaries[at]) == silent && !slices.Contains(list, at) {
				list = append(list, at)
			}
		}
	}
	for i := range z.primaries { // its state changed between the two passes
		if !slices.Contains(list, i) {
			list = append(list, i)
		}
	}
	return list
}

// isUnreachable reports whether a primary was unreachable during the last unreachableTime.
func (rf *Refresher) isUnreachable(primary Primary) bool {
	since, ok := rf.unreachableSince.Load(primary)
	return ok && time.Since(since.(time.Time)) < unreachableTime
}

// removeOldUnreachable removes outdated entries, including those of primaries that are no longer in
// use.
func (rf *Refresher) removeOldUnreachable() {
	rf.unreachableSince.Range(func(primary, since any) bool {
		if time.Since(since.(time.Time)) >= unreachableTime {
			rf.unreachableSince.CompareAndDelete(primary, since)
		}
		return true
	})
}

// recordReachability records whether a primary could be reached.
func (rf *Refresher) recordReachability(primary Primary, err error) {
	var netErr net.Error
	isTimeout := errors.As(err, &netErr) && netErr.Timeout()
	if err != nil && (unreachable(err) || isTimeout) {
		rf.unreachableSince.Store(primary, time.Now())
	} else {
		rf.unreachableSince.Delete(primary)
	}
}

// newClient returns a client for a primary, with the required TSIG key.
func (rf *Refresher) newClient(primary Primary) (*Client, error) {
	c := &Client{Primary: primary, Limits: rf.options.Limits, Now: rf.options.Now, Roots: rf.options.Roots, sources: rf.options.Sources}
	c.Warn = func(apex record.Name, text string) {
		rf.options.Log.LogAttrs(rf.ctx, slog.LevelWarn, "skipped records of a transfer",
			slog.String("zone", apex.String()), slog.String("primary", primary.String()), slog.String("why", text))
	}
	if primary.Key == "" {
		return c, nil
	}
	view := rf.options.View()
	defer view.Close()
	key, closed := rf.options.Access.At(view).Key(primary.Key)
	switch {
	case closed:
		return nil, fmt.Errorf("primary %v: this node cannot decrypt the TSIG key because the cluster's secret is missing", primary)
	case key == nil:
		return nil, fmt.Errorf("primary %v: the TSIG key does not exist; create it with `eider key add`", primary)
	}
	c.Key = key
	return c, nil
}

// readZone returns the current state of the zone; false if its primaries have changed or it was
// deleted.
func (rf *Refresher) readZone(z *task) (*zoneState, bool) {
	view := rf.options.View()
	defer view.Close()
	zone, ok := view.FindZone(z.apex)
	zs := &zoneState{zone: zone, setting: z.setting, primarySerial: zone.Serial}
	if !ok || string(view.ZoneSetting(z.apex, record.ZoneSecondary)) != string(z.setting) {
		return zs, false
	}

	var made bool
	zs.refreshed, made = DecodeRefreshed(view.ZoneSetting(z.apex, record.ZoneRefresh))
	zs.transferred = zs.refreshed.Checked > 0
	zs.wasPrimary = (!made || zs.refreshed.Former) && !draft.IsPlaceholder(view, zone)
	zs.hasOldSource = zs.refreshed.isFromRemovedPrimary(z.setting)
	if serial := primarySerial(view, z.apex); serial != nil {
		zs.primarySerial = *serial
		zs.ownSerials = true
		zs.isSigned = view.ZoneSetting(z.apex, record.ZoneDNSSEC) != nil
	}
	if (zs.wasPrimary || zs.hasOldSource) && rf.options.HasSecondaries != nil {
		zs.isPublished = rf.options.HasSecondaries(view, z.apex)
	}
	return zs, true
}

// refreshFrom updates a zone from one primary. newer reports whether that has a version to
// transfer, also if the transfer fails.
func (rf *Refresher) refreshFrom(ctx context.Context, z *task, c *Client, mode refreshMode) (numbers record.SOA, newer bool, err error) {
	zs, ok := rf.readZone(z)
	if !ok {
		return numbers, false, errChanged
	}

	// The lifetime starts before the query, so that a slow response or transfer does not extend it.
	queriedAt := rf.options.AgreedTime()
	soa, expire, err := c.latestSOA(ctx, z.apex, rf.currentSOA(zs))
	if ctx.Err() == nil {
		rf.recordReachability(c.Primary, err)
	}
	if err != nil {
		rf.count(&rf.stats.failed)
		return numbers, false, err
	}

	numbers, _ = record.ParseSOA(soa)
	now := Refreshed{Checked: queriedAt.Unix(), Expires: queriedAt.Unix() + int64(expire), Primary: c.Primary.String()}
	zs.leavesSigning = zs.ownSerials && !zs.isSigned && record.SerialLess(zs.zone.Serial, numbers.Serial)
	zs.mode = mode

	// Local changes would be lost, and the zone's secondaries would not follow. Signing alone raises
	// the serial of a signed zone, so its records decide (mustKeepRecords).
	isLower := record.SerialLess(numbers.Serial, zs.primarySerial)
	ahead := zs.wasPrimary && !zs.ownSerials && isLower
	takesNewSource := zs.hasOldSource && !isLower
	needsFirstTransfer := (!zs.transferred && !ahead) || takesNewSource
	whole := mode >= refreshForced || needsFirstTransfer || zs.leavesSigning

	// A primary that is about to expire does not revoke the lifetime granted by another one (RFC
	// 7314 section 4).
	if !whole && numbers.Serial == zs.primarySerial {
		now.Expires = max(now.Expires, min(zs.refreshed.Expires, queriedAt.Unix()+int64(numbers.Expire)))
	}

	left := max(now.Expires-queriedAt.Unix(), 0)
	numbers.Refresh = min(numbers.Refresh, uint32(left/2)) // so that the zone does not expire before the next refresh

	switch {
	case whole || record.SerialLess(zs.primarySerial, numbers.Serial):
	case numbers.Serial == zs.primarySerial:
		rf.count(&rf.stats.current)
		if err := rf.recordCheck(ctx, zs, now, expire); err != nil {
			return numbers, false, err
		}
		return numbers, false, rf.validateServed(ctx, zs, now.Primary)
	default:
		return numbers, false, fmt.Errorf("primary %v: serial %d is lower than the local serial %d; %w",
			c.Primary, numbers.Serial, zs.primarySerial, errStaleSerial)
	}

	start := time.Now()
	if mode == refreshNormal {
		err = rf.options.Validator.Refused(ctx, z.apex, numbers.Serial, now.Primary)
	}
	var kind string
	if err == nil {
		kind, err = rf.transferZone(ctx, z, c, zs, whole || (zs.ownSerials && !zs.isSigned), now)
	}

	// The primary responded, so the zone does not expire while the user decides. It is not up to date, though.
	if (errors.Is(err, errGuard) || errors.Is(err, validation.ErrRefused)) && zs.refreshed.Expires > 0 {
		extended := zs.refreshed
		extended.Expires = now.Expires

		// Earlier steps may have been committed.
		if recordErr := rf.recordCheck(ctx, zs, extended, expire); recordErr != nil && !errors.Is(recordErr, errChanged) {
			err = errors.Join(err, recordErr)
		}
	}
	if err != nil {
		rf.count(&rf.stats.failed)
		return numbers, true, err
	}

	rf.options.Log.LogAttrs(ctx, slog.LevelInfo, "secondary zone transferred",
		slog.String("zone", z.apex.String()), slog.String("primary", c.Primary.String()),
		slog.String("by", kind), slog.Uint64("serial", uint64(numbers.Serial)), slog.Duration("took", time.Since(start)))
	return numbers, true, nil
}

// checkNewer returns an error if a transferred zone is not newer, although the SOA query returned a
// higher serial: several servers may share an address.
func checkNewer(c *Client, zs *zoneState, content *draft.Content) error {
	if serial := content.Serial(); !record.SerialLess(zs.primarySerial, serial) {
		return fmt.Errorf("primary %v: the transfer has serial %d, "+
			"which is not higher than the local serial %d, although the SOA query returned a higher one",
			c.Primary, serial, zs.primarySerial)
	}
	return nil
}

// transferZone transfers and commits a zone. If an incremental transfer fails, it transfers the
// whole zone, once.
func (rf *Refresher) transferZone(
	ctx context.Context, z *task, c *Client, zs *zoneState, whole bool, now Refreshed,
) (kind string, err error) {
	commit := func(content *draft.Content) error {
		rf.count(&rf.stats.axfr)
		rf.warnUncomputed(zs.zone.Apex, content.RRsets())
		if err := c.memory.markComplete(); err != nil {
			return err
		}

		if c.memory.isSmall() && !zs.isSigned { // a signed zone needs its slot for compareWithPrimary
			rf.yieldSlot(ctx, z)
		}
		return rf.commitContent(ctx, zs, content, now)
	}

	if !whole {
		steps, content, err := c.IXFR(ctx, zs.zone.Apex, rf.currentSOA(zs))
		switch {
		case err == nil && content != nil:
			if err := checkNewer(c, zs, content); err != nil {
				return "AXFR for IXFR", err
			}
			return "AXFR for IXFR", commit(content)
		case err == nil && len(steps) == 0:
			return "IXFR", fmt.Errorf("primary %v: the serial is higher, but IXFR returned no changes", c.Primary)
		case err == nil:
			if err = rf.verifySteps(ctx, c.memory, zs, steps); err == nil {
				err = rf.commitSteps(ctx, zs, steps, now)
				for i := range steps {
					rf.warnUncomputed(zs.zone.Apex, recordsOf(steps[i].Added))
				}
			}
		}

		if err == nil {
			rf.count(&rf.stats.ixfr)
			return "IXFR", nil
		}
		if !errors.Is(err, ErrIncrement) {
			return "IXFR", err
		}

		rf.count(&rf.stats.fallback)
		rf.options.Log.LogAttrs(ctx, slog.LevelWarn, "incremental transfer failed; transferring the whole zone",
			slog.String("zone", zs.zone.Apex.String()), slog.Any("err", err))
		again, ok := rf.readZone(z) // some of the steps may have been committed
		if !ok {
			return "AXFR", errChanged
		}
		zs = again
	}

	c.memory.release() // of the failed IXFR
	content, err := c.AXFR(ctx, zs.zone.Apex)
	if err == nil && !whole {
		err = checkNewer(c, zs, content)
	}
	if err != nil {
		return "AXFR", err
	}
	return "AXFR", commit(content)
}

// currentSOA returns the local SOA rdata with the serial of the primary; nil if the zone was
// deleted.
func (rf *Refresher) currentSOA(zs *zoneState) []byte {
	view := rf.options.View()
	defer view.Close()
	for set := range view.RRsets(zs.zone.ID, "") {
		if set.Type == record.TypeSOA && len(set.Data) == 1 {
			return record.WithSerial(set.Data[0], zs.primarySerial)
		}
		break
	}
	return nil
}

// recordCheck records that a primary has responded. To limit log entries, it does so only if
// the expiration time changes by the fraction expiryPrecision.
func (rf *Refresher) recordCheck(ctx context.Context, zs *zoneState, now Refreshed, expire uint32) error {
	step := min(max(int64(expire)/expiryPrecision, 1), int64(maxExpiryError/time.Second))
	if gained := now.Expires - zs.refreshed.Expires; gained < step && gained > -step {
		return nil
	}
	return rf.proposeOne(ctx, record.Change{
		ID: newID(), Pre: zs.preconditions(zs.primarySerial),
		Ops: zs.refreshOps(now, zs.primarySerial),
	})
}

// Replan refreshes all zones soon, like a new leader. Call it after a step of the agreed time, by
// which zones may expire long before their next refresh.
func (rf *Refresher) Replan() {
	now := rf.options.Now()
	rf.mu.Lock()
	defer rf.mu.Unlock()
	for _, t := range rf.tasks {
		if t.refreshing {
			t.refreshAgain = true // its expiration may be based on the previous time
		} else if soon := now.Add(time.Duration(rf.options.Rand() * float64(takeOverTime))); soon.Before(t.next) {
			rf.schedule(t, soon)
		}
	}
}
