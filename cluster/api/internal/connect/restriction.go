package connect

import (
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
)

// restriction is the part of the rules for the queries of a private zone that the configuration of a
// secondary can express. It never admits a client that the cluster refuses.
type restriction struct {
	Prefixes []netip.Prefix
	// OmittedRules are the IDs of the rules that need TLS, or a key which the secondary does not have.
	OmittedRules []int
}

// restrictionOf returns the restriction for the zone of a secondary, or nil if all clients may query it.
func (a *attempt) restrictionOf(view store.Reader) *restriction {
	apex := a.rules[0].Zone
	rules := access.NewCache(access.NewSecret("")).At(view)
	if a.isCatalog || !rules.IsClosed(apex) {
		return nil
	}

	var r restriction
	for _, rule := range rules.RulesNaming(apex, access.Query) {
		switch {
		case rule.Key == a.key: // the secondary itself
		case rule.Key != "" || rule.TLS:
			r.OmittedRules = append(r.OmittedRules, rule.ID)
		default:
			for _, p := range rule.Prefixes {
				if !slices.Contains(r.Prefixes, p.Masked()) {
					r.Prefixes = append(r.Prefixes, p.Masked())
				}
			}
		}
	}
	return &r
}
