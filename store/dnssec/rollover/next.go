package rollover

import "slices"

// Move is a rollover step that is visible to resolvers.
type Move uint8

// Rollover steps.
const (
	None    Move = iota
	Publish      // DNSKEY records are added
	Resign       // other keys sign, and existing signatures are replaced
	Ask          // CDS and CDNSKEY request another DS RRset
	Retire       // DNSKEY records are removed
)

var moveNames = [...]string{"none", "publish", "resign", "ask", "retire"}

func (m Move) String() string { return moveNames[m] }

// Next returns the next state and the move that it includes, if any. The caller proposes that state
// and then calls Next again with new facts.
func (s State) Next(f Facts) (State, Move) {
	s = s.withFacts(f)
	return s.move(f)
}

// withFacts returns s updated with the events since the last step.
func (s State) withFacts(f Facts) State {
	others := s.cachedOthers(f)
	s.DNSKEY = expireVersions(s.DNSKEY, f)
	s.Signing = expireVersions(s.Signing, f)
	s.DS = expireVersions(s.DS, f)
	s.Others = others

	if s.AskedAt == 0 && f.Applied {
		s.AskedAt = f.Now
	}

	if current := &s.DNSKEY[len(s.DNSKEY)-1]; current.TTL < f.KeyTTL {
		current.TTL = f.KeyTTL
	}
	for i := range s.Signing {
		if v := &s.Signing[i]; v.Stopped == 0 && v.TTL < f.ZoneTTL {
			v.TTL = f.ZoneTTL
		}
	}
	if s.Resigning() && f.Swept {
		s.Signing[len(s.Signing)-2].Stopped = f.Now
	}

	used := s.Want | s.Ask
	for _, list := range [][]Version{s.DNSKEY, s.Signing, s.DS, s.Others} {
		for i := range list {
			used |= list[i].Keys
		}
	}
	for _, keys := range s.Asked {
		used |= keys
	}

	s.Keys = slices.Clone(s.Keys)
	for i := range s.Keys {
		switch k := &s.Keys[i]; {
		case used&(1<<k.ID) != 0:
			k.Unused = 0
		case k.Unused == 0:
			k.Unused = f.Now
		}
	}
	return s
}

// expireVersions marks stopped versions as ended once all nodes have applied the state, and drops
// those that are no longer cached.
func expireVersions(list []Version, f Facts) []Version {
	list = slices.Clone(list)
	for i := range list {
		if v := &list[i]; v.Stopped != 0 && v.Ended == 0 && f.Applied {
			v.Ended = f.Now
		}
	}
	n := len(list)
	return append(slices.DeleteFunc(list[:n-1:n-1], func(v Version) bool { return !v.mayBeCached(f) }), list[n-1])
}

// move makes the first safe move toward the goal.
func (s State) move(f Facts) (State, Move) {
	published := s.Published()
	if add := s.Want &^ published; add != 0 && s.mayMoveKeys(published|add, f) {
		return s.publish(published|add, f), Publish
	}

	if signing, ok := s.nextSigners(f); ok {
		s.Signing = append(s.Signing, Version{Keys: signing, Since: f.Now, TTL: f.ZoneTTL})
		return s, Resign
	}

	if ask := s.nextRequest(f); ask != s.Ask {
		if !slices.Contains(s.Asked, s.Ask) {
			s.Asked = append(slices.Clone(s.Asked), s.Ask)
		}
		s.Ask = ask
		s.AskedAt = 0
		return s, Ask
	}

	for _, k := range s.Keys {
		leaving := Set(1) << k.ID & published &^ s.Want
		if same := s.keysOf(1 << (k.Algorithm & 31)); leaving != 0 && same&s.Want == 0 {
			leaving = same & published // each published algorithm needs its signatures (RFC 4035 section 2.2)
		}
		if leaving != 0 && s.mayMoveKeys(published&^leaving, f) {
			return s.publish(published&^leaving, f), Retire
		}
	}
	return s, None
}

// nextRequest returns the keys for which to request a DS now. The request for a withheld key is
// withdrawn, unless the parent zone has fulfilled it already.
func (s *State) nextRequest(f Facts) Set {
	if ask := s.KSKs(s.Want); ask != s.Ask && ask&f.Withheld == 0 && s.mayAsk(ask, f) {
		return ask
	}
	if s.Ask&f.Withheld&^last(s.DS).Keys != 0 {
		return 0
	}
	return s.Ask
}

func (s State) publish(keys Set, f Facts) State {
	s.DNSKEY[len(s.DNSKEY)-1].Stopped = f.Now
	s.DNSKEY = append(s.DNSKEY, Version{Keys: keys, Since: f.Now, TTL: f.KeyTTL})
	return s
}

// nextSigners returns the next safe set of signing keys. In order of preference, these are the
// wanted keys, the current keys with those of one algorithm replaced, or the current keys plus
// those of a new algorithm. The last option signs each RRset twice.
func (s *State) nextSigners(f Facts) (Set, bool) {
	current := s.Signers()
	want := s.ZSKs(s.Want)
	if current == want || s.Resigning() {
		return 0, false
	}
	if s.maySign(want, f) {
		return want, true
	}
	for rest := s.algorithms(current); rest != 0; rest &= rest - 1 {
		one := s.keysOf(rest & -rest)
		if next := current&^one | want&one; next != current && want&one != 0 && s.maySign(next, f) {
			return next, true
		}
	}
	if more := want &^ current; s.algorithms(more)&^s.algorithms(s.Published()) != 0 && s.maySign(current|more, f) {
		return current | more, true
	}
	return 0, false
}

// keysOf returns the keys whose algorithm is in the given bit mask.
func (s *State) keysOf(algorithms uint32) Set {
	return s.keysWhere(func(k Key) bool { return algorithms&(1<<(k.Algorithm&31)) != 0 })
}
