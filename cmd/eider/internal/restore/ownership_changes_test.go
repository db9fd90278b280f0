package restore

import (
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestOwnershipIsRestoredWithoutShorteningLeases(t *testing.T) {
	const now = 1000
	owned := func(owner record.OwnerID, expires int64) record.Claim {
		return record.Claim{Owner: owner, Expires: expires}
	}
	for _, tt := range []struct {
		rule                 string
		current, saved, want record.Claim
	}{
		{"a lost owner", owned("", 0), owned("a", 0), owned("a", 0)},
		{"a newer owner", owned("b", 0), owned("", 0), owned("", 0)},
		{"a lost lease", owned("", 0), owned("a", 2000), owned("a", 2000)},
		{"a renewed lease", owned("a", 3000), owned("a", 2000), owned("a", 3000)},
		{"a renewed lease of another owner", owned("b", 3000), owned("a", 2000), owned("a", 3000)},
		{"a permanent record", owned("b", 3000), owned("a", 0), owned("a", 0)},
	} {
		for _, level := range []uint16{record.OwnerLevel, record.LatestLevel()} {
			st := storetest.NewAt(t, level)
			st.LoadText(zoneText)
			propose := func(changes []record.Change) ([]record.Result, error) {
				for i, c := range changes {
					c.Ops = append(c.Ops, operator.ChangeOptions{Force: true}.Ops()...)
					changes[i], _ = c.AtLevel(level)
				}
				return st.Apply(changes...), nil
			}
			op := storetest.Op(t, record.OpAdd, "a.example.org. 60 A 192.0.2.1")
			add := record.Change{Ops: []record.Op{op}}
			writer := record.Writer{ID: tt.current.Owner}
			if tt.current.Expires != 0 {
				writer.Start = now
				writer.Lease = uint32(tt.current.Expires - now)
			}
			add.SetWriter(writer)
			if results, _ := propose([]record.Change{add}); results[0].Status != record.OK {
				t.Fatalf("adding the owned records failed: %s", results[0].Reason)
			}

			tt.current.RData, tt.saved.RData = op.Data[0], op.Data[0]
			changes := NewOwnershipChanges(level, time.Unix(now, 0))
			changes.Add(&OwnedRecord{apex, op.Owner, op.Type, op.TTL, tt.current}, tt.saved)
			err := changes.Apply(propose)
			view := st.View()
			got := view.ClaimsOf(apex, op.Owner, op.Type).Of(op.Type, op.Data[0])
			view.Close()
			if err != nil || got.Owner != tt.want.Owner || got.Expires != tt.want.Expires {
				t.Errorf("%s at level %d: got %+v, %v", tt.rule, level, got, err)
			}
		}
	}
}
