package powerdns

import (
	"bytes"
	"maps"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A zone variant is stored as VIEW records, which contain the differences from the default records.
// To change a variant, the requested changes are applied to the RRsets that clients of the view
// get, and the result is compared with the default records.
//
// For example, www has a default A and a default TXT RRset. If a request replaces A in the variant,
// the view gets VIEW records for A. The pseudo-type record.Nothing hides all default RRsets of a
// name, so to delete only A, the view needs Nothing and a copy of the TXT RRset.
//
// In this file, state is the snapshot of the store, and a view is a group of DNS clients.

// variantEdit computes the VIEW records for a change of a variant. Its methods patch and replace
// return the ops, and collect further results in pre and copied.
type variantEdit struct {
	state    store.Reader
	zone     record.Zone
	viewName string

	// pre requires that the VIEW records of the changed names are unchanged. The default records
	// may change: the effect is the same as if they changed after this edit.
	pre []record.Precondition
	// copied are the names at which a patch has given the view copies of RRsets that it did not name.
	copied []record.Name
}

// patch returns the ops that change some RRsets of the variant.
func (e *variantEdit) patch(sets []rrset) (ops []record.Op, err error) {
	requested, err := e.opsByOwner(sets)
	if err != nil {
		return nil, err
	}

	for _, key := range slices.Sorted(maps.Keys(requested)) {
		n := nameDataAt(e.state, e.zone, requested[key][0].Name)
		wanted := slices.Clone(record.RRsetsInView(e.viewName, n.sets, n.viewData))
		for i := range requested[key] {
			wanted = applyOp(wanted, &requested[key][i])
		}
		if err := checkDeletedAddresses(wanted, requested[key]); err != nil {
			return nil, err
		}

		before := len(ops)
		if ops, err = e.appendOps(ops, n, wanted); err != nil {
			return nil, err
		}
		if len(ops) > before { // appendOps has added the op for this name
			if err := e.checkCopies(n, ops[before].Data, requested[key]); err != nil {
				return nil, err
			}
		}
	}
	return ops, nil
}

// checkDeletedAddresses refuses the deletion of an address RRset if a POOL or an ALIAS among the wanted
// RRsets of the name would supply such addresses anyway, unless the request itself sets that record.
func checkDeletedAddresses(wanted []record.RRset, requested []record.Op) error {
	at := slices.IndexFunc(wanted, func(r record.RRset) bool { return r.Type.IsAddressSource() })
	if at < 0 || namesType(requested, wanted[at].Type) {
		return nil
	}

	source := &wanted[at]
	for _, op := range requested {
		remains := slices.ContainsFunc(wanted, func(r record.RRset) bool { return r.Type == op.Type })
		if op.Type.Address() && !remains && mayGenerate(source, op.Type) {
			return endpoint.Invalidf("RRset %s IN %s: clients of the view would still get the addresses of the %s record; "+
				"in the same request, delete that record to hide them, or send it again to serve them", op.Name, op.Type, source.Type)
		}
	}
	return nil
}

// mayGenerate reports whether a POOL or an ALIAS can generate addresses of the type t.
func mayGenerate(source *record.RRset, t record.Type) bool {
	if source.Type != record.TypePool {
		return true
	}

	pool, _ := record.ParsePool(string(source.Data[0])) // the state machine has accepted it
	return slices.ContainsFunc(slices.Concat(pool.Groups...), func(a netip.Addr) bool { return a.Is4() == (t == record.TypeA) })
}

// typesInView returns the types of the VIEW records that belong to the view.
func (e *variantEdit) typesInView(viewData [][]byte) (types []record.Type) {
	for _, d := range viewData {
		if v, _ := record.SplitInView(d); v.View == e.viewName {
			types = append(types, v.Type)
		}
	}
	return types
}

// namesType reports whether one of ops has the type t.
func namesType(ops []record.Op, t record.Type) bool {
	return slices.ContainsFunc(ops, func(op record.Op) bool { return op.Type == t })
}

// unchangedTypes returns the types of the view's own RRsets at a name that are wanted as they are. The
// type Nothing is among them unless a default RRset that it hides is wanted.
func (e *variantEdit) unchangedTypes(n *nameData, wanted []record.RRset) []record.Type {
	own := e.typesInView(n.viewData)
	current := record.RRsetsInView(e.viewName, n.sets, n.viewData)
	find := func(sets []record.RRset, t record.Type) int {
		return slices.IndexFunc(sets, func(r record.RRset) bool { return r.Type == t })
	}
	wantsHidden := slices.ContainsFunc(n.sets, func(r record.RRset) bool { return find(wanted, r.Type) >= 0 && find(current, r.Type) < 0 })

	return slices.DeleteFunc(own, func(t record.Type) bool {
		if t == record.Nothing {
			return wantsHidden
		}
		at := find(wanted, t)
		return at < 0 || !wanted[at].SameData(&current[find(current, t)])
	})
}

// checkCopies adds a name to e.copied if its new VIEW records (viewData) copy default RRsets that the
// request did not name. Such copies arise because a view can hide the default RRsets of a name only
// all at once. It refuses to copy records with an owner or a lease, which a copy would outlive.
func (e *variantEdit) checkCopies(n *nameData, viewData [][]byte, requested []record.Op) error {
	before := e.typesInView(n.viewData)
	for _, t := range e.typesInView(viewData) {
		if t == record.Nothing || slices.Contains(before, t) || namesType(requested, t) {
			continue
		}

		if len(e.state.OwnershipsOf(e.zone.Apex, n.owner, t)) > 0 {
			return endpoint.Invalidf("%s: the view would need a permanent copy of the %s records, which have an owner or a lease; "+
				"replace or delete these in the same request", n.owner, t)
		}
		if !slices.Contains(e.copied, n.owner) {
			e.copied = append(e.copied, n.owner)
		}
	}
	return nil
}

// replace returns the ops that replace all RRsets of the variant. It overwrites the ChangeType of sets.
func (e *variantEdit) replace(sets []rrset) (ops []record.Op, err error) {
	for i := range sets {
		sets[i].ChangeType = "REPLACE"
	}
	requested, err := e.opsByOwner(sets)
	if err != nil {
		return nil, err
	}

	replaceName := func(n *nameData) error {
		var wanted []record.RRset
		key := n.owner.Lower()
		for i := range requested[key] {
			wanted = applyOp(wanted, &requested[key][i])
		}
		delete(requested, key)
		ops, err = e.appendOps(ops, n, wanted)
		return err
	}

	for n := range eachName(e.state, e.zone, "") {
		if err := replaceName(n); err != nil {
			return nil, err
		}
	}

	// The remaining names are new to the zone.
	for _, key := range slices.Sorted(maps.Keys(requested)) {
		if err := replaceName(&nameData{owner: requested[key][0].Name}); err != nil {
			return nil, err
		}
	}
	return ops, nil
}

// opsByOwner returns the ops that would change the default records in the requested way, by
// lower-case owner.
func (e *variantEdit) opsByOwner(sets []rrset) (map[record.Name][]record.Op, error) {
	ops, err := rrsetOps(e.zone.Apex, sets, nil)
	if err != nil {
		return nil, err
	}

	out := make(map[record.Name][]record.Op, len(ops))
	for _, op := range ops {
		switch {
		case op.Kind == record.OpAnnotate:
			return nil, endpoint.Invalidf("RRset %s IN %s: a variant cannot have comments or disabled records; send them to the zone %s",
				op.Name, op.Type, e.zone.Apex)
		case op.Type == record.TypeSOA && !e.sameSOA(&op):
			return nil, endpoint.Invalidf("the SOA is the same in all views; change it in the zone %s", e.zone.Apex)
		case op.Type == record.TypeSOA:
			// The unchanged SOA needs no op.
		case op.Type == record.TypeView:
			return nil, endpoint.Invalidf("RRset %s IN %s: a variant cannot contain VIEW records; send them to the zone %s",
				op.Name, op.Type, e.zone.Apex)
		default:
			out[op.Name.Lower()] = append(out[op.Name.Lower()], op)
		}
	}
	return out, nil
}

// sameSOA reports whether the op contains the current SOA, ignoring the serial.
func (e *variantEdit) sameSOA(op *record.Op) bool {
	soa := e.state.Get(e.zone.ID, e.zone.Apex.Key(), record.TypeSOA)
	if len(op.Data) != 1 || soa == nil || op.TTL != soa.TTL() {
		return false
	}
	return record.EqualRData(record.TypeSOA, record.WithSerial(op.Data[0], 0), record.WithSerial(soa.First(), 0))
}

// applyOp applies an op to the RRsets of its name. It may modify sets in place.
func applyOp(sets []record.RRset, op *record.Op) []record.RRset {
	at := slices.IndexFunc(sets, func(r record.RRset) bool { return r.Type == op.Type })
	if at < 0 {
		if op.Kind == record.OpRemove || len(op.Data) == 0 {
			return sets
		}
		return append(sets, record.RRset{Type: op.Type, TTL: op.TTL, Data: op.Data})
	}

	set := &sets[at]
	switch op.Kind {
	case record.OpRemove:
		set.Data = record.PatchRData(op.Type, set.Data, op.Data, nil)
	case record.OpAdd:
		set.Data = record.PatchRData(op.Type, set.Data, op.Data, op.Data)
		if !op.HasFlag(record.OpKeepTTL) {
			set.TTL = op.TTL
		}
	default: // a replacement, or a deletion, which has no data
		set.TTL = op.TTL
		set.Data = op.Data
	}

	if len(set.Data) == 0 {
		return slices.Delete(sets, at, at+1)
	}
	return sets
}

// appendOps appends the op that gives clients of the view the wanted RRsets at a name, and adds its
// precondition to e.pre. It appends nothing if they get these RRsets already. The SOA is always the
// default one, and so are the name servers of the zone if wanted contains none.
func (e *variantEdit) appendOps(ops []record.Op, n *nameData, wanted []record.RRset) ([]record.Op, error) {
	for _, set := range n.sets {
		required := set.Type == record.TypeSOA || (set.Type == record.TypeNS && n.owner.Equal(e.zone.Apex))
		if required && !slices.ContainsFunc(wanted, func(r record.RRset) bool { return r.Type == set.Type }) {
			wanted = append(wanted, set)
		}
	}

	next, unsupported := record.ViewOverridesKeeping(e.viewName, n.sets, wanted, e.unchangedTypes(n, wanted))
	if len(unsupported) > 0 {
		return nil, endpoint.Invalidf("%s: %v", n.owner, record.CheckViewType(unsupported[0].Type))
	}

	var current, others [][]byte // the VIEW records of this view, and of the other views
	for _, d := range n.viewData {
		if v, _ := record.SplitInView(d); v.View == e.viewName {
			current = append(current, d)
		} else {
			others = append(others, bytes.Clone(d))
		}
	}
	if slices.EqualFunc(current, next, bytes.Equal) {
		return ops, nil
	}
	if len(ops) == record.MaxOps {
		return nil, endpoint.Invalidf("too many names for one change; send some of them first")
	}

	pre := record.Precondition{Kind: record.PreRRsetAbsent, Zone: e.zone.Apex, Name: n.owner, Type: record.TypeView}
	for _, d := range n.viewData {
		pre.Kind = record.PreRRsetEquals
		pre.Data = append(pre.Data, bytes.Clone(d))
	}
	e.pre = append(e.pre, pre)

	viewData := append(others, next...)
	if len(viewData) == 0 {
		return append(ops, record.RemoveRRsetOp(e.zone.Apex, n.owner, record.TypeView)), nil
	}
	return append(ops, record.ReplaceOp(e.zone.Apex, n.owner, record.TypeView, 0, viewData...).WithFlags(record.OpWhole)), nil
}
