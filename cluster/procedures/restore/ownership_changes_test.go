package restore

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestOwnershipIsRestoredWithoutShorteningLeases(t *testing.T) {
	const now = 1000
	owned := func(owner record.OwnerID, expires int64) record.Ownership {
		return record.Ownership{Owner: owner, Expires: expires}
	}

	tests := []struct {
		rule                 string
		current, saved, want record.Ownership
	}{
		{rule: "a lost owner", current: owned("", 0), saved: owned("a", 0), want: owned("a", 0)},
		{rule: "a newer owner", current: owned("b", 0), saved: owned("", 0), want: owned("", 0)},
		{rule: "a lost lease", current: owned("", 0), saved: owned("a", 2000), want: owned("a", 2000)},
		{rule: "a renewed lease", current: owned("a", 3000), saved: owned("a", 2000), want: owned("a", 3000)},
		{rule: "a renewed lease of another owner", current: owned("b", 3000), saved: owned("a", 2000), want: owned("a", 3000)},
		{rule: "a permanent record", current: owned("b", 3000), saved: owned("a", 0), want: owned("a", 0)},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			st := storetest.New(t)
			st.LoadText(zoneText)
			propose := func(changes []record.Change) []record.Result {
				for i, c := range changes {
					c.Ops = append(c.Ops, operator.ChangeOptions{Force: true}.Ops()...)
					changes[i], _ = c.AtLevel(record.LatestLevel())
				}
				return st.Apply(changes...)
			}

			op := storetest.Op(t, record.OpAdd, "a.example.org. 60 A 192.0.2.1")
			add := record.Change{Ops: []record.Op{op}}
			writer := record.Writer{ID: tt.current.Owner}
			if tt.current.Expires != 0 {
				writer.Start = now
				writer.Lease = uint32(tt.current.Expires - now)
			}

			add.SetWriter(writer)
			results := propose([]record.Change{add})
			require.Equal(t, record.OK, results[0].Status)

			tt.current.RData = op.Data[0]
			tt.saved.RData = op.Data[0]
			changes := ownershipChanges{}
			changes.add(&ownedRecord{Zone: apex, Name: op.Name, Type: op.Type, Ownership: tt.current}, tt.saved)

			propose(changes.list())

			view := st.View()
			defer view.Close()
			got := view.OwnershipsOf(apex, op.Name, op.Type).Of(op.Type, op.Data[0])
			assert.Equal(t, tt.want.Owner, got.Owner)
			assert.Equal(t, tt.want.Expires, got.Expires)
		})
	}
}
