package migrate

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// An access list that all zones share becomes one rule if its meaning stays the same, otherwise rules
// that list the zones.
func TestSharedRules(t *testing.T) {
	const zones = 1000
	shared := access.Rule{Prefixes: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}, Allow: access.Transfer}
	sharedIn := func(zone string) access.Rule {
		r := shared
		r.Zone = record.MustName(zone)
		return r
	}

	updates := access.Rule{Zone: access.EveryZone, Prefixes: shared.Prefixes, Allow: access.Update}
	tests := []struct {
		name     string
		skipped  bool   // a zone of the plan is skipped
		other    string // a zone of the cluster
		existing []access.Rule
		rules    int
		lost     int
		settings []string
		zones    int // that the rules name
	}{
		{name: "all zones share it", rules: 1},
		{name: "a zone is skipped", skipped: true, rules: 1, lost: 1},
		{name: "the cluster has a zone without it", other: "other.", rules: 4, zones: zones},
		{
			name: "an interrupted import continues", other: "other.",
			existing: []access.Rule{shared.WithZones(sharedIn("z1.test.").Zone, sharedIn("z2.test.").Zone)}, rules: 4, zones: zones - 2,
		},
		{name: "the cluster has a zone with it", other: "other.", existing: []access.Rule{sharedIn("other.")}, rules: 1},
		{name: "an existing rule that also applies is no omission", existing: []access.Rule{updates}, rules: 1},
		{name: "an existing zone of the plan lacks it", other: "z0.test.", rules: 4, zones: zones - 1, lost: 1},
		{name: "an existing zone of the plan has it", other: "z0.test.", existing: []access.Rule{sharedIn("z0.test.")}, rules: 1},
		{name: "a catalog adds zones later", settings: []string{"catalog=consumer"}, rules: 4, zones: zones},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := plan.New("x", plan.Options{})
			for i := range zones {
				z := plan.Zone{Apex: record.MustName(fmt.Sprintf("z%d.test.", i)), Rules: []access.Rule{shared}}
				if i == 0 {
					z.Settings = tt.settings
				}
				require.NoError(t, p.Add(z))
			}

			if tt.skipped {
				p.SkipZone(plan.Location{}, "left.", "", "unsupported")
				p.Remarks[0].Lost = false
			}

			importer := Importer{Plan: p, otherZones: map[record.Name]bool{}, Open: true, level: record.LatestLevel()}
			for i := range p.Zones {
				importer.tasks = append(importer.tasks, task{zone: &p.Zones[i], exists: p.Zones[i].Apex.String() == tt.other})
			}

			if tt.other == "other." {
				importer.otherZones[record.MustName(tt.other)] = true
			}

			require.NoError(t, importer.planRules(tt.existing))

			assert.Len(t, importer.rules, tt.rules)
			assert.LessOrEqual(t, len(importer.ruleKeys), 2, "the list is processed once, not for each zone")

			named := map[record.Name]bool{}
			for _, r := range importer.rules {
				text, _ := json.Marshal(r)
				assert.LessOrEqual(t, len(text), record.MaxSetting)
				assert.NoError(t, r.Check())
				for _, zone := range r.Apexes() {
					named[zone] = true
				}
			}
			assert.Len(t, named, max(tt.zones, 1))

			omissions := slices.DeleteFunc(p.Remarks, func(r plan.Remark) bool { return !r.Lost })
			assert.Len(t, omissions, tt.lost)
		})
	}
}

// The transfer rules of zones that share an access list are computed once.
func BenchmarkRules(b *testing.B) {
	var prefixes []netip.Prefix
	for i := range 2500 {
		prefixes = append(prefixes, netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i >> 7), byte(i), 0}), 32))
	}
	rules, _, err := plan.Rules([]plan.Match{{Set: plan.Addresses(prefixes...)}}, access.Transfer)
	require.NoError(b, err)
	p := plan.New("x", plan.Options{})
	for i := range 10000 {
		require.NoError(b, p.Add(plan.Zone{Apex: record.MustName(fmt.Sprintf("z%d.test.", i)), Rules: rules}))
	}
	for b.Loop() {
		importer := Importer{Plan: p}
		for i := range p.Zones {
			importer.tasks = append(importer.tasks, task{zone: &p.Zones[i]})
		}
		if err := importer.planRules(nil); err != nil {
			b.Fatal(err)
		}
	}
}

// An existing rule for other principals is not mistaken for a rule of the plan.
func TestExposureToPrincipals(t *testing.T) {
	apex := record.MustName("z.test.")
	for _, tt := range []struct {
		name                 string
		existing             access.Rule
		acceptsKerberos      bool
		isSkipped, hasRemark bool
	}{
		{name: "the same principal", existing: access.Rule{Principal: "a@R", Types: []record.Type{record.TypePTR}}, acceptsKerberos: true},
		{name: "another principal", existing: access.Rule{Principal: "b@R"}, acceptsKerberos: true, isSkipped: true},
		{name: "the realm", existing: access.Rule{Realm: "R"}, acceptsKerberos: true, isSkipped: true},
		{name: "an address", existing: access.Rule{Prefixes: plan.Loopback.Prefixes()}, acceptsKerberos: true, isSkipped: true},
		{name: "the old server has no Kerberos clients", existing: access.Rule{Realm: "R"}, hasRemark: true},
	} {
		zone := plan.Zone{Apex: apex, Rules: []access.Rule{{Principal: "a@R", Allow: access.Update}}}
		importer := Importer{Plan: &plan.Plan{AcceptsKerberos: tt.acceptsKerberos}, tasks: []task{{zone: &zone}}}
		tt.existing.Zone = apex
		tt.existing.Allow = access.Update
		importer.checkExposure([]access.Rule{tt.existing})
		err := importer.tasks[0].err
		assert.Equal(t, tt.isSkipped, err != nil, tt.name)
		assert.Equal(t, tt.hasRemark, len(importer.Plan.Remarks) > 0, tt.name)
	}
}
