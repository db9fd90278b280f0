package endpoint

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestPrefilterRejectsAddressesWithoutFormattingThem(t *testing.T) {
	for _, tt := range []struct {
		q, address string
		isRejected bool
	}{
		{q: "192.0.2.1", address: "192.0.2.1"},
		{q: "192.0.2.1", address: "10.0.2.1", isRejected: true},
		{q: "92.0", address: "192.0.2.1"},
		{q: ".2.10", address: "192.0.2.105"},
		{q: "*.*.", address: "192.0.2.1"},
		{q: "www", address: "192.0.2.1", isRejected: true},
		{q: "192.0.2.1", address: "::ffff:192.0.2.1"},
		{q: "192.0.2.1", address: "2001:db8::192:0:2:1", isRejected: true},
		{q: "DB8::", address: "2001:db8::1"},
		{q: "www", address: "2001:db8::1", isRejected: true},
	} {
		address := netip.MustParseAddr(tt.address)
		rrType := record.TypeAAAA
		if address.Is4() {
			rrType = record.TypeA
		}
		filter := NewPrefilter(tt.q)

		assert.Equal(t, tt.isRejected, filter.rejectsAddress(rrType, address.AsSlice()), "%q in %s", tt.q, tt.address)
	}
}
