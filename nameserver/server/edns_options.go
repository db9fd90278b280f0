package server

import (
	"encoding/binary"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// subnetScopeAt is the offset of SCOPE PREFIX-LENGTH in the data of the client subnet option (RFC 7871
// section 6).
const subnetScopeAt = 3

// appendSubnet appends the option of the reply: a copy of the query's with the scope of the answer.
func (s *scratch) appendSubnet(dst []byte) []byte {
	dst = append(dst, 0, message.OptionSubnet, 0, byte(len(s.subnet)))
	start := len(dst)
	dst = append(dst, s.subnet...)
	dst[start+subnetScopeAt] = s.scope
	return dst
}

// appendExpire adds the EXPIRE option: the value of the SOA, since every node is a primary (RFC
// 7314 section 3), or the remaining time if this is a secondary zone (section 4).
func (r *responder) appendExpire(s *scratch) {
	if len(s.answer.Answer) == 0 || s.answer.Answer[0].Set == nil || s.answer.Answer[0].Type != record.TypeSOA {
		return
	}
	it := s.answer.Answer[0].Set.Data()
	if !it.Next() {
		return
	}
	soa, ok := record.ParseSOA(it.RData())
	if !ok {
		return
	}

	if zone, labels := s.answer.QuestionZone(); labels >= 0 && r.options.SecondsUntilExpiry != nil {
		if left, secondary := r.options.SecondsUntilExpiry(zone); secondary {
			soa.Expire = left
		}
	}

	s.options = append(s.options, 0, message.OptionExpire, 0, 4)
	s.options = binary.BigEndian.AppendUint32(s.options, soa.Expire)
}

// versionSize is the length of the ZONEVERSION option's data: label count, type and serial (RFC
// 9660 section 2).
const versionSize = 1 + 1 + 4

// versionSerial is the version type SOA-SERIAL (RFC 9660 section 7.2).
const versionSerial = 0

// zoneVersion is the version of the zone from which a query was answered.
type zoneVersion struct {
	labels int // label count of the apex
	serial uint32
	key    [record.MaxKey]byte // temporary memory
}

// find reads the version from the view that produced the answer. It is that of the zone which
// contains the queried name, not of zones that aliases lead to (RFC 9660 section 3.2).
func (v *zoneVersion) find(view lookup.Reader, a *lookup.Answer, qname []byte) bool {
	zone, labels := a.QuestionZone()
	if labels < 0 {
		return false
	}

	total := 0
	for i := 0; qname[i] != 0; i += int(qname[i]) + 1 {
		total++
	}
	apex := qname
	for range total - labels {
		apex = apex[int(apex[0])+1:]
	}

	set := view.Get(zone, record.AppendWireKey(v.key[:0], apex), record.TypeSOA)
	if set == nil {
		return false
	}

	soa, ok := record.ParseSOA(set.First())
	v.labels = labels
	v.serial = soa.Serial
	return ok
}

// append appends the option to dst.
func (v *zoneVersion) append(dst []byte) []byte {
	dst = append(dst, 0, message.OptionVersion, 0, versionSize, byte(v.labels), versionSerial)
	return binary.BigEndian.AppendUint32(dst, v.serial)
}
