package advice

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Secondaries serve a member of a catalog without being configured for it, so nobody adds there what
// a transfer lacks.

func isMember(view *store.View, apex record.Name) bool {
	return view.ZoneSetting(apex, record.ZoneMember) != nil
}

// warnCatalogMembers warns about closed zones that join a catalog, and members that get their first rule for queries.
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
