package secondary

import (
	"encoding/binary"
	"fmt"
	"iter"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// A secondary zone that the cluster signs has its own signatures, denials and serials
// (record.ZonePrimarySerial). Those of the primary are ignored, and the local ones are excluded
// when the zone is compared with the primary's version.

// checkSignatures refuses a signed zone if its signatures would have to be served, but cannot be.
func (h *zoneState) checkSignatures(content *draft.Content) error {
	switch {
	case !h.ownSerials || h.leavesSigning || h.isSigned && h.transferred || !hasDNSKEY(content):
		return nil
	case h.isSigned:
		return fmt.Errorf("the primary of %v sends a signed zone, so resolvers may expect its signatures: "+
			"run `%s` to serve it unchanged, or configure the primary to send it unsigned",
			h.zone.Apex, suggest.Command("eider zone set %v dnssec=off", h.zone.Apex))
	}
	return fmt.Errorf("the primary sends %v signed with serial %d, which is lower than the local serial %d; increase it on the primary",
		h.zone.Apex, content.Serial(), h.zone.Serial)
}

// primarySerial returns the primary's serial of the current content; nil if it is the zone's own
// serial.
func primarySerial(view View, apex record.Name) *uint32 {
	value := view.ZoneSetting(apex, record.ZonePrimarySerial)
	if len(value) != 4 {
		return nil
	}
	serial := binary.BigEndian.Uint32(value)
	return &serial
}

func encodeSerial(serial uint32) []byte { return binary.BigEndian.AppendUint32(nil, serial) }

// OwnSerials returns the op with which a new secondary zone continues its own serials.
func OwnSerials(apex record.Name) record.Op {
	return record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZonePrimarySerial, Data: [][]byte{encodeSerial(0)}}
}

// serialOps returns the op that stores the primary's serial, if the zone has its own serials.
func (h *zoneState) serialOps(serial uint32) []record.Op {
	op := record.Op{Kind: record.OpZoneSetting, Owner: h.zone.Apex, Type: record.ZonePrimarySerial}
	switch {
	case !h.ownSerials:
		return nil
	case !h.leavesSigning:
		op.Data = [][]byte{encodeSerial(serial)}
	}
	return []record.Op{op}
}

// isGenerated reports whether the signer creates an RRset.
func (h *zoneState) isGenerated(owner record.Name, t record.Type) bool {
	return record.MadeBySigning(t, owner.Equal(h.zone.Apex))
}

// primaryRecords returns the records that are taken from the primary.
func (h *zoneState) primaryRecords(list []rr) []rr {
	if !h.ownSerials || h.leavesSigning {
		return list
	}
	var out []rr
	for _, r := range list {
		if h.isGenerated(r.owner, r.t) {
			continue
		}
		if r.t == record.TypeSOA {
			r.data = record.WithSerial(r.data, h.zone.Serial)
		}
		out = append(out, r)
	}
	return out
}

// primaryRRsets returns the RRsets that are taken from the primary.
func (h *zoneState) primaryRRsets(sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	if !h.ownSerials || h.leavesSigning {
		return sets
	}
	return func(yield func(record.RRset) bool) {
		for set := range sets {
			set.Sigs = nil
			if len(set.Data) == 0 || h.isGenerated(set.Owner, set.Type) {
				continue
			}
			if set.Type == record.TypeSOA {
				set.Data = [][]byte{record.WithSerial(set.Data[0], h.zone.Serial)}
			}
			if !yield(set) {
				return
			}
		}
	}
}

// hasDNSKEY reports whether a zone has a DNSKEY RRset.
func hasDNSKEY(content *draft.Content) bool {
	for set := range content.RRsets() {
		switch {
		case !set.Owner.Equal(content.Apex()):
			return false
		case set.Type == record.TypeDNSKEY && len(set.Data) > 0:
			return true
		}
	}
	return false
}

// rejectZONEMD refuses an IXFR for a zone with a ZONEMD record. Its digest covers records that are
// not stored here, so it can only be verified with a whole transfer.
func rejectZONEMD(h *zoneState, steps []Step) error {
	for i := range steps {
		for j := range steps[i].Added {
			if r := &steps[i].Added[j]; r.t == record.TypeZONEMD && r.owner.Equal(h.zone.Apex) {
				return fmt.Errorf("%w: verifying the ZONEMD record requires the whole zone", ErrIncrement)
			}
		}
	}
	return nil
}
