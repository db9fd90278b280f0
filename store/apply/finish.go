package apply

import (
	"math"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// finish checks the change as a whole. Then it gives every changed zone a new serial and a diff.
// After the checks, nothing can fail.
func (b *batchState) finish() error {
	ch := &b.ch
	for i := range ch.zones {
		if err := b.keepGenerated(&ch.zones[i]); err != nil {
			return err
		}
		if err := b.checkApex(&ch.zones[i]); err != nil {
			return err
		}
		if err := b.checkSecondary(&ch.zones[i]); err != nil {
			return err
		}
	}
	ch.collectTouched(b.tree)
	b.keepSignatures()
	for i := range ch.zones {
		z := &ch.zones[i]
		if err := b.checkAndAdaptViews(z, ch.touchedIn(z.id)); err != nil {
			return err
		}
		if err := b.checkExternalSigner(z); err != nil {
			return err
		}
		if err := b.checkValidated(z); err != nil {
			return err
		}
	}
	for i := 0; i < len(ch.zones) && !ch.guardsChecked; i++ {
		z := &ch.zones[i]
		if err := b.checkOwners(z, ch.touched); err != nil {
			return err
		}
		if err := b.checkGuard(z, ch.touched); err != nil {
			return err
		}
	}
	for i := range ch.zones {
		z := &ch.zones[i]
		switch {
		case z.deleted:
		case z.isLoad:
			b.tree.Put(codec.AppendLoadKey(b.key[:0], z.loadID), z.loadInfo.Append(b.val[:0]))
		case z.created:
			b.finishCreated(z)
			if a, digested := b.digestAlgorithm(z); digested || b.hasOutdatedDigest(z, z.serial) {
				b.writeDigest(z, z.serial, a)
			}
			b.continueJournal(z)
		default:
			if !b.finishZone(z) {
				b.appendAttributeDiff(z)
			}
			if z.trimJournal {
				b.trimJournal(z)
			}
		}
	}
	return nil
}

// checkApex refuses a zone without a name server (RFC 1034 section 4.2.1).
func (b *batchState) checkApex(z *zoneState) error {
	if !z.checkNS || z.deleted || z.isLoad {
		return nil
	}
	if names.SetIn(b.tree.Root, z.id, z.apexKey, record.TypeNS) == nil {
		return refuse(record.ReasonLastNS, z.apex)
	}
	return nil
}

// finishCreated aligns the serial of a new zone with its SOA, which later ops of the change may
// have replaced.
func (b *batchState) finishCreated(z *zoneState) {
	soa, _ := record.ParseSOA(names.SetIn(b.tree.Root, z.id, z.apexKey, record.TypeSOA).First())
	if soa.Serial == z.serial {
		return
	}
	if record.SerialLess(z.serial, soa.Serial) {
		z.serial = soa.Serial
	} else {
		b.writeSerial(z, z.serial)
	}
	b.writeZone(z)
}

// finishZone increments the serial of a zone if the change has modified it, and adds the diff to
// the journal. It reports whether it did so.
func (b *batchState) finishZone(z *zoneState) bool {
	ch := &b.ch
	writes := ch.touchedIn(z.id)
	if len(writes) == 0 && !z.digestChanged && !z.needsSerial {
		return false
	}
	algorithm, digested := b.digestAlgorithm(z)
	if !digested && b.becomesSigned(z, writes) {
		digested = true // the digest of the previous serial is removed
	}
	if digested {
		writes = b.includeDigest(z, writes, algorithm)
		if len(writes) == 0 && !z.needsSerial {
			return false
		}
	} else if len(writes) == 0 && !z.needsSerial {
		return false
	}
	soaKey := ch.save(layout.AppendSet(b.key[:0], layout.RRset, z.id, z.apexKey, record.TypeSOA))
	val, _ := b.tree.Get(soaKey)
	oldSOA := ch.save(val)
	for i := range writes {
		if string(writes[i].key) == string(soaKey) {
			oldSOA = writes[i].old
		}
	}
	now, _ := record.ParseSOA(record.Set(val).First())
	serial := b.nextSerial(z.apexKey, z.serial, now.Serial, b.externallySigned(z.apexKey, val))
	if !digested && b.hasOutdatedDigest(z, serial) {
		digested, writes = true, b.includeDigest(z, writes, 0)
	}
	if serial != now.Serial {
		b.writeSerial(z, serial)
	}
	if digested {
		b.writeDigest(z, serial, algorithm)
	}
	signed := z.signingEnded || b.clusterSigns(z.apexKey) || b.level >= record.Level5 && b.changedSignedZone(z.apexKey) != nil
	d := &b.diff
	d.Reset()
	d.From, d.To, d.Signed = z.serial, serial, signed
	b.stamp(d)
	if z.signedRoot != nil { // most RRsets have lost their signatures, so secondaries should transfer the whole zone
		d.Start, d.Like = true, z.serial
	}
	newSOA, _ := b.tree.Get(soaKey)
	d.AddRRset(soaKey, oldSOA, newSOA, true, true)
	b.fillDiff(d, z, writes, soaKey)
	b.addWrittenAttributes(d, z)
	z.serial, z.changed, ch.changed = serial, true, true
	b.writeZone(z)
	b.appendDiff(z, b.numberPart(d, z.id, b.counters.NextDiff))
	if d.Signed && b.signingScope != nil {
		touched := b.signingScope.zone(z.apexKey)
		for i := range writes {
			touched.count(b.signingScope, writes[i].key)
		}
	}
	return true
}

// fillDiff adds the modified RRsets of z to a diff, except for the key skip. It stops once the diff
// is too large for the journal.
func (b *batchState) fillDiff(d *journal.Writer, z *zoneState, writes []undo, skip []byte) {
	maxBytes := math.MaxInt
	if len(writes) > maxLinearSearch {
		// The same limit as in appendDiff, so that no partial diff is stored.
		maxBytes = int(b.extendIfUnconfirmed(b.journalBounds(z.apexKey)).Bytes)
	}
	for i := range writes {
		if len(d.Removed)+len(d.Added) > maxBytes {
			return
		}
		if u := &writes[i]; string(u.key) != string(skip) {
			val, has := b.tree.Get(u.key)
			d.AddRRset(u.key, u.old, val, u.had, has)
		}
	}
}
