package history

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// An undo keeps a TTL that came with a later record. If that later change is undone as well, the TTL
// that it found is one of an undone change, and must not return.

// undoneChanges are the changes before some change that were completely undone after it.
type undoneChanges struct {
	*versions
	byRRset map[string][]int   // indexes of their versions, by rrsetKey; "" has loads, which may affect any RRset
	states  map[int]*zoneState // by index; nil if the version is unavailable
}

// undoneBefore returns the undoneChanges up to the version first. status has the later undos.
func (s *versions) undoneBefore(first int, status undoStatus) *undoneChanges {
	u := &undoneChanges{s, map[string][]int{}, map[int]*zoneState{}}
	for i := 1; i <= first; i++ {
		d := s.list[i].entry
		if d == nil || status.undone(d.Change, &d.Attribution) != statusUndone {
			continue
		}
		add := func(key string) { u.byRRset[key] = append(u.byRRset[key], i) }
		if d.Start {
			add("")
		}
		for _, set := range slices.Concat(d.Removed, d.Added) {
			add(rrsetKey(set.Owner, set.Type))
		}
		for _, a := range d.Attributes {
			add(rrsetKey(a.Owner, a.Type))
		}
	}
	return u
}

// optionalTTL is the TTL of an RRset that may not exist.
type optionalTTL struct {
	ttl    uint32
	exists bool
}

func (s *rrsetState) writtenTTL() optionalTTL {
	if !s.hasWritten() {
		return optionalTTL{}
	}
	return optionalTTL{s.ttl, true}
}

// ttlWithout returns the TTL that an RRset would have had without the undone changes.
func (u *undoneChanges) ttlWithout(name record.Name, id rrsetID, set rrsetState) optionalTTL {
	result := set.writtenTTL()
	indexes := slices.Concat(u.byRRset[rrsetKey(name, id.storedType())], u.byRRset[""])
	slices.Sort(indexes)
	followed := result
	for _, i := range slices.Backward(slices.Compact(indexes)) {
		before, after := u.state(i-1), u.state(i)
		if before == nil || after == nil {
			break
		}
		if was, is := before.at(name)[id], after.at(name)[id]; is.writtenTTL() == followed {
			followed = was.writtenTTL()
		}
		if followed.exists {
			result = followed
		}
	}
	return result
}

func (u *undoneChanges) state(i int) *zoneState {
	state, known := u.states[i]
	if !known {
		state, _ = u.stateAt(i, "")
		u.states[i] = state
	}
	return state
}
