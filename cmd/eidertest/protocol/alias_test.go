package protocol_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// externalServer is a fake resolver for one external name, lb.provider.test.
type externalServer struct {
	mu    sync.Mutex
	addrs []string // if empty, the response is NXDOMAIN
}

func (s *externalServer) setAddresses(addrs ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addrs = addrs
}

func (s *externalServer) answer(q dns.Question, m *dns.Msg) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if q.Name != "lb.provider.test." || len(s.addrs) == 0 {
		m.Rcode = dns.RcodeNameError
		return
	}
	for _, a := range s.addrs {
		if (q.Qtype == dns.TypeAAAA) == strings.Contains(a, ":") {
			m.Answer = append(m.Answer, resolvertest.RR(q.Name+" 60 "+dns.TypeToString[q.Qtype]+" "+a))
		}
	}
}

// An ALIAS at the apex, as written by external-dns, returns the addresses of an external name on
// every node. It survives a leader change, and loses its addresses if the target disappears.
func TestAlias(t *testing.T) {
	t.Parallel()
	s := new(externalServer)
	s.setAddresses("192.0.2.1", "2001:db8::1")
	c := StartCluster(t, 3, map[string]any{"resolvers": []string{resolvertest.Serve(t, s.answer).String()}})
	waitAnswers := func(name string, want ...string) {
		t.Helper()
		for _, node := range c.Nodes {
			WaitData(t, node, name, dns.TypeA, want...)
		}
	}
	a := APIClient{T: t, Node: c.Nodes[1], Token: APIToken(t, c, "external-dns", "admin")}
	body := `{"rrsets":[{"name":"zone.test.","type":"ALIAS","ttl":60,"changetype":"REPLACE","records":[{"content":"lb.provider.test."}]}]}`
	status, response, _ := a.Do("PATCH", "/api/v1/servers/localhost/zones/zone.test.", body)
	require.Equal(t, 204, status, "PATCH: %d %s", status, response)
	waitAnswers("zone.test.", "192.0.2.1")
	WaitData(t, c.Nodes[0], "zone.test.", dns.TypeAAAA, "2001:db8::1")

	s.setAddresses("192.0.2.2")
	leader := c.Nodes[LeaderIndex(t, c)]
	leader.Signal(syscall.SIGKILL)
	leader.Wait(eidertest.Patience)
	require.NoError(t, leader.Start())
	waitAnswers("zone.test.", "192.0.2.2")

	s.setAddresses()
	leader = c.Nodes[LeaderIndex(t, c)]
	leader.Signal(syscall.SIGTERM)
	leader.Wait(eidertest.Patience)
	require.NoError(t, leader.Start())
	testenv.Until(t, "cluster status reports the missing target", func() bool {
		out, _ := c.Run("cluster", "status")
		return strings.Contains(out, "lb.provider.test")
	})

	// A target in a zone of this cluster is followed immediately.
	WantLine(t, c.Nodes[0], "ADD: www.zone.test. 60 ALIAS target.zone.test.", "OK")
	WantLine(t, c.Nodes[0], "ADD: target.zone.test. 60 A 192.0.2.3", "OK")
	waitAnswers("www.zone.test.", "192.0.2.3")
	WantLine(t, c.Nodes[0], "REMOVE: target.zone.test.", "OK")
	waitAnswers("www.zone.test.")

	// The resolvers have to deny the other target twice.
	waitAnswers("zone.test.")
}

// The ALIAS example of the manual works, here with a target in the same zone.
func TestManualAlias(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunEider(t, c, "record", "add", "lb.zone.test", "60", "A", "192.0.2.4")
	for line := range strings.Lines(ManualBlock(t, "alias:")) {
		words := strings.Fields(strings.NewReplacer("example.org", "zone.test", "provider.example", "zone.test").Replace(line))
		CheckShownOutput(t, "alias", RunEider(t, c, words[1:]...))
	}
	WaitData(t, c.Nodes[0], "zone.test.", dns.TypeA, "192.0.2.4")
}

// The ALIAS and LUA records of PowerDNS are imported and served.
func TestTakeOverAliasAndLUA(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	CreatePDNSDatabase(SqliteZone{Apex: "old.test", Kind: "NATIVE", Records: []string{
		"'', 'ALIAS', 'lb.APEX'", "'lb.', 'A', '192.0.2.9'", `'www.', 'LUA', 'A "ifportup(443, {''192.0.2.10'', ''192.0.2.11''})"'`,
	}})(t, dir)
	// TSIG keys need a secret_file.
	out, err := RunProgram(t, nil, "DELETE FROM tsigkeys;", RequireProgram(t, "sqlite3", "Debian: sqlite3"), dir+"/db")
	require.NoError(t, err, "sqlite3 failed: %v: %s", err, out)
	config := filepath.Join(dir, "pdns.conf")
	require.NoError(t,
		os.WriteFile(config, []byte("launch=gsqlite3\ngsqlite3-database="+dir+"/db\nenable-lua-records=yes\nexpand-alias=yes\n"), 0o600))
	c := StartCluster(t, 1, nil)
	RunEider(t, c, "import", config, "--yes", "--no-compare")
	WaitData(t, c.Nodes[0], "old.test.", dns.TypeA, "192.0.2.9")
	WaitData(t, c.Nodes[0], "www.old.test.", dns.TypeA, "192.0.2.10", "192.0.2.11")
}
