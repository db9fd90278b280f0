package zonesync

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// A sync neither adds nor removes the records of two kinds of lines: those that a dump marks with
// another owner or a lease, and those whose record is disabled.

// skipMarked selects the lines to skip from those that a dump has marked, and adds notes for them.
func (c *comparison) skipMarked(file *draft.Content, marked []zonefile.RR) {
	if len(marked) == 0 || file.IsSealed(draft.Generated{Digest: c.zone.Digest, Signatures: c.zone.Signed}) {
		return
	}
	byHolder := map[string][]*zonefile.RR{}
	for i := range marked {
		rr := c.markedRecord(&marked[i])
		ownership := record.Ownership{Owner: rr.Mark.Owner, Expires: rr.Mark.Expires}
		isOwn := ownership.Owner == c.owner && ownership.Expires == 0
		isMisplaced := rr.Mark.WholeRRset && c.replacesManaged(rr.Name, rr.Type) // it may remain from a deleted line
		if isOwn || isMisplaced || !record.IsOwnable(rr.Type, rr.Name.Equal(c.plan.Apex)) {
			continue
		}
		c.skipped.Add(rr.Name, rr.Type, rr.Data)
		if rr.Mark.WholeRRset {
			c.skippedSets.add(ownedSet{Name: rr.Name, Type: rr.Type, Data: [][]byte{rr.Data}})
		}
		byHolder[describeOwnership(ownership)] = append(byHolder[describeOwnership(ownership)], rr)
	}
	for holder, list := range byHolder { // compareFile sorts the notes
		c.skipf("skipped: %s that the file marks as records %s, the first in line %d: %s %s",
			phrase.Count(len(list), "line"), holder, list[0].Line, list[0].Name, zonefile.TypeString(list[0].Type))
	}
}

// markedRecord returns the record to which the mark of rr belongs. That is a later one if rr was inserted
// below the mark of an earlier release.
func (c *comparison) markedRecord(rr *zonefile.RR) *zonefile.RR {
	if len(rr.Mark.Followers) == 0 {
		return rr
	}

	current := c.zone.names[rr.Name.Lower()].find(rr.Type)
	displaced := rr.Mark.DisplacedRecord(rr.Type, current.ownerships)
	if displaced == nil || record.HasRData(rr.Type, current.Data, rr.Data) {
		return rr
	}

	follower := *rr
	follower.Data = displaced.RData
	follower.Mark = new(zonefile.MarkOf(*displaced))
	return &follower
}

// replacesManaged reports whether an RRset of the file takes the place of existing records, and the
// sync manages all of them: those of the same type, and those that cannot exist next to it.
func (c *comparison) replacesManaged(name record.Name, t record.Type) (replaces bool) {
	sets := c.zone.names[name.Lower()]
	for _, set := range sets {
		isReplaced := set.Type == t || (!sets.has(t) && excludeEachOther(t, set.Type))
		if !isReplaced {
			continue
		}
		for _, data := range set.Data {
			if set.isGenerated(data) && set.Type != t {
				continue
			}
			if !c.manages(&set, data) {
				return false
			}
			replaces = true
		}
	}
	return replaces
}

// skipf adds a note about a part of the file that the sync does not apply.
func (c *comparison) skipf(format string, args ...any) {
	c.notef(format, args...)
	c.hasSkipped = true
}

// withoutMarked returns an RRset of the file without the skipped lines. Managed records that such a
// line or its mark covers stay wanted, so that a misplaced mark removes nothing.
func (c *comparison) withoutMarked(set record.RRset) record.RRset {
	isSkipped := func(data []byte) bool { return c.skipped.Has(set.Name, set.Type, data) }
	if !slices.ContainsFunc(set.Data, isSkipped) {
		return set
	}
	name := set.Name.Lower()
	current := c.zone.names[name].find(set.Type)
	set.Data = slices.DeleteFunc(slices.Clone(set.Data), isSkipped)
	if len(set.Data) == 0 {
		set.TTL = current.TTL
	}
	coversAll := len(set.Data) == 0 && c.skippedSets[name].has(set.Type)
	for _, data := range current.Data {
		if (coversAll || isSkipped(data)) && c.manages(&current, data) {
			set.Data = append(set.Data, data)
		}
	}
	set.Data = record.SortRData(set.Type, set.Data)
	return set
}

// withoutDisabled returns the data of a wanted RRset without disabled records, and adds notes for
// them.
func (c *comparison) withoutDisabled(want *record.RRset) [][]byte {
	name := want.Name.Lower()
	disabled := c.zone.disabled[name].find(want.Type).Data
	if len(disabled) == 0 {
		return want.Data
	}
	disabled = record.WithoutRDataFold(want.Type, disabled, c.zone.names[name].find(want.Type).Data)
	return slices.DeleteFunc(slices.Clone(want.Data), func(data []byte) bool {
		isDisabled := record.HasRData(want.Type, disabled, data)
		if isDisabled {
			c.skipf("%s is disabled, and stays so", describeRecord(want.Name, want.Type, data))
		}
		return isDisabled
	})
}

func describeRecord(name record.Name, t record.Type, data []byte) string {
	return fmt.Sprintf("%s %s %s", name, zonefile.TypeString(t), zonefile.FormatRData(t, data))
}
