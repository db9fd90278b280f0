package apply

import (
	"bytes"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// From record.HiddenGuardLevel on, a change must not hide a required RRset behind a new cut: a child
// zone, a delegation or a DNAME record, not even for the clients of one view.

// noCut is the depth of the cut above a name that has none.
const noCut = math.MaxInt

// zoneVersion reads a zone and its child zones, either before or after a change.
type zoneVersion struct {
	set    func(name []byte, t record.Type) record.Set
	isZone func(apexKey []byte) bool
}

// inView returns v with the NS and DNAME records of a view.
func (v zoneVersion) inView(view string) zoneVersion {
	setInView := func(name []byte, t record.Type) record.Set {
		own := record.RRset{Name: record.Root, Type: t}
		for _, cut := range v.viewCuts(name) {
			if cut.View == view && cut.Type == t {
				own.Data = append(own.Data, cut.RData)
			}
		}
		if own.Data == nil {
			return v.set(name, t)
		}
		return own.Append(nil)
	}
	return zoneVersion{set: setInView, isZone: v.isZone}
}

// viewCuts returns the NS and DNAME records that views have at a name.
func (v zoneVersion) viewCuts(name []byte) (cuts []record.InView) {
	if set := v.set(name, record.TypeView); set != nil {
		for it := set.Data(); it.Next(); {
			if r, _ := record.SplitInView(it.RData()); r.Type == record.TypeNS || r.Type == record.TypeDNAME {
				cuts = append(cuts, r)
			}
		}
	}
	return cuts
}

// highestCut returns the key of the highest cut at or above a name, and its depth. A smaller depth
// hides more. A DNAME record counts as deeper than a delegation at the same name, since it does not
// hide its own name.
func (v zoneVersion) highestCut(apexKey, name []byte) (cut []byte, depth int) {
	// The depth is twice the length of the key, which leaves the odd numbers for DNAME records.
	depth = noCut
	for at := name; len(at) > len(apexKey); at = record.ParentKey(at) {
		if v.set(at, record.TypeNS) != nil || v.isZone(at) {
			cut = at
			depth = 2 * len(at)
		}
		if parent := record.ParentKey(at); v.set(parent, record.TypeDNAME) != nil {
			cut = parent
			depth = 2*len(parent) + 1
		}
	}
	return cut, depth
}

// serves reports whether a required RRset exists outside of cuts, or as a part of a delegation. With
// withGlue, the addresses of its name servers count as such a part.
func (v zoneVersion) serves(apexKey []byte, name record.Name, types []record.Type, withGlue bool) bool {
	key := name.Key()
	cut, depth := v.highestCut(apexKey, key)
	return slices.ContainsFunc(types, func(t record.Type) bool {
		switch {
		case v.set(key, t) == nil:
			return false
		case depth == noCut:
			return true
		case t == record.TypeNS || t == record.TypeDS:
			return len(cut) == len(key)
		case withGlue && (t == record.TypeA || t == record.TypeAAAA):
			servers := v.set(cut, record.TypeNS)
			return servers != nil && record.HasRData(record.TypeNS, servers.RRset(name, record.TypeNS).Data, []byte(name))
		}
		return false
	})
}

// checkNewCuts refuses delegations and DNAME records that hide a required RRset.
func (gr *guardRules) checkNewCuts(z *zoneState, g *record.Guard, writes []undoEntry) error {
	if !gr.protectsFromCuts() || z.appeared {
		return nil
	}

	mayAddCut := func(u undoEntry) bool {
		_, _, t, ok := keyformat.SplitSet(u.key)
		addsCut := !u.had && (t == record.TypeNS || t == record.TypeDNAME)
		return ok && (addsCut || t == record.TypeView)
	}
	if !z.previous.wasCurrent && !slices.ContainsFunc(writes, mayAddCut) {
		return nil
	}

	after := zoneVersion{gr.setsOf(z.id), gr.wasZone} // checkChildZone checks new zones
	for _, r := range gr.newlyHidden(z, g, writes, after) {
		name := r.Under(z.apex)
		err := gr.ch.violate(guardViolation(z, r.Text, name), record.ReasonGuardHidden, z.apex, r.Text, guardAuthor(g.By), name)
		if err != nil {
			return err
		}
	}
	return nil
}

// checkChildZone refuses a new zone that hides a required RRset of its parent zone.
func (gr *guardRules) checkChildZone(apex record.Name, apexKey []byte) error {
	if !gr.protectsFromCuts() || len(apexKey) == 0 {
		return nil
	}

	ref, found := nameindex.ZoneIn(gr.tree.Root, record.ParentKey(apexKey))
	if !found {
		return nil
	}

	g := gr.guardOf(apexKey[:ref.KeyLen])
	if g == nil {
		return nil
	}

	parent := gr.ch.zoneByID(ref.ID) // zoneAt would add the parent to the result
	if parent == nil {
		parent = &zoneState{id: ref.ID, apexKey: apexKey[:ref.KeyLen]}
		parent.apex, _ = record.NameFromKey(parent.apexKey)
	}
	if parent.appeared {
		return nil
	}

	after := zoneVersion{gr.setsOf(parent.id), func(key []byte) bool { return bytes.Equal(key, apexKey) }}
	for _, r := range gr.newlyHidden(parent, g, gr.undo.writes, after) {
		if name := r.Under(parent.apex); name.In(apex) {
			v := guardViolation(parent, r.Text, name)
			if err := gr.ch.violate(v, record.ReasonGuardChild, parent.apex, r.Text, guardAuthor(g.By), name, apex); err != nil {
				return err
			}
		}
	}
	return nil
}

func (gr *guardRules) protectsFromCuts() bool {
	return gr.level >= record.HiddenGuardLevel && gr.ch.enforces(record.OverrideGuards)
}

// newlyHidden returns the required RRsets that were served before the writes, and now lie behind a higher
// cut. An address that becomes glue is among them: otherwise a delegation could hide any address by naming it.
func (gr *guardRules) newlyHidden(z *zoneState, g *record.Guard, writes []undoEntry, after zoneVersion) (hidden []record.RequiredRRset) {
	before := zoneVersion{gr.setsBefore(z, writes), gr.wasZone}
	for _, r := range g.Keeps {
		name := r.Under(z.apex)
		if name == "" {
			continue
		}

		// Check the clients outside of views, and those of each view with a cut at or above the name.
		cuts := append(after.viewCuts(z.apexKey), record.InView{})
		for at := name.Key(); len(at) > len(z.apexKey); at = record.ParentKey(at) {
			cuts = append(cuts, after.viewCuts(at)...)
		}
		cuts = slices.CompactFunc(cuts, func(a, b record.InView) bool { return a.Same(&b) })

		isHiddenInView := func(cut record.InView) bool {
			was := before.inView(cut.View)
			is := after.inView(cut.View)
			_, oldDepth := was.highestCut(z.apexKey, name.Key())
			_, newDepth := is.highestCut(z.apexKey, name.Key())
			return newDepth < oldDepth && was.serves(z.apexKey, name, r.Types, true) && !is.serves(z.apexKey, name, r.Types, false)
		}
		if slices.ContainsFunc(cuts, isHiddenInView) {
			hidden = append(hidden, r)
		}
	}
	return hidden
}

// setsOf returns a function that reads the current RRsets of a content.
func (gr *guardRules) setsOf(id uint32) func([]byte, record.Type) record.Set {
	return func(name []byte, t record.Type) record.Set { return nameindex.SetIn(gr.tree.Root, id, name, t) }
}

// setsBefore is like setsOf for the content of a zone before the writes.
func (gr *guardRules) setsBefore(z *zoneState, writes []undoEntry) func([]byte, record.Type) record.Set {
	id := z.id
	if z.previous.wasCurrent {
		id = z.previous.id
	}

	old := map[string]record.Set{}
	for _, u := range slices.Backward(writes) { // the first write has the previous value
		switch {
		case u.isSavepoint():
		case u.had:
			old[string(u.key)] = u.old
		default:
			old[string(u.key)] = nil
		}
	}

	return func(name []byte, t record.Type) record.Set {
		if set, ok := old[string(keyformat.AppendSet(nil, keyformat.Of(t), id, name, t))]; ok {
			return set
		}
		return nameindex.SetIn(gr.tree.Root, id, name, t)
	}
}

// wasZone reports whether a zone existed before the change, and still does.
func (gr *guardRules) wasZone(apexKey []byte) bool {
	ref, found := nameindex.ZoneIn(gr.tree.Root, apexKey)
	if !found || ref.KeyLen != len(apexKey) {
		return false
	}
	z := gr.ch.zoneByID(ref.ID)
	return z == nil || !z.appeared
}
