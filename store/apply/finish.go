package apply

import "github.com/eider-dns/eider/store/codec"

// finish checks the change as a whole. Then it gives every changed zone a new serial and a diff.
// After the checks, nothing can fail.
func (b *batchState) finish() error {
	ch := &b.ch
	// The order of the checks decides which reason a result has, so it is the same in all releases.
	// keepGenerated writes RRsets, and must precede collectTouched.
	for i := range ch.zones {
		if err := b.automatic.keepGenerated(&ch.zones[i]); err != nil {
			return err
		}
		if err := b.zoneRules.checkApex(&ch.zones[i]); err != nil {
			return err
		}
		if err := b.zoneRules.checkSecondary(&ch.zones[i]); err != nil {
			return err
		}
	}
	// From here on, only the net effect counts: an RRset that ops have removed and added again as
	// it was needs no permission of its owner, breaks no guard and causes no serial.
	ch.collectTouched()
	b.signatures.keepSignatures()
	for i := range ch.zones {
		z := &ch.zones[i]
		if err := b.views.checkAndAdapt(z, ch.touchedIn(z.id)); err != nil {
			return err
		}
		if err := b.zoneRules.checkExternalSigner(z); err != nil {
			return err
		}
		if err := b.zoneRules.checkValidated(z); err != nil {
			return err
		}
	}
	for i := 0; i < len(ch.zones) && !ch.guardsChecked; i++ {
		z := &ch.zones[i]
		if err := b.owners.checkOwners(z, ch.touched); err != nil {
			return err
		}
		// Guards read the leases, which are final only after checkOwners.
		if err := b.guards.check(z, ch.touched); err != nil {
			return err
		}
	}
	// Most of the remaining writes bypass the undo log.
	for i := range ch.zones {
		z := &ch.zones[i]
		switch {
		case z.isGone():
		case z.isLoad():
			b.tree.Put(codec.AppendLoadKey(b.key[:0], z.loadID), z.loadInfo.Append(b.val[:0]))
		case z.isNew():
			b.diffs.finishNewContent(z)
		default:
			if !b.diffs.finishZone(z) {
				b.diffs.finishAttributes(z)
			}
			if z.pending.has(trimJournal) {
				b.journals.trim(z)
			}
		}
	}
	ch.warnIfIrreversible()
	return nil
}
