package hazard

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
)

// action is a part of the set-up of a cluster, or the change that is judged.
type action = func(*cluster)

func adding(rule string) action { return func(c *cluster) { c.addRule(rule) } }
func removing(id int) action    { return func(c *cluster) { c.removeRule(id) } }

func setting(zone string, settings ...string) action {
	return func(c *cluster) { c.set(zone, settings...) }
}

func creating(zone string, settings ...string) action {
	return func(c *cluster) { c.createZone(zone, settings...) }
}

// storingConnection records the secondary with the key k, as `eider connect` does.
func storingConnection(c *cluster) {
	view := c.store.View()
	defer view.Close()
	addr := netip.MustParseAddrPort("192.0.2.53:53")
	connection := notify.Connection{Key: record.MustName("k."), Zone: shop, Addrs: []netip.AddrPort{addr}}
	change, err := connection.Store(view)
	require.NoError(c, err)
	c.apply(change)
}

var (
	notifying   = setting("shop.test", "notify=192.0.2.53%k")
	withCatalog = creating("one.invalid", "catalog=producer", "notify=192.0.2.53%k")
	joining     = setting("shop.test", "member=one.invalid")
	ofMembers   = ruleFor("one.invalid", "transfer", key+`,"members":true`)
)

type secondaryCase struct {
	rule   string
	setUp  []action
	change action
	want   []string
}

func runSecondaryCases(t *testing.T, cases []secondaryCase) {
	for _, tt := range cases {
		t.Run(tt.rule, func(t *testing.T) {
			c := newCluster(t)
			for _, step := range tt.setUp {
				step(c)
			}

			harms := c.harmsOf(func() { tt.change(c) })

			assert.Equal(t, tt.want, summarize(harms))
		})
	}
}

func TestPrivateZoneMustNotGetASecondary(t *testing.T) {
	exposure := exposureOfShop(true)
	private := adding(query(office))
	allowed := adding(transfer(key))
	deleting := func(c *cluster) { c.store.Must(record.DeleteZoneOp(shop)) }
	undeleting := func(c *cluster) { c.apply(record.Change{Ops: []record.Op{record.UndeleteZoneOp(shop, 0)}}) }

	runSecondaryCases(t, []secondaryCase{
		{rule: "the rule for queries comes last", setUp: []action{allowed, notifying}, change: private, want: exposure},
		{rule: "the rule for transfers comes last", setUp: []action{private, notifying}, change: allowed, want: exposure},
		{rule: "the target comes last", setUp: []action{private, allowed}, change: notifying, want: exposure},
		{rule: "a rule for all zones", setUp: []action{private, notifying}, change: adding(ruleFor("*", "transfer", key)), want: exposure},
		{rule: "a rule for its address", setUp: []action{private, notifying}, change: adding(transfer(elsewhere)), want: exposure},
		{
			rule: "a target without a key", setUp: []action{private, allowed},
			change: setting("shop.test", "notify=192.0.2.53"), want: exposure,
		},
		{rule: "a connection without its target", setUp: []action{allowed, storingConnection}, change: private, want: exposure},
		{rule: "the zone joins a catalog", setUp: []action{private, withCatalog, adding(ofMembers)}, change: joining, want: exposure},
		{rule: "its catalog gets a rule", setUp: []action{private, withCatalog, joining}, change: adding(ofMembers), want: exposure},
		{
			rule: "its catalog gets a target", setUp: []action{private, withCatalog, adding(ofMembers), joining},
			change: setting("one.invalid", "notify=192.0.2.53%k,192.0.2.54%k"), want: exposure,
		},
		{
			rule: "the view of its rule appears", setUp: []action{private, notifying, adding(transfer(guests))},
			change: func(c *cluster) { c.setView("guests", "10.9.0.0/16") }, want: exposure,
		},
		{
			rule: "a new zone at a private name", setUp: []action{deleting, private, allowed},
			change: creating("shop.test", "notify=192.0.2.53%k"), want: exposure,
		},
		{
			rule: "its own secondary also gets it from a catalog", setUp: []action{private, allowed, notifying, withCatalog},
			change: joining, want: exposure,
		},

		{rule: "a public zone", setUp: []action{allowed}, change: notifying},
		{rule: "a target that cannot transfer", setUp: []action{private}, change: notifying},
		{rule: "a target with another key", setUp: []action{private, allowed}, change: setting("shop.test", "notify=192.0.2.53%other")},
		{rule: "a target that is a node", setUp: []action{private, allowed}, change: setting("shop.test", "notify=192.0.2.1%k")},
		{rule: "a further rule for queries", setUp: []action{private, allowed, notifying}, change: adding(query(elsewhere))},
		{
			rule: "another key for the same server", setUp: []action{private, allowed, notifying},
			change: setting("shop.test", "notify=192.0.2.53"),
		},
		{rule: "the deleted zone returns", setUp: []action{private, allowed, notifying, deleting}, change: undeleting},
	})
}

func TestKeyOfAnotherServerIsNoSubstitute(t *testing.T) {
	loss := []string{"secondary [shop.test.]"}
	byAddress := adding(transfer(`"prefixes":["198.51.100.9/32"]`))
	byKey := adding(transfer(key))
	alone := setting("shop.test", "notify=198.51.100.9")
	withOther := setting("shop.test", "notify=198.51.100.9,192.0.2.53%k")

	runSecondaryCases(t, []secondaryCase{
		{rule: "the key of a target", setUp: []action{byAddress, byKey, withOther}, change: removing(1), want: loss},
		{rule: "the key of a connection", setUp: []action{byAddress, byKey, alone, storingConnection}, change: removing(1), want: loss},
		{
			rule:   "the key of a catalog's target",
			setUp:  []action{byAddress, alone, withCatalog, adding(ofMembers), joining},
			change: removing(1), want: loss,
		},
		{
			rule: "the key of a connection for another zone",
			setUp: []action{
				adding(ruleFor("a.test", "transfer", `"prefixes":["198.51.100.9/32"]`)), adding(ruleFor("*", "transfer", key)),
				storingConnection, creating("a.test", "notify=198.51.100.9"),
			},
			change: removing(1), want: []string{"secondary [a.test.]"},
		},
		{
			rule: "a shared key loses its rule", setUp: []action{byKey, adding(transfer(elsewhere)), withOther},
			change: removing(1), want: loss,
		},
		{
			rule: "a private zone may still reach it by that key", setUp: []action{adding(query(office)), byKey, notifying},
			change: withOther, want: exposureOfShop(true),
		},

		{rule: "a fresh key", setUp: []action{byAddress, byKey, withOther, adding(transfer(`"key":"other"`))}, change: removing(1)},
		{rule: "its key gets a second server", setUp: []action{byKey, alone}, change: withOther},
		{
			rule:   "a key that it is also listed with",
			setUp:  []action{byAddress, byKey, withOther, creating("one.invalid", "catalog=producer", "notify=198.51.100.9%k"), joining},
			change: removing(1),
		},
	})
}

func TestListedSecondaryMustKeepItsZone(t *testing.T) {
	loss := []string{"secondary [shop.test.]"}
	allowed := adding(transfer(key))
	forAll := adding(ruleFor("*", "transfer", key))
	withView := func(c *cluster) { c.setView("guests", "10.9.0.0/16") }

	runSecondaryCases(t, []secondaryCase{
		{rule: "its rule goes", setUp: []action{allowed, notifying}, change: removing(1), want: loss},
		{rule: "the rule of a connection goes", setUp: []action{allowed, storingConnection}, change: removing(1), want: loss},
		{
			rule: "the rule of its catalog goes", setUp: []action{withCatalog, adding(ofMembers), joining},
			change: removing(1), want: []string{"secondary [one.invalid. shop.test.]"},
		},
		{rule: "its key gets --own", setUp: []action{allowed, notifying}, change: adding(update(own)), want: loss},
		{
			rule: "its key gets --own for all zones", setUp: []action{allowed, notifying},
			change: adding(ruleFor("*", "update", own)), want: loss,
		},
		{rule: "its key gets a missing view", setUp: []action{allowed, notifying}, change: adding(transfer(guests)), want: loss},
		{
			rule: "its view goes", setUp: []action{withView, adding(transfer(guests)), notifying},
			change: func(c *cluster) { c.removeView("guests") }, want: loss,
		},
		{
			rule:   "the zone moves to a catalog without it",
			setUp:  []action{withCatalog, adding(ofMembers), joining, creating("two.invalid", "catalog=producer")},
			change: setting("shop.test", "member=two.invalid"), want: loss,
		},
		{
			rule: "a rule for all zones goes, and only some have their own",
			setUp: []action{
				forAll, notifying, adding(ruleFor("b.test", "transfer", key)), creating("unlisted.test"),
				creating("a.test", "notify=192.0.2.53%k"), creating("b.test", "notify=192.0.2.53%k"),
			},
			change: removing(1), want: []string{"secondary [a.test. shop.test.]"},
		},
		{
			rule:   "--own for all zones is limited to the names of one",
			setUp:  []action{forAll, notifying, creating("a.test", "notify=192.0.2.53%k"), creating("z.test", "notify=192.0.2.53%k")},
			change: adding(ruleFor("*", "update", own+`,"owner":"subtree:dyn.shop.test"`)), want: loss,
		},

		{rule: "another rule remains", setUp: []action{allowed, forAll, notifying}, change: removing(1)},
		{rule: "the server is not listed", setUp: []action{allowed}, change: removing(1)},
		{rule: "the server could not transfer before", setUp: []action{notifying}, change: adding(update(own))},
		{rule: "another key gets --own", setUp: []action{allowed, notifying}, change: adding(update(`"key":"other","own":true`))},
		{rule: "its target goes", setUp: []action{allowed, notifying}, change: setting("shop.test", "notify=")},
		{rule: "its target gets another key", setUp: []action{allowed, notifying}, change: setting("shop.test", "notify=192.0.2.53%other")},
		{
			rule: "the zone leaves its catalog", setUp: []action{withCatalog, adding(ofMembers), joining},
			change: setting("shop.test", "member="),
		},
	})
}
