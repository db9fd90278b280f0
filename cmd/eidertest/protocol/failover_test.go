package protocol_test

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// loopbackAllowed lets the nodes probe the test's web servers on loopback.
var loopbackAllowed = map[string]any{"check_allow": []string{"127.0.0.0/8"}}

// webServer is an HTTP server on loopback that a test can stop and restart.
type webServer struct {
	*testing.T
	addr string // host:port

	mu          sync.Mutex
	server      *http.Server // nil while stopped
	droppedNode string       // ID of a node whose probes get no response
}

// startWebServers starts n web servers on 127.0.0.1, 127.0.0.2 and so on, all on the same port.
func startWebServers(t *testing.T, n int) (list []*webServer, port int) {
	t.Helper()
	testenv.Until(t, "a port is free on all addresses", func() bool {
		ports, err := eidertest.FreePorts(1)
		require.NoError(t, err)
		port = ports[0]
		list = nil
		for i := range n {
			s := &webServer{T: t, addr: fmt.Sprintf("127.0.0.%d:%d", i+1, port)}
			list = append(list, s)
			if s.start() != nil {
				for _, s := range list {
					s.stop()
				}
				return false
			}
		}
		return true
	})
	t.Cleanup(func() {
		for _, s := range list {
			s.stop()
		}
	})
	return list, port
}

func (s *webServer) start() error {
	l, err := net.Listen("tcp", s.addr)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.server = &http.Server{Handler: http.HandlerFunc(s.handle), ReadHeaderTimeout: eidertest.Patience}
	go func(server *http.Server) { _ = server.Serve(l) }(s.server) // until it is closed
	return nil
}

func (s *webServer) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.server != nil {
		s.server.Close()
		s.server = nil
	}
}

func (s *webServer) dropProbesFrom(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.droppedNode = id
}

func (s *webServer) handle(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	drop := s.droppedNode != "" && strings.Contains(r.UserAgent(), "(node "+s.droppedNode+")")
	s.mu.Unlock()
	if drop {
		panic(http.ErrAbortHandler) // aborts the connection
	}
	fmt.Fprintln(w, "ready")
}

// healthCheckStatus is the state of an address in GET /eider/v1/checks.
type healthCheckStatus struct {
	Address, State, By, Error string
	Nodes                     []struct {
		Node  string
		Up    bool
		Looks int
	}
}

func healthChecks(a APIClient) (out []healthCheckStatus) {
	a.Helper()
	status, body, _ := a.Do("GET", "/eider/v1/checks", "")
	if status != 200 || json.Unmarshal([]byte(body), &out) != nil {
		a.Fatalf("GET checks: %d %s", status, body)
	}
	return out
}

// All nodes remove a failed web server from their responses and add it again when it recovers.
// Operators and external monitoring can override the health checks.
func TestFailover(t *testing.T) {
	t.Parallel()
	c, token := failoverCluster(t)
	web, port := startWebServers(t, 2)
	const name, one, two = "pool.zone.test.", "127.0.0.1", "127.0.0.2"
	WantLine(t, c.Nodes[1], fmt.Sprintf("ADD: %s 60 POOL %s %s check=http:%d/ word=ready every=2s", name, one, two, port), "OK")
	waitAnswers := func(want ...string) {
		t.Helper()
		for _, node := range c.Nodes {
			WaitData(t, node, name, dns.TypeA, want...)
		}
	}
	waitAnswers(one, two)

	// A server fails. The history and the API say why its address is gone.
	web[1].stop()
	waitAnswers(one)
	history := RunEider(t, c, "zone", "history", "zone.test")
	assert.Regexp(t, `by="check: 127\.0\.0\.2 down, [23] of [23] nodes" -1`, history)

	CheckShownOutput(t, "failover", history+RunEider(t, c, "check"))

	a := APIClient{T: t, Node: c.Nodes[2], Token: token}
	for _, s := range healthChecks(a) {
		want := map[string]string{one: "up", two: "down"}[s.Address]
		assert.Equal(t, want, s.State, "GET checks: %+v", s)
		assert.Equal(t, s.Address == one, s.Error != "connection refused", "GET checks: %+v", s)
	}
	status, body, _ := a.Do("GET", "/eider/v1/zones/zone.test/pools", "")
	assert.Equal(t, 200, status, "GET pools")
	assert.Contains(t, body, `"answers":["127.0.0.1"]`)

	// It recovers.
	require.NoError(t, web[1].start())
	waitAnswers(one, two)

	// Operators and monitoring override the checks.
	RunEider(t, c, "check", "drain", one, "--for", "1h")
	waitAnswers(two)
	RunEider(t, c, "check", "undrain", one)
	waitAnswers(one, two)

	tests := []struct {
		rule, method, path, body string
		status                   int
		then                     []string
	}{
		{
			rule:   "monitoring marks an address as down",
			method: "PUT",
			path:   two,
			body:   `{"state":"down","for":"1s"}`,
			status: 200,
			then:   []string{one},
		},
		{rule: "an address that is in no pool", method: "PUT", path: "127.0.0.9", body: `{"state":"down"}`, status: 404},
		{rule: "an unknown state", method: "PUT", path: two, body: `{"state":"ill"}`, status: 422},
		{rule: "an invalid duration", method: "PUT", path: two, body: `{"state":"down","for":"soon"}`, status: 422},
		{rule: "an invalid address", method: "DELETE", path: "www", status: 422},
		{rule: "the override is removed", method: "DELETE", path: two, status: 200, then: []string{one, two}},
	}

	for _, tt := range tests {
		status, body, _ := a.Do(tt.method, "/eider/v1/checks/"+tt.path, tt.body)
		assert.Equal(t, tt.status, status, "%s: %s", tt.rule, body)
		if tt.then != nil && tt.method == "DELETE" { // the one-second override may already have expired
			waitAnswers(tt.then...)
		}
	}

	out := RunEider(t, c, "check")
	assert.Contains(t, out, name)
	assert.Contains(t, out, "0:up")
}

// failoverCluster starts three nodes that may probe loopback and returns them with an admin token.
func failoverCluster(t *testing.T) (*eidertest.Cluster, string) {
	t.Helper()
	c := StartCluster(t, 3, loopbackAllowed)
	return c, APIToken(t, c, "monitoring", "admin")
}

// The examples of docs/views.md work. They use documentation addresses, which are never probed
// and count as healthy.
func TestManualFailover(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	replacer := strings.NewReplacer("www.example.org", "shop.zone.test", "example.org", "zone.test")
	printed := map[string]string{}
	for _, marker := range []string{"failover:", "drain:", "weights:"} {
		for line := range strings.Lines(ManualBlock(t, marker)) {
			words := strings.Fields(replacer.Replace(line))
			printed[marker] += RunEider(t, c, words[1:]...)
		}
	}
	CheckShownOutput(t, "drain", printed["drain:"])
	WaitData(t, c.Nodes[0], "shop.zone.test.", dns.TypeA, "192.0.2.10", "192.0.2.11")
}

// Every interface refuses a health check of a target that nodes must never connect to. None of
// these targets is probed.
func TestForbiddenCheckTargetsAreRefused(t *testing.T) {
	t.Parallel()
	c, token := failoverCluster(t)
	_, raft, err := net.SplitHostPort(c.Nodes[2].Raft)
	require.NoError(t, err)

	tests := []struct{ rule, pool string }{
		{rule: "a private address that is not listed", pool: "10.0.0.1 check=http:/"},
		{rule: "a public address with a port other than 80 or 443", pool: "9.9.9.9 check=tcp:22"},
		{rule: "a node's own port", pool: "127.0.0.1 check=tcp:" + raft},
		{rule: "a link-local address", pool: "169.254.1.1 check=http:/"},
		{rule: "a link-local address through NAT64", pool: "64:ff9b::a9fe:101 check=http:/"},
		{rule: "one of several", pool: "192.0.2.1 else 172.16.0.1 check=http:/"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got, err := c.Nodes[0].Line("ADD: bad.zone.test. 60 POOL " + tt.pool)
			assert.NoError(t, err)
			assert.Regexp(t, "^(REFUSED|ERROR): ", got)

			body := fmt.Sprintf(`{"ops":[{"do":"replace","name":"bad.zone.test.","type":"POOL","ttl":60,"records":[%q]}]}`, tt.pool)
			status, response, _ := (APIClient{T: t, Node: c.Nodes[1], Token: token}).Do("POST", "/eider/v1/changes", body)
			assert.Equal(t, 4, status/100, "over HTTP: %d %s", status, response)
			assert.Contains(t, response, "check")

			out, err := c.Run("record", "set", "bad.zone.test", "60", "POOL", tt.pool)
			assert.Error(t, err, "with record set: %s", out)
		})
	}
	assert.Empty(t, healthChecks(APIClient{T: t, Node: c.Nodes[0], Token: token}), "refused records have health checks")
}

// Failed probes of a single node, leader or not, do not change the responses.
func TestOneNodeCannotFailAddress(t *testing.T) {
	t.Parallel()
	c, token := failoverCluster(t)
	web, port := startWebServers(t, 2)
	WantLine(t, c.Nodes[0], fmt.Sprintf("ADD: pool.zone.test. 60 POOL 127.0.0.1 127.0.0.2 check=http:%d/ every=2s", port), "OK")

	a := APIClient{T: t, Node: c.Nodes[0], Token: token}
	for _, node := range c.Nodes {
		for _, s := range web {
			s.dropProbesFrom(node.ID)
		}
		testenv.Until(t, "node "+node.ID+" has failed three probes of both addresses", func() bool {
			down := 0
			for _, s := range healthChecks(a) {
				for _, n := range s.Nodes {
					if n.Node == node.ID && !n.Up && n.Looks >= 3 {
						down++
					}
				}
			}
			return down == 2
		})
	}

	for _, node := range c.Nodes {
		WaitData(t, node, "pool.zone.test.", dns.TypeA, "127.0.0.1", "127.0.0.2")
	}
	assert.NotContains(t, RunEider(t, c, "zone", "history", "zone.test"), "check: ", "the failed probes of one node changed the responses")
}

// If the leader dies while an address is being marked as down, the change is committed exactly
// once.
func TestLeaderDiesDuringFailover(t *testing.T) {
	t.Parallel()
	c, _ := failoverCluster(t)
	const deaths = 3
	web, port := startWebServers(t, 1+deaths) // a different server fails each time, because a flapping one is held down
	up := []string{"127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4"}
	WantLine(t, c.Nodes[0], fmt.Sprintf("ADD: pool.zone.test. 60 POOL %s check=tcp:%d every=2s", strings.Join(up, " "), port), "OK")
	for round := range deaths {
		leader := c.Nodes[LeaderIndex(t, c)]
		web[deaths-round].stop()
		up = up[:deaths-round]
		time.Sleep(time.Duration(round) * 2900 * time.Millisecond) // a different phase of the failover each time
		leader.Signal(syscall.SIGKILL)
		leader.Wait(eidertest.Patience)
		require.NoError(t, leader.Start())
		for _, node := range c.Nodes {
			WaitData(t, node, "pool.zone.test.", dns.TypeA, up...)
		}
	}
	history := RunEider(t, c, "zone", "history", "zone.test")
	for i := range deaths {
		n := strings.Count(history, fmt.Sprintf("check: 127.0.0.%d down", i+2))
		assert.Equal(t, 1, n, "%d changes mark 127.0.0.%d as down, want 1:\n%s", n, i+2, history)
	}
}

// Without a quorum there is no failover. The responses stay the same, and cluster status reports
// when the quorum was lost.
func TestNoFailoverWithoutQuorum(t *testing.T) {
	t.Parallel()
	c, _ := failoverCluster(t)
	web, port := startWebServers(t, 2)
	WantLine(t, c.Nodes[0], fmt.Sprintf("ADD: pool.zone.test. 60 POOL 127.0.0.1 127.0.0.2 check=tcp:%d every=2s", port), "OK")
	testenv.Until(t, "node 0 has probed the addresses for a leader", func() bool {
		out, _ := c.Run("check")
		return strings.Contains(out, "0:up")
	})

	lost := time.Now().Truncate(time.Second)
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	web[1].stop()

	since := regexp.MustCompile(`node 0: health checks cannot update pools since (\S+): `)
	var reported time.Time
	testenv.Until(t, "cluster status reports the time of the quorum loss", func() bool {
		out, _ := c.Run("cluster", "status")
		m := since.FindStringSubmatch(out)
		if m == nil {
			return false
		}
		var err error
		reported, err = time.Parse(time.RFC3339, m[1])
		require.NoError(t, err)
		return true
	})
	assert.WithinRange(t, reported, lost.Add(-2*time.Second), time.Now())
	assert.Len(t, c.Nodes[0].Data("pool.zone.test.", dns.TypeA), 2, "without a quorum")

	// The failover happens when the quorum returns.
	require.NoError(t, c.Nodes[1].Start())
	require.NoError(t, c.Nodes[2].Start())
	for _, node := range c.Nodes {
		WaitData(t, node, "pool.zone.test.", dns.TypeA, "127.0.0.1")
	}
}
