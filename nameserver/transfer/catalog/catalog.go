// Package catalog creates and deletes secondary zones according to catalog zones of other servers
// (RFC 9432).
//
// It reads the catalog, compares its members with the existing zones, and proposes the necessary
// changes on the leader. It only depends on replicated state, so the next leader can continue.
//
// It must not depend on zone transfers (the new zones are secondary zones, which package secondary
// transfers), on Raft or on the processing of queries.
package catalog

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// MaxMembers is the maximum number of members of a catalog. Comparing that many takes some hundred
// milliseconds for each serial. A longer catalog is probably a mistake.
const MaxMembers = 100_000

// ErrBroken is wrapped by errors about a catalog that must not be processed (RFC 9432 section 5.1).
var ErrBroken = errors.New("invalid catalog")

func brokenf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrBroken, fmt.Sprintf(format, args...))
}

// Member is a member zone of a catalog.
type Member struct {
	Zone  record.Name // lower case
	ID    string      // its unique label in presentation format
	Group string      // its first group property; empty without one
	Coo   record.Name // change of ownership: the catalog that may take over the zone (RFC 9432 section 4.3.1); empty without one
}

// entry contains the records of a member.
type entry struct {
	zone, coo record.Name
	group     string
}

// Read parses the catalog zone with this apex. Members are ordered by name. Unknown records are
// ignored.
func Read(apex record.Name, sets iter.Seq[record.RRset]) ([]Member, error) {
	entries := make(map[string]*entry)
	at := func(label string) *entry {
		e := entries[label]
		if e == nil {
			e = new(entry)
			entries[label] = e
		}
		return e
	}

	hasVersion := false
	for set := range sets {
		labels, ok := labelsBelow(set.Name, apex)
		if !ok || len(set.Data) == 0 {
			continue
		}

		n := len(labels)
		isMemberProperty := n == 3 && labels[2] == "zones" // PROPERTY.ID.zones
		switch {
		case n == 1 && labels[0] == "version" && set.Type == record.TypeTXT:
			hasVersion = len(set.Data) == 1 && string(set.Data[0]) == "\x012"
			if !hasVersion {
				return nil, brokenf(`the version must be a single record TXT "2"`)
			}
		case n == 2 && labels[1] == "zones" && set.Type == record.TypePTR:
			if len(set.Data) != 1 {
				return nil, brokenf("%v has %d PTR records, only one is allowed", set.Name, len(set.Data))
			}
			at(labels[0]).zone = record.Name(set.Data[0])
		case isMemberProperty && labels[0] == "coo" && set.Type == record.TypePTR:
			if len(set.Data) != 1 {
				return nil, brokenf("%v has %d PTR records, only one is allowed", set.Name, len(set.Data))
			}
			at(labels[1]).coo = record.Name(set.Data[0])
		case isMemberProperty && labels[0] == "group" && set.Type == record.TypeTXT:
			at(labels[1]).group = firstString(set.Data[0])
		}
		if len(entries) > MaxMembers {
			return nil, brokenf("more than %d members", MaxMembers)
		}
	}

	if !hasVersion {
		return nil, brokenf(`no version; the record version.%v TXT "2" is required`, apex)
	}
	return members(entries)
}

// labelsBelow returns the labels of name below apex, at most three.
func labelsBelow(name, apex record.Name) (labels []string, ok bool) {
	name = name.Lower()
	if !name.In(apex) || len(name) == len(apex) {
		return nil, false
	}
	for rest := string(name[:len(name)-len(apex)]); rest != ""; {
		if len(labels) == 3 {
			return nil, false
		}
		end := 1 + int(rest[0])
		labels = append(labels, rest[1:end])
		rest = rest[end:]
	}
	return labels, true
}

// firstString returns the first character-string of a TXT record as text.
func firstString(rdata []byte) string {
	if len(rdata) == 0 || 1+int(rdata[0]) > len(rdata) {
		return ""
	}
	return record.Author(string(rdata[1 : 1+int(rdata[0])])) // replaces other characters than printable ASCII by ?
}

func members(entries map[string]*entry) ([]Member, error) {
	out := make([]Member, 0, len(entries))
	for label, e := range entries {
		if e.zone == "" {
			continue // properties without a member
		}
		m := Member{Zone: e.zone.Lower(), Coo: e.coo.Lower(), Group: e.group}
		if !m.Zone.Valid() {
			return nil, brokenf("a PTR record has an invalid name")
		}
		m.ID = record.Root.Below(label).WithoutDot()
		out = append(out, m)
	}
	slices.SortFunc(out, func(a, b Member) int { return strings.Compare(string(a.Zone), string(b.Zone)) })
	for i := 1; i < len(out); i++ {
		if out[i].Zone == out[i-1].Zone {
			return nil, brokenf("the member %v occurs twice", out[i].Zone)
		}
	}
	return out, nil
}
