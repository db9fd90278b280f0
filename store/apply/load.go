package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// A load replaces a whole zone with more records than one log entry can hold:
//
//  1. OpLoadBegin allocates a content ID to which no zone refers, so queries cannot find it.
//  2. OpLoadAdd and OpLoadSets fill that content, in any number of changes.
//  3. OpLoadCommit checks it, chooses the serial, and makes the zone refer to it.
//  4. At the end of that change, continueJournal compares it with the previous content, which it
//     then drops or retains.

// MaxLoads is the maximum number of open loads. A load uploads a whole zone in several log entries
// and is invisible until it is committed. If there are more, the oldest one is aborted, for example
// one that a crash has left open.
const MaxLoads = 64

// loadSkippedDNSSEC is a flag in codec.Load.Flags, next to those of its OpLoadBegin. It means that
// DNSSEC records were skipped. A load skips them if it has the flag record.OpSigner, which start sets
// if the cluster signs the zone.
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
	automatic  *automaticRecords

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

	apexKey := lo.undo.save(op.Name.AppendKey(lo.name[:0]))
	if op.HasFlag(record.OpIfAbsent) {
		if last, exists, tombstone := lo.ch.lastSerial(apexKey); exists || tombstone {
			return zoneNotAbsent(op.Name, last, exists)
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

	l := codec.Load{ID: id, Flags: flags, Order: lo.counters.NextLoad, Apex: op.Name}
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

// closeLoad removes a load. It also drops the content with the given ID, unless that is 0.
func (lo *loadOps) closeLoad(id record.LoadID, contentID uint32) {
	if contentID != 0 {
		lo.savepoint()
		lo.retained.dropContent(contentID)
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

	bySigner := op.HasFlag(record.OpSigner)
	if !op.Name.Valid() || (len(op.Data) == 0 && !bySigner) {
		return refuse(record.ReasonEmptyLoad, z.apex, op.Type)
	}
	lo.name = op.Name.AppendKey(lo.name[:0])
	name := lo.name
	if !bytes.HasPrefix(name, z.apexKey) {
		return refuse(record.ReasonNotInZone, op.Name, z.apex)
	}

	if bySigner && op.Type == record.TypeView { // its data are signatures
		lo.ch.changed = true
		return lo.addBySigner(z, op, name, nil)
	}

	data, err := lo.rrsets.checkRData(op.Type, op.Data)
	if err != nil {
		return err
	}
	lo.ch.changed = true
	if bySigner {
		return lo.addBySigner(z, op, name, data)
	}
	z.loadInfo.Count += uint64(len(data))

	if isSignedLoad := z.loadInfo.Flags&record.OpSigner != 0; isSignedLoad {
		if record.MadeBySigning(op.Type, z.isApex(name)) {
			z.loadInfo.Flags |= loadSkippedDNSSEC
			return nil
		}

		// Further records invalidate the signatures of an RRset.
		if set, had, _ := lo.rrsets.find(z, name, op.Type); had && set.SigCount() > 0 {
			if err := lo.signatures.setSignatures(rrsetRef{z, name, op.Type}, op.Name, nil); err != nil {
				return err
			}
		}
	}

	if skip, err := lo.generator.isGeneratedInLoad(z, op, name); skip || err != nil {
		return err
	}
	return lo.records.addTo(target{
		z: z, owner: op.Name, name: name, t: op.Type, data: data, ttl: op.TTL,
		keepTTL: op.HasFlag(record.OpKeepTTL),
		lenient: (op.Flags|z.loadInfo.Flags)&record.OpLenient != 0,
	})
}

// addBySigner applies an OpLoadAdd of the signer, which signs a large load in steps while it is
// open. name is the key of the name of op, and data its checked records.
func (lo *loadOps) addBySigner(z *zoneState, op *record.Op, name []byte, data [][]byte) error {
	// From SignedRestoreLevel on, the zone may still be unsigned: the commit may restore the keys.
	if z.loadInfo.Flags&record.OpSigner == 0 && lo.level < record.SignedRestoreLevel {
		return refuse(record.ReasonLoadNotSigned, z.apex)
	}

	switch {
	case op.Type == record.TypeView:
		return lo.signatures.signViewRRset(z, op, name)
	case op.Type == record.TypeRRSIG && len(data) > 0:
		return lo.signatures.setSignatures(rrsetRef{z, name, record.Covered(data[0])}, op.Name, data)
	case op.Type == record.TypeRRSIG:
		return lo.reuseServed(z, bytes.Clone(name), min(int(op.Count()), MaxReusedNames))
	case len(data) > 0:
		tg := target{z: z, owner: op.Name, name: name, t: op.Type, data: data, ttl: op.TTL, lenient: true}
		return lo.rrsets.write(tg, data, nil, replaceRecords)
	}

	// Without data, the op removes an RRset of the signer, or the signatures of any other.
	if !record.MadeBySigning(op.Type, z.isApex(name)) {
		return lo.signatures.setSignatures(rrsetRef{z, name, op.Type}, op.Name, nil)
	}
	if _, had, _ := lo.rrsets.find(z, name, op.Type); had {
		lo.rrsets.deleteRRset(rrsetRef{z, name, op.Type}, keyformat.Of(op.Type))
	}
	return nil
}

// reuseServed copies the signatures of up to n names from the served zone to an open load, starting
// at from. The first step also copies the addresses that stay, so that they are signed with the load.
func (lo *loadOps) reuseServed(z *zoneState, from []byte, n int) error {
	served, ok := nameindex.ZoneIn(lo.tree.Root, z.apexKey)
	if !ok || served.KeyLen != len(z.apexKey) {
		return nil
	}

	lo.savepoint()
	if z.isApex(from) {
		if err := lo.generator.keepUnresolved(z, served.ID); err != nil {
			return err
		}
	}
	lo.signatures.reuseInLoad(z, served.ID, from, n)
	return nil
}

// commit applies OpLoadCommit.
func (lo *loadOps) commit(op *record.Op) error {
	z, err := lo.findLoad(op.Load)
	if err != nil {
		return err
	}
	load := *z // looking up the zone may move it
	lastSerial, exists, tombstone := lo.ch.lastSerial(load.apexKey)
	hasHistory := exists || tombstone

	// The zone has appeared since the load began. A refusal would leave the load open.
	if hasHistory && load.loadInfo.Flags&record.OpIfAbsent != 0 {
		lo.closeLoad(op.Load, load.id)
		if !exists { // the result lists the deleted zone
			lo.ch.zones = append(lo.ch.zones, zoneState{apex: load.apex, serial: lastSerial, fate: zoneRemoved})
		}
		lo.ch.warning = record.NewReason(record.ReasonWarnZoneExisted)
		return nil
	}

	if exists && lo.catalogs.produced(load.apex) != nil {
		return refuse(record.ReasonCatalogLoad, load.apex)
	}
	withCopies := lo.automatic.withdrawCopies(&load)
	soa := nameindex.SetIn(lo.tree.Root, load.id, load.apexKey, record.TypeSOA)
	if err := lo.checkComplete(&load, soa, op.Count()); err != nil {
		return err
	}
	isLenient := (op.Flags|load.loadInfo.Flags)&record.OpLenient != 0
	if lo.level >= storedStatesLevel && !isLenient {
		if err := lo.generator.checkLoadedNameServers(&load, lo.ch.zoneAt(load.apexKey)); err != nil {
			return err
		}
	}
	if soa, err = lo.unsignIfGenerating(&load, soa); err != nil {
		return err
	}

	given, _ := record.ParseSOA(soa.First())
	arrived := (op.Flags|load.loadInfo.Flags)&(record.OpLenient|record.OpTransferred) == 0 // see externalVersion

	// The signature of another signer covers the serial, which must therefore stay if possible.
	mustKeepSerial := lo.level >= externalSignerLevel && arrived && lo.externallySigned(load.apexKey, soa)
	isRepeated := mustKeepSerial && given.Serial == lastSerial && lo.repeatsLastVersion(&load, lastSerial)
	if isRepeated && exists {
		lo.discardRepeatedLoad(&load)
		return nil
	}

	// A serial must not identify two versions. Only a primary may repeat or lower one.
	serial := given.Serial
	hasPrimarySerial := op.HasFlag(record.OpTransferred) && !lo.serials.hasOwnSerials(load.apexKey)
	if hasHistory && !isRepeated && !hasPrimarySerial {
		serial = lo.serials.next(load.apexKey, lastSerial, serial, lo.externallySigned(load.apexKey, soa))
	}

	if hasHistory { // otherwise all writes can be reverted by key, which is cheaper for many small zones
		lo.savepoint()
	}

	next := zoneState{
		id:         load.id,
		apex:       load.apex,
		apexKey:    load.apexKey,
		previous:   previousContent{serial: lastSerial},
		serial:     serial,
		origin:     contentLoaded,
		lenient:    isLenient,
		withCopies: withCopies,
		external:   externalVersion{arrived: arrived, serialReplaced: serial != given.Serial},
	}
	lo.followPreviousContent(&next, tombstone)
	next.recordWrite(op.Flags)
	if serial != given.Serial {
		lo.serials.writeSerial(&next, serial)
	}

	lo.closeLoad(op.Load, 0) // the content stays
	lo.zones.grants.noteNewZone(next.apex, next.apexKey)
	lo.ch.setZone(next)
	return nil
}

// checkComplete refuses to commit a load that has another number of records than count, that lacks
// a single SOA record or NS records, or whose zone has started or ended signing since it began.
// count is the number that the client has sent; 0: unknown. It sets a warning if DNSSEC records
// were skipped.
func (lo *loadOps) checkComplete(load *zoneState, soa record.Set, count uint32) error {
	if count != 0 && uint64(count) != load.loadInfo.Count {
		return refuse(record.ReasonLoadCount, load.apex, load.loadInfo.Count, count)
	}

	isSigned := lo.clusterSigns(load.apexKey)
	wasSigned := load.loadInfo.Flags&record.OpSigner != 0
	switch {
	case isSigned && !wasSigned:
		return refuse(record.ReasonLoadUnsigned, load.apex)
	case !isSigned && wasSigned: // it may contain signatures that would not be renewed
		return refuse(record.ReasonLoadSigned, load.apex)
	case load.loadInfo.Flags&loadSkippedDNSSEC != 0:
		lo.ch.warning = record.NewReason(record.ReasonWarnDNSSECRecords)
	}

	if soa == nil || soa.Count() != 1 {
		return refuse(record.ReasonLoadSOA, load.apex)
	}
	if nameindex.SetIn(lo.tree.Root, load.id, load.apexKey, record.TypeNS) == nil {
		return refuse(record.ReasonLoadNS, load.apex)
	}
	return nil
}

// unsignIfGenerating removes the signatures of another server from a load with a POOL, an ALIAS or a
// VIEW, since the generated records would be bogus among them. Earlier levels refuse such a load.
// It returns the SOA RRset as it is afterwards.
func (lo *loadOps) unsignIfGenerating(load *zoneState, soa record.Set) (record.Set, error) {
	err := lo.generator.checkSourcesSigned(load, soa)
	if err == nil || lo.restoresKeys(load.apex) {
		return soa, nil
	}
	if lo.level < record.CorrectedLevel {
		return nil, err
	}

	lo.savepoint()
	lo.signatures.removeSignatures(load.id, load.apexKey)
	lo.ch.warning = record.NewReason(record.ReasonWarnUnsigned, load.apex)
	return nameindex.SetIn(lo.tree.Root, load.id, load.apexKey, record.TypeSOA), nil
}

// followPreviousContent ends the current content of the zone of next, and makes next continue its
// journal, or that of a deleted zone with a tombstone.
func (lo *loadOps) followPreviousContent(next *zoneState, tombstone bool) {
	old := lo.ch.zoneAt(next.apexKey)
	switch {
	case lo.level < continuedJournalLevel:
		if old != nil {
			lo.retained.dropContent(old.id)
			old.fate = zoneSuperseded
		}
	case old != nil:
		lo.zones.replaceContent(next, old)
	case tombstone:
		lo.zones.continueDeleted(next)
	}
}

// restoresKeys reports whether the change restores the signing state and the policy of a zone. The
// signatures in its load are then those of the cluster.
func (lo *loadOps) restoresKeys(apex record.Name) bool {
	sets := func(n record.ZoneSetting) bool {
		return slices.ContainsFunc(lo.ch.ops, func(op record.Op) bool {
			return op.IsZoneSetting(n) && !op.DeletesSetting() && op.Name.Equal(apex)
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
	isIdentical := func(_ record.Type, a, b record.Set) bool { return a.EqualFold(b) }
	if z := lo.ch.zoneAt(load.apexKey); z != nil {
		return lo.sameContent(load.id, z.id, isIdentical)
	}

	list := lo.retained.versionsOf(load.apexKey)
	i := slices.IndexFunc(list, func(r codec.Retained) bool { return r.Deleted && r.Serial == last })
	return i >= 0 && lo.sameContent(load.id, list[i].ID, isIdentical)
}

// sameContent reports whether two contents have the same RRsets and signatures, according to equal.
func (tx *transaction) sameContent(id, other uint32, equal func(t record.Type, a, b record.Set) bool) bool {
	for _, space := range keyformat.OfContent {
		if !keyformat.HoldsSet(space) {
			continue
		}

		sets := 0
		otherKey := keyformat.AppendID(nil, space, other)
		for key, set := range scan.SetsIn(tx.tree.Root, space, id) {
			_, _, t, _ := keyformat.SplitSet(key)
			otherKey = append(otherKey[:keyformat.IDLen], key[keyformat.IDLen:]...)
			if val, ok := tx.tree.Get(otherKey); !ok || !equal(t, set, val) {
				return false
			}
			sets++
		}

		for range scan.SetsIn(tx.tree.Root, space, other) {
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
