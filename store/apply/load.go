package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
)

// MaxLoads is the maximum number of open loads. A load uploads a whole zone in several log entries
// and is invisible until it is committed. If there are more, the oldest one is aborted, for example
// one that a crash has left open.
const MaxLoads = 64

// loadSkippedDNSSEC is a flag of a load. It means that DNSSEC records were skipped, since the
// cluster signs the zone. With the flag record.OpSigner, a load skips them.
const loadSkippedDNSSEC = 1 << 7

// loadOps applies loads and imports. A load fills content that no zone refers to, so its commit
// moves no records.
type loadOps struct {
	*transaction
	ch         *changeState
	serials    *serialAssigner
	retained   *retainedVersions
	rrsets     *rrsetStore
	signatures *signatureStore
	generator  *rrsetGenerator
	catalogs   *catalogProducer
	records    *recordOps
	diffs      *diffBuilder
	zones      *zoneOps

	importing importState
}

// start applies OpLoadBegin.
func (lo *loadOps) start(op *record.Op) error {
	if op.Load == (record.LoadID{}) {
		return refuse(record.ReasonLoadWithoutID)
	}
	if _, ok := lo.tree.Get(codec.AppendLoadKey(lo.key[:0], op.Load)); ok {
		return refuse(record.ReasonLoadOpen, op.Load)
	}
	apexKey := lo.undo.save(op.Owner.AppendKey(lo.name[:0]))
	if op.Flags&record.OpIfAbsent != 0 {
		if last, exists, tombstone := lo.ch.lastSerial(apexKey); exists || tombstone {
			return zoneNotAbsent(op.Owner, last, exists)
		}
	}
	lo.limitLoads()
	id, err := lo.newContentID()
	if err != nil {
		return err
	}
	flags := op.Flags &^ record.OpSigner
	if lo.clusterSigns(apexKey) {
		flags |= record.OpSigner
	}
	l := codec.Load{ID: id, Flags: flags, Order: lo.counters.NextLoad, Apex: op.Owner}
	lo.counters.NextLoad++
	lo.put(codec.AppendLoadKey(lo.key[:0], op.Load), l.Append(lo.val[:0]))
	lo.ch.changed = true
	return nil
}

// limitLoads aborts the oldest loads until a new one is allowed.
func (lo *loadOps) limitLoads() {
	for {
		var open int
		var oldest codec.Load
		var id record.LoadID
		for other, l := range codec.OpenLoads(lo.tree.Root) {
			if open == 0 || l.Order < oldest.Order {
				id = other
				oldest = l
			}
			open++
		}
		if open < MaxLoads {
			return
		}
		lo.closeLoad(id, oldest.ID)
	}
}

// closeLoad removes a load, and its content if zone is not 0.
func (lo *loadOps) closeLoad(id record.LoadID, zone uint32) {
	if zone != 0 {
		lo.savepoint()
		lo.retained.dropContent(zone)
	}
	lo.delete(codec.AppendLoadKey(lo.key[:0], id))
	for i := range lo.ch.zones {
		if z := &lo.ch.zones[i]; z.isLoad() && z.loadID == id {
			z.fate = zoneRemoved
		}
	}
}

// findLoad returns an open load. The pointer is valid until the next zone is looked up.
func (lo *loadOps) findLoad(id record.LoadID) (*zoneState, error) {
	ch := lo.ch
	for i := range ch.zones {
		if z := &ch.zones[i]; z.isLoad() && z.loadID == id && !z.isGone() {
			return z, nil
		}
	}
	val, ok := lo.tree.Get(codec.AppendLoadKey(lo.key[:0], id))
	if !ok {
		return nil, refuse(record.ReasonNoLoad, id, MaxLoads)
	}
	l, _ := codec.DecodeLoad(val)
	lo.tree.written.Loading(l.ID)
	ch.zones = append(ch.zones, zoneState{
		id: l.ID, apex: l.Apex, apexKey: lo.undo.save(l.Apex.Key()), origin: contentLoading, loadInfo: l, loadID: id,
	})
	return &ch.zones[len(ch.zones)-1], nil
}

// add applies OpLoadAdd.
func (lo *loadOps) add(op *record.Op) error {
	z, err := lo.findLoad(op.Load)
	if err != nil {
		return err
	}
	signer := op.Flags&record.OpSigner != 0
	if !op.Owner.Valid() || (len(op.Data) == 0 && !signer) {
		return refuse(record.ReasonEmptyLoad, z.apex, op.Type)
	}
	lo.name = op.Owner.AppendKey(lo.name[:0])
	if !bytes.HasPrefix(lo.name, z.apexKey) {
		return refuse(record.ReasonNotInZone, op.Owner, z.apex)
	}
	if signer && op.Type == record.TypeView { // its data are signatures
		lo.ch.changed = true
		return lo.loadSigned(z, op, nil)
	}
	data, err := lo.rrsets.checkRData(op.Type, op.Data)
	if err != nil {
		return err
	}
	lo.ch.changed = true
	if signer {
		return lo.loadSigned(z, op, data)
	}
	z.loadInfo.Count += uint64(len(data))
	if z.loadInfo.Flags&record.OpSigner != 0 && (op.Type.IsSignerOutput() || (z.isApex(lo.name) && op.Type.IsKey())) {
		z.loadInfo.Flags |= loadSkippedDNSSEC
		return nil
	}
	if z.loadInfo.Flags&record.OpSigner != 0 { // further records of a signed RRset
		if set, had, _ := lo.rrsets.find(z, lo.name, op.Type); had && set.SigCount() > 0 {
			if err := lo.signatures.setSignatures(z, op.Owner, op.Type, nil); err != nil {
				return err
			}
		}
	}
	if skip, err := lo.generator.isGeneratedInLoad(z, op); skip || err != nil {
		return err
	}
	return lo.records.addTo(target{
		z: z, owner: op.Owner, name: lo.name, t: op.Type, data: data, ttl: op.TTL,
		keepTTL: op.Flags&record.OpKeepTTL != 0,
		lenient: (op.Flags|z.loadInfo.Flags)&record.OpLenient != 0,
	})
}

// loadSigned is add by the signer. A large load is signed in steps while it is open, as a zone
// is.
func (lo *loadOps) loadSigned(z *zoneState, op *record.Op, data [][]byte) error {
	if z.loadInfo.Flags&record.OpSigner == 0 && lo.level < record.SignedRestoreLevel { // its commit may restore the keys
		return refuse(record.ReasonLoadNotSigned, z.apex)
	}
	switch {
	case op.Type == record.TypeView:
		return lo.signatures.signViewRRset(z, op)
	case op.Type == record.TypeRRSIG && len(data) > 0:
		return lo.signatures.setSignatures(z, op.Owner, record.Covered(data[0]), data)
	case op.Type == record.TypeRRSIG:
		lo.signatures.reuseInLoad(z, bytes.Clone(lo.name), min(int(op.Count()), MaxReusedNames))
		return nil
	case len(data) == 0 && !op.Type.IsSignerOutput() && !(z.isApex(lo.name) && op.Type.IsKey()):
		return lo.signatures.setSignatures(z, op.Owner, op.Type, nil)
	}
	if len(data) > 0 {
		return lo.rrsets.write(target{z: z, owner: op.Owner, name: lo.name, t: op.Type, data: data, ttl: op.TTL, lenient: true},
			data, nil, false)
	}
	if _, had, _ := lo.rrsets.find(z, lo.name, op.Type); had {
		lo.rrsets.deleteRRset(z, lo.name, bytes.Clone(lo.key))
	}
	return nil
}

// commit applies OpLoadCommit.
func (lo *loadOps) commit(op *record.Op) error {
	z, err := lo.findLoad(op.Load)
	if err != nil {
		return err
	}
	load := *z // looking up the zone may move it
	last, exists, tombstone := lo.ch.lastSerial(load.apexKey)
	// The zone has appeared since the load began. A refusal would leave the load open.
	if (exists || tombstone) && load.loadInfo.Flags&record.OpIfAbsent != 0 {
		lo.closeLoad(op.Load, load.id)
		if !exists {
			lo.ch.zones = append(lo.ch.zones, zoneState{apex: load.apex, serial: last, fate: zoneRemoved})
		}
		lo.ch.warning = record.NewReason(record.ReasonNoteZoneExisted)
		return nil
	}
	if exists && lo.catalogs.produced(load.apex) != nil {
		return refuse(record.ReasonCatalogLoad, load.apex)
	}
	if n := load.loadInfo.Count; op.Count() != 0 && uint64(op.Count()) != n {
		return refuse(record.ReasonLoadCount, load.apex, n, op.Count())
	}
	switch signed, signedAtStart := lo.clusterSigns(load.apexKey), load.loadInfo.Flags&record.OpSigner != 0; {
	case signed && !signedAtStart:
		return refuse(record.ReasonLoadUnsigned, load.apex)
	case !signed && signedAtStart: // it may contain signatures that would not be renewed
		return refuse(record.ReasonLoadSigned, load.apex)
	case load.loadInfo.Flags&loadSkippedDNSSEC != 0:
		lo.ch.warning = record.NewReason(record.ReasonNoteDNSSECRecords)
	}
	soa := names.SetIn(lo.tree.Root, load.id, load.apexKey, record.TypeSOA)
	if soa == nil || soa.Count() != 1 {
		return refuse(record.ReasonLoadSOA, load.apex)
	}
	if names.SetIn(lo.tree.Root, load.id, load.apexKey, record.TypeNS) == nil {
		return refuse(record.ReasonLoadNS, load.apex)
	}
	if err := lo.generator.checkSourcesSigned(&load, soa); err != nil && !lo.restoresKeys(load.apex) {
		if lo.level < record.CorrectedLevel {
			return err
		}
		lo.savepoint()
		// Generated addresses would be bogus among the signatures of another server.
		lo.signatures.removeSignatures(load.id, load.apexKey)
		soa = names.SetIn(lo.tree.Root, load.id, load.apexKey, record.TypeSOA)
		lo.ch.warning = record.NewReason(record.ReasonNoteUnsigned, load.apex)
	}
	numbers, _ := record.ParseSOA(soa.First())
	serial := numbers.Serial
	arrived := (op.Flags|load.loadInfo.Flags)&(record.OpLenient|record.OpPulled) == 0
	// The signature of another signer covers the serial.
	needsOwnSerial := lo.level >= externalSignerLevel && arrived && lo.externallySigned(load.apexKey, soa)
	repeated := needsOwnSerial && serial == last && lo.repeatsLastVersion(&load, last)
	// A serial must not identify two versions. Only a primary may repeat or lower one.
	switch transferred := op.Flags&record.OpPulled != 0; {
	case repeated && exists:
		lo.discardRepeatedLoad(&load)
		return nil
	case repeated:
	case (!transferred || lo.serials.hasOwnSerials(load.apexKey)) && (exists || tombstone):
		serial = lo.serials.next(load.apexKey, last, serial, lo.externallySigned(load.apexKey, soa))
	}
	if exists || tombstone { // otherwise all writes can be reverted by key, which is cheaper for many small zones
		lo.savepoint()
	}
	next := zoneState{
		id:       load.id,
		apex:     load.apex,
		apexKey:  load.apexKey,
		previous: previousContent{serial: last},
		serial:   serial,
		origin:   contentLoaded,
	}
	switch old := lo.ch.zoneAt(load.apexKey); {
	case old != nil && lo.level >= continuedJournalLevel:
		lo.zones.replaceContent(&next, old)
	case old != nil:
		lo.retained.dropContent(old.id)
		old.fate = zoneSuperseded
	case lo.level >= continuedJournalLevel && tombstone:
		lo.zones.continueDeleted(&next)
	}
	next.recordWrite(op.Flags)
	next.external.arrived = arrived
	next.external.serialReplaced = serial != numbers.Serial
	if serial != numbers.Serial {
		lo.serials.writeSerial(&next, serial)
	}
	lo.closeLoad(op.Load, 0)
	lo.ch.setZone(next)
	return nil
}

// restoresKeys reports whether the change restores the signing state and the policy of a zone. The
// signatures in its load are then those of the cluster.
func (lo *loadOps) restoresKeys(apex record.Name) bool {
	sets := func(n record.ZoneSetting) bool {
		return slices.ContainsFunc(lo.ch.ops, func(op record.Op) bool {
			return op.Kind == record.OpZoneSetting && op.Type == n && len(op.Data) > 0 && op.Owner.Equal(apex)
		})
	}
	return lo.level >= record.SignedRestoreLevel && sets(record.ZoneSigning) && sets(record.ZoneDNSSEC)
}

// abort applies OpLoadAbort.
func (lo *loadOps) abort(op *record.Op) error {
	z, err := lo.findLoad(op.Load)
	if err != nil {
		lo.ch.absentTargets++
		return nil
	}
	lo.closeLoad(op.Load, z.id)
	lo.ch.changed = true
	lo.ch.removed++
	return nil
}

// repeatsLastVersion reports whether a load has exactly the content that its zone has at the serial
// last, or had when it was deleted. The serial then still identifies one version.
func (lo *loadOps) repeatsLastVersion(load *zoneState, last uint32) bool {
	if z := lo.ch.zoneAt(load.apexKey); z != nil {
		return lo.sameContent(load.id, z.id)
	}
	list := lo.retained.versionsOf(load.apexKey)
	i := slices.IndexFunc(list, func(k codec.Retained) bool { return k.Deleted && k.Serial == last })
	return i >= 0 && lo.sameContent(load.id, list[i].ID)
}

// sameContent reports whether two contents have the same RRsets and signatures.
func (lo *loadOps) sameContent(id, other uint32) bool {
	for _, space := range layout.OfContent {
		if !layout.HoldsSet(space) {
			continue
		}
		sets := 0
		otherKey := layout.AppendID(nil, space, other)
		for key, set := range scan.SetsIn(lo.tree.Root, space, id) {
			otherKey = append(otherKey[:layout.IDLen], key[layout.IDLen:]...)
			if val, ok := lo.tree.Get(otherKey); !ok || !set.EqualFold(val) {
				return false
			}
			sets++
		}
		for range scan.SetsIn(lo.tree.Root, space, other) {
			sets--
		}
		if sets != 0 {
			return false
		}
	}
	return true
}

// discardRepeatedLoad closes a load that has the content of its zone. Unless the change has other
// ops, its result is record.Unchanged.
func (lo *loadOps) discardRepeatedLoad(load *zoneState) {
	lo.closeLoad(load.loadID, load.id)
	if !slices.ContainsFunc(lo.ch.ops, func(op record.Op) bool { return op.Load != load.loadID && !op.Kind.Marker() }) {
		lo.ch.changed = false
	}
}
