package dnssec

import (
	"bytes"
	"math"

	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// maxWalk is the maximum number of names in one step of a walk. It takes about 20 ms. Only tests
// change it.
var maxWalk = 10_000

// Due performs one step of a walk over the zone. It returns, in key order, the RRsets that Sign
// must update: those with missing or due signatures, signatures of inactive keys, or a missing,
// wrong or superfluous NSEC or NSEC3. The step ends after limit RRsets or maxWalk names, so it may
// find nothing. from is nil for the first step and then the previous next, which is nil at the end.
//
// To sign a zone initially, alternate Due and Sign with no Published keys, then publish the keys.
// If that takes several steps, a Pass needs fewer signatures.
func (z *Zone) Due(c Content, from []byte, now int64, limit int) (touched []Touched, next []byte) {
	s, err := z.newSigning(c, now, math.MaxInt)
	if err != nil {
		return nil, nil // Sign reports the error
	}
	if from == nil {
		s.updateApex(nil)
		touched = s.takePending(touched, s.apex)
	}
	next = s.walk(from, s.param == nil, func(key []byte, _ byte) bool {
		s.updateName(candidate{key: key})
		s.updateNSEC3Chain()
		touched = s.takePending(touched, key)
		return len(touched) < limit
	})
	return touched, next
}

// CursorKey returns the key of the name at a cursor returned by Due. It is nil at the start and end
// of a walk, and while the walk is in the NSEC3 chain.
func CursorKey(cursor []byte) []byte {
	if len(cursor) == 0 || cursor[0] != walkNames {
		return nil
	}
	return cursor[1:]
}

// takePending appends the RRsets for which s has queued work at a name, and clears the queue. The
// type VIEW is repeated for each RRset of a view or weighted address, so that limits count them.
func (s *signing) takePending(touched []Touched, key []byte) []Touched {
	if len(s.sets)+len(s.ops) == 0 {
		return touched
	}

	key = bytes.Clone(key)
	add := func(t record.Type) {
		n := len(touched)
		isRepeated := n > 0 && touched[n-1].Type == t && bytes.Equal(touched[n-1].Key, key)
		if !isRepeated || t == record.TypeView {
			touched = append(touched, Touched{Key: key, Type: t})
		}
	}

	for _, set := range s.sets {
		if set.view != "" {
			add(record.TypeView)
			continue
		}
		add(set.t)
	}
	for _, op := range s.ops {
		if op.Kind != record.OpReplaceRRset { // already in s.sets
			add(op.Type)
		}
	}
	s.clearPending()
	return touched
}

func (s *signing) clearPending() {
	s.sets = s.sets[:0]
	s.ops = s.ops[:0]
	s.count = 0
}

// walk visits the owners of data or NSEC records and then, if hashes is set, those of NSEC3
// records. It starts after the cursor from, or at the apex if that is nil, and stops when visit
// returns false or after maxWalk names. It returns the next cursor, or nil at the end.
func (s *signing) walk(from []byte, hashes bool, visit func(key []byte, phase byte) bool) (next []byte) {
	at := s.apex
	phase := byte(walkNames)
	if from != nil {
		phase = from[0]
		at = s.nextOwner(from[1:], phase)
	}
	for n := 1; ; n++ {
		if at == nil && phase == walkNames && hashes {
			phase = walkHashes
			at = s.nextOwner(s.apex, phase)
		}
		if at == nil {
			return nil
		}
		if !visit(at, phase) || n >= maxWalk {
			return append([]byte{phase}, at...)
		}
		at = s.nextOwner(at, phase)
	}
}

// Phases of a walk, stored in the first byte of a cursor.
const (
	walkNames  = 'n'
	walkHashes = 'h'
)

// nextOwner returns the owner after key in a phase of the walk.
func (s *signing) nextOwner(key []byte, phase byte) []byte {
	if phase == walkHashes {
		return s.c.After(OfNSEC3, key, nil)
	}
	data := s.c.After(OfData, key, nil)
	nsec := s.c.After(OfNSEC, key, nil)
	if data == nil || (nsec != nil && bytes.Compare(nsec, data) < 0) {
		return nsec
	}
	return data
}

// Unsign returns the operations that remove signatures, NSEC and NSEC3 records and our keys. It
// works in steps like Due.
func (z *Zone) Unsign(c Content, from []byte, limit int) (ops []record.Op, next []byte) {
	withoutKeys := *z
	withoutKeys.Published = nil
	withoutKeys.Withdrawn = append(z.Withdrawn[:len(z.Withdrawn):len(z.Withdrawn)], z.Published...)
	s := &signing{names: names{c: c, apex: z.Apex.Key()}, zone: &withoutKeys, apexName: z.Apex.Lower()}

	if from == nil {
		for _, o := range withoutKeys.wantedApexSets(c, s.apex) {
			switch existing := c.Get(s.apex, o.t); {
			case existing == nil:
			case len(o.data) == 0:
				s.remove(s.apexName, o.t)
			case sameData(existing, o.data):
				s.strip(s.apexName, record.TypeSet{Type: o.t, Set: existing})
			default: // keep the keys of other signers
				s.ops = append(s.ops, s.op(record.OpReplaceRRset, s.apexName, o.t, existing.TTL(), o.data))
				s.strip(s.apexName, record.TypeSet{Type: o.t, Set: existing})
			}
		}
	}

	next = s.walk(from, true, func(key []byte, phase byte) bool {
		owner := s.owner(key)
		s.nodes = c.Node(key, s.nodes[:0])
		for _, ts := range s.nodes {
			if !(len(key) == len(s.apex) && isManaged(ts.Type)) {
				s.strip(owner, ts)
			}
		}
		validator.InViews(c, key, func(view string, t record.Type, set record.Set) { s.stripInView(owner, view, t, set) })
		t := record.TypeNSEC
		if phase == walkHashes {
			t = record.TypeNSEC3
		}
		if c.Get(key, t) != nil {
			s.remove(owner, t)
		}
		return len(s.ops) < limit
	})
	return s.ops, next
}
