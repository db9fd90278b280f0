package view

import (
	"bytes"
	"iter"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store/apply/addresses"
	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// AddressSource is a POOL or an ALIAS record, from which the cluster generates A and AAAA records.
type AddressSource struct {
	Zone  record.Zone
	Name  record.Name
	Type  record.Type // record.TypePool or record.TypeAlias
	TTL   uint32      // seconds
	RData []byte      // valid until View.Close
	View  string      // the DNS view (split horizon) whose clients get its addresses; empty: all clients
}

// AddressSources iterates over all POOL and ALIAS records, by zone, with the names in canonical
// order.
func (v *View) AddressSources() iter.Seq[AddressSource] { return v.sources([]byte{keyformat.Source}) }

// AddressSourcesOf is AddressSources for one zone.
func (v *View) AddressSourcesOf(zone record.Zone) iter.Seq[AddressSource] {
	return v.sources(keyformat.AppendID(nil, keyformat.Source, zone.ID))
}

// sources iterates over the POOL and ALIAS records whose keys have the prefix, including those in
// VIEW records.
func (v *View) sources(prefix []byte) iter.Seq[AddressSource] {
	return func(yield func(AddressSource) bool) {
		for zone, set := range v.localSets(prefix) {
			src := AddressSource{Zone: zone, Name: set.Name, Type: set.Type, TTL: set.TTL}
			if set.Type == record.TypeView {
				if !src.yieldViewSources(set.Data, yield) {
					return
				}
				continue
			}
			src.RData = set.Data[0]
			if !yield(src) {
				return
			}
		}
	}
}

// localSets iterates over the current POOL, ALIAS and VIEW records whose keys have the prefix.
// These types are local: they are never sent to clients or secondaries.
func (v *View) localSets(prefix []byte) iter.Seq2[record.Zone, record.RRset] {
	return func(yield func(record.Zone, record.RRset) bool) {
		var zone record.Zone
		id := uint32(0)
		served := false
		for key, val := range v.data.Prefix(prefix) {
			setZone, name, t, _ := keyformat.SplitSet(key)
			if setZone != id {
				id = setZone
				zone, served = v.FindZone(v.apexOf(setZone))
				served = served && zone.ID == setZone // otherwise it is a load or a retained version
			}
			if served && !yield(zone, scan.RRsetOf(name, t, val)) {
				return
			}
		}
	}
}

// AddressSourcesAt iterates over the sources of a name in a zone: one for all clients, and one for
// each DNS view.
func (v *View) AddressSourcesAt(zone record.Zone, owner record.Name) iter.Seq[AddressSource] {
	return v.sources(append(append(keyformat.AppendID(nil, keyformat.Source, zone.ID), owner.Key()...), 0))
}

// HasCurrentAddresses reports whether the name of a source has the addresses that follow from the
// current observations. Otherwise, record.Remake generates them.
func (v *View) HasCurrentAddresses(src *AddressSource) bool {
	key := src.Name.Key()
	if src.View == "" && !v.nameExists(src, key) {
		return false
	}

	source := addresses.Source{
		Audience: record.Audience{View: src.View, Zone: src.Zone.Apex},
		Type:     src.Type,
		RData:    src.RData,
		Level:    v.level,
	}
	generated, known := addresses.Generate(source, v.Observation)
	if !known {
		return true
	}

	if src.View != "" {
		empty := len(generated.Common) == 0 && v.level >= record.CorrectedLevel
		if v.ZoneSetting(src.Zone.Apex, record.ZoneDNSSEC) != nil { // views have no types that do not exist outside of them
			empty = empty && v.Get(src.Zone.ID, key, record.TypeNoAddress) != nil
			lacks := func(a netip.Addr) bool { return v.Get(src.Zone.ID, key, addresses.TypeOf(a)) == nil }
			generated.Common = slices.DeleteFunc(generated.Common, lacks)
			generated.Shares = slices.DeleteFunc(generated.Shares, func(s addresses.Share) bool { return lacks(s.Addr) })
		}
		return v.isCurrentInView(src, key, generated.Common, empty) && v.hasCurrentShares(src, key, &generated)
	}

	rest := generated.Common
	for _, t := range addresses.Types {
		if set := v.Get(src.Zone.ID, key, t); set != nil {
			var ok bool
			if rest, ok = cutAddresses(rest, set, src.TTL); !ok {
				return false
			}
		}
	}
	return len(rest) == 0 && v.hasCurrentShares(src, key, &generated)
}

// cutAddresses removes the addresses of an RRset from the start of a list. It returns false if the
// list does not start with them, or if the RRset has another TTL.
func cutAddresses(list []netip.Addr, set record.Set, ttl uint32) (rest []netip.Addr, ok bool) {
	for it := set.Data(); it.Next(); list = list[1:] {
		if len(list) == 0 || !bytes.Equal(list[0].AsSlice(), it.RData()) {
			return nil, false
		}
	}
	return list, set.TTL() == ttl
}

// nameExists reports whether the name of a POOL or an ALIAS outside of views exists: it has either
// an address or a record of type NoAddress.
func (v *View) nameExists(src *AddressSource, key []byte) bool {
	has := func(t record.Type) bool { return v.Get(src.Zone.ID, key, t) != nil }
	return v.level < record.CorrectedLevel || has(record.TypeNoAddress) != (has(record.TypeA) || has(record.TypeAAAA))
}

// OutdatedSources iterates over the sources whose names do not have current addresses. Each check
// takes some microseconds.
func (v *View) OutdatedSources() iter.Seq[AddressSource] {
	return func(yield func(AddressSource) bool) {
		for src := range v.AddressSources() {
			if !v.HasCurrentAddresses(&src) && !yield(src) {
				return
			}
		}
	}
}

// ServedAddresses returns the addresses of a pool that are served according to the observations.
// With weights, each client gets one of them.
func (v *View) ServedAddresses(p *record.Pool) []netip.Addr {
	list := addresses.OfPool(v.level, p, v.Observation)
	slices.SortFunc(list, netip.Addr.Compare)
	return list
}

// yieldViewSources yields the POOL and ALIAS records among VIEW records of a name.
func (src AddressSource) yieldViewSources(data [][]byte, yield func(AddressSource) bool) bool {
	for _, d := range data {
		v, ok := record.SplitInView(d)
		if !ok || !v.Type.IsAddressSource() {
			continue
		}
		src.View = v.View
		src.Type = v.Type
		src.TTL = v.TTL
		src.RData = v.RData
		if !yield(src) {
			return false
		}
	}
	return true
}

// isCurrentInView is HasCurrentAddresses for the records of a view. empty reports whether the name
// must have a record of type NoAddress.
func (v *View) isCurrentInView(src *AddressSource, key []byte, list []netip.Addr, empty bool) bool {
	sets, _ := v.InView(src.Zone.ID, key, src.View, nil)
	for _, s := range sets {
		if s.Type == record.TypeNoAddress {
			if !empty {
				return false
			}
			empty = false // found
		}
		if !s.Type.Address() {
			continue
		}
		var ok bool
		if list, ok = cutAddresses(list, s.Set, src.TTL); !ok {
			return false
		}
	}
	return len(list) == 0 && !empty
}

// hasCurrentShares reports whether the per-address RRsets of a weighted pool follow from the
// current observations.
func (v *View) hasCurrentShares(src *AddressSource, key []byte, generated *addresses.Set) bool {
	if !generated.Weighted {
		return true // setting the pool has removed them
	}
	want := map[string][]byte{}
	addresses.ShareSets(generated.Shares, src.View, func(view string, t record.Type, data [][]byte) {
		want[string(record.AppendTypeKey(append(keyformat.AppendInView(nil, src.Zone.ID, key, ""), view...), t))] = data[0]
	})
	for k, val := range v.data.Prefix(keyformat.AppendShares(nil, src.Zone.ID, key, src.View)) {
		set := record.Set(val)
		if address, ok := want[string(k)]; !ok || set.TTL() != src.TTL || !bytes.Equal(set.First(), address) {
			return false
		}
		delete(want, string(k))
	}
	return len(want) == 0
}

// Observation returns the stored result of a health check or of resolving an ALIAS target, if there
// is one.
func (v *View) Observation(s record.Subject) (o record.Observation, ok bool) {
	val, _ := v.data.Get(codec.AppendObservationKey(nil, s))
	o, err := record.DecodeObservation(val)
	return o, err == nil
}

// Observations iterates over all observations in the order of their subjects.
func (v *View) Observations() iter.Seq2[record.Subject, record.Observation] {
	return func(yield func(record.Subject, record.Observation) bool) {
		for key, val := range v.data.Prefix([]byte{keyformat.Observation}) {
			if o, err := record.DecodeObservation(val); err == nil && !yield(record.Subject(key[1:]), o) {
				return
			}
		}
	}
}

// HasAddressSource reports whether a name has a POOL or an ALIAS outside of views.
func (v *View) HasAddressSource(zone record.Zone, name record.Name) bool {
	if !v.data.HasSets(keyformat.Source, zone.ID) { // most zones
		return false
	}

	for source := range v.AddressSourcesAt(zone, name) {
		if source.View == "" {
			return true
		}
	}
	return false
}

// SameAddressSources reports whether two snapshots of one Store have the same POOL and ALIAS
// records. It returns false while one of them reads from the file. The cost is at most that of all
// differences between the snapshots, and usually negligible.
func (v *View) SameAddressSources(other *View) bool {
	if !v.sameSpace(other, keyformat.Source) {
		return false
	}
	// A load, a deletion or a rollback changes which content is served, and not the keys of its records.
	same := true
	_ = btree.DiffFrom(other.data.Root, v.data.Root, []byte{keyformat.Zone}, func(key, before, after []byte, _, _ bool) error {
		if key[0] != keyformat.Zone {
			return errStop
		}
		was, _ := codec.DecodeZone(before)
		is, _ := codec.DecodeZone(after)
		if was.ID != is.ID && (other.hasLocalSets(was.ID) || v.hasLocalSets(is.ID)) {
			same = false
			return errStop
		}
		return nil
	})
	return same
}

// hasLocalSets reports whether the content with an ID has any POOL, ALIAS or VIEW record.
func (v *View) hasLocalSets(id uint32) bool {
	for range v.data.Prefix(keyformat.AppendID(nil, keyformat.Source, id)) {
		return true
	}
	return false
}

// SameObservations is SameAddressSources for observations.
func (v *View) SameObservations(other *View) bool { return v.sameSpace(other, keyformat.Observation) }

// sameSpace reports whether a key space is the same in both snapshots.
func (v *View) sameSpace(other *View, space byte) bool {
	if v.data.Root == nil || other.data.Root == nil {
		return false
	}
	same := true
	_ = btree.DiffFrom(other.data.Root, v.data.Root, []byte{space}, func(key, _, _ []byte, _, _ bool) error {
		same = key[0] != space
		return errStop // keys are sorted, so the first difference decides
	})
	return same
}
