package dnssec

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// An orphan is an NSEC3 record whose name no longer exists. It makes resolvers reject the NXDOMAIN
// for that name. A hash does not reveal its name, so only the hashes of all names identify it.

// minOrphansPerStep overrides a lower limit of a step, since SignDue hashes all names again in each
// step with orphans.
const minOrphansPerStep = 256

// eachHash calls fn with the NSEC3 hash of each name with data and of each empty non-terminal.
func (s *signing) eachHash(fn func(hash [hashSize]byte)) {
	var previous, spare []byte
	for key := bytes.Clone(s.apex); ; {
		for at := key; ; {
			s.wire, _ = record.AppendKeyName(s.wire[:0], at)
			fn(hashWire(s.param, s.wire))
			if len(at) == len(s.apex) {
				break
			}
			at = record.ParentKey(at)
			if bytes.HasPrefix(previous, at) {
				break
			}
		}

		spare = previous
		previous = key
		key = s.c.After(OfData, previous, spare)
		if key == nil {
			return
		}
	}
}

// findOrphans returns the keys of all orphans in the order of the chain.
func (s *signing) findOrphans() (keys [][]byte) {
	if s.param == nil {
		return nil
	}
	unmatched := make(map[[hashSize]byte]bool)
	hasMalformed := false
	s.eachNSEC3(func(_, hash []byte) {
		if hash == nil {
			hasMalformed = true
			return
		}
		unmatched[[hashSize]byte(hash)] = true
	})
	s.eachHash(func(hash [hashSize]byte) { delete(unmatched, hash) })
	if len(unmatched) == 0 && !hasMalformed {
		return nil
	}
	s.eachNSEC3(func(key, hash []byte) {
		if hash == nil || unmatched[[hashSize]byte(hash)] {
			keys = append(keys, key)
		}
	})
	return keys
}

// eachNSEC3 calls fn with the key of each NSEC3 and its hash, which is nil if the owner is malformed.
func (s *signing) eachNSEC3(fn func(key, hash []byte)) {
	for key := s.c.After(OfNSEC3, s.apex, nil); key != nil; key = s.c.After(OfNSEC3, key, nil) {
		fn(key, s.hashOf(key))
	}
}

// confirmOrphans returns links without those of orphans whose name has been added since they were
// found.
func (s *signing) confirmOrphans(links []link) []link {
	if !slices.ContainsFunc(links, func(l link) bool { return l.isOrphan }) {
		return links
	}
	hasName := make(map[[hashSize]byte]bool)
	hashOf := func(l link) (hash [hashSize]byte) {
		copy(hash[:], s.hashOf(l.key))
		return hash
	}
	for _, l := range links {
		if l.isOrphan {
			hasName[hashOf(l)] = false
		}
	}
	s.eachHash(func(hash [hashSize]byte) {
		if _, isSuspect := hasName[hash]; isSuspect {
			hasName[hash] = true
		}
	})
	return slices.DeleteFunc(links, func(l link) bool { return l.isOrphan && hasName[hashOf(l)] })
}
