package apply

import (
	"bytes"
	"maps"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store/apply/addresses"
	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// VIEW records contain the records that clients of a DNS view (split horizon) get at a name instead
// of the common ones. Users write them, and the journal, history and loads contain them. For
// queries, they are converted to RRsets (keyformat.InView) whenever they change.

// setViewRecords adds or replaces VIEW records.
func (rg *rrsetGenerator) setViewRecords(tg target) error {
	if err := rg.checkViewRecords(&tg); err != nil {
		return err
	}

	var existing [][]byte
	if !tg.replaceAll {
		existing = rg.viewRecords(&tg)
	}
	if tg.keepTTL {
		tg.data = withViewTTLs(tg.data, rg.rrsets.setBeforeChange(&tg))
	}

	next := record.MergeInViews(existing, tg.data, tg.replace, tg.keepTTL)
	setsTTLOfAbsentRecords := rg.level >= stableTTLLevel && !tg.replace && lacksAll(next, tg.data)
	if (len(next) == 0 && len(existing) == 0) || setsTTLOfAbsentRecords {
		rg.ch.absentTargets++
		return nil
	}

	if len(next) == 0 {
		return rg.removeAllViewRecords(&tg)
	}

	if err := checkViewConflicts(tg.owner, next); err != nil {
		return err
	}
	if err := checkSize(tg.owner, tg.t, next, nil, false); err != nil {
		return err
	}

	rg.sources = hasSources // VIEW records count as sources of generated records
	tg.lenient = true
	tg.replace = true
	tg.ttl = 0 // each record contains its own TTL
	tg.keepTTL = false
	if err := rg.rrsets.write(tg, next, nil, replaceRecords); err != nil {
		return err
	}

	rg.generateInViews(tg.z, tg.owner, tg.name)
	return nil
}

// withViewTTLs returns VIEW records with the TTLs that their views and types have in set, which may
// be nil.
func withViewTTLs(records [][]byte, set record.Set) [][]byte {
	if set == nil {
		return records
	}
	records = slices.Clone(records)
	for i, data := range records {
		v, _ := record.SplitInView(data)
		for it := set.Data(); it.Next(); {
			if earlier, _ := record.SplitInView(it.RData()); earlier.View == v.View && earlier.Type == v.Type {
				v.TTL = earlier.TTL
				records[i] = v.RDataOf()
				break
			}
		}
	}
	return records
}

// lacksAll reports whether a list of VIEW records has none with the view and type of a given one.
func lacksAll(list, given [][]byte) bool {
	type rrset struct {
		view string
		t    record.Type
	}
	has := map[rrset]bool{}
	for _, data := range list {
		v, _ := record.SplitInView(data)
		has[rrset{v.View, v.Type}] = true
	}
	return !slices.ContainsFunc(given, func(data []byte) bool {
		v, _ := record.SplitInView(data)
		return has[rrset{v.View, v.Type}]
	})
}

// viewRecords returns a copy of the VIEW records of a name.
func (rg *rrsetGenerator) viewRecords(tg *target) [][]byte {
	set, had, _ := rg.rrsets.find(tg.z, tg.name, record.TypeView)
	if !had {
		return nil
	}
	return cloneRData(set)
}

// removeViewRecords removes VIEW records regardless of their TTL (record.WithoutInViews).
func (rg *rrsetGenerator) removeViewRecords(tg target) error {
	existing := rg.viewRecords(&tg)
	next := record.WithoutInViews(existing, tg.data)
	if len(next) == len(existing) {
		rg.ch.absentTargets++
		return nil
	}

	rg.ch.removed += len(existing) - len(next)
	if len(next) == 0 {
		return rg.removeAllViewRecords(&tg)
	}

	tg.lenient = true
	tg.replace = true
	tg.ttl = 0
	if err := rg.rrsets.write(tg, next, nil, replaceRecords); err != nil {
		return err
	}

	rg.generateInViews(tg.z, tg.owner, tg.name)
	return nil
}

func (rg *rrsetGenerator) removeAllViewRecords(tg *target) error {
	if !rg.deleteViewRecords(*tg) {
		rg.ch.absentTargets++
	}
	return nil
}

// deleteViewRecords removes all VIEW records of a name and reports whether there were any.
func (rg *rrsetGenerator) deleteViewRecords(tg target) bool {
	if !rg.delete(keyformat.AppendSet(nil, keyformat.Source, tg.z.id, tg.name, record.TypeView)) {
		return false
	}
	rg.generateInViews(tg.z, tg.owner, tg.name)
	return true
}

// checkViewRecords refuses VIEW records in zones that cannot have them, and for unknown views.
func (rg *rrsetGenerator) checkViewRecords(tg *target) error {
	switch {
	case tg.update || tg.transferred:
		return refuse(record.ReasonLocalType, tg.t)
	case rg.level < record.ViewsLevel:
		return refuse(record.ReasonNeedsLevel, tg.t, record.ViewsLevel)
	case !tg.z.isLoad() && rg.isExternallySigned(tg.z):
		return refuse(record.ReasonViewsUnsigned, tg.z.apex)
	}

	checked := map[string]bool{}
	for _, d := range tg.data {
		v, _ := record.SplitInView(d)
		if checked[v.View] {
			continue
		}
		if !rg.hasView(v.View) {
			return refuse(record.ReasonNoView, v.View)
		}
		checked[v.View] = true
	}
	return nil
}

// hasView reports whether the cluster has a view of that name.
func (rg *rrsetGenerator) hasView(name string) bool {
	var c btree.Cursor
	quoted := []byte(`"` + name + `"`)
	from := codec.AppendSettingKey(nil, record.SettingView)
	end := codec.AppendSettingKey(nil, record.SettingView+record.MaxViews)

	for ok := c.Seek(rg.tree.Root, from); ok; ok = c.Next() {
		rg.key = c.AppendKey(rg.key[:0])
		if bytes.Compare(rg.key, end) >= 0 {
			return false
		}

		if !bytes.Contains(c.Val(), quoted) {
			continue
		}
		if v, ok := record.DecodeClientView(c.Val()); ok && v.Name == name {
			return true
		}
	}
	return false
}

// checkViewConflicts checks the VIEW records of a name against the rules for RRsets within each
// view (checkNeighbors).
func checkViewConflicts(owner record.Name, list [][]byte) error {
	type typeCounts struct {
		cname, source, address, other int
	}
	views := map[string]typeCounts{}
	for _, d := range list {
		v, _ := record.SplitInView(d)
		s := views[v.View]
		switch {
		case v.Type == record.TypeCNAME:
			s.cname++
		case v.Type.IsAddressSource():
			s.source++
		case v.Type.Address():
			s.address++
		case v.Type != record.Nothing:
			s.other++
		}
		views[v.View] = s

		switch {
		case s.cname > 1 || (s.cname > 0 && s.source+s.address+s.other > 0):
			return refuse(record.ReasonViewCNAME, owner, v.View)
		case s.source > 1 || (s.source > 0 && s.address > 0):
			return refuse(record.ReasonViewAddresses, owner, v.View)
		}
	}

	if len(views) > record.MaxNameViews {
		return refuse(record.ReasonNameViews, owner, len(views), record.MaxNameViews)
	}
	return nil
}

// generateInViews generates the RRsets of all views at a name from its VIEW records, and reports
// whether any has changed. Unchanged ones keep their signatures.
//
// In a signed zone, a name has the same types for all clients. A POOL or an ALIAS in a view
// therefore only generates addresses of types that exist outside of views. From level 6 on, this
// also applies to addresses written by users if the addresses outside of views are generated.
func (rg *rrsetGenerator) generateInViews(z *zoneState, owner record.Name, name []byte) (changed bool) {
	// generated collects the RRsets that the name should have, by their keys.
	prefix := keyformat.AppendInView(nil, z.id, name, "")
	generated := map[string]record.Set{}

	// sameTypes means that views may only serve the types that exist outside of views.
	sameTypes := !z.isLoad() && rg.clusterSigns(z.apexKey)

	put := func(v *record.InView, t record.Type, data [][]byte) {
		set := record.RRset{Name: owner.Lower(), Type: t, TTL: v.TTL, Data: data}
		generated[string(record.AppendTypeKey(append(bytes.Clone(prefix), v.View...), t))] = set.Append(nil)
	}

	set, _, _ := rg.rrsets.find(z, name, record.TypeView)
	if set != nil {
		for list := cloneRData(set); len(list) > 0; { // records of the same view and type are adjacent
			v, _ := record.SplitInView(list[0])
			var data [][]byte
			for len(list) > 0 {
				next, _ := record.SplitInView(list[0])
				if !next.Same(&v) {
					break
				}
				data = append(data, next.RData)
				list = list[1:]
			}

			switch {
			case v.Type.IsAddressSource():
				rg.generateForView(z, name, &v, func(v *record.InView, t record.Type, data [][]byte) {
					if !sameTypes || (len(data) > 0 && nameindex.SetIn(rg.tree.Root, z.id, name, t) != nil) {
						put(v, t, data)
					}
				})
			case v.Type == record.Nothing:
				put(&v, v.Type, nil)
			case sameTypes && rg.awaitsGeneratedAddress(z, name, v.Type): // treated like the addresses that a POOL generates
			case sameTypes && rg.level >= withheldViewsLevel && nameindex.SetIn(rg.tree.Root, z.id, name, v.Type) == nil:
				// See checkWithheld.
			default:
				put(&v, v.Type, data)
			}
		}
	}

	// The weighted addresses for clients outside of views have the same prefix. generateShares
	// maintains them.
	defaultShares := keyformat.AppendShares(nil, z.id, name, "")
	return rg.replaceViewRRsets(prefix, func(key []byte) bool { return !bytes.HasPrefix(key, defaultShares) }, generated)
}

// replaceViewRRsets replaces the RRsets whose keys have the prefix and that accepts selects. It
// reports whether any has changed. Unchanged ones keep their signatures.
func (rg *rrsetGenerator) replaceViewRRsets(prefix []byte, accepts func(key []byte) bool, generated map[string]record.Set) (changed bool) {
	var obsolete [][]byte
	var c btree.Cursor
	for ok := c.Seek(rg.tree.Root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
		if key := c.AppendKey(nil); generated[string(key)] == nil && accepts(key) {
			obsolete = append(obsolete, key)
		}
	}

	for _, key := range obsolete {
		changed = rg.delete(key) || changed
	}

	for _, key := range slices.Sorted(maps.Keys(generated)) {
		// The generated RRsets have no signatures, so the stored one is compared without its own.
		old, had := rg.tree.Get([]byte(key))
		if had && bytes.Equal(appendUnsigned(nil, old, record.Root, record.TypeView), generated[key]) {
			continue
		}
		changed = rg.put([]byte(key), generated[key]) || changed
	}
	return changed
}

// markViewsChanged gives the zone a new serial. The journal does not contain the changed RRsets, but
// each serial identifies one version of the zone, including its views.
func (rg *rrsetGenerator) markViewsChanged(z *zoneState, name []byte) {
	if z.isLoad() {
		return
	}
	z.pending |= raiseSerial

	// In the preview of an entry, the signatures of the views count towards its limit.
	if rg.signed.scope != nil && rg.clusterSigns(z.apexKey) {
		rg.signed.scope.zone(z.apexKey).count(rg.signed.scope, keyformat.AppendSet(nil, keyformat.Source, z.id, name, record.TypeView))
	}
}

// cloneRData returns a copy of the records of a set.
func cloneRData(set record.Set) (list [][]byte) {
	for it := set.Data(); it.Next(); {
		list = append(list, bytes.Clone(it.RData()))
	}
	return list
}

// generateForView generates the addresses of a POOL or an ALIAS in a view. If there are none of an
// address family, the view gets an empty RRset, which hides the common one.
func (rg *rrsetGenerator) generateForView(
	z *zoneState, name []byte, v *record.InView, put func(v *record.InView, t record.Type, data [][]byte),
) {
	m, known := addresses.Generate(rg.source(z, v.View, v.Type, v.RData), rg.observations.observed)
	switch {
	case known:
	case rg.level < record.AliasAudiencesLevel:
		return
	default: // the target of the ALIAS has not been resolved for this view yet
		m.Common = rg.keptInView(z, name, v)
	}

	addresses.ShareSets(m.Shares, v.View, func(view string, t record.Type, data [][]byte) {
		put(&record.InView{View: view, TTL: v.TTL}, t, data)
	})

	data := m.RData()
	put(v, record.TypeA, data[0])
	put(v, record.TypeAAAA, data[1])
	if len(m.Common) == 0 && rg.level >= noAddressLevel {
		put(v, record.TypeNoAddress, [][]byte{record.NoAddressData})
	}
}

// keyInView returns the key of an RRset that is specific to a view.
func keyInView(content uint32, name []byte, view string, t record.Type) []byte {
	return record.AppendTypeKey(bytes.TrimSuffix(keyformat.AppendInView(nil, content, name, view), []byte{0}), t)
}

// addressesInView returns the addresses at a name that are specific to a view.
func (rg *rrsetGenerator) addressesInView(z *zoneState, name []byte, view string) (list []netip.Addr) {
	for _, t := range addresses.Types {
		set, _ := rg.tree.Get(keyInView(z.id, name, view, t))
		if set == nil {
			continue
		}
		for it := record.Set(set).Data(); it.Next(); {
			a, _ := netip.AddrFromSlice(it.RData())
			list = append(list, a)
		}
	}
	return list
}

// hasSourceInView reports whether a name has a POOL or an ALIAS in any view.
func (rg *rrsetGenerator) hasSourceInView(z *zoneState, name []byte) bool {
	set, had, _ := rg.rrsets.find(z, name, record.TypeView)
	if !had {
		return false
	}
	for it := set.Data(); it.Next(); {
		if v, _ := record.SplitInView(it.RData()); v.Type.IsAddressSource() {
			return true
		}
	}
	return false
}

// awaitsGeneratedAddress reports whether a name has no address of a type outside of views, but its
// POOL or ALIAS may generate one.
func (rg *rrsetGenerator) awaitsGeneratedAddress(z *zoneState, name []byte, t record.Type) bool {
	if rg.level < checkedViewsLevel || !t.Address() {
		return false
	}
	return nameindex.SetIn(rg.tree.Root, z.id, name, t) == nil && rg.mayHaveAddress(z, name, t)
}

// mayHaveAddress reports whether a name has an address of a type outside of views, or its POOL or
// ALIAS may generate one.
func (rg *rrsetGenerator) mayHaveAddress(z *zoneState, name []byte, t record.Type) bool {
	if nameindex.SetIn(rg.tree.Root, z.id, name, t) != nil {
		return true
	}
	source, set := rg.rrsets.sourceAt(z, name)
	return source != 0 && addresses.MayGenerate(source, set.First(), t)
}
