package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/store/util/testenv"
)

// sendLines sends lines to a node's admin socket. If the node has just been started, it waits
// until the socket is open.
func sendLines(t *testing.T, n *eidertest.Node, lines ...string) (responses []string, err error) {
	t.Helper()
	testenv.Until(t, "node "+n.ID+" opens its admin socket", func() bool {
		responses, err = n.Lines(lines...)
		failure, isNetworkError := errors.AsType[*net.OpError](err)
		return !isNetworkError || failure.Op != "dial" || !n.Running()
	})
	return responses, err
}

// WantLine sends a line to a node's admin socket and requires a response that starts with want.
// Unless want is UNAVAILABLE, it retries during elections, which can happen at any time on a busy
// host.
func WantLine(t *testing.T, n *eidertest.Node, line, want string) string {
	t.Helper()
	responses, err := sendLines(t, n, line)
	require.NoError(t, err, "node %s, %q", n.ID, line)

	got := responses[0]
	if !strings.HasPrefix(want, "UNAVAILABLE") && strings.HasPrefix(got, "UNAVAILABLE: ") {
		t.Logf("node %s, %q: %s", n.ID, line, got)
		testenv.Until(t, "a leader", func() bool {
			got, err = n.Line(line)
			return err != nil || !strings.HasPrefix(got, "UNAVAILABLE: ")
		})
		if err == nil && (strings.HasPrefix(got, "UNCHANGED") || strings.HasPrefix(got, "NOT-FOUND")) {
			return got // the first attempt was applied
		}
	}
	if err != nil || !strings.HasPrefix(got, want) {
		t.Fatalf("node %s, %q: got %q (%v), want %s...", n.ID, line, got, err, want)
	}
	return got
}

// WantLines sends lines in one batch and retries during elections. Each line must be applied by
// this attempt or an earlier one.
func WantLines(t *testing.T, n *eidertest.Node, lines ...string) {
	t.Helper()
	var got []string
	testenv.Until(t, "a leader", func() bool {
		var err error
		got, err = sendLines(t, n, lines...)
		require.NoError(t, err)
		return !slices.ContainsFunc(got, func(a string) bool { return strings.HasPrefix(a, "UNAVAILABLE") })
	})
	for i, a := range got {
		word, _, _ := strings.Cut(a, " ")
		if !slices.Contains([]string{"OK", "QUEUED", "UNCHANGED", "NOT-FOUND"}, strings.TrimSuffix(word, ":")) {
			t.Fatalf("node %s, %q: got %q", n.ID, lines[i], got)
		}
	}
}

// RunEider runs an eider command, which must succeed. It retries if an election interrupted the
// command and the change was definitely not applied.
func RunEider(t *testing.T, c *eidertest.Cluster, args ...string) string {
	t.Helper()
	out, err := c.Run(args...)
	for try := 1; err != nil && strings.Contains(out, "not done") && try < MaxElectionRetries; try++ {
		t.Logf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
		out, err = c.Run(args...)
	}
	if err != nil {
		t.Fatalf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// MaxElectionRetries is the maximum number of attempts of a command that elections interrupt.
const MaxElectionRetries = 5

// UnconfirmedID returns the ID of the pending change in a response.
func UnconfirmedID(t *testing.T, response string) string {
	t.Helper()
	_, id, ok := strings.Cut(response, "eider confirm ")
	require.True(t, ok, "the change does not await confirmation: %s", response)
	return id[:8]
}

// TryShell runs a shell command as an operator on the first node's host would.
func TryShell(t *testing.T, c *eidertest.Cluster, line string, env ...string) (string, error) {
	t.Helper()
	cmd := exec.Command("bash", "-c", line)
	cmd.Dir = c.Dir
	cmd.Env = append(os.Environ(), append(env, "PATH="+timelimit.Dir(Binary)+":"+os.Getenv("PATH"), "EIDER_SOCKET="+c.Nodes[0].Socket)...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// RunShell is like TryShell, but retries after an election and fails the test on other errors.
func RunShell(t *testing.T, c *eidertest.Cluster, line string, env ...string) (out string) {
	t.Helper()
	testenv.Until(t, line, func() bool {
		var err error
		if out, err = TryShell(t, c, line, env...); err != nil && !strings.Contains(out, "not done") && !strings.Contains(out, "unknown") {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		return err == nil
	})
	return out
}

// WantTexts checks that out contains each of the strings.
func WantTexts(t *testing.T, out string, want ...string) {
	t.Helper()
	for _, w := range want {
		assert.Contains(t, out, w, "missing %q in\n%s", w, out)
	}
}

func WaitOutput(t *testing.T, want string, output func() string) {
	t.Helper()
	if eidertest.Until(want, func() bool { return strings.Contains(output(), want) }) != nil {
		t.Fatalf("want %q in:\n%s", want, output())
	}
}

// MustFail runs an eider command that must fail with reason. It retries if an election interferes.
func MustFail(t *testing.T, c *eidertest.Cluster, reason string, args ...string) {
	t.Helper()
	out, err := c.Run(args...)
	for try := 1; err != nil && try < MaxElectionRetries; try++ {
		isElection := !strings.Contains(out, reason) && strings.Contains(out, "not done")
		if !isElection {
			break
		}

		t.Logf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
		out, err = c.Run(args...)
	}

	if err == nil || !strings.Contains(out, reason) {
		t.Fatalf("eider %s: %v, want an error containing %q\n%s", strings.Join(args, " "), err, reason, out)
	}
}

func SocketOption(n *eidertest.Node) string { return "--socket=" + n.Socket }

// ProxySocket returns a socket that passes a request to the node if allow returns true.
func ProxySocket(t *testing.T, node *eidertest.Node, allow func(*http.Request) bool) (socket string, stop func()) {
	t.Helper()
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", node.Socket)
	}}
	proxy := &httputil.ReverseProxy{
		Transport: transport,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = r.In.Host
		},
	}

	server := &http.Server{ReadHeaderTimeout: eidertest.Patience, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !allow(r) {
			http.Error(w, "interrupted", http.StatusBadRequest)
			return
		}
		proxy.ServeHTTP(w, r)
	})}

	socket = node.Socket + "2"
	listener, err := net.Listen("unix", socket)
	require.NoError(t, err)
	go server.Serve(listener) //nolint:errcheck // ends with Close
	return socket, func() {
		server.Close()
		transport.CloseIdleConnections()
	}
}

// RunLines runs commands whose arguments contain no spaces.
func RunLines(t *testing.T, c *eidertest.Cluster, lines ...string) {
	t.Helper()
	for _, line := range lines {
		Run(t, c, strings.Fields(line)...)
	}
}

// LastChange returns the number of the last change in the history.
func LastChange(t *testing.T, c *eidertest.Cluster) string {
	t.Helper()
	var entry struct{ Change uint64 }
	require.NoError(t, json.Unmarshal([]byte(Run(t, c, "changes", "--limit", "1", "--json")), &entry))
	return fmt.Sprint(entry.Change)
}

func Run(t *testing.T, c *eidertest.Cluster, args ...string) string {
	t.Helper()
	return RunEider(t, c, append(args, "-c", c.Config)...)
}
