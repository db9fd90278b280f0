package secondary

import (
	"context"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A primary that is itself a secondary reports its remaining lifetime (RFC 7314). If it has lost
// its own primary, it does not shorten the lifetime granted by another one. If there is no other,
// it is queried again before the zone expires, regardless of REFRESH.
func TestExpireOptionLimitsZone(t *testing.T) {
	const soa = "z.test. 60 SOA ns.z.test. h.z.test. 7 3600 600 604800 60"
	start := func(left uint32) Primary {
		return startPrimary(t, func(q *dns.Msg) []*dns.Msg {
			if q.Question[0].Qtype != dns.TypeSOA {
				return []*dns.Msg{answer(t, q, soa, ns, soa)}
			}
			m := answer(t, q, soa)
			m.Extra = append(m.Extra, &dns.OPT{
				Hdr:    dns.RR_Header{Name: ".", Rrtype: dns.TypeOPT},
				Option: []dns.EDNS0{&dns.EDNS0_EXPIRE{Code: dns.EDNS0EXPIRE, Expire: left}},
			})
			return []*dns.Msg{m}
		}).addr()
	}
	good := start(604800)
	ailing := start(300)
	for _, tt := range []struct {
		name       string
		primaries  []Primary
		left, next time.Duration // upper limit; the lower one is half of it
	}{
		{"other primary first", []Primary{good, ailing}, 604800 * time.Second, time.Hour},
		{"alone", []Primary{ailing}, 300 * time.Second, 150 * time.Second},
	} {
		s := storetest.New(t)
		setting, err := EncodePrimaries(tt.primaries)
		require.NoError(t, err)
		s.Must(Create(zoneName, setting)...)
		rf := Open(Options{
			View: func() View { return s.View() }, Access: access.NewCache(access.NewSecret("")), Leading: func() bool { return true },
			Propose: func(_ context.Context, c []record.Change) ([]record.Result, error) { return s.Apply(c...), nil },
			Expired: func(map[uint32]struct{}) {}, Now: time.Now, Rand: func() float64 { return 0 },
		})
		t.Cleanup(rf.Close)
		ts := &testSecondary{t: t}
		for range 2 { // the first refresh transfers the zone, the second one finds the same serial
			testenv.Until(ts.t, "the zone is refreshed", func() bool {
				st, _ := rf.Status(zoneName)
				return st.Checked > 0 && !st.Refreshing && time.Until(st.Next) > time.Second
			})
			st, _ := rf.Status(zoneName)
			left := time.Until(time.Unix(st.Expires, 0))
			assert.LessOrEqual(t, left, tt.left+time.Second, tt.name)
			assert.GreaterOrEqual(t, left, tt.left/2, tt.name)
			next := time.Until(st.Next)
			assert.LessOrEqual(t, next, tt.next, tt.name)
			assert.GreaterOrEqual(t, next, tt.next/2, tt.name)
			require.NoError(t, rf.Refresh(t.Context(), zoneName, false))
		}
	}
}
