package console

import (
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Many simultaneous lines are proposed as a few changes with record.Change.Independent set, since most of
// the cost is per change. Each line still succeeds or fails independently.

const (
	// minBatchedLines is the minimum number of waiting lines. With fewer lines, each one gets its
	// own serial.
	minBatchedLines = 64
	// maxSignedLines is the maximum number of lines per change in zones that the cluster signs: a
	// name needs up to three signatures, and an entry with several changes may have 500.
	maxSignedLines = 128
	// maxBatchBytes is the maximum size of the ops in one change, so that two changes fit into an
	// entry.
	maxBatchBytes = record.MaxEntry/2 - 1024
)

// zoneKind determines how lines of a zone can be batched.
type zoneKind uint8

const (
	plainZone     zoneKind = iota
	signedZone             // by the cluster
	unbatchedZone          // one change per line, since the result may contain notes
)

// lineBatcher groups lines that can share a change.
type lineBatcher struct {
	view     store.Reader
	key      []byte              // reusable buffer for the store key of a name
	kinds    map[uint32]zoneKind // cache of zoneKindOf, by zone ID
	lastZone uint32              // ID of the zone of the previous line, which the next one usually shares
	lastKind zoneKind            // kind of lastZone
}

// newLineBatcher returns nil without a view.
func newLineBatcher(view store.Reader) *lineBatcher {
	if view == nil {
		return nil
	}
	return &lineBatcher{view: view, kinds: make(map[uint32]zoneKind)}
}

// nextBatch returns the number of changes at the beginning of list that can be combined, at least
// 1, and whether their zones are signed by the cluster. A nil batcher combines nothing.
func (b *lineBatcher) nextBatch(list []*pendingChange) (n int, signed bool) {
	if b == nil || len(list) < minBatchedLines {
		return 1, false
	}

	size := 0
	zones := make(map[uint32]bool)
	for _, change := range list {
		id, kind := b.classify(change)
		if n == 0 {
			signed = kind == signedZone
		}

		// Lines for signed and for unsigned zones are not mixed, since their limits differ.
		if kind == unbatchedZone || signed != (kind == signedZone) {
			break
		}
		if n == record.MaxIndependentOps || (signed && n == maxSignedLines) {
			break
		}

		size += estimatedSize(&change.ops[0])
		// Most lines have the zone of the previous one, which is in the map already.
		if id != b.lastZone || n == 0 {
			zones[id] = true
		}
		b.lastZone = id
		b.lastKind = kind
		if size > maxBatchBytes || len(zones) > record.MaxResultZones {
			break
		}
		n++
	}

	if n < minBatchedLines {
		return 1, false
	}
	return n, signed
}

// estimatedSize returns the approximate size of an encoded op in bytes.
func estimatedSize(op *record.Op) int {
	const fixedFields, lengthPrefix = 16, 2

	size := fixedFields + len(op.Name)
	for _, rdata := range op.Data {
		size += lengthPrefix + len(rdata)
	}
	return size
}

// classify returns the zone ID of a change and its kind, unbatchedZone if the change cannot be
// combined with others. The ID is 0 if no zone was found, or none was looked up.
func (b *lineBatcher) classify(change *pendingChange) (id uint32, kind zoneKind) {
	op := &change.ops[0]
	isSingleRecordOp := len(change.ops) == 1 && !change.setsTTL && op.Kind.ChangesRecords()
	if !isSingleRecordOp || needsOwnChange(op.Type) {
		return 0, unbatchedZone
	}

	b.key = op.Name.AppendKey(b.key[:0])
	zone, ok := b.view.Zone(b.key)
	switch {
	case !ok:
		return 0, plainZone // the state machine refuses it with a reason
	case op.Type == record.TypeDS && zone.KeyLen == len(b.key):
		return 0, unbatchedZone // belongs to the parent zone
	case zone.ID == b.lastZone:
		return zone.ID, b.lastKind
	}

	kind, known := b.kinds[zone.ID]
	if !known {
		kind = zoneKindOf(b.view, zone, b.key[:zone.KeyLen])
		b.kinds[zone.ID] = kind
	}
	return zone.ID, kind
}

// needsOwnChange reports whether records of a type need separate changes: they set the serial,
// control signing or require a feature level.
func needsOwnChange(t record.Type) bool {
	isForSigning := t.IsSignerOutput() || t.IsKey()
	return t == record.TypeSOA || isForSigning || t.Local()
}

// zoneKindOf returns the kind of a zone. apexKey is the store key of its apex.
func zoneKindOf(view store.Reader, zone record.ZoneRef, apexKey []byte) zoneKind {
	apex, err := record.NameFromKey(apexKey)
	if err != nil {
		return unbatchedZone
	}

	if view.ZoneSetting(apex, record.ZoneDNSSEC) != nil {
		return signedZone
	}
	for _, n := range [...]record.ZoneSetting{record.ZoneSecondary, record.ZoneCatalog, record.ZoneZONEMD} {
		if view.ZoneSetting(apex, n) != nil {
			return unbatchedZone
		}
	}
	for _, t := range [...]record.Type{record.TypeDNSKEY, record.TypeZONEMD} { // signed outside the cluster
		if view.Get(zone.ID, apexKey, t) != nil {
			return unbatchedZone
		}
	}
	return plainZone
}
