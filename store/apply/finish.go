package apply

import (
	"github.com/eider-dns/eider/store/codec"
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
		case z.isGone():
		case z.isLoad():
			b.tree.Put(codec.AppendLoadKey(b.key[:0], z.loadID), z.loadInfo.Append(b.val[:0]))
		case z.isNew():
			b.finishCreated(z)
			if a, digested := b.digestAlgorithm(z); digested || b.hasOutdatedDigest(z, z.serial) {
				b.writeDigest(z, z.serial, a)
			}
			b.continueJournal(z)
		default:
			if !b.finishZone(z) {
				b.appendAttributeDiff(z)
			}
			if z.pending.has(trimJournal) {
				b.trimJournal(z)
			}
		}
	}
	return nil
}

// checkApex refuses a zone without a name server (RFC 1034 section 4.2.1).
func (b *batchState) checkApex(z *zoneState) error {
	if !z.pending.has(checkApexNS) || !z.isLive() {
		return nil
	}
	if names.SetIn(b.tree.Root, z.id, z.apexKey, record.TypeNS) == nil {
		return refuse(record.ReasonLastNS, z.apex)
	}
	return nil
}
