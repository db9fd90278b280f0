package zonesync

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestPlanThatCannotBeUndoneIsRefused(t *testing.T) {
	address := [][]byte{{192, 0, 2, 1}}
	for _, tt := range []struct {
		name           string
		added, adopted int
		waiting        int
		want           string
	}{
		{"the last slot for a change", 1, 1, 63, ""},
		{"the last slot for a load", 9000, 1, 63, ""},
		{"no slot for an adoption", 0, 1, 64, "needs 1 unconfirmed change"},
		{"no slots for following adoptions", 1, 9000, 60, "room for 4 "},
	} {
		u := &update{plan: &ZonePlan{Apex: record.MustName("example.org.")}, zone: &zoneState{names: nameIndex{}}}
		for i := range tt.added + tt.adopted {
			c := RRsetChange{Name: record.MustName(fmt.Sprintf("h%d.example.org.", i)), Type: record.TypeA, Add: address}
			if i >= tt.added {
				c.Add = nil
				c.Adopt = address
			}
			u.changes = append(u.changes, c)
		}
		err := undoable([]*update{u}, tt.waiting)
		if (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
		}
	}
}
