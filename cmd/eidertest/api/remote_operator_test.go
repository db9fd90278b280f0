package api_test

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Operators can use any node over the network with a certificate or a token. Requests with no
// credentials, or with a removed token, are rejected.
func TestRacedRemoteOperators(t *testing.T) {
	t.Parallel()
	c, addrs := StartOperatorCluster(t)
	RunEider(t, c, "certificate", "operator", "alice", "-c", c.Config)
	remoteDir := t.TempDir() // a host with only the CA certificate and alice's credentials

	for _, name := range []string{"ca.pem", "operator-alice.pem", "operator-alice.key"} {
		b, err := os.ReadFile(filepath.Join(c.Dir, "tls", name))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(remoteDir, name), b, 0o600))
	}

	remote := &eidertest.Cluster{Bin: c.Bin, Dir: remoteDir}
	alice := []string{"--ca", "ca.pem", "--cert", "operator-alice.pem"}
	with := func(credentials []string, args ...string) []string { return append(args, credentials...) }

	t.Run("a certificate gives access", func(t *testing.T) {
		RunEider(t, remote, with(alice, "record", "add", "by-alice.zone.test", "A", "192.0.2.1", "--socket", addrs[1])...)
		WaitData(t, c.Nodes[0], "by-alice.zone.test.", dns.TypeA, "192.0.2.1")

		out := RunEider(t, remote, with(alice, "api", "/eider/v1/session", "--socket", addrs[1])...)
		assert.Contains(t, out, `"who":"operator alice"`, "native API at operator_loc")
	})

	token := strings.TrimSpace(strings.Split(RunEider(t, remote, with(alice, "token", "add", "ci", "--socket", addrs[2])...), "\n")[0])
	metricsToken := strings.TrimSpace(strings.Split(RunEider(t, c, "token", "add", "probe", "--role", "metrics",
		"--expires", "1h", "-c", c.Config, "-n", "0"),
		"\n")[0])
	for _, text := range []string{token, metricsToken} {
		require.Regexp(t, "^eider_", text)
	}
	require.NoError(t, os.WriteFile(filepath.Join(remoteDir, "token"), []byte(token+"\n"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(remoteDir, "probe"), []byte(metricsToken+"\n"), 0o600))
	ci := []string{"--ca", "ca.pem", "--token-file", "token"}

	testenv.Until(t, "every node accepts the token", func() bool {
		for _, addr := range addrs {
			if _, err := remote.Run(with(ci, "cluster", "status", "--socket", addr)...); err != nil {
				return false
			}
		}
		return true
	})

	t.Run("dry runs work with both credentials", func(t *testing.T) {
		for _, credentials := range [][]string{alice, ci} {
			args := with(credentials, "record", "add", "by-ci.zone.test", "A", "192.0.2.3", "--dry-run", "--socket", addrs[0])
			assert.Contains(t, RunEider(t, remote, args...), "DRY-RUN", "dry run with %v", credentials)
		}
	})

	t.Run("a token gives access", func(t *testing.T) {
		RunEider(t, remote, with(ci, "record", "add", "by-ci.zone.test", "A", "192.0.2.2", "--socket", addrs[0])...)
		WaitData(t, c.Nodes[2], "by-ci.zone.test.", dns.TypeA, "192.0.2.2")
	})

	t.Run("the history names the operator", func(t *testing.T) {
		out := RunEider(t, remote, with(alice, "changes", "--since", "1h", "--by", "OPERATOR alice", "--socket", addrs[1])...)
		assert.Equal(t, 1, strings.Count(out, "\n"), "changes by alice: %s", out)
		assert.Contains(t, out, "+1 by-alice.zone.test. A")
	})

	t.Run("the list of tokens has no secrets", func(t *testing.T) {
		out := RunEider(t, c, "token", "list", "-c", c.Config, "-n", "1")
		assert.Contains(t, out, "ci")
		assert.NotContains(t, out, token)
	})

	RunEider(t, remote, "certificate", "init")
	RunEider(t, remote, "certificate", "operator", "eve")
	tests := []struct {
		name string
		args []string
		want string
	}{
		{
			name: "no credentials",
			args: []string{"zone", "list", "--socket", addrs[0], "--ca", "ca.pem"},
			want: "(--socket): authentication required",
		},
		{
			name: "a token for metrics",
			args: []string{"zone", "list", "--socket", addrs[0], "--ca", "ca.pem", "--token-file", "probe"},
			want: "metrics",
		},
		{name: "no CA certificate", args: []string{"zone", "list", "--socket", addrs[0], "--token-file", "token"}, want: "--ca is missing"},
		{
			name: "an operator of another cluster",
			args: []string{"zone", "list", "--socket", addrs[0], "--ca", "ca.pem", "--cert", "tls/operator-eve.pem"},
			want: "rejects the client certificate: tls: bad certificate",
		},
		{
			name: "the CA of another cluster",
			args: []string{"zone", "list", "--socket", addrs[0], "--ca", "tls/ca.pem", "--cert", "tls/operator-eve.pem"},
			want: "does not belong to the cluster of the trusted CA",
		},
		{name: "no TLS", args: []string{"zone", "list", "--socket", addrs[0]}, want: "requires TLS: add --ca"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			out, err := remote.Run(tt.args...)
			require.Error(t, err, out)
			assert.NotContains(t, out, "zone.test")
			assert.Contains(t, out, tt.want)
			assert.NotContains(t, out, "no node responds")
		})
	}

	// After a rekey, the only node with the old CA can be the stolen one. So a command does not skip the others silently.
	foreign := httptest.NewUnstartedServer(nil)
	foreign.TLS = &tls.Config{NextProtos: []string{"eider-admin"}}
	foreign.StartTLS()
	defer foreign.Close()

	var out string
	warns := func() bool { // on a busy host, the second address may respond first
		out, _ = RunProgram(t, []string{"EIDER_CONTEXTS_FILE=" + filepath.Join(t.TempDir(), "contexts.json")}, "", "sh", "-ec",
			`cd "$1"; "$0" context add mixed $2 $3 --ca ca.pem --cert operator-alice.pem; "$0" zone list --context mixed`,
			c.Bin, remoteDir, foreign.Listener.Addr().String(), addrs[0])
		return strings.Contains(out, "of "+foreign.Listener.Addr().String()+" is not trusted") && strings.Contains(out, "zone.test")
	}
	err := eidertest.Until("a warning about the untrusted node", warns)
	assert.NoError(t, err, "the last output was:\n%s", out)

	t.Run("a removed token is rejected", func(t *testing.T) {
		RunEider(t, c, "token", "remove", "ci", "-c", c.Config, "-n", "2")
		testenv.Until(t, "every node rejects the token", func() bool {
			for _, addr := range addrs {
				if _, err := remote.Run(with(ci, "cluster", "status", "--socket", addr)...); err == nil {
					return false
				}
			}
			return true
		})
	})

	for _, node := range c.Nodes {
		assert.NotContains(t, node.Log(), token, "node %s logged a token", node.ID)
	}
	checkMetricsRequireToken(t, c, metricsToken)

	t.Run("the audit log has actors but no secrets", func(t *testing.T) {
		audit := ""

		for _, node := range c.Nodes {
			b, err := os.ReadFile(filepath.Join(c.Dir, "audit-"+node.ID+".log"))
			require.NoError(t, err)
			audit += string(b)
		}

		for _, want := range []string{
			`"who":"operator alice","from":"127.0.0.1:`,
			`"what":"ADD by-alice.zone.test. A","index":`,
			`"who":"token ci","from":"127.0.0.1:`,
			`"what":"ADD by-ci.zone.test. A"`,
			`"outcome":"OK"`,
		} {
			assert.Contains(t, audit, want)
		}
		assert.NotContains(t, audit, token, "the audit log contains a token or record data")
		assert.NotContains(t, audit, "192.0.2.2")
	})
}

// checkMetricsRequireToken checks that with http_auth, metrics require credentials and health
// checks do not.
func checkMetricsRequireToken(t *testing.T, c *eidertest.Cluster, token string) {
	t.Helper()
	pem, err := os.ReadFile(filepath.Join(c.Dir, "tls", "ca.pem"))
	require.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)

	// A generic client, which verifies the host name instead of the eider:// URI.
	client := http.Client{
		Timeout:   eidertest.Patience,
		Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots}},
	}

	for _, tt := range []struct {
		path, token string
		want        int
	}{
		{path: "/health", token: "", want: 200},
		{path: "/ready", token: "", want: 200},
		{path: "/metrics", token: "", want: 401},
		{path: "/metrics", token: token, want: 200},
		{path: "/metrics", token: "eider_x", want: 401},
		{path: "/debug/pprof/", token: "", want: 401},
	} {
		req, err := http.NewRequest(http.MethodGet, "https://"+c.Nodes[0].HTTP+tt.path, nil)
		require.NoError(t, err)
		if tt.token != "" {
			req.Header.Set("Authorization", "Bearer "+tt.token)
		}
		r, err := client.Do(req)
		require.NoError(t, err)
		body, err := io.ReadAll(r.Body)
		require.NoError(t, err)
		r.Body.Close()
		assert.Equal(t, tt.want, r.StatusCode, "%s with %q", tt.path, tt.token)
		if tt.want == 401 {
			assert.NotContains(t, string(body), "eider_dns", "%s with %q", tt.path, tt.token)
		}
	}

	// A client certificate replaces the token.
	pair, err := tls.LoadX509KeyPair(filepath.Join(c.Dir, "tls", "operator-alice.pem"), filepath.Join(c.Dir, "tls", "operator-alice.key"))
	require.NoError(t, err)
	client.Transport = &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}},
	}

	for path, want := range map[string]string{"/metrics": "eider_dns", "/eider/v1/session": `"who":"operator alice"`} {
		r, err := client.Get("https://" + c.Nodes[0].HTTP + path)
		require.NoError(t, err)
		body, err := io.ReadAll(r.Body)
		require.NoError(t, err)
		r.Body.Close()
		assert.Equal(t, http.StatusOK, r.StatusCode, "%s with a certificate", path)
		assert.Contains(t, string(body), want, "%s with a certificate", path)
	}
}

// Flags that select a node override EIDER_SOCKET, which `eider cluster init` tells users to set.
func TestNodeFlagsOverrideEnvironment(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	c.Env = []string{"EIDER_SOCKET=" + c.Nodes[0].Socket}
	for args, want := range map[string]string{
		"":                              "0",
		"-n 1 -c " + c.Config:           "1",
		"-d " + c.Nodes[2].DataDir:      "2",
		"--socket " + c.Nodes[1].Socket: "1",
	} {
		out := RunEider(t, c, append([]string{"cluster", "status", "--json"}, strings.Fields(args)...)...)
		var status struct {
			Asked string `json:"asked"`
		}
		err := json.Unmarshal([]byte(out), &status)
		require.NoError(t, err, "%q", args)
		assert.Equal(t, want, status.Asked, "%q", args)
	}
	out, err := c.Run("cluster", "leave")
	require.Error(t, err, "leave without a node")
	assert.Contains(t, out, "select the node that leaves", "leave without a node")
}

// The console fails if a line gets no response or a transaction is not committed.
func TestConsoleReportsUnfinishedLines(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	tests := map[string]struct {
		status int
		output string
	}{
		"ADD: a.zone.test A 192.0.2.1\n":        {status: 0, output: ""},
		"ADD: b.zone.test A 192.0.2.1":          {status: 0, output: ""},
		"ADD: c.zone.test A 192.0.2.1\nQUIT\n":  {status: 0, output: ""},
		"BEGIN\nADD: d.zone.test A 192.0.2.1\n": {status: 1, output: "BEGIN without COMMIT"},
		"ADD: e.zone.test A 192.0.2.999\n":      {status: 1, output: ""},
	}

	for in, want := range tests {
		cmd := exec.Command(c.Bin, "console", "-c", c.Config)
		cmd.Dir = c.Dir
		cmd.Stdin = strings.NewReader(in)
		out, _ := cmd.CombinedOutput()
		got := cmd.ProcessState.ExitCode()
		assert.Equal(t, want.status, got, "%q: %s", in, out)
		assert.Contains(t, string(out), want.output, "%q", in)
		assert.Equal(t, strings.Contains(in, "QUIT"), strings.Contains(string(out), "bye"), "%q: %s", in, out)
	}

	// The node closes the connection after the first response.
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	require.NoError(t, err)
	defer l.Close()

	closed := make(chan error, 1)
	go func() { closed <- serveOneLineAndClose(l) }()
	cmd := exec.Command(c.Bin, "console", "--socket", l.Addr().String())
	cmd.Stdin = strings.NewReader("ADD: a.zone.test A 192.0.2.1\nADD: b.zone.test A 192.0.2.1\n")
	out, _ := cmd.CombinedOutput()
	assert.Equal(t, 1, cmd.ProcessState.ExitCode(), "output: %s", out)
	assert.Contains(t, string(out), "closed the connection")

	require.NoError(t, <-closed)
}

// serveOneLineAndClose is a mock node that serves status requests, then answers only the first line
// of a session and disconnects.
func serveOneLineAndClose(l net.Listener) error {
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		in := bufio.NewReader(conn)
		first, err := in.ReadString('\n')
		if err != nil {
			return err
		}

		if strings.HasPrefix(first, "GET ") {
			_, err = io.WriteString(conn,
				"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 2\r\nConnection: close\r\n\r\n{}")
			conn.Close()
			if err != nil {
				return err
			}
			continue
		}

		for strings.TrimSpace(first) != "QUIT" {
			if first, err = in.ReadString('\n'); err != nil {
				return err
			}
		}

		_, err = io.WriteString(conn, "OK index=1\n")
		return errors.Join(err, conn.Close())
	}
}
