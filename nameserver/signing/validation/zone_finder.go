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
// transfers, which package secondary has validated. With a stored policy, the state machine refuses
// what it misses (record.ValidatedWith).
type zoneFinder struct {
	view       *store.View
	noPolicies bool // no zone in view has a stored policy
	apexes     []record.Name
	last       uint32 // ID of the last zone that addName has judged
}

func (f *zoneFinder) addChange(c *record.Change) {
	isUnconfirmed := c.Marked(record.OpConfirm)
	for i := range c.Ops {
		switch op := &c.Ops[i]; {
		case op.Kind == record.OpZoneUndelete: // it restores the policy, too
			f.addApex(op.Name)
		case op.IsZoneSetting(record.ZoneValidation):
			if !op.DeletesSetting() && slices.ContainsFunc(c.Ops, func(op record.Op) bool { return changesContent(&op) }) {
				f.addApex(op.Name)
			}
		case op.HasFlag(record.OpTransferred) || !changesContent(op):
		case isUnconfirmed && mayStartSignatures(op) && f.view.ZoneSetting(op.Name, record.ZoneDNSSEC) == nil:
			f.addApex(op.Name) // it would have a policy by the time of the undo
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

// mayStartSignatures reports whether an op may make the zone whose apex is its name a signed one.
func mayStartSignatures(op *record.Op) bool {
	signsSOA := op.Type == record.TypeRRSIG && slices.ContainsFunc(op.Data, func(sig []byte) bool {
		return record.Covered(sig) == record.TypeSOA
	})
	return signsSOA || op.Kind == record.OpLoadCommit || op.Kind == record.OpZoneReturn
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

	var buf [record.MaxKey]byte
	key := name.AppendKey(buf[:0])
	ref, ok := f.view.Zone(key)
	if !ok || ref.ID == f.last {
		return
	}
	f.last = ref.ID

	// This is all that a change of an ordinary zone costs.
	hasKeys := f.view.Get(ref.ID, key[:ref.KeyLen], record.TypeDNSKEY) != nil
	if f.noPolicies && !hasKeys {
		return
	}
	zone, ok := f.view.ZoneOf(name)
	if !ok {
		return
	}

	// A signed secondary zone counts, too, since the change may make it a primary zone.
	isSignedHere := f.view.ZoneSetting(zone.Apex, record.ZoneDNSSEC) != nil
	hasAnotherSigner := hasKeys && !isSignedHere && isSigned(f.view, zone)
	if hasAnotherSigner || policyOf(f.view, zone.Apex) != Off {
		f.addApex(zone.Apex)
	}
}

func (f *zoneFinder) addApex(apex record.Name) {
	if apex.Valid() && !slices.ContainsFunc(f.apexes, apex.Equal) {
		f.apexes = append(f.apexes, apex)
	}
}
