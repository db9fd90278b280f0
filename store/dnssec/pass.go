package dnssec

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Pass finds the due RRsets of a large zone in steps, for SignDue. Unlike Due, it returns the NSEC3
// records after all others, in the order of their hashes. In the order of their names, each new one
// would need another signature for its predecessor, and be written to a random page.
//
// The zone may change between steps, since SignDue determines the records from the content that it
// is given. The zero value starts at the apex.
type Pass struct {
	// Hidden reports that the content is not served, although the zone publishes keys.
	Hidden bool

	cursor   []byte // of the walk
	walked   bool   // only deferred links and orphans remain
	records  int    // number of records visited
	deferred []deferredLink
	names    []byte // keys of the deferred names without the apex, each after its length

	searched bool     // the chain was searched for orphans, which is the last phase
	orphans  [][]byte // keys of those that remain
}

// deferredLink is a name whose NSEC3 is due.
type deferredLink struct {
	hash uint64 // the first characters of the hashed owner name
	at   int    // offset in Pass.names
}

// Step returns about limit due RRsets, or none if it has visited many names without finding any.
// done reports whether the pass is complete, in which case the next step starts another one. An
// NSEC3 record is identified by the name that it belongs to, or by its owner if that name does not
// exist.
func (p *Pass) Step(z *Zone, c Content, now int64, limit int) (due []Touched, done bool) {
	s, err := z.newSigning(c, now, math.MaxInt)
	if err != nil {
		*p = Pass{Hidden: p.Hidden}
		return nil, true // SignDue reports the error
	}

	if p.walked {
		due = p.takeDeferred(s.apex, limit)
	} else {
		due = p.walk(s, limit)
	}
	isWalkDone := p.walked && len(p.deferred) == 0
	if isWalkDone && len(due) == 0 {
		due = p.takeOrphans(s, max(limit, minOrphansPerStep))
	}

	areOrphansDone := s.param == nil || (p.searched && len(p.orphans) == 0)
	done = isWalkDone && areOrphansDone
	if done {
		*p = Pass{Hidden: p.Hidden}
	}
	return due, done
}

// Progress returns the approximate number of records that the pass has finished.
func (p *Pass) Progress() int { return max(0, p.records-len(p.deferred)) }

// walk visits the next names.
func (p *Pass) walk(s *signing, limit int) (due []Touched) {
	if p.cursor == nil {
		s.updateApex(nil)
		due = s.takePending(due, s.apex)
	}
	hasKeys := len(s.zone.Published) > 0 || s.c.Get(s.apex, record.TypeDNSKEY) != nil
	isServed := hasKeys && !p.Hidden && s.zone.Denial != NSEC
	s.previous = CursorKey(p.cursor)
	p.cursor = s.walk(p.cursor, s.param == nil, func(key []byte, _ byte) bool {
		s.updateName(candidate{key: key})
		s.previous = key
		due = s.takePending(due, key)
		links := s.links
		for i := range links {
			switch isDue, isWrong := s.checkLink(links[i : i+1]); {
			case isWrong && isServed: // the name does not validate without it
				due = append(due, Touched{Key: links[i].name, Type: record.TypeNSEC3})
			case isDue:
				p.deferLink(&links[i], len(s.apex))
			}
		}
		s.links = links[:0]
		return len(due) < limit
	})
	p.records += s.visited
	if p.cursor == nil {
		p.walked = true
		slices.SortFunc(p.deferred, func(a, b deferredLink) int { return cmp.Compare(a.hash, b.hash) })
	}
	return due
}

// checkLink reports whether the NSEC3 of one link or its predecessor needs work, and whether that
// is more than new signatures.
func (s *signing) checkLink(one []link) (isDue, isWrong bool) {
	if s.nsec3At(one[0].key) == nil {
		return one[0].exists, one[0].exists
	}
	s.links = one
	s.updateNSEC3Chain()
	isDue = len(s.sets)+len(s.ops) > 0
	isWrong = len(s.ops) > 0
	s.clearPending()
	return isDue, isWrong
}

func (p *Pass) deferLink(l *link, apexLen int) {
	p.deferred = append(p.deferred, deferredLink{binary.BigEndian.Uint64(l.key[apexLen:]), len(p.names)})
	p.names = append(binary.BigEndian.AppendUint16(p.names, uint16(len(l.name)-apexLen)), l.name[apexLen:]...)
}

// takeDeferred removes and returns up to limit deferred links.
func (p *Pass) takeDeferred(apex []byte, limit int) []Touched {
	due := make([]Touched, min(limit, len(p.deferred)))
	for i := range due {
		name := p.names[p.deferred[i].at:]
		name = name[2 : 2+binary.BigEndian.Uint16(name)]
		due[i] = Touched{Key: append(bytes.Clone(apex), name...), Type: record.TypeNSEC3}
	}
	p.deferred = p.deferred[len(due):]
	return due
}

// takeOrphans removes and returns up to limit orphans. The first call searches for them.
func (p *Pass) takeOrphans(s *signing, limit int) []Touched {
	if !p.searched {
		p.orphans = s.findOrphans()
		p.searched = true
	}
	due := make([]Touched, min(limit, len(p.orphans)))
	for i := range due {
		due[i] = Touched{Key: p.orphans[i], Type: record.TypeNSEC3}
	}
	p.orphans = p.orphans[len(due):]
	return due
}
