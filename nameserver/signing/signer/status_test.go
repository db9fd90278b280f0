package signer_test

import (
	"encoding/binary"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The status warns about settings that will cause resolvers to reject the zone or to treat it as
// unsigned.
func TestStatusWarnings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 60)
		n.importSignedZone(60, func(z *dnssec.Zone) {
			z.Denial = dnssec.NSEC3
			z.Param = []byte{1, 0, 0, 60, 0}
		})

		st := n.status()
		assert.Equal(t, 60, st.Iterations)
		assert.Zero(t, st.SOAExpire)

		n.do(n.policyOp("on,ksk+zsk,nsec3,propagation=1s"))
		testenv.Until(n.t, "NSEC3 without iterations", func() bool {
			view := n.store.View()
			defer view.Close()
			zone, _ := view.FindZone(apex)
			set := view.Get(zone.ID, apex.Key(), record.TypeNSEC3PARAM)
			return set != nil && binary.BigEndian.Uint16(set.First()[2:]) == 0
		})

		// The EXPIRE of a week is too long for signatures that last two weeks.
		const week = uint32(604800)
		n.do(n.policyOp("on,ksk+zsk,validity=14d"))
		st = n.status()
		assert.Zero(t, st.Iterations)
		assert.Equal(t, week, st.SOAExpire)
		assert.Less(t, st.MinRemainingValidity, week)
	})
}
