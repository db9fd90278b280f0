package apply

import (
	"bytes"
	"math"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// checkPreconditions evaluates the preconditions of a change (RFC 2136, section 3.2).
func (b *batchState) checkPreconditions(pre []record.Precondition) error {
	for i := range pre {
		if err := b.checkPrecondition(&pre[i]); err != nil {
			return err
		}
	}
	return nil
}

func (b *batchState) checkPrecondition(p *record.Precondition) error {
	if p.Kind == record.PreSettingIs {
		return b.checkSetting(p)
	}
	if !p.Owner.Valid() {
		return refuse(record.ReasonPreWithoutOwner)
	}
	b.name = p.Owner.AppendKey(b.name[:0])
	name := b.name
	switch p.Kind {
	case record.PreZoneExists, record.PreZoneAbsent, record.PreSerialIs:
		return b.checkZone(p, b.zoneAt(name))
	case record.PreNamesUnchanged:
		return b.checkNamesUnchanged(p, b.zoneAt(name))
	case record.PreZoneSettingIs:
		return b.checkZoneSettingIs(p, b.zoneAt(name))
	}
	z, err := b.zoneFor(p.Zone, p.Owner, name, p.Type)
	if err != nil {
		return err
	}
	switch p.Kind {
	case record.PreRRsetExists:
		if !b.hasRRset(z, name, p.Type) {
			return refuse(record.ReasonNoRRset, p.Owner, p.Type)
		}
	case record.PreRRsetAbsent:
		if b.hasRRset(z, name, p.Type) {
			return refuse(record.ReasonRRsetExists, p.Owner, p.Type)
		}
	case record.PreRRsetEquals, record.PreRRsetAndTTL:
		want, err := b.checkRData(p.Type, p.Data)
		if err != nil {
			return err
		}
		withTTL := p.Kind == record.PreRRsetAndTTL
		if withTTL && p.Type == record.TypeSOA && len(want) == 1 {
			soa, _ := record.ParseSOA(names.SetIn(b.tree.Root, z.id, z.apexKey, record.TypeSOA).First())
			want[0] = record.WithSerial(want[0], soa.Serial)
		}
		if data, ttl := b.readRRset(z, name, p.Type); !sameRData(p.Type, data, want) || withTTL && ttl != p.Serial {
			return refuse(record.ReasonOtherRData, p.Owner, p.Type)
		}
	case record.PreRRsetDigest:
		if len(p.Data) != 1 || !bytes.Equal(p.Data[0], b.rrsetDigest(rrsetRef{z, p.Owner.Key(), p.Type})) {
			return refuse(record.ReasonOtherRData, p.Owner, p.Type)
		}
	case record.PreNameExists:
		if !b.hasRecords(z, name) {
			return refuse(record.ReasonNoName, p.Owner)
		}
	case record.PreNameAbsent:
		if b.hasRecords(z, name) {
			return refuse(record.ReasonNameExists, p.Owner)
		}
	default:
		return refuse(record.ReasonUnknownPre, p.Kind)
	}
	return nil
}

func (b *batchState) checkZone(p *record.Precondition, z *zoneState) error {
	switch {
	case p.Kind == record.PreZoneAbsent:
		if z != nil {
			return refuse(record.ReasonPreZoneExists, p.Owner)
		}
	case z == nil:
		return refuse(record.ReasonNoSuchZone, p.Owner)
	case p.Kind == record.PreSerialIs && z.serial != p.Serial && (b.signing || !b.unchangedSince(z, p.Serial)):
		return refuse(record.ReasonOtherSerial, p.Owner, z.serial, p.Serial)
	}
	return nil
}

// rrsetDigest returns the record.RRsetDigest of an RRset.
func (b *batchState) rrsetDigest(s rrsetRef) []byte {
	set := storedIn(b.tree.Root, s.z.id, b.attributesID(s.z), s.name, s.t).decode()
	if s.t.Address() && b.isGenerated(s) {
		set.served = nil
	}
	return record.RRsetDigest(s.t, set.ttl, set.served, &set.Attributes)
}

// readRRset returns the sorted records of an RRset. For type RRSIG, it returns all signatures of
// the name.
func (b *batchState) readRRset(z *zoneState, name []byte, t record.Type) (data [][]byte, ttl uint32) {
	if t == record.TypeRRSIG {
		for _, key := range b.rrsetKeys(z, name) {
			val, _ := b.tree.Get(key)
			it := record.Set(val).Sigs()
			for it.Next() {
				data = append(data, it.RData())
			}
		}
		return record.SortRData(t, data), 0
	}
	set, had, _ := b.findRRset(z, name, t)
	if !had {
		return nil, 0
	}
	b.unpack(set)
	return b.setData, set.TTL()
}

// hasRecords reports whether a name has records (RFC 2136, section 2.4.4). Names below it do not
// matter.
func (b *batchState) hasRecords(z *zoneState, name []byte) bool {
	for _, space := range [...]byte{layout.RRset, layout.NSEC, layout.NSEC3} {
		b.key = append(append(layout.AppendID(b.key[:0], space, z.id), name...), 0)
		var c tree.Cursor
		if c.Seek(b.tree.Root, b.key) && c.HasPrefix(b.key) {
			return true
		}
		if space == layout.RRset && b.clusterSigns(z.apexKey) {
			return false // NSEC and NSEC3 records do not count, and those of removed names are removed at the end of the entry
		}
	}
	return false
}

// hasRRset reports whether an RRset exists. For type RRSIG, it reports whether the name has any
// signature.
func (b *batchState) hasRRset(z *zoneState, name []byte, t record.Type) bool {
	if t != record.TypeRRSIG {
		_, had, _ := b.findRRset(z, name, t)
		return had
	}
	for _, space := range [...]byte{layout.Orphan, layout.RRset, layout.NSEC, layout.NSEC3} {
		b.key = append(append(layout.AppendID(b.key[:0], space, z.id), name...), 0)
		var c tree.Cursor
		for ok := c.Seek(b.tree.Root, b.key); ok && c.HasPrefix(b.key); ok = c.Next() {
			if record.Set(c.Val()).SigCount() > 0 {
				return true
			}
		}
	}
	return false
}

// maxUnchangedDiffs is the maximum number of diffs that unchangedSince reads.
const maxUnchangedDiffs = 1000

// unchangedSince reports whether a zone that the cluster signs still has the data of an earlier
// serial, because all later changes only renewed signatures. A user who edits a zone on condition
// of its serial is not affected by these.
func (b *batchState) unchangedSince(z *zoneState, serial uint32) bool {
	if !b.clusterSigns(z.apexKey) || z.isNew() || z.isLoad() {
		return false
	}
	prefix := layout.AppendID(nil, layout.Journal, z.id)
	var c tree.Cursor
	c.Seek(b.tree.Root, layout.AppendJournal(nil, z.id, math.MaxUint64))
	for range maxUnchangedDiffs {
		if !c.Prev() || !c.HasPrefix(prefix) || c.KeyLen() == len(prefix) {
			return false
		}
		val := journal.Encoded(c.Val())
		if val.IsSigning() {
			continue
		}
		d, ok := val.Decode()
		d.DropSignatures()
		if !ok || d.Start || d.Deleted || !changesOnlySerial(&d) {
			return false
		}
		if val.From() == serial {
			return true
		}
	}
	return false
}

// changesOnlySerial reports whether a diff changes nothing but the serial.
func changesOnlySerial(d *journal.Diff) bool {
	if len(d.Removed) != 1 || len(d.Added) != 1 {
		return false
	}
	a, b := &d.Removed[0], &d.Added[0]
	return a.Type == record.TypeSOA && b.Type == record.TypeSOA && a.TTL == b.TTL && len(a.Data) == 1 && len(b.Data) == 1 &&
		string(record.WithSerial(a.Data[0], 0)) == string(record.WithSerial(b.Data[0], 0))
}

// checkSetting evaluates PreSettingIs.
func (b *batchState) checkSetting(p *record.Precondition) error {
	want, err := settingValue(p.Data)
	if err != nil {
		return err
	}
	b.key = codec.AppendSettingKey(b.key[:0], p.Type)
	if value, _ := b.tree.Get(b.key); !bytes.Equal(value, want) { // values are never empty
		return refuse(record.ReasonSettingChanged, uint16(p.Type))
	}
	return nil
}

// checkZoneSettingIs evaluates PreZoneSettingIs.
func (b *batchState) checkZoneSettingIs(p *record.Precondition, z *zoneState) error {
	want, err := settingValue(p.Data)
	if err != nil {
		return err
	}
	if z == nil {
		return refuse(record.ReasonNoSuchZone, p.Owner)
	}
	if !bytes.Equal(b.zoneSettingValue(z.apexKey, p.Type), want) { // values are never empty
		return refuse(record.ReasonZoneSettingChanged, uint16(p.Type), p.Owner)
	}
	return nil
}
