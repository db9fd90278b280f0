package apply_test

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestPreviewListsOnlyZonesThatDiffer(t *testing.T) {
	v := storetest.NewView(t, exampleZone)
	existing := storetest.Op(t, record.OpAdd, "www.example.org. 300 A 192.0.2.10")
	for _, tt := range []struct {
		rule  string
		ops   []record.Op
		zones int
	}{
		{"a new record", storetest.Add(t, "new.example.org. 60 A 192.0.2.7"), 1},
		{"a new owner", []record.Op{existing, record.Writer{ID: "git"}.Op()}, 1},
		{"an existing record", []record.Op{existing}, 0},
		{"the removal of an absent record", storetest.Remove(t, "new.example.org. 60 A 192.0.2.7"), 0},
	} {
		preview, err := v.PreviewChange(record.Change{Ops: tt.ops}, 1)
		if err != nil || len(preview.Zones) != tt.zones {
			t.Errorf("%s: got %+v and the error %v, want %d zones", tt.rule, preview, err, tt.zones)
		}
	}
}
