package view

import (
	"bytes"
	"iter"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store/addresses"
	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/tree"
)

// AddressSource is a POOL or an ALIAS in a zone.
type AddressSource struct {
	Zone  record.Zone
	Owner record.Name
	Type  record.Type // record.TypePool or record.TypeAlias
	TTL   uint32      // seconds
	RData []byte      // valid while the view is open
	View  string      // the view whose clients get its addresses; empty: all clients
}

// AddressSources iterates over all POOL and ALIAS records, by zone, with the names in canonical
// order.
func (v *View) AddressSources() iter.Seq[AddressSource] { return v.sources([]byte{layout.Maker}) }

// AddressSourcesOf is AddressSources for one zone.
func (v *View) AddressSourcesOf(zone record.Zone) iter.Seq[AddressSource] {
	return v.sources(layout.AppendID(nil, layout.Maker, zone.ID))
}

// sources iterates over the POOL and ALIAS records whose keys have the prefix, including those in
// VIEW records.
func (v *View) sources(prefix []byte) iter.Seq[AddressSource] {
	return func(yield func(AddressSource) bool) {
		for zone, set := range v.localSets(prefix) {
			m := AddressSource{Zone: zone, Owner: set.Owner, Type: set.Type, TTL: set.TTL}
			if set.Type == record.TypeView {
				if !m.inViews(set.Data, yield) {
					return
				}
				continue
			}
			if m.RData = set.Data[0]; !yield(m) {
				return
			}
		}
	}
}

// localSets iterates over the current POOL, ALIAS and VIEW records whose keys have the prefix.
func (v *View) localSets(prefix []byte) iter.Seq2[record.Zone, record.RRset] {
	return func(yield func(record.Zone, record.RRset) bool) {
		var zone record.Zone
		id, served := uint32(0), false
		for key, val := range v.data.Prefix(prefix) {
			of, name, t, _ := layout.SplitSet(key)
			if of != id {
				id = of
				zone, served = v.FindZone(v.apexOf(of))
				served = served && zone.ID == of // otherwise it is a load or a retained version
			}
			if served && !yield(zone, scan.RRsetOf(name, t, val)) {
				return
			}
		}
	}
}

// AddressSourcesAt iterates over the sources of a name in a zone: one for all clients, and one for
// each view.
func (v *View) AddressSourcesAt(zone record.Zone, owner record.Name) iter.Seq[AddressSource] {
	return v.sources(append(append(layout.AppendID(nil, layout.Maker, zone.ID), owner.Key()...), 0))
}

// HasCurrentAddresses reports whether the name of a source has the addresses that follow from the
// current observations. Otherwise, record.Remake generates them.
func (v *View) HasCurrentAddresses(m *AddressSource) bool {
	key := m.Owner.Key()
	if m.View == "" && !v.nameExists(m, key) {
		return false
	}
	source := addresses.Source{Audience: record.Audience{View: m.View, Zone: m.Zone.Apex}, Type: m.Type, RData: m.RData, Level: v.level}
	generated, known := addresses.Generate(source, v.Observation)
	if !known {
		return true
	}
	if m.View != "" {
		empty := len(generated.Common) == 0 && v.level >= record.CorrectedLevel
		if v.ZoneSetting(m.Zone.Apex, record.ZoneDNSSEC) != nil { // views have no types that do not exist outside of them
			empty = empty && v.Get(m.Zone.ID, key, record.TypeNoAddress) != nil
			lacks := func(a netip.Addr) bool { return v.Get(m.Zone.ID, key, addresses.TypeOf(a)) == nil }
			generated.Common = slices.DeleteFunc(generated.Common, lacks)
			generated.Shares = slices.DeleteFunc(generated.Shares, func(s addresses.Share) bool { return lacks(s.Addr) })
		}
		return v.isCurrentInView(m, key, generated.Common, empty) && v.hasCurrentShares(m, key, &generated)
	}
	rest := generated.Common
	for _, t := range addresses.Types {
		if set := v.Get(m.Zone.ID, key, t); set != nil {
			var ok bool
			if rest, ok = cutAddresses(rest, set, m.TTL); !ok {
				return false
			}
		}
	}
	return len(rest) == 0 && v.hasCurrentShares(m, key, &generated)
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
func (v *View) nameExists(m *AddressSource, key []byte) bool {
	has := func(t record.Type) bool { return v.Get(m.Zone.ID, key, t) != nil }
	return v.level < record.CorrectedLevel || has(record.TypeNoAddress) != (has(record.TypeA) || has(record.TypeAAAA))
}

// OutdatedSources iterates over the sources whose names do not have current addresses. Each check
// takes some microseconds.
func (v *View) OutdatedSources() iter.Seq[AddressSource] {
	return func(yield func(AddressSource) bool) {
		for m := range v.AddressSources() {
			if !v.HasCurrentAddresses(&m) && !yield(m) {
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

// inViews yields the POOL and ALIAS records among VIEW records of a name.
func (m AddressSource) inViews(data [][]byte, yield func(AddressSource) bool) bool {
	for _, d := range data {
		v, ok := record.SplitInView(d)
		if !ok || !v.Type.IsAddressSource() {
			continue
		}
		m.View, m.Type, m.TTL, m.RData = v.View, v.Type, v.TTL, v.RData
		if !yield(m) {
			return false
		}
	}
	return true
}

// isCurrentInView is HasCurrentAddresses for the records of a view. empty reports whether the name
// must have a record of type NoAddress.
func (v *View) isCurrentInView(m *AddressSource, key []byte, list []netip.Addr, empty bool) bool {
	sets, _ := v.InView(m.Zone.ID, key, m.View, nil)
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
		if list, ok = cutAddresses(list, s.Set, m.TTL); !ok {
			return false
		}
	}
	return len(list) == 0 && !empty
}

// hasCurrentShares reports whether the shares of a pool follow from the current observations.
func (v *View) hasCurrentShares(m *AddressSource, key []byte, generated *addresses.Set) bool {
	if !generated.Weighted {
		return true // setting the pool has removed them
	}
	want := map[string][]byte{}
	addresses.ShareSets(generated.Shares, m.View, func(view string, t record.Type, data [][]byte) {
		want[string(record.AppendTypeKey(append(layout.AppendInView(nil, m.Zone.ID, key, ""), view...), t))] = data[0]
	})
	for k, val := range v.data.Prefix(layout.AppendShares(nil, m.Zone.ID, key, m.View)) {
		set := record.Set(val)
		if address, ok := want[string(k)]; !ok || set.TTL() != m.TTL || !bytes.Equal(set.First(), address) {
			return false
		}
		delete(want, string(k))
	}
	return len(want) == 0
}

// Observation returns the observation of a subject, if there is one.
func (v *View) Observation(s record.Subject) (o record.Observation, ok bool) {
	val, _ := v.data.Get(codec.AppendObservationKey(nil, s))
	o, err := record.DecodeObservation(val)
	return o, err == nil
}

// Observations iterates over all observations in the order of their subjects.
func (v *View) Observations() iter.Seq2[record.Subject, record.Observation] {
	return func(yield func(record.Subject, record.Observation) bool) {
		for key, val := range v.data.Prefix([]byte{layout.Observation}) {
			if o, err := record.DecodeObservation(val); err == nil && !yield(record.Subject(key[1:]), o) {
				return
			}
		}
	}
}

// SameAddressSources reports whether two views of one Store have the same POOL and ALIAS records. It
// returns false while one of them reads from the file. It does not detect created and deleted
// zones. The cost is at most that of all differences between the views, and usually negligible.
func (v *View) SameAddressSources(other *View) bool { return v.sameSpace(other, layout.Maker) }

// SameObservations is SameAddressSources for observations.
func (v *View) SameObservations(other *View) bool { return v.sameSpace(other, layout.Observation) }

// sameSpace reports whether a key space is the same in both views.
func (v *View) sameSpace(other *View, space byte) bool {
	if v.data.Root == nil || other.data.Root == nil {
		return false
	}
	same := true
	_ = tree.DiffFrom(other.data.Root, v.data.Root, []byte{space}, func(key, _, _ []byte, _, _ bool) error {
		same = key[0] != space
		return errStop // keys are sorted, so the first difference decides
	})
	return same
}
