package apply

import (
	"bytes"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// The leader writes automatic PTR records and the DS records of child zones with ordinary ops. From
// level 7 on, loads keep them, and the records of users replace automatic PTR records.

// The commit of a load that was signed in steps must sign the RRsets that it keeps, within the
// limit for one entry, unless they were signed with the load (load_copies.go). The leader generates
// further ones again. With NSEC3, each empty non-terminal of a name needs signatures, too.
const (
	maxKeptWithNSEC  = 1000
	maxKeptWithNSEC3 = 100
)

// automaticRecords decides which automatic PTR records and maintained DS records survive the writes
// of clients.
type automaticRecords struct {
	*transaction
	ch         *changeState
	attributes *attributeStore
	rrsets     *rrsetStore
	signatures *signatureStore
}

// keepGenerated copies the generated records that a load lacks from the previous content, if their
// source remains. An automatic PTR record that the load contains becomes a record of its writer.
func (ar *automaticRecords) keepGenerated(z *zoneState) error {
	if ar.level < record.KeepGeneratedLevel || !z.isReplacedByLoad() || z.writes.has(primaryRecords) {
		return nil
	}

	k := generatedKeeper{from: ar, z: z, previousID: z.previous.id, classifier: ar.classifier(z), room: math.MaxInt}
	if !k.classifier.Reverse && ar.counters.Signed == 0 {
		return nil
	}

	k.root = ar.tree.Freeze()
	k.removals = ar.removalsIn(z)
	k.withCopies = z.withCopies
	switch {
	case ar.hasExternalSignaturesOrDigest(z):
		k.room = 0 // any further record would invalidate the zone
		k.withCopies = nil
	case k.classifier.Signed && scan.HasSets(k.root, keyformat.NSEC3, z.id):
		k.room = maxKeptWithNSEC3
	case k.classifier.Signed && scan.HasSets(k.root, keyformat.NSEC, z.id):
		k.room = maxKeptWithNSEC
	}

	for ref, ownerships := range k.candidates {
		k.keep(ref, ownerships)
		if err := k.takeOver(ref, ownerships); err != nil {
			return err
		}
	}
	return nil
}

// removalsIn returns the ops of the change that remove records or an RRset from a zone, by the key
// of their name. They precede keepGenerated, so they have found no generated records.
func (ar *automaticRecords) removalsIn(z *zoneState) map[string][]record.Op {
	if ar.level < loadLikeChangeLevel {
		return nil
	}

	removals := map[string][]record.Op{}
	for _, op := range ar.ch.ops {
		if op.Kind != record.OpRemove && op.Kind != record.OpRemoveRRset {
			continue
		}

		apex := op.Zone
		if apex == "" {
			zone, _ := record.ZoneFor(currentZones{ar.transaction}, op.Name, op.Type)
			apex = zone.Apex
		}
		if apex.Equal(z.apex) {
			name := string(op.Name.Key())
			removals[name] = append(removals[name], op)
		}
	}
	return removals
}

// hasExternalSignaturesOrDigest reports whether a zone has signatures or a ZONEMD record that the
// cluster cannot generate.
func (ar *automaticRecords) hasExternalSignaturesOrDigest(z *zoneState) bool {
	classifier := ar.classifier(z)
	hasOwnDigest := !classifier.GeneratesRRset(z.apex, record.TypeZONEMD) &&
		nameindex.SetIn(ar.tree.Root, z.id, z.apexKey, record.TypeZONEMD) != nil
	return hasOwnDigest || ar.externallySigned(z.apexKey, nameindex.SetIn(ar.tree.Root, z.id, z.apexKey, record.TypeSOA))
}

// generatedKeeper is the state of keepGenerated.
type generatedKeeper struct {
	from       *automaticRecords
	z          *zoneState
	previousID uint32
	root       *btree.Node // has the previous content, and the new one as it was loaded
	classifier record.Classifier
	room       int // number of RRsets that may still be kept

	removals   map[string][]record.Op // see removalsIn
	withCopies *btree.Node            // see withdrawCopies; may be nil
}

// candidates iterates over the RRsets that may have generated records, with their ownerships.
func (k *generatedKeeper) candidates(yield func(rrsetRef, record.Ownerships) bool) {
	for key := range (scan.Reader{Root: k.root}).Prefix(append([]byte{keyformat.Zone}, k.z.apexKey...)) { // the zone and those below it
		if !yield(rrsetRef{k.z, bytes.Clone(key[1:]), record.TypeDS}, nil) {
			return
		}
	}

	if !k.classifier.Reverse {
		return
	}
	for _, ref := range k.from.attributes.ownedPTRs(k.z, k.z.apexKey) {
		if !yield(ref, k.from.attributes.readOwnership(ref)) {
			return
		}
	}
}

// isRemoved reports whether an op of the change removes a record.
func (k *generatedKeeper) isRemoved(ref rrsetRef, rdata []byte) bool {
	return slices.ContainsFunc(k.removals[string(ref.name)], func(op record.Op) bool {
		return op.Type == ref.t && (op.Kind == record.OpRemoveRRset || contains(ref.t, op.Data, rdata))
	})
}

// keep copies the generated records of an RRset if they survive the load, and returns them.
func (k *generatedKeeper) keep(ref rrsetRef, ownerships record.Ownerships) (kept [][]byte) {
	previous := nameindex.SetIn(k.root, k.previousID, ref.name, ref.t)
	signed := k.signedCopy(ref)
	if previous == nil || (k.room == 0 && signed == nil) {
		return nil
	}

	name := previous.Name(ref.ownerName())
	isLoaded := func(t record.Type) bool { return nameindex.SetIn(k.root, k.z.id, ref.name, t) != nil }
	data, ttl := recordsOf(previous)
	loaded, _ := recordsOf(nameindex.SetIn(k.root, k.z.id, ref.name, ref.t))
	data = slices.DeleteFunc(data, func(d []byte) bool {
		isGenerated := k.classifier.ClassOf(name, ref.t, ownerships.Of(ref.t, d)) == record.ClassGenerated
		return !isGenerated || record.HasRData(ref.t, loaded, d) || k.isRemoved(ref, d)
	})

	if len(data) == 0 || !record.SurvivesReplacement(ref.t, isLoaded) {
		return nil
	}

	if k.from.rrsets.write(target{z: k.z, owner: name, name: ref.name, t: ref.t, ttl: ttl, keepTTL: true}, data, nil, mergeRecords) != nil {
		return nil // the load excludes it, for example by a DNAME record
	}

	if signed == nil {
		k.room--
		return data
	}
	key := keyformat.AppendSet(nil, keyformat.RRset, k.z.id, ref.name, ref.t)
	written, _ := k.from.tree.Get(key)
	k.from.signatures.copySignatures(key, written, signed)
	return data
}

// takeOver gives the generated records of an RRset that the load contains to its writer.
func (k *generatedKeeper) takeOver(ref rrsetRef, ownerships record.Ownerships) error {
	if len(ownerships) == 0 {
		return nil
	}

	loaded, _ := recordsOf(nameindex.SetIn(k.root, k.z.id, ref.name, ref.t))
	if len(loaded) == 0 || k.from.ch.restoring { // an undo states the owners
		return nil
	}

	list := slices.Clone(ownerships)
	changed := false
	for i, c := range ownerships {
		if record.HasRData(ref.t, loaded, c.RData) && k.classifier.ClassOf(ref.ownerName(), ref.t, c) == record.ClassGenerated {
			list[i].Owner = k.from.ch.writer.ID
			changed = true
		}
	}

	if !changed {
		return nil
	}
	return k.from.attributes.writeOwnership(ref, ownerships, list)
}

// replaceAutomaticPTRs removes the automatic PTR records that conflict with the records that an
// op writes. Equal records stay; the op gives them to its writer.
func (ar *automaticRecords) replaceAutomaticPTRs(op *record.Op) {
	if ar.level < record.KeepGeneratedLevel || !op.WritesRecords() {
		return
	}
	if !op.Type.ReplacesAutomaticPTR() && op.Type != record.TypeDNAME {
		return
	}

	isByClient := ar.ch.writer.ID != record.OwnerReverse && !op.HasFlag(record.OpSigner|record.OpTransferred)
	if !isByClient || !ar.attributes.mayHaveOwnership(op) {
		return
	}

	ref, err := ar.ch.resolveSet(op)
	if err != nil {
		return // the op reports it
	}

	classifier := ar.classifier(ref.z)
	if !classifier.Reverse {
		return
	}

	sets := []rrsetRef{{ref.z, ref.name, record.TypePTR}}
	switch {
	case op.Type == record.TypeDNAME:
		sets = slices.DeleteFunc(ar.attributes.ownedPTRs(ref.z, ref.name), func(below rrsetRef) bool {
			return len(below.name) == len(ref.name)
		})
	case op.Type == record.TypeCNAME && ar.rrsets.findNeighbors(ref.z, ref.name, record.TypePTR).types > 0:
		return // the op has no effect next to other types, or replaces a CNAME
	}

	for _, ptrs := range sets {
		ar.removeAutomaticPTRs(ptrs, op, &classifier)
	}
}

// removeAutomaticPTRs removes the automatic records of a PTR RRset, except for those that op writes.
func (ar *automaticRecords) removeAutomaticPTRs(ref rrsetRef, op *record.Op, classifier *record.Classifier) {
	name := ref.ownerName()
	var replaced [][]byte
	for _, c := range ar.attributes.readOwnership(ref) {
		isWritten := op.Type == ref.t && slices.ContainsFunc(op.Data, func(d []byte) bool { return record.EqualFold(d, c.RData) })
		if !isWritten && classifier.ClassOf(name, ref.t, c) == record.ClassGenerated {
			replaced = append(replaced, c.RData)
		}
	}

	existing, _ := ar.rrsets.recordsIn(ref.z.id, ref)
	if slices.ContainsFunc(replaced, func(d []byte) bool { return record.HasRData(ref.t, existing, d) }) {
		ar.rrsets.removeFrom(target{z: ref.z, owner: name, name: ref.name, t: ref.t}, ref.t, replaced, nil)
	}
}
