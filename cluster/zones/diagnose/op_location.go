package diagnose

import (
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// opLocation is what the view has at the owner of the op that triggers get. They share it, so that an
// ordinary op costs one lookup of its zone and one of its name.
type opLocation struct {
	opZone record.Name // see zoneOf

	isLookedUp bool // the view was asked for the owner
	hasRecords bool // at or below the owner; valid if isLookedUp
}

// locate prepares e for the triggers of an op.
func (e *examination) locate(op *record.Op) {
	e.opLocation = opLocation{opZone: e.zoneOf(op)}
}

// zoneOf returns the apex of the zone that an op changes, or "".
func (e *examination) zoneOf(op *record.Op) record.Name {
	if !op.Kind.ChangesRecords() {
		return op.Name
	}

	// Most ops are in the zone of the previous one. This lookup does not allocate, unlike that of the apex.
	if op.Zone == "" && e.lastZone.Apex != "" {
		e.buf = op.Name.AppendKey(e.buf[:0])
		ref, ok := record.ZoneForKey(e.view, e.buf, op.Type)
		isLastZone := ok && ref.ID == e.lastZone.ID && ref.KeyLen == len(e.lastZone.Apex)-1
		if isLastZone && op.Name.In(e.lastZone.Apex) {
			return e.lastZone.Apex
		}
	}

	e.lastZone = operator.ZoneOfRRset(e.view, op.Zone, op.Name, op.Type)
	return e.lastZone.Apex
}

// storedAtOwner returns an RRset at the owner of the located op, which must change records, or nil.
func (e *examination) storedAtOwner(op *record.Op, t record.Type) record.Set {
	if e.lastZone.Apex == "" {
		return nil
	}

	isInNode := t != record.TypeNSEC && t != record.TypeNSEC3
	if isInNode && e.isLookedUp && !e.hasRecords {
		return nil
	}

	e.buf = op.Name.AppendKey(e.buf[:0])
	if isInNode && !e.isLookedUp && e.stored != nil {
		e.sets, e.hasRecords = e.stored.Node(e.lastZone.ID, e.buf, e.sets[:0])
		e.isLookedUp = true
		if !e.hasRecords {
			return nil
		}
	}
	return e.view.Get(e.lastZone.ID, e.buf, t)
}

// cutAboveOwner is cutAbove for the owner of the located op, whose zone must be started. Most ops have
// the same parent as the previous one, and then only the owner itself can be a cut.
func (e *examination) cutAboveOwner(op *record.Op) record.Name {
	isInClosestZone := op.Zone == "" && op.Type != record.TypeDS
	if !isInClosestZone || len(op.Name) <= len(e.zone.Apex) {
		return e.cutAbove(op.Name)
	}

	parent := op.Name.Parent()
	if parent == e.uncutParent && e.storedAtOwner(op, record.TypeNS) == nil {
		return ""
	}

	cut := e.cutAbove(op.Name)
	if cut == "" {
		e.uncutParent = parent
	}
	return cut
}
