package takeover

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// An access list that all zones share becomes one rule if its meaning stays the same, otherwise one
// rule per zone.
func TestSharedRules(t *testing.T) {
	const zones = 1000
	list := access.Rule{Prefixes: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}, Allow: access.Transfer}
	of := func(zone string) access.Rule {
		r := list
		r.Zone = record.MustName(zone)
		return r
	}
	for _, tt := range []struct {
		rule     string
		skipped  bool   // a zone of the plan is skipped
		other    string // a zone of the cluster
		existing []access.Rule
		rules    int
		lost     int
		settings []string
	}{
		{rule: "all zones share it", rules: 1},
		{rule: "a zone is skipped", skipped: true, rules: 1, lost: 1},
		{rule: "the cluster has a zone without it", other: "other.", rules: zones},
		{rule: "the cluster has a zone with it", other: "other.", existing: []access.Rule{of("other.")}, rules: 1},
		{rule: "an existing zone of the plan lacks it", other: "z0.test.", rules: zones - 1},
		{rule: "an existing zone of the plan has it", other: "z0.test.", existing: []access.Rule{of("z0.test.")}, rules: 1},
		{rule: "a catalog adds zones later", settings: []string{"catalog=consumer"}, rules: zones},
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
		importer := Importer{Plan: p, otherZones: map[record.Name]bool{}, Open: true}
		for i := range p.Zones {
			importer.tasks = append(importer.tasks, task{zone: &p.Zones[i], exists: p.Zones[i].Apex.String() == tt.other})
		}
		if tt.other == "other." {
			importer.otherZones[record.MustName(tt.other)] = true
		}
		err := importer.planRules(tt.existing)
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
