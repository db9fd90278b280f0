package store

import (
	"iter"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/view"
)

// Types of the state machine. See package apply.
type (
	Entry          = apply.Entry
	Preview        = apply.Preview
	Previewed      = apply.Previewed
	PreviewedEntry = apply.PreviewedEntry
	PreviewedZone  = apply.PreviewedZone
	DeletedZone    = apply.DeletedZone
	ZoneDiff       = apply.ZoneDiff
)

// Limits of the state machine. See package apply.
const (
	MaxSetRecords    = apply.MaxSetRecords
	MaxNameTypes     = apply.MaxNameTypes
	MaxRequests      = apply.MaxRequests
	MaxLoads         = apply.MaxLoads
	MaxObservations  = apply.MaxObservations
	MaxReusedNames   = apply.MaxReusedNames
	PoolWarningTTL   = apply.PoolWarningTTL
	MaxZoneDiffs     = apply.MaxZoneDiffs
	MaxZoneJournal   = apply.MaxZoneJournal
	MaxSignedDiffs   = apply.MaxSignedDiffs
	MaxSignedJournal = apply.MaxSignedJournal
	MaxJournal       = apply.MaxJournal
	MaxZONEMDRecords = apply.MaxZONEMDRecords
	MaxZONEMDOctets  = apply.MaxZONEMDOctets
)

// View, and the types that its methods return. See package view.
type (
	View          = view.View
	Reader        = view.Reader
	AddressSource = view.AddressSource
	CachedTTLs    = view.CachedTTLs
	OwnedSet      = view.OwnedSet
	LeasedSet     = view.LeasedSet
	JournalEntry  = view.JournalEntry
	AnnotatedSet  = view.AnnotatedSet
	OpenLoad      = view.OpenLoad
	SetChange     = view.SetChange
	Totals        = view.Totals
	ZoneWatcher   = view.ZoneWatcher
	ZoneVersion   = view.ZoneVersion

	VersionAttributes = view.VersionAttributes
)

// Diff is the effect of one change on a zone.
type Diff = journal.Diff

// Event is the effect of one change on a setting.
type Event = journal.Event

// AttributeDiff is the effect of one change on the attributes of an RRset.
type AttributeDiff = journal.AttributeDiff

// Condense merges consecutive diffs into one. See package journal.
func Condense(diffs iter.Seq[Diff]) (out Diff, ok bool) { return journal.Condense(diffs) }

// Violation is an owner or a guard that a change must override.
type Violation = apply.Violation

// ViewOfPreview returns the state after the changes of a preview so far. See view.OfPreview.
func ViewOfPreview(p *Preview) *View { return view.OfPreview(p) }
