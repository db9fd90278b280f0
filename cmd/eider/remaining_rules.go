package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// maxListedRules is the maximum number of rules listed in a warning.
const maxListedRules = 10

// warnRemainingRules warns of the access rules for which `which` is true. `what` describes their effect.
// apex is the zone that the warning is about, if any. It ignores errors, since the change itself has
// succeeded.
func warnRemainingRules(ctx context.Context, c *cli.Context, node *client.Client, what string, apex record.Name,
	which func(*access.Rule) bool,
) {
	rules := selectRules(ctx, node, which)
	remove := "eider acl remove NUMBER"
	if apex != "" && slices.ContainsFunc(rules, func(r access.Rule) bool { return len(r.Zones) > 0 }) {
		remove += " --zone " + apex.String()
	}
	warnRules(c, rules, what+"; `eider acl list` shows them, `"+remove+"` removes one")
}

// selectRules returns the access rules that which selects, or none after an error.
func selectRules(ctx context.Context, node *client.Client, which func(*access.Rule) bool) []access.Rule {
	rules, err := node.Rules(ctx)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(rules, func(r access.Rule) bool { return !which(&r) })
}

// warnRules prints a warning with the number of rules, text and their IDs, if there are any.
func warnRules(c *cli.Context, rules []access.Rule, text string) {
	var ids []string
	for i := range min(len(rules), maxListedRules) {
		ids = append(ids, fmt.Sprint(rules[i].ID))
	}
	if len(rules) > 0 {
		printWarning(c, "%s %s: %s", operator.Count(len(rules), "access rule"), text, joinFirst(ids, len(rules)))
	}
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
		warnRules(c, selectRules(ctx, node, func(r *access.Rule) bool { return of(r) == name }),
			"for "+name+" will remain and would apply to a new one of that name; "+
				"keep them if you are replacing it, otherwise remove them with `eider acl remove NUMBER`")
		warnOwnedRecords(ctx, c, node, record.OwnerID(ownerPrefix+name))
		return nil
	}
}

// warnEarlierRules warns of access rules that named a token or user before it was created. It does
// not suggest removing them, since a renewed token needs them.
func warnEarlierRules(ctx context.Context, c *cli.Context, node *client.Client, name string, of func(*access.Rule) string) {
	warnRules(c, selectRules(ctx, node, func(r *access.Rule) bool { return of(r) == name }),
		"for "+name+" already existed and will apply to it; `eider acl list` shows them")
}
