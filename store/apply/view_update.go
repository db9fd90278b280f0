package apply

import (
	"maps"
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// This file converts a DNS UPDATE of a view (record.PreInView) to ordinary ops on VIEW records. The
// clients of a view see its own RRsets, and *inherit* the default ones that these do not hide.
//
// For example, the default records are www A and www TXT, and the view has its own www A:
//
//   - The prerequisite that www is not in use fails, as it would without the RRset of the view.
//   - An update of www A changes the RRset of the view. Without its last record, the view inherits the default one.
//   - An update of www TXT is refused. A single new record would hide all inherited ones from the view.
//
// An update never changes a default record, and never adds or removes record.Nothing.

// viewUpdate is an update of one view of a zone.
type viewUpdate struct {
	*viewRules
	z    *zoneState
	view string
}

// convertUpdate evaluates the prerequisites of an update of a view, and returns the ops that have its effect.
func (vr *viewRules) convertUpdate(inView *record.Precondition, prerequisites []record.Precondition, ops []record.Op) ([]record.Op, error) {
	if len(inView.Data) != 1 || !inView.Name.Valid() {
		return nil, refuse(record.ReasonUnknownPre, inView.Kind)
	}

	u := viewUpdate{vr, vr.ch.zoneAt(inView.Name.Key()), string(inView.Data[0])}
	switch {
	case u.z == nil:
		return nil, refuse(record.ReasonNoSuchZone, inView.Name)
	case !vr.generator.hasView(u.view):
		return nil, refuse(record.ReasonNoView, u.view)
	case vr.clusterSigns(u.z.apexKey) || vr.isExternallySigned(u.z):
		return nil, refuse(record.ReasonViewUpdateSigned, u.view, u.z.apex)
	}

	for i := range prerequisites {
		if err := u.checkPrerequisite(&prerequisites[i]); err != nil {
			return nil, err
		}
	}
	return u.convertOps(ops)
}

// inheritedSets returns the default RRsets that the clients of the view get at a name, by type.
func (u viewUpdate) inheritedSets(name []byte) map[record.Type]record.Set {
	isHidden := record.HiddenInView
	if u.z.isApex(name) {
		isHidden = record.HiddenAtApex
	}

	own := u.setsInView(u.z, name, u.view)
	sets := map[record.Type]record.Set{}
	for _, key := range u.rrsets.keysAt(u.z, name) {
		if _, _, t, _ := keyformat.SplitSet(key); !isHidden(own, t) {
			sets[t], _ = u.tree.Get(key)
		}
	}
	return sets
}

// checkPrerequisite evaluates a prerequisite of RFC 2136 against what the clients of the view see.
func (u viewUpdate) checkPrerequisite(p *record.Precondition) error {
	if !p.Name.Valid() || !p.Name.In(u.z.apex) {
		return refuse(record.ReasonPreWithoutOwner)
	}
	want, err := u.rrsets.checkRData(p.Type, p.Data)
	if err != nil {
		return err
	}

	name := p.Name.Key()
	sets := u.inheritedSets(name)
	for _, own := range u.setsInView(u.z, name, u.view) {
		if own.Set.Count() > 0 {
			sets[own.Type] = own.Set
		}
	}
	data, _ := recordsOf(sets[p.Type])

	switch {
	case p.Kind > record.PreNameAbsent:
		return refuse(record.ReasonUnknownPre, p.Kind)
	case p.Kind == record.PreNameExists && len(sets) == 0:
		return refuse(record.ReasonNoName, p.Name)
	case p.Kind == record.PreNameAbsent && len(sets) > 0:
		return refuse(record.ReasonNameExists, p.Name)
	case p.Kind == record.PreRRsetExists && len(data) == 0:
		return refuse(record.ReasonNoRRset, p.Name, p.Type)
	case p.Kind == record.PreRRsetAbsent && len(data) > 0:
		return refuse(record.ReasonRRsetExists, p.Name, p.Type)
	case p.Kind == record.PreRRsetEquals && !sameRData(p.Type, data, want):
		return refuse(record.ReasonOtherRData, p.Name, p.Type)
	}
	return nil
}

// convertOps returns the ops that have the net effect of the update on each name. It judges all ops by
// the state before the first, so that a message can delete an RRset of the view and add it again.
func (u viewUpdate) convertOps(ops []record.Op) (converted []record.Op, err error) {
	updated := map[record.Name][][]byte{} // by name in lower case
	for i := range ops {
		op := &ops[i]
		if err := u.checkOp(op); err != nil {
			return nil, err
		}

		name := op.Name.Lower()
		if _, ok := updated[name]; !ok {
			updated[name] = u.ownRecords(name)
		}
		updated[name] = afterUpdate(updated[name], op)
		if err := checkSize(name, record.TypeView, updated[name], nil, false); err != nil {
			return nil, err
		}

		// Under an access rule with types, the deletion of a name has one op for each of them.
		continuesDeletion := i+1 < len(ops) && deletesName(&ops[i+1]) && ops[i+1].Name.Equal(name)
		if deletesName(op) && !continuesDeletion && len(updated[name]) > 0 {
			return nil, refuse(record.ReasonViewUpdateTypes, name, u.view)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(updated)) {
		if removed := record.WithoutInViews(u.ownRecords(name), updated[name]); len(removed) > 0 {
			converted = append(converted, record.RemoveOp(u.z.apex, name, record.TypeView, removed...))
		}
		if len(updated[name]) > 0 {
			converted = append(converted, record.AddOp(u.z.apex, name, record.TypeView, 0, updated[name]...))
		}
	}
	return converted, nil
}

// ownRecords returns the VIEW records that the view has at a name, except for record.Nothing.
func (u viewUpdate) ownRecords(name record.Name) [][]byte {
	return slices.DeleteFunc(u.generator.viewRecords(&target{z: u.z, name: name.Key()}), func(data []byte) bool {
		v, _ := record.SplitInView(data)
		return v.View != u.view || v.Type == record.Nothing
	})
}

// checkOp refuses an op that would hide default records from the view, or could not have its full effect.
func (u viewUpdate) checkOp(op *record.Op) error {
	v, ok := record.SplitInView(slices.Concat(op.Data...))
	addsOrRemoves := (op.Kind == record.OpAdd && len(v.RData) > 0) || op.Kind == record.OpRemove
	isOfView := ok && op.Type == record.TypeView && len(op.Data) == 1 && v.View == u.view
	if !addsOrRemoves || !isOfView || !op.Name.Valid() || !op.Name.In(u.z.apex) {
		return refuse(record.ReasonUnknownOp, op.Kind)
	}

	name := op.Name.Key()
	addsCNAME := op.Kind == record.OpAdd && v.Type == record.TypeCNAME
	addsCut := op.Kind == record.OpAdd && (v.Type == record.TypeNS || v.Type == record.TypeDNAME)
	isApexNS := v.Type == record.TypeNS && u.z.isApex(name)
	isFixed := isApexNS || v.Type.Meta() || record.CheckViewType(v.Type) != nil

	inherited := u.inheritedSets(name)
	switch source := u.sourceOf(op.Name); {
	case source != 0:
		return refuse(record.ReasonViewUpdateFixed, op.Name, u.view, source)
	case (deletesName(op) || addsCNAME) && len(u.rrsets.keysAt(u.z, name)) > 0:
		return refuse(record.ReasonViewUpdateDefaults, op.Name, u.view)
	case deletesName(op) && len(v.RData) == 0:
		return nil
	case isFixed:
		return refuse(record.ReasonViewUpdateFixed, op.Name, u.view, v.Type)
	case addsCut && u.rrsets.hasRecordsAtOrBelow(u.z, name):
		return refuse(record.ReasonViewUpdateCut, op.Name, u.view, v.Type)
	case inherited[record.TypeCNAME] != nil:
		return refuse(record.ReasonViewUpdateInherited, op.Name, u.view, record.TypeCNAME)
	case inherited[v.Type] != nil:
		return refuse(record.ReasonViewUpdateInherited, op.Name, u.view, v.Type)
	}

	_, err := u.rrsets.checkRData(op.Type, op.Data)
	return err
}

func deletesName(op *record.Op) bool { return op.Kind == record.OpRemove && op.HasFlag(record.OpWhole) }

// sourceOf returns the type of the POOL or ALIAS that a name has in the view or by default, or 0.
func (u viewUpdate) sourceOf(name record.Name) record.Type {
	for _, data := range u.ownRecords(name) {
		if v, _ := record.SplitInView(data); v.Type.IsAddressSource() {
			return v.Type
		}
	}

	t, _ := u.rrsets.sourceAt(u.z, name.Key())
	return t
}

// afterUpdate returns the records of a view at a name after an op, by the rules of addByUpdate.
func afterUpdate(own [][]byte, op *record.Op) [][]byte {
	if op.Kind == record.OpRemove {
		return record.WithoutInViews(own, op.Data)
	}

	added, _ := record.SplitInView(op.Data[0])
	conflictsWithCNAME := slices.ContainsFunc(own, func(data []byte) bool {
		v, _ := record.SplitInView(data)
		return (v.Type == record.TypeCNAME) != (added.Type == record.TypeCNAME)
	})
	if conflictsWithCNAME {
		return own
	}

	isSingle := added.Type == record.TypeCNAME || added.Type == record.TypeDNAME
	return record.MergeInViews(own, op.Data, isSingle, false)
}
