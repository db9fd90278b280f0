package zones_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// syncProxy passes the requests of `zone sync` to an admin socket. It runs a command before a
// proposal, when the plan has been verified.
type syncProxy struct {
	mu     sync.Mutex
	before func() // nil: nothing
}

func (p *syncProxy) start(t *testing.T, socket string) (addr string) {
	node := client.New(socket)
	proxy := &httputil.ReverseProxy{Transport: node, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: client.Host})
		p.mu.Lock()
		defer p.mu.Unlock()
		if r.In.URL.Path == "/v1/propose" && p.before != nil {
			p.before()
		}
	}}
	server := httptest.NewServer(proxy)
	t.Cleanup(func() { server.Close(); node.Close() })
	return server.Listener.Addr().String()
}

func (p *syncProxy) beforeProposals(fn func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.before = fn
}

// The state machine detects changes that happen after `zone sync` has verified its plan.
func TestZoneSyncDetectsLateChanges(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	var proxy syncProxy
	addr := proxy.start(t, c.Nodes[0].Socket)
	file := filepath.Join(t.TempDir(), "sync.test.zone")

	syncFile := func(records string) (string, error) {
		require.NoError(t, os.WriteFile(file, []byte("$TTL 300\n@ SOA ns.zone.test. h 1 2h 15m 2w 5m\n@ NS ns.zone.test.\n"+records+"\n"),
			0o644))
		return c.Run("zone", "sync", "--owner", "git", "--yes", "--socket", addr, file)
	}

	direct := func(command string) {
		out, err := c.Run(append(strings.Fields(command), "-n", "0")...)
		assert.NoError(t, err, "%s failed:\n%s", command, out)
	}

	once := func(command string) func() { return sync.OnceFunc(func() { direct(command) }) }
	challenges := 0
	always := func() {
		challenges++
		direct(fmt.Sprintf("record add --owner acme _acme.sync.test TXT c%d", challenges))
	}

	const large = "www 120 A 192.0.2.1\n$GENERATE 1-5000 host$ TXT text$"
	tests := []struct {
		name, records string
		late          func()
		want          string
		fails         bool
	}{
		{name: "creation", records: "www A 192.0.2.1", want: "OK index="},
		{
			name:    "another TTL",
			records: "www 600 A 192.0.2.1",
			late:    once("record ttl --owner git www.sync.test A 60"),
			want:    "found 192.0.2.1 of the owner \"git\" (TTL 60)",
			fails:   true,
		},
		{
			name:    "another record of the owner",
			records: "www 60 A 192.0.2.2",
			late:    once("record add --owner git www.sync.test 60 A 192.0.2.3"),
			want:    "www.sync.test. A: expected 192.0.2.1 (TTL 60)",
			fails:   true,
		},
		{name: "constant changes of other names", records: "www 120 A 192.0.2.1", late: always, want: "OK index="},
		{
			name:    "a record of another owner in the RRset",
			records: "www 120 A 192.0.2.4",
			late:    once("record add --owner k8s www.sync.test 120 A 192.0.2.5"),
			want:    "OK index=",
		},
		{name: "a change during a load", records: large, late: once("record add --owner dhcp pc.sync.test A 192.0.2.6"), want: "OK index="},
		{name: "nothing remains", records: large, want: "No changes"},
	}

	for _, tt := range tests {
		proxy.beforeProposals(tt.late)
		out, err := syncFile(tt.records)
		require.Equal(t, tt.fails, err != nil, "%s: %v\n%s", tt.name, err, Tail(out, 2000))
		require.Contains(t, out, tt.want, tt.name)
	}

	dump := Run(t, c, "zone", "dump", "sync.test", "-n", "0")
	for _, want := range []string{"192.0.2.1", "192.0.2.5", "192.0.2.6", `"c1"`, `"text5000"`} {
		assert.Contains(t, dump, want)
	}
}

func TestSyncStateEndsWithTheCaller(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	api := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "ci", "read")}
	status, body, _ := api.DoWithRetry("GET", "/eider/v1/sync-state?zone=zone.test.&zone=missing.test.", "")
	want := `{"zone":{"name":"missing.test.","exists":false,"keeps_generated":true}}` + "\n" + `{"end":true,"caller":"token:ci"}` + "\n"
	assert.Equal(t, http.StatusOK, status, body)
	assert.Regexp(t, regexp.QuoteMeta(want)+"$", body)
}

// A node without a quorum cannot know whether the files match the cluster.
func TestZoneSyncRequiresQuorum(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	for _, n := range c.Nodes[1:] {
		n.Kill()
	}
	testenv.Until(t, "the command fails for lack of a leader", func() bool {
		out, err := c.Run("zone", "sync", "--check", "--retry-for", "0s", "-n", "0", "zone.test="+ZoneFile(c))
		return err != nil && strings.Contains(out, "no leader confirms")
	})
}

// The plan ignores generated PTR records, but a CNAME of the file replaces one.
func TestZoneSyncWithGeneratedPTRs(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	const name = "80.2.0.192.in-addr.arpa."
	file := filepath.Join(t.TempDir(), "2.0.192.in-addr.arpa.zone")
	syncFile := func(records, flag string) string {
		require.NoError(t, os.WriteFile(file, []byte("$TTL 300\n@ SOA ns.zone.test. h 1 2h 15m 2w 5m\n@ NS ns.zone.test.\n"+records+"\n"),
			0o644))
		return Run(t, c, "zone", "sync", flag, file, "-n", "0")
	}
	syncFile("", "--yes")
	Run(t, c, "zone", "set", "2.0.192.in-addr.arpa", "reverse=auto", "-n", "0")
	WaitData(t, c.Nodes[0], name, dns.TypePTR, "www.zone.test.")
	syncFile("", "--check")
	syncFile("80 CNAME 80.customer.example.", "--yes")
	WaitData(t, c.Nodes[0], name, dns.TypeCNAME, "80.customer.example.")
}

func TestZoneSyncOfSignedZones(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on")
	unsigned := StartCluster(t, 1, nil)
	dir := t.TempDir()
	plan := filepath.Join(dir, "plan.json")
	dump := filepath.Join(dir, "example.org.zone")
	original, err := os.ReadFile(ExampleZoneFile(t))
	require.NoError(t, err)

	for _, records := range []string{"", "new.example.org. A 192.0.2.1", "$GENERATE 1-5000 host$.example.org. A 192.0.2.1"} {
		// The plan ignores records of the signer, and new signatures do not make a plan stale.
		file := "example.org=" + WriteFile(t, filepath.Join(dir, "edited"), string(original)+"\n"+records+"\n")
		out := Run(t, c, "zone", "sync", "--owner", "git", "--out", plan, file)
		require.NotContains(t, out, "RRSIG", "the plan includes records of the signer")
		require.NotContains(t, out, "DNSKEY")

		Run(t, c, "record", "add", "--owner", "acme", "_acme.example.org", "TXT", fmt.Sprint(len(records)))
		Run(t, c, "zone", "sync", "--plan", plan, "--yes")
		Run(t, c, "zone", "sync", "--owner", "git", "--check", file)
		Run(t, c, "dnssec", "check", "example.org")
		if strings.HasPrefix(records, "$") {
			break
		}

		// Another cluster gets the signatures of the file, with the serial that they cover.
		Run(t, c, "zone", "dump", "-o", dump, "example.org")
		Run(t, unsigned, "zone", "sync", "--out", plan, dump)
		Run(t, unsigned, "zone", "sync", "--plan", plan, "--yes")
		Run(t, unsigned, "zone", "sync", "--check", dump)
		Run(t, unsigned, "dnssec", "check", "example.org")
	}
}
