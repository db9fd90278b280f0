package zoneindex_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/zoneindex"
)

func TestSearchExaminesOnlyChangedZones(t *testing.T) {
	t.Parallel()
	s := storetest.New(t)
	set := func(apex string, values ...[]byte) {
		s.Must(record.Op{Kind: record.OpZoneSetting, Name: record.MustName(apex), Type: record.ZoneParent, Data: values})
	}
	create := func(apex string) {
		s.LoadText("$ORIGIN " + apex + "\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
	}
	for _, apex := range []string{"a.org.", "b.org.", "z.net."} {
		create(apex)
		set(apex, []byte("off"))
	}

	var index zoneindex.Index[string]
	basis := ""
	for _, step := range []struct {
		name     string
		change   func()
		want     string
		examined int
	}{
		{"the first search", func() {}, "z.net. a.org. b.org.", 3},
		{"no change", func() {}, "z.net. a.org. b.org.", 0},
		{"a zone without the setting", func() { create("aa.org.") }, "z.net. a.org. b.org.", 0},
		{"it gets the setting", func() { set("aa.org.", []byte("off")) }, "z.net. a.org. aa.org. b.org.", 1},
		{"another value", func() { set("a.org.", []byte("auto")) }, "z.net. aa.org. b.org.", 1},
		{"a change before Follow", func() { set("b.org."); index.Follow(s.View()) }, "z.net. aa.org.", 0},
		{"a deleted zone", func() { s.Must(record.Op{Kind: record.OpZoneDelete, Name: record.MustName("z.net.")}) }, "aa.org.", 0},
		{"another basis", func() { basis = "next" }, "aa.org.", 2},
	} {
		step.change()

		view := s.View()
		examined := 0
		examine := func(zone record.Zone) (string, bool) {
			examined++
			return zone.Apex.String(), string(view.ZoneSetting(zone.Apex, record.ZoneParent)) == "off"
		}
		got := strings.Join(index.Search(view, zoneindex.Query[string]{Setting: record.ZoneParent, Examine: examine, Basis: basis}), " ")
		view.Close()

		if got != step.want || examined != step.examined {
			t.Errorf("%s: found %q in %d zones, want %q in %d", step.name, got, examined, step.want, step.examined)
		}
	}
}
