package main

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// maxListedRules is the maximum number of rules listed in a warning.
const maxListedRules = 10

// proposeZoneChange proposes a change that creates or deletes a zone. Access rules are not created or
// deleted with their zone, so it warns of the rules for that zone; outcome says what happens to them.
func proposeZoneChange(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name, ops []record.Op, outcome string) error {
	status, err := proposeChange(ctx, c, node, ops)
	if err != nil || status != record.OK {
		return err
	}
	ctx, cancel := hintContext(c)
	defer cancel()
	warnRemainingRules(ctx, c, node, "for "+apex.String()+" "+outcome, apex, func(r *access.Rule) bool { return r.NamesZone(apex) })
	return nil
}

// warnRemainingRules warns of the access rules that which selects; what says what happens to them.
// apex is the zone that the warning is about, if any. It ignores errors, since the change itself has
// succeeded.
func warnRemainingRules(ctx context.Context, c *cli.Context, node *client.Client, what string, apex record.Name,
	which func(*access.Rule) bool,
) {
	rules, err := node.Rules(ctx)
	if err != nil {
		return
	}
	var left []string
	remove := "eider acl remove NUMBER"
	var hasOtherZones bool
	for i := range rules {
		if which(&rules[i]) {
			left = append(left, fmt.Sprint(rules[i].ID))
			hasOtherZones = hasOtherZones || len(rules[i].Zones) > 0
		}
	}
	if len(left) == 0 {
		return
	}
	if hasOtherZones && apex != "" {
		remove += " --zone " + apex.String()
	}
	printWarning(c, "%s %s; `eider acl list` shows them, `%s` removes one: %s",
		operator.Count(len(left), "access rule"), what, remove, joinFirst(left[:min(len(left), maxListedRules)], len(left)))
}

func ruleToken(r *access.Rule) string { return r.Token }

func ruleUser(r *access.Rule) string { return r.Person }

// runRemoval is runChange for tokens and users. It warns of access rules that still name them and
// would apply to a later one of that name, and of the records that they own.
func runRemoval(
	do func(*client.Client, context.Context, string) (client.Changed, error), of func(*access.Rule) string, ownerPrefix string,
) requestFunc[string] { //nolint:revive // as a method of Client
	return func(ctx context.Context, c *cli.Context, node *client.Client, name string) error {
		if err := runChange(do)(ctx, c, node, name); err != nil {
			return err
		}
		warnRemainingRules(ctx, c, node, "for "+name+" will remain and would apply to a new one of that name", "",
			func(r *access.Rule) bool { return of(r) == name })
		warnOwnedRecords(ctx, c, node, record.OwnerID(ownerPrefix+name))
		return nil
	}
}

// warnEarlierRules warns of access rules that named a token or user before it was created.
func warnEarlierRules(ctx context.Context, c *cli.Context, node *client.Client, name string, of func(*access.Rule) string) {
	warnRemainingRules(ctx, c, node, "for "+name+" already existed and will apply to it", "", func(r *access.Rule) bool {
		return of(r) == name
	})
}
