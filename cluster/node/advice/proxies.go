package advice

import (
	"context"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// Proxies are the values of proxy_from and http_proxy_from at a node.
type Proxies struct{ DNS, HTTP []netip.Prefix }

// MatchedBy reports whether a rule for HTTP clients matches a proxy that only proxy_from lists. The
// API compares rules with the address of such a proxy, so the rule matches all its clients.
func (p Proxies) MatchedBy(r *access.Rule) bool {
	if !r.OverHTTP() {
		return false
	}

	for _, proxy := range p.DNS {
		matchesProxy := func(prefix netip.Prefix) bool { return prefix.Bits() > 0 && prefix.Overlaps(proxy) } // /0 means everyone
		containsProxy := func(listed netip.Prefix) bool { return listed.Bits() <= proxy.Bits() && listed.Contains(proxy.Addr()) }
		if slices.ContainsFunc(r.Prefixes, matchesProxy) && !slices.ContainsFunc(p.HTTP, containsProxy) {
			return true
		}
	}
	return false
}

func isConfigOp(op *record.Op) bool {
	return op.Kind == record.OpSetting && op.Type >= record.SettingConfig && op.Type < record.SettingConfig+record.MaxConfigEntries
}

// warnProxyRules warns of the rules that match a proxy because of the change: new ones, and those that
// did not match the previous proxies.
func (c *Change) warnProxyRules(ctx context.Context, s State) {
	if len(s.Proxies.DNS) == 0 {
		return
	}

	for _, r := range s.Rules() {
		isChanged := func(changed ruleChange) bool { return changed.is != nil && changed.is.ID == r.ID }
		if !s.Proxies.MatchedBy(r) {
			continue
		}
		if c.Proxies.MatchedBy(r) && !slices.ContainsFunc(c.rules, isChanged) {
			continue
		}

		code("rule_matches_proxy").warnf(ctx, "rule %d matches an address in proxy_from; if that is a proxy for HTTP, the rule matches "+
			"all its clients until you list it: eider config set http_proxy_from=PREFIXES", r.ID)
	}
}
