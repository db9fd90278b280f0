package zoneconfig

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// guardSetting contains the conditions that changes of a zone must preserve.
var guardSetting = zoneSetting{
	key: "guard", number: record.ZoneGuard, restore: restored, defaultText: "none",
	help: `conditions that changes must preserve: "@ MX, www A|AAAA, removals<30%": names that must have one of the types; ` +
		`the maximum share of RRsets removed within an hour. Administrators can override them with --force, tokens cannot`,
	parse: func(text string) ([]byte, error) {
		g, err := ParseGuard(text)
		return g.Encode(), err
	},
	format: formatWith(record.DecodeGuard, func(g record.Guard) string { return g.String() }),
}

var errGuardFormat = errors.New(`for example "@ MX", "www A|AAAA" or "removals<30%"`)

// ParseGuard parses the guard of a zone.
func ParseGuard(text string) (g record.Guard, err error) {
	for rule := range strings.SplitSeq(text, ",") {
		rule = strings.Join(strings.Fields(rule), " ")
		// Otherwise a name.
		if limit, ok := strings.CutPrefix(strings.ReplaceAll(rule, " ", ""), "removals"); ok && strings.ContainsAny(limit, "<=>%") {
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

// parseRemovals parses the text after "removals".
func parseRemovals(text string) (int, error) {
	digits, hasPrefix := strings.CutPrefix(text, "<")
	digits, hasSuffix := strings.CutSuffix(digits, "%")
	n, err := strconv.Atoi(digits)
	isPercentage := err == nil && n >= 1 && n <= 100
	if !hasPrefix || !hasSuffix || !isPercentage {
		return 0, fmt.Errorf("invalid removal limit %q; for example removals<30%%, from 1 to 100", phrase.Truncate("removals"+text))
	}
	return n, nil
}

// parseKeep parses a condition such as "www A|AAAA".
func parseKeep(rule string) (r record.RequiredRRset, err error) {
	owner, types, ok := strings.Cut(rule, " ")
	if !ok || strings.Contains(types, " ") {
		return r, fmt.Errorf("invalid guard condition %q; %w", phrase.Truncate(rule), errGuardFormat)
	}

	r.Name = record.Root
	if owner != "@" {
		if strings.HasSuffix(owner, ".") {
			return r, fmt.Errorf("%q: names in guards are relative to the zone and have no final dot; use @ for the apex",
				phrase.Truncate(rule))
		}
		if r.Name, err = zonefile.ParseName(owner); err != nil {
			return r, err
		}
	}

	names := make([]string, 0, 2)
	for typeName := range strings.SplitSeq(types, "|") {
		t, ok := zonefile.ParseType(typeName)
		if !ok || t.Meta() || record.MadeBySigning(t, true) {
			return r, fmt.Errorf("%q: unsupported record type %q", phrase.Truncate(rule), phrase.Truncate(typeName))
		}
		r.Types = append(r.Types, t)
		names = append(names, zonefile.TypeString(t))
	}
	r.Text = owner + " " + strings.Join(names, "|")
	return r, nil
}
