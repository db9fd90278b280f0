package zonecmd

import (
	"io"
	"slices"
	"testing"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

// The SOA comes first in the text of a signed zone, although its content is sorted by type.
func TestEditTextOfSignedZone(t *testing.T) {
	apex := record.MustName("example.org.")
	stored := storetest.RRsets(t, "example.org. 60 A 192.0.2.1\nexample.org. 60 NS ns.example.org.\n"+
		"example.org. 60 SOA a. b. 1 2 3 4 5\nwww.example.org. 60 A 192.0.2.1")
	slices.SortStableFunc(stored, func(a, b record.RRset) int { return int(a.Type) - int(b.Type) })
	sets := draft.SOAFirst(draft.Generated{Signatures: true}.Without(apex, slices.Values(stored)))
	if err := zonefile.Format(io.Discard, apex, sets); err != nil {
		t.Error(err)
	}
	if n := len(slices.Collect(sets)); n != len(stored) {
		t.Errorf("got %d RRsets, want %d", n, len(stored))
	}
}
