package secondary

import (
	"net"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// RFC 1996 section 3.11: the sender of a NOTIFY is asked, although it was unreachable a moment ago.
func TestNotifyFromReturnedPrimary(t *testing.T) {
	ts := newTestSecondary(t, nil)
	ts.frozenClock.Store(time.Now().UnixNano())
	ts.waitForSerial(1)
	l, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Skip(err)
	}
	require.NoError(t, l.Close())
	returned := Primary{Addr: l.Addr().(*net.TCPAddr).AddrPort()}
	setting, err := EncodePrimaries([]Primary{returned, ts.primary.addr()})
	require.NoError(t, err)
	_, err = ts.Propose(t.Context(), []record.Change{{Ops: []record.Op{
		{Kind: record.OpZoneSetting, Name: zoneName, Type: record.ZoneSecondary, Data: [][]byte{setting}},
	}}})
	require.NoError(t, err)
	testenv.Until(ts.t, "the first primary has failed", func() bool { return ts.secondary.isUnreachable(returned) })
	// A NOTIFY during a refresh is followed after a pause, which never ends with the frozen clock.
	testenv.Until(ts.t, "the refresh has ended", func() bool { return ts.secondary.Stats().Refreshing == 0 })
	l, err = net.Listen("tcp", returned.Addr.String())
	require.NoError(t, err)
	servePrimary(t, l, func(q *dns.Msg) []*dns.Msg {
		if q.Question[0].Qtype == dns.TypeSOA {
			return []*dns.Msg{answer(t, q, "SOA 2")}
		}
		return []*dns.Msg{answer(t, q, "SOA 2", ns, "SOA 2")}
	})
	ts.notify("127.0.0.2:4000")
	testenv.Until(ts.t, "its serial", func() bool { return ts.currentZone().Serial == 2 })
}
