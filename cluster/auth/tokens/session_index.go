package tokens

import (
	"cmp"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/settinglist"
)

// MaxIdentitySessions is the maximum number of entries of one token, user or operator in the list of
// sessions, including ended sessions and the entry that replaces them.
const MaxIdentitySessions = 32

// sessionIndex is the decoded list of sessions. It is immutable.
type sessionIndex struct {
	entries   []ListedSession    // by slot; zero for an empty one
	slots     map[string]int     // by ID
	notBefore map[identity]int64 // ListedSession.NotBefore
}

func readSessionIndex(view settinglist.Reader) *sessionIndex {
	idx := &sessionIndex{entries: make([]ListedSession, sessionList.Used(view)), slots: map[string]int{}, notBefore: map[identity]int64{}}
	for i := range idx.entries {
		e, ok := sessionList.Decode(view.Setting(sessionList.Setting(i)))
		if !ok {
			continue
		}
		idx.entries[i] = e
		if e.ID != "" {
			idx.slots[e.ID] = i
		} else if e.Session != nil {
			idx.notBefore[e.Session.identity()] = max(idx.notBefore[e.Session.identity()], e.NotBefore)
		}
	}
	return idx
}

// hasEnded reports whether a session was ended. s may be nil.
func (idx *sessionIndex) hasEnded(id string, s *Session) bool {
	if slot, ok := idx.slots[id]; ok {
		return idx.entries[slot].Ended
	}
	return s != nil && s.Started < idx.notBefore[s.identity()]
}

// slotsOf returns the slots of an identity that have not expired.
func (idx *sessionIndex) slotsOf(who identity, now time.Time) (own []int) {
	for i := range idx.entries {
		if e := &idx.entries[i]; e.Session != nil && e.Session.identity() == who && now.Before(e.Until) {
			own = append(own, i)
		}
	}
	return own
}

// largestIdentity returns the identity with the most entries.
func (idx *sessionIndex) largestIdentity() (largest identity) {
	counts := map[identity]int{}
	for i := range idx.entries {
		if s := idx.entries[i].Session; s != nil {
			counts[s.identity()]++
			if counts[s.identity()] > counts[largest] {
				largest = s.identity()
			}
		}
	}
	return largest
}

// insert stores an entry which is not listed. It reuses the slots of expired
// entries. If the identity has reached its limit, or the list is full, it merges two other entries.
func (idx *sessionIndex) insert(edit *settinglist.Edit, entry *ListedSession, now time.Time) {
	var own []int
	if entry.Session != nil {
		own = idx.slotsOf(entry.Session.identity(), now)
	}
	free := slices.IndexFunc(idx.entries, func(s ListedSession) bool { return !now.Before(s.Until) })
	switch {
	case len(own) >= MaxIdentitySessions:
		idx.mergeAndInsert(edit, own, entry)
		return
	case free < 0 && len(idx.entries) == sessionList.Limit:
		if most := idx.slotsOf(idx.largestIdentity(), now); len(most) > 1 {
			idx.mergeAndInsert(edit, most, entry)
			return
		}
	}

	if free >= 0 {
		sessionList.Set(edit, free, *entry)
	} else {
		sessionList.Add(edit, *entry)
	}
}

// mergeAndInsert replaces two of the slots of an identity with a "not before" time and the new
// entry. It prefers an earlier such time, then ended sessions, then the oldest.
func (idx *sessionIndex) mergeAndInsert(edit *settinglist.Edit, own []int, entry *ListedSession) {
	rank := func(e *ListedSession) int {
		switch {
		case e.ID == "":
			return 0
		case e.Ended:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(own, func(i, j int) int {
		a := &idx.entries[i]
		b := &idx.entries[j]
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.Session.Started, b.Session.Started))
	})
	a := &idx.entries[own[0]]
	b := &idx.entries[own[1]]
	merged := ListedSession{
		Ended: true, Session: &Session{Kind: a.Session.Kind, Name: a.Session.Name},
		Until: slices.MaxFunc([]time.Time{a.Until, b.Until}, time.Time.Compare), NotBefore: max(a.endingTime(), b.endingTime()),
	}
	sessionList.Set(edit, own[0], merged)
	sessionList.Set(edit, own[1], *entry)
}

// endingTime returns the lowest NotBefore that ends the sessions of an entry.
func (s *ListedSession) endingTime() int64 {
	switch {
	case s.ID == "":
		return s.NotBefore
	case s.Session.Started == 0: // a node of an earlier release may have listed it without its start
		return s.Until.UnixNano()
	}
	return s.Session.Started + 1
}

// summary returns the fields of a session that the entry of an ended one needs. s may be nil.
func (s *Session) summary() *Session {
	if s == nil {
		return nil
	}
	return &Session{Kind: s.Kind, Name: s.Name, Until: s.Until, Started: s.Started}
}
