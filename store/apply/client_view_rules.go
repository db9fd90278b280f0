package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/apply/addresses"
	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// The records that the clients of a DNS view (split horizon) see are transferred to secondaries as
// a zone. They therefore must not have a CNAME at the apex or names below a DNAME, as outside of
// views (checkNeighbors).

// viewRules checks the records of views against the rest of their zone after the last op.
type viewRules struct {
	*transaction
	ch         *changeState
	rrsets     *rrsetStore
	generator  *rrsetGenerator
	attributes *attributeStore
}

// checkAndAdapt refuses invalid records in views of a zone, and adapts the others to the
// records outside of views. writes lists the writes to its RRsets to check.
func (vr *viewRules) checkAndAdapt(z *zoneState, writes []undoEntry) error {
	if err := vr.checkViews(z, writes); err != nil {
		return err
	}
	return vr.adaptViews(z, writes)
}

// checkViews refuses a change that makes the content of a view invalid.
func (vr *viewRules) checkViews(z *zoneState, writes []undoEntry) error {
	isByCluster := vr.ch.signing || vr.ch.maintenance
	if vr.level < checkedViewsLevel || isByCluster {
		return nil
	}
	if !z.isLive() || !scan.HasSets(vr.tree.Root, keyformat.Source, z.id) {
		return nil
	}

	if z.isNew() {
		if z.restoredSerial != 0 { // the content was checked before
			return nil
		}
		if z.lenient && vr.level >= storedStatesLevel { // earlier levels and the end of a lease can leave such content
			return nil
		}
		return vr.checkViewsBelow(z, z.apexKey)
	}

	for _, u := range writes {
		_, name, t, _ := keyformat.SplitSet(u.key)
		if _, has := vr.tree.Get(u.key); !has && t != record.TypeView {
			continue
		}

		if t == record.TypeDNAME {
			if err := vr.checkViewsBelow(z, name); err != nil {
				return err
			}
		}

		for at := name; len(at) >= len(z.apexKey); at = record.ParentKey(at) { // a view may have a DNAME there
			if err := vr.checkViewsAt(z, at); err != nil {
				return err
			}
			if len(at) == 0 {
				break
			}
		}
	}
	return nil
}

// checkViewsBelow calls checkViewsAt for a name and all names below it.
func (vr *viewRules) checkViewsBelow(z *zoneState, name []byte) error {
	var list [][]byte
	prefix := append(keyformat.AppendID(nil, keyformat.Source, z.id), name...)
	var c btree.Cursor
	for ok := c.Seek(vr.tree.Root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
		if _, at, t, _ := keyformat.SplitSet(c.AppendKey(nil)); t == record.TypeView {
			list = append(list, at)
		}
	}
	for _, at := range list {
		if err := vr.checkViewsAt(z, at); err != nil {
			return err
		}
	}
	return nil
}

// checkViewsAt checks the records that views have at a name against the names above and below it.
func (vr *viewRules) checkViewsAt(z *zoneState, name []byte) error {
	set, had, _ := vr.rrsets.find(z, name, record.TypeView)
	if !had {
		return nil
	}

	owner, _ := record.NameFromKey(name)
	for _, d := range cloneRData(set) {
		v, _ := record.SplitInView(d)
		switch {
		case v.Type == record.Nothing:
			continue
		case v.Type == record.TypeCNAME && z.isApex(name):
			return refuse(record.ReasonViewApexCNAME, owner, v.View)
		case v.Type == record.TypeDNAME && vr.anyBelowInView(z, name, v.View):
			return refuse(record.ReasonViewBelowNewDNAME, owner, v.View)
		}

		for at := name; len(at) > len(z.apexKey); {
			at = record.ParentKey(at)
			if vr.typeInView(z, at, v.View, record.TypeDNAME) {
				above, _ := record.NameFromKey(at)
				return refuse(record.ReasonViewBelowDNAME, owner, above, v.View)
			}
		}
	}
	return nil
}

// setsInView returns the RRsets at a name that are specific to a view.
func (vr *viewRules) setsInView(z *zoneState, name []byte, view string) (sets []record.TypeSet) {
	prefix := keyformat.AppendInView(nil, z.id, name, view)
	var c btree.Cursor
	for ok := c.Seek(vr.tree.Root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
		_, _, _, t, _ := keyformat.SplitInView(c.AppendKey(nil))
		sets = append(sets, record.TypeSet{Type: t, Set: c.Val()})
	}
	return sets
}

// typeInView reports whether clients of a view get records of a type at a name.
func (vr *viewRules) typeInView(z *zoneState, name []byte, view string, t record.Type) bool {
	sets := vr.setsInView(z, name, view)
	for _, s := range sets {
		if s.Type == t {
			return s.Set.Count() > 0
		}
	}
	return nameindex.SetIn(vr.tree.Root, z.id, name, t) != nil && !record.HiddenInView(sets, t)
}

// anyBelowInView reports whether clients of a view get records at any name below the given one.
func (vr *viewRules) anyBelowInView(z *zoneState, name []byte, view string) bool {
	var c btree.Cursor
	prefix := append(keyformat.AppendID(nil, keyformat.InView, z.id), name...)
	for ok := c.Seek(vr.tree.Root, append(bytes.Clone(prefix), 1)); ok && c.HasPrefix(prefix); ok = c.Next() {
		if _, _, of, t, _ := keyformat.SplitInView(c.AppendKey(nil)); of == view && t != record.Nothing && record.Set(c.Val()).Count() > 0 {
			return true
		}
	}

	common := append(keyformat.AppendID(nil, keyformat.RRset, z.id), name...)
	for ok := c.Seek(vr.tree.Root, append(bytes.Clone(common), 1)); ok && c.HasPrefix(common); ok = c.Next() {
		if _, at, t, _ := keyformat.SplitSet(c.AppendKey(nil)); !record.HiddenInView(vr.setsInView(z, at, view), t) {
			return true
		}
	}
	return false
}

// adaptViews adapts the records of views in a signed zone to the records outside of views. A name
// must have the same types for all clients, since they share one NSEC or NSEC3 chain.
func (vr *viewRules) adaptViews(z *zoneState, writes []undoEntry) error {
	if !z.isLive() || vr.ch.signing {
		return nil
	}

	signingEnded := z.signing.ended && vr.level >= withheldViewsLevel // withheld records are served again
	if !signingEnded && !vr.clusterSigns(z.apexKey) {
		return nil
	}

	space := byte(keyformat.Source) // includes VIEW records that currently generate nothing
	if vr.level < checkedViewsLevel {
		space = keyformat.InView
	}
	if !scan.HasSets(vr.tree.Root, space, z.id) {
		return nil
	}

	if z.isNew() || z.signing.started || signingEnded {
		return vr.adaptAllNames(z)
	}
	return vr.adaptWrittenNames(z, writes)
}

// viewChecks selects the checks of adaptName.
type viewChecks struct {
	sources  bool // checkViewSourceServed
	withheld bool // checkWithheld; without it, any record of a view may be withheld
}

// adaptAllNames calls adaptName for all names of a zone with VIEW records.
func (vr *viewRules) adaptAllNames(z *zoneState) error {
	isChecked := vr.clusterSigns(z.apexKey) && !vr.restoresSignedZone(z)
	checks := viewChecks{sources: isChecked && z.signing.started, withheld: isChecked}

	var nameKeys [][]byte
	for key := range scan.SetsIn(vr.tree.Freeze(), keyformat.Source, z.id) {
		if _, name, t, _ := keyformat.SplitSet(key); t == record.TypeView {
			nameKeys = append(nameKeys, bytes.Clone(name))
		}
	}

	for _, name := range nameKeys {
		if err := vr.adaptName(z, name, checks); err != nil {
			return err
		}
	}
	return nil
}

// adaptWrittenNames calls adaptName once for each run of writes with the same name.
func (vr *viewRules) adaptWrittenNames(z *zoneState, writes []undoEntry) error {
	isChecked := !vr.ch.maintenance
	for len(writes) > 0 {
		_, name, _, _ := keyformat.SplitSet(writes[0].key)
		affectsAddresses := false
		for len(writes) > 0 {
			_, nextName, t, _ := keyformat.SplitSet(writes[0].key)
			if !bytes.Equal(nextName, name) {
				break
			}
			affectsAddresses = affectsAddresses || t.Local() || t.Address()
			writes = writes[1:]
		}

		if err := vr.adaptName(z, name, viewChecks{sources: isChecked && affectsAddresses, withheld: isChecked}); err != nil {
			return err
		}
	}
	return nil
}

// adaptName is like adaptViews for a single name.
func (vr *viewRules) adaptName(z *zoneState, name []byte, checks viewChecks) error {
	set, had, _ := vr.rrsets.find(z, name, record.TypeView)
	if !had {
		return nil
	}

	owner, _ := record.NameFromKey(name)
	if checks.sources && vr.level >= checkedViewsLevel {
		if err := vr.checkViewSourceServed(z, owner, name, cloneRData(set)); err != nil {
			return err
		}
	}
	if checks.withheld && vr.level >= withheldViewsLevel {
		if err := vr.checkWithheld(z, owner, name, cloneRData(set)); err != nil {
			return err
		}
	}

	vr.generator.generateInViews(z, owner, name)
	if !vr.clusterSigns(z.apexKey) {
		return nil
	}

	// Each RRset that views still serve at the name needs one of the same type outside of views.
	prefix := keyformat.AppendInView(nil, z.id, name, "")
	var c btree.Cursor
	for ok := c.Seek(vr.tree.Root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
		_, _, view, t, _ := keyformat.SplitInView(c.AppendKey(nil))
		switch {
		case t != record.Nothing && nameindex.SetIn(vr.tree.Root, z.id, name, t) != nil:
		case t == record.Nothing:
			return refuse(record.ReasonSignedViewNone, z.apex, view, owner)
		default:
			return refuse(record.ReasonSignedViewType, z.apex, owner, t, view)
		}
	}
	return nil
}

// checkViewSourceServed refuses a POOL or an ALIAS in a view if its addresses would never be
// served, because the name has no address of the same type outside of views.
func (vr *viewRules) checkViewSourceServed(z *zoneState, owner record.Name, name []byte, views [][]byte) error {
	for _, d := range views {
		v, _ := record.SplitInView(d)
		if !v.Type.IsAddressSource() {
			continue
		}

		mayBeServed := func(t record.Type) bool {
			return addresses.MayGenerate(v.Type, v.RData, t) && vr.generator.mayHaveAddress(z, name, t)
		}
		if !slices.ContainsFunc(addresses.Types[:], mayBeServed) {
			return refuse(record.ReasonSignedViewAddress, z.apex, v.Type, owner, v.View)
		}
	}
	return nil
}

// In a signed zone, a view has only the types that the name has outside of views. Leases must end
// nevertheless. From level 9 on, the records of views are then withheld: they stay in the zone, and
// are served again when their type returns.

// checkWithheld refuses a change that withholds new records of a view, or that withholds existing
// ones by removing permanent records.
func (vr *viewRules) checkWithheld(z *zoneState, owner record.Name, name []byte, views [][]byte) error {
	for _, d := range views {
		v, _ := record.SplitInView(d)
		switch {
		case v.Type == record.Nothing, v.Type.IsAddressSource(): // adaptName and checkViewSourceServed check these
		case nameindex.SetIn(vr.tree.Root, z.id, name, v.Type) != nil, vr.generator.awaitsGeneratedAddress(z, name, v.Type):
			// It is served, or will be once the address is generated.
		case z.signing.started || !vr.dependedOnLeases(z, name, v.Type, d):
			return refuse(record.ReasonSignedViewType, z.apex, owner, v.Type, v.View)
		}
	}
	return nil
}

// dependedOnLeases reports whether, before the change, the view of a VIEW record had the type t at
// a name that had no permanent record of that type outside of views.
func (vr *viewRules) dependedOnLeases(z *zoneState, name []byte, t record.Type, viewRecord []byte) bool {
	id := z.id
	if z.isNew() {
		id = z.previous.id
	}

	views, _ := recordsOf(vr.valueBefore(keyformat.AppendSet(nil, keyformat.Source, id, name, record.TypeView)))
	common, _ := recordsOf(vr.valueBefore(keyformat.AppendSet(nil, keyformat.Of(t), id, name, t)))
	ownerships, _ := record.DecodeOwnerships(vr.valueBefore(keyformat.AppendSet(nil, keyformat.Ownership, vr.attributes.idOf(z), name, t)))

	isPermanent := func(rdata []byte) bool { return ownerships.Of(t, rdata).Expires == 0 }
	return !lacksAll(views, [][]byte{viewRecord}) && !slices.ContainsFunc(common, isPermanent)
}

// restoresSignedZone reports whether the change brings a zone back with its keys, or loads it
// leniently as a restore does. Such content may have withheld records.
func (vr *viewRules) restoresSignedZone(z *zoneState) bool {
	return vr.level >= withheldViewsLevel && slices.ContainsFunc(vr.ch.ops, func(op record.Op) bool {
		bringsKeys := op.Kind == record.OpZoneUndelete || op.IsZoneSetting(record.ZoneSigning)
		keepsKeys := op.Kind == record.OpLoadCommit && op.HasFlag(record.OpLenient) && !z.signing.started
		return (bringsKeys || keepsKeys) && op.Name.Equal(z.apex)
	})
}
