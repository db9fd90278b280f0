package apply

import (
	"bytes"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// maxCompared is the maximum number of RRsets that a load compares to generate a diff. Each takes
// about 0.2 microseconds, during which other changes wait. If there are more, the previous content
// is retained instead. Only tests change it: all nodes need the same value.
var maxCompared = 10_000

// continueJournal continues the journal of a zone in the content that this change has created. It
// adds a diff from the previous content, or a new start if there is no such diff (Journal).
func (b *batchState) continueJournal(z *zoneState) {
	if b.level < record.Level4 {
		b.appendStart(z)
		return
	}
	if z.previous.id != 0 {
		b.moveJournal(z.previous.id, z.id)
	}
	signed := b.clusterSigns(z.apexKey)
	if signed && z.previous.wasCurrent && !z.signing.started {
		b.reuseSignatures(z)
	}
	comparable := z.previous.id != 0 && record.SerialLess(z.previous.serial, z.serial) && b.compareContents(z)
	var previous journal.AttributeSource
	if b.level >= record.Level7 && z.previous.id != 0 {
		previous = b.previousAttributes(z)
		comparable = comparable && b.compareAttributes(previous, z)
	}
	if !comparable {
		b.diff = journal.Writer{Removed: b.diff.Removed[:0], Added: b.diff.Added[:0], Start: true, Like: z.restoredSerial}
		if z.restoredSerial != 0 {
			b.diffSinceRollback(z)
		}
	}
	d := &b.diff
	d.From, d.To, d.Signed = z.previous.serial, z.serial, signed
	b.appendDiff(z, b.numberPart(b.stamp(d), z.id, b.counters.NextDiff))
	switch {
	case !z.previous.wasCurrent:
	case comparable, z.writes.has(primaryRecords): // the journal or the primary has the previous content
		b.dropContent(z.previous.id)
	default:
		k := codec.Retained{ID: z.previous.id, Serial: z.previous.serial, Signed: b.hasClusterSignatures(z.apexKey), Apex: z.apex}
		if b.level >= record.Level7 {
			k.Settings = b.copyAttributes(previous)
		}
		b.retain(z.apexKey, k)
	}
}

// compareAttributes adds the difference between some attributes and those of z to b.diff. It
// returns false if the diff then exceeds the journal.
func (b *batchState) compareAttributes(previous journal.AttributeSource, z *zoneState) bool {
	current := journal.AttributeSource{Root: b.tree.Freeze(), ID: b.attributesID(z)}
	return previous.ID|current.ID == 0 || b.diff.CompareAttributes(previous, current, int(b.journalBounds(z.apexKey).Bytes), b.ch.restoring)
}

// diffSinceRollback adds the effects of this change on restored content to b.diff. If they exceed
// the journal, the content counts as new.
func (b *batchState) diffSinceRollback(z *zoneState) {
	d := &b.diff
	if b.level >= record.Level7 && !b.compareAttributes(retainedAttributes(b.stateBefore(), z, z.id), z) {
		d.Attributes, d.Like = nil, 0
		return
	}
	writes := b.ch.touchedIn(z.id)
	if len(writes) == 0 {
		return
	}
	soaKey := b.ch.save(layout.AppendSet(b.key[:0], layout.RRset, z.id, z.apexKey, record.TypeSOA))
	soa, _ := b.tree.Get(soaKey)
	before := bytes.Clone(soa)
	for i := range writes {
		if bytes.Equal(writes[i].key, soaKey) {
			before = bytes.Clone(writes[i].old)
		}
	}
	record.Set(before).SetSerial(z.restoredSerial)
	d.AddRRset(soaKey, before, soa, true, true)
	maxBytes := int(b.journalBounds(z.apexKey).Bytes)
	for i := range writes {
		if u := &writes[i]; !bytes.Equal(u.key, soaKey) {
			val, has := b.tree.Get(u.key)
			d.AddRRset(u.key, u.old, val, u.had, has)
		}
		if d.Size() > maxBytes {
			d.Removed, d.Added, d.Attributes, d.Like = d.Removed[:0], d.Added[:0], nil, 0
			return
		}
	}
}

// compareContents sets b.diff to the difference between the previous content and that of z. It
// returns false if the difference exceeds the journal or maxCompared.
func (b *batchState) compareContents(z *zoneState) bool {
	b.diff = journal.Writer{Removed: b.diff.Removed[:0], Added: b.diff.Added[:0]}
	c := journal.Comparison{
		Root:       b.tree.Root,
		PreviousID: z.previous.id,
		CurrentID:  z.id,
		MaxBytes:   int(b.journalBounds(z.apexKey).Bytes),
		MaxRRsets:  maxCompared,
		Diff:       &b.diff,
	}
	return c.Run(z.apexKey)
}
