package oddrecords

import (
	"reflect"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// Some is deterministic, covers every type, and returns no duplicates.
func TestSome(t *testing.T) {
	const n = 1000
	list := Some(1, n)
	if !reflect.DeepEqual(list, Some(1, n)) {
		t.Error("the same seed returned different records")
	}
	if reflect.DeepEqual(list, Some(2, n)) {
		t.Error("another seed returned the same records")
	}
	types := map[record.Type]int{}
	seen := map[string]bool{}
	for _, f := range list {
		types[f.Type]++
		if seen[f.key()] {
			t.Errorf("duplicate: %v", f)
		}
		seen[f.key()] = true
	}
	if len(list) != n || len(types) != len(layouts) {
		t.Errorf("%d forms of %d types, want %d of %d", len(list), len(types), n, len(layouts))
	}
}

// In appends the apex to the owner and substitutes it for Here.
func TestIn(t *testing.T) {
	f := Form{Name: "a.b", Type: record.TypeCNAME, Data: []byte("\x01x" + Here)}
	if owner, data := f.In("\x01z\x00"); owner != "\x01a\x01b\x01z\x00" || string(data) != "\x01x\x01z\x00" {
		t.Errorf("In = %q, %q; want the owner a.b.z. and the target x.z. in wire format", owner, data)
	}
}
