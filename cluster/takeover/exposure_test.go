package takeover

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/takeover/plan"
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
