package takeover

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"testing"

	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// An access list that all zones share becomes one rule if its meaning stays the same, otherwise rules
// that list the zones, or below their feature level one rule per zone.
func TestSharedRules(t *testing.T) {
	const zones = 1000
	list := access.Rule{Prefixes: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}, Allow: access.Transfer}
	of := func(zone string) access.Rule {
		r := list
		r.Zone = record.MustName(zone)
		return r
	}
	updates := access.Rule{Zone: access.EveryZone, Prefixes: list.Prefixes, Allow: access.Update}
	for _, tt := range []struct {
		rule         string
		skipped      bool   // a zone of the plan is skipped
		other        string // a zone of the cluster
		existing     []access.Rule
		rules        int
		lost         int
		settings     []string
		zones        int // that the rules name
		isBelowLevel bool
	}{
		{rule: "all zones share it", rules: 1},
		{rule: "a zone is skipped", skipped: true, rules: 1, lost: 1},
		{rule: "the cluster has a zone without it", other: "other.", rules: 4, zones: zones},
		{rule: "during an upgrade", other: "other.", isBelowLevel: true, rules: zones, zones: zones},
		{
			rule: "an interrupted import continues", other: "other.",
			existing: []access.Rule{list.WithZones(of("z1.test.").Zone, of("z2.test.").Zone)}, rules: 4, zones: zones - 2,
		},
		{rule: "the cluster has a zone with it", other: "other.", existing: []access.Rule{of("other.")}, rules: 1},
		{rule: "an existing rule that also applies is no omission", existing: []access.Rule{updates}, rules: 1},
		{rule: "an existing zone of the plan lacks it", other: "z0.test.", rules: 4, zones: zones - 1, lost: 1},
		{rule: "an existing zone of the plan has it", other: "z0.test.", existing: []access.Rule{of("z0.test.")}, rules: 1},
		{rule: "a catalog adds zones later", settings: []string{"catalog=consumer"}, rules: 4, zones: zones},
	} {
		p := plan.New("x", plan.Options{})
		for i := range zones {
			z := plan.Zone{Apex: record.MustName(fmt.Sprintf("z%d.test.", i)), Rules: []access.Rule{list}}
			if i == 0 {
				z.Settings = tt.settings
			}
			if err := p.Add(z); err != nil {
				t.Fatal(err)
			}
		}
		if tt.skipped {
			p.SkipZone(plan.Location{}, "left.", "", "unsupported")
			p.Remarks[0].Lost = false
		}
		importer := Importer{Plan: p, otherZones: map[record.Name]bool{}, Open: true, isBelowLevel: tt.isBelowLevel}
		for i := range p.Zones {
			importer.tasks = append(importer.tasks, task{zone: &p.Zones[i], exists: p.Zones[i].Apex.String() == tt.other})
		}
		if tt.other == "other." {
			importer.otherZones[record.MustName(tt.other)] = true
		}
		err := importer.planRules(tt.existing)
		named := map[record.Name]bool{}
		for _, r := range importer.rules {
			if text, _ := json.Marshal(r); len(text) > record.MaxSetting || r.Check() != nil {
				t.Errorf("%s: invalid rule of %d bytes: %v", tt.rule, len(text), r.Check())
			}
			for _, zone := range r.Apexes() {
				named[zone] = true
			}
		}
		if len(named) != max(tt.zones, 1) {
			t.Errorf("%s: the rules name %d zones", tt.rule, len(named))
		}
		lost := 0
		for _, r := range p.Remarks {
			if r.Lost {
				lost++
			}
		}
		if len(importer.ruleKeys) > 2 { // the list is processed once, not for each zone
			t.Errorf("%s: the text of the shared list was generated %d times", tt.rule, len(importer.ruleKeys))
		}
		if err != nil || len(importer.rules) != tt.rules || lost != tt.lost {
			t.Errorf("%s: %d rules, %d remarks, %v", tt.rule, len(importer.rules), lost, err)
		}
	}
}

// The transfer rules of zones that share an access list are computed once.
func BenchmarkRules(b *testing.B) {
	var prefixes []netip.Prefix
	for i := range 2500 {
		prefixes = append(prefixes, netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i >> 7), byte(i), 0}), 32))
	}
	rules, _, err := plan.Rules([]plan.Match{{Set: plan.Addresses(prefixes...)}}, access.Transfer)
	if err != nil {
		b.Fatal(err)
	}
	p := plan.New("x", plan.Options{})
	for i := range 10000 {
		if err := p.Add(plan.Zone{Apex: record.MustName(fmt.Sprintf("z%d.test.", i)), Rules: rules}); err != nil {
			b.Fatal(err)
		}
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
		if err := importer.tasks[0].err; (err != nil) != tt.isSkipped || (len(importer.Plan.Remarks) > 0) != tt.hasRemark {
			t.Errorf("%s: error %v, remarks %v", tt.name, err, importer.Plan.Remarks)
		}
	}
}
