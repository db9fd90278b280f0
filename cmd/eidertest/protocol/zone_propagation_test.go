package protocol_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// fakeSecondary answers SOA queries with a configurable serial or rcode. It never transfers a zone.
type fakeSecondary struct {
	addr           string
	serial         atomic.Uint32
	rcode          atomic.Int32
	tcpOnly        atomic.Bool // refuse UDP queries, as Knot does for a catalog zone
	unsignedErrors atomic.Bool // do not sign error responses
}

// startFakeSecondary starts a fakeSecondary. If key is set, it refuses unsigned messages.
func startFakeSecondary(t *testing.T, key string) *fakeSecondary {
	t.Helper()
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	s := &fakeSecondary{addr: "127.0.0.1:" + strconv.Itoa(ports[0])}
	handler := dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		m := new(dns.Msg).SetReply(q)
		m.Authoritative = true
		signed := q.IsTsig()
		switch {
		case key != "" && (signed == nil || w.TsigStatus() != nil):
			m.Rcode = dns.RcodeRefused
		case q.Opcode == dns.OpcodeNotify:
		case s.tcpOnly.Load() && w.RemoteAddr().Network() == "udp":
			m.Rcode = dns.RcodeRefused
		case s.rcode.Load() != 0:
			m.Rcode = int(s.rcode.Load())

		default:
			m.Answer = []dns.RR{&dns.SOA{
				Hdr:    dns.RR_Header{Name: q.Question[0].Name, Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: 60},
				Ns:     "ns.",
				Mbox:   "h.",
				Serial: s.serial.Load(),
			}}
		}

		if signed != nil && w.TsigStatus() == nil && !(s.unsignedErrors.Load() && m.Rcode != 0) {
			m.SetTsig(signed.Hdr.Name, signed.Algorithm, 300, time.Now().Unix())
		}
		_ = w.WriteMsg(m)
	})
	for _, network := range []string{"udp", "tcp"} {
		resolvertest.Start(t, &dns.Server{
			Addr: s.addr, Net: network, MsgAcceptFunc: func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept },
			TsigSecret: map[string]string{xfrKey + ".": UpdateSecret}, Handler: handler,
		})
	}
	return s
}

func (s *fakeSecondary) target() string { return strings.Replace(s.addr, ":", "@", 1) }

// propagationJSON is the output of `zone propagation --json`.
type propagationJSON struct {
	Serial uint32
	Nodes  []struct {
		Node   string
		Has    bool
		Serial *uint32
	}
	Secondaries []struct {
		Secondary, Cause, Why string
		Has                   bool
		Serial                *uint32
		Since                 time.Time
		Changes               int
	}
}

// Every node reports why a secondary is not current: in `zone propagation`, the list of lagging
// secondaries, the status and the metrics.
func TestZonePropagationReportsLagCauses(t *testing.T) {
	SkipIfSigned(t, "re-signing would change the serial")
	t.Parallel()
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	Run(t, c, "key", "add", xfrKey, "--secret", UpdateSecret)

	free, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	catalog := startFakeSecondary(t, "")
	catalog.tcpOnly.Store(true)
	current := startFakeSecondary(t, "")
	keyed := startFakeSecondary(t, xfrKey)
	refusing := startFakeSecondary(t, "")
	old := startFakeSecondary(t, "")
	ahead := startFakeSecondary(t, "")
	expired := startFakeSecondary(t, "")
	unreachable := fmt.Sprintf("127.0.0.1@%d", free[0])
	Run(t, c, "zone", "set", "zone.test", "notify=only:"+strings.Join([]string{
		current.target(), catalog.target(), keyed.target() + "%" + xfrKey, refusing.target(), old.target(),
		ahead.target(), expired.target(), unreachable,
	}, ","))

	first := ZoneSerial(t, c.Nodes[0], "zone.test.")
	for i := range 3 {
		Run(t, c, "record", "add", fmt.Sprintf("w%d.zone.test", i), "A", "192.0.2.9")
	}
	now := ZoneSerial(t, c.Nodes[0], "zone.test.")
	current.serial.Store(now)
	catalog.serial.Store(now)
	keyed.serial.Store(now)
	refusing.rcode.Store(dns.RcodeRefused)
	old.serial.Store(first)
	ahead.serial.Store(now + 5)
	expired.rcode.Store(dns.RcodeServerFailure)

	want := map[string]string{
		current.target():              "",
		catalog.target():              "",
		keyed.target() + "%" + xfrKey: "",
		refusing.target():             "refused",
		old.target():                  "old",
		ahead.target():                "ahead",
		expired.target():              "expired",
		unreachable:                   "silent",
	}

	for _, node := range c.Nodes {
		var where propagationJSON
		require.NoError(t, json.Unmarshal([]byte(RunEider(t, c, "zone", "propagation", "--json", "zone.test", SocketOption(node))), &where))
		require.Len(t, where.Secondaries, len(want), "node %s", node.ID)
		require.Len(t, where.Nodes, 3, "node %s", node.ID)
		require.Equal(t, now, where.Serial, "node %s", node.ID)

		for _, n := range where.Nodes {
			report := fmt.Sprintf("node %s reports %+v", node.ID, n)
			assert.True(t, n.Has, report)
			require.NotNil(t, n.Serial, report)
			assert.Equal(t, now, *n.Serial, report)
		}

		for _, s := range where.Secondaries {
			report := fmt.Sprintf("node %s reports %+v", node.ID, s)
			assert.Contains(t, want, s.Secondary, report)
			assert.Equal(t, want[s.Secondary], s.Cause, report)
			assert.Equal(t, s.Cause == "", s.Has, report)
			assert.Equal(t, s.Why == "", s.Has, report)
			if s.Cause == "old" {
				assert.Equal(t, 3, s.Changes, report)
				assert.False(t, s.Since.IsZero(), report)
				assert.Equal(t, first, *s.Serial, report)
			}
		}
	}

	testenv.Until(t, "exactly the lagging secondaries are listed", func() bool {
		out, err := c.Run("zone", "propagation", "--json", SocketOption(FollowerOf(t, c)))
		got := map[string]string{}
		for dec := json.NewDecoder(strings.NewReader(out)); err == nil && dec.More(); {
			var row struct{ Zone, Secondary, Cause string }
			if err = dec.Decode(&row); err == nil && row.Zone == "zone.test." {
				got[row.Secondary] = row.Cause
			}
		}

		for secondary, cause := range want {
			if got[secondary] != cause {
				return false
			}
		}
		return err == nil && len(got) == 5
	})

	testenv.Until(t, "the status names the lagging secondaries", func() bool {
		out, err := c.Run("cluster", "status", SocketOption(FollowerOf(t, c)))
		return err == nil && strings.Contains(out, "secondary "+unreachable+" is behind on 1 zone since ") &&
			strings.Contains(out, "zone.test.: no response") &&
			strings.Count(out, " is behind on ") == 5
	})

	leader := c.Nodes[LeaderIndex(t, c)]
	for _, cause := range []string{"refused", "old", "ahead", "expired", "silent"} {
		assert.Equal(t, 1, MetricValue(t, leader, `eider_notify_behind{cause="`+cause+`"}`), cause)
	}

	a := APIClient{T: t, Node: FollowerOf(t, c), Token: APIToken(t, c, "watcher", "read")}
	status, body, _ := a.Do("GET", "/eider/v1/zones/zone.test./where", "")
	assert.Equal(t, http.StatusOK, status, body)
	assert.Equal(t, 5, strings.Count(body, `"has":false`), body)

	status, body, _ = a.Do("GET", "/eider/v1/behind?limit=2", "")
	var advice struct {
		Behind []struct{ Secondary string }
		Next   string
	}
	require.NoError(t, json.Unmarshal([]byte(body), &advice))
	assert.Equal(t, http.StatusOK, status, body)
	assert.Len(t, advice.Behind, 2, body)
	assert.NotEmpty(t, advice.Next, body)

	// A --wait timeout reports that the change succeeded, and lists the lagging secondaries.
	out, err := c.Run("record", "add", "waits.zone.test", "A", "192.0.2.9", "--wait", "1s", SocketOption(leader))
	assert.Error(t, err, out)
	assert.Contains(t, out, "OK index=")
	assert.Contains(t, out, "the change succeeded, but some secondaries are still behind after 1s: ")
	assert.Contains(t, out, "zone.test. at "+unreachable+" (no response)")

	a.Token = APIToken(t, c, "writer", "admin")
	change := `{"ops":[{"do":"replace","name":"api.zone.test.","type":"A","ttl":60,"records":["192.0.2.%d"]}]}`
	status, body, header := a.Do("POST", "/eider/v1/changes?wait=secondaries&within=1s", fmt.Sprintf(change, 1))
	assert.Equal(t, http.StatusOK, status, body)
	assert.Contains(t, body, `"secondaries":{"arrived":false,"lacking":[{"zone":"zone.test."`)
	assert.Equal(t, "false", header.Get("Eider-Arrived"))
	for _, invalid := range []string{"wait=some", "wait=secondaries&within=1", "wait=secondaries&within=11m"} {
		status, body, _ := a.Do("POST", "/eider/v1/changes?"+invalid, fmt.Sprintf(change, 2))
		assert.Equal(t, http.StatusUnprocessableEntity, status, "%s: %s", invalid, body)
	}

	// All secondaries catch up.
	now = ZoneSerial(t, leader, "zone.test.")
	for _, s := range []*fakeSecondary{refusing, old, ahead, expired} {
		s.rcode.Store(0)
		s.serial.Store(now + 1)
	}

	current.serial.Store(now + 1)
	keyed.serial.Store(now + 1)
	Run(t, c, "zone", "set", "zone.test", "notify=only:"+strings.Join([]string{
		current.target(), keyed.target() + "%" + xfrKey, refusing.target(), old.target(), ahead.target(), expired.target(),
	}, ","))
	Run(t, c, "record", "add", "last.zone.test", "A", "192.0.2.9", "--wait", "2m")
	status, body, _ = a.Do("GET", "/eider/v1/zones/zone.test./arrived?within=0s", "")
	assert.Equal(t, http.StatusOK, status)
	assert.JSONEq(t, `{"arrived":true}`, body)

	testenv.Until(t, "no secondary is behind", func() bool {
		out, err := c.Run("zone", "propagation", SocketOption(leader))
		return err == nil && strings.Contains(out, "no secondary is known to be behind")
	})
}

// The fixes in docs/secondaries.md bring a secondary up to date. The test uses NSD, and a fake
// secondary for symptoms that NSD does not produce.
func TestManualSecondaryIsBehind(t *testing.T) {
	SkipIfSigned(t, "NSD has no keys to follow")
	RequireServers(t, otherservers.NSD)
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	node := c.Nodes[0]
	Run(t, c, "key", "init-secret")
	Run(t, c, "key", "add", xfrKey, "--secret", UpdateSecret)
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)

	waitWhere := func(want string) {
		t.Helper()
		out := ""
		err := eidertest.Until("`zone propagation` prints "+want, func() bool {
			out, err = c.Run("zone", "propagation", "zone.test", SocketOption(node))
			return err == nil && strings.Contains(strings.Join(strings.Fields(out), " "), want)
		})
		require.NoError(t, err, "the last output was:\n%s", out)
	}

	advice := func(symptom string) string {
		t.Helper()
		return strings.NewReplacer("example.com", "zone.test").Replace(ManualRow(t, "secondaries", symptom))
	}
	follow := func(symptom string) {
		t.Helper()
		for _, command := range CommandsIn(advice(symptom)) {
			RunShell(t, c, command+" -c "+c.Config)
		}
	}

	nsd := fmt.Sprintf("127.0.0.1@%d", ports[0])
	Run(t, c, "zone", "set", "zone.test", "notify=only:"+nsd+"%"+xfrKey)
	waitWhere("no response")
	_, port := HostPort(t, node)
	startSecondary(t, "nsd", strconv.Itoa(ports[0]), UpdateSecret, []string{port, port, port})
	waitWhere("SERVFAIL")
	follow("`SERVFAIL`")
	waitWhere(nsd + "%" + xfrKey + " " + strconv.Itoa(int(ZoneSerial(t, node, "zone.test."))) + " up to date")
	Run(t, c, "acl", "remove", "1", "--force=secondary")
	Run(t, c, "record", "add", "late.zone.test", "A", "192.0.2.9")
	waitWhere("outdated serial ")
	follow("`SERVFAIL`") // adds the access rule again
	waitWhere(nsd + "%" + xfrKey + " " + strconv.Itoa(int(ZoneSerial(t, node, "zone.test."))) + " up to date")

	keyed := startFakeSecondary(t, xfrKey)
	keyed.serial.Store(ZoneSerial(t, node, "zone.test."))
	Run(t, c, "zone", "set", "zone.test", "notify=only:"+keyed.target())
	waitWhere("SOA query refused with REFUSED")
	assert.Contains(t, advice("`SOA query refused with REFUSED`"), "notify=ADDR%KEY", "the manual does not explain the key syntax")

	Run(t, c, "zone", "set", "zone.test", "notify=only:"+keyed.target()+"%other")
	waitWhere("the TSIG key does not exist")
	Run(t, c, "zone", "set", "zone.test", "notify=only:"+keyed.target()+"%"+xfrKey)
	waitWhere(keyed.target() + "%" + xfrKey + " " + strconv.Itoa(int(keyed.serial.Load())) + " up to date")

	keyed.serial.Store(2026122299)
	waitWhere("which is later than the current one")
	follow("`the secondary has serial N, which is later`")
	waitWhere("2026122299 behind")
}

// The arrived endpoint queries the secondaries again instead of relying on an old result.
func TestArrivedUsesFreshSerials(t *testing.T) {
	SkipIfSigned(t, "re-signing would change the serial")
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	Run(t, c, "key", "add", xfrKey, "--secret", UpdateSecret)
	s := startFakeSecondary(t, "")
	knot := startFakeSecondary(t, xfrKey)
	knot.tcpOnly.Store(true)
	knot.unsignedErrors.Store(true)
	s.rcode.Store(dns.RcodeRefused)

	out, err := c.Run("zone", "set", "-c", c.Config, "zone.test", "notify=only:"+s.target()+","+knot.target()+"%"+xfrKey, "--wait", "1s")
	require.Error(t, err, "a new secondary that lacks the zone")
	assert.Contains(t, out, "are still behind after 1s: zone.test. at "+s.target())

	serial := ZoneSerial(t, c.Nodes[0], "zone.test.")
	s.rcode.Store(0)
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "watcher", "admin")}
	knot.serial.Store(serial)

	tests := []struct {
		name   string
		serial uint32
		want   string
	}{
		{name: "both are current, one only over TCP", serial: serial, want: `"arrived":true`},
		{name: "one is ahead, as after a zone was re-created", serial: serial + 100, want: `"arrived":false`},
		{name: "both are current again", serial: serial, want: `"arrived":true`},
	}

	for _, tt := range tests {
		s.serial.Store(tt.serial)
		testenv.Until(t, tt.name, func() bool { // results are cached for a few seconds
			status, body, _ := a.Do("GET", "/eider/v1/zones/zone.test./arrived?within=1s", "")
			return status == http.StatusOK && strings.Contains(body, tt.want)
		})
	}

	status, body, _ := a.Do("POST", "/eider/v1/changes?wait=secondaries", `{"ops":[{"do":"delete-zone","name":"zone.test."}]}`)
	assert.Equal(t, http.StatusOK, status, "a deleted zone")
	assert.Contains(t, body, `"arrived":false,"error":"the zone was deleted`)
}
