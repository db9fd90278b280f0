package node

import (
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/nameserver/alias"
	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// newAliasFollower returns the component that resolves the targets of ALIAS records while this node
// is the leader.
func (n *Node) newAliasFollower() *alias.Follower {
	var known targets // used only by the goroutine of the follower
	return alias.Open(alias.Options{
		View:    func() alias.View { return aliasView{n.store.View(), &known} },
		Propose: n.proposer.Propose, Leading: n.leadsOnline, Resolvers: n.resolvers, Log: n.log,
		Jobs: n.settings.Jobs,
	})
}

// resolvers returns the resolvers for names outside the cluster.
func (res *resources) resolvers() resolver.Servers { return res.activeConfig().config.Resolvers }

// targets contains the targets of all ALIAS records in a view.
type targets struct {
	view    *store.View
	names   []record.Name
	aliases []alias.Alias // nil below feature level 6
}

// aliasView provides a view of the store to package alias.
type aliasView struct {
	*store.View
	known *targets
}

var _ alias.Audiences = aliasView{}

// refreshTargets updates v.known if the view has other ALIAS records, and returns it.
func (v aliasView) refreshTargets() *targets {
	before := v.known.view
	v.known.view = v.View // even if nothing has changed: it releases the memory of the previous view
	if before == v.View || (before != nil && before.Level() == v.Level() && v.SameAddressSources(before)) {
		return v.known
	}
	type use struct {
		target record.Name
		view   string
	}
	uses := map[use][]record.Name{}
	for m := range v.AddressSources() {
		if m.Type == record.TypeAlias {
			u := use{record.Name(m.RData).Lower(), m.View}
			if zones := uses[u]; len(zones) == 0 || zones[len(zones)-1] != m.Zone.Apex {
				uses[u] = append(zones, m.Zone.Apex)
			}
		}
	}
	v.known.names = nil
	v.known.aliases = nil
	for u := range uses {
		v.known.names = append(v.known.names, u.target)
	}
	slices.Sort(v.known.names)
	v.known.names = slices.Compact(v.known.names)
	if v.Level() >= record.AliasAudiencesLevel {
		v.known.aliases = []alias.Alias{}
		for u, zones := range uses {
			v.known.aliases = append(v.known.aliases, alias.Alias{Target: u.target, View: u.view, Zones: zones})
		}
	}
	return v.known
}

// StateVersion saves package alias from resolving the targets in an unchanged state.
func (v aliasView) StateVersion() uint64 { return v.Version() }

func (v aliasView) Targets() []record.Name { return v.refreshTargets().names }

func (v aliasView) Aliases() []alias.Alias { return v.refreshTargets().aliases }

func (v aliasView) As(view string) lookup.Reader {
	r := new(views.Reader)
	r.Reset(v.View, view)
	return r
}

func (v aliasView) MayQuery(a record.Audience, apexKey []byte) bool {
	rules := accessGuards(v.View)
	if rules.OpenTo(nil, apexKey) {
		return true
	}
	var prefixes []netip.Prefix
	for _, view := range v.ClientViews() {
		if view.Name == a.View && !view.HasLocations() {
			prefixes = view.Prefixes
		}
	}
	return rules.OpenToAudience(a, prefixes, apexKey) && rules.OpenToAliasWriters(a.Zone, apexKey)
}
