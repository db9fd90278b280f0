package advice

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
)

// No transfer carries the rules for queries. The gate of the node refuses a new pair of a private zone and
// a secondary. This file warns about what remains: secondaries that the cluster does not know, and rules
// that change after a pair was accepted.

// zonesWithChangedQueryRules returns the zones that the written rules for queries name, or have named. It omits
// rules with a key, which the text for a secondary lacks.
func (c *Change) zonesWithChangedQueryRules() (zones []record.Name) {
	for _, change := range c.rules {
		for _, r := range []*access.Rule{change.was, change.is} {
			if r != nil && r.Allow&access.Query != 0 && r.Key == "" {
				zones = append(zones, r.Apexes()...)
			}
		}
	}

	// The zones that stay in a rule are not affected if it only loses others.
	for _, change := range c.rules {
		if change.is != nil && change.onlyLosesZones() {
			zones = slices.DeleteFunc(zones, change.is.NamesZone)
		}
	}
	return zones
}

// privateCopies are the secondaries that a private zone had before a change.
type privateCopies struct {
	apex        record.Name
	secondaries []string
}

// notePrivateCopies remembers the secondaries of the private zones whose rules for queries the change writes.
func (c *Change) notePrivateCopies(before State) {
	zones := c.zonesWithChangedQueryRules()
	if len(zones) == 0 {
		return
	}

	side := before.side()
	for _, apex := range zones {
		copies := privateCopies{apex: apex}
		for _, addr := range side.SecondariesOfPrivate(apex) {
			copies.secondaries = append(copies.secondaries, notify.Target{Addr: addr}.String())
		}
		if len(copies.secondaries) > 0 {
			c.privateCopies = append(c.privateCopies, copies)
		}
	}
}

// warnOutdatedRestrictions names the secondaries that need the changed rules for queries, too.
func (c *Change) warnOutdatedRestrictions(ctx context.Context) {
	for _, copies := range c.privateCopies {
		code("not_transferred").in(copies.apex).warnf(ctx,
			"the changed rules for queries of %s do not reach its secondaries: %s; change the restriction there, too: "+
				"`eider connect` prints the new text", copies.apex, listSome(copies.secondaries))
	}
}

// warnCatalogMembers warns about private zones that join a catalog, and members that get their first rule for
// queries. A server can follow a catalog without being listed anywhere.
func (c *Change) warnCatalogMembers(ctx context.Context, s State) {
	queryRules := func(apex record.Name) int { return len(s.Access.At(s.View).RulesNaming(apex, access.Query)) }
	var closed []record.Name
	for i := range c.ops {
		if op := &c.ops[i]; op.IsZoneSetting(record.ZoneMember) && queryRules(op.Name) > 0 {
			closed = append(closed, op.Name)
		}
	}
	for _, r := range c.rules {
		if r.was == nil && r.is != nil && r.is.Allow&access.Query != 0 {
			hasOthers := func(apex record.Name) bool { return queryRules(apex) > 1 }
			closed = append(closed, slices.DeleteFunc(slices.Clone(r.is.Apexes()), hasOthers)...)
		}
		if r.was != nil && r.was.Key != "" && r.was.Allow&access.Query != 0 {
			for _, apex := range r.was.Apexes() {
				warnRefusedRefresh(ctx, s, apex)
			}
		}
	}

	for _, apex := range closed {
		isMember := s.View.ZoneSetting(apex, record.ZoneMember) != nil
		if isMember && len(s.side().Secondaries(apex)) == 0 {
			code("not_transferred").in(apex).warnf(ctx,
				"%s is a member of a catalog, but its rules for queries do not reach the secondaries: "+
					"they answer all clients unless you restrict queries there", apex)
		}
		warnRefusedRefresh(ctx, s, apex)
	}
}

// warnRefusedRefresh warns about the secondaries whose key may transfer a closed zone, but not query it.
func warnRefusedRefresh(ctx context.Context, s State, apex record.Name) {
	rules := s.Access.At(s.View)
	targets := notify.Configured(s.View, apex).Targets
	for _, r := range rules.TransferRules(s.View, apex) {
		secondary := access.Client{Key: r.Key}
		if len(r.Prefixes) > 0 {
			secondary.From = r.Prefixes[0].Addr()
		}
		target := slices.IndexFunc(targets, func(to notify.Target) bool { return to.Key == r.Key })
		if target >= 0 {
			secondary.From = targets[target].Addr.Addr()
		}

		isSecondary := r.Key != "" && (r.Members || target >= 0)
		if isSecondary && !rules.MayQuery(secondary, apex.Key()) {
			code("not_transferred").in(apex).warnf(ctx, "%s", access.RefusedRefresh(apex, r.Key))
		}
	}
}
