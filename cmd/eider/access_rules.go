package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/audit"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// ruleFromFlags returns the access rule that the flags describe.
func ruleFromFlags(c *cli.Context) (r access.Rule, err error) {
	if err := checkArgs(c, 0, 0, "no arguments, only flags"); err != nil {
		return r, err
	}
	if r, err = parseRule(c); err != nil {
		return r, usageErrorf(c, "%w", err)
	}
	return r, nil
}

func addRule(ctx context.Context, c *cli.Context, node *client.Client, rule access.Rule) error {
	done, err := node.AddRule(ctx, rule)
	if err := printChanged(c, done, err); err != nil {
		return err
	}
	rule.ID = done.Rule
	warnLimitedRules(c, node, &rule)
	warnMatchingTokens(c, node, &rule)
	warnUnknownRealm(c, node, &rule)
	if rule.Zone == access.EveryZone {
		return nil
	}
	var missing []string
	for _, zone := range rule.Apexes() {
		if rule.Own {
			warnLimitedTargets(c, node, zone)
		}
		var no *client.RequestError
		if _, err := node.Zone(ctx, zone); errors.As(err, &no) && no.Status == http.StatusNotFound {
			missing = append(missing, zone.String())
		}
	}
	switch {
	case len(missing) == 0:
	case len(rule.Zones) == 0:
		printWarning(c, "zone %s does not exist; the rule applies once it does. To remove the rule: %s",
			rule.Zone, suggest.Command("eider acl remove %v", done.Rule))
	default:
		printWarning(c, "the rule applies to these zones once they exist; `%s` removes one: %s",
			suggest.Command("eider acl remove %v --zone ZONE", done.Rule),
			joinFirst(missing[:min(len(missing), maxListedRules)], len(missing)))
	}
	return nil
}

// warnMatchingTokens warns of the existing tokens to which a new rule for all tokens applies. It
// ignores errors, since the change itself has succeeded.
func warnMatchingTokens(c *cli.Context, node *client.Client, added *access.Rule) {
	if added.Token != access.AnyToken {
		return
	}
	ctx, cancel := hintContext(c)
	defer cancel()
	list, _ := node.Tokens(ctx)
	var names []string
	for _, t := range list {
		if t.Role == tokens.Rules && added.NamesToken(t.Name) {
			names = append(names, t.Name)
		}
	}
	if len(names) > 0 {
		printWarning(c, "rule %d also applies to %s: %s", added.ID, operator.Count(len(names), "existing token"),
			joinFirst(names[:min(len(names), maxListedRules)], len(names)))
	}
}

// removeRule removes an access rule, or only the zones of --zone from it.
func removeRule(ctx context.Context, c *cli.Context, node *client.Client, id int) error {
	if !c.IsSet("zone") {
		return runChange((*client.Client).RemoveRule)(ctx, c, node, id)
	}
	rules, err := node.Rules(ctx) // a node of an earlier release would remove the rule of another zone
	if err != nil {
		return err
	}
	var zones []record.Name
	for _, text := range splitLists(c.StringSlice("zone")) {
		apex, err := zonefile.ParseName(text)
		if err != nil {
			return usageErrorf(c, "--zone: %w", err)
		}
		if slices.ContainsFunc(rules, func(r access.Rule) bool { return r.ID == id && !r.NamesZone(apex) }) {
			return fmt.Errorf("rule %d does not name the zone %s; `eider acl list` shows its zones", id, apex)
		}
		if !slices.ContainsFunc(zones, apex.Equal) {
			zones = append(zones, apex)
		}
	}
	if len(zones) == 0 {
		return usageErrorf(c, "--zone is empty; to remove the whole rule, omit it")
	}
	for _, apex := range zones {
		done, err := node.RemoveRuleZone(ctx, id, apex)
		if err := printChanged(c, done, err); err != nil {
			return err
		}
	}
	return nil
}

func formatRule(r *access.Rule) string { return fmt.Sprintf("%d\t%s", r.ID, audit.RuleText(r)) }

// ruleNumberArg parses the number of a rule, the only argument.
func ruleNumberArg(c *cli.Context) (int, error) {
	if err := checkArgs(c, 1, 1, "the NUMBER of a rule"); err != nil {
		return 0, err
	}
	id, err := strconv.Atoi(c.Args().First())
	if err != nil || id < 1 {
		return 0, usageErrorf(c, "invalid rule number %q; `eider acl list` shows the numbers", c.Args().First())
	}
	return id, nil
}

// parseRule is ruleFromFlags without the command name in errors.
func parseRule(c *cli.Context) (r access.Rule, err error) {
	var zones []record.Name
	for _, text := range splitLists(c.StringSlice("zone")) {
		zone, err := zonefile.ParseName(text)
		if err != nil {
			return r, err
		}
		zones = append(zones, zone)
	}
	r = r.WithZones(zones...)
	if text := c.String("key"); text != "" {
		if r.Key, err = record.ParseName(text); err != nil {
			return r, err
		}
		r.Key = r.Key.Lower()
	}
	r.Token, r.Person, r.Group = c.String("token"), c.String("user"), c.String("group")
	r.Principal, r.Realm, r.ReplacePTR = access.Principal(c.String("principal")).Canonical(), c.String("realm"), c.Bool("replace-ptr")
	for _, text := range splitLists(c.StringSlice("prefix")) {
		p, err := parsePrefix(text)
		if err != nil {
			return r, err
		}
		r.Prefixes = append(r.Prefixes, p)
	}
	r.TLS, r.Hidden, r.View, r.Own = c.Bool("tls"), c.Bool("hidden"), c.String("view"), c.Bool("own")
	r.Shared = c.Bool("shared")
	if c.IsSet("expires") {
		if r.Expires, err = operator.ParseExpires(c.String("expires")); err != nil {
			return r, fmt.Errorf("--%w", err)
		}
	}
	for _, text := range splitLists(c.StringSlice("allow")) {
		op, err := access.ParseOperation(text)
		if err != nil {
			return r, err
		}
		r.Allow |= op
	}
	if r.Match, r.Owner, err = access.ParseOwner(c.String("name")); err != nil {
		return r, fmt.Errorf("--name: %w", err)
	}
	for _, text := range splitLists(c.StringSlice("type")) {
		t, ok := zonefile.ParseType(text)
		if !ok {
			return r, &unknownTypeError{text}
		}
		r.Types = append(r.Types, t)
	}
	return r, r.Check()
}

type unknownTypeError struct{ text string }

func (e *unknownTypeError) Error() string {
	return "--type: unknown record type \"" + e.text + "\"; for example AAAA or TYPE65280"
}

// splitLists returns the items of a repeatable flag, each value of which may be a comma-separated
// list.
func splitLists(values []string) (out []string) {
	for _, v := range values {
		for w := range strings.SplitSeq(v, ",") {
			w = strings.TrimSpace(w)
			if w != "" {
				out = append(out, w)
			}
		}
	}
	return out
}

// parsePrefix parses a prefix, or an address as a prefix of full length.
func parsePrefix(text string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(text); err == nil {
		a = a.Unmap().WithZone("")
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		return p, fmt.Errorf("--prefix: invalid prefix %q; for example 192.0.2.0/24, 2001:db8::/32 or an address", text)
	}
	return p.Masked(), nil
}
