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

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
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
		Must(t, err)
		Must(t, os.WriteFile(filepath.Join(remoteDir, name), b, 0o600))
	}
	remote := &eidertest.Cluster{Bin: c.Bin, Dir: remoteDir}
	alice := []string{"--ca", "ca.pem", "--cert", "operator-alice.pem"}
	with := func(credentials []string, args ...string) []string { return append(args, credentials...) }

	RunEider(t, remote, with(alice, "record", "add", "by-alice.zone.test", "A", "192.0.2.1", "--socket", addrs[1])...)
	WaitData(t, c.Nodes[0], "by-alice.zone.test.", dns.TypeA, "192.0.2.1")

	out := RunEider(t, remote, with(alice, "api", "/eider/v1/session", "--socket", addrs[1])...)
	if !strings.Contains(out, `"who":"operator alice"`) {
		t.Errorf("native API at operator_loc: %s", out)
	}

	token := strings.TrimSpace(strings.Split(RunEider(t, remote, with(alice, "token", "add", "ci", "--socket", addrs[2])...), "\n")[0])
	metricsToken := strings.TrimSpace(strings.Split(RunEider(t, c, "token", "add", "probe", "--role", "metrics",
		"--expires", "1h", "-c", c.Config, "-n", "0"),
		"\n")[0])
	for _, text := range []string{token, metricsToken} {
		if !strings.HasPrefix(text, "eider_") {
			t.Fatalf("no token: %q", text)
		}
	}
	Must(t, os.WriteFile(filepath.Join(remoteDir, "token"), []byte(token+"\n"), 0o600))
	Must(t, os.WriteFile(filepath.Join(remoteDir, "probe"), []byte(metricsToken+"\n"), 0o600))
	ci := []string{"--ca", "ca.pem", "--token-file", "token"}
	Must(t, eidertest.Until("every node accepts the token", func() bool {
		for _, addr := range addrs {
			if _, err := remote.Run(with(ci, "cluster", "status", "--socket", addr)...); err != nil {
				return false
			}
		}
		return true
	}))
	for _, credentials := range [][]string{alice, ci} {
		args := with(credentials, "record", "add", "by-ci.zone.test", "A", "192.0.2.3", "--dry-run", "--socket", addrs[0])
		if out := RunEider(t, remote, args...); !strings.Contains(out, "DRY-RUN") {
			t.Errorf("dry run with %v: %s", credentials, out)
		}
	}
	RunEider(t, remote, with(ci, "record", "add", "by-ci.zone.test", "A", "192.0.2.2", "--socket", addrs[0])...)
	WaitData(t, c.Nodes[2], "by-ci.zone.test.", dns.TypeA, "192.0.2.2")
	out = RunEider(t, remote, with(alice, "changes", "--since", "1h", "--by", "OPERATOR alice", "--socket", addrs[1])...)
	if strings.Count(out, "\n") != 1 || !strings.Contains(out, "+1 by-alice.zone.test. A") {
		t.Errorf("changes by alice:\n%s", out)
	}
	if out := RunEider(t, c, "token", "list", "-c", c.Config, "-n", "1"); !strings.Contains(out, "ci") || strings.Contains(out, token) {
		t.Errorf("tokens:\n%s", out)
	}

	RunEider(t, remote, "certificate", "init")
	RunEider(t, remote, "certificate", "operator", "eve")
	for _, tt := range []struct {
		name string
		args []string
		want string
	}{
		{"no credentials", []string{"zone", "list", "--socket", addrs[0], "--ca", "ca.pem"}, "(--socket): authentication required"},
		{"a token for metrics", []string{"zone", "list", "--socket", addrs[0], "--ca", "ca.pem", "--token-file", "probe"}, "metrics"},
		{"no CA certificate", []string{"zone", "list", "--socket", addrs[0], "--token-file", "token"}, "--ca is missing"},
		{
			"an operator of another cluster",
			[]string{"zone", "list", "--socket", addrs[0], "--ca", "ca.pem", "--cert", "tls/operator-eve.pem"},
			"rejects the client certificate: tls: bad certificate",
		},
		{
			"the CA of another cluster",
			[]string{"zone", "list", "--socket", addrs[0], "--ca", "tls/ca.pem", "--cert", "tls/operator-eve.pem"},
			"does not belong to the cluster of the trusted CA",
		},
		{"no TLS", []string{"zone", "list", "--socket", addrs[0]}, "requires TLS: add --ca"},
	} {
		out, err := remote.Run(tt.args...)
		if err == nil || strings.Contains(out, "zone.test") || !strings.Contains(out, tt.want) ||
			strings.Contains(out, "no node responds") {
			t.Errorf("%s: error %v; want a failure with %q that lists no zone and does not blame silent nodes:\n%s",
				tt.name, err, tt.want, out)
		}
	}

	// After a rekey, the only node with the old CA can be the stolen one. So a command does not skip the others silently.
	foreign := httptest.NewUnstartedServer(nil)
	foreign.TLS = &tls.Config{NextProtos: []string{"eider-admin"}}
	foreign.StartTLS()
	defer foreign.Close()
	warns := func() bool { // on a busy host, the second address may respond first
		out, _ = RunProgram(t, []string{"EIDER_CONTEXTS_FILE=" + filepath.Join(t.TempDir(), "contexts.json")}, "", "sh", "-ec",
			`cd "$1"; "$0" context add mixed $2 $3 --ca ca.pem --cert operator-alice.pem; "$0" zone list --context mixed`,
			c.Bin, remoteDir, foreign.Listener.Addr().String(), addrs[0])
		return strings.Contains(out, "of "+foreign.Listener.Addr().String()+" is not trusted") && strings.Contains(out, "zone.test")
	}
	if err := eidertest.Until("a warning about the untrusted node", warns); err != nil {
		t.Errorf("%v; the last output was:\n%s", err, out)
	}

	RunEider(t, c, "token", "remove", "ci", "-c", c.Config, "-n", "2")
	Must(t, eidertest.Until("every node rejects the token", func() bool {
		for _, addr := range addrs {
			if _, err := remote.Run(with(ci, "cluster", "status", "--socket", addr)...); err == nil {
				return false
			}
		}
		return true
	}))
	for _, node := range c.Nodes {
		if strings.Contains(node.Log(), token) {
			t.Errorf("node %s logged a token", node.ID)
		}
	}
	checkMetricsRequireToken(t, c, metricsToken)
	audit := ""
	for _, node := range c.Nodes {
		b, err := os.ReadFile(filepath.Join(c.Dir, "audit-"+node.ID+".log"))
		Must(t, err)
		audit += string(b)
	}
	for _, want := range []string{
		`"who":"operator alice","from":"127.0.0.1:`,
		`"what":"ADD by-alice.zone.test. A","index":`,
		`"who":"token ci","from":"127.0.0.1:`,
		`"what":"ADD by-ci.zone.test. A"`,
		`"outcome":"OK"`,
	} {
		if !strings.Contains(audit, want) {
			t.Errorf("the audit log lacks %s:\n%s", want, Tail(audit, 4000))
		}
	}
	if strings.Contains(audit, token) || strings.Contains(audit, "192.0.2.2") {
		t.Errorf("the audit log contains a token or record data:\n%s", Tail(audit, 4000))
	}
}

// checkMetricsRequireToken checks that with http_auth, metrics require credentials and health
// checks do not.
func checkMetricsRequireToken(t *testing.T, c *eidertest.Cluster, token string) {
	t.Helper()
	pem, err := os.ReadFile(filepath.Join(c.Dir, "tls", "ca.pem"))
	Must(t, err)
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
		{"/health", "", 200},
		{"/ready", "", 200},
		{"/metrics", "", 401},
		{"/metrics", token, 200},
		{"/metrics", "eider_x", 401},
		{"/debug/pprof/", "", 401},
	} {
		req, err := http.NewRequest(http.MethodGet, "https://"+c.Nodes[0].HTTP+tt.path, nil)
		Must(t, err)
		if tt.token != "" {
			req.Header.Set("Authorization", "Bearer "+tt.token)
		}
		r, err := client.Do(req)
		Must(t, err)
		body, err := io.ReadAll(r.Body)
		Must(t, err)
		r.Body.Close()
		if r.StatusCode != tt.want || (tt.want == 401 && strings.Contains(string(body), "eider_dns")) {
			t.Errorf("%s with %q: %s", tt.path, tt.token, r.Status)
		}
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(c.Dir, "tls", "operator-alice.pem"), filepath.Join(c.Dir, "tls", "operator-alice.key"))
	Must(t, err)
	client.Transport = &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}},
	}
	for path, want := range map[string]string{"/metrics": "eider_dns", "/eider/v1/session": `"who":"operator alice"`} {
		r, err := client.Get("https://" + c.Nodes[0].HTTP + path)
		Must(t, err)
		body, err := io.ReadAll(r.Body)
		Must(t, err)
		r.Body.Close()
		if r.StatusCode != http.StatusOK || !strings.Contains(string(body), want) {
			t.Errorf("%s with a certificate: %s %.200s", path, r.Status, body)
		}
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
		if err := json.Unmarshal([]byte(out), &status); err != nil || status.Asked != want {
			t.Errorf("%q selects node %q, want %s: %v", args, status.Asked, want, err)
		}
	}
	if out, err := c.Run("cluster", "leave"); err == nil || !strings.Contains(out, "select the node that leaves") {
		t.Errorf("leave without a node: %v %s", err, out)
	}
}

// The console fails if a line gets no response or a transaction is not committed.
func TestConsoleReportsUnfinishedLines(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	for in, want := range map[string]struct {
		status int
		output string
	}{
		"ADD: a.zone.test A 192.0.2.1\n":        {0, ""},
		"ADD: b.zone.test A 192.0.2.1":          {0, ""},
		"ADD: c.zone.test A 192.0.2.1\nQUIT\n":  {0, ""},
		"BEGIN\nADD: d.zone.test A 192.0.2.1\n": {1, "BEGIN without COMMIT"},
		"ADD: e.zone.test A 192.0.2.999\n":      {1, ""},
	} {
		cmd := exec.Command(c.Bin, "console", "-c", c.Config)
		cmd.Dir = c.Dir
		cmd.Stdin = strings.NewReader(in)
		out, _ := cmd.CombinedOutput()
		got := cmd.ProcessState.ExitCode()
		if got != want.status || !strings.Contains(string(out), want.output) ||
			strings.Contains(string(out), "bye") != strings.Contains(in, "QUIT") {
			t.Errorf("%q: status %d, want %d:\n%s", in, got, want.status, out)
		}
	}
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	Must(t, err)
	defer l.Close()
	closed := make(chan error, 1)
	go func() { closed <- serveOneLineAndClose(l) }()
	cmd := exec.Command(c.Bin, "console", "--socket", l.Addr().String())
	cmd.Stdin = strings.NewReader("ADD: a.zone.test A 192.0.2.1\nADD: b.zone.test A 192.0.2.1\n")
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 1 || !strings.Contains(string(out), "closed the connection") {
		t.Errorf("node closes the connection: status %d\n%s", cmd.ProcessState.ExitCode(), out)
	}
	Must(t, <-closed)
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
