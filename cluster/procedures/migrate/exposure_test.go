package migrate

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

var clientKey = record.MustName("client")

// importerOf returns an importer for new zones with these rules.
func importerOf(rulesByZone ...[]access.Rule) *Importer {
	importer := &Importer{Plan: plan.New("x", plan.Options{})}
	for i, rules := range rulesByZone {
		zone := &plan.Zone{Apex: record.MustName(fmt.Sprintf("z%d.test.", i)), Rules: rules}
		importer.tasks = append(importer.tasks, task{zone: zone})
	}
	return importer
}

func TestRepeatedRuleDoesNotStandInForAnotherZone(t *testing.T) {
	update := access.Rule{Key: clientKey, Allow: access.Update}
	importer := importerOf([]access.Rule{update, update}, nil)

	planned, err := importer.buildRules(nil, ruleOptions{room: manyRules, everyZone: true})

	require.NoError(t, err)
	require.Len(t, planned.rules, 1)
	assert.Equal(t, "z0.test.", planned.rules[0].Zone.String())
}

func TestZoneStaysClosedIfTheKeyOfItsQueriesConflicts(t *testing.T) {
	importer := importerOf([]access.Rule{{Key: clientKey, Allow: access.Query}})
	importer.keys = []keyTask{{key: &plan.Key{Name: clientKey}, conflicts: true}}

	require.NoError(t, importer.planRules(nil))

	assert.Equal(t, []access.Rule{plan.DenyQueries().WithZones(record.MustName("z0.test."))}, importer.rules)
}

func TestTransferOfDefaultRecordsDoesNotCoverThatOfAView(t *testing.T) {
	ofDefault := access.Rule{Key: clientKey, Allow: access.Transfer}
	ofView := access.Rule{Key: clientKey, Allow: access.Transfer, View: "office"}

	assert.False(t, covers(&ofDefault, &ofView))
}

func prefixList(text string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(text)} }

func TestTwoRulesCoverOneWithBothOperations(t *testing.T) {
	office := prefixList("10.0.0.0/8")
	importer := importerOf([]access.Rule{{Prefixes: office, Allow: access.Transfer}, {Prefixes: office, Allow: access.Update}})

	importer.checkExposure([]access.Rule{{Zone: access.EveryZone, Prefixes: office, Allow: access.Transfer | access.Update}})

	assert.NoError(t, importer.tasks[0].err)
}

func TestExistingRuleThatAdmitsAnExceptedKeyClosesTheImport(t *testing.T) {
	office := prefixList("10.0.0.0/8")
	importer := importerOf([]access.Rule{{Prefixes: office, ExceptKeys: []record.Name{clientKey}, Allow: access.Transfer}})

	importer.checkExposure([]access.Rule{{Zone: access.EveryZone, Prefixes: office, Allow: access.Transfer}})

	assert.ErrorContains(t, importer.tasks[0].err, "allows clients that the old server denies")
}

func TestConflictingKeySelectsNoView(t *testing.T) {
	importer := importerOf(nil)
	importer.Plan.Views = []record.ClientView{{Name: "office", Keys: []string{"client.", "other."}}}
	importer.keys = []keyTask{{key: &plan.Key{Name: clientKey}, conflicts: true}}

	require.NoError(t, importer.compareViews(t.Context()))

	assert.Equal(t, []string{"other."}, importer.views[0].Keys)
}

func TestExistingViewWithoutItsKeysBlocksZonesThatDifferByView(t *testing.T) {
	planned := record.ClientView{Name: "world", Keys: []string{"client."}}
	existing := record.ClientView{Name: "world", Prefixes: prefixList("10.9.0.0/16")}
	importer := importerOf(nil)
	importer.Plan.Views = []record.ClientView{planned, {Name: "office"}}
	require.NoError(t, importer.checkSameKeys(planned, existing))
	require.Len(t, importer.Plan.Remarks, 1)
	assert.Contains(t, importer.Plan.Remarks[0].Instead, "eider view set world 10.9.0.0/16 key=client.")

	importer.tasks[0].zone.InViews = []plan.InView{{View: "office"}}

	assert.ErrorContains(t, importer.checkSameKeys(planned, existing), "without the keys that select it")
}

func TestZoneStaysClosedIfItsRuleForQueriesExceptsTooManyKeys(t *testing.T) {
	long := access.Rule{Prefixes: prefixList("10.0.0.0/8"), Allow: access.Query}
	for i := range 400 {
		long.ExceptKeys = append(long.ExceptKeys, record.MustName(fmt.Sprintf("host%d.lan.test.", i)))
	}
	importer := importerOf([]access.Rule{long})

	require.NoError(t, importer.planRules(nil))

	assert.Equal(t, []access.Rule{plan.DenyQueries().WithZones(record.MustName("z0.test."))}, importer.rules)
}

func TestRuleThatAnExistingZoneLacksIsReported(t *testing.T) {
	update := access.Rule{Key: clientKey, Allow: access.Update}
	importer := importerOf([]access.Rule{update, {Key: clientKey, Allow: access.Transfer}})
	importer.tasks[0].exists = true

	require.NoError(t, importer.planRules([]access.Rule{update.WithZones(access.EveryZone)}))

	assert.Empty(t, importer.rules)
	require.Len(t, importer.Plan.Remarks, 1)
	assert.Contains(t, importer.Plan.Remarks[0].Instead, "eider acl add --zone z0.test. --key client. --allow transfer")
}

func TestNewViewTakesNoRecordsFromClients(t *testing.T) {
	tests := []struct {
		name, prefix string
		names        int
		isRefused    bool
	}{
		{name: "another network", prefix: "10.2.0.0/16", names: 1},
		{name: "inside a view without records", prefix: "10.1.1.0/24"},
		{name: "inside a view with records", prefix: "10.1.1.0/24", names: 1, isRefused: true},
		{name: "around a view", prefix: "10.0.0.0/8", isRefused: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			office := record.ClientView{Name: "office", Prefixes: prefixList("10.1.0.0/16")}
			lab := record.ClientView{Name: "lab", Prefixes: prefixList(tt.prefix)}
			importer := importerOf(nil)
			importer.tasks[0].zone.InViews = []plan.InView{{View: "lab"}}

			err := importer.checkSeparate(lab, zoneconfig.CountedClientView{ClientView: office, Names: tt.names})

			assert.Equal(t, tt.isRefused, err != nil, "error: %v", err)
		})
	}
}

func TestChangedViewBlocksOnlyZonesWithRecordsForIt(t *testing.T) {
	planned := record.ClientView{Name: "lab", Prefixes: prefixList("10.1.0.0/16")}
	widened := record.ClientView{Name: "lab", Prefixes: prefixList("10.0.0.0/8")}
	importer := importerOf(nil)
	require.NoError(t, importer.checkSameClients(planned, widened))

	importer.tasks[0].zone.InViews = []plan.InView{{View: "lab"}}

	assert.ErrorContains(t, importer.checkSameClients(planned, widened), "different clients")
}

func TestRuleThatExceptsTooManyKeysIsSkippedAndReported(t *testing.T) {
	long := access.Rule{Prefixes: prefixList("192.0.2.7/32"), View: "office", Allow: access.Transfer}
	for i := range 400 {
		long.ExceptKeys = append(long.ExceptKeys, record.MustName(fmt.Sprintf("host%d.lan.test.", i)))
	}
	short := access.Rule{Prefixes: prefixList("192.0.2.8/32"), ExceptKeys: long.ExceptKeys[:100], Allow: access.Transfer}
	importer := importerOf([]access.Rule{long, short})

	require.NoError(t, importer.planRules(nil))

	require.Len(t, importer.rules, 1)
	assert.Equal(t, short.Prefixes, importer.rules[0].Prefixes)
	require.Len(t, importer.Plan.Remarks, 1)
	remark := importer.Plan.Remarks[0]
	assert.True(t, remark.Lost)
	assert.Equal(t, "z0.test.", remark.Concerns)
	assert.Contains(t, remark.Instead, "eider acl add --zone z0.test. --prefix 192.0.2.7/32 --view office --allow transfer")
}

func TestRepeatedImportAdvisesNoRuleThatBlocksUpdates(t *testing.T) {
	const addRule, inherited = "not_imported", "updates_inherited"
	tests := []struct {
		name, zone, prefix string
		op                 access.Operation
		code               string
	}{
		{name: "updates of the same clients", zone: "z0.test.", prefix: "10.0.0.0/8", op: access.Update, code: inherited},
		{name: "updates from another network", zone: "z0.test.", prefix: "192.0.2.0/24", op: access.Update, code: addRule},
		{name: "updates of another zone", zone: "other.test.", prefix: "10.0.0.0/8", op: access.Update, code: addRule},
		{name: "transfers without the view", zone: "z0.test.", prefix: "10.0.0.0/8", op: access.Transfer, code: addRule},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			importer := importerOf([]access.Rule{{Key: clientKey, Prefixes: prefixList("10.0.0.0/8"), View: "corp", Allow: tt.op}})
			importer.tasks[0].exists = true
			existing := access.Rule{Zone: record.MustName(tt.zone), Key: clientKey, Prefixes: prefixList(tt.prefix), Allow: tt.op}

			require.NoError(t, importer.planRules([]access.Rule{existing}))

			require.Len(t, importer.Plan.Remarks, 1)
			remark := importer.Plan.Remarks[0]
			assert.True(t, remark.Lost)
			assert.Equal(t, tt.code, remark.Code)
			assert.Equal(t, tt.code == addRule, strings.Contains(remark.Instead, "eider acl add"), remark.Instead)
		})
	}
}
