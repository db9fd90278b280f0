package access

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// ruleFor returns the JSON of a rule for a zone and an operation, with further members.
func ruleFor(zone, operation, members string) string {
	return fmt.Sprintf(`{"zone":%q,"allow":[%q],%s}`, zone, operation, members)
}

func TestRemovalMustNotWidenAccess(t *testing.T) {
	const (
		office    = `"prefixes":["10.0.0.0/8"]`
		elsewhere = `"prefixes":["192.0.2.0/24"]`
		key       = `"key":"k"`
		own       = key + `,"own":true`
		guests    = key + `,"view":"guests"`
	)
	query := func(members string) string { return ruleFor("shop.test", "query", members) }
	update := func(members string) string { return ruleFor("shop.test", "update", members) }
	transfer := func(members string) string { return ruleFor("shop.test", "transfer", members) }

	for _, tt := range []struct {
		rule      string
		rules     []string // the first one is removed
		isRefused bool
	}{
		{rule: "the last rule for queries", rules: []string{query(office), transfer(office)}, isRefused: true},
		{rule: "one of two rules for queries", rules: []string{query(office), query(elsewhere)}},
		{rule: "queries of a name that never had a zone", rules: []string{ruleFor("typo.test", "query", office)}},

		{rule: "--own alone", rules: []string{update(own)}},
		{rule: "--own beside a rule of the key", rules: []string{update(own), transfer(key)}, isRefused: true},
		{rule: "--own beside a rule for all zones", rules: []string{update(own), ruleFor("*", "update", key)}, isRefused: true},
		{rule: "--own for all zones", rules: []string{ruleFor("*", "update", own), update(key)}, isRefused: true},
		{rule: "--own beside updates from a network", rules: []string{update(own), update(office)}, isRefused: true},
		{rule: "--own beside transfers to a network", rules: []string{update(own), transfer(office)}},
		{rule: "--own beside another key", rules: []string{update(own), update(`"key":"other"`)}},
		{rule: "--own beside another zone", rules: []string{update(own), ruleFor("a.test", "update", key)}},
		{rule: "one of two rules with --own", rules: []string{update(own), update(key), transfer(own)}},
		{
			rule: "--own of a user beside a group", isRefused: true,
			rules: []string{update(`"person":"bob","own":true`), update(`"group":"ops"`)},
		},

		{rule: "--view beside a rule of the key", rules: []string{transfer(guests), transfer(key)}, isRefused: true},
		{rule: "--view beside a network", rules: []string{transfer(guests), transfer(office)}, isRefused: true},
		{rule: "--view beside another view", rules: []string{transfer(guests), transfer(key + `,"view":"inside"`)}, isRefused: true},
		{rule: "--view beside an exception of the key", rules: []string{transfer(guests), transfer(office + `,"except_keys":["k"]`)}},
		{rule: "--view beside other addresses", rules: []string{transfer(office + `,"view":"guests"`), transfer(elsewhere)}},
		{rule: "--view beside another operation", rules: []string{transfer(guests), update(key)}},
		{rule: "one of two rules with a view", rules: []string{transfer(guests), transfer(key), transfer(guests)}},
		{
			rule: "--view beside the members of a catalog", isRefused: true,
			rules: []string{transfer(guests), ruleFor("catalog.invalid", "transfer", key+`,"members":true`)},
		},
	} {
		for _, isDeleted := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/deleted=%v", tt.rule, isDeleted), func(t *testing.T) {
				f := shopFixture(t, tt.rules...)
				if isDeleted {
					f.store.Must(record.DeleteZoneOp(shop))
				}

				_, err := f.RemoveRule(t.Context(), 1)

				_, isRefused := errors.AsType[*WideningError](err)
				require.Equal(t, tt.isRefused, isRefused, "error: %v", err)
				if isRefused {
					_, err = f.RemoveRule(AllowWidening(t.Context()), 1)
				}
				require.NoError(t, err)
				assert.Len(t, f.storedRules(), len(tt.rules)-1)
			})
		}
	}
}

func TestReplacementMustNotWidenAccess(t *testing.T) {
	query := ruleFor("shop.test", "query", `"key":"k"`)
	own := ruleFor("shop.test", "update", `"key":"k","own":true`)
	update := ruleFor("shop.test", "update", `"key":"k"`)

	for _, tt := range []struct {
		rule        string
		rules       []string
		replacement string // of the first rule
		isRefused   bool
	}{
		{rule: "other clients may query", rules: []string{query}, replacement: ruleFor("shop.test", "query", `"key":"other"`)},
		{rule: "no rule for queries remains", rules: []string{query}, replacement: update, isRefused: true},
		{rule: "the replacement itself grants more", rules: []string{own}, replacement: update},
		{
			rule: "another rule grants more", rules: []string{own, update}, isRefused: true,
			replacement: ruleFor("shop.test", "update", `"key":"other","own":true`),
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f := shopFixture(t, tt.rules...)

			err := f.ReplaceRuleIf(t.Context(), 1, parseRules(t, tt.replacement)[0], nil)

			_, isRefused := errors.AsType[*WideningError](err)
			assert.Equal(t, tt.isRefused, isRefused, "error: %v", err)
			assert.Equal(t, tt.isRefused, err != nil)
		})
	}
}

func TestRemovalOfAKeyIsJudgedAsAWhole(t *testing.T) {
	k := record.MustName("k.")
	limited := shopFixture(t,
		ruleFor("shop.test", "update", `"key":"k","own":true`), ruleFor("*", "update", `"key":"k"`),
		ruleFor("shop.test", "update", `"prefixes":["10.0.0.0/8"]`))
	private := shopFixture(t, ruleFor("shop.test", "query", `"key":"k"`))

	_, limitedErr := limited.RemoveKeyWithRules(t.Context(), k)
	_, privateErr := private.RemoveKeyWithRules(t.Context(), k)

	require.NoError(t, limitedErr)
	assert.Len(t, limited.storedRules(), 1)
	assert.ErrorContains(t, privateErr, "all clients could query")
}

func TestCatalogNeedsNoRuleForQueries(t *testing.T) {
	f := shopFixture(t, ruleFor("shop.test", "query", `"key":"k"`))
	f.store.Must(record.SetZoneSettingOp(shop, record.ZoneCatalog, []byte(record.CatalogProducer)))

	_, err := f.RemoveRule(t.Context(), 1)

	assert.NoError(t, err)
}
