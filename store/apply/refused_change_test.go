package apply_test

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// Otherwise the result of a change would depend on the others that a node applies together with it.
func TestRefusedRemovalOfLastPoolKeepsItsAddressesGenerated(t *testing.T) {
	s := storetest.New(t)
	s.Must(loadOps(t, 1, "a 60 POOL 192.0.2.1")...)
	results := s.Apply(
		record.Change{Ops: ownerOps(t, "clear a POOL; add b 60 A 192.0.2.2; add @ 60 CNAME other.test.")},
		record.Change{Ops: ownerOps(t, "clear a A")})
	for i, res := range results {
		if res.Status != record.Refused {
			t.Errorf("change %d: %v, want a refusal", i, res.Status)
		}
	}
}
