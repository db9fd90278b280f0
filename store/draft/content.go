package draft

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Limits of a Content. They protect against an endless source (CVE-2016-6171).
const (
	// MaxRecords is the maximum number of records. Each uses about 50 bytes plus its name and
	// rdata.
	MaxRecords = 10_000_000
	// MaxOctets is the maximum total size of names and rdata in bytes.
	MaxOctets = 1 << 30
)

// ErrTooLarge is wrapped by the error for a Content that exceeds its bounds.
var ErrTooLarge = errors.New("too large")

// ErrContent is wrapped by all errors about records that do not form a valid zone.
var ErrContent = errors.New("not a zone")

// Bounds limits a Content. Zero fields mean MaxRecords and MaxOctets.
type Bounds struct {
	Records, Octets int
}

// entry is one record. It has no pointers, so that the garbage collector need not scan millions.
type entry struct {
	name ref // the key of the owner, followed by the owner as written
	data ref
	ttl  uint32
	seq  uint32      // order of insertion
	t    record.Type // type of its RRset
	sig  bool        // an RRSIG of that RRset
}

// dataType returns the type of the record, which is RRSIG for signatures.
func (e *entry) dataType() record.Type {
	if e.sig {
		return record.TypeRRSIG
	}
	return e.t
}

// Content collects all records of a zone, in any order. It is not safe for concurrent use.
type Content struct {
	apex    record.Name
	bounds  Bounds
	entries []entry
	arena   arena
	size    int
	sorted  bool
	soa     []byte

	automatic *RecordSet // see MarkAutomatic; may be nil
}

// Effective returns b with zero or excessive fields set to the maximum.
func (b Bounds) Effective() Bounds {
	if b.Records <= 0 || b.Records > MaxRecords {
		b.Records = MaxRecords
	}
	if b.Octets <= 0 || b.Octets > MaxOctets {
		b.Octets = MaxOctets
	}
	return b
}

// New returns an empty Content for the zone apex.
func New(apex record.Name, bounds Bounds) *Content {
	return &Content{apex: apex.Lower(), bounds: bounds.Effective()}
}

// Apex returns the apex in lower case.
func (c *Content) Apex() record.Name { return c.apex }

// Records returns the number of records added.
func (c *Content) Records() int { return len(c.entries) }

// SOA returns the rdata of the SOA record, or nil if none was added.
func (c *Content) SOA() []byte { return c.soa }

// Serial returns the SOA serial.
func (c *Content) Serial() uint32 {
	soa, _ := record.ParseSOA(c.soa)
	return soa.Serial
}

// Add adds a record and copies data, which must have passed record.CheckRData. It refuses names
// outside the zone, meta-types, a second SOA, and records that exceed the bounds.
func (c *Content) Add(owner record.Name, t record.Type, ttl uint32, data []byte) error {
	if err := CheckRecord(c.apex, owner, t, data); err != nil {
		return err
	}
	if ttl > record.MaxTTL {
		ttl = 0 // RFC 2181 section 8
	}
	if t == record.TypeSOA {
		if c.soa != nil {
			return errSecondSOA(c.apex, owner)
		}
		c.soa = bytes.Clone(data)
	}

	e := entry{t: t, ttl: ttl, seq: uint32(len(c.entries))}
	if t == record.TypeRRSIG {
		e.t = record.Covered(data)
		e.sig = true
	}

	// Consecutive records with the same owner share one copy of it.
	var buf [record.MaxKey]byte
	var key []byte
	isNewOwner := len(c.entries) == 0 || c.owner(&c.entries[e.seq-1]) != owner
	if isNewOwner {
		key = owner.AppendKey(buf[:0])
		c.size += len(owner) + len(key)
	}
	c.size += len(data)
	if len(c.entries) == c.bounds.Records || c.size > c.bounds.Octets {
		return fmt.Errorf("zone %v is %w: more than %d records or %d bytes", c.apex, ErrTooLarge, c.bounds.Records, c.bounds.Octets)
	}

	if isNewOwner {
		e.name = c.arena.add(key, []byte(owner))
	} else {
		e.name = c.entries[e.seq-1].name
	}
	e.data = c.arena.add(data)
	if len(c.entries) == cap(c.entries) {
		c.entries = slices.Grow(c.entries, len(c.entries)) // append would copy large lists five times
	}

	c.entries = append(c.entries, e)
	c.sorted = false
	return nil
}

func (c *Content) key(e *entry) []byte { return c.arena.get(e.name) }

func (c *Content) owner(e *entry) record.Name {
	return record.Name(c.arena.getString(c.arena.next(e.name)))
}

func (c *Content) data(e *entry) []byte { return c.arena.get(e.data) }

// sameRRset reports whether two records or signatures belong to the same RRset.
func (c *Content) sameRRset(a, b *entry) bool {
	return a.t == b.t && (a.name == b.name || bytes.Equal(c.key(a), c.key(b)))
}

// CheckRecord returns an error if a record cannot be part of the zone with that apex.
func CheckRecord(apex, owner record.Name, t record.Type, data []byte) error {
	switch {
	case !owner.In(apex):
		return fmt.Errorf("%w: %v is not inside %v", ErrContent, owner, apex)
	case t.Meta() && !t.Local():
		return fmt.Errorf("%w: %v at %v is a meta-type", ErrContent, t, owner)
	case t == record.TypeSOA && !owner.Equal(apex):
		return errSecondSOA(apex, owner)
	case t == record.TypeRRSIG:
		if covered := record.Covered(data); covered.Meta() || covered == record.TypeRRSIG {
			return fmt.Errorf("%w: an RRSIG at %v covers %v", ErrContent, owner, covered)
		}
	}
	return nil
}

func errSecondSOA(apex, owner record.Name) error {
	return fmt.Errorf("%w: additional SOA record at %v in zone %v", ErrContent, owner, apex)
}

// Check returns an error unless the apex has an SOA and an NS record.
func (c *Content) Check() error {
	if c.soa == nil {
		return fmt.Errorf("%w: %v has no SOA", ErrContent, c.apex)
	}
	for i := range c.entries {
		if e := &c.entries[i]; e.t == record.TypeNS && !e.sig && c.owner(e).Equal(c.apex) {
			return nil
		}
	}
	return fmt.Errorf("%w: %v has no NS at its apex", ErrContent, c.apex)
}

// RRsets iterates over the RRsets in canonical order of names, then by type. This is the order of a
// view of the store, except that the SOA is not first. If the records of an RRset have different
// TTLs, the first one added wins (RFC 2181 section 5.2).
func (c *Content) RRsets() iter.Seq[record.RRset] {
	c.sort()
	return func(yield func(record.RRset) bool) {
		var lists [][]byte
		for i := 0; i < len(c.entries); {
			if len(lists) == 0 {
				lists = make([][]byte, min(listBatch, len(c.entries)-i))
			}
			set, n := c.firstRRset(c.entries[i:], lists)
			i = i + n
			lists = lists[min(n, len(lists)):]
			if !yield(set) {
				return
			}
		}
	}
}

// listBatch is the number of elements that RRsets allocates at once for lists of records.
const listBatch = 256

// firstRRset returns the first RRset of sorted entries, and the number of its entries. Its lists
// use up to that many elements of space.
func (c *Content) firstRRset(entries []entry, space [][]byte) (set record.RRset, n int) {
	first := &entries[0]
	set = record.RRset{Name: c.owner(first), Type: first.t, TTL: first.ttl}
	seq := first.seq
	list := space[:0]
	records := 0

	for ; n < len(entries) && c.sameRRset(&entries[n], first); n++ {
		e := &entries[n]
		if !e.sig && e.seq < seq {
			set.TTL = e.ttl
			seq = e.seq
		}
		if n > 0 && entries[n-1].sig == e.sig && record.EqualRData(e.dataType(), list[len(list)-1], c.data(e)) {
			continue
		}
		list = append(list, c.data(e))
		if !e.sig {
			records++
		}
	}

	if records > 0 {
		set.Data = list[:records:records]
	}
	if len(list) > records {
		set.Sigs = slices.Clip(list[records:])
	}
	return set, n
}

// contentView provides the RRsets of zones.
type contentView interface {
	rrsetView
	RRsets(zone uint32, from record.Name) iter.Seq[record.RRset]
}

// IsPlaceholder reports whether a zone was created as a secondary zone, and has got no records since.
// It may have become a primary zone. Its serial and generated records do not count, since signing,
// a digest, an undelete and a restore change them. Neither does its MNAME.
//
// A zone that a restore has skipped is a placeholder until it gets another SOA record. Otherwise the
// first record that a client adds would replace the only copy, which a secondary has.
func IsPlaceholder(view contentView, zone record.Zone) bool {
	soa := view.Get(zone.ID, zone.Apex.Key(), record.TypeSOA)
	switch {
	case soa == nil:
		return false
	case record.IsSkippedSOA(soa.First()):
		return true
	case !record.IsPlaceholderSOA(soa.First()): // nearly all zones
		return false
	}

	for set := range (Generated{Digest: true, Signatures: true}).Without(zone.Apex, view.RRsets(zone.ID, "")) {
		if !isInitial(zone.Apex, &set) {
			return false
		}
	}
	return true
}

// rrsetView is the part of a view that reads single RRsets.
type rrsetView interface {
	Get(uint32, []byte, record.Type) record.Set
}

// IsSkipped reports whether a zone is the placeholder of one that a restore has skipped. Its lack of
// records says nothing about the real zone.
func IsSkipped(view rrsetView, zone record.Zone) bool {
	soa := view.Get(zone.ID, zone.Apex.Key(), record.TypeSOA)
	return soa != nil && record.IsSkippedSOA(soa.First())
}

// isInitial reports whether a secondary zone has an RRset before its first transfer.
func isInitial(apex record.Name, set *record.RRset) bool {
	if len(set.Data) != 1 || !set.Name.Equal(apex) {
		return false
	}
	if set.Type == record.TypeSOA {
		return set.TTL == 0 && record.IsPlaceholderSOA(set.Data[0])
	}
	return set.Type == record.TypeNS && record.Name(set.Data[0]) == record.Root
}

// Remove removes some records.
func (c *Content) Remove(records *RecordSet) {
	c.entries = slices.DeleteFunc(c.entries, func(e entry) bool { return records.Has(c.owner(&e), e.dataType(), c.data(&e)) })
}

// AtApex returns an RRset at the apex, which is empty if there is none.
func (c *Content) AtApex(t record.Type) record.RRset {
	for set := range c.RRsets() {
		if !set.Name.Equal(c.apex) {
			break // the apex sorts first
		}
		if set.Type == t {
			return set
		}
	}
	return record.RRset{}
}

// TypesAt returns the types of the RRsets at a name. It takes logarithmic time, once c is sorted.
func (c *Content) TypesAt(name record.Name) (types []record.Type) {
	c.sort()
	key := name.Key()
	first, _ := slices.BinarySearchFunc(c.entries, key, func(e entry, key []byte) int { return bytes.Compare(c.key(&e), key) })
	for i := first; i < len(c.entries) && bytes.Equal(c.key(&c.entries[i]), key); i++ {
		types = append(types, c.entries[i].t)
	}
	return slices.Compact(types)
}

// IsSealed reports whether a zone gets the signatures or the digest of c, which are only valid with all
// its records.
func (c *Content) IsSealed(generated Generated) bool {
	for set := range generated.Without(c.apex, c.RRsets()) {
		if !set.Name.Equal(c.apex) {
			break
		}
		if set.Type == record.TypeZONEMD || (set.Type == record.TypeSOA && len(set.Sigs) > 0) {
			return true
		}
	}
	return false
}

// SOAFirst yields the SOA record before all other RRsets, as required in zone files.
func SOAFirst(sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		for _, first := range []bool{true, false} {
			for set := range sets {
				if (set.Type == record.TypeSOA) == first && !yield(set) {
					return
				}
			}
		}
	}
}
