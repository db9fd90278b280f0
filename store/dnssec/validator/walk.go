package validator

import (
	"bytes"
	"fmt"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

const (
	msgUnsigned     = " is not signed: it has no DNSKEY"
	msgUnverifiable = " has key %d with unsupported algorithm %d or key size, so its signatures cannot be verified"
)

// Walk validates a zone in steps, between which the zone may change. The zero value starts at the
// apex.
type Walk struct {
	from    []byte // the next name; nil before the first step
	hashes  bool   // the walk is in the NSEC3 chain
	version any    // version of the zone in the first step
	changed bool   // the zone has changed since
	last    []byte
	matched int // number of names with an NSEC3
	total   int // number of NSEC3 records

	queue []signedSet // empty; its capacity is reused
}

// Step validates the next names, up to limit. It returns the number of valid signatures, the
// problems, and whether the walk is complete, in which case it restarts at the apex. version
// identifies the content of the zone, for example by its serial.
func (w *Walk) Step(z *Zone, version any, limit int) (valid int, problems []Problem, done bool) {
	c := z.newChecker()
	if c == nil {
		*w = Walk{}
		return 0, []Problem{{Name: z.Apex, Text: msgUnsigned}}, true
	}

	if w.hashes && (c.param == nil || c.skip) { // the chain has changed
		*w = Walk{}
	}
	if w.from == nil {
		*w = Walk{from: c.apexKey, version: version}
		if z.Next == nil {
			c.checkParentDS()
		} else { // skip the apex, which will change
			if c.param != nil && !c.skip && c.Get(c.nsec3Key(c.apexKey), record.TypeNSEC3) != nil {
				w.matched++
			}
			done = !w.advance(c)
		}
	} else {
		c.problems = c.problems[:0] // those of the apex were reported in the first step
	}

	w.changed = w.changed || w.version != version
	c.sets = append(w.queue, c.sets...)
	c.last = w.last
	c.matched = w.matched
	if done || w.checkNames(c, limit) {
		done = true
		*w = Walk{}
	} else {
		w.last = c.last
		w.matched = c.matched
		w.queue = c.sets[:0]
	}

	c.verifyQueued()
	return c.valid, c.problems, done
}

// checkNames checks up to limit names and reports whether the walk is complete.
func (w *Walk) checkNames(c *checker, limit int) (done bool) {
	for n := 0; n < limit && !done; n++ {
		if w.hashes {
			w.total++
			c.checkNSEC3Link(w.from)
			c.queue(w.from, record.TypeNSEC3)
		} else {
			c.checkName(w.from)
		}
		done = !w.advance(c)
	}
	surplus := w.total - c.matched
	if done && w.changed && w.hashes { // the two numbers are from different versions
		surplus = c.Zone.countSurplusNSEC3()
	}
	if done && surplus > 0 {
		c.report(c.Apex, 0, " has %d NSEC3 records that match no name", surplus)
	}
	return done
}

// countSurplusNSEC3 returns the number of NSEC3 records that match no name. It visits the whole zone
// at once, but verifies no signatures.
func (z *Zone) countSurplusNSEC3() int {
	c := z.newChecker()
	total := 0
	for key := c.apexKey; key != nil; key = c.After(OfData, key, nil) {
		kind, _ := c.kindOf(key)
		c.nodes = c.Node(key, c.nodes[:0])
		c.checkHashedName(key, kind)
		c.problems = c.problems[:0]
	}
	for key := c.After(OfNSEC3, c.apexKey, nil); key != nil; key = c.After(OfNSEC3, key, nil) {
		total++
	}
	return total - c.matched
}

// advance moves to the next name and reports whether there is one.
func (w *Walk) advance(c *checker) bool {
	if w.hashes {
		w.from = c.After(OfNSEC3, w.from, nil)
		return w.from != nil
	}
	data := c.After(OfData, w.from, nil)
	if c.param == nil { // with NSEC3, NSEC records are not served
		if nsec := c.After(OfNSEC, w.from, nil); data == nil || (nsec != nil && bytes.Compare(nsec, data) < 0) {
			data = nsec
		}
	}
	w.from = data
	if data != nil {
		return true
	}
	if c.param == nil || c.skip {
		return false
	}
	w.from = c.After(OfNSEC3, c.apexKey, nil)
	w.hashes = true
	return w.from != nil
}

// checkName checks all records of a name.
func (c *checker) checkName(key []byte) {
	kind, _ := c.kindOf(key)
	c.nodes = c.Node(key, c.nodes[:0])
	owner := c.owner(key)
	for _, ts := range c.nodes {
		isDelegationDS := kind == delegation && ts.Type == record.TypeDS
		if isDelegationDS && c.Lost != nil && c.Lost(owner, ts.Set) {
			c.report(owner, ts.Type, msgUnmatchedDS)
		}
		if kind.signs(ts.Type) {
			c.queueSet(key, owner, ts)
		} else if ts.Set.SigCount() > 0 {
			c.warn(KindUnused, owner, ts.Type, " is signed but not authoritative: there is a delegation or DNAME at or above it")
		}
	}

	InViews(c.Content, key, func(_ string, t record.Type, set record.Set) {
		if kind.signs(t) {
			c.sets = append(c.sets, signedSet{owner: owner, t: t, set: set, fresh: c.isFresh(key, record.TypeView)})
		}
	})

	switch {
	case c.skip:
	case c.param != nil:
		c.checkHashedName(key, kind)
	default:
		c.checkNSEC(key, kind)
		c.queue(key, record.TypeNSEC)
	}
}

// queue queues an RRset for verification if it exists.
func (c *checker) queue(key []byte, t record.Type) {
	if set := c.Get(key, t); set != nil {
		c.queueSet(key, c.owner(key), record.TypeSet{Type: t, Set: set})
	}
}

func (c *checker) queueSet(key []byte, owner record.Name, ts record.TypeSet) {
	checksOnlyTouched := c.external != nil && c.fresh != nil
	if checksOnlyTouched && !c.isFresh(key, ts.Type) && !c.isFresh(key, allTypes) {
		return // unchanged since it was validated
	}
	c.sets = append(c.sets, signedSet{owner: owner, t: ts.Type, set: ts.Set, fresh: c.isFresh(key, ts.Type)})
}

// isFresh reports whether an RRset is newly signed.
func (c *checker) isFresh(key []byte, t record.Type) bool {
	var buf [record.MaxKey + 3]byte
	_, fresh := c.fresh[string(record.AppendTypeKey(append(buf[:0], key...), t))]
	return fresh
}

// namesPerStep is the number of names that Verify checks before it verifies their signatures.
const namesPerStep = 10_000

// Verify validates a whole zone at the time now, in Unix nanoseconds. It returns the number of
// valid signatures and up to limit messages about missing, wrong, superfluous or expiring records,
// and keys whose signatures cannot be verified. A final message counts the omitted ones.
func Verify(c Content, apex record.Name, now int64, limit int) (signatures int, problems []string) {
	z := &Zone{Content: c, Apex: apex, Now: now}
	return z.verifyWhole(limit)
}

// VerifyActiveChain is like Verify, but ignores the NSEC3 chains and NSEC3PARAM records that responses
// do not use. Other signers have these while they change the parameters.
func VerifyActiveChain(c Content, apex record.Name, now int64, limit int) (signatures int, problems []string) {
	z := &Zone{Content: c, Apex: apex, Now: now}
	z.selectActiveChain()
	return z.verifyWhole(limit)
}

func (z *Zone) verifyWhole(limit int) (signatures int, problems []string) {
	apex := z.Apex
	var w Walk
	more := 0
	for _, dnskey := range z.apexState(apex.Key()).Keys {
		if k := NewKey(dnskey); k.isUnverifiable() {
			problems = append(problems,
				Problem{Name: apex, Type: record.TypeDNSKEY, Text: fmt.Sprintf(msgUnverifiable, k.tag, k.algorithm)}.String())
		}
	}

	for done := false; !done; {
		var valid int
		var found []Problem
		valid, found, done = w.Step(z, nil, namesPerStep)
		signatures += valid
		for _, p := range found {
			if len(problems) < max(limit, 1) {
				problems = append(problems, p.String())
			} else {
				more++
			}
		}
	}

	if more > 0 {
		problems = append(problems, phrase.AndMore("", more))
	}
	return signatures, problems
}
