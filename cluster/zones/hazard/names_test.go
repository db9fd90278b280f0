package hazard

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestNewHolderMustNotInheritRules(t *testing.T) {
	store := func(first record.Setting, value string) func(*cluster) {
		return func(c *cluster) { c.apply(record.Change{Ops: []record.Op{record.SetSettingOp(first, []byte(value))}}) }
	}
	ofToken := ruleFor("shop.test", "update", `"token":"ci"`)
	ofUser := ruleFor("shop.test", "update", `"person":"ci"`)
	addToken := store(record.SettingToken, `{"name":"ci","role":"rules"}`)

	for _, tt := range []struct {
		rule      string
		oldRule   string
		isDeleted bool
		change    func(*cluster)
		isHarm    bool
	}{
		{rule: "a token", oldRule: ofToken, change: addToken, isHarm: true},
		{rule: "a token whose rule is dormant", oldRule: ofToken, isDeleted: true, change: addToken, isHarm: true},
		{rule: "a token of another name", oldRule: ofToken, change: store(record.SettingToken, `{"name":"cd","role":"rules"}`)},
		{rule: "a token that needs no rules", oldRule: ofToken, change: store(record.SettingToken, `{"name":"ci","role":"admin"}`)},
		{rule: "a token with the name of a user", oldRule: ofUser, change: addToken},
		{rule: "a user", oldRule: ofUser, change: store(record.SettingUser, `{"name":"ci","role":"rules"}`), isHarm: true},
		{rule: "a user of another role", oldRule: ofUser, change: store(record.SettingUser, `{"name":"ci","role":"read"}`), isHarm: true},
		{rule: "a token with its own rule", oldRule: ofUser, change: func(c *cluster) {
			addToken(c)
			c.addRule(ofToken)
		}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := newCluster(t, tt.oldRule)
			if tt.isDeleted {
				c.store.Must(record.DeleteZoneOp(shop))
			}

			harms := c.harmsOf(func() { tt.change(c) })

			assert.Equal(t, exposureOfShop(tt.isHarm), summarize(harms))
		})
	}
}

func TestOnlyTheLastDeletedZoneReturnsToItsRules(t *testing.T) {
	for _, tt := range []struct {
		rule      string
		isEarlier bool
		rules     []string
		isHarm    bool
	}{
		{rule: "the last zone", rules: []string{query(office)}},
		{rule: "an earlier zone", isEarlier: true, rules: []string{query(office)}, isHarm: true},
		{rule: "an earlier zone without rules for queries", isEarlier: true, rules: []string{update(key)}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := newCluster(t)
			undelete := record.UndeleteZoneOp(shop, 0)
			if tt.isEarlier {
				view := c.store.View()
				first, _ := view.FindZone(shop)
				view.Close()
				undelete = record.UndeleteZoneOp(shop, first.Serial)
			}
			c.store.Must(record.DeleteZoneOp(shop))
			c.createZone("shop.test")
			for _, rule := range tt.rules {
				c.addRule(rule)
			}
			c.store.Must(record.DeleteZoneOp(shop))

			harms := c.harmsOf(func() { c.apply(record.Change{Ops: []record.Op{undelete}}) })

			assert.Equal(t, exposureOfShop(tt.isHarm), summarize(harms))
		})
	}
}
