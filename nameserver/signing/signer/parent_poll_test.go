package signer_test

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestPollWithoutNewsKeepsTheSerial(t *testing.T) {
	t.Parallel()
	parent := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) {
		m.Authoritative = true
		m.Ns = []dns.RR{resolvertest.RR("test. 60 SOA ns.test. h.test. 1 60 60 60 60")}
	})

	n := open(t, true, 300)
	state := func() (serial uint32, isPolled bool) {
		view := n.store.View()
		defer view.Close()
		zone, _ := view.FindZone(apex)
		return zone.Serial, bytes.Contains(view.ZoneSetting(apex, record.ZoneSigning), []byte(`"queried"`))
	}

	n.do(n.policyOp("on"))
	signed, _ := state()

	n.do(setParent(strings.Replace(parent.String(), ":", "@", 1)))
	testenv.Until(n.t, "a poll", func() bool { _, isPolled := state(); return isPolled })

	serial, _ := state()
	assert.Equal(t, signed, serial)
}

// serveFailures starts a server that responds with SERVFAIL. It returns its address in the format of the
// settings, and the number of queries that it has received.
func serveFailures(t *testing.T) (address string, queries *atomic.Int64) {
	queries = new(atomic.Int64)
	server := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) {
		queries.Add(1)
		m.Rcode = dns.RcodeServerFailure
	})
	return strings.Replace(server.String(), ":", "@", 1), queries
}

// idlePolicy delays the request for a DS, so that the zone expects no change in its parent zone.
const idlePolicy = "on,propagation=30d"

func setParent(address string) record.Op {
	return record.SetZoneSettingOp(apex, record.ZoneParent, []byte(address))
}

func TestNewServersArePolledAtOnce(t *testing.T) {
	t.Parallel()
	tests := map[string]func(n *node, address string){
		"parent":       func(n *node, address string) { n.do(setParent(address)) },
		"multi-signer": func(n *node, address string) { n.do(n.policyOp(idlePolicy + ",multi-signer=" + address)) },
	}

	for name, setServer := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wrong, _ := serveFailures(t)
			corrected, queries := serveFailures(t)

			synctest.Test(t, func(t *testing.T) {
				n := open(t, true, 60)
				n.do(n.policyOp(idlePolicy))
				setServer(n, wrong)
				time.Sleep(reactionTime)

				setServer(n, corrected)
				time.Sleep(reactionTime)
				assert.NotZero(t, queries.Load())
			})
		})
	}
}

func TestFailedDailyPollIsRepeatedAfterAnHour(t *testing.T) {
	t.Parallel()
	address, queries := serveFailures(t)

	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 60)
		n.do(n.policyOp(idlePolicy))
		n.do(setParent(address))
		time.Sleep(reactionTime)
		before := queries.Load()
		require.NotZero(t, before, "the first poll")

		time.Sleep(time.Hour)

		assert.Equal(t, before+1, queries.Load())
	})
}
