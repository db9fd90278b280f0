package dryrun

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// comparison describes the change of one RRset.
type comparison struct {
	*reporter
	subject Subject
	request intent
	was, is operator.StoredRRset
}

// addEffect adds a side effect on a record, or on the RRset if data is nil.
func (c *comparison) addEffect(kind string, data []byte, format string, args ...any) {
	effect := SideEffect{Kind: kind, Subject: c.subject}
	subject := c.subject.Name + " " + c.subject.Type
	if data != nil {
		effect.Record = zonefile.FormatRData(c.is.Type, data)
		subject += " " + phrase.Truncate(effect.Record)
	}
	effect.Text = subject + " " + fmt.Sprintf(format, args...)
	c.out.Effects = append(c.out.Effects, effect)
}

// compareGenerated describes the changes of the addresses that a POOL or an ALIAS generates.
func (c *comparison) compareGenerated(was, is [][]byte) {
	t := c.is.Type
	for _, data := range record.WithoutRData(t, is, was) {
		c.addEffect("generated", data, "is generated")
	}
	for _, data := range record.WithoutRData(t, record.WithoutRData(t, was, is), c.is.Data) {
		c.addEffect("generated", data, "is no longer generated")
	}
}

// staysInView reports whether a removed record of a view is among the added ones with another TTL.
func staysInView(t record.Type, removed []byte, added [][]byte) bool {
	was, _ := record.SplitInView(removed)
	return t == record.TypeView && slices.ContainsFunc(added, func(data []byte) bool {
		is, _ := record.SplitInView(data)
		return is.View == was.View && is.Type == was.Type && bytes.Equal(is.RData, was.RData)
	})
}

func (c *comparison) findSideEffects() {
	t := c.is.Type
	removed := record.WithoutRDataFold(t, record.WithoutRDataFold(t, c.was.Data, c.is.Data), c.is.Annotation.Disabled)
	added := record.WithoutRDataFold(t, record.WithoutRDataFold(t, c.is.Data, c.was.Data), c.was.Annotation.Disabled)

	for _, data := range removed {
		if c.request&removesRecords == 0 && t != record.TypeSOA && !staysInView(t, data, added) {
			c.addEffect("replaced", data, "is removed to make room for the new records")
		}
	}

	hasOthers := len(c.was.Data) > len(removed) && len(added) > 0
	if hasOthers && c.was.TTL != c.is.TTL && c.request&setsAllRecords == 0 {
		c.addEffect("ttl", nil, "changes its TTL from %d to %d, also for the existing records", c.was.TTL, c.is.TTL)
	}

	dropsComments := len(c.is.Annotation.UserComments()) == 0 && c.request&(setsComments|setsOwnership) == 0
	if dropsComments && slices.ContainsFunc(c.was.Annotation.UserComments(), c.isLost) {
		c.addEffect("comments_lost", nil, "loses its comments")
	}

	for _, own := range c.is.Ownerships {
		if own.Expires != 0 && own.Expires < c.was.Ownerships.Of(t, own.RData).Expires { // the differences omit renewals
			c.addEffect("lease_shortened", own.RData, "expires earlier, at %s", time.Unix(own.Expires, 0).UTC().Format(time.RFC3339))
		}
	}

	if c.request&setsOwnership != 0 {
		return
	}
	for _, own := range c.was.Ownerships {
		switch {
		case !record.HasRData(t, removed, own.RData):
			if record.HasRData(t, c.is.Data, own.RData) {
				c.compareOwnership(own, c.is.Ownerships.Of(t, own.RData))
			}
		case len(added) > 0: // the record is edited
			c.compareOwnership(own, c.is.Ownerships.Of(t, added[0]))
		case c.request&removesRecords == 0:
			c.compareOwnership(own, record.Ownership{})
		}
	}
}

// compareOwnership describes what a record, or the one in its place, loses.
func (c *comparison) compareOwnership(was, is record.Ownership) {
	switch {
	case was.Owner == record.OwnerReverse && is.Owner != was.Owner:
		c.addEffect("owner_lost", was.RData, "is no longer maintained automatically")
	case was.Owner != "" && is.Owner != was.Owner:
		c.addEffect("owner_lost", was.RData, "no longer belongs to %q", was.Owner)
	}
	if was.Expires != 0 && is.Expires == 0 && len(c.is.Data) > 0 {
		c.addEffect("lease_lost", was.RData, "has a lease, but the record is permanent after the change")
	}
}

// findWarnings checks the new records and those that they replace, in the context of the resulting zone.
func (c *comparison) findWarnings() {
	is := record.RRset{Name: c.is.Name, Type: c.is.Type, Data: c.is.Data}
	for _, text := range diagnose.RRsetWarnings(c.After, is, c.was.Data) {
		c.warn(c.subject, text)
	}

	if len(record.WithoutRDataFold(is.Type, is.Data, c.was.Data)) == 0 {
		return
	}
	replaced := record.RRset{Name: is.Name, Type: is.Type, Data: record.WithoutRDataFold(is.Type, c.was.Data, is.Data)}
	for _, text := range diagnose.StalePTRWarnings(c.After, replaced) {
		c.warn(c.subject, text)
	}
}
