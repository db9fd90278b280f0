package view

import (
	"iter"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// Reader is the interface of a View outside of the query path, for code that may also get a filtered
// view. View documents the methods.
type Reader interface {
	Index() uint64
	Resident() bool
	Digest() [32]byte
	Totals() (Totals, bool)
	Setting(id record.Setting) []byte
	Close()

	Zone(key []byte) (record.ZoneRef, bool)
	ZoneOf(name record.Name) (record.Zone, bool)
	FindZone(apex record.Name) (record.Zone, bool)
	Zones() iter.Seq[record.Zone]
	ZonesAfter(apex record.Name) iter.Seq[record.Zone]
	ZoneSetting(apex record.Name, n record.ZoneSetting) []byte

	Get(zone uint32, key []byte, t record.Type) record.Set
	RRsets(zone uint32, from record.Name) iter.Seq[record.RRset]
	Candidates(z record.Zone, from record.Name, mayMatch func(name []byte, t record.Type, set record.Set) bool) iter.Seq[record.RRset]
	CountRRsets(zone uint32) (int, bool)
	EachSet(zone uint32, fn func(name []byte, t record.Type, set record.Set) bool)
	EachInView(zone uint32, view string, fn func(name []byte, t record.Type, set record.Set) bool)
	InViews() iter.Seq2[record.Name, []byte]
	InViewsOf(zone record.Zone) iter.Seq2[record.Name, []byte]
	AddressSourcesOf(zone record.Zone) iter.Seq[AddressSource]
	AddressSourcesAt(zone record.Zone, owner record.Name) iter.Seq[AddressSource]
	ServedAddresses(p *record.Pool) []netip.Addr
	Observation(s record.Subject) (record.Observation, bool)

	AnnotationOf(apex, owner record.Name, t record.Type) record.Annotation
	Annotations(apex, from record.Name) iter.Seq[AnnotatedSet]
	OwnershipsOf(apex, name record.Name, t record.Type) record.Ownerships
	Ownerships(apex, from record.Name) iter.Seq[OwnedSet]
	Conflicts(now time.Time) iter.Seq[record.Conflict]
	AttributesOf(apex record.Name, content uint32) (VersionAttributes, bool)
	AttributesCompleteFrom(z record.Zone) uint64

	History(apex record.Name) iter.Seq[journal.Diff]
	SignedHistory(apex record.Name) iter.Seq[journal.Diff]
	Journal(apex record.Name, from uint32) (iter.Seq[journal.Diff], bool)
	DiffAt(apex record.Name, index uint64, serial uint32) (journal.Diff, bool)
	Recent(apex record.Name) iter.Seq[JournalEntry]
	Since(index uint64) ([]JournalEntry, bool)
	ChangeParts(number uint64) ([]JournalEntry, bool)
	LastDiff(z record.Zone) (JournalEntry, bool)
	LastChange(z record.Zone) (index uint64, when int64, ok bool)
	ChangeBefore(seq uint64) (zone record.Zone, at, index uint64, when int64, ok bool)

	Retained() iter.Seq[ZoneVersion]
	RetainedOf(apex record.Name) []ZoneVersion
	RetainedUntil(k *ZoneVersion) time.Time
	Difference(apex record.Name, from, to uint32) (journal.Diff, bool)

	Preview(now int64) (*apply.Preview, error)
	PreviewChange(c record.Change, now int64) (apply.Previewed, error)
}
