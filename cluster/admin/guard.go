package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// guardSetting contains the conditions that changes of a zone must preserve.
var guardSetting = zoneSetting{
	key: "guard", number: record.ZoneGuard, defaultText: "none",
	help: `conditions that changes must preserve: "@ MX, www A|AAAA, removals<30%": names that must have one of the types; the maximum share of RRsets removed within an hour. Users can override them with --force, tokens cannot`,
	parse: func(text string) ([]byte, error) {
		g, err := ParseGuard(text)
		return g.Encode(), err
	},
	format: formatWith(record.DecodeGuard, func(g record.Guard) string { return g.String() }),
}

var errGuardFormat = errors.New(`for example "@ MX", "www A|AAAA" or "removals<30%"`)

// ParseGuard parses the guard of a zone.
func ParseGuard(text string) (g record.Guard, err error) {
	for _, rule := range strings.Split(text, ",") {
		rule = strings.Join(strings.Fields(rule), " ")
		if limit, ok := strings.CutPrefix(strings.ReplaceAll(rule, " ", ""), "removals"); ok && strings.ContainsAny(limit, "<=>%") { // otherwise a name
			percent, err := parseRemovals(limit)
			switch {
			case err != nil:
				return g, err
			case g.Removals > 0:
				return g, errors.New("duplicate removal limit")
			}
			g.Removals = percent
			continue
		}
		condition, err := parseKeep(rule)
		if err != nil {
			return g, err
		}
		g.Keeps = append(g.Keeps, condition)
	}
	_, err = record.DecodeGuard(g.Encode())
	return g, err
}

// GuardViolations returns the conditions of a guard that the zones of a file violate. It cannot
// check limits on removals, which depend on the existing zones.
func GuardViolations(src Source, g *record.Guard) (violations []string, err error) {
	type place struct {
		apex record.Name
		rule int
	}
	satisfied := make(map[place]bool)
	var apexes []record.Name
	err = EachRecord(src, func(apex record.Name, rr zonefile.RR) error {
		if rr.Type == record.TypeSOA {
			apexes = append(apexes, apex)
		}
		for i := range g.Keeps {
			if k := &g.Keeps[i]; slices.Contains(k.Types, rr.Type) && rr.Owner.Equal(k.Under(apex)) {
				satisfied[place{apex, i}] = true
			}
		}
		return nil
	})
	for _, apex := range apexes {
		for i := range g.Keeps {
			if !satisfied[place{apex, i}] {
				violations = append(violations, fmt.Sprintf("%s has no records for the guard condition %q", apex, g.Keeps[i].Text))
			}
		}
	}
	return violations, err
}

// parseRemovals parses the text after "removals".
func parseRemovals(text string) (int, error) {
	digits, hasPrefix := strings.CutPrefix(text, "<")
	digits, hasSuffix := strings.CutSuffix(digits, "%")
	n, err := strconv.Atoi(digits)
	if !hasPrefix || !hasSuffix || err != nil || n < 1 || n > 100 {
		return 0, fmt.Errorf("invalid removal limit %q; for example removals<30%%, from 1 to 100", truncate("removals"+text))
	}
	return n, nil
}

// parseKeep parses a condition such as "www A|AAAA".
func parseKeep(rule string) (k record.Keep, err error) {
	owner, types, ok := strings.Cut(rule, " ")
	if !ok || strings.Contains(types, " ") {
		return k, fmt.Errorf("invalid guard condition %q; %w", truncate(rule), errGuardFormat)
	}
	k.Name = record.Root
	if owner != "@" {
		if strings.HasSuffix(owner, ".") {
			return k, fmt.Errorf("%q: names in guards are relative to the zone and have no final dot; use @ for the apex", truncate(rule))
		}
		if k.Name, err = zonefile.ParseName(owner); err != nil {
			return k, err
		}
	}
	names := make([]string, 0, 2)
	for _, typeName := range strings.Split(types, "|") {
		t, ok := zonefile.ParseType(typeName)
		if !ok || t.Meta() || record.MadeBySigning(t, true) {
			return k, fmt.Errorf("%q: unsupported record type %q", truncate(rule), truncate(typeName))
		}
		k.Types, names = append(k.Types, t), append(names, zonefile.TypeString(t))
	}
	k.Text = owner + " " + strings.Join(names, "|")
	return k, nil
}

// ErrUserRequired is wrapped by the error about a change that tokens may not make.
var ErrUserRequired = errors.New("only users may do this, not tokens")

// ErrAdminRequired is wrapped by the error about a change that users restricted by access rules may
// not make.
var ErrAdminRequired = errors.New("this requires the role admin")

// MayPropose returns an error if the caller of ctx may not make the changes: tokens and users with
// the role "rules" can neither set nor override guards.
func MayPropose(ctx context.Context, changes []record.Change) error {
	caller, reason := callerOf(ctx), ErrUserRequired
	switch {
	case caller.Token != "":
	case caller.Role == tokens.Rules:
		reason = ErrAdminRequired
	default:
		return nil
	}
	for i := range changes {
		c := &changes[i]
		if c.Marked(record.OpOverrule) {
			return fmt.Errorf("overriding the guard of a zone: %w", reason)
		}
		for j := range c.Ops {
			if op := &c.Ops[j]; op.Kind == record.OpZoneSetting && op.Type == record.ZoneGuard {
				return fmt.Errorf("setting the guard of %s: %w", op.Owner, reason)
			}
		}
	}
	return nil
}
