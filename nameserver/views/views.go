// Package views gives different clients different answers.
//
// It determines the view of a client from its key or address, and combines the records of that view
// with those of the zone. Functions in the query path neither lock nor allocate.
//
// For views by prefix, the client subnet option must be ignored: anyone could claim to be in
// 10.0.0.0/8. It is only used to determine the client's country.
package views

import (
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/nameserver/internal/prefixes"
	"github.com/eider-dns/eider/nameserver/views/geoip"
	"github.com/eider-dns/eider/store/record"
)

// Table maps clients to views. It is immutable.
type Table struct {
	names      []string // names of the views; the first is empty, for no view
	byPrefix   *prefixes.Table[uint8]
	byLocation *prefixes.Table[uint8] // by country; nil: no view depends on it
	geoViews   []string               // the views in byLocation

	byKey map[record.Name][]keyEntry // longest prefix first
}

// keyEntry is the view that a key selects from some addresses.
type keyEntry struct {
	from netip.Prefix // zero: all addresses
	view string
}

// New returns the table for a list of views, or nil if no client can be in one. Without a GeoIP
// database, views by country or continent have no clients.
func New(list []record.ClientView, geoIP *geoip.Map) *Table {
	t := &Table{names: []string{""}, byKey: map[record.Name][]keyEntry{}}
	var entries []prefixes.Entry[uint8]
	for _, v := range list[:min(len(list), record.MaxViews)] {
		t.names = append(t.names, v.Name)
		for _, p := range v.Prefixes {
			entries = append(entries, prefixes.Entry[uint8]{Prefix: p, Value: uint8(len(t.names) - 1)})
		}
		for _, k := range v.ViewKeys() {
			t.byKey[k.Name] = append(t.byKey[k.Name], keyEntry{from: k.From, view: v.Name})
		}
		if v.HasLocations() && geoIP != nil {
			t.geoViews = append(t.geoViews, v.Name)
		}
	}

	if len(entries)+len(t.geoViews)+len(t.byKey) == 0 {
		return nil
	}

	for _, ofKey := range t.byKey {
		slices.SortStableFunc(ofKey, func(a, b keyEntry) int { return b.from.Bits() - a.from.Bits() })
	}

	t.byPrefix = prefixes.New(entries, 0)
	if len(t.geoViews) > 0 {
		viewIndex := map[geoip.Location]uint8{}
		for _, p := range geoIP.Locations() {
			name, _ := viewOfLocation(list, p)
			viewIndex[p] = uint8(max(0, slices.Index(t.names, name)))
		}

		var b prefixes.Builder[uint8]
		for first, p := range geoIP.Runs {
			b.From(first, viewIndex[p])
		}
		t.byLocation = b.Table()
	}
	return t
}

// viewOfLocation returns the view of a country, otherwise of its continent, and the reason.
func viewOfLocation(list []record.ClientView, l geoip.Location) (name, reason string) {
	for _, v := range list {
		if slices.Contains(v.Countries, l.Country) {
			return v.Name, record.CountryWord + l.Country
		}
	}
	for _, v := range list {
		if slices.Contains(v.Continents, l.Continent) {
			return v.Name, record.ContinentWord + l.Continent
		}
	}
	return "", ""
}

// Of returns the name of a client's view, or an empty string: the one with the longest matching
// prefix, otherwise the one of its country.
func (t *Table) Of(from netip.Addr) string {
	i := t.byPrefix.Of(from)
	if i == 0 && t.byLocation != nil {
		i = t.byLocation.Of(from)
	}
	return t.names[i]
}

// OfKey returns the view that a TSIG key selects for a query from an address. If ok is false, the
// view is that of an unsigned query. key is in lower case.
func (t *Table) OfKey(key record.Name, from netip.Addr) (name string, ok bool) {
	from = from.Unmap().WithZone("")
	for _, entry := range t.byKey[key] {
		if !entry.from.IsValid() || entry.from.Contains(from) {
			return entry.view, true
		}
	}
	return "", false
}

// GeoViews returns the names of the views that select clients by country or continent.
func (t *Table) GeoViews() []string { return t.geoViews }

// OfSubnet is Of for a resolver that sends the subnet of its client: if the view depends on the
// country, that of the client is used. length is the length of the surrounding prefix with the same
// result (RFC 7871 section 7.2.1). ok is false if the view depends on the resolver's address
// instead.
func (t *Table) OfSubnet(from, client netip.Addr) (name string, length int, ok bool) {
	if i := t.byPrefix.Of(from); i != 0 || t.byLocation == nil {
		return t.names[i], 0, false
	}
	i, length := t.byLocation.LookupWithScope(client)
	return t.names[i], length, true
}

// Explain returns the view of a client and the reason: a prefix, a country or a continent. It takes
// time proportional to the size of the GeoIP database.
func Explain(list []record.ClientView, geoIP *geoip.Map, from netip.Addr) (name, reason string) {
	from = from.Unmap()
	longest := -1
	for _, v := range list {
		for _, p := range v.Prefixes {
			if p.Contains(from) && p.Bits() > longest {
				longest = p.Bits()
				name = v.Name
				reason = p.String()
			}
		}
	}
	if name == "" && geoIP != nil {
		name, reason = viewOfLocation(list, geoIP.Of(from))
	}
	if name == "" {
		reason = "in no view"
	}
	return name, reason
}
