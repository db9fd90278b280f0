// Package lookup determines the answer to a query.
//
// It implements the algorithm of RFC 1034 section 4.3.2 with its extensions: wildcards (RFC 4592),
// DNAME (RFC 6672), negative answers (RFC 2308, RFC 8020), ANY (RFC 8482), and denial of existence
// in signed zones (RFC 4035 section 3.1, RFC 5155 section 7.2). Resolve is a pure function of a
// Reader and a Question. It returns one outcome and the RRsets of the three sections, without
// allocations, locks or reading a clock.
//
// The package must not depend on sockets, messages, size limits, bbolt or miekg/dns. Package
// nameserver handles truncation and compression.
package lookup

import (
	"encoding/binary"

	"github.com/eider-dns/eider/store/record"
)

// Reader provides the content of all zones at one applied index. The returned slices must not
// change while the Answer is in use. Keys have the format of record.AppendWireKey.
type Reader interface {
	// Zone returns the closest enclosing zone of a name, and the depths at which it contains zone
	// cuts, DNAMEs and wildcards; record.AnyDepths is always correct. If the client may not query
	// the zone, only KeyLen is set and ok is false.
	Zone(key []byte) (record.ZoneRef, bool)
	// Get returns one RRset, or nil if there is none. It supports NSEC and NSEC3.
	Get(zone uint32, key []byte, t record.Type) record.Set
	// Node appends all RRsets of a name to dst, except NSEC and NSEC3. The name must be at or below
	// the apex. It exists if the name or a descendant owns data.
	Node(zone uint32, key []byte, dst []record.TypeSet) (sets []record.TypeSet, exists bool)
	// Before returns the RRset of type t (NSEC or NSEC3) with the last owner at or before key. If
	// there is none before key, it returns the last one of the zone, or nil if the zone has none.
	// The owner's key is appended to buf.
	Before(zone uint32, key []byte, t record.Type, buf []byte) (owner []byte, set record.Set)
}

// Question is the question of a query in class IN.
type Question struct {
	Name   []byte      // valid uncompressed wire form, in any case; must not change while the Answer is in use
	Key    []byte      // store key of Name (record.AppendWireKey), if already known; must not change, either
	Type   record.Type // the caller handles transfers; other meta-types except ANY are types without records
	DNSSEC bool        // DO: include signatures and denial of existence (RFC 3225)
	// Answer ANY and RRSIG with all RRsets instead of one (RFC 8482 section 4.1); for transports
	// with a verified client address.
	All bool
	// Version identifies the content of the Reader, so that an Answer can reuse the NSEC3 records
	// of previous queries. It is 0 if that is unknown, or if closing the Reader invalidates its sets.
	Version uint64
}

// Outcome is the kind of result of a query.
type Outcome uint8

// The outcomes.
const (
	Refused     Outcome = iota // the name is in no local zone
	Success                    // the answer section contains the requested data
	Chain                      // the answer consists of aliases only: they lead out of the local zones, form a loop, or are too many
	NoData                     // the name exists, but not the type (RFC 2308 section 2.2)
	NXDomain                   // neither the name nor any name below it exists (RFC 8020)
	Referral                   // the name is at or below a zone cut
	Unavailable                // the zone has expired (record.ZoneRef.Down)
	YXDomain                   // a DNAME leads to a name that is too long (RFC 6672 section 2.2)
)

var outcomeNames = [...]string{"REFUSED", "SUCCESS", "CHAIN", "NODATA", "NXDOMAIN", "REFERRAL", "UNAVAILABLE", "YXDOMAIN"}

func (o Outcome) String() string {
	if int(o) < len(outcomeNames) {
		return outcomeNames[o]
	}
	return "OUTCOME?"
}

// Entry is one RRset of a section.
type Entry struct {
	Name     []byte // uncompressed wire form, in the case of the question or of the rdata that led to it
	Tail     int    // if Name is Question.Name[Tail:], that offset, for name compression; otherwise -1
	Type     record.Type
	TTL      uint32     // in seconds, for the records and their signatures
	Set      record.Set // nil for a synthesized CNAME, whose rdata is Target
	Target   []byte     // rdata of a CNAME that was synthesized from a DNAME
	Sigs     bool       // include the RRSIGs of Set
	OnlySigs bool       // include only the RRSIGs (QTYPE RRSIG)
	Required bool       // glue without which the referral cannot be followed (RFC 9471 section 2.1)
}

const (
	// MaxChain is the maximum number of aliases (CNAME or DNAME) that are followed. Resolvers have
	// a similar limit.
	MaxChain = 16
	// MaxGlue is the maximum number of address RRsets in a referral, except for required ones. More
	// would not fit into a UDP message.
	MaxGlue = 64
	// MaxRequired is the maximum number of address RRsets including required ones. It is higher,
	// since the client must be told if required glue does not fit (RFC 9471 section 2.1).
	MaxRequired = 1024
	// MaxIterations is the highest supported NSEC3 iteration count. Validators may treat zones with
	// more as insecure (RFC 9276 section 3.2). For such a zone, only an arbitrary NSEC3 record is
	// returned: its signed iteration count is what validators need, without it the answer would be
	// bogus, and the zone cannot consume CPU time for hashing.
	MaxIterations = 150

	// maxNames is the maximum number of names generated for one answer: one per followed DNAME, one
	// NSEC owner per wildcard, and four for the final name.
	maxNames = 2*MaxChain + 8
)

// Answer contains the result of a query and the working memory of Resolve. One goroutine may use it
// at a time, for any number of queries. The content is valid until the next call of Resolve, or
// until the Reader is closed.
type Answer struct {
	Outcome       Outcome
	Authoritative bool // AA: the first owner in the answer section is in a local zone (RFC 1034 section 4.3.1)

	// Synthesis is set if the answer was synthesized from a wildcard or a DNAME, and is the same
	// for all names below Question.Name[Synthesis:]. Otherwise it is -1.
	Synthesis int

	Answer     []Entry
	Authority  []Entry
	Additional []Entry

	// The position of the search, which changes with each alias.
	name       name          // current name: that of the question, then the target of each alias
	nsName     name          // name of a name server, for glue
	zone       uint32        // ID of the zone that contains name
	apexLabels int           // label count of its apex
	depths     record.Depths // label counts at which it has zone cuts, DNAMEs and wildcards

	questionZone       uint32 // ID of the zone that contains the name of the question
	questionApexLabels int    // label count of its apex; -1 if there is no such zone

	version                  uint64      // Question.Version
	apexNSEC3, wildcardNSEC3 cachedNSEC3 // kept from one query to the next (findCachedNSEC3)
	nextCloser               cachedNSEC3 // only a buffer for proveEncloser, which is not reused by the next query

	denial denial // of zone

	// sets are the RRsets of the name that was read last. Each call of readNode or addAddresses
	// overwrites the list, but a record.Set that was taken from it stays valid.
	sets []record.TypeSet

	// Buffers for temporary values. Each is overwritten by its next use.
	wildcardBuf [record.MaxKey + 2]byte                // result of wildcardKey
	ownerBuf    [record.MaxKey]byte                    // owner returned by Reader.Before
	hashKey     [record.MaxKey + hashLabelLen + 3]byte // key of a hashed owner name
	hashBuf     [record.MaxName + maxSalt + 2]byte     // input of SHA-1

	// nameBuf holds the names that entries refer to, and that exist in no record (allocName).
	nameBuf     [maxNames * record.MaxName]byte
	nameBufUsed int // number of used bytes in nameBuf
}

// Zone returns the ID of the zone that determined the outcome.
func (a *Answer) Zone() uint32 { return a.zone }

// QuestionZone returns the zone that contains the name of the question, regardless of aliases, and
// the label count of its apex. labels is -1 if there is none.
func (a *Answer) QuestionZone() (zone uint32, labels int) {
	return a.questionZone, a.questionApexLabels
}

// setSynthesis records that the answer to the question was synthesized below the ancestor with the
// given label count.
func (a *Answer) setSynthesis(labels int) {
	if a.name.isQuestion {
		a.Synthesis = a.name.ancestorOffset(labels)
	}
}

func (a *Answer) reset() {
	a.Outcome = Refused
	a.Authoritative = false
	a.Synthesis = -1
	a.Answer = a.Answer[:0]
	a.Authority = a.Authority[:0]
	a.Additional = a.Additional[:0]
	a.denial.known = false
	a.nameBufUsed = 0
	a.questionApexLabels = -1
}

// allocName returns memory for a name of n bytes that is valid as long as the answer, or nil if
// there is no more.
func (a *Answer) allocName(n int) []byte {
	if n > record.MaxName || a.nameBufUsed+n > len(a.nameBuf) {
		return nil
	}
	b := a.nameBuf[a.nameBufUsed : a.nameBufUsed : a.nameBufUsed+n]
	a.nameBufUsed += n
	return b
}

// newEntry returns an Entry for set, whose owner is the ancestor of the current name with the given
// label count.
func (a *Answer) newEntry(labels int, t record.Type, set record.Set, sigs bool) Entry {
	e := Entry{Name: a.name.ancestorWire(labels), Tail: -1, Type: t, TTL: set.TTL(), Set: set, Sigs: sigs}
	if a.name.isQuestion {
		e.Tail = a.name.ancestorOffset(labels)
	}
	return e
}

// soaFixedSize is the size of the fixed part of a SOA's rdata: serial, refresh, retry, expire,
// minimum.
const soaFixedSize = 5 * 4

// Expire returns the EXPIRE field of the zone that contains the queried name, in seconds: the time
// for which an isolated server may continue to serve the zone (RFC 1035 section 3.3.13). It uses a
// as temporary memory, so it must be called before Resolve.
func Expire(r Reader, q *Question, a *Answer) (seconds uint32, ok bool) {
	a.name.set(q.Name, true)
	ref, ok := a.zoneOf(r, q)
	if !ok {
		return 0, false
	}

	set := r.Get(ref.ID, a.name.key[:ref.KeyLen], record.TypeSOA)
	if set == nil {
		return 0, false
	}

	it := set.Data()
	if !it.Next() || len(it.RData()) < soaFixedSize {
		return 0, false
	}

	const expireFromEnd = 2 * 4 // only the minimum follows it
	data := it.RData()
	return binary.BigEndian.Uint32(data[len(data)-expireFromEnd:]), true
}
