package access

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// AllowsTransfer reports whether a client may transfer a zone, by a rule for it or for the members
// of one of its catalogs.
func (s *Snapshot) AllowsTransfer(client Client, state record.ZoneSettingReader, zone record.Name) bool {
	if s.Allows(client, Transfer, zone, "", 0) {
		return true
	}
	return s.hasMemberRules && slices.ContainsFunc(record.CatalogsOf(state, zone), func(catalog record.Name) bool {
		return s.rules[catalog].any(&client, func(r *Rule) bool { return r.Members && r.allowsClient(client, Transfer) })
	})
}

// memberRules returns the rules that apply to a zone as a member of a catalog.
func (s *Snapshot) memberRules(state record.ZoneSettingReader, zone record.Name) (out []*Rule) {
	for _, catalog := range record.CatalogsOf(state, zone) {
		for _, r := range s.rules[catalog].list() {
			if r.Members {
				out = append(out, r)
			}
		}
	}
	return out
}

// Sender is a primary of a zone.
type Sender struct {
	From netip.Addr
	Key  record.Name // empty if its messages are unsigned
}

// restrictionSettings contains the settings of restricted zones on which [QueryRestrictions] depend.
type restrictionSettings struct {
	values    map[settingKey]string
	primaries map[string][]Sender // of catalogs, by apex key
}

type settingKey struct {
	apex record.Name // lower case
	n    record.ZoneSetting
}

// ZoneSetting returns a copied setting. s may be nil.
func (s *restrictionSettings) ZoneSetting(apex record.Name, n record.ZoneSetting) []byte {
	if s == nil || s.values[settingKey{apex.Lower(), n}] == "" {
		return nil
	}
	return []byte(s.values[settingKey{apex.Lower(), n}])
}

// QueryRestrictionsIn is like [Snapshot.QueryRestrictions], and also considers the primaries of the
// catalogs, and the catalogs of closed zones. primaries decodes a value of record.ZoneSecondary.
func (s *Snapshot) QueryRestrictionsIn(
	state record.ZoneSettingReader, catalogs []record.Name, primaries func([]byte) []Sender,
) *QueryRestrictions {
	q := s.QueryRestrictions(catalogs)
	if q == nil {
		return nil
	}
	q.settings = &restrictionSettings{values: map[settingKey]string{}, primaries: map[string][]Sender{}}
	read := func(apex record.Name, n record.ZoneSetting) []byte {
		value := state.ZoneSetting(apex, n)
		q.settings.values[settingKey{apex.Lower(), n}] = string(value)
		return value
	}
	for _, apex := range catalogs {
		if value := read(apex, record.ZoneSecondary); value != nil {
			q.settings.primaries[string(apex.Key())] = primaries(value)
		}
	}
	if s.hasMemberRules {
		for _, rules := range s.queryRules {
			read(rules.apex, record.ZoneMember)
			read(rules.apex, record.ZoneOrigin)
		}
	}
	return q
}

// MatchesSettings reports whether a state has the settings that [Snapshot.QueryRestrictionsIn]
// has read. q may be nil.
func (q *QueryRestrictions) MatchesSettings(state record.ZoneSettingReader) bool {
	if q == nil || q.settings == nil {
		return true
	}
	for k, value := range q.settings.values {
		if string(state.ZoneSetting(k.apex, k.n)) != value {
			return false
		}
	}
	return true
}

// IsPrimaryOf reports whether a client is a primary of the catalog with this apex key. It may query the
// SOA record, to learn whether a version has arrived. A key suffices, since the leader of another
// cluster may not be listed. IsPrimaryOf does not allocate.
func (q *QueryRestrictions) IsPrimaryOf(client Client, apexKey []byte) bool {
	if q.settings == nil {
		return false
	}

	for _, p := range q.settings.primaries[string(apexKey)] {
		matchesKey := p.Key != "" && p.Key == client.Key
		matchesAddress := p.Key == "" && p.From == client.From
		if matchesKey || matchesAddress {
			return true
		}
	}
	return false
}

// TransferRules returns the rules by which a secondary can transfer a whole zone, including those for
// every zone and for the members of its catalogs.
func (s *Snapshot) TransferRules(state record.ZoneSettingReader, zone record.Name) (out []*Rule) {
	for _, r := range append(s.rulesOf(zone), s.memberRules(state, zone)...) {
		isForServers := r.Key != "" || r.principalCount() == 0
		isWholeTransfer := r.Allow&Transfer != 0 && !r.Own
		if isForServers && isWholeTransfer && r.appliesToZone(zone) {
			out = append(out, r)
		}
	}
	return out
}

// RefusedRefresh returns the warning about a secondary that may transfer a zone, but not query it. Other
// servers fall back to a transfer if their SOA query is refused.
func RefusedRefresh(zone, key record.Name) string {
	return fmt.Sprintf("the secondary with the key %s has no rule for queries of %s, so Knot DNS stops refreshing the zone; to add one: %s",
		key, zone, suggest.Command("eider acl add --zone=%v --key=%v --allow query", zone, key))
}

// AltersTransfers reports whether the rule allows transfers with other records than the default ones.
func (r *Rule) AltersTransfers() bool { return r.Allow&Transfer != 0 && (r.View != "" || r.Own) }
