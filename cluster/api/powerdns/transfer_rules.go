package powerdns

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Access rules determine who may transfer a zone. PowerDNS has two lists instead, one of networks
// and one of TSIG keys; a match in either list is sufficient.

// isTransferRule reports whether a rule corresponds to an entry in the list of keys (byKey) or
// networks.
func isTransferRule(r *access.Rule, apex record.Name, byKey bool) bool {
	allowsPlainTransfer := r.Allow&access.Transfer != 0 && !r.TLS && !r.Own
	if !allowsPlainTransfer || !r.NamesZone(apex) || r.IsDormantIn(apex) {
		return false
	}
	if byKey {
		return r.Key != "" && len(r.Prefixes) == 0
	}
	return cmp.Or(string(r.Key), r.Token, r.User, r.Group, string(r.Principal), r.Realm) == ""
}

// transferEntries returns the list entries that correspond to a rule.
func transferEntries(r *access.Rule) (out []string) {
	if r.Key != "" {
		return []string{strings.TrimSuffix(r.Key.String(), ".")}
	}
	for _, p := range r.Prefixes {
		out = append(out, p.String())
	}
	return out
}

// transferList returns one of the lists for a zone.
func transferList(rules *access.Snapshot, apex record.Name, byKey bool) []string {
	out := []string{}
	for _, r := range rules.RulesNaming(apex, access.Transfer) {
		if isTransferRule(&r, apex, byKey) {
			out = append(out, transferEntries(&r)...)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// setTransferList returns the change of access rules that makes them match a list. The entries that stay
// keep their rules, with the options that PowerDNS cannot express. Rules that also allow other operations
// are not changed, so their entries must be in the list.
func setTransferList(state store.Reader, apex record.Name, byKey bool, values []string) (record.Change, error) {
	isWanted := map[string]bool{}
	var entries []string
	for _, text := range values {
		entry, err := parseTransferEntry(text, byKey)
		if err != nil {
			return record.Change{}, err
		}
		if !isWanted[entry] {
			entries = append(entries, entry)
		}
		isWanted[entry] = true
	}

	exists := map[string]bool{}
	losesEntry := map[int]bool{} // by the ID of the rule
	var shortened []access.Rule
	for _, r := range access.RulesIn(state) {
		if !isTransferRule(&r, apex, byKey) {
			continue
		}

		for _, entry := range transferEntries(&r) {
			exists[entry] = true
			if isWanted[entry] {
				continue
			}
			if r.Allow != access.Transfer {
				return record.Change{},
					endpoint.Invalidf("access rule %d for %s also allows other operations (%s); change it with `eider acl`",
						r.ID, entry, strings.Join(r.Allow.Names(), ", "))
			}
			losesEntry[r.ID] = true
		}

		r.Prefixes = slices.DeleteFunc(slices.Clone(r.Prefixes), func(p netip.Prefix) bool { return !isWanted[p.String()] })
		if losesEntry[r.ID] && len(r.Prefixes) > 0 {
			shortened = append(shortened, r.WithZones(apex))
		}
	}

	added, err := newTransferRules(apex, byKey, slices.DeleteFunc(entries, func(entry string) bool { return exists[entry] }))
	if err != nil {
		return record.Change{}, err
	}

	isReplaced := func(r *access.Rule) bool { return losesEntry[r.ID] && r.NamesZone(apex) }
	change, err := access.Replace(state, isReplaced, append(shortened, added...))
	if err != nil {
		return change, endpoint.Invalidf("%v", err)
	}
	return change, nil
}

// newTransferRules returns the rules for results of parseTransferEntry: one rule for each key
// (byKey), or as few rules as can hold the networks.
func newTransferRules(apex record.Name, byKey bool, entries []string) ([]access.Rule, error) {
	var rules []access.Rule
	for _, entry := range entries {
		if byKey {
			name, err := record.ParseName(entry)
			if err != nil {
				return nil, endpoint.Invalidf("key %q: %v", entry, err)
			}
			rules = append(rules, access.Rule{Zone: apex, Allow: access.Transfer, Key: name.Lower()})
			continue
		}

		if len(rules) == 0 || len(rules[len(rules)-1].Prefixes) == access.MaxRuleList {
			rules = append(rules, access.Rule{Zone: apex, Allow: access.Transfer})
		}
		last := &rules[len(rules)-1]
		last.Prefixes = append(last.Prefixes, netip.MustParsePrefix(entry))
	}
	return rules, nil
}

// parseTransferEntry validates and normalizes a list entry.
func parseTransferEntry(text string, byKey bool) (string, error) {
	if byKey {
		name, err := record.ParseName(text)
		if err != nil || name == record.Root {
			return "", endpoint.Invalidf("invalid key name %.80q", text)
		}
		return strings.TrimSuffix(name.Lower().String(), "."), nil
	}
	if ip, err := netip.ParseAddr(text); err == nil && ip.Zone() == "" {
		ip = ip.Unmap()
		return netip.PrefixFrom(ip, ip.BitLen()).String(), nil
	}
	p, err := netip.ParsePrefix(text)
	if err != nil || p.Addr().Is4In6() {
		return "", endpoint.Invalidf("invalid network %.80q; for example 192.0.2.0/24 or 2001:db8::1. AUTO-NS is not supported", text)
	}
	return p.Masked().String(), nil
}
