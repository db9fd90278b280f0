package hosts

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Records are records of one name. Those outside all views have an empty View.
type Records []record.InView

// RecordOf returns a record of a stored RRset. It unpacks those of the type VIEW.
func RecordOf(t record.Type, ttl uint32, data []byte) record.InView {
	if t != record.TypeView {
		return record.InView{Type: t, TTL: ttl, RData: data}
	}
	r, _ := record.SplitInView(data)
	return r
}

// With appends the records of a stored RRset.
func (rs Records) With(set record.RRset) Records {
	for _, data := range set.Data {
		rs = append(rs, RecordOf(set.Type, set.TTL, data))
	}
	return rs
}

// Find returns the record with the view, type and data of r. Its TTL may differ.
func (rs Records) Find(r record.InView) (found record.InView, ok bool) {
	for _, other := range rs {
		if other.View == r.View && other.Type == r.Type && record.EqualRData(r.Type, other.RData, r.RData) {
			return other, true
		}
	}
	return found, false
}

// Has reports whether Find finds r.
func (rs Records) Has(r record.InView) bool {
	_, ok := rs.Find(r)
	return ok
}

// Conflict returns a record of the hosts rs that prevents the addition of r at their name. Such a record would
// become a part of the host, take the place of its addresses, hide it, or cannot exist next to it.
func (rs Records) Conflict(r record.InView) (host record.InView, ok bool) {
	isInTheWay := isHostData(r) || r.Type == record.TypeCNAME || r.Type == record.TypeNS || r.Type.IsAddressSource()
	at := slices.IndexFunc(rs, func(other record.InView) bool { return other.View == r.View })
	if !isInTheWay || at < 0 || rs.Has(r) {
		return host, false
	}
	return rs[at], true
}
