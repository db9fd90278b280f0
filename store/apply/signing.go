package apply

import (
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// signingChange applies a change that signs the results of previous changes in the same entry.
func (b *batchState) signingChange(c *record.Change) record.Result {
	if len(c.Pre) == 0 || c.Pre[0].Kind != record.PreSerialIs || !c.Pre[0].Owner.Valid() {
		return b.result(refuse(record.ReasonSigningNoSerial))
	}
	b.name = c.Pre[0].Owner.AppendKey(b.name[:0])
	m := b.changedSignedZone(b.name)
	if m == nil {
		return b.result(refuse(record.ReasonSigningNotMoved, c.Pre[0].Owner))
	}
	b.signing = true
	defer func() { b.signing = false }()
	err := checkSigning(c)
	if err == nil {
		err = b.checkPreconditions(c.Pre)
	}
	for i := 0; i < len(c.Ops) && err == nil; i++ {
		err = b.applyOp(&c.Ops[i])
	}
	if err == nil {
		err = b.finishSigning(m)
	}
	if err != nil {
		b.rollback()
		if m.refused == nil {
			m.refused = err
		}
		return b.result(err)
	}
	m.signed = m.refused == nil
	return b.changeResult()
}

// checkSigning refuses ops that are not allowed in signing changes.
func checkSigning(c *record.Change) error {
	for i := range c.Ops {
		op := &c.Ops[i]
		allowed := op.Kind == record.OpSign ||
			op.Flags&record.OpSigner != 0 && (op.Kind.ChangesRecords() && op.Kind != record.OpRemoveName || op.Kind == record.OpZoneSetting)
		if !allowed {
			return refuse(record.ReasonSigningOp, op.Kind)
		}
	}
	return nil
}

// sign applies OpSign.
func (b *batchState) sign(op *record.Op) error {
	if !b.signing {
		return refuse(record.ReasonNotSigning, op.Kind)
	}
	b.name = op.Owner.AppendKey(b.name[:0])
	if op.Type == record.TypeView {
		z, err := b.zoneFor(op.Zone, op.Owner, b.name, op.Type)
		if err != nil {
			return err
		}
		return b.signViewRRset(z, op)
	}
	sigs, err := b.checkRData(record.TypeRRSIG, op.Data)
	if err != nil {
		return err
	}
	z, err := b.zoneFor(op.Zone, op.Owner, b.name, op.Type)
	if err != nil {
		return err
	}
	return b.setSignatures(z, op.Owner, op.Type, sigs)
}

// setSignatures replaces all signatures of an RRset with sigs, which were checked. b.name is the
// key of the owner.
func (b *batchState) setSignatures(z *zoneState, owner record.Name, t record.Type, sigs [][]byte) error {
	if len(sigs) > 0 && !allCover(sigs, t) {
		return refuse(record.ReasonOtherSignatures, owner, t)
	}
	set, had, _ := b.findRRset(z, b.name, t)
	if !had {
		return refuse(record.ReasonSignNoRRset, owner, t)
	}
	b.unpack(set)
	signed := record.RRset{Owner: set.Owner(owner.Lower()), Type: t, TTL: set.TTL(), Data: b.setData, Sigs: sigs}
	if err := checkSize(owner, t, signed.Data, signed.Sigs, true); err != nil {
		return err
	}
	b.val = signed.Append(b.val[:0]) // before the tree changes, which backs set
	b.put(layout.AppendSet(b.key[:0], layout.Of(t), z.id, b.name, t), b.val)
	return nil
}

// finishSigning finishes a signing change. Its writes belong to the serial of the previous changes.
func (b *batchState) finishSigning(m *signedZoneChange) error {
	ch := &b.ch
	for i := range ch.zones {
		if z := &ch.zones[i]; string(z.apexKey) != m.apexKey || z.isLoad {
			return refuse(record.ReasonSigningOtherZone, z.apex)
		}
	}
	z := &ch.zones[0] // the zone of the precondition
	ch.collectTouched(b.tree)
	writes := ch.touchedIn(z.id)
	if len(writes) == 0 {
		return nil
	}
	d := &b.diff
	*d = journal.Writer{From: z.serial, To: z.serial, Signed: true, Removed: d.Removed[:0], Added: d.Added[:0]}
	b.stamp(d)
	b.fillDiff(d, z, writes, nil)
	b.appendDiff(z, d)
	ch.changed = true
	return nil
}
