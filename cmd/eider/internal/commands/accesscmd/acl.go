package accesscmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// ruleFromFlags returns the access rule that the flags describe.
func ruleFromFlags(c *cli.Context) (r access.Rule, err error) {
	if err := cmdline.CheckArgs(c, 0, 0, "no arguments, only flags"); err != nil {
		return r, err
	}
	if r, err = parseRule(c); err != nil {
		return r, cmdline.Errorf(c, "%w", err)
	}
	return r, nil
}

func addRule(ctx context.Context, c *cli.Context, node *client.Client, rule access.Rule) error {
	done, err := node.AddRule(ctx, rule)
	return output.Changed(c, done, err)
}

// removeRule removes an access rule, or only the zones of --zone from it.
func removeRule(ctx context.Context, c *cli.Context, node *client.Client, id int) error {
	expected := c.String("expect")
	if !c.IsSet("zone") {
		return sendRuleRemoval(ctx, c, node, id, "", expected)
	}

	rules, err := node.Rules(ctx)
	if err != nil {
		return err
	}

	var zones []record.Name
	for _, text := range cmdline.SplitLists(c.StringSlice("zone")) {
		apex, err := cmdline.ParseZone(text)
		if err != nil {
			return cmdline.Errorf(c, "--zone: %w", err)
		}
		if slices.ContainsFunc(rules, func(r access.Rule) bool { return r.ID == id && !r.NamesZone(apex) }) {
			return fmt.Errorf("rule %d does not name the zone %s; `eider acl list` shows its zones", id, apex)
		}
		if !slices.ContainsFunc(zones, apex.Equal) {
			zones = append(zones, apex)
		}
	}
	if len(zones) == 0 {
		return cmdline.Errorf(c, "--zone is empty; to remove the whole rule, omit it")
	}

	if err := checkZoneRemovals(ctx, c, node, id, zones); err != nil {
		return err
	}

	i := slices.IndexFunc(rules, func(r access.Rule) bool { return r.ID == id })
	for _, apex := range zones {
		if err := sendRuleRemoval(ctx, c, node, id, apex, expected); err != nil {
			return err
		}
		if expected != "" && i >= 0 { // the next removal expects the rest of the rule
			rules[i] = rules[i].WithZones(slices.DeleteFunc(rules[i].Apexes(), apex.Equal)...)
			expected = audit.RuleText(&rules[i])
		}
	}
	return nil
}

// checkZoneRemovals tries to remove several zones from a rule in a sandbox. Each removal is a change of its
// own, so a refusal would otherwise name only the first harmed zone, and leave the command half done.
func checkZoneRemovals(ctx context.Context, c *cli.Context, node *client.Client, id int, zones []record.Name) error {
	if len(zones) == 1 || output.DryRunOf(c) != nil {
		return nil
	}

	ctx = operator.WithWarnings(ctx) // the real removals report them
	_, err := client.InSandbox(ctx, node, func(sandbox *client.Client) error {
		var refusals []error
		for _, apex := range zones {
			_, err := sandbox.RemoveRuleWith(ctx, id, client.RuleRemoval{Zone: apex})
			refusals = append(refusals, err)
		}
		return errors.Join(refusals...)
	})
	return err
}

// sendRuleRemoval makes one change and prints its result. apex and expected may be empty.
func sendRuleRemoval(ctx context.Context, c *cli.Context, node *client.Client, id int, apex record.Name, expected string) error {
	done, err := node.RemoveRuleWith(ctx, id, client.RuleRemoval{Zone: apex, Expected: expected})
	return output.Changed(c, done, err)
}

func formatRule(r *access.Rule) string { return fmt.Sprintf("%d\t%s", r.ID, audit.RuleText(r)) }

// ruleNumberArg parses the number of a rule, the only argument.
func ruleNumberArg(c *cli.Context) (int, error) {
	if err := cmdline.CheckArgs(c, 1, 1, "the NUMBER of a rule"); err != nil {
		return 0, err
	}
	id, err := strconv.Atoi(c.Args().First())
	if err != nil || id < 1 {
		return 0, cmdline.Errorf(c, "invalid rule number %q; `eider acl list` shows the numbers", c.Args().First())
	}
	return id, nil
}

// parseRule is ruleFromFlags without the command name in errors.
func parseRule(c ruleOptions) (r access.Rule, err error) {
	var zones []record.Name
	for _, text := range cmdline.SplitLists(c.StringSlice("zone")) {
		zone, err := cmdline.ParseZone(text)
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

	for _, text := range cmdline.SplitLists(c.StringSlice("except-key")) {
		key, err := record.ParseName(text)
		if err != nil {
			return r, fmt.Errorf("--except-key: %w", err)
		}
		r.ExceptKeys = append(r.ExceptKeys, key.Lower())
	}

	r.Token = c.String("token")
	r.User = c.String("user")
	r.Group = c.String("group")
	r.Principal = access.Principal(c.String("principal")).Canonical()
	r.Realm = c.String("realm")
	for _, text := range cmdline.SplitLists(c.StringSlice("prefix")) {
		p, err := zoneconfig.ParseRulePrefix(text)
		if err != nil {
			return r, fmt.Errorf("--prefix: %w", err)
		}
		r.Prefixes = append(r.Prefixes, p)
	}

	r.ReplacePTR = c.Bool("replace-ptr")
	r.TLS = c.Bool("tls")
	r.Hidden = c.Bool("hidden")
	r.View = c.String("view")
	r.Own = c.Bool("own")
	r.Shared = c.Bool("shared")
	r.Members = c.Bool("members")
	if c.IsSet("expires") {
		if r.Expires, err = operator.ParseExpires(c.String("expires")); err != nil {
			return r, fmt.Errorf("--%w", err)
		}
	}

	for _, text := range cmdline.SplitLists(c.StringSlice("allow")) {
		op, err := access.ParseOperation(text)
		if err != nil {
			return r, err
		}
		r.Allow |= op
	}

	if r.Match, r.Name, err = zoneconfig.ParseRuleOwner(c.String("name")); err != nil {
		return r, fmt.Errorf("--name: %w", err)
	}

	r.Narrow = r.CanBeNarrow()
	if c.IsSet("narrow") {
		r.Narrow = c.Bool("narrow")
	}

	for _, text := range cmdline.SplitLists(c.StringSlice("type")) {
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
