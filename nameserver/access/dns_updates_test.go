package access

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestConnectedACMEClientsNeedNoMNAME(t *testing.T) {
	zone := record.MustName("test.")
	for name, want := range map[string]bool{"_acme-challenge.www.test.": false, "www.test.": true} {
		var set ruleSet
		set.add(&Rule{Zone: zone, Allow: Update, Match: MatchExact, Name: record.MustName(name), Own: true, Shared: true})
		s := Snapshot{rules: map[record.Name]*ruleSet{zone: &set}}
		if s.NeedsMNAME(zone) != want || !s.AcceptsDNSUpdates(zone) {
			t.Errorf("%s: needs an MNAME: %t, accepts updates: %t", name, s.NeedsMNAME(zone), s.AcceptsDNSUpdates(zone))
		}
	}
}
