package draft

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Limits of a Content. They protect against an endless source (CVE-2016-6171).
const (
	// MaxRecords is the maximum number of records. Each uses about 80 bytes plus its name and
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

// entry is one record.
type entry struct {
	key   []byte      // key of the owner
	owner record.Name // as written
	t     record.Type // type of its RRset
	sig   bool        // an RRSIG of that RRset
	ttl   uint32
	seq   uint32 // order of insertion
	data  []byte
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

// Add adds a record and retains data, which must have passed record.CheckRData. It refuses names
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
		c.soa = data
	}
	e := entry{owner: owner, t: t, ttl: ttl, seq: uint32(len(c.entries)), data: data}
	if t == record.TypeRRSIG {
		e.t, e.sig = record.Covered(data), true
	}
	if n := len(c.entries); n > 0 && c.entries[n-1].owner == owner {
		e.owner, e.key = c.entries[n-1].owner, c.entries[n-1].key
	} else {
		e.key = owner.Key()
		c.size += len(owner) + len(e.key)
	}
	c.size += len(data)
	if len(c.entries) == c.bounds.Records || c.size > c.bounds.Octets {
		return fmt.Errorf("zone %v is %w: more than %d records or %d bytes", c.apex, ErrTooLarge, c.bounds.Records, c.bounds.Octets)
	}
	c.entries, c.sorted = append(c.entries, e), false
	return nil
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
		if e := &c.entries[i]; e.t == record.TypeNS && !e.sig && len(e.owner) == len(c.apex) && e.owner.Equal(c.apex) {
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
		for i := 0; i < len(c.entries); {
			set, n := firstRRset(c.entries[i:])
			i += n
			if !yield(set) {
				return
			}
		}
	}
}

func (c *Content) sort() {
	if !c.sorted {
		slices.SortFunc(c.entries, func(a, b entry) int {
			return cmp.Or(bytes.Compare(a.key, b.key), cmp.Compare(a.t, b.t), cmpBool(a.sig, b.sig),
				record.CompareRData(a.dataType(), a.data, b.data), bytes.Compare(a.data, b.data))
		})
		c.sorted = true
	}
}

// firstRRset returns the first RRset of sorted entries, and the number of its entries.
func firstRRset(entries []entry) (set record.RRset, n int) {
	first := &entries[0]
	set, seq := record.RRset{Owner: first.owner, Type: first.t, TTL: first.ttl}, first.seq
	for ; n < len(entries) && entries[n].t == first.t && bytes.Equal(entries[n].key, first.key); n++ {
		switch e := &entries[n]; {
		case !e.sig:
			if e.seq < seq {
				set.TTL, seq = e.ttl, e.seq
			}
			set.Data = appendUnique(e.t, set.Data, e.data)
		default:
			set.Sigs = appendUnique(record.TypeRRSIG, set.Sigs, e.data)
		}
	}
	return set, n
}

func cmpBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// appendUnique appends d to a sorted list, unless it equals the last element in canonical form.
func appendUnique(t record.Type, list [][]byte, d []byte) [][]byte {
	if n := len(list); n > 0 && record.EqualRData(t, list[n-1], d) {
		return list
	}
	return append(list, d)
}
