package signer_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestDSInLocalParentPreventsDeletionImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 300)
		create := record.Op{Kind: record.OpZoneCreate, Name: apex.Parent(), TTL: 300}
		for _, line := range []string{"test. 300 SOA ns.example. h.example. 1 3600 600 86400 60", "test. 300 NS ns.example."} {
			create.Data = append(create.Data, storetest.Op(t, record.OpAdd, line).Data...)
		}
		n.do(create, n.policyOp("on"))
		for _, data := range []string{"NS ns.example.", "DS 1 13 2 " + strings.Repeat("ab", 32)} {
			op := storetest.Op(t, record.OpAdd, apex.String()+" 300 "+data)
			op.Zone = apex.Parent()
			n.do(op)
		}
		if res := n.tryChange(record.Op{Kind: record.OpZoneDelete, Name: apex}); !strings.Contains(res.Reason, "has a DS, so") {
			t.Errorf("deleting the zone has the status %v (%s), want a refusal because of the DS", res.Status, res.Reason)
		}
	})
}
