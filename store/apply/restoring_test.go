package apply_test

import (
	"maps"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestSetClaimChangesOneRecordWithinTheRules(t *testing.T) {
	git := record.Writer{ID: "git"}
	const unowned, leased, foreign, missing = 1, 2, 3, 4
	for _, tt := range []struct {
		rule      string
		writer    record.Writer
		guarded   bool
		address   byte
		ownership record.Ownership
		status    record.Status
	}{
		{"an unowned record gets owner and lease", git, false, unowned, record.Ownership{Owner: "git", Expires: 500}, record.OK},
		{"a lease is not shortened", git, false, leased, record.Ownership{Owner: "git", Expires: 500}, record.Unchanged},
		{"a missing record gets no claim", git, false, missing, record.Ownership{Owner: "git"}, record.Unchanged},
		{"the owner is the writer", git, false, unowned, record.Ownership{Owner: "key:k8s"}, record.Refused},
		{"records of others stay theirs", git, false, foreign, record.Ownership{Owner: "git"}, record.Refused},
		{"a guard prevents new leases", git, true, unowned, record.Ownership{Expires: 500}, record.Refused},
		{
			"limited writers are refused",
			record.Writer{ID: "git", Limited: true},
			false, unowned,
			record.Ownership{Owner: "git"},
			record.Refused,
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(exampleZone)
			applyAs(s, record.Writer{}, ownerOps(t, "add h 60 A 192.0.2.1"))
			applyAs(s, record.Writer{ID: "git", Lease: 100, Start: 1000}, ownerOps(t, "add h 60 A 192.0.2.2"))
			applyAs(s, record.Writer{ID: "other"}, ownerOps(t, "add h 60 A 192.0.2.3"))
			if tt.guarded {
				guard := record.Guard{
					Keeps: []record.RequiredRRset{{Text: "www A", Name: name("www."), Types: []record.Type{record.TypeA}}},
				}
				s.Must(record.Op{
					Kind: record.OpZoneSetting,
					Name: name(ownedApex),
					Type: record.ZoneGuard,
					Data: [][]byte{guard.Encode()},
				})
			}
			want := ownedRecords(t, s)
			if tt.status == record.OK {
				want["h A 192.0.2.1"] = ownedRecord{60, tt.ownership.Owner, tt.ownership.Expires}
			}
			tt.ownership.RData = []byte{192, 0, 2, tt.address}
			res := applyAs(
				s,
				tt.writer,
				[]record.Op{record.SetOwnership(name(ownedApex), name("h."+ownedApex), record.TypeA, tt.ownership)},
			)
			if got := ownedRecords(t, s); res.Status != tt.status || !maps.Equal(got, want) {
				t.Errorf("got %v (%s), want %v\nrecords: %v\nwant: %v", res.Status, res.Reason, tt.status, got, want)
			}
		})
	}
}
