package access

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

var shop = record.MustName("shop.test.")

func createZoneOp(apex record.Name) record.Op {
	soa := storetest.RData(record.TypeSOA, "ns.invalid. host.invalid. 1 3600 900 604800 300")
	return record.CreateZoneOp(apex, 60, [][]byte{soa, storetest.RData(record.TypeNS, "ns.invalid.")})
}

func parseRules(t *testing.T, texts ...string) (rules []Rule) {
	t.Helper()
	for _, text := range texts {
		var r Rule
		require.NoError(t, json.Unmarshal([]byte(text), &r), text)
		rules = append(rules, r)
	}
	return rules
}

// shopFixture returns a cluster with the zone shop.test, the keys k and other, and rules in JSON.
func shopFixture(t *testing.T, rules ...string) *fixture {
	t.Helper()
	f := newFixture(t)
	f.store.Must(createZoneOp(shop))
	f.addKeys(t, "k.", "other.")
	f.addRules(t, parseRules(t, rules...)...)
	return f
}

// ruleFor returns the JSON of a rule for a zone and an operation, with further members.
func ruleFor(zone, operation, members string) string {
	return fmt.Sprintf(`{"zone":%q,"allow":[%q],%s}`, zone, operation, members)
}

// storedRules returns the values of the rules in the order of their IDs.
func (f *fixture) storedRules() (values []string) {
	view := f.store.View()
	defer view.Close()
	for _, value := range ruleList.Values(view) {
		values = append(values, string(value))
	}
	return values
}

func (f *fixture) mayUpdateShop() bool {
	return f.current().Allows(Client{Key: record.MustName("k.")}, Update, shop, "", 0)
}

const updateRule = `{"zone":"shop.test.","key":"k.","allow":["update"],"owner":"any"}`

func TestGrantsEndWithTheirZone(t *testing.T) {
	for _, tt := range []struct {
		rule            string
		value           string
		dormant, inNext []string
	}{
		{
			rule:    "a rule for one zone goes",
			value:   updateRule,
			dormant: []string{`{"zone":"shop.test.","key":"k.","allow":["update"],"owner":"any","dormant":["shop.test."]}`},
		},
		{
			rule:    "other zones stay, and the case of a name does not matter",
			value:   `{"zones":["a.test.","SHOP.test."],"key":"k.","allow":["update"],"owner":"any"}`,
			dormant: []string{`{"zones":["a.test.","SHOP.test."],"key":"k.","allow":["update"],"owner":"any","dormant":["SHOP.test."]}`},
			inNext:  []string{`{"zone":"a.test.","key":"k.","allow":["update"],"owner":"any"}`},
		},
		{
			rule:  "the part for queries stays",
			value: `{"zone":"shop.test.","key":"k.","tls":true,"allow":["update","query"],"owner":"self","types":["A"]}`,
			dormant: []string{
				`{"zone":"shop.test.","key":"k.","tls":true,"allow":["update","query"],"owner":"self","types":["A"],` +
					`"dormant":["shop.test."]}`,
			},
			inNext: []string{`{"zone":"shop.test.","key":"k.","tls":true,"allow":["query"],"owner":"any"}`},
		},
		{
			rule:  "the part for queries leaves a rule for several zones",
			value: `{"zones":["shop.test.","a.test."],"key":"k.","allow":["update","query"],"owner":"any"}`,
			dormant: []string{
				`{"zones":["shop.test.","a.test."],"key":"k.","allow":["update","query"],"owner":"any","dormant":["shop.test."]}`,
			},
			inNext: []string{
				`{"zone":"a.test.","key":"k.","allow":["update","query"],"owner":"any"}`,
				`{"zone":"shop.test.","key":"k.","allow":["query"],"owner":"any"}`,
			},
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f := shopFixture(t, tt.value)
			wasPrivate := !f.current().MayQuery(Client{}, shop.Key())

			f.store.Must(record.DeleteZoneOp(shop))
			assert.Equal(t, tt.dormant, f.storedRules())
			assert.False(t, f.mayUpdateShop(), "after the deletion")

			f.store.Must(record.UndeleteZoneOp(shop, 0))
			assert.Equal(t, []string{tt.value}, f.storedRules(), "after the undeletion")

			f.store.Must(record.DeleteZoneOp(shop))
			assert.Equal(t, wasPrivate, !f.current().MayQuery(Client{}, shop.Key()), "the name of the deleted zone is private")
			f.store.Must(createZoneOp(shop))
			assert.Equal(t, tt.inNext, f.storedRules())
			assert.False(t, f.mayUpdateShop(), "in the next zone")
			assert.Equal(t, wasPrivate, !f.current().MayQuery(Client{}, shop.Key()), "the next zone is private")
		})
	}
}

func TestExceptedKeyStaysOutOfADeletedZone(t *testing.T) {
	f := shopFixture(t, `{"zone":"shop.test.","prefixes":["10.0.0.0/8"],"except_keys":["k."],"allow":["transfer","query"]}`)
	inside := Client{From: netip.MustParseAddr("10.0.0.1")}
	excepted := Client{From: inside.From, Key: record.MustName("k.")}

	f.store.Must(record.DeleteZoneOp(shop))

	assert.True(t, f.current().MayQuery(inside, shop.Key()))
	assert.False(t, f.current().MayQuery(excepted, shop.Key()))
}

func TestRulesThatADeletionLeavesAlone(t *testing.T) {
	values := []string{
		`{"zone":"*.","key":"k.","allow":["update"],"owner":"any"}`,
		`{"zone":"shop.test.","key":"k.","allow":["query"],"owner":"any"}`,
		`{"zone":"myshop.test.","key":"k.","allow":["update"],"owner":"any"}`,
	}
	f := shopFixture(t, values...)

	f.store.Must(record.DeleteZoneOp(shop))
	f.addRules(t, parseRules(t, updateRule)...)
	f.store.Must(createZoneOp(shop))

	assert.Equal(t, append(values, updateRule), f.storedRules())
}

func TestGrantsStayBelowLevel15(t *testing.T) {
	f := newFixture(t)
	f.store = storetest.NewAt(t, record.Level14)
	f.store.Must(createZoneOp(shop))
	f.addKeys(t, "k.")
	f.addRules(t, parseRules(t, updateRule)...)

	f.store.Must(record.DeleteZoneOp(shop))
	f.store.Must(createZoneOp(shop))

	assert.Equal(t, []string{updateRule}, f.storedRules())
	view := f.store.View()
	defer view.Close()
	assert.Nil(t, view.ZoneSetting(shop, record.ZoneGeneration))
}

func TestUpgradeEndsTheGrantsOfZonesThatWereDeletedBefore(t *testing.T) {
	f := newFixture(t)
	f.store = storetest.NewAt(t, record.Level14)
	f.store.Must(createZoneOp(shop))
	f.addKeys(t, "k.")
	forFutureZone := `{"zone":"future.test.","key":"k.","allow":["update"],"owner":"any"}`
	f.addRules(t, parseRules(t, updateRule, forFutureZone)...)
	f.store.Must(record.DeleteZoneOp(shop))

	f.store.RaiseLevel(record.DormantGrantsLevel)
	f.store.Must(createZoneOp(shop))

	assert.Equal(t, []string{forFutureZone}, f.storedRules())
}

func TestOldBackupGetsTheDormancyOfAnUpgrade(t *testing.T) {
	f := newFixture(t)
	f.store = storetest.NewAt(t, record.Level14)
	f.store.Must(createZoneOp(shop))
	f.addKeys(t, "k.")
	f.addRules(t, parseRules(t, updateRule, ruleFor("shop.test", "query", `"key":"k"`), ruleFor("a.test", "update", `"key":"k"`))...)
	f.store.Must(record.DeleteZoneOp(shop))
	backup := f.store.View()
	defer backup.Close()
	f.store.RaiseLevel(record.DormantGrantsLevel)
	upgraded, _ := f.Rules()

	restored := RulesIn(WithDormantGrants(backup))

	assert.Equal(t, upgraded, restored)
	assert.True(t, restored[0].IsDormantIn(shop))
}

func TestRuleForAddressesDoesNotBlockANewZone(t *testing.T) {
	forAddresses := `{"zone":"*.","prefixes":["10.0.0.5/32"],"allow":["update"],"owner":"any"}`
	f := shopFixture(t, `{"zone":"shop.test.","key":"k.","own":true,"allow":["update"],"owner":"any"}`, forAddresses)
	f.store.Must(record.DeleteZoneOp(shop))

	f.store.Must(createZoneOp(shop))

	assert.Equal(t, []string{forAddresses}, f.storedRules())
}

func TestCatalogKeepsTheGrantsOfItsMembers(t *testing.T) {
	f := shopFixture(t, updateRule)
	origin := record.Origin{Catalog: record.MustName("catalog.invalid."), ID: "id"}.Encode()
	f.store.Must(record.SetZoneSettingOp(shop, record.ZoneOrigin, origin))

	results := f.store.Apply(record.Change{
		Pre: []record.Precondition{record.ZoneSettingIs(shop, record.ZoneOrigin, origin)},
		Ops: []record.Op{record.DeleteZoneOp(shop), createZoneOp(shop)},
	})

	require.Equal(t, record.OK, results[0].Status)
	assert.True(t, f.mayUpdateShop())
}

func TestOneChangeThatReplacesAZoneDropsItsGrants(t *testing.T) {
	f := shopFixture(t, updateRule)

	f.store.Must(record.DeleteZoneOp(shop), createZoneOp(shop))

	assert.Empty(t, f.storedRules())
}

func TestRefusedDeletionLeavesTheGrants(t *testing.T) {
	f := shopFixture(t, updateRule)
	missing := record.SetZoneSettingOp(record.MustName("missing.test."), record.ZoneNotify, []byte("x"))

	results := f.store.Apply(record.Change{Ops: []record.Op{record.DeleteZoneOp(shop), missing}})

	require.Equal(t, record.Refused, results[0].Status)
	assert.Equal(t, []string{updateRule}, f.storedRules())
}

func TestEarlierZoneDoesNotWakeTheGrantsOfALaterOne(t *testing.T) {
	f := shopFixture(t)
	first := f.store.Must(record.Op{Kind: record.OpTouch, Name: shop}).Zones[0].Serial
	f.store.Must(record.DeleteZoneOp(shop))
	f.store.Must(createZoneOp(shop))
	f.addRules(t, parseRules(t, updateRule)...)
	f.store.Must(record.DeleteZoneOp(shop))

	f.store.Must(record.UndeleteZoneOp(shop, first))

	assert.Empty(t, f.storedRules())
}

func TestNewZoneIsRefusedIfItWouldLoseALimit(t *testing.T) {
	own := `{"zone":"shop.test.","key":"k.","own":true,"allow":["update"],"owner":"any"}`
	f := shopFixture(t, own, `{"zone":"*.","key":"k.","allow":["update"],"owner":"any"}`)
	f.store.Must(record.DeleteZoneOp(shop))

	refused := record.FormatReasons(f.store.Apply(record.Change{Ops: []record.Op{createZoneOp(shop)}}))[0]
	f.addRules(t, parseRules(t, own)...)
	f.store.Must(createZoneOp(shop))

	assert.Equal(t, record.Refused, refused.Status)
	assert.Contains(t, refused.Reason, "the limit of access rule 1")
	assert.True(t, f.current().Writer(Client{Key: record.MustName("k.")}, shop).Limited)
}

func TestDormantGrantsGoWithTheirKey(t *testing.T) {
	f := shopFixture(t, updateRule)
	f.store.Must(record.DeleteZoneOp(shop))

	_, err := f.RemoveKey(t.Context(), record.MustName("k."))

	require.NoError(t, err)
	assert.Empty(t, f.storedRules())
}

func TestReplacedRuleStaysDormant(t *testing.T) {
	f := shopFixture(t, updateRule)
	f.store.Must(record.DeleteZoneOp(shop))

	require.NoError(t, f.ReplaceRuleIf(t.Context(), 1, parseRules(t, updateRule)[0], nil))

	assert.False(t, f.mayUpdateShop())
}

func TestNewRuleCannotBeDormant(t *testing.T) {
	f := shopFixture(t)
	r := parseRules(t, updateRule)[0]
	r.Dormant = []record.Name{shop}

	_, _, err := f.AddRule(t.Context(), r)

	assert.ErrorIs(t, err, errDormantInput)
}

func TestLongestRuleCanBeDormantInAllItsZones(t *testing.T) {
	f := shopFixture(t)
	var zones []record.Name
	for i := range 100 {
		zones = append(zones, record.MustName(fmt.Sprintf("%050d.test.", i)))
	}
	r := parseRules(t, updateRule)[0].SplitOver(zones)[0]
	f.addRules(t, r)
	for _, apex := range r.Zones {
		f.store.Must(createZoneOp(apex))
		f.store.Must(record.DeleteZoneOp(apex))
	}

	_, err := f.RemoveRuleZone(t.Context(), 1, r.Zones[0])

	require.NoError(t, err)
	rules, _ := f.Rules()
	assert.Equal(t, r.Zones[1:], rules[0].Dormant)
}

func TestNewRuleTakesTheSlotOfADormantOneAtTheLimit(t *testing.T) {
	f := shopFixture(t, updateRule)
	filler := parseRules(t, `{"zone":"a.test.","key":"k.","allow":["update"],"owner":"any"}`)
	for part := range slices.Chunk(slices.Repeat(filler, record.MaxCredentials-1), record.MaxCredentials/2) {
		view := f.store.View()
		change, err := Replace(view, func(*Rule) bool { return false }, part)
		view.Close()
		require.NoError(t, err)
		require.Equal(t, record.OK, f.store.Apply(change)[0].Status)
	}
	_, _, whileAwake := f.AddRule(t.Context(), filler[0])
	f.store.Must(record.DeleteZoneOp(shop))

	id, _, err := f.AddRule(t.Context(), filler[0])

	assert.ErrorContains(t, whileAwake, "the limit of 4096 access rules")
	require.NoError(t, err)
	assert.Equal(t, 1, id)
}
