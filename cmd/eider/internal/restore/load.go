package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// loadZones restores the content of the early zones, or of the others.
func (r *zoneSteps) loadZones(ctx context.Context, early bool) error {
	loader := draft.Loader{
		Sender: draft.Sender{Proposer: r.forceProposer(), Patience: r.opts.Patience},
	}
	if !r.isTest {
		loader.Signing = r.out.Signing
	}
	for _, zone := range slices.Clone(r.zones) {
		here := r.currentZones[zone.Apex.Lower()]
		switch {
		case r.earlyZones[zone.Apex.Lower()] != early:
			continue
		case here == nil && r.neverTransferred(zone): // loading it would make it answer queries before it is a secondary
			if err := r.createSecondary(ctx, zone); err != nil {
				return err
			}
			continue
		case here != nil && here.keepsContent:
			if here.isSecondary && !r.isTest {
				r.out.Kept(zone.Apex, here.serial, secondaryIsKept)
			}
			continue
		}
		isLoaded, err := r.hasSavedVersion(ctx, zone)
		z := r.draftZone(zone)
		switch {
		case err != nil:
		case isLoaded:
			z.Result = record.Result{Status: record.Unchanged, Zones: []record.ZoneSerial{{Zone: zone.Apex, Serial: zone.Serial}}}
			err = z.Done(z)
		default:
			zone.isFollowing = r.becomesSecondary(zone)
			err = loader.Load(ctx, z, r.zoneContent(zone))
		}
		if err != nil {
			return err
		}
	}
	return loader.Flush(ctx)
}

// draftZone returns the new state of a zone. It has no preconditions, since a restore discards all
// changes after the backup.
func (r *zoneSteps) draftZone(zone *savedZone) *draft.Zone {
	flags := record.OpLenient
	if here := r.currentZones[zone.Apex.Lower()]; (here != nil && here.awaitsTransfer) || r.becomesSecondary(zone) {
		flags |= record.OpTransferred // the zone gets the serial of its primary
	}
	return &draft.Zone{
		Apex: zone.Apex, Flags: flags, By: record.EscapeAuthor("backup " + r.path),
		More: append(r.settingsForContent(zone.Apex), r.leasesForContent(zone)...),
		Done: func(z *draft.Zone) error {
			o := zoneload.LoadedZone(zoneload.Source{Path: r.path}, z)
			if !r.mayBeOneChange(zone) {
				o.Change = 0
			}
			if o.Err != nil {
				r.failures++
				r.failedZones[zone.Apex.Lower()] = true
				r.zones = slices.DeleteFunc(r.zones, func(z *savedZone) bool { return z == zone }) // skip the remaining steps
			} else {
				o.Note = strings.Trim(o.Note+"; "+r.remainingSteps(zone), "; ")
			}
			switch {
			case r.isTest && o.Err != nil:
				r.out.Noticef("restore: %v", o.Err)
			case r.isTest:
			case o.Err == nil && r.isCatalogProducer(zone):
				r.loadedCatalogs[zone.Apex.Lower()] = o
			case o.Change != 0:
				r.onlyLoad = &o
			default:
				r.out.Loaded(o)
			}
			return nil
		},
	}
}

// mayBeOneChange reports whether the load of a zone may be all that the restore changes.
func (r *zoneSteps) mayBeOneChange(zone *savedZone) bool {
	return !r.isWhole && len(r.zones)+len(r.failedZones) == 1 && !r.isCatalogProducer(zone)
}

// printOnlyLoad prints the load of a single zone. It has a number only if its undo reverses the restore.
func (r *zoneSteps) printOnlyLoad() {
	if r.onlyLoad == nil {
		return
	}
	if r.changedMore {
		r.onlyLoad.Change = 0
	}
	r.out.Loaded(*r.onlyLoad)
}

// createSecondary restores a secondary zone that was never transferred, and reports it like a load.
func (r *zoneSteps) createSecondary(ctx context.Context, zone *savedZone) error {
	ops := slices.Concat(secondary.Create(zone.Apex, r.setting(zone, record.ZoneSecondary)), r.comparisonOps(zone), r.stayOutOps(zone))
	res, err := r.proposeChange(ctx, record.Change{Ops: ops})
	if err != nil {
		return fmt.Errorf("zone %s: %w", zone.Apex, err)
	}
	r.currentZones[zone.Apex.Lower()] = &currentZone{keepsContent: true} // it may be transferred immediately
	z := r.draftZone(zone)
	z.Result = res
	return z.Done(z)
}

// removeExtraZones deletes the zones that are not in the backup: the early ones, or the others.
func (r *zoneSteps) removeExtraZones(ctx context.Context, early bool) error {
	var extra []record.Name
	_, err := r.node.Zones(ctx, func(z client.ZoneInfo) error {
		apex, err := record.ParseName(z.Zone)
		if err == nil && r.savedZones[apex.Lower()] == nil && r.earlyZones[apex.Lower()] == early {
			extra = append(extra, apex)
		}
		return err
	})
	if err != nil {
		return err
	}

	if err := r.announceDeletions(ctx, extra); err != nil {
		return err
	}

	// Members must leave a catalog before it can be deleted.
	leaveCatalogOp := func(apex record.Name) record.Op { return record.DeleteZoneSettingOp(apex, record.ZoneMember) }
	queue := r.newQueue()
	queue.refused = func(c *record.Change) { r.failedZones[c.Ops[0].Owner.Lower()] = true }
	for _, newOp := range []func(record.Name) record.Op{leaveCatalogOp, record.DeleteZoneOp} {
		for _, apex := range extra {
			if err := queue.add(ctx, "removal of zone "+apex.String(), record.Change{Ops: []record.Op{newOp(apex)}}); err != nil {
				return err
			}
		}
		if err := queue.flush(ctx); err != nil {
			return err
		}
	}
	return nil
}
