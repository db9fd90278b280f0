package access

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// settingsWithRules returns a state with rules in the form "ZONES CLIENT OPERATIONS". The lists are separated
// by commas, and a client is a prefix or a key.
func settingsWithRules(t *testing.T, lines []string) settingsMap {
	t.Helper()
	m := settingsMap{record.SettingAccess: counterValue(1, 0, len(lines))}
	for slot, line := range lines {
		fields := strings.Fields(line)
		zones, err := parseZones("", strings.Split(fields[0], ","))
		require.NoError(t, err)

		rule := Rule{}.WithZones(zones...)
		if prefix, err := netip.ParsePrefix(fields[1]); err == nil {
			rule.Prefixes = []netip.Prefix{prefix}
		} else {
			rule.Key = record.MustName(fields[1])
		}
		for name := range strings.SplitSeq(fields[2], ",") {
			op, err := ParseOperation(name)
			require.NoError(t, err)
			rule.Allow |= op
		}

		m[ruleList.Setting(slot)], err = json.Marshal(rule)
		require.NoError(t, err)
	}
	return m
}

// ruleLines is the inverse of settingsWithRules.
func ruleLines(m settingsMap) (lines []string) {
	for _, r := range RulesIn(m) {
		var zones []string
		for _, zone := range r.Apexes() {
			zones = append(zones, zone.String())
		}
		client := r.Key.String()
		if r.Key == "" {
			client = r.Prefixes[0].String()
		}
		lines = append(lines, fmt.Sprint(strings.Join(zones, ","), " ", client, " ", strings.Join(r.Allow.Names(), ",")))
	}
	return lines
}

func TestRestoreAddsRules(t *testing.T) {
	a := record.MustName("a.")
	plain := RestoreOptions{OnlyRestrictions: true}
	ofMissingZone := RestoreOptions{OnlyRestrictions: true, NewZones: []record.Name{a}}
	withCredentials := RestoreOptions{KeepsIDs: true}

	tests := []struct {
		rule                  string
		options               RestoreOptions
		current, saved, added []string
		opened                []record.Name
	}{
		{rule: "a revoked grant stays revoked", options: plain, saved: []string{"a. 10.0.0.0/8 update"}},
		{rule: "a later restriction stays", options: plain, current: []string{"a. 10.0.0.0/8 query"}},
		{rule: "a zone without restrictions is opened", options: plain, saved: []string{"a. 10.0.0.0/8 query"}, opened: []record.Name{a}},
		{
			rule: "a zone with a rule for all IPv4 clients is opened", options: ofMissingZone,
			current: []string{"a. 0.0.0.0/0 query"}, saved: []string{"a. 10.0.0.0/8 query"}, opened: []record.Name{a},
		},
		{
			rule: "a missing zone gets only its restrictions", options: ofMissingZone,
			saved: []string{"a.,b. 10.0.0.0/8 transfer,query", "a. 10.0.0.0/8 update"},
			added: []string{"a. 10.0.0.0/8 query"}, opened: []record.Name{record.MustName("b.")},
		},
		{
			rule: "a missing zone keeps the restrictions of its name", options: ofMissingZone,
			current: []string{"a. 10.1.0.0/16 query"}, saved: []string{"a. 10.0.0.0/8 query"},
		},
		{
			rule: "a missing key gets no rule", options: ofMissingZone,
			saved: []string{"a. gone. query", "a. 10.0.0.0/8 query"}, added: []string{"a. 10.0.0.0/8 query"},
		},
		{
			rule: "a zone for only a missing key stays closed", options: ofMissingZone,
			saved: []string{"a. gone. query"}, added: []string{"a. 0.0.0.0/32 query"},
		},
		{
			rule: "a rule is added for the zones that lack it", options: withCredentials,
			current: []string{"a. k. update"}, saved: []string{"a.,b. k. update"}, added: []string{"b. k. update"},
		},
		{
			rule: "a changed restriction stays", options: withCredentials,
			current: []string{"a. 10.1.0.0/16 query"}, saved: []string{"a. 10.0.0.0/8 transfer,query"},
			added: []string{"a. 10.0.0.0/8 transfer"},
		},
		{
			rule: "no rule opens a zone to all clients", options: withCredentials,
			current: []string{"a. 10.0.0.0/8 query"}, saved: []string{"a. 10.0.0.0/8 query", "a. 0.0.0.0/0 query"},
		},
		{
			rule: "the restrictions from an earlier restore are completed", options: withCredentials,
			current: []string{"a. 0.0.0.0/32 query"}, saved: []string{"a. k. query"}, added: []string{"a. k. query"},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			state := settingsWithRules(t, tt.current)
			saved := settingsWithRules(t, tt.saved)

			plan, err := PlanRestore(state, saved, tt.options)
			require.NoError(t, err)
			for _, c := range plan.Changes {
				state.apply(t, c)
			}
			assert.Equal(t, append(tt.current, tt.added...), ruleLines(state))
			assert.Equal(t, tt.opened, plan.Opened)

			again, err := PlanRestore(state, saved, tt.options)
			require.NoError(t, err)
			assert.Empty(t, again.Changes, "a repeated restore")
		})
	}
}
