package config

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const minimalFile = `{
  "nodes": {
    "0" : {
      "raft_loc": "127.0.0.1:4321",
      "query_loc" : "127.0.0.1:10053"
    },
    "1" : {
      "raft_loc": "127.0.0.1:4322",
      "query_loc" : "127.0.0.1:10063"
    },
    "2" : {
      "raft_loc": "127.0.0.1:4323",
      "query_loc" : "127.0.0.1:10073"
    }
  }
}
`

func TestMinimalFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "dns-config.json")
	require.NoError(t, os.WriteFile(path, []byte(minimalFile), 0o600))

	c, err := Load(path)
	require.NoError(t, err)
	n, err := c.Node("1")
	require.NoError(t, err)

	want := Node{
		ID: "1", RaftLoc: "127.0.0.1:4322", QueryLoc: []string{"127.0.0.1:10063"},
		AdminLoc: "eider-data/1/admin.sock", DataDir: "eider-data/1", Voter: true,
	}
	assert.Equal(t, want, n)
	assert.Equal(t, "eider", c.Cluster)
	assert.Equal(t, defaultTimeouts(), c.Timeouts)
	assert.Equal(t, defaultLimits(), c.Limits)
	assert.Empty(t, c.Warnings())

	_, err = c.Node("7")
	assert.ErrorContains(t, err, `configured nodes: "0", "1", "2"`, "unknown ID")
}

// withNode returns a file with a valid first node and a second node with the given keys.
func withNode(keys string) string {
	return `{"nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}, "1": {` + keys + `}}}`
}

func withGlobal(keys string) string {
	return `{"nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}, ` + keys + `}`
}

const validKeys = `"raft_loc": "127.0.0.1:4322", "query_loc": "127.0.0.1:10063"`

func TestProblems(t *testing.T) {
	for _, tt := range []struct {
		rule, file string
		want       []string // substrings of the error
	}{
		{
			"no node serves DNS", `{"nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": []}}}`,
			[]string{`nodes: every node has "query_loc": []`},
		},
		{
			"no port", withNode(`"raft_loc": "127.0.0.1", "query_loc": "127.0.0.1:10063"`),
			[]string{`nodes.1.raft_loc: "127.0.0.1" is not host:port; for example "127.0.0.1:4321"`},
		},
		{
			"non-numeric port", withNode(`"raft_loc": "127.0.0.1:x", "query_loc": "127.0.0.1:10063"`),
			[]string{`nodes.1.raft_loc: "127.0.0.1:x" has the invalid port "x"`},
		},
		{"a port out of range", withNode(`"raft_loc": "127.0.0.1:70000", "query_loc": "127.0.0.1:10063"`), []string{`from 1 to 65535`}},
		{
			"mistyped address", withNode(`"raft_loc": "127.0.0.1.5:4322", "query_loc": "127.0.0.1:10063"`),
			[]string{`nodes.1.raft_loc: "127.0.0.1.5:4322" has an invalid IP address`},
		},
		{
			"raft_loc without a host", withNode(`"raft_loc": ":4322", "query_loc": "127.0.0.1:10063"`),
			[]string{`nodes.1.raft_loc: ":4322" has no host`},
		},
		{"a missing key", withNode(`"raft_loc": "127.0.0.1:4322"`), []string{`nodes.1.query_loc: missing; for example "127.0.0.1:10053"`}},
		{
			"an unknown key of a node", withNode(validKeys + `, "raft_lock": 1`),
			[]string{`nodes.1.raft_lock: unknown key with the value 1; valid keys: raft_loc, raft_listen, query_loc`},
		},
		{
			"an unknown top-level key", withGlobal(`"clutser": "x"`),
			[]string{`clutser: unknown key with the value "x"; valid keys: cluster, nodes`},
		},
		{"an unknown key of timeouts", withGlobal(`"timeouts": {"hartbeat": "1s"}`), []string{`timeouts.hartbeat: unknown key`}},
		{"a key twice", withNode(validKeys + `, "voter": true, "voter": false`), []string{`nodes.1.voter: duplicate key`}},
		{"a node twice", `{"nodes": {"0": {` + validKeys + `}, "0": {` + validKeys + `}}}`, []string{`nodes.0: duplicate key`}},
		{
			"the obsolete form", `{"nodes": {"1": "127.0.0.1:4321"}}`,
			[]string{`nodes.1: "127.0.0.1:4321" is the obsolete form`, `write "1": {"raft_loc": "127.0.0.1:4321", "query_loc"`},
		},
		{"no nodes", `{}`, []string{`nodes: missing; for example {"nodes"`}},
		{"an empty list of nodes", `{"nodes": {}}`, []string{`nodes: 0 nodes`}},
		{"a list for nodes", `{"nodes": []}`, []string{`nodes: a list is not an object`}},
		{"an id with a space", `{"nodes": {"a b": {` + validKeys + `}}}`, []string{`invalid node ID "a b"`}},
		{"one raft_loc for two nodes", withNode(`"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10063"`), []string{
			`nodes.1.raft_loc: "127.0.0.1:4321" is already used by nodes.0.raft_loc ("127.0.0.1:4321")`,
			`for example "127.0.0.1:4322"`,
		}},
		{
			"a query_loc at a raft_loc", withNode(`"raft_loc": "127.0.0.1:4322", "query_loc": "127.0.0.1:4321"`),
			[]string{`nodes.1.query_loc: "127.0.0.1:4321" is already used by nodes.0.raft_loc`},
		},
		{
			"one host name twice, in another case", withNode(`"raft_loc": "ns1.example:1", "query_loc": "NS1.example.:1"`),
			[]string{`is already used by nodes.1.raft_loc`},
		},
		{
			"a wildcard over a specific address of the same node", withNode(`"raft_loc": "192.0.2.1:53", "query_loc": ":53"`),
			[]string{`nodes.1.query_loc: ":53" is already used by nodes.1.raft_loc`},
		},
		{
			"a wildcard over loopback of another node", withNode(`"raft_loc": "127.0.0.1:4322", "query_loc": "[::]:10053"`),
			[]string{`nodes.1.query_loc: "[::]:10053" is already used by nodes.0.query_loc`},
		},
		{"http_loc at query_loc", withNode(validKeys + `, "http_loc": "127.0.0.1:10063"`), []string{`nodes.1.http_loc`}},
		{
			"one data_dir for two nodes", withNode(validKeys + `, "data_dir": "eider-data/0"`),
			[]string{`nodes.1.data_dir: "eider-data/0" is already used by nodes.0.data_dir`},
		},
		{
			"a raft_dir that is the data_dir of another node", withNode(validKeys + `, "raft_dir": "eider-data/0/"`),
			[]string{`nodes.1.raft_dir: "eider-data/0" is already used by nodes.0.data_dir`},
		},
		{
			"unknown log_store", withNode(validKeys + `, "log_store": "boltdb"`),
			[]string{`nodes.1.log_store: "boltdb" is not one of "bolt", "wal"`},
		},
		{"global log_store of the wrong type", withGlobal(`"log_store": true`), []string{`log_store: true is not one of "bolt", "wal"`}},
		{
			"a socket path too long", withNode(validKeys + `, "admin_loc": "/` + strings.Repeat("x", 120) + `"`),
			[]string{`has 121 bytes, but the limit for a Unix socket is 103`},
		},
		{
			"a default socket path too long", withNode(validKeys + `, "data_dir": "/` + strings.Repeat("x", 100) + `"`),
			[]string{`nodes.1.admin_loc`, `use a shorter path`},
		},
		{
			"a duration without unit", withGlobal(`"timeouts": {"propose": "2"}`),
			[]string{`timeouts.propose: "2" is not a positive duration; for example "2s"`},
		},
		{
			"a duration that is a number", withGlobal(`"timeouts": {"propose": 2}`),
			[]string{`timeouts.propose: 2 is not a positive duration`},
		},
		{
			"a lease longer than a heartbeat", withGlobal(`"timeouts": {"leader_lease": "2s"}`),
			[]string{`timeouts.leader_lease: "2s" is longer than timeouts.heartbeat`},
		},
		{
			"a limit out of range", withGlobal(`"limits": {"udp_size": 100}`),
			[]string{`limits.udp_size: 100 is not an integer from 512 to 65535; for example 1232`},
		},
		{
			"positive worker_nice", withGlobal(`"limits": {"worker_nice": 5}`),
			[]string{`limits.worker_nice: 5 is not an integer from -20 to 0; for example -10`},
		},
		{"a limit with a fraction", withGlobal(`"limits": {"workers": 1.5}`), []string{`limits.workers: 1.5 is not an integer`}},
		{
			"invalid prefix", withGlobal(`"query_acl": {"allow": ["192.0.2.0/33"]}`),
			[]string{`query_acl.allow[0]: invalid prefix "192.0.2.0/33"; for example "192.0.2.0/24"`},
		},
		{
			"a prefix with host bits", withGlobal(`"query_acl": {"deny": ["2001:db8::/32", "10.1.2.3/8"]}`),
			[]string{`query_acl.deny[1]: "10.1.2.3/8" has host bits set; for example "10.0.0.0/8"`},
		},
		{
			"one prefix instead of a list", withGlobal(`"limits": {"rrl_exempt": "10.0.0.0/8"}`),
			[]string{`limits.rrl_exempt: "10.0.0.0/8" is not a list`},
		},
		{"invalid check_allow entries", withGlobal(`"check_allow": ["10.0.0.0/8:0", "10.1.2.3/8", "web:80", 8080]`), []string{
			`check_allow[0]: "10.0.0.0/8:0" has the invalid port "0"`,
			`check_allow[1]: "10.1.2.3/8" has host bits set`,
			`check_allow[2]: invalid prefix "web"`,
			`check_allow[3]: invalid prefix ""`,
		}},
		{
			"resolvers", withGlobal(`"resolvers": ["192.0.2.53:0", "dns.example.org"]`),
			[]string{`resolvers[0]: "192.0.2.53:0" is not an IP address`, `resolvers[1]: "dns.example.org" is not an IP address`},
		},
		{"an unknown key of query_acl", withGlobal(`"query_acl": {"permit": []}`), []string{`query_acl.permit: unknown key`}},
		{"negative rate", withGlobal(`"limits": {"rrl": -1}`), []string{`limits.rrl: -1 is not an integer from 0 to 100000`}},
		{"no voters", `{"nodes": {"0": {` + validKeys + `, "voter": false}}}`, []string{`every node has "voter": false`}},
		{
			"raft_listen without a port", withNode(validKeys + `, "raft_listen": "0.0.0.0"`),
			[]string{`nodes.1.raft_listen: "0.0.0.0" is not host:port; for example "0.0.0.0:4321"`},
		},
		{
			"raft_listen at the raft_loc of another node", withNode(validKeys + `, "raft_listen": "127.0.0.1:4321"`),
			[]string{`nodes.1.raft_listen: "127.0.0.1:4321" is already used by nodes.0.raft_loc`},
		},
		{
			"raft_listen at its own query_loc", withNode(validKeys + `, "raft_listen": "127.0.0.1:10063"`),
			[]string{`nodes.1.query_loc: "127.0.0.1:10063" is already used by nodes.1.raft_listen`},
		},
		{
			"raft_listen that is empty", withNode(validKeys + `, "raft_listen": ""`),
			[]string{`nodes.1.raft_listen: "" is not a non-empty string`},
		},
		{"voter as a string", withNode(validKeys + `, "voter": "yes"`), []string{`nodes.1.voter: "yes" is neither true nor false`}},
		{
			"a stale limit shorter than an election", withNode(validKeys + `, "stale_limit": "10ms"`),
			[]string{`nodes.1.stale_limit: "10ms" is less than 1s`, `or "expire"`},
		},
		{
			"invalid stale limit", withNode(validKeys + `, "stale_limit": "soon"`),
			[]string{`nodes.1.stale_limit: "soon" is not a positive duration`},
		},
		{
			"stale answers without a limit", withNode(validKeys + `, "stale_answer": "servfail"`),
			[]string{`nodes.1.stale_answer: "servfail" requires stale_limit`},
		},
		{
			"unknown stale_answer", withNode(validKeys + `, "stale_limit": "expire", "stale_answer": "drop"`),
			[]string{`nodes.1.stale_answer: "drop" is not one of "answer", "ede", "servfail"`},
		},
		{
			"a label of two lines", withNode(validKeys + `, "labels": {"site": "north\nsouth"}`),
			[]string{`nodes.1.labels: "site=north\nsouth": label names and values must have 1 to 256 printable bytes`},
		},
		{
			"a label that is too long", withNode(validKeys + `, "labels": {"site": "` + strings.Repeat("n", MaxLabel+1) + `"}`),
			[]string{"1 to 256 printable bytes"},
		},
		{
			"DNS over TLS without a certificate", withNode(validKeys + `, "query_tls_loc": "127.0.0.1:853", "query_key_file": "k"`),
			[]string{`nodes.1.query_cert_file: missing`},
		},
		{"auto_join without TLS", withGlobal(`"auto_join": true`), []string{`auto_join: true requires "tls"`}},
		{
			"an unused certificate", withNode(validKeys + `, "query_cert_file": "a.pem"`),
			[]string{`nodes.1.query_cert_file: "a.pem" requires query_tls_loc`},
		},
		{
			"DNS over TLS at its own query_loc",
			withNode(validKeys + `, "query_tls_loc": "127.0.0.1:10063", "query_cert_file": "a.pem", "query_key_file": "a.key"`),
			[]string{`nodes.1.query_tls_loc: "127.0.0.1:10063" is already used by nodes.1.query_loc`},
		},
		{
			"DNS over QUIC without a certificate", withNode(validKeys + `, "query_quic_loc": "127.0.0.1:853", "query_key_file": "k"`),
			[]string{`nodes.1.query_cert_file: missing, but query_quic_loc is`},
		},
		{
			"DNS over QUIC at its own query_loc",
			withNode(validKeys + `, "query_quic_loc": "127.0.0.1:10063", "query_cert_file": "a.pem", "query_key_file": "a.key"`),
			[]string{`nodes.1.query_quic_loc: "127.0.0.1:10063" is already used by nodes.1.query_loc`},
		},
		{
			"DNS over HTTPS at http_loc",
			withNode(validKeys +
				`, "query_https_loc": ":443", "http_loc": "192.0.2.1:443", "query_cert_file": "a.pem", "query_key_file": "a.key"`),
			[]string{`nodes.1.http_loc: "192.0.2.1:443" is already used by nodes.1.query_https_loc`},
		},
		{
			"a tie-breaker that serves over TLS",
			withNode(`"raft_loc": "127.0.0.1:4322", "query_loc": [], "query_tls_loc": ":853", ` +
				`"query_cert_file": "a.pem", "query_key_file": "a.key"`),
			[]string{`query_loc is []`},
		},
		{
			"second_factor without secret_file", withGlobal(`"second_factor": "admins"`),
			[]string{`second_factor: "admins" requires "secret_file"`},
		},
		{
			"invalid second_factor", withGlobal(`"second_factor": true`),
			[]string{`second_factor: true is not one of "optional", "admins", "everyone"`},
		},
		{
			"openid with only an issuer", withGlobal(`"openid": {"issuer": "https://id.test"}`),
			[]string{"openid.client_id: missing", "openid.secret_file: missing", "openid.roles: missing"},
		},
		{
			"an issuer without TLS",
			withGlobal(`"openid": {"issuer": "http://id.test", "client_id": "a", "secret_file": "a", "roles": {"a": "admin"}}`),
			[]string{`openid.issuer: "http://id.test" is not an https URL`},
		},
		{
			"unknown role and long session",
			withGlobal(`"openid": {"issuer": "https://id.test", "client_id": "a", "secret_file": "a", ` +
				`"session": "99h", "roles": {"a": "root"}}`),
			[]string{`openid.roles.a: unknown role "root"; valid roles: admin, read, rules`, "openid.session: 99h0m0s is too long"},
		},
		{
			"dnstap without a target", withNode(validKeys + `, "dnstap": {"sample": 10}`),
			[]string{`nodes.1.dnstap.to: missing; for example {"to": "/run/dnstap.sock"}`},
		},
		{
			"dnstap as a string", withNode(validKeys + `, "dnstap": "/run/dnstap.sock"`),
			[]string{`nodes.1.dnstap: "/run/dnstap.sock" is not an object; for example {"to"`},
		},
		{"dnstap without a host", withNode(validKeys + `, "dnstap": {"to": ":6000"}`), []string{`nodes.1.dnstap.to: ":6000" has no host`}},
		{
			"dnstap with an invalid port", withNode(validKeys + `, "dnstap": {"to": "192.0.2.9:x"}`),
			[]string{`nodes.1.dnstap.to: "192.0.2.9:x" has the invalid port "x"`},
		},
		{
			"dnstap to a path too long", withNode(validKeys + `, "dnstap": {"to": "/` + strings.Repeat("x", 120) + `"}`),
			[]string{`nodes.1.dnstap.to: "/xxx`, `is 103`},
		},
		{
			"top_queries without a retention time", withGlobal(`"top_queries": {"sample": 10}`),
			[]string{`top_queries.keep: missing; for example "24h"`},
		},
		{
			"top_queries for too long", withGlobal(`"top_queries": {"keep": "169h"}`),
			[]string{`top_queries.keep: "169h" is not a duration from 1h to 168h`},
		},
		{
			"sample of zero", withNode(validKeys + `, "dnstap": {"to": "/run/dnstap.sock", "sample": 0}`),
			[]string{`nodes.1.dnstap.sample: 0 is not an integer from 1 to 1000000; for example 100`},
		},
		{
			"dnstap as a URL", withNode(validKeys + `, "dnstap": {"to": "tcp://192.0.2.9:6000"}`),
			[]string{`nodes.1.dnstap.to: "tcp://192.0.2.9:6000" must not start with "tcp://"; for example "192.0.2.9:6000"`},
		},
		{
			"an interface that is a number", withNode(validKeys + `, "query_xdp": 5`),
			[]string{`nodes.1.query_xdp: 5 is neither a network interface nor a list of them; for example ["eth0"]`},
		},
		{
			"an address for an interface", withNode(validKeys + `, "query_xdp": ["192.0.2.1:53"]`),
			[]string{`nodes.1.query_xdp: a list is neither a network interface`},
		},
		{
			"an interface twice", withNode(validKeys + `, "query_xdp": ["eth0", "eth0"]`),
			[]string{`nodes.1.query_xdp: duplicate interface "eth0"`},
		},
		{
			"an interface of a tie-breaker", withNode(`"raft_loc": "127.0.0.1:4322", "query_loc": [], "query_xdp": "eth0"`),
			[]string{`nodes.1.query_xdp: ["eth0"] has no effect, since query_loc is []`},
		},
		{"an empty address", withNode(`"raft_loc": "127.0.0.1:4322", "query_loc": ""`), []string{`nodes.1.query_loc: "" is neither`}},
		{
			"all problems at once", withNode(`"raft_loc": "x", "query_loc": 5, "foo": 1`),
			[]string{"3 problems", "nodes.1.raft_loc", "nodes.1.query_loc", "nodes.1.foo"},
		},
		{"syntax error within a value", "{\n  \"nodes\": {},\n  \"cluster\": prod\n}", []string{"line 3, column 14: invalid JSON"}},
		{"syntax error with position", "{\n  \"nodes\": {,\n}", []string{"line 2, column 13: invalid JSON"}},
		{"truncated file", `{"nodes": {`, []string{"unexpected end of file"}},
		{"trailing data", `{"nodes": {}} x`, []string{"after the closing brace"}},
		{"deep nesting", strings.Repeat("[", 10000), []string{"nested deeper"}},
		{"another value", `5`, []string{"5 is not an object"}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c, err := Parse([]byte(tt.file), "test.json")
			require.Error(t, err, "accepted: %+v", c)
			assert.True(t, IsProblem(err), "%v is not an *Error", err)
			for _, want := range tt.want {
				assert.ErrorContains(t, err, want, "got  %v\nwant %s", err, want)
			}
		})
	}
}

func TestAccepted(t *testing.T) {
	for _, tt := range []struct{ rule, file string }{
		{"byte order mark", "\ufeff" + withNode(validKeys)},
		{"IPv6", withNode(`"raft_loc": "[::1]:4322", "query_loc": ["[::1]:10053", "127.0.0.1:10063"]`)},
		{"host names", withNode(`"raft_loc": "ns2.example.org:4321", "query_loc": "ns2.example.org:53"`)},
		{"one port on different hosts", withNode(`"raft_loc": "192.0.2.2:4321", "query_loc": "192.0.2.2:10053"`)},
		{"loopback on another host", withNode(`"raft_loc": "192.0.2.2:4321", "query_loc": "127.0.0.1:10053"`)},
		{"wildcard for queries on another host", withNode(`"raft_loc": "192.0.2.2:4321", "query_loc": ":53"`)},
		{
			"raft_listen on all addresses, over its own raft_loc",
			withNode(`"raft_loc": "192.0.2.2:4322", "query_loc": "127.0.0.1:10063", "raft_listen": "0.0.0.0:4322"`),
		},
		{"raft_listen elsewhere", withNode(validKeys + `, "raft_listen": "127.0.0.1:14322"`)},
		{"admin over TCP", withNode(validKeys + `, "admin_loc": "127.0.0.1:8053"`)},
		{
			"a second factor and a provider",
			withGlobal(`"secret_file": "a", "second_factor": "everyone", "openid": {"issuer": "http://localhost:1", "client_id": "a", ` +
				`"secret_file": "a", "name": "email", "groups": "g", "scopes": ["groups"], "session": "1h", "roles": {"a b": "admin"}}`),
		},
		{"dnstap to a socket", withNode(validKeys + `, "dnstap": {"to": "/run/dnstap.sock"}`)},
		{"XDP interfaces", withNode(validKeys + `, "query_xdp": ["eth0", "enp0s31f6.100"]`)},
		{"dnstap over TCP, sampled", withNode(validKeys + `, "dnstap": {"to": "[2001:db8::1]:6000", "sample": 100}`)},
		{
			"check_allow",
			withGlobal(`"check_allow": ["10.0.0.0/8", "192.0.2.0/24:8443", "2001:db8::1", ` +
				`"[2001:db8::/32]:8443", "2001:db8::/32", ":8080"]`),
		},
		{"resolvers with and without a port", withGlobal(`"resolvers": ["192.0.2.53", "2001:db8::53", "[2001:db8::53]:5353"]`)},
		{"query_acl", withGlobal(`"query_acl": {"allow": ["192.0.2.0/24", "2001:db8::1", "0.0.0.0/0"], "deny": []}`)},
		{"no rate limit, and limits on loopback too", withGlobal(`"limits": {"rrl": 0, "rrl_slip": 0, "rrl_exempt": []}`)},
		{
			"all keys",
			withNode(validKeys +
				`, "admin_loc": "/run/eider/1.sock", "http_loc": "127.0.0.1:8080", "data_dir": "/var/lib/eider/1", ` +
				`"raft_dir": "/ssd/1", "log_store": "wal", "voter": false, "labels": {"site": "north"}`)[:len(withNode(validKeys+
				`, "admin_loc": "/run/eider/1.sock", "http_loc": "127.0.0.1:8080", "data_dir": "/var/lib/eider/1", `+
				`"raft_dir": "/ssd/1", "log_store": "wal", "voter": false, "labels": {"site": "north"}`))-1] +
				`, "cluster": "lab", "auto_zone": true, "auto_join": false, "plaintext": true, ` +
				`"timeouts": {"propose": "3s", "heartbeat": "1s", "election": "2s", "leader_lease": "1s", "commit": "2ms"}, ` +
				`"limits": {"udp_size": 4096, "tcp_connections": 5, "tcp_per_client": 2, "workers": 1, "worker_nice": -5}}`,
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c, err := Parse([]byte(tt.file), "test.json")
			require.NoError(t, err)
			b, err := json.MarshalIndent(c, "", "  ")
			require.NoError(t, err)
			again, err := Parse(b, "again.json")
			require.NoError(t, err)
			assert.Equal(t, c, again)
		})
	}
}

func TestRaftBind(t *testing.T) {
	for _, tt := range []struct {
		rule string
		node Node
		want string
	}{
		{"without raft_listen it is raft_loc", Node{RaftLoc: "192.0.2.1:4321"}, "192.0.2.1:4321"},
		{"raft_listen overrides raft_loc", Node{RaftLoc: "192.0.2.1:4321", RaftListen: "0.0.0.0:4321"}, "0.0.0.0:4321"},
	} {
		assert.Equal(t, tt.want, tt.node.RaftBind(), tt.rule)
	}
}

func TestDefaultIsValid(t *testing.T) {
	b, err := json.Marshal(Default())
	require.NoError(t, err)
	c, err := Parse(b, "default")
	require.NoError(t, err)
	assert.Equal(t, Default(), c)
}

func TestWarnings(t *testing.T) {
	c, err := Parse([]byte(withNode(validKeys)), "test.json")
	require.NoError(t, err)
	w := c.Warnings()
	require.Len(t, w, 1)
	assert.Contains(t, w[0], "2 voters")
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(minimalFile))
	f.Add([]byte(withNode(validKeys + `, "labels": {"a": "b"}`)))
	f.Add([]byte(withNode(validKeys +
		`, "query_tls_loc": [":853", "192.0.2.1:8853"], "query_quic_loc": ":853", "query_https_loc": ":443", ` +
		`"query_cert_file": "a.pem", "query_key_file": "a.key"`)))
	f.Add([]byte(`{"primary_ca_file": "ca.pem", "nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053", ` +
		`"query_tls_loc": "127.0.0.1:853", "query_cert_file": "a.pem", "query_key_file": "a.key"}}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := Parse(data, "fuzz")
		if err != nil {
			return
		}
		b, err := json.Marshal(c)
		require.NoError(t, err)
		again, err := Parse(b, "again")
		require.NoError(t, err, "parsing %s again", b)
		require.Equal(t, c, again, "parsing %s again", b)
	})
}

// A node may override the global log_store.
func TestLogStore(t *testing.T) {
	c, err := Parse([]byte(`{"log_store": "wal", "nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}, "1": {`+
		validKeys+`, "log_store": "bolt", "raft_dir": "log"}}}`),
		"f")

	require.NoError(t, err)
	assert.Equal(t, LogWAL, c.Nodes[0].LogStore)
	assert.Equal(t, LogBolt, c.Nodes[1].LogStore)

	assert.Equal(t, "here", c.Nodes[0].LogDir("here"))
	assert.Equal(t, "log", c.Nodes[1].LogDir("here"))
}

// A lease that equals the heartbeat timeout remains valid, and is shortened with a warning.
func TestLeaseEqualToHeartbeat(t *testing.T) {
	for text, want := range map[string]string{
		`{"heartbeat": "500ms"}`: "499ms",
		`{"election": "2s", "heartbeat": "1s", "leader_lease": "1s"}`:    "999ms",
		`{"election": "2s", "heartbeat": "1s", "leader_lease": "900ms"}`: "900ms",
		`{"heartbeat": "20ms", "leader_lease": "20ms"}`:                  "19ms",
	} {
		c, err := Parse([]byte(`{"nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}, "timeouts": `+text+`}`),
			"test.json")
		require.NoError(t, err)
		warned := strings.Contains(strings.Join(c.Warnings(), "\n"), "timeouts.leader_lease equals timeouts.heartbeat")
		got := c.Timeouts.Lease().String()
		assert.Equal(t, want, got, text)
		assert.Equal(t, c.Timeouts.LeaderLease == c.Timeouts.Heartbeat, warned, text)
	}
}

// A node inherits, overrides or clears the global proxy_from.
func TestProxyFrom(t *testing.T) {
	c, err := Parse([]byte(`{"proxy_from": ["192.0.2.5"], "nodes": {
		"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"},
		"1": {"raft_loc": "127.0.0.1:4322", "query_loc": "127.0.0.1:10063", "proxy_from": ["2001:db8::/64"]},
		"2": {"raft_loc": "127.0.0.1:4323", "query_loc": "127.0.0.1:10073", "proxy_from": []}}}`), "f")
	require.NoError(t, err)
	for i, want := range []string{"[192.0.2.5/32]", "[2001:db8::/64]", "[]"} {
		assert.Equal(t, want, fmt.Sprint(c.Nodes[i].ProxyFrom), "node %d", i)
	}
	_, err = Parse([]byte(withGlobal(`"proxy_from": "dnsdist"`)), "f")
	assert.ErrorContains(t, err, `proxy_from: "dnsdist" is not a list`)
}
