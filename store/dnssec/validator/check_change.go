package validator

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Signing describes the result of signing a change, before it is proposed.
type Signing struct {
	Ops     []record.Op // of the signer; the content already includes the change itself
	Touched []Touched   // RRsets that the change modified or removed
	Whole   bool        // the change replaces the whole zone
	Partly  bool        // the initial signing is incomplete, so only signatures are checked
	Most    int         // maximum number of names to check if the whole zone, its keys or its chain change
}

// maxDescendants is the maximum number of names to check below a changed delegation or DNAME.
const maxDescendants = 10_000

// Check returns the problems that the zone would have after s. It verifies each new signature and
// checks the denial records of each touched name and its predecessor, or of all names if the keys
// or the chain change. Existing signatures are assumed to be valid.
func (z *Zone) Check(s *Signing) []Problem {
	next := *z
	next.Content = After(z.Content, s.Ops)
	next.Verified = true
	c := next.newChecker()
	if c == nil { // unsigned zone
		return nil
	}
	scope := c.scopeOf(s)
	c.sets = slices.Grow(c.sets, len(c.fresh))
	previous := z.Get(c.apexKey, record.TypeDNSKEY)
	keys := c.Get(c.apexKey, record.TypeDNSKEY)
	if scope.keys && keys != nil && !s.Partly {
		c.checkKeySet(keys, previous)
	}
	switch {
	case keys == nil, s.Partly: // served as unsigned
		for _, key := range scope.names {
			c.queueSigned(key)
		}
	case s.Whole, !sameData(keys, previous), !sameData(c.Get(c.apexKey, record.TypeNSEC3PARAM), z.Get(c.apexKey, record.TypeNSEC3PARAM)):
		w := Walk{from: c.apexKey}
		w.checkNames(c, s.Most)
		scope.hashes = nil
	default:
		for _, key := range c.withNeighbors(scope.names, s.Touched) {
			c.checkName(key)
		}
		c.checkNSEC3Links(scope.hashes)
	}
	for _, t := range append(scope.inactive, scope.hashes...) {
		c.queue(t.Key, t.Type)
	}
	c.verifyQueued()
	return c.problems
}

// changeScope lists the records that a Signing affects.
type changeScope struct {
	names    [][]byte  // sorted, without duplicates
	hashes   []Touched // NSEC3 records of the active chain
	inactive []Touched // NSEC and NSEC3 records of an inactive chain
	keys     bool      // DNSKEY, CDS or CDNSKEY is affected
}

// scopeOf classifies the RRsets that s affects and marks them as newly signed.
func (c *checker) scopeOf(s *Signing) (scope changeScope) {
	c.fresh = make(map[string]struct{}, len(s.Ops)+len(s.Touched))
	add := func(key []byte, t record.Type) {
		if c.isFresh(key, t) {
			return
		}
		c.fresh[setID(key, t)] = struct{}{}
		switch {
		case t == record.TypeNSEC3 && c.param != nil:
			scope.hashes = append(scope.hashes, Touched{key, t})
		case t == record.TypeNSEC3, t == record.TypeNSEC && c.param != nil:
			scope.inactive = append(scope.inactive, Touched{key, t})
		default:
			scope.names = append(scope.names, key)
			if t == record.TypeDNSKEY || t == record.TypeCDS || t == record.TypeCDNSKEY {
				scope.keys = true
			}
		}
	}

	for i := range s.Ops {
		if op := &s.Ops[i]; op.Kind == record.OpSign || op.Kind.ChangesRecords() { // not a setting
			add(op.Name.Key(), op.Type)
			c.checkDenialTTL(op)
		}
	}
	for i := 0; i < len(s.Touched) && !s.Whole; i++ {
		add(s.Touched[i].Key, s.Touched[i].Type)
	}

	slices.SortFunc(scope.names, bytes.Compare)
	scope.names = slices.CompactFunc(scope.names, bytes.Equal)
	return scope
}

// checkDenialTTL checks the TTL of a new NSEC or NSEC3 (RFC 9077 section 3).
func (c *checker) checkDenialTTL(op *record.Op) {
	if op.Kind != record.OpReplaceRRset || (op.Type != record.TypeNSEC && op.Type != record.TypeNSEC3) {
		return
	}
	soa := c.Get(c.apexKey, record.TypeSOA)
	numbers, _ := record.ParseSOA(soa.First())
	if limit := min(soa.TTL(), numbers.Minimum); op.TTL > limit {
		c.report(op.Name, op.Type, " has a TTL of %d, which exceeds the negative TTL of %d", op.TTL, limit)
	}
}

// withNeighbors adds the names whose denial records a change may invalidate: the predecessors of
// touched names, and the descendants of a touched delegation or DNAME.
func (c *checker) withNeighbors(names [][]byte, touched []Touched) [][]byte {
	for i, t := range touched {
		if c.param == nil && (i == 0 || !bytes.Equal(t.Key, touched[i-1].Key)) {
			names = append(names, c.predecessor(t.Key))
		}
		if t.Type != record.TypeDNAME && (t.Type != record.TypeNS || len(t.Key) == len(c.apexKey)) {
			continue
		}
		at := t.Key
		for range maxDescendants {
			at = c.After(OfData, at, nil)
			if at == nil || !bytes.HasPrefix(at, t.Key) {
				break
			}
			names = append(names, at)
		}
	}
	slices.SortFunc(names, bytes.Compare)
	return slices.CompactFunc(names, bytes.Equal)
}

// queueSigned queues the NSEC and the signed RRsets of a name for verification.
func (c *checker) queueSigned(key []byte) {
	c.nodes = c.Node(key, c.nodes[:0])
	for _, ts := range c.nodes {
		if ts.Set.SigCount() > 0 {
			c.queueSet(key, c.owner(key), ts)
		}
	}
	c.queue(key, record.TypeNSEC)
}

// checkNSEC3Links checks the added NSEC3 records and the predecessors of removed ones.
func (c *checker) checkNSEC3Links(sets []Touched) {
	for _, t := range sets {
		key := t.Key
		if c.Get(key, t.Type) == nil {
			key = previousNSEC3(c, t.Key)
		}
		if key != nil && !c.skip {
			c.checkNSEC3Link(key)
		}
	}
}

func sameData(a, b record.Set) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	ours := a.Data()
	theirs := b.Data()
	for ours.Next() {
		if !theirs.Next() || !bytes.Equal(ours.RData(), theirs.RData()) {
			return false
		}
	}
	return !theirs.Next()
}
