package secondary

import (
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestRecordsOutsideTheZoneAreSkipped(t *testing.T) {
	const glue, similar = "dc.other.test. 60 A 192.0.2.9", "xz.test. 60 A 192.0.2.1"
	for _, tt := range []struct {
		rule    string
		reply   []string
		records int
	}{
		{"a whole zone", []string{"SOA 6", ns, glue, similar, "SOA 6"}, 2},
		{"directly after the first SOA", []string{"SOA 6", glue, similar, ns, "SOA 6"}, 2},
		{"differences", []string{"SOA 6", "SOA 5", glue, "SOA 6", similar, ns, "SOA 6"}, 1},
	} {
		p := startPrimary(t, func(q *dns.Msg) []*dns.Msg { return []*dns.Msg{answer(t, q, tt.reply...)} })
		warning := ""
		records := 0
		c := &Client{Primary: p.addr(), Limits: Limits{Stall: testTimeout}, Warn: func(_ record.Name, text string) { warning += text }}
		steps, content, err := c.IXFR(t.Context(), zoneName, soa5)
		require.NoError(t, err)
		if content != nil {
			records = content.Records()
		}
		for _, step := range steps {
			records += len(step.Added) + len(step.Removed)
		}
		assert.Equal(t, tt.records, records, tt.rule)
		assert.Regexp(t, `2, the first at dc\.other\.test\.$`, warning, tt.rule)
	}
}

func TestPrimaryThatRefusesQueriesIsFollowed(t *testing.T) {
	for _, tt := range []struct {
		rule    string
		rcode   int
		refused []uint16
	}{
		{"REFUSED", dns.RcodeRefused, []uint16{dns.TypeSOA}},
		{"NOTAUTH", dns.RcodeNotAuth, []uint16{dns.TypeSOA}},
		{"only AXFR is implemented", dns.RcodeNotImplemented, []uint16{dns.TypeSOA, dns.TypeIXFR}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			ts := newTestSecondary(t, nil)
			ts.waitForSerial(1)
			ts.primary.mu.Lock()
			reply := ts.primary.reply
			ts.primary.reply = func(q *dns.Msg) []*dns.Msg {
				if !slices.Contains(tt.refused, q.Question[0].Qtype) {
					return reply(q)
				}
				m := answer(t, q)
				m.Rcode = tt.rcode
				return []*dns.Msg{m}
			}
			ts.primary.mu.Unlock()
			ts.addVersions([]string{"a.z.test. 60 A 192.0.2.1"})
			ts.waitForSerial(2)
			before := ts.secondary.stats.current.Load()
			testenv.Until(ts.t, "a refresh finds the zone current", func() bool { return ts.secondary.stats.current.Load() > before })
		})
	}
}

// countingListener counts its connections. With isSingleUse, it closes each after its first response.
type countingListener struct {
	net.Listener
	isSingleUse bool
	accepted    atomic.Int32
}

func (l *countingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}

	l.accepted.Add(1)
	if l.isSingleUse {
		return singleUseConn{conn}, nil
	}
	return conn, nil
}

type singleUseConn struct{ net.Conn }

func (c singleUseConn) Write(message []byte) (int, error) {
	defer c.Close()
	return c.Conn.Write(message)
}

func TestTransferUsesTheConnectionOfTheSOAQuery(t *testing.T) {
	for _, tt := range []struct {
		rule        string
		isSingleUse bool
		rcode       int
		connections int32
	}{
		{"the primary keeps the connection", false, dns.RcodeSuccess, 1},
		{"the primary closes it", true, dns.RcodeSuccess, 2},
		{"a refusal is not repeated", false, dns.RcodeRefused, 1},
	} {
		tcp, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)

		l := &countingListener{Listener: tcp, isSingleUse: tt.isSingleUse}
		p := servePrimary(t, l, func(q *dns.Msg) []*dns.Msg {
			if q.Question[0].Qtype == dns.TypeSOA {
				return []*dns.Msg{answer(t, q, "SOA 6")}
			}

			m := answer(t, q, "SOA 6", ns, "SOA 6")
			m.Rcode = tt.rcode
			return []*dns.Msg{m}
		})

		c := &Client{Primary: p.addr(), Limits: Limits{Stall: testTimeout}, slot: new(slot)}
		t.Cleanup(c.slot.close)
		_, _, err = c.SOA(t.Context(), zoneName)
		require.NoError(t, err)

		_, err = c.AXFR(t.Context(), zoneName)
		wantError := tt.rcode != dns.RcodeSuccess
		assert.Equal(t, wantError, err != nil, "%s: the transfer returned %v, want an error: %v", tt.rule, err, wantError)
		got := l.accepted.Load()
		assert.Equal(t, tt.connections, got, "%s: %d connections, want %d", tt.rule, got, tt.connections)
	}
}

func TestStalePrimaryDoesNotHideFailingTransfers(t *testing.T) {
	ts := newTestSecondary(t, nil)
	ts.waitForSerial(1)
	refusing := startPrimary(t, func(q *dns.Msg) []*dns.Msg {
		if q.Question[0].Qtype == dns.TypeSOA {
			return []*dns.Msg{answer(t, q, "SOA 2")}
		}
		m := answer(t, q)
		m.Rcode = dns.RcodeRefused
		return []*dns.Msg{m}
	})

	both, err := EncodePrimaries([]Primary{ts.primary.addr(), refusing.addr()})
	require.NoError(t, err)
	setPrimaries := record.Op{Kind: record.OpZoneSetting, Name: zoneName, Type: record.ZoneSecondary, Data: [][]byte{both}}
	_, err = ts.Propose(t.Context(), []record.Change{{Ops: []record.Op{setPrimaries}}})
	require.NoError(t, err)

	testenv.Until(ts.t, "the refused transfer is reported", func() bool {
		_, failing := ts.secondary.Failing(1)
		return failing == 1
	})

	// It remains reported if the newer primary no longer shows its serial.
	refusing.mu.Lock()
	refusing.reply = func(q *dns.Msg) []*dns.Msg { return []*dns.Msg{new(dns.Msg).SetRcode(q, dns.RcodeServerFailure)} }
	refusing.mu.Unlock()
	before := ts.secondary.stats.current.Load()
	testenv.Until(ts.t, "further refreshes", func() bool { return ts.secondary.stats.current.Load() >= before+2 })
	_, failing := ts.secondary.Failing(1)
	assert.Equal(t, 1, failing, "the zone counts as up to date")
}

func TestZoneWithExpireZeroLastsUntilItsNextRefresh(t *testing.T) {
	p := startPrimary(t, func(q *dns.Msg) []*dns.Msg {
		return []*dns.Msg{answer(t, q, "z.test. 60 SOA ns.z.test. h.z.test. 1 1 1 0 1")}
	})

	_, expire, err := (&Client{Primary: p.addr()}).SOA(t.Context(), zoneName)

	require.NoError(t, err)
	lifetime := time.Duration(expire) * time.Second
	assert.Greater(t, lifetime, minTimer+pollInterval, "the zone expires after %v, want a time after its next refresh", lifetime)
}
