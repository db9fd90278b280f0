package access

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// settingsMap is a Reader.
type settingsMap map[record.Setting][]byte

func (m settingsMap) Setting(id record.Setting) []byte { return m[id] }

func (m settingsMap) apply(t *testing.T, c record.Change) {
	t.Helper()
	require.NoError(t, c.Fits())
	require.Len(t, c.Pre, 1, "the change does not require the current state")
	require.Equal(t, string(m[record.SettingAccess]), string(slices.Concat(c.Pre[0].Data...)))

	for _, op := range c.Ops {
		m[op.Type] = slices.Concat(op.Data...)
	}
}

// contents returns the names of the keys, the stored rules, and the zones with query rules.
func (m settingsMap) contents() map[string]bool {
	set := map[string]bool{}
	for _, e := range readKeyEntries(m) {
		set["key "+e.name.String()] = true
	}

	for _, e := range readRuleEntries(m) {
		set["rule "+string(e.value)] = true
		for _, zone := range e.zones {
			if e.restrictsQueries {
				set["restricted "+zone.String()] = true
			}
		}
	}

	return set
}

// rulesByZone returns what the rules allow in each zone.
func (m settingsMap) rulesByZone() map[zoneRule]bool {
	set := map[zoneRule]bool{}
	for _, e := range readRuleEntries(m) {
		for _, zone := range e.zones {
			set[zoneRule{zone, textWithoutZones(*e.rule)}] = true
		}
	}
	return set
}

// counterValue returns a value of record.SettingAccess.
func counterValue(version byte, keys, rules int) []byte {
	return []byte{7: version, byte(keys >> 8), byte(keys), byte(rules >> 8), byte(rules), 19: 0}
}

// randomAccess returns n keys and n rules in random slots. Two results have some in common.
func randomAccess(t *testing.T, r *rand.Rand, n int) settingsMap {
	t.Helper()
	used := min(n+3, record.MaxCredentials)
	m := settingsMap{record.SettingAccess: counterValue(1, used, used)}
	slots := r.Perm(used)

	for i, id := range r.Perm(n + n/2)[:n] {
		key, err := json.Marshal(sealedKey{Name: fmt.Sprintf("k%d.", id), Sealed: strings.Repeat("x", 500+r.IntN(2))})
		require.NoError(t, err)
		rule := Rule{Zone: record.MustName(fmt.Sprintf("z%d.", id/3)), Allow: []Operation{Query, Transfer, Query | Update}[r.IntN(3)]}
		if n < record.MaxCredentials && r.IntN(3) == 0 {
			rule = rule.WithZones(rule.Zone, record.MustName(fmt.Sprintf("z%d.", r.IntN(n))),
				record.MustName(fmt.Sprintf("z%d.", r.IntN(n))))
		}

		for j := range 20 {
			rule.Prefixes = append(rule.Prefixes, netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(id % 3), byte(j), 0}), 24))
		}
		value, err := json.Marshal(rule)
		require.NoError(t, err)
		m[record.SettingKeys+record.Setting(slots[i])] = key
		m[record.SettingRules+record.Setting(slots[i])] = value
	}

	return m
}

// requireBackupIn checks that a state has the keys and rules of a backup.
func requireBackupIn(t *testing.T, final, saved settingsMap) {
	t.Helper()
	finalKeys := readKeyEntries(final)
	for _, e := range readKeyEntries(saved) {
		require.True(t, slices.ContainsFunc(finalKeys, e.hasValueOf), "key %v differs from the backup", e.name)
	}

	for _, e := range readRuleEntries(saved) {
		require.Equal(t, string(e.value), string(final[e.slot]), "slot %#x differs from the backup", e.slot)
	}
}

// After every change of a restore, everything exists that exists before and after the restore, and
// a new plan from there has the same result.
func TestPlanRestore(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}

	for seed, n := range []int{0, 2, 5, 5, 5, 5, 30, 30, 400, record.MaxCredentials} {
		t.Run(fmt.Sprintf("seed=%d,entries=%d", seed, n), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			old := randomAccess(t, r, n)
			saved := randomAccess(t, r, n)
			exact := seed%2 == 1

			// restore returns the state after each change, and the number of changes before the zones.
			restore := func(from settingsMap) (states []settingsMap, early int) {
				states = []settingsMap{from}
				for _, pending := range []bool{true, false} {
					early = len(states) - 1
					o := RestoreOptions{Exact: exact, KeysInUse: pending}
					o.IsPending = func(record.Name) bool { return pending && n < record.MaxCredentials } // otherwise there is no room
					plan, err := PlanRestore(states[len(states)-1], saved, o)
					require.NoError(t, err)

					for _, c := range plan.Changes {
						next := maps.Clone(states[len(states)-1])
						next.apply(t, c)
						states = append(states, next)
					}
				}

				return states, early
			}

			states, early := restore(old)
			if n <= 30 {
				assert.LessOrEqual(t, early, 1, "changes before the zones")
			}
			if n >= 400 {
				assert.GreaterOrEqual(t, early, 2, "changes before the zones")
			}

			final := states[len(states)-1]
			before := old.contents()
			after := final.contents()
			if exact {
				requireBackupIn(t, final, saved)
				assert.Equal(t, saved.contents(), after, "the result differs from the backup")
			}

			for i, state := range states {
				now := state.contents()
				for item := range before {
					staysRestricted := strings.HasPrefix(item, "restricted ") && i <= early && n < record.MaxCredentials
					if after[item] || staysRestricted || !exact {
						require.True(t, now[item], "%.60s is missing after change %d", item, i)
					}
				}

				if i > 2 { // enough for the large cases, which are slow
					continue
				}
				again, _ := restore(state)
				result := again[len(again)-1]
				assert.Equal(t, final.rulesByZone(), result.rulesByZone(), "other rules after an interruption at change %d", i)
				if exact { // otherwise, a zone may be in fewer of several equal rules
					assert.Equal(t, after, result.contents(), "another result after an interruption at change %d", i)
				}
			}

			again, _ := restore(final)
			assert.Len(t, again, 1, "a second restore makes changes")
		})
	}
}

func TestPlanRestoreRefusesToDropKeys(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	current := randomAccess(t, r, 3600)

	_, err := PlanRestore(current, randomAccess(t, r, 3600), RestoreOptions{})

	assert.ErrorContains(t, err, "the limit is 4096")
}
