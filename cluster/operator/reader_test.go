package operator

import (
	"slices"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestReaderOfAnotherProgramIsCompleted(t *testing.T) {
	s := storetest.New(t)
	for _, apex := range []string{"a.test.", "b.test."} {
		s.LoadText(apex + " 60 SOA ns.test. h.test. 1 1 1 1 1\n" + apex + " 60 NS ns.test.\n")
	}
	view := Complete(struct{ Reader }{s.View()})
	defer view.Close()
	first, ok := view.ZoneOf(record.MustName("a.test."))
	if !ok {
		t.Fatal("a released method does not read from the Reader")
	}
	if zones := slices.Collect(view.ZonesAfter(first.Apex)); len(zones) != 1 || zones[0].Apex.String() != "b.test." {
		t.Errorf("zones after a.test.: %v", zones)
	}
	if _, known := view.Totals(); known {
		t.Error("the totals of an empty store are reported")
	}
	if _, err := view.Preview(0); err == nil {
		t.Error("changes are previewed on an empty store")
	}
	if list := slices.Collect(view.Recent("")); len(list) > 0 || HasClaims(view, first.Apex) {
		t.Errorf("the fallback has data: %v", list)
	}
}
