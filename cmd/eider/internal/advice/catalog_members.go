package advice

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// Secondaries serve a member of a catalog without being configured for it, so nobody adds there what
// a transfer lacks.

func isMember(view *store.View, apex record.Name) bool {
	return view.ZoneSetting(apex, record.ZoneMember) != nil
}

// warnCatalogMembers warns about closed zones that join a catalog, and members that get their first rule for queries.
func (c *Change) warnCatalogMembers(ctx context.Context, s Stored) {
	queryRules := func(apex record.Name) int { return len(s.Access.At(s.View).RulesNaming(apex, access.Query)) }
	var closed []record.Name
	for i := range c.ops {
		if op := &c.ops[i]; op.IsZoneSetting(record.ZoneMember) && queryRules(op.Owner) > 0 {
			closed = append(closed, op.Owner)
		}
	}
	for _, r := range c.rules {
		if r.was == nil && r.is != nil && r.is.Allow&access.Query != 0 {
			hasOthers := func(apex record.Name) bool { return queryRules(apex) > 1 }
			closed = append(closed, slices.DeleteFunc(slices.Clone(r.is.Apexes()), hasOthers)...)
		}
	}
	for _, apex := range closed {
		if isMember(s.View, apex) {
			code("not_transferred").in(apex).warnf(ctx,
				"%s is a member of a catalog, but its rules for queries do not reach the secondaries: "+
					"they answer all clients unless you restrict queries there", apex)
		}
		warnRefusedRefresh(ctx, s, apex)
	}
}

// warnRefusedRefresh warns about the keys that may transfer a closed zone as a member of a catalog, but not query it.
func warnRefusedRefresh(ctx context.Context, s Stored, apex record.Name) {
	rules := s.Access.At(s.View)
	for _, catalog := range record.CatalogsOf(s.View, apex) {
		for _, r := range rules.RulesNaming(catalog, access.Transfer) {
			secondary := access.Client{Key: r.Key}
			if len(r.Prefixes) > 0 {
				secondary.From = r.Prefixes[0].Addr()
			}
			if r.Members && r.Key != "" && !rules.MayQuery(secondary, apex.Key()) {
				code("not_transferred").in(apex).warnf(ctx,
					"the secondary with the key %s has no rule for queries of %s, so Knot DNS stops refreshing the zone; to add one: %s",
					r.Key, apex, suggest.Command("eider acl add --zone=%v --key=%v --allow query", apex, r.Key))
			}
		}
	}
}
