package migrate

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

func TestUpdatesIntoAViewAreKeptOrReported(t *testing.T) {
	intoView := access.Rule{Key: clientKey, Allow: access.Update, View: "office"}
	own := []access.Rule{{Key: clientKey, Own: true}}
	tests := []struct {
		name     string
		isSigned bool
		existing []access.Rule
		code     string
	}{
		{name: "kept", code: "updates_limited"},
		{name: "a signed zone", isSigned: true, code: "updates_closed"},
		{name: "a limited key", existing: own, code: "updates_closed"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			importer := importerOf([]access.Rule{intoView})
			task := &importer.tasks[0]
			task.Signed = tt.isSigned

			importer.checkViewUpdates(task, tt.existing)

			require.Len(t, importer.Plan.Remarks, 1)
			assert.Equal(t, tt.code, importer.Plan.Remarks[0].Code)
			assert.Equal(t, tt.code == "updates_limited", task.zone.UpdatesView("office"))
		})
	}
}

func TestRuleForUpdatesIntoAViewNamesItsZones(t *testing.T) {
	rules := []access.Rule{{Key: clientKey, Allow: access.Update, View: "office"}}

	planned, err := importerOf(rules, rules).buildRules(nil, ruleOptions{room: manyRules, everyZone: true})

	require.NoError(t, err)
	for _, r := range planned.rules {
		assert.NoError(t, r.Check())
	}
}

func TestDefaultRecordsOfMergedZones(t *testing.T) {
	const soa = "$TTL 60\n@ SOA ns1 h 1 2 3 4 5\n@ NS ns1\nns1 A 192.0.2.1\n"
	version := func(records string) *plan.Zone {
		text := func(context.Context) ([]byte, error) { return []byte(soa + records), nil }
		return &plan.Zone{Apex: record.MustName("z.test."), Text: text}
	}
	merged := func(z *plan.Zone) string {
		text, err := mergeViews(z, false).Text(t.Context())
		require.NoError(t, err)
		return string(text)
	}

	t.Run("a private zone has only its name servers", func(t *testing.T) {
		z := version("nas A 10.1.0.1\n")
		z.Private = true
		z.InViews = []plan.InView{{View: "office", Zone: version("nas A 10.1.0.1\n")}, {View: "guest", Zone: version("")}}

		text := merged(z)

		assert.Contains(t, text, "nas.z.test.@office\t")
		assert.Contains(t, text, "ns1.z.test.\t60")
		assert.NotContains(t, text, "nas.z.test.\t")
	})

	t.Run("a private zone keeps the DS records that all views have", func(t *testing.T) {
		ds := " DS 1 13 2 " + strings.Repeat("00", 32) + "\n"
		shared := "sub NS ns.sub\nns.sub A 10.1.0.1\nsub" + ds
		z := version(shared + "lab NS ns1\nlab" + ds)
		z.Private = true
		z.InViews = []plan.InView{{View: "office", Zone: version(shared + "lab NS ns1\nlab" + ds)}, {View: "guest", Zone: version(shared)}}

		text := merged(z)

		assert.Contains(t, text, "\nsub.z.test.\t60\tIN\tDS")
		assert.Contains(t, text, "\nsub.z.test.\t60\tIN\tNS")
		assert.Contains(t, text, "\nns.sub.z.test.\t60\tIN\tA")
		assert.NotContains(t, text, "lab.z.test.\t")
	})

	t.Run("the report names the DS records that only one view has", func(t *testing.T) {
		delegation := "lab NS ns1\nlab DS 1 13 2 " + strings.Repeat("00", 32) + "\n"
		z := version(delegation)
		z.Private = true
		z.InViews = []plan.InView{{View: "office", Zone: version(delegation)}, {View: "guest", Zone: version("")}}
		zone := mergeViews(z, false)
		_, err := zone.Text(t.Context())
		require.NoError(t, err)
		importer := importerOf()

		importer.reportViews(&task{zone: &zone.Zone, merged: zone})

		require.Len(t, importer.Plan.Remarks, 1)
		assert.Contains(t, importer.Plan.Remarks[0].What, "zone z.test. in view office")
		assert.Contains(t, importer.Plan.Remarks[0].What, "lab.z.test. DS")
	})

	t.Run("an update cannot uncover them", func(t *testing.T) {
		z := version("www A 192.0.2.80\n")
		z.InViews = []plan.InView{{View: "office", Zone: version("www A 10.1.0.80\n")}}
		assert.NotContains(t, merged(z), "NOTHING")

		z.Rules = []access.Rule{{Key: clientKey, Allow: access.Update, View: "office"}}

		assert.Contains(t, merged(z), "NOTHING")
	})
}
