package advice

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// warnAddedRule warns about a new access rule, which has its ID.
func warnAddedRule(ctx context.Context, s State, added *access.Rule) {
	warnOpenRule(ctx, added)
	warnLimitedRules(ctx, s, added)
	warnMatchingTokens(ctx, s, added)
	if added.UsesKerberos() && !s.hasRealm(added.KerberosRealm()) {
		code("keytab_missing").warnf(ctx, "no keytab has the realm %s, so rule %d allows nothing until you run `eider keytab import`; "+
			"realms are case-sensitive, and usually in upper case", added.KerberosRealm(), added.ID)
	}
	if cause := Unmatchable(s, added); cause != "" {
		code("rule_unmatchable").warnf(ctx, "%s", cause)
	}
	for _, key := range added.ExceptKeys {
		if !s.hasKey(key) {
			code("key_missing").warnf(ctx, "rule %d excepts the key %s, which does not exist; check its spelling", added.ID, key)
		}
	}

	if added.Zone == access.EveryZone {
		return
	}
	var missing []string
	for _, zone := range added.Apexes() {
		if !s.hasZone(zone) {
			missing = append(missing, zone.String())
		}
	}
	switch {
	case len(missing) == 0:
	case len(added.Zones) == 0:
		code("zone_missing").warnf(ctx, "zone %s does not exist; the rule applies once it does. To remove the rule: %s",
			added.Zone, suggest.Command("eider acl remove %v", added.ID))
	default:
		code("zone_missing").warnf(ctx, "the rule applies to these zones once they exist: %s; `%s` removes one",
			listSome(missing), suggest.Command("eider acl remove %v --zone ZONE", added.ID))
	}
}

// maxOpenBits is the length up to which a prefix stands for the whole internet, as 2000::/3 does.
const maxOpenBits = 3

// warnOpenRule warns of a rule that lets every address change records without a credential.
func warnOpenRule(ctx context.Context, r *access.Rule) {
	needsCredential := r.Key != "" || r.OverHTTP() || r.UsesKerberos()
	i := slices.IndexFunc(r.Prefixes, func(p netip.Prefix) bool { return p.Bits() <= maxOpenBits })
	if r.Allow&access.Update != 0 && !needsCredential && i >= 0 {
		code("rule_open").warnf(ctx,
			"rule %d lets every address in %s change records without a key; require a key, or name only your own networks",
			r.ID, r.Prefixes[i])
	}
}

// warnMatchingTokens warns of the existing tokens to which a new rule for all tokens applies.
func warnMatchingTokens(ctx context.Context, s State, added *access.Rule) {
	if added.Token != access.AnyToken {
		return
	}
	var names []string
	for _, t := range s.tokens() {
		if t.Role == callers.Rules && added.NamesToken(t.Name) {
			names = append(names, t.Name)
		}
	}
	if len(names) > 0 {
		code("rule_matches_tokens").warnf(ctx,
			"rule %d also applies to %s: %s", added.ID, phrase.Count(len(names), "existing token"), listSome(names))
	}
}

// warnLimitedRules warns if a new rule limits other rules of its key, token, user or group, or is
// limited by one. A secondary with that key would lose most of the zone.
func warnLimitedRules(ctx context.Context, s State, added *access.Rule) {
	for _, other := range s.rulesSharingZone(added) {
		own := added
		if other.Own {
			own, other = other, own
		}
		if !own.Own || other.Own || other.Allow&(access.Update|access.Transfer) == 0 {
			continue
		}
		identity := access.Client{Key: other.Key, Token: other.Token, User: other.User, Groups: []string{other.Group}}
		identity.Principal = other.Principal
		zones := other.Apexes()
		if other.Zone == access.EveryZone {
			zones = own.Apexes()
		}
		if slices.ContainsFunc(zones, func(zone record.Name) bool { return own.Limits(identity, zone) }) {
			code("rule_limited").warnf(ctx, "rule %d has --own, which also limits rule %d to own records; "+
				"secondaries and other clients that need the whole zone must use another key or token", own.ID, other.ID)
		}
	}
}

// warnLimitedTargets warns of NOTIFY targets of a zone whose key is limited to its own records.
func warnLimitedTargets(ctx context.Context, s State, apex record.Name) {
	for _, target := range s.notifyTargets(apex) {
		rules := s.rulesOfZone(apex)
		if i := slices.IndexFunc(rules, func(r *access.Rule) bool { return r.Limits(access.Client{Key: target.Key}, apex) }); i >= 0 {
			code("secondary_limited").in(apex).warnf(ctx, "%s gets no NOTIFY and cannot transfer the whole zone, "+
				"because rule %d limits its key to its own records; use another key for secondaries", target, rules[i].ID)
		}
	}
}

// Unmatchable describes a name of a rule that was stored as it was typed, and matches nothing. It
// returns "" if the rule has none.
func Unmatchable(s State, r *access.Rule) string {
	for _, zone := range r.Apexes() {
		if mistake := zoneload.ZoneMistake(zone); mistake != "" && !s.hasZone(zone) {
			return fmt.Sprintf("rule %d (%s) names a zone that it cannot match: %s", r.ID, strings.Join(r.Allow.Names(), ","), mistake)
		}
	}
	if mistake := zoneload.Unconverted(r.Name); mistake != "" && !s.hasRecords(r.Name) {
		return fmt.Sprintf("rule %d is limited to a name that it cannot match: %s", r.ID, mistake)
	}
	return ""
}
