package access

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// QueryPart returns a rule without zones that lets the clients of r only query.
func (r *Rule) QueryPart() Rule {
	return Rule{Key: r.Key, Prefixes: r.Prefixes, ExceptKeys: r.ExceptKeys, TLS: r.TLS, Hidden: r.Hidden, Allow: Query}
}

// QueryRestrictions decide which clients may query which zones. They are immutable.
type QueryRestrictions struct {
	zones map[string]*ruleSet // rules that allow queries, by apex key
	rules *Snapshot           // for the clients that may transfer a zone

	settings *restrictionSettings // nil unless they come from [Snapshot.QueryRestrictionsIn]
}

// QueryRestrictions returns the query restrictions of the rules and of the given catalog zones. Catalog zones
// list the zones of a server (RFC 9432 section 7), so only clients that may transfer them, or that
// a query rule specifies, may query them. The result is nil if all clients may query all zones.
func (s *Snapshot) QueryRestrictions(catalogs []record.Name) *QueryRestrictions {
	if len(s.queryRules) == 0 && len(catalogs) == 0 {
		return nil
	}
	q := &QueryRestrictions{zones: cloneOrMake(s.queryRules), rules: s}
	for _, apex := range catalogs {
		q.zones[string(apex.Key())] = newRuleSet(s.rulesOf(apex), func(r *Rule) bool { return r.Allow&(Query|Transfer) != 0 && !r.Own })
	}
	return q
}

// MayQuery reports whether a client may query the zone with this apex key according to the rules,
// without the restrictions for catalog zones.
func (s *Snapshot) MayQuery(client Client, apexKey []byte) bool {
	return (&QueryRestrictions{zones: s.queryRules}).MayQuery(client, apexKey)
}

// MayQuery reports whether a client may query the zone with this apex key. It is called for each
// query and does not allocate.
func (q *QueryRestrictions) MayQuery(client Client, apexKey []byte) bool {
	rules, isRestricted := q.zones[string(apexKey)]
	return !isRestricted || rules.any(&client, func(r *Rule) bool { return r.allowsClient(client, Query|Transfer) })
}

// RuleIDs returns the sorted IDs of the rules that admit clients to a restricted zone.
func (q *QueryRestrictions) RuleIDs(apexKey []byte) []int {
	ids := []int{}
	for _, r := range q.zones[string(apexKey)].list() {
		ids = append(ids, r.ID)
	}
	slices.Sort(ids)
	return ids
}

// Hides reports whether a zone is hidden from clients that may not query it.
func (q *QueryRestrictions) Hides(apexKey []byte) bool {
	rules := q.zones[string(apexKey)]
	return rules != nil && rules.isHidden
}

// Zones finds the closest enclosing zone of a name, like lookup.Reader.
type Zones interface {
	Zone(key []byte) (record.ZoneRef, bool)
}

// Zone returns the zone of a name that is visible to a client. If the client may not query the
// zone, ok is false, denied is true and ref only has the length of the apex key. Hidden zones are
// skipped in favor of their parent zone. Zone does not allocate.
func (q *QueryRestrictions) Zone(client Client, in Zones, key []byte) (ref record.ZoneRef, ok, denied bool) {
	for {
		ref, ok := in.Zone(key)
		if !ok || q.MayQuery(client, key[:ref.KeyLen]) {
			return ref, ok, false
		}
		if ref.KeyLen == 0 || !q.Hides(key[:ref.KeyLen]) {
			return record.ZoneRef{KeyLen: ref.KeyLen}, false, true
		}
		key = record.ParentKey(key[:ref.KeyLen])
	}
}
