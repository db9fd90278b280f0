package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/zonecopy"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// After the loss of a cluster, its secondaries have the last copy of the changes since the backup. A
// restored zone gets a much later serial, so they would replace that copy within seconds.
//
// For example, the backup has serial 5 of a zone, and a secondary has serial 8. Before the zone is loaded,
// the restore queries that serial, transfers the *newer copy* to a file, and adds a command that applies it
// to a script (rescue_directory.go). If the transfer fails, the zone is skipped like one whose load has
// failed. That also holds its catalog back, so the secondary keeps the zone. So is a zone whose copy shows a
// later key rollover: the parent zone may have no DS record for the keys of the backup.

// NewerCopies lists the zones of which secondaries had later versions than the backup.
type NewerCopies struct {
	Script  string   `json:"script,omitempty"` // applies the saved ones
	Saved   []string `json:"saved,omitempty"`
	Skipped []string `json:"skipped,omitempty"` // neither saved nor restored
}

// zoneCopy is the copy of a zone at a secondary.
type zoneCopy struct {
	zone   *savedZone
	at     notify.Target
	isView bool // it has the records of a view in place of the default ones

	serial    *uint32 // nil: unknown
	why       string  // the serial is unknown
	isRefused bool    // the secondary has answered the query without a serial

	keys [][]byte // DNSKEY rdata; nil if it was not read
}

// saveNewerCopies saves the newer copies of the early zones, or of the others.
func (r *rescueSteps) saveNewerCopies(ctx context.Context, early bool) error {
	if r.isSameCluster {
		return nil
	}
	current, err := r.currentState(ctx)
	if err != nil {
		return err
	}

	byZone := r.findCopies(current, early)
	if len(byZone) == 0 {
		return nil
	}
	if r.opts.DryRun {
		r.out.Noticef("restore: the secondaries of %s may have newer copies, which will be saved first; a dry run does not ask them",
			phrase.Count(len(byZone), "zone"))
		return nil
	}

	copies := slices.Concat(byZone...)
	reader, err := r.newCopyReader(ctx, copies)
	if err != nil {
		return err
	}
	reader.querySerials(ctx, copies)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r.warnUnknownSerials(copies)

	for _, ofZone := range byZone {
		newest := r.selectNewest(ofZone)
		if len(newest) > 0 {
			zone := newest[0].zone
			zone.newerSerial = newest[0].serial
			zone.plan.serial = r.decideSerial(zone)
		}

		err := r.saveOneOf(ctx, current, reader, newest)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			r.handleUnsaved(newest[0], err)
		}
	}

	if err := r.finishRescue(); err != nil {
		return err
	}
	return r.setSkippedZonesAside(ctx)
}

// setSkippedZonesAside takes the skipped zones out of the further steps. Those that the cluster lacks get a
// placeholder, since a restored parent zone would deny their names, and resolvers would not try the secondary.
func (r *rescueSteps) setSkippedZonesAside(ctx context.Context) error {
	queue := r.newQueue()
	for _, zone := range r.zones {
		if !r.isSkipped(zone) || r.currentZones[zone.Apex.Lower()] != nil {
			continue
		}

		if zonecopy.HasClientViews(r.view, zone.Zone) { // the placeholder must not join a catalog that leaves the zone out
			delete(r.keptMembers, zone.Apex.Lower())
		}
		create := record.CreateZoneOp(zone.Apex, 0, [][]byte{[]byte(record.SkippedSOA), []byte(record.Root)})
		change := record.Change{Ops: append([]record.Op{create}, r.stayOutOps(zone)...)}
		if err := queue.add(ctx, "placeholder of zone "+zone.Apex.String(), change); err != nil {
			return err
		}
	}

	r.zones = slices.DeleteFunc(r.zones, r.isSkipped)
	return queue.flush(ctx)
}

// findCopies returns the copies that the restore may overwrite, for each zone that has secondaries.
func (r *rescueSteps) findCopies(current *store.View, early bool) (byZone [][]*zoneCopy) {
	var nodes []netip.AddrPort
	for _, view := range []*store.View{r.view, current} {
		for _, addrs := range consensus.MembersIn(view.Setting).PublicAddrs {
			nodes = append(nodes, addrs...)
		}
	}
	rules := access.NewCache(access.NewSecret(""))
	findTargets := notify.TargetFinder(rules.At(r.view), nodes)
	connected := connectedTargets(r.view)

	for _, zone := range r.zones {
		apex := zone.Apex.Lower()
		isPublished := !zone.isCopy() && !r.keepsContent(zone)
		isCatalog := r.setting(zone, record.ZoneCatalog) != nil // see checkCatalog
		if !isPublished || isCatalog || r.earlyZones[apex] != early {
			continue
		}

		targets := zonecopy.Holders(r.view, zone.Zone, findTargets)
		for _, source := range append(record.CatalogsOf(r.view, apex), apex) {
			targets = append(targets, connected[source.Lower()]...)
		}

		// The new cluster may already know secondaries that the backup lacks, or their new keys.
		targets = append(targets, notify.Configured(current, apex).Targets...)
		if r.allZones != "" && (r.keptMembers[apex] || slices.Contains(record.CatalogsOf(r.view, apex), r.allZones)) {
			targets = append(targets, notify.Configured(current, r.allZones).Targets...)
		}

		var copies []*zoneCopy
		for i, at := range targets {
			if !slices.Contains(targets[:i], at) {
				copies = append(copies, &zoneCopy{zone: zone, at: at, isView: zonecopy.GetsClientView(r.view, rules, zone.Zone, at)})
			}
		}
		if len(copies) > 0 {
			byZone = append(byZone, copies)
		}
	}
	return byZone
}

// connectedTargets returns the connected secondaries by their zone or catalog. They transfer it even if it
// does not notify them.
func connectedTargets(view *store.View) map[record.Name][]notify.Target {
	targets := map[record.Name][]notify.Target{}
	for _, c := range notify.Connections(view, rulesIn(view)) {
		for _, addr := range c.Addrs {
			targets[c.Zone] = append(targets[c.Zone], notify.Target{Addr: addr, Key: c.Key})
		}
	}
	return targets
}

// warnUnknownSerials prints one warning for each secondary that has not shown all serials.
func (r *rescueSteps) warnUnknownSerials(copies []*zoneCopy) {
	zones := map[string][]string{}
	reasons := map[string]string{}
	for _, c := range copies {
		if c.serial == nil {
			at := c.at.String()
			zones[at] = append(zones[at], c.zone.Apex.String())
			reasons[at] = cmp.Or(reasons[at], c.why)
		}
	}

	for _, at := range slices.Sorted(maps.Keys(zones)) {
		r.out.Noticef("restore: warning: secondary %s shows no serial of %s (%s); it loses any newer records "+
			"with its next transfer, so copy its zone files first: see reference/faults.md#newer-zones-that-a-restore-cannot-save",
			at, phrase.ListFirst(zones[at], maxNamedZones, " "), reasons[at])
	}
}

// selectNewest returns the newer copies of a zone that have the latest serial, those of views last.
func (r *rescueSteps) selectNewest(copies []*zoneCopy) (newest []*zoneCopy) {
	for _, c := range copies {
		switch {
		case c.serial == nil || !record.SerialLess(c.zone.Serial, *c.serial) || r.isRestoredVersion(c):
		case len(newest) == 0 || record.SerialLess(*newest[0].serial, *c.serial):
			newest = []*zoneCopy{c}
		case *c.serial == *newest[0].serial && c.isView:
			newest = append(newest, c)
		case *c.serial == *newest[0].serial:
			newest = slices.Insert(newest, 0, c)
		}
	}
	return newest
}

// hasCurrentSerial reports whether a copy has the serial of the zone in the cluster.
func (r *rescueSteps) hasCurrentSerial(c *zoneCopy) bool {
	here := r.currentZones[c.zone.Apex.Lower()]
	return r.hasRecordsHere(c.zone) && here.serial == *c.serial
}

// isRestoredVersion reports whether a copy is the current version of a zone that was restored before. A
// serial close to that of the backup proves nothing, since both clusters may have counted up to it.
func (r *rescueSteps) isRestoredVersion(c *zoneCopy) bool {
	policy := record.SerialPolicy(r.setting(c.zone, record.ZoneSerialPolicy))
	earliestRestored := policy.Restored(c.zone.Serial, r.file.Made, r.file.Made)
	return r.hasCurrentSerial(c) && !record.SerialLess(*c.serial, earliestRestored)
}

// saveOneOf saves the first of some equal copies that can be transferred, if there are any.
func (r *rescueSteps) saveOneOf(ctx context.Context, current *store.View, reader *copyReader, copies []*zoneCopy) (firstErr error) {
	for _, c := range copies {
		content, err := reader.transfer(ctx, c)
		if err == nil && record.SerialLess(content.Serial(), *c.serial) { // several servers may share an address
			err = errors.New("the transfer has an earlier serial")
		}
		if err != nil {
			firstErr = cmp.Or(firstErr, err)
			continue
		}

		if r.skipIfKeysAreLost(current, c, content.AtApex(record.TypeDNSKEY).Data) {
			return nil
		}
		r.keepDSOfPlaceholders(c.zone, content.RRsets())
		return r.saveCopy(c, content)
	}

	// A secondary that refuses the transfer still shows its keys.
	if firstErr != nil {
		if keys, ok := reader.queryKeys(ctx, copies[0]); ok {
			r.skipIfKeysAreLost(current, copies[0], keys)
		}
	}
	return firstErr
}

// skipIfKeysAreLost reports whether it has skipped a zone because of the DNSKEY records of its newer copy.
func (r *rescueSteps) skipIfKeysAreLost(current *store.View, c *zoneCopy, dnskeys [][]byte) bool {
	c.keys = dnskeys
	c.zone.hasEndedSigning = len(dnskeys) == 0 && r.wasSigned(c.zone)

	lost := r.lostKSKs(current, c.zone, dnskeys)
	if len(lost) == 0 {
		return false
	}

	problem := fmt.Sprintf("secondary %s has serial %d of %s, with key-signing keys that the backup lacks (key tags: %s); "+
		"validating resolvers reject the restored zone if the parent zone has DS records only for these",
		c.at, *c.serial, c.zone.Apex, formatKeyTags(lost))

	// Such a zone keeps its serial, so the secondary ignores it, and the script can apply the copy.
	isSignedElsewhere := c.zone.plan.signing == keepsSignatures && r.setting(c.zone, record.ZoneDNSSEC) == nil
	if isSignedElsewhere {
		c.zone.newerKeys = dnskeys
	}
	if r.opts.OverwriteNewer || isSignedElsewhere {
		r.out.Noticef("restore: warning: %s", problem)
		return false
	}
	r.skip(c, problem+"; have those DS records removed, wait for their TTL, and use --overwrite-newer")
	return true
}

// lostKSKs returns the key-signing keys of a newer copy that the zone lacks after the restore.
func (r *rescueSteps) lostKSKs(current *store.View, zone *savedZone, dnskeys [][]byte) (lost [][]byte) {
	if r.setting(zone, record.ZoneSecondary) != nil && !r.hasOwnSerials(zone) { // it gets them from its primary
		return nil
	}

	known := slices.Concat(draft.RRsetIn(r.view, zone.ID, zone.Apex, record.TypeDNSKEY).Data, r.savedKSKs(zone))
	if existing, ok := current.FindZone(zone.Apex); ok && zone.plan.signing == keepsOwnKeys {
		known = append(known, draft.RRsetIn(current, existing.ID, zone.Apex, record.TypeDNSKEY).Data...)
	}

	for _, key := range dnskeys {
		if dnssec.KeyFlags(key)&dnssec.FlagSEP != 0 && !record.HasRData(record.TypeDNSKEY, known, key) {
			lost = append(lost, key)
		}
	}
	return lost
}

// handleUnsaved skips a zone whose newer copy could not be saved, unless that copy is dispensable.
func (r *rescueSteps) handleUnsaved(c *zoneCopy, cause error) {
	apex := c.zone.Apex
	problem := fmt.Sprintf("secondary %s has serial %d of %s, and the backup has %d, but that copy cannot be saved: %v",
		c.at, *c.serial, apex, c.zone.Serial, cause)

	switch {
	case r.isSkipped(c.zone): // because of its keys
		r.out.Noticef("restore: warning: %s", problem)
	case r.opts.OverwriteNewer:
		r.out.Noticef("restore: warning: %s; it will be overwritten", problem)
	case r.setting(c.zone, record.ZoneSecondary) != nil:
		r.out.Noticef("restore: warning: %s; the zone gets its records from its primary", problem)
	case r.hasCurrentSerial(c):
		r.out.Noticef("restore: warning: %s; the cluster has the same serial, and keeps its version in the history", problem)
	default:
		if c.zone.plan.signing == getsSavedKeys && !c.zone.hasEndedSigning { // the load of its parent zone finds no key for the DS record
			problem += "; keep its DS record, since the secondary still serves the signed zone"
		}
		r.skip(c, problem)
	}
}

func (r *rescueSteps) skip(c *zoneCopy, problem string) {
	zone := c.zone
	zone.newerKeys = c.keys

	r.out.Noticef("restore: skipped: %s", problem)
	r.failures++
	r.failedZones[zone.Apex.Lower()] = true
	r.skippedZones[zone.Apex.Lower()] = newerCopyIsKept
	r.newer.Skipped = append(r.newer.Skipped, zone.Apex.String())
}
