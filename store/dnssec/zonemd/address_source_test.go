package zonemd_test

import (
	"bytes"
	"testing"

	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/record"
)

// The digest covers the zone as transferred, without POOL and ALIAS.
func TestAddressSourcesAreNotDigested(t *testing.T) {
	sum := func(types ...record.Type) []byte {
		h := zonemd.NewHasher(zonemd.SHA384, record.MustName("z.test"))
		for _, kind := range types {
			h.Add(record.RRset{Name: record.MustName("www.z.test"), Type: kind, TTL: 60, Data: [][]byte{{192, 0, 2, 1}}})
		}
		return h.Sum()
	}
	if !bytes.Equal(sum(record.TypeA), sum(record.TypeA, record.TypePool, record.TypeAlias)) {
		t.Error("a POOL or an ALIAS changed the digest")
	}
}
