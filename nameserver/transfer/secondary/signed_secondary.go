package secondary

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// A secondary zone that the cluster signs has its own signatures, denials and serials
// (record.ZonePrimarySerial). Those of the primary are ignored, and the local ones are excluded
// when the zone is compared with the primary's version.

// checkSignatures refuses a signed zone if its signatures would have to be served, but cannot be.
// Those of the cluster can replace them if it publishes the same keys, as after an import.
func (rf *Refresher) checkSignatures(zs *zoneState, content *draft.Content) error {
	if !zs.ownSerials || zs.leavesSigning {
		return nil
	}
	if zs.isSigned && zs.transferred {
		return nil
	}

	apex := zs.zone.Apex
	theirs := dnskeys(apex, content.RRsets())
	if len(theirs) > 0 && !zs.isSigned {
		return fmt.Errorf("the primary sends %v signed with serial %d, which is lower than the local serial %d; increase it on the primary",
			apex, content.Serial(), zs.zone.Serial)
	}

	view := rf.options.View()
	defer view.Close()
	ours := dnskeys(apex, view.RRsets(zs.zone.ID, ""))
	if slices.ContainsFunc(theirs, func(key []byte) bool { return !record.HasRData(record.TypeDNSKEY, ours, key) }) {
		// Ending the signing is no remedy: it asks the parent zone to delete the DS record.
		return fmt.Errorf("the primary signs %v with keys that the cluster does not publish, and resolvers may expect them: "+
			"configure the primary to send the zone unsigned; or, if no resolver uses the cluster for it, run `%s`, "+
			"and import it again or create it as a secondary zone",
			apex, suggest.Command("eider zone delete %v --force", apex))
	}
	return nil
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

// unknownSerial is the primary's serial of a zone that accepts any version in its first transfer.
const unknownSerial = 0

// OwnSerials returns the op with which a new secondary zone continues its own serials.
func OwnSerials(apex record.Name) record.Op {
	return record.SetZoneSettingOp(apex, record.ZonePrimarySerial, encodeSerial(unknownSerial))
}

// serialOps returns the op that stores the primary's serial, if the zone has its own serials.
func (zs *zoneState) serialOps(serial uint32) []record.Op {
	switch {
	case !zs.ownSerials:
		return nil
	case zs.leavesSigning:
		return []record.Op{record.DeleteZoneSettingOp(zs.zone.Apex, record.ZonePrimarySerial)}
	}
	return []record.Op{record.SetZoneSettingOp(zs.zone.Apex, record.ZonePrimarySerial, encodeSerial(serial))}
}

// isGenerated reports whether a signer creates an RRset.
func (zs *zoneState) isGenerated(owner record.Name, t record.Type) bool {
	atApex := owner.Equal(zs.zone.Apex)
	return record.MadeBySigning(t, atApex) || (atApex && t == record.TypeBINDSigning)
}

// primaryRecords returns the records that are taken from the primary.
func (zs *zoneState) primaryRecords(list []rr) []rr {
	if !zs.ownSerials || zs.leavesSigning {
		return list
	}
	var out []rr
	for _, r := range list {
		if !zs.isGenerated(r.owner, r.t) {
			out = append(out, r)
		}
	}
	return out
}

// primarySOA returns the SOA record that is taken from a step.
func (zs *zoneState) primarySOA(s *Step) rr {
	soa := s.SOA
	if zs.ownSerials && !zs.leavesSigning {
		soa.data = zs.localSOA(soa.data, slices.ContainsFunc(s.Added, func(r rr) bool { return r.t == record.TypeRRSIG }))
	}
	return soa
}

// primaryRRsets returns the RRsets that are taken from the primary.
func (zs *zoneState) primaryRRsets(sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	if !zs.ownSerials || zs.leavesSigning {
		return sets
	}
	return func(yield func(record.RRset) bool) {
		for set := range sets {
			if len(set.Data) == 0 || zs.isGenerated(set.Name, set.Type) {
				continue
			}
			if set.Type == record.TypeSOA {
				set.Data = [][]byte{zs.localSOA(set.Data[0], len(set.Sigs) > 0)}
			}
			set.Sigs = nil
			if !yield(set) {
				return
			}
		}
	}
}

// localSOA returns SOA rdata with the local serial, which the state machine then increases. A
// later serial stays in the first transfer, and if the primary signs the zone, too: that server may have
// secondaries which move to the cluster.
func (zs *zoneState) localSOA(data []byte, isSigned bool) []byte {
	soa, _ := record.ParseSOA(data)
	followsPrimary := !zs.transferred || (isSigned && zs.isSigned)
	if followsPrimary && record.SerialLess(zs.zone.Serial, soa.Serial) {
		return data
	}
	return record.WithSerial(data, zs.zone.Serial)
}

// dnskeys returns the DNSKEY records of a zone, whose RRsets start with those of the apex.
func dnskeys(apex record.Name, sets iter.Seq[record.RRset]) [][]byte {
	for set := range sets {
		switch {
		case !set.Name.Equal(apex):
			return nil
		case set.Type == record.TypeDNSKEY:
			return set.Data
		}
	}
	return nil
}

// rejectZONEMD refuses an IXFR for a zone with a ZONEMD record. Its digest covers records that are
// not stored here, so it can only be verified with a whole transfer.
func rejectZONEMD(zs *zoneState, steps []Step) error {
	for i := range steps {
		for j := range steps[i].Added {
			if r := &steps[i].Added[j]; r.t == record.TypeZONEMD && r.owner.Equal(zs.zone.Apex) {
				return fmt.Errorf("%w: verifying the ZONEMD record requires the whole zone", ErrIncrement)
			}
		}
	}
	return nil
}
