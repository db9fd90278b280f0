package connect

import (
	"fmt"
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

// warnAboutRestriction says that the secondary will not be public. A hidden primary may have rules for queries
// that admit only its secondaries, and their public service would end with the new configuration.
func (a *attempt) warnAboutRestriction() {
	if a.restriction == nil {
		return
	}
	a.warnings = append(a.warnings, fmt.Sprintf("%v has rules for queries, so with this text the secondary answers only their clients; "+
		"if it is to serve the public, as for a hidden primary, leave that restriction out", a.rules[0].Zone))
}
