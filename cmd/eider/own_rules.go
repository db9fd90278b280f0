package main

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/notify"
	"github.com/eider-dns/eider/store/record"
)

// The functions in this file warn of side effects of access rules with --own. They ignore errors,
// since the change itself has succeeded.

// warnLimitedRules warns if a new rule limits other rules of its key, token, user or group, or is
// limited by one. A secondary with that key would lose most of the zone.
func warnLimitedRules(c *cli.Context, node *client.Client, added *access.Rule) {
	ctx, cancel := hintContext(c)
	defer cancel()
	rules, _ := node.Rules(ctx)
	for _, r := range rules {
		own, other := added, &r
		if r.Own {
			own, other = other, own
		}
		identity := access.Client{Key: other.Key, Token: other.Token, Person: other.Person, Groups: []string{other.Group}}
		identity.Principal = other.Principal
		zones := other.Apexes()
		if other.Zone == access.EveryZone {
			zones = own.Apexes()
		}
		isLimitedIn := func(zone record.Name) bool { return own.Limits(identity, zone) }
		if own.Own && !other.Own && other.Allow&(access.Update|access.Transfer) != 0 && slices.ContainsFunc(zones, isLimitedIn) {
			printWarning(c, "rule %d has --own, which also limits rule %d to own records; "+
				"secondaries and other clients that need the whole zone must use another key or token",
				own.ID, other.ID)
		}
	}
}

// warnLimitedTargets warns of NOTIFY targets of a zone whose key is limited to its own records.
func warnLimitedTargets(c *cli.Context, node *client.Client, apex record.Name) {
	ctx, cancel := hintContext(c)
	defer cancel()
	zone, err := node.Zone(ctx, apex)
	if err != nil {
		return
	}
	for _, s := range zone.Settings {
		if s.Key != "notify" || !s.Set {
			continue
		}
		setting, _ := notify.Parse(s.Value)
		rules, _ := node.Rules(ctx)
		for _, target := range setting.Targets {
			if i := slices.IndexFunc(rules, func(r access.Rule) bool { return r.Limits(access.Client{Key: target.Key}, apex) }); i >= 0 {
				printWarning(c, "%s gets no NOTIFY and cannot transfer the whole zone, "+
					"because rule %d limits its key to its own records; use another key for secondaries",
					target, rules[i].ID)
			}
		}
	}
}
