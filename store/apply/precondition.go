package apply

import (
	"bytes"
	"math"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// preconditionRules evaluates preconditions. It runs before the first op and writes nothing.
type preconditionRules struct {
	*transaction
	ch         *changeState
	attributes *attributeStore
	rrsets     *rrsetStore
}

// check evaluates the preconditions of a change (RFC 2136, section 3.2).
func (pr *preconditionRules) check(pre []record.Precondition) error {
	for i := range pre {
		if err := pr.checkPrecondition(&pre[i]); err != nil {
			return err
		}
	}
	return nil
}

func (pr *preconditionRules) checkPrecondition(p *record.Precondition) error {
	if p.Kind == record.PreSettingIs {
		return pr.checkSetting(p)
	}

	if !p.Name.Valid() {
		return refuse(record.ReasonPreWithoutOwner)
	}

	pr.name = p.Name.AppendKey(pr.name[:0])
	name := pr.name
	switch p.Kind {
	case record.PreZoneExists, record.PreZoneAbsent, record.PreSerialIs:
		return pr.checkZone(p, pr.ch.zoneAt(name))
	case record.PreNamesUnchanged:
		return pr.checkNamesUnchanged(p, pr.ch.zoneAt(name))
	case record.PreZoneSettingIs:
		return pr.checkZoneSettingIs(p, pr.ch.zoneAt(name))
	}

	z, err := pr.ch.zoneFor(p.Zone, p.Name, name, p.Type)
	if err != nil {
		return err
	}

	switch p.Kind {
	case record.PreRRsetExists:
		if !pr.hasRRset(z, name, p.Type) {
			return refuse(record.ReasonNoRRset, p.Name, p.Type)
		}
	case record.PreRRsetAbsent:
		if pr.hasRRset(z, name, p.Type) {
			return refuse(record.ReasonRRsetExists, p.Name, p.Type)
		}
	case record.PreRRsetEquals, record.PreRRsetAndTTL:
		return pr.checkRRsetEquals(p, z, name)
	case record.PreRRsetDigest:
		if len(p.Data) != 1 || !bytes.Equal(p.Data[0], pr.rrsetDigest(rrsetRef{z, p.Name.Key(), p.Type})) {
			return refuse(record.ReasonOtherRData, p.Name, p.Type)
		}
	case record.PreNameExists:
		if !pr.hasRecords(z, name) {
			return refuse(record.ReasonNoName, p.Name)
		}
	case record.PreNameAbsent:
		if pr.hasRecords(z, name) {
			return refuse(record.ReasonNameExists, p.Name)
		}
	default:
		return refuse(record.ReasonUnknownPre, p.Kind)
	}
	return nil
}

// checkRRsetEquals evaluates PreRRsetEquals and PreRRsetAndTTL. The latter has its TTL in the field
// Serial, and ignores the serial of an SOA record.
func (pr *preconditionRules) checkRRsetEquals(p *record.Precondition, z *zoneState, name []byte) error {
	want, err := pr.rrsets.checkRData(p.Type, p.Data)
	if err != nil {
		return err
	}

	withTTL := p.Kind == record.PreRRsetAndTTL
	if withTTL && p.Type == record.TypeSOA && len(want) == 1 {
		soa, _ := record.ParseSOA(nameindex.SetIn(pr.tree.Root, z.id, z.apexKey, record.TypeSOA).First())
		want[0] = record.WithSerial(want[0], soa.Serial)
	}

	data, ttl := pr.readRRset(z, name, p.Type)
	if !sameRData(p.Type, data, want) || (withTTL && ttl != p.Serial) {
		return refuse(record.ReasonOtherRData, p.Name, p.Type)
	}
	return nil
}

// checkZone evaluates PreZoneExists, PreZoneAbsent and PreSerialIs. z is nil if there is no such zone.
func (pr *preconditionRules) checkZone(p *record.Precondition, z *zoneState) error {
	switch {
	case p.Kind == record.PreZoneAbsent:
		if z != nil {
			return refuse(record.ReasonPreZoneExists, p.Name)
		}
	case z == nil:
		return refuse(record.ReasonNoSuchZone, p.Name)
	case p.Kind == record.PreSerialIs && z.serial != p.Serial:
		// Signatures are made for one serial, so a signing change needs exactly that.
		if pr.ch.signing || !pr.unchangedSince(z, p.Serial) {
			return refuse(record.ReasonOtherSerial, p.Name, z.serial, p.Serial)
		}
	}
	return nil
}

// rrsetDigest returns the record.RRsetDigest of an RRset.
func (pr *preconditionRules) rrsetDigest(ref rrsetRef) []byte {
	set := storedIn(pr.tree.Root, ref.z.id, pr.attributes.idOf(ref.z), ref.name, ref.t).decode()
	if ref.t.Address() && pr.rrsets.isGenerated(ref) {
		set.served = nil
	}
	return record.RRsetDigest(ref.t, set.ttl, set.served, &set.Attributes)
}

// readRRset returns the sorted records of an RRset. For type RRSIG, it returns all signatures of
// the name.
func (pr *preconditionRules) readRRset(z *zoneState, name []byte, t record.Type) (data [][]byte, ttl uint32) {
	if t == record.TypeRRSIG {
		for _, key := range pr.rrsets.keysAt(z, name) {
			val, _ := pr.tree.Get(key)
			it := record.Set(val).Sigs()
			for it.Next() {
				data = append(data, it.RData())
			}
		}
		return record.SortRData(t, data), 0
	}

	set, had, _ := pr.rrsets.find(z, name, t)
	if !had {
		return nil, 0
	}

	pr.rrsets.unpack(set)
	return pr.rrsets.setData, set.TTL()
}

// hasRecords reports whether a name has records (RFC 2136, section 2.4.4). Names below it do not
// matter.
func (pr *preconditionRules) hasRecords(z *zoneState, name []byte) bool {
	for _, space := range [...]byte{keyformat.RRset, keyformat.NSEC, keyformat.NSEC3} {
		pr.key = append(append(keyformat.AppendID(pr.key[:0], space, z.id), name...), 0)
		var c btree.Cursor
		if c.Seek(pr.tree.Root, pr.key) && c.HasPrefix(pr.key) {
			return true
		}
		if space == keyformat.RRset && pr.clusterSigns(z.apexKey) {
			return false // NSEC and NSEC3 records do not count, and those of removed names are removed at the end of the entry
		}
	}
	return false
}

// hasRRset reports whether an RRset exists. For type RRSIG, it reports whether the name has any
// signature.
func (pr *preconditionRules) hasRRset(z *zoneState, name []byte, t record.Type) bool {
	if t != record.TypeRRSIG {
		_, had, _ := pr.rrsets.find(z, name, t)
		return had
	}

	for _, space := range [...]byte{keyformat.Orphan, keyformat.RRset, keyformat.NSEC, keyformat.NSEC3} {
		pr.key = append(append(keyformat.AppendID(pr.key[:0], space, z.id), name...), 0)
		var c btree.Cursor
		for ok := c.Seek(pr.tree.Root, pr.key); ok && c.HasPrefix(pr.key); ok = c.Next() {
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
func (pr *preconditionRules) unchangedSince(z *zoneState, serial uint32) bool {
	if !pr.clusterSigns(z.apexKey) || z.isNew() || z.isLoad() {
		return false
	}

	prefix := keyformat.AppendID(nil, keyformat.Journal, z.id)
	var c btree.Cursor
	c.Seek(pr.tree.Root, keyformat.AppendJournal(nil, z.id, math.MaxUint64))
	for range maxUnchangedDiffs {
		if !c.Prev() || !c.HasPrefix(prefix) || c.KeyLen() == len(prefix) { // the prefix alone is the key of the head
			return false
		}

		val := journal.Encoded(c.Val())
		if val.IsSigning() {
			continue
		}

		d, ok := val.Decode()
		d.DropSignatures()
		endsContent := d.Start || d.Deleted
		if !ok || endsContent || !changesOnlySerial(&d) {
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

	old := &d.Removed[0]
	current := &d.Added[0]
	isSOA := func(set *record.RRset) bool { return set.Type == record.TypeSOA && len(set.Data) == 1 }
	if !isSOA(old) || !isSOA(current) || old.TTL != current.TTL {
		return false
	}
	return bytes.Equal(record.WithSerial(old.Data[0], 0), record.WithSerial(current.Data[0], 0))
}

// checkSetting evaluates PreSettingIs.
func (pr *preconditionRules) checkSetting(p *record.Precondition) error {
	want, err := settingValue(p.Data, record.MaxSetting)
	if err != nil {
		return err
	}

	pr.key = codec.AppendSettingKey(pr.key[:0], p.Type)
	if value, _ := pr.tree.Get(pr.key); !bytes.Equal(value, want) { // values are never empty
		return refuse(record.ReasonSettingChanged, uint16(p.Type))
	}
	return nil
}

// checkZoneSettingIs evaluates PreZoneSettingIs.
func (pr *preconditionRules) checkZoneSettingIs(p *record.Precondition, z *zoneState) error {
	want, err := settingValue(p.Data, pr.maxZoneSetting(p.Type))
	if err != nil {
		return err
	}

	if z == nil {
		return refuse(record.ReasonNoSuchZone, p.Name)
	}
	if !bytes.Equal(pr.zoneSettingValue(z.apexKey, p.Type), want) { // values are never empty
		return refuse(record.ReasonZoneSettingChanged, uint16(p.Type), p.Name)
	}
	return nil
}
