package hazard

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// These are the clients of rules, as members of their JSON.
const (
	office    = `"prefixes":["10.0.0.0/8"]`
	elsewhere = `"prefixes":["192.0.2.0/24"]`
	key       = `"key":"k"`
	own       = key + `,"own":true`
	guests    = key + `,"view":"guests"`
)

func query(members string) string    { return ruleFor("shop.test", "query", members) }
func update(members string) string   { return ruleFor("shop.test", "update", members) }
func transfer(members string) string { return ruleFor("shop.test", "transfer", members) }

func TestRemovalMustNotWidenAccess(t *testing.T) {
	for _, tt := range []struct {
		rule   string
		rules  []string // the first one is removed
		isHarm bool
	}{
		{rule: "the last rule for queries", rules: []string{query(office), transfer(office)}, isHarm: true},
		{rule: "one of two rules for queries", rules: []string{query(office), query(elsewhere)}},
		{rule: "a rule for all queries", rules: []string{query(`"prefixes":["0.0.0.0/0","::/0"]`)}},
		{rule: "queries of a name that never had a zone", rules: []string{ruleFor("typo.test", "query", office)}},

		{rule: "--own alone", rules: []string{update(own)}},
		{rule: "--own beside a rule of the key", rules: []string{update(own), transfer(key)}, isHarm: true},
		{rule: "--own beside a rule for all zones", rules: []string{update(own), ruleFor("*", "update", key)}, isHarm: true},
		{rule: "--own for all zones", rules: []string{ruleFor("*", "update", own), update(key)}, isHarm: true},
		{rule: "--own beside updates from a network", rules: []string{update(own), update(office)}, isHarm: true},
		{rule: "--own beside transfers to a network", rules: []string{update(own), transfer(office)}},
		{rule: "--own beside another key", rules: []string{update(own), update(`"key":"other"`)}},
		{rule: "--own beside another zone", rules: []string{update(own), ruleFor("a.test", "update", key)}},
		{rule: "one of two rules with --own", rules: []string{update(own), update(key), transfer(own)}},
		{
			rule: "--own of a user beside a group", isHarm: true,
			rules: []string{update(`"person":"bob","own":true`), update(`"group":"ops"`)},
		},

		{rule: "--view beside a rule of the key", rules: []string{transfer(guests), transfer(key)}, isHarm: true},
		{rule: "--view beside a network", rules: []string{transfer(guests), transfer(office)}, isHarm: true},
		{rule: "--view beside another view", rules: []string{transfer(guests), transfer(key + `,"view":"inside"`)}, isHarm: true},
		{rule: "--view beside an exception of the key", rules: []string{transfer(guests), transfer(office + `,"except_keys":["k"]`)}},
		{rule: "--view beside other addresses", rules: []string{transfer(office + `,"view":"guests"`), transfer(elsewhere)}},
		{rule: "--view beside another operation", rules: []string{transfer(guests), update(key)}},
		{rule: "one of two rules with a view", rules: []string{transfer(guests), transfer(key), transfer(guests)}},
		{
			rule: "--view beside the members of a catalog", isHarm: true,
			rules: []string{transfer(guests), ruleFor("catalog.invalid", "transfer", key+`,"members":true`)},
		},
	} {
		for _, isDeleted := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/deleted=%v", tt.rule, isDeleted), func(t *testing.T) {
				c := newCluster(t, tt.rules...)
				if isDeleted {
					c.store.Must(record.DeleteZoneOp(shop))
				}

				harms := c.harmsOf(func() { c.removeRule(1) })

				assert.Equal(t, exposureOfShop(tt.isHarm), summarize(harms))
			})
		}
	}
}

func TestReplacementMustNotWidenAccess(t *testing.T) {
	for _, tt := range []struct {
		rule        string
		rules       []string
		replacement string // of the first rule
		isHarm      bool
	}{
		{rule: "other clients may query", rules: []string{query(key)}, replacement: query(`"key":"other"`)},
		{rule: "no rule for queries remains", rules: []string{query(key)}, replacement: update(key), isHarm: true},
		{rule: "the replacement itself grants more", rules: []string{update(own)}, replacement: update(key)},
		{
			rule: "another rule grants more", rules: []string{update(own), update(key)},
			replacement: update(`"key":"other","own":true`), isHarm: true,
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := newCluster(t, tt.rules...)

			harms := c.harmsOf(func() { require.NoError(t, c.editor.ReplaceRuleIf(t.Context(), 1, c.parseRule(tt.replacement), nil)) })

			assert.Equal(t, exposureOfShop(tt.isHarm), summarize(harms))
		})
	}
}

func TestRemovalOfAKeyIsJudgedAsAWhole(t *testing.T) {
	for _, tt := range []struct {
		rule   string
		rules  []string
		isHarm bool
	}{
		{rule: "its limit goes with it", rules: []string{update(own), ruleFor("*", "update", key), update(office)}},
		{rule: "it has the last rule for queries", rules: []string{query(key)}, isHarm: true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := newCluster(t, tt.rules...)

			harms := c.harmsOf(func() {
				_, err := c.editor.RemoveKeyWithRules(t.Context(), record.MustName("k."))
				require.NoError(t, err)
			})

			assert.Equal(t, exposureOfShop(tt.isHarm), summarize(harms))
		})
	}
}

func TestDeletedZoneHasItsOwnRemedy(t *testing.T) {
	c := newCluster(t, query(office))
	c.store.Must(record.DeleteZoneOp(shop))

	harms := c.harmsOf(func() { c.removeRule(1) })

	require.Len(t, harms, 1)
	assert.Contains(t, harms[0].String(), "the deleted zone shop.test.")
	assert.Contains(t, harms[0].Remedy, "leave the rule")
}

func TestCatalogNeedsNoRuleForQueries(t *testing.T) {
	c := newCluster(t, query(key))
	c.set("shop.test", "catalog=producer")

	harms := c.harmsOf(func() { c.removeRule(1) })

	assert.Empty(t, harms)
}

func TestHarmNamesAllItsZones(t *testing.T) {
	const zones = `"zones":["a.test","b.test","c.test","shop.test"]`
	for _, tt := range []struct {
		rule  string
		rules []string // the first one is removed
	}{
		{rule: "queries", rules: []string{`{"allow":["query"],` + zones + `,` + key + `}`}},
		{rule: "--own beside all zones", rules: []string{`{"allow":["update"],` + zones + `,` + own + `}`, ruleFor("*", "update", key)}},
		{rule: "--own for all zones", rules: []string{ruleFor("*", "update", own), `{"allow":["update"],` + zones + `,` + key + `}`}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := newCluster(t, tt.rules...)
			for _, zone := range []string{"a.test", "b.test", "c.test"} {
				c.createZone(zone)
			}

			harms := c.harmsOf(func() { c.removeRule(1) })

			assert.Equal(t, []string{"exposure [a.test. b.test. c.test. shop.test.]"}, summarize(harms))
		})
	}
}
