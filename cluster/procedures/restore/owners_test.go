package restore

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestRecordsAddedAfterTheBackupHaveNoSavedOwner(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("$ORIGIN example.org.\n@ 300 SOA ns.test. admin 1 1 1 1 1\n@ 300 NS ns.test.\nwww 300 A 192.0.2.1\n")
	steps := attributeSteps{inspection: &inspection{source: source{view: s.View()}}}
	defer steps.view.Close()
	for line, want := range map[string]bool{
		"www.example.org. 300 A 192.0.2.1": true,
		"www.example.org. 300 A 192.0.2.2": false,
		"new.example.org. 300 A 192.0.2.1": false,
	} {
		op := storetest.Op(t, record.OpAdd, line)
		zone, _ := steps.view.ZoneOf(op.Name)
		if _, ok := steps.savedOwnership(&savedZone{Zone: zone}, op.Name, op.Type, op.Data[0]); ok != want {
			t.Errorf("%s: in the backup: %t, want %t", line, ok, want)
		}
	}
}
