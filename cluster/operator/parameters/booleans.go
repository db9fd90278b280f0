package parameters

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// A value that is neither true nor false has the harmless meaning: it leaves force off, and makes a
// request a dry run.

// IsTrue reports whether a value is 1, true, yes or on, in any case.
func IsTrue(value string) bool {
	return slices.Contains([]string{"1", "true", "yes", "on"}, strings.ToLower(value))
}

// IsFalse reports whether a value is 0, false, no or off, in any case.
func IsFalse(value string) bool {
	return slices.Contains([]string{"0", "false", "no", "off"}, strings.ToLower(value))
}

// IsSet reports whether a parameter occurs with a value that is not false, or without one.
func IsSet(query url.Values, name string) bool {
	return slices.ContainsFunc(query[name], func(value string) bool { return !IsFalse(value) })
}

// DryRunName is the name of the parameter DryRun.
const DryRunName = "dry_run"

var withoutSeparators = strings.NewReplacer("-", "", "_", "", "[]", "")

// ResemblesDryRun reports whether the name of a parameter is DryRunName in any spelling.
func ResemblesDryRun(name string) bool {
	return strings.EqualFold(withoutSeparators.Replace(name), "dryrun")
}

// CheckDryRun refuses a query that asks for a dry run, and would be applied nevertheless.
func CheckDryRun(rawQuery string, isSupported bool) error {
	query, err := url.ParseQuery(rawQuery) // it omits invalid parameters
	mentionsDryRun := strings.Contains(strings.ToLower(withoutSeparators.Replace(rawQuery)), "dryrun")
	if err != nil && mentionsDryRun && !query.Has(DryRunName) {
		return fmt.Errorf("invalid query: %w; nothing was changed", err)
	}

	for name := range query {
		switch {
		case !ResemblesDryRun(name) || !IsSet(query, name):
		case !isSupported:
			return errors.New("this route does not support dry runs; nothing was changed")
		case name != DryRunName:
			return fmt.Errorf("unknown parameter %.40q, use %s; nothing was changed", name, DryRunName)
		}
	}
	return nil
}
