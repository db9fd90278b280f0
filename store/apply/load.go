package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// MaxLoads is the maximum number of open loads. A load uploads a whole zone in several log entries
// and is invisible until it is committed. If there are more, the oldest one is aborted, for example
// one that a crash has left open.
const MaxLoads = 64

// loadSkippedDNSSEC is a flag of a load. It means that DNSSEC records were skipped, since the
// cluster signs the zone. With the flag record.OpSigner, a load skips them.
const loadSkippedDNSSEC = 1 << 7

// loadBegin applies OpLoadBegin.
func (b *batchState) loadBegin(op *record.Op) error {
	if op.Load == (record.LoadID{}) {
		return refuse(record.ReasonLoadWithoutID)
	}
	if _, ok := b.tree.Get(codec.AppendLoadKey(b.key[:0], op.Load)); ok {
		return refuse(record.ReasonLoadOpen, op.Load)
	}
	apexKey := b.ch.save(op.Owner.AppendKey(b.name[:0]))
	if op.Flags&record.OpIfAbsent != 0 {
		if last, exists, tombstone := b.lastSerial(apexKey); exists || tombstone {
			return zoneNotAbsent(op.Owner, last, exists)
		}
	}
	b.limitLoads()
	id, err := b.newContentID()
	if err != nil {
		return err
	}
	flags := op.Flags &^ record.OpSigner
	if b.clusterSigns(apexKey) {
		flags |= record.OpSigner
	}
	l := codec.Load{ID: id, Flags: flags, Order: b.counters.NextLoad, Apex: op.Owner}
	b.counters.NextLoad++
	b.put(codec.AppendLoadKey(b.key[:0], op.Load), l.Append(b.val[:0]))
	b.ch.changed = true
	return nil
}

// limitLoads aborts the oldest loads until a new one is allowed.
func (b *batchState) limitLoads() {
	for {
		var open int
		var oldest codec.Load
		var id record.LoadID
		for other, l := range codec.OpenLoads(b.tree.Root) {
			if open == 0 || l.Order < oldest.Order {
				id, oldest = other, l
			}
			open++
		}
		if open < MaxLoads {
			return
		}
		b.closeLoad(id, oldest.ID)
	}
}

// closeLoad removes a load, and its content if zone is not 0.
func (b *batchState) closeLoad(id record.LoadID, zone uint32) {
	if zone != 0 {
		b.savepoint()
		b.dropContent(zone)
	}
	b.delete(codec.AppendLoadKey(b.key[:0], id))
	for i := range b.ch.zones {
		if z := &b.ch.zones[i]; z.isLoad() && z.loadID == id {
			z.fate = zoneRemoved
		}
	}
}

// findLoad returns an open load. The pointer is valid until the next zone is looked up.
func (b *batchState) findLoad(id record.LoadID) (*zoneState, error) {
	ch := &b.ch
	for i := range ch.zones {
		if z := &ch.zones[i]; z.isLoad() && z.loadID == id && !z.isGone() {
			return z, nil
		}
	}
	val, ok := b.tree.Get(codec.AppendLoadKey(b.key[:0], id))
	if !ok {
		return nil, refuse(record.ReasonNoLoad, id, MaxLoads)
	}
	l, _ := codec.DecodeLoad(val)
	b.tree.written.Loading(l.ID)
	ch.zones = append(ch.zones, zoneState{
		id: l.ID, apex: l.Apex, apexKey: ch.save(l.Apex.Key()), origin: contentLoading, loadInfo: l, loadID: id,
	})
	return &ch.zones[len(ch.zones)-1], nil
}

// loadAdd applies OpLoadAdd.
func (b *batchState) loadAdd(op *record.Op) error {
	z, err := b.findLoad(op.Load)
	if err != nil {
		return err
	}
	signer := op.Flags&record.OpSigner != 0
	if !op.Owner.Valid() || len(op.Data) == 0 && !signer {
		return refuse(record.ReasonEmptyLoad, z.apex, op.Type)
	}
	b.name = op.Owner.AppendKey(b.name[:0])
	if !bytes.HasPrefix(b.name, z.apexKey) {
		return refuse(record.ReasonNotInZone, op.Owner, z.apex)
	}
	if signer && op.Type == record.TypeView { // its data are signatures
		b.ch.changed = true
		return b.loadSigned(z, op, nil)
	}
	data, err := b.checkRData(op.Type, op.Data)
	if err != nil {
		return err
	}
	b.ch.changed = true
	if signer {
		return b.loadSigned(z, op, data)
	}
	z.loadInfo.Count += uint64(len(data))
	if z.loadInfo.Flags&record.OpSigner != 0 && (op.Type.IsSignerOutput() || z.isApex(b.name) && op.Type.IsKey()) {
		z.loadInfo.Flags |= loadSkippedDNSSEC
		return nil
	}
	if z.loadInfo.Flags&record.OpSigner != 0 { // further records of a signed RRset
		if set, had, _ := b.findRRset(z, b.name, op.Type); had && set.SigCount() > 0 {
			if err := b.setSignatures(z, op.Owner, op.Type, nil); err != nil {
				return err
			}
		}
	}
	if skip, err := b.isGeneratedInLoad(z, op); skip || err != nil {
		return err
	}
	return b.addTo(target{
		z: z, owner: op.Owner, name: b.name, t: op.Type, data: data, ttl: op.TTL,
		keepTTL: op.Flags&record.OpKeepTTL != 0,
		lenient: (op.Flags|z.loadInfo.Flags)&record.OpLenient != 0,
	})
}

// loadSigned is loadAdd by the signer. A large load is signed in steps while it is open, as a zone
// is.
func (b *batchState) loadSigned(z *zoneState, op *record.Op, data [][]byte) error {
	if z.loadInfo.Flags&record.OpSigner == 0 && b.level < record.SignedRestoreLevel { // its commit may restore the keys
		return refuse(record.ReasonLoadNotSigned, z.apex)
	}
	switch {
	case op.Type == record.TypeView:
		return b.signViewRRset(z, op)
	case op.Type == record.TypeRRSIG && len(data) > 0:
		return b.setSignatures(z, op.Owner, record.Covered(data[0]), data)
	case op.Type == record.TypeRRSIG:
		b.reuseInLoad(z, bytes.Clone(b.name), min(int(op.Count()), MaxReusedNames))
		return nil
	case len(data) == 0 && !op.Type.IsSignerOutput() && !(z.isApex(b.name) && op.Type.IsKey()):
		return b.setSignatures(z, op.Owner, op.Type, nil)
	}
	if len(data) > 0 {
		return b.writeRRset(target{z: z, owner: op.Owner, name: b.name, t: op.Type, data: data, ttl: op.TTL, lenient: true},
			data, nil, false)
	}
	if _, had, _ := b.findRRset(z, b.name, op.Type); had {
		b.deleteRRset(z, b.name, bytes.Clone(b.key))
	}
	return nil
}

// loadCommit applies OpLoadCommit.
func (b *batchState) loadCommit(op *record.Op) error {
	z, err := b.findLoad(op.Load)
	if err != nil {
		return err
	}
	load := *z // looking up the zone may move it
	last, exists, tombstone := b.lastSerial(load.apexKey)
	if (exists || tombstone) && load.loadInfo.Flags&record.OpIfAbsent != 0 {
		b.closeLoad(op.Load, load.id)
		if !exists {
			b.ch.zones = append(b.ch.zones, zoneState{apex: load.apex, serial: last, fate: zoneRemoved})
		}
		b.ch.warning = record.NewReason(record.ReasonNoteZoneExisted)
		return nil
	}
	if exists && b.producedCatalog(load.apex) != nil {
		return refuse(record.ReasonCatalogLoad, load.apex)
	}
	if n := load.loadInfo.Count; op.Count() != 0 && uint64(op.Count()) != n {
		return refuse(record.ReasonLoadCount, load.apex, n, op.Count())
	}
	switch signed, signedAtStart := b.clusterSigns(load.apexKey), load.loadInfo.Flags&record.OpSigner != 0; {
	case signed && !signedAtStart:
		return refuse(record.ReasonLoadUnsigned, load.apex)
	case !signed && signedAtStart: // it may contain signatures that would not be renewed
		return refuse(record.ReasonLoadSigned, load.apex)
	case load.loadInfo.Flags&loadSkippedDNSSEC != 0:
		b.ch.warning = record.NewReason(record.ReasonNoteDNSSECRecords)
	}
	soa := names.SetIn(b.tree.Root, load.id, load.apexKey, record.TypeSOA)
	if soa == nil || soa.Count() != 1 {
		return refuse(record.ReasonLoadSOA, load.apex)
	}
	if names.SetIn(b.tree.Root, load.id, load.apexKey, record.TypeNS) == nil {
		return refuse(record.ReasonLoadNS, load.apex)
	}
	if err := b.checkSourcesSigned(&load, soa); err != nil && !b.restoresKeys(load.apex) {
		if b.level < record.Level6 {
			return err
		}
		b.savepoint()
		b.removeSignatures(load.id, load.apexKey)
		soa = names.SetIn(b.tree.Root, load.id, load.apexKey, record.TypeSOA)
		b.ch.warning = record.NewReason(record.ReasonNoteUnsigned, load.apex)
	}
	numbers, _ := record.ParseSOA(soa.First())
	serial := numbers.Serial
	arrived := (op.Flags|load.loadInfo.Flags)&(record.OpLenient|record.OpPulled) == 0
	needsOwnSerial := b.level >= record.Level7 && arrived && b.externallySigned(load.apexKey, soa) // its signature covers the serial
	repeated := needsOwnSerial && serial == last && b.repeatsLastVersion(&load, last)
	switch transferred := op.Flags&record.OpPulled != 0; {
	case repeated && exists:
		b.discardRepeatedLoad(&load)
		return nil
	case repeated:
	case (!transferred || b.hasOwnSerials(load.apexKey)) && (exists || tombstone):
		serial = b.nextSerial(load.apexKey, last, serial, b.externallySigned(load.apexKey, soa))
	}
	if exists || tombstone { // otherwise all writes can be reverted by key, which is cheaper for many small zones
		b.savepoint()
	}
	next := zoneState{
		id:       load.id,
		apex:     load.apex,
		apexKey:  load.apexKey,
		previous: previousContent{serial: last},
		serial:   serial,
		origin:   contentLoaded,
	}
	switch old := b.zoneAt(load.apexKey); {
	case old != nil && b.level >= record.Level4:
		b.replaceContent(&next, old)
	case old != nil:
		b.dropContent(old.id)
		old.fate = zoneSuperseded
	case b.level >= record.Level4 && tombstone:
		b.continueDeleted(&next)
	}
	next.recordWrite(op.Flags)
	next.external.arrived = arrived
	next.external.serialReplaced = serial != numbers.Serial
	if serial != numbers.Serial {
		b.writeSerial(&next, serial)
	}
	b.closeLoad(op.Load, 0)
	b.setZone(next)
	return nil
}

// restoresKeys reports whether the change restores the signing state and the policy of a zone. The
// signatures in its load are then those of the cluster.
func (b *batchState) restoresKeys(apex record.Name) bool {
	sets := func(n record.ZoneSetting) bool {
		return slices.ContainsFunc(b.ch.ops, func(op record.Op) bool {
			return op.Kind == record.OpZoneSetting && op.Type == n && len(op.Data) > 0 && op.Owner.Equal(apex)
		})
	}
	return b.level >= record.SignedRestoreLevel && sets(record.ZoneSigning) && sets(record.ZoneDNSSEC)
}

// loadAbort applies OpLoadAbort.
func (b *batchState) loadAbort(op *record.Op) error {
	z, err := b.findLoad(op.Load)
	if err != nil {
		b.ch.absentTargets++
		return nil
	}
	b.closeLoad(op.Load, z.id)
	b.ch.changed = true
	b.ch.removed++
	return nil
}
