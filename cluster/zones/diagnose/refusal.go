package diagnose

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// Refusal names the access rules that close a zone to a client.
type Refusal struct {
	Zone  string `json:"zone"`
	Rules []int  `json:"rules"` // IDs of the rules that admit other clients; a catalog zone is closed even without any
	Text  string `json:"text"`
}

// maxRulesNamed is the maximum number of rules in Refusal.Text.
const maxRulesNamed = 10

// ExplainRefusal returns the rules that exclude an unsigned, unencrypted query from its zone, or nil.
// Only callers who may list all access rules may see the result.
func ExplainRefusal(data store.Reader, name record.Name, t record.Type, from netip.Addr) *Refusal {
	state, ok := data.(*store.View)
	if !ok {
		return nil
	}
	return newClientAccess(state, from).refusal(name, t)
}

// clientAccess determines the zones that a client without a TSIG key may query.
type clientAccess struct {
	state        *store.View
	restrictions *access.QueryRestrictions // nil: all zones
	client       access.Client
}

func newClientAccess(state *store.View, from netip.Addr) clientAccess {
	var catalogs []record.Name
	for zone := range state.ZoneSettings(record.ZoneCatalog) {
		catalogs = append(catalogs, zone.Apex)
	}
	restrictions := access.NewCache(access.NewSecret("")).At(state).QueryRestrictions(catalogs)
	return clientAccess{state, restrictions, access.Client{From: from.Unmap()}}
}

// zoneOf returns the zone of a name, or the parent zone that answers in place of a hidden one.
func (a clientAccess) zoneOf(name record.Name) (record.Zone, bool) {
	if a.restrictions != nil {
		key := name.Key()
		if ref, ok, _ := a.restrictions.Zone(a.client, a.state, key); ok {
			name, _ = record.NameFromKey(key[:ref.KeyLen])
		}
	}
	return a.state.ZoneOf(name)
}

func (a clientAccess) refusal(name record.Name, t record.Type) *Refusal {
	zone, ok := record.ZoneFor(a.state, name, t)
	if !ok || a.restrictions == nil || a.restrictions.MayQuery(a.client, zone.Apex.Key()) {
		return nil
	}
	r := &Refusal{Zone: zone.Apex.String(), Rules: a.restrictions.RuleIDs(zone.Apex.Key())}
	switch len(r.Rules) {
	case 0:
		r.Text = fmt.Sprintf("%s is a catalog zone, and no access rule allows queries or transfers of it", r.Zone)
	case 1:
		r.Text = fmt.Sprintf("access rule %d restricts queries for %s to other clients", r.Rules[0], r.Zone)
	default:
		r.Text = fmt.Sprintf("access rules %s restrict queries for %s to other clients", listRules(r.Rules), r.Zone)
	}
	return r
}

func listRules(ids []int) string {
	var words []string
	for _, id := range ids[:min(len(ids), maxRulesNamed)] {
		words = append(words, strconv.Itoa(id))
	}
	return strings.Join(words, ", ") + phrase.AndMore(" ", len(ids)-len(words))
}
