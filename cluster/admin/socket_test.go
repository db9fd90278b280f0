package admin

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
	_ "github.com/eider-dns/eider/store/util/testenv"
)

// socketPath returns a path that is short enough for a socket.
func socketPath(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "eider")
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	return filepath.Join(dir, "admin.sock")
}

// newListeningServer returns a Server on a Unix socket and a client.
func newListeningServer(t testing.TB, f *fakeCluster, change ...func(*Options)) (*Server, *client.Client) {
	t.Helper()
	s := newServer(t, f, change...)
	path := socketPath(t)
	_, err := s.Listen(path)
	require.NoError(t, err)
	c := client.New(path)
	t.Cleanup(c.Close)
	return s, c
}

func TestSocketLines(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster("example.com"))
	conn, err := c.DialLines(t.Context())
	require.NoError(t, err)
	defer conn.Close()

	fmt.Fprint(conn, "ADD: a.example.com A 192.0.2.1\nbogus\n\nSTATUS\n")
	require.NoError(t, conn.(*net.UnixConn).CloseWrite())
	out, err := io.ReadAll(conn)
	require.NoError(t, err)

	got := strings.Split(strings.TrimSpace(string(out)), "\n")
	require.Len(t, got, 3)
	assert.Regexp(t, "^OK index=1", got[0])
	assert.Regexp(t, "^ERROR", got[1])
	assert.Regexp(t, "^OK node=0", got[2])
}

// The protocol is detected from the first bytes, even if they arrive one by one.
func TestSniff(t *testing.T) {
	for _, tt := range []struct {
		rule, in string
		http     bool
	}{
		{"a request line", "GET /v1/status HTTP/1.1\r\n", true},
		{"a proposal", "POST /v1/propose HTTP/1.1\r\n", true},
		{"an unsupported method is still HTTP", "DELETE /v1/status HTTP/1.1\r\n", true},
		{"HTTP/2 with prior knowledge", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", true},
		{"a line", "ADD: a.com A 192.0.2.1\n", false},
		{"a line shorter than all methods", "x\n", false},
		{"a verb that starts like a method", "P", false},
		{"a method without a path is a line", "GET a.com A\n", false},
		{"a blank line", "\n", false},
		{"methods in lower case are not HTTP", "get / HTTP/1.1\n", false},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			for _, r := range []io.Reader{strings.NewReader(tt.in), &oneByteReader{strings.NewReader(tt.in)}} {
				in := bufio.NewReader(r)
				isHTTP, err := detectHTTP(in)
				require.NoError(t, err, "%q", tt.in)
				assert.Equal(t, tt.http, isHTTP, "%q", tt.in)
				all, _ := io.ReadAll(in)
				assert.Equal(t, tt.in, string(all), "%q: the remaining input is %q: sniffing consumed bytes", tt.in, all)
			}
		})
	}
	_, err := detectHTTP(bufio.NewReader(strings.NewReader("")))
	assert.ErrorIs(t, err, io.EOF, "nothing at all: %v, want EOF", err)
}

type oneByteReader struct{ r io.Reader }

func (o *oneByteReader) Read(p []byte) (int, error) { return o.r.Read(p[:1]) }

func TestSocketHTTP(t *testing.T) {
	f := newFakeCluster("example.com", "example.org")
	_, c := newListeningServer(t, f)
	ctx := t.Context()

	t.Run("status of the node", func(t *testing.T) {
		st, err := c.Status(ctx)
		require.NoError(t, err)
		assert.Equal(t, "0", st.ID)
		assert.Equal(t, "leader", st.Role)
		assert.Equal(t, 2, st.Zones)
		assert.Equal(t, "test", st.Version)
	})

	t.Run("status of the cluster", func(t *testing.T) {
		all, err := c.Cluster(ctx)
		require.NoError(t, err)
		assert.Equal(t, "0", all.Responder)
		assert.Len(t, all.Nodes, 1)
		assert.Equal(t, "0", all.Leader())
	})

	t.Run("each change has its result", func(t *testing.T) {
		results, err := c.Propose(ctx, []record.Change{
			addressChange("a.example.com", "192.0.2.1"),
			addressChange("a.example.com", "192.0.2.1"),
			addressChange("x.test", "192.0.2.1"),
			addressChange("a.example.org", "192.0.2.2"),
		})
		require.NoError(t, err)
		require.Len(t, results, 4)

		for i, want := range []record.Status{record.OK, record.Unchanged, record.Refused, record.OK} {
			assert.Equal(t, want, results[i].Status, "result %d", i)
		}
	})

	t.Run("list of zones", func(t *testing.T) {
		var zones []string
		index, err := c.Zones(ctx, func(z client.ZoneInfo) error { zones = append(zones, z.Zone); return nil })
		require.NoError(t, err)
		assert.EqualValues(t, 1, index)
		assert.Equal(t, []string{"example.com.", "example.org."}, zones)
	})

	t.Run("digest", func(t *testing.T) {
		d, err := c.Digest(ctx)
		require.NoError(t, err)
		assert.EqualValues(t, 1, d.Index)
		assert.Equal(t, fmt.Sprintf("%x", f.view().Digest()), d.Digest)
	})
}

func addressChange(owner, address string) record.Change {
	ip := net.ParseIP(address).To4()
	return record.Change{
		ID:  operator.NewRequestID(),
		Ops: []record.Op{{Kind: record.OpAdd, Name: record.MustName(owner), Type: record.TypeA, TTL: 60, Data: [][]byte{ip}}},
	}
}

func TestRecordsFilter(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster("example.com", "example.org"))
	for _, owner := range []string{"example.com", "a.example.com", "b.a.example.com", "aa.example.com", "a.example.org"} {
		_, err := c.Propose(t.Context(), []record.Change{addressChange(owner, "192.0.2.1")})
		require.NoError(t, err)
	}
	for _, tt := range []struct {
		rule string
		f    client.Filter
		want string
	}{
		{"all zones", client.Filter{}, "[example.com. a.example.com. b.a.example.com. aa.example.com. a.example.org.]"},
		{"one zone", client.Filter{Zone: record.MustName("example.ORG")}, "[a.example.org.]"},
		{"one owner", client.Filter{Name: record.MustName("a.example.com")}, "[a.example.com.]"},
		{
			"an owner and names below it",
			client.Filter{Name: record.MustName("A.example.com"), Below: true},
			"[a.example.com. b.a.example.com.]",
		},
		{"a type", client.Filter{Type: record.TypeMX}, "[]"},
		{"an owner without records", client.Filter{Name: record.MustName("zz.example.com")}, "[]"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			var got []string
			_, err := c.Records(t.Context(), tt.f, func(r history.Record) error { got = append(got, r.Name); return nil })
			require.NoError(t, err)
			assert.Equal(t, tt.want, fmt.Sprint(got))
		})
	}
	var reqErr *client.RequestError
	for _, f := range []client.Filter{
		{Zone: record.MustName("a.example.com")},
		{Name: record.MustName("x.test")},
		{Zone: record.MustName("example.org"), Name: record.MustName("a.example.com")},
	} {
		_, err := c.Records(t.Context(), f, nil)
		require.ErrorAs(t, err, &reqErr, "%+v", f)
		assert.Equal(t, http.StatusNotFound, reqErr.Status, "%+v", f)
	}
}

// The client returns the same kind of error as the node.
func TestClientErrors(t *testing.T) {
	for _, tt := range []struct {
		rule string
		err  error
		kind error
	}{
		{"not done", fmt.Errorf("%w: no quorum", operator.ErrNoLeader), operator.ErrNoLeader},
		{"unknown", fmt.Errorf("%w: leadership lost", operator.ErrUnknown), operator.ErrUnknown},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f := newFakeCluster("example.com")
			f.fail = func(int) error { return tt.err }
			_, c := newListeningServer(t, f)
			_, err := c.Propose(t.Context(), []record.Change{addressChange("a.example.com", "192.0.2.1")})
			assert.ErrorIs(t, err, tt.kind)
		})
	}
	c := client.New(socketPath(t))
	defer c.Close()
	_, err := c.Propose(t.Context(), []record.Change{addressChange("a.example.com", "192.0.2.1")})
	assert.ErrorIs(t, err, operator.ErrNoLeader, "no listener: %v, want ErrNoLeader", err)
}

// Long lists and large changes are sent in several requests, in order.
func TestClientManyChanges(t *testing.T) {
	f := newFakeCluster("example.com")
	_, c := newListeningServer(t, f)
	largeChange := record.Change{
		Ops: []record.Op{{Kind: record.OpAdd, Name: record.MustName("big.example.com"), Type: record.TypeTXT, TTL: 1}},
	}

	for len(largeChange.Ops[0].Data) < 30 {
		largeChange.Ops[0].Data = append(largeChange.Ops[0].Data,
			append([]byte{byte(len(largeChange.Ops[0].Data))}, bytes.Repeat([]byte{1}, 7000)...))
	}

	var changes []record.Change
	for i := range 2*1024 + 5 { // more than two requests
		changes = append(changes, addressChange(fmt.Sprintf("n%d.example.com", i), "192.0.2.1"))
		if i%32 == 0 {
			changes = append(changes, largeChange)
		}
	}

	results, err := c.Propose(t.Context(), changes)
	require.NoError(t, err)
	require.Len(t, results, len(changes))
	assert.GreaterOrEqual(t, f.calls, 4)

	for i := 1; i < len(results); i++ {
		require.GreaterOrEqual(t, results[i].Index, results[i-1].Index, "wrong order")
	}

	largeChange.Ops[0].Data = append(largeChange.Ops[0].Data, bytes.Repeat([]byte{1}, 65000))
	_, err = c.Propose(t.Context(), []record.Change{addressChange("last.example.com", "192.0.2.1"), largeChange})
	assert.Error(t, err, "a change that is too large was sent")
	assert.NotZero(t, f.view().(*fakeView).sets()["last.example.com."], "the change before the one that is too large was not sent")
}

func (v *fakeView) sets() map[string]int {
	out := map[string]int{}
	for _, z := range v.zones {
		for _, r := range z.sets {
			out[r.Name.String()] += len(r.Data)
		}
	}
	return out
}

func TestHTTPRefuses(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster("example.com"))
	get := func(method, path string, header map[string]string, body string) int {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), method, "http://eider"+path, strings.NewReader(body))
		require.NoError(t, err)

		for k, v := range header {
			req.Header.Set(k, v)
			if k == "Host" {
				req.Host = v
			}
		}

		resp, err := c.RoundTrip(req)
		require.NoError(t, err)
		defer resp.Body.Close()

		_, err = io.Copy(io.Discard, resp.Body)
		require.NoError(t, err)
		return resp.StatusCode
	}

	octets := map[string]string{"Content-Type": client.ChangesType}
	tests := []struct {
		rule, method, path string
		header             map[string]string
		body               string
		want               int
	}{
		{
			rule:   "another Host is refused (DNS rebinding)",
			method: "GET",
			path:   "/v1/status",
			header: map[string]string{"Host": "evil.example"},
			want:   403,
		},
		{
			rule:   "a web page is refused",
			method: "GET",
			path:   "/v1/status",
			header: map[string]string{"Origin": "http://evil.example"},
			want:   403,
		},
		{
			rule:   "a loopback address is accepted",
			method: "GET",
			path:   "/v1/status",
			header: map[string]string{"Host": "[::1]:80"},
			want:   200,
		},
		{
			rule:   "an HTML form cannot propose changes",
			method: "POST",
			path:   "/v1/propose",
			header: map[string]string{"Content-Type": "text/plain"},
			body:   "x",
			want:   415,
		},
		{rule: "an unknown path", method: "GET", path: "/v2/status", want: 404},
		{rule: "another method", method: "GET", path: "/v1/propose", want: 405},
		{rule: "an invalid body", method: "POST", path: "/v1/propose", header: octets, body: "garbage", want: 400},
		{rule: "a length beyond the body", method: "POST", path: "/v1/propose", header: octets, body: "\xff\xff\xff\xff", want: 400},
		{rule: "no changes", method: "POST", path: "/v1/propose", header: octets, want: 200},
		{
			rule:   "a body too large",
			method: "POST",
			path:   "/v1/propose",
			header: octets,
			body:   strings.Repeat("x", client.MaxProposeBody+1),
			want:   413,
		},
		{rule: "a bad timeout", method: "POST", path: "/v1/propose?timeout=soon", header: octets, want: 400},
		{rule: "a missing zone", method: "GET", path: "/v1/dump?zone=example.net", want: 404},
		{rule: "an invalid zone name", method: "GET", path: "/v1/dump?zone=a..b", want: 400},
		{rule: "an unknown type", method: "GET", path: "/v1/records?type=BOGUS", want: 400},
		{rule: "an invalid index", method: "GET", path: "/v1/wait?index=x", want: 400},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			assert.Equal(t, tt.want, get(tt.method, tt.path, tt.header, tt.body))
		})
	}
}

func TestSocketIsPrivateAndRemovedByClose(t *testing.T) {
	path := socketPath(t)
	s := newServer(t, newFakeCluster())
	_, err := s.Listen(path)
	require.NoError(t, err)

	info, err := os.Stat(path)
	require.NoError(t, err)
	assert.EqualValues(t, 0o600, info.Mode().Perm())

	assert.NoError(t, s.Close())
	_, err = os.Stat(path)
	assert.ErrorIs(t, err, fs.ErrNotExist)
}

func TestActiveSocketIsNotReplaced(t *testing.T) {
	path := socketPath(t)
	_, err := newServer(t, newFakeCluster()).Listen(path)
	require.NoError(t, err)

	_, err = newServer(t, newFakeCluster()).Listen(path)

	assert.ErrorContains(t, err, "another process uses the socket")
}

func TestSocketOfADeadProcessIsReplaced(t *testing.T) {
	path := socketPath(t)
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	require.NoError(t, err)
	l.SetUnlinkOnClose(false) // as after kill -9
	l.Close()

	_, err = newServer(t, newFakeCluster()).Listen(path)

	assert.NoError(t, err)
}

func TestFileIsNotReplacedByASocket(t *testing.T) {
	file := socketPath(t)
	require.NoError(t, os.WriteFile(file, []byte("precious"), 0o600))

	_, err := newServer(t, newFakeCluster()).Listen(file)

	assert.Error(t, err)
	b, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Equal(t, "precious", string(b))
}

func TestLongSocketPathNamesTheLimit(t *testing.T) {
	_, err := newServer(t, newFakeCluster()).Listen("/tmp/" + strings.Repeat("x", 200))

	assert.ErrorContains(t, err, "Unix sockets is 107")
}

func TestListenTCP(t *testing.T) {
	s := newServer(t, newFakeCluster("example.com"))
	addr, err := s.Listen("127.0.0.1:0")
	require.NoError(t, err)
	c := client.New(addr)
	defer c.Close()
	st, err := c.Status(t.Context())
	require.NoError(t, err)
	assert.Equal(t, 1, st.Zones)
	for _, bad := range []string{"0.0.0.0:0", ":0", "192.0.2.1:0", "[::]:0"} {
		_, err := newServer(t, newFakeCluster()).Listen(bad)
		assert.ErrorContains(t, err, "authenticated", "%s: %v, want refused with the reason", bad, err)
	}
}

// Connections beyond the limit get an error, and existing ones continue to work.
func TestConnectionCap(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster("example.com"))
	var conns []net.Conn
	for range maxConns {
		conn, err := c.DialLines(t.Context())
		require.NoError(t, err)
		defer conn.Close()

		fmt.Fprint(conn, "HELP\n") // the response shows that it is counted
		_, err = bufio.NewReader(conn).ReadString('\n')
		require.NoError(t, err)
		conns = append(conns, conn)
	}

	extraConn, err := net.Dial("unix", c.Addr())
	require.NoError(t, err)
	defer extraConn.Close()

	response, _ := bufio.NewReader(extraConn).ReadString('\n')
	assert.Regexp(t, "^UNAVAILABLE", response, "the connection beyond the limit")

	fmt.Fprint(conns[0], "ADD: a.example.com A 192.0.2.1\n")
	response, _ = bufio.NewReader(conns[0]).ReadString('\n')
	assert.Regexp(t, "^OK", response, "the first connection")
}

// Close closes idle and waiting connections of both protocols.
func TestCloseEndsConnections(t *testing.T) {
	s, c := newListeningServer(t, newFakeCluster(), func(o *Options) {
		o.Wait = func(ctx context.Context, _ uint64) error { <-ctx.Done(); return ctx.Err() }
	})
	line, err := c.DialLines(t.Context())
	require.NoError(t, err)
	defer line.Close()

	waiting := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		_, err := c.Wait(ctx, client.WaitFor{Index: 99})
		waiting <- err
	}()

	_, err = c.Status(t.Context())
	require.NoError(t, err)

	assert.NoError(t, s.Close())

	assert.Error(t, <-waiting, "the wait for an index")
	_, err = line.Read(make([]byte, 1))
	assert.Error(t, err, "the connection for lines")
}

// Wait with All also waits until all voters have their vote back, so that nodes can be restarted
// one after the other.
func TestWaitForVotes(t *testing.T) {
	var voted atomic.Bool
	_, c := newListeningServer(t, newFakeCluster("example.com"), func(o *Options) {
		o.Nodes = func(context.Context) []monitor.NodeStatus {
			return []monitor.NodeStatus{
				{ID: "0", Role: "leader", Leader: "0", Voter: true, ToVote: true},
				{ID: "1", Leader: "0", Voter: voted.Load(), ToVote: true},
				{ID: "reads", Leader: "0"},
			}
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := c.Wait(ctx, client.WaitFor{All: true})
	assert.Error(t, err, "Wait succeeded, although a node has no vote")
	voted.Store(true)
	_, err = c.Wait(t.Context(), client.WaitFor{All: true})
	assert.NoError(t, err)
}

func TestWait(t *testing.T) {
	nodes := []monitor.NodeStatus{
		{ID: "0", Role: "leader", Leader: "0", Term: 2, Applied: 7, Commit: 7},
		{ID: "1", Role: "follower", Leader: "0", Term: 2, Applied: 5},
	}

	s, c := newListeningServer(t, newFakeCluster("example.com"), func(o *Options) {
		o.Nodes = func(context.Context) []monitor.NodeStatus { return append([]monitor.NodeStatus(nil), nodes...) }
	})
	tests := []struct {
		rule string
		f    client.WaitFor
		want string // part of the error; empty: success
	}{
		{rule: "a leader is known", f: client.WaitFor{Leader: true}, want: ""},
		{rule: "an existing zone", f: client.WaitFor{Zone: record.MustName("example.com")}, want: ""},
		{rule: "a missing zone", f: client.WaitFor{Zone: record.MustName("example.net")}, want: "no zone example.net."},
		{rule: "one node lags", f: client.WaitFor{All: true}, want: "node 1 has applied 5 of 7"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			wait := testTimeout
			if tt.want != "" {
				wait = 100 * time.Millisecond
			}

			for ; ; wait *= 2 { // a busy host may need more time
				ctx, cancel := context.WithTimeout(t.Context(), wait)
				_, err := c.Wait(ctx, tt.f)
				cancel()
				if (err != nil) == (tt.want != "") && strings.Contains(fmt.Sprint(err), tt.want) {
					return
				}
				require.Error(t, err)
				require.Less(t, wait, testTimeout)
			}
		})
	}

	st := s.Cluster(t.Context())
	assert.EqualValues(t, 2, st.Nodes[1].Lag, "lag of node 1")
}
