package history

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Filter selects changes. Empty fields match all changes.
type Filter struct {
	Since time.Time   // proposed at this time or later
	Until time.Time   // proposed before this time
	Zone  record.Name // changes of this zone
	Name  record.Name // changes of records with this name, including loading and deleting its zone
	Type  record.Type // changes of records with this type
	By    string      // author, reason or owner contains this text, ignoring case
	Limit uint32      // maximum number of changes
	Diff  bool        // include all records

	Before uint64 // changes of log entries before this index; 0: all
	All    bool   // include events (Timeline)
}

// inZone reports whether a zone is f.Zone, and its changes may affect f.Name.
func (f *Filter) inZone(apex record.Name) bool {
	return (f.Zone == "" || apex.Equal(f.Zone)) && (f.Name == "" || f.Name.In(apex))
}

// isTooLate reports whether f.Before or f.Until excludes a change.
func (f *Filter) isTooLate(index uint64, at int64) bool {
	return f.Before > 0 && index >= f.Before || !f.Until.IsZero() && !time.Unix(0, at).Before(f.Until)
}

// matchesAuthor reports whether the attribution of a change contains f.By.
func (f *Filter) matchesAuthor(a *record.Attribution) bool {
	contains := func(text string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(f.By)) }
	if f.By == "" || contains(withDetails(*a).String()) || contains(string(a.Owner)) || contains(a.Trial) {
		return true
	}
	// Authors are stored as escaped ASCII. An owner ID encodes a principal differently, so a filter for
	// that owner is compared with the author.
	escaped := record.EscapeAuthor(strings.Replace(f.By, record.OwnerPrincipal, "principal ", 1))
	return strings.Contains(strings.ToLower(a.Author), strings.ToLower(escaped))
}

// matches reports whether a change affected records with f.Name and f.Type.
func (f *Filter) matches(d *store.Diff) bool {
	if f.Name == "" && f.Type == 0 || f.Name != "" && (d.Deleted || d.Start && d.Like == 0) {
		return true
	}
	isMatch := func(set record.RRset) bool {
		return (f.Name == "" || set.Owner.Equal(f.Name)) && (f.Type == 0 || set.Type == f.Type)
	}
	return slices.ContainsFunc(d.Removed, isMatch) || slices.ContainsFunc(d.Added, isMatch) ||
		slices.ContainsFunc(d.Attributes, func(a store.AttributeDiff) bool { return isMatch(record.RRset{Owner: a.Owner, Type: a.Type}) })
}

// maxClockSkew is the maximum time by which a change may appear to be older than the previous one,
// after a node with a different clock became the leader.
const maxClockSkew = time.Hour

// List returns the latest changes of zones, newest first. It returns an error if the zone is
// unknown.
func List(view View, f Filter) (iter.Seq[ChangeEntry], error) {
	journalZone := f.Zone
	if f.Zone != "" {
		if _, ok := record.ZoneAt(view, f.Zone); !ok {
			if _, ok := LastDeleted(view, f.Zone); !ok {
				return nil, ZoneNotFoundError(view, f.Zone)
			}
			journalZone = "" // changes of deleted zones are only in the journal of all zones
		}
	}
	return func(yield func(ChangeEntry) bool) {
		n, status := uint32(0), newUndoStatus(view)
		for entry := range complete(view).Recent(journalZone) {
			status.addLater(entry.Zone, entry.Change(), &entry.Attribution)
			if at := time.Unix(0, entry.Time); at.Before(f.Since) {
				if at.Add(maxClockSkew).Before(f.Since) {
					return
				}
				continue
			}
			if f.isTooLate(entry.Index, entry.Time) || !f.inZone(entry.Zone) || !f.matchesAuthor(&entry.Attribution) {
				continue
			}
			d, ok := entry.Diff()
			if !ok || !f.matches(&d) {
				continue
			}
			d.Attribution = entry.Attribution // the view may have filtered it
			e := visibleChange(view, entry.Zone, &d, f.Diff)
			e.Again = entry.Again
			status.setStatus(&e, &entry.Attribution)
			if !yield(e) {
				return
			}
			n++
			if n == f.Limit {
				return
			}
		}
	}, nil
}
