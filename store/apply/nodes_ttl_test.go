package apply_test

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestAddressesOfTheNodesKeepTheirTTL(t *testing.T) {
	t.Parallel()
	const (
		https   = record.OwnerHTTPS
		address = "dns 300 A 192.0.2.1"
	)
	level := record.LatestLevel()
	replace := ownerOps(t, "replace "+address)
	steps := func(text string) record.Change { return record.Change{Level: level, Ops: ownerOps(t, text)} }

	for _, tt := range []struct {
		rule   string
		owner  record.OwnerID
		change record.Change
		status record.Status
		ttl    uint32
	}{
		{"a replacement", https, record.Change{Level: level, Ops: replace}, record.Unchanged, 20},
		{"at any name of the nodes", record.OwnerNodes, record.Change{Level: level, Ops: replace}, record.Unchanged, 20},
		{"a removal and an addition", https, steps("clear dns; add " + address), record.Unchanged, 20},
		{"a further address", https, steps("replace " + address + "; add dns 300 A 192.0.2.9"), record.OK, 20},
		{"a load", https, record.Change{Level: level, Ops: loadOps(t, 2, address, "new 60 A 192.0.2.9")}, record.OK, 20},
		{"an override sets it", https, steps("replace " + address + "; force"), record.OK, 300},
		{"another address is refused", https, steps("replace dns 300 A 192.0.2.9"), record.Refused, 20},
		{"other owners refuse it", "git", record.Change{Level: level, Ops: replace}, record.Refused, 20},
		{"earlier levels refuse it", https, record.Change{Level: record.NodesTTLLevel - 1, Ops: replace}, record.Refused, 20},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.NewAt(t, tt.change.Level)
			s.Must(loadOps(t, 1)...)
			applyAs(s, record.Writer{ID: tt.owner}, ownerOps(t, "add dns 20 A 192.0.2.1"))

			if res := s.Apply(tt.change)[0]; res.Status != tt.status {
				t.Errorf("the status is %v (%s), want %v", res.Status, res.Reason, tt.status)
			}
			if got, want := ownedRecords(t, s)["dns A 192.0.2.1"], (ownedRecord{ttl: tt.ttl, owner: tt.owner}); got != want {
				t.Errorf("the address is %+v, want %+v", got, want)
			}
		})
	}
}
