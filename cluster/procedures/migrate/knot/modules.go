package knot

import (
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
)

// dynamicModules describes the answers that modules generate at query time.
var dynamicModules = map[string]string{
	"synthrecord": "records synthesized from addresses",
	"geoip":       "location-dependent answers",
	"dnsproxy":    "proxied answers",
	"authsignal":  "signals for DNSSEC bootstrapping",
	"whoami":      "answers with the client address",
}

// applyModules converts the global modules, then those of the zone.
func (r *reader) applyModules(z *plan.Zone, in zoneItem) {
	allowed := plan.AllAddresses // addresses that may query the zone
	for _, ref := range append(r.named["template"]["default"].all("global-module"), in.all("module")...) {
		name, id, _ := strings.Cut(ref, "/")
		kind := strings.TrimPrefix(name, "mod-")
		z.Closed |= r.checkOnce(ref, func() access.Operation { return r.plan.CheckOption(z.At, moduleOptions, kind, "modules") })

		it := r.named[name][id]
		if id == "" && len(r.items[name]) > 0 {
			it = r.items[name][0]
		}
		if what := dynamicModules[kind]; what != "" {
			r.plan.NotImported(z.At, hintRecords, "zone %s: %s (%s) have no equivalent records", z.Apex, what, plan.Truncate(ref))
		}

		if kind != "queryacl" {
			continue
		}
		if it == nil {
			z.Closed |= r.checkOnce(ref, func() access.Operation {
				return r.plan.CloseZones(z.At, access.Query, "", "unknown module %q", plan.Truncate(ref))
			})
			continue
		}

		if list := it.all("address"); len(list) > 0 {
			set, _ := r.parseAddresses(it.at, list)
			allowed = plan.Intersect(allowed, set)
		}
		for _, l := range it.lines {
			if l.key != "address" && l.key != "comment" && !slices.Contains(r.Ignore, l.key) {
				z.Closed |= r.checkOnce(ref+" "+l.key, func() access.Operation {
					return r.plan.CloseZones(l.at, access.Query, "`eider acl add --zone ZONE --prefix PREFIX --allow query`",
						"`%s` in mod-queryacl has no equivalent access rule", plan.Truncate(l.key))
				})
			}
		}
	}

	if !allowed.Equal(plan.AllAddresses) {
		rules, _, _ := plan.Rules([]plan.Match{{Set: allowed}}, access.Query) //nolint:errcheck // the list has no keys
		z.Rules = append(z.Rules, rules...)
	}
}

// checkOnce caches the result of check, so that a shared option causes only one remark.
func (r *reader) checkOnce(key string, check func() access.Operation) access.Operation {
	ops, done := r.checked[key]
	if !done {
		ops = check()
		r.checked[key] = ops
	}
	return ops
}

// parseAddresses parses addresses, prefixes and ranges, and reports whether all were valid.
func (r *reader) parseAddresses(at plan.Location, list []string) (set *netipx.IPSet, complete bool) {
	var b netipx.IPSetBuilder
	complete = true
	for _, text := range list {
		if p, ok := plan.ParsePrefix(text); ok {
			b.AddPrefix(p)
		} else if span, err := netipx.ParseIPRange(text); err == nil {
			b.AddRange(span)
			if r.plan.ReportRange(at, span) {
				r.dropDuplicateRemark()
			}
		} else {
			complete = false
			r.notImportedOnce(at, plan.HintPrefix, "invalid address %q", text)
		}
	}
	set, err := b.IPSet()
	if err != nil {
		return &netipx.IPSet{}, false
	}
	return set, complete
}
