package validation

import (
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// firstValidated returns the index of the first change that may affect a validated zone, or -1.
func (v *Validator) firstValidated(changes []record.Change) int {
	view := v.options.View()
	defer view.Close()

	finder := zoneFinder{view: view, noPolicies: v.isUnused(view)}
	for i := range changes {
		finder.addChange(&changes[i])
		if len(finder.apexes) > 0 {
			return i
		}
	}
	return -1
}

// zoneFinder collects the zones that may have new content and a policy after changes. It omits
// transfers, which package secondary has validated. The state machine refuses what it misses
// (record.ValidatedWith).
type zoneFinder struct {
	view       *store.View
	noPolicies bool // no zone in view has a policy
	apexes     []record.Name
	last       uint32 // ID of the last zone that is not validated
	key        []byte
}

func (f *zoneFinder) addChange(c *record.Change) {
	for i := range c.Ops {
		switch op := &c.Ops[i]; {
		case op.Kind == record.OpZoneUndelete: // it restores the policy, too
			f.addApex(op.Name)
		case op.IsZoneSetting(record.ZoneValidation):
			if !op.DeletesSetting() && slices.ContainsFunc(c.Ops, func(op record.Op) bool { return changesContent(&op) }) {
				f.addApex(op.Name)
			}
		case f.noPolicies || op.HasFlag(record.OpTransferred) || !changesContent(op):
		case op.Kind == record.OpLoadCommit: // the load of a new zone does not change its parent zone
			if _, exists := f.view.FindZone(op.Name); exists {
				f.addName(op.Name)
			}
		case op.Zone != "":
			f.addName(op.Zone)
		case belongsToParent(op):
			f.addName(op.Name.Parent())
			fallthrough
		default:
			f.addName(op.Name)
		}
	}
}

// belongsToParent reports whether an op concerns DS records or their signatures.
func belongsToParent(op *record.Op) bool {
	signsDS := op.Type == record.TypeRRSIG && len(op.Data) > 0 && record.Covered(op.Data[0]) == record.TypeDS
	isDS := op.Type == record.TypeDS || signsDS
	return isDS && op.Name.Valid() && op.Name != record.Root
}

// changesContent reports whether an op may change the served records of an existing zone.
func changesContent(op *record.Op) bool {
	switch op.Kind {
	case record.OpAdd, record.OpRemove, record.OpRemoveRRset, record.OpRemoveName, record.OpReplaceRRset,
		record.OpLoadCommit, record.OpZoneReturn, record.OpTouch, record.OpExpire:
		return true
	}
	return op.IsZoneSetting(record.ZoneZONEMD)
}

// addName adds the zone that encloses a name if that has a policy.
func (f *zoneFinder) addName(name record.Name) {
	if !name.Valid() {
		return // the state machine refuses it
	}
	f.key = name.AppendKey(f.key[:0])
	ref, ok := f.view.Zone(f.key)
	if !ok || ref.ID == f.last {
		return
	}
	if zone, ok := f.view.ZoneOf(name); ok && policyOf(f.view, zone.Apex) != Off {
		f.addApex(zone.Apex)
	} else {
		f.last = ref.ID
	}
}

func (f *zoneFinder) addApex(apex record.Name) {
	if apex.Valid() && !slices.ContainsFunc(f.apexes, apex.Equal) {
		f.apexes = append(f.apexes, apex)
	}
}
