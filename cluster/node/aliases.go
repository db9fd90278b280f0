package node

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/autorecords/alias"
	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// newAliasFollower returns the component that resolves the targets of ALIAS records while this node
// is the leader.
func (n *Node) newAliasFollower() *alias.Follower {
	var known targets // shared by all views, since the follower uses one at a time
	return alias.New(alias.Options{
		View: func() alias.View {
			return aliasView{
				View:         n.store.View(),
				known:        &known,
				isExpired:    n.dns.IsZoneExpired,
				expiredZones: n.transfersIn.Stats().Expired,
			}
		},
		Propose: n.proposer.Propose, Leading: n.leadsOnline, Resolvers: n.resolvers, Log: n.log,
		Jobs: n.settings.Jobs,
	})
}

// resolvers returns the resolvers for names outside the cluster.
func (n *Node) resolvers() resolver.Servers { return n.activeConfig().config.Resolvers }

// targets contains the targets of all ALIAS records in a view.
type targets struct {
	view    *store.View
	names   []record.Name
	aliases []alias.Alias
}

// aliasView provides a view of the store to package alias.
type aliasView struct {
	*store.View
	known        *targets
	isExpired    func(zone uint32) bool
	expiredZones int // number of expired zones when the view was opened
}

var _ alias.Audiences = aliasView{}

// refreshTargets updates v.known if the view has other ALIAS records, and returns it.
func (v aliasView) refreshTargets() *targets {
	before := v.known.view
	v.known.view = v.View // even if nothing has changed: it releases the memory of the previous view
	if v.hasSameAliases(before) {
		return v.known
	}

	byUse := v.aliasesByUse(before)
	v.known.names = nil
	for use := range byUse {
		v.known.names = append(v.known.names, use.target)
	}
	slices.Sort(v.known.names)
	v.known.names = slices.Compact(v.known.names)

	v.known.aliases = slices.Collect(maps.Values(byUse))
	return v.known
}

// hasSameAliases reports whether the targets of an earlier view are still valid. before may be nil.
func (v aliasView) hasSameAliases(before *store.View) bool {
	if before == v.View {
		return true
	}
	return before != nil && v.SameAddressSources(before)
}

// aliasUse is a target of ALIAS records in one client view.
type aliasUse struct {
	target     record.Name
	clientView string
}

// aliasesByUse returns the ALIAS records, combined by their use. Their address types include those in an
// earlier view, since the stored addresses of a target replace those of a name at once. before may be nil.
func (v aliasView) aliasesByUse(before *store.View) map[aliasUse]alias.Alias {
	if before == nil || !before.Resident() { // before is closed, so only a view in memory can be read
		before = v.View
	}

	byUse := map[aliasUse]alias.Alias{}
	for source := range v.AddressSources() {
		if source.Type != record.TypeAlias {
			continue
		}

		use := aliasUse{record.Name(source.RData).Lower(), source.View}
		a := byUse[use]
		a.Target = use.target
		a.View = use.clientView
		if len(a.Zones) == 0 || a.Zones[len(a.Zones)-1] != source.Zone.Apex {
			a.Zones = append(a.Zones, source.Zone.Apex)
		}

		key := source.Name.Key()
		for _, kind := range []record.Type{record.TypeA, record.TypeAAAA} {
			hasHadType := v.Get(source.Zone.ID, key, kind) != nil || before.Get(source.Zone.ID, key, kind) != nil
			if hasHadType && !slices.Contains(a.Types, kind) {
				a.Types = append(a.Types, kind)
			}
		}
		byUse[use] = a
	}
	return byUse
}

// SameLookups saves package alias from resolving the targets after changes that cannot affect them.
func (v aliasView) SameLookups(earlier alias.View, names map[record.Name]bool) bool {
	if earlier.(aliasView).expiredZones != v.expiredZones {
		return false
	}

	before := earlier.(aliasView).View
	if before == v.View {
		return true
	}

	v.refreshTargets() // it releases the memory of the previous view
	hasSameAudiences := attachmentOf(before) == attachmentOf(v.View)
	if !hasSameAudiences || !v.hasSameAliases(before) {
		return false
	}
	return v.SameObservations(before) && v.SameAddresses(before, names)
}

func (v aliasView) Targets() []record.Name { return v.refreshTargets().names }

func (v aliasView) Aliases() []alias.Alias { return v.refreshTargets().aliases }

// TargetAt lets package alias find loops of ALIAS records.
func (v aliasView) TargetAt(zone uint32, name record.Name, view string) record.Name {
	for _, data := range draft.RRsetIn(v.View, zone, name, record.TypeView).Data {
		if own, _ := record.SplitInView(data); own.View == view && own.Type == record.TypeAlias {
			return record.Name(own.RData)
		}
	}

	// A default ALIAS has the addresses of the default target, so no loop of a view passes through it.
	if set := draft.RRsetIn(v.View, zone, name, record.TypeAlias); view == "" && len(set.Data) > 0 {
		return record.Name(set.Data[0])
	}
	return ""
}

// Zone marks expired zones, whose records must not be published under other names either.
func (v aliasView) Zone(key []byte) (record.ZoneRef, bool) {
	ref, ok := v.View.Zone(key)
	ref.Down = ok && v.isExpired(ref.ID)
	return ref, ok
}

func (v aliasView) As(view string) lookup.Reader {
	r := new(views.Reader)
	r.Reset(v, view)
	return r
}

func (v aliasView) MayQuery(a record.Audience, apexKey []byte) bool {
	rules := queryRestrictions(v.View)
	if rules.OpenTo(nil, apexKey) {
		return true
	}

	var prefixes []netip.Prefix
	for _, view := range v.ClientViews() {
		if view.Name == a.View && !view.HasLocations() && len(view.Keys) == 0 {
			prefixes = view.Prefixes
		}
	}
	return rules.OpenToAudience(a, prefixes, apexKey) && rules.OpenToAliasWriters(a.Zone, apexKey)
}
