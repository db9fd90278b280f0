package access

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// A zone is closed if its rules do not allow queries for all clients. The functions in this file
// decide whether a single client may see data that was copied from such a zone.

// IsClosed reports whether some clients may not query a zone.
func (s *Snapshot) IsClosed(zone record.Name) bool {
	rules, isRestricted := s.queryRules[string(zone.Key())]
	return isRestricted && !admitAll(&Rule{}, rules)
}

// HasQueryRules reports whether a zone has a rule for queries, even one that admits all clients.
func (s *Snapshot) HasQueryRules(zone record.Name) bool {
	return s.queryRules[string(zone.Key())] != nil
}

// isClosedTo reports whether a client has no way to read the records of others in a closed zone.
func (s *Snapshot) isClosedTo(client Client, zone record.Name) bool {
	if !s.IsClosed(zone) || s.MayQuery(client, zone.Key()) {
		return false
	}

	op := Transfer
	if client.Token != "" || client.User != "" {
		op = Update // a rule lets its token or user read the zone, unless it has Rule.Narrow
	}

	// The client needs a rule for op, and must be limited neither to its own records nor to some names.
	return !s.Allows(client, op, zone, "", 0) || s.Writer(client, zone).Limited || s.NarrowNames(client, zone) != nil
}

// HasZonesClosedTo reports whether there is a closed zone that a client may not read.
func (s *Snapshot) HasZonesClosedTo(client Client) bool {
	for _, rules := range s.queryRules {
		if s.isClosedTo(client, rules.apex) {
			return true
		}
	}
	return false
}

// IsNameClosedTo reports whether a name is in a closed zone that a client may not read. apex is
// that of the closest existing zone of the name; empty: none. Rules for zones below it apply, too,
// since the name may come from a zone that was deleted.
func (s *Snapshot) IsNameClosedTo(client Client, name, apex record.Name) bool {
	for ; !s.isClosedTo(client, name); name = name.Parent() {
		if name == record.Root || name.Equal(apex) {
			return false
		}
	}
	return true
}

// OpenToAliasWriters reports whether all tokens, users and groups that may write an ALIAS in a zone
// may read the zone with this apex key. They choose the target and see its addresses over HTTP. An
// empty zone means all zones.
func (q *QueryRestrictions) OpenToAliasWriters(zone record.Name, apexKey []byte) bool {
	source, _ := record.NameFromKey(apexKey)
	if q.OpenTo(nil, apexKey) || zone.Equal(source) {
		return true
	}

	for apex, rules := range q.rules.rules {
		if zone != "" && apex != EveryZone && !apex.Equal(zone) {
			continue
		}

		for _, r := range rules.list() {
			writesAlias := r.OverHTTP() && slices.Contains(r.Types, record.TypeAlias)
			if !writesAlias {
				continue
			}

			writesInZone := zone == "" || r.appliesToZone(zone)
			if writesInZone && !q.rules.principalMayRead(r, source) {
				return false
			}
		}
	}
	return true
}

// principalMayRead reports whether the token, user or group of a rule may read all records of a
// zone, from any of its addresses.
func (s *Snapshot) principalMayRead(of *Rule, zone record.Name) bool {
	client := Client{Token: of.Token, User: of.User, Groups: []string{of.Group}}
	hasRule := s.anyRule(&client, zone, func(r *Rule) bool {
		grantsReading := r.OverHTTP() && !r.Narrow
		return grantsReading && r.matchesPrincipal(client) && r.appliesTo(client, zone)
	})
	return hasRule && !s.Writer(client, zone).Limited
}
