package admin

import (
	"bufio"
	"bytes"
	"context"
	"errors"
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

	_ "github.com/eider-dns/eider/cluster/clustertest/testenv"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// socketPath returns a path that is short enough for a socket.
func socketPath(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "eider")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return filepath.Join(dir, "admin.sock")
}

// newListeningServer returns a Server on a Unix socket and a client.
func newListeningServer(t testing.TB, f *fakeCluster, change ...func(*Options)) (*Server, *client.Client) {
	t.Helper()
	s := newServer(t, f, change...)
	path := socketPath(t)
	if _, err := s.Listen(path); err != nil {
		t.Fatal(err)
	}
	c := client.New(path)
	t.Cleanup(c.Close)
	return s, c
}

func TestSocketLines(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster("example.com"))
	conn, err := c.DialLines(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, "ADD: a.example.com A 192.0.2.1\nbogus\n\nSTATUS\n")
	if err := conn.(*net.UnixConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	out, err := io.ReadAll(conn)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Split(strings.TrimSpace(string(out)), "\n")
	if len(got) != 3 || !strings.HasPrefix(got[0], "OK index=1") || !strings.HasPrefix(got[1], "ERROR") ||
		!strings.HasPrefix(got[2], "OK node=0") {
		t.Errorf("got %q", got)
	}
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
				if err != nil || isHTTP != tt.http {
					t.Errorf("%q: HTTP %v, %v; want %v", tt.in, isHTTP, err, tt.http)
				}
				if all, _ := io.ReadAll(in); string(all) != tt.in {
					t.Errorf("%q: the remaining input is %q: sniffing consumed bytes", tt.in, all)
				}
			}
		})
	}
	if _, err := detectHTTP(bufio.NewReader(strings.NewReader(""))); !errors.Is(err, io.EOF) {
		t.Errorf("nothing at all: %v, want EOF", err)
	}
}

type oneByteReader struct{ r io.Reader }

func (o *oneByteReader) Read(p []byte) (int, error) { return o.r.Read(p[:1]) }

func TestSocketHTTP(t *testing.T) {
	f := newFakeCluster("example.com", "example.org")
	_, c := newListeningServer(t, f)
	ctx := t.Context()
	st, err := c.Status(ctx)
	if err != nil || st.ID != "0" || st.Role != "leader" || st.Zones != 2 || st.Version != "test" {
		t.Errorf("status %+v, %v", st, err)
	}
	all, err := c.Cluster(ctx)
	if err != nil || all.Asked != "0" || len(all.Nodes) != 1 || all.Leader() != "0" {
		t.Errorf("cluster %+v, %v", all, err)
	}
	results, err := c.Propose(ctx, []record.Change{
		addressChange("a.example.com", "192.0.2.1"),
		addressChange("a.example.com", "192.0.2.1"),
		addressChange("x.test", "192.0.2.1"),
		addressChange("a.example.org", "192.0.2.2"),
	})
	if err != nil || len(results) != 4 {
		t.Fatalf("propose: %d results, %v", len(results), err)
	}
	for i, want := range []record.Status{record.OK, record.Unchanged, record.Refused, record.OK} {
		if results[i].Status != want {
			t.Errorf("result %d: %v, want %v", i, results[i].Status, want)
		}
	}
	var zones []string
	index, err := c.Zones(ctx, func(z client.ZoneInfo) error { zones = append(zones, z.Zone); return nil })
	if err != nil || index != 1 || fmt.Sprint(zones) != "[example.com. example.org.]" {
		t.Errorf("zones %v at %d, %v", zones, index, err)
	}
	d, err := c.Digest(ctx)
	want := f.view().Digest()
	if err != nil || d.Index != 1 || d.Digest != fmt.Sprintf("%x", want) {
		t.Errorf("digest %+v, %v; want %x", d, err, want)
	}
}

func addressChange(owner, address string) record.Change {
	ip := net.ParseIP(address).To4()
	return record.Change{
		ID:  operator.NewRequestID(),
		Ops: []record.Op{{Kind: record.OpAdd, Owner: record.MustName(owner), Type: record.TypeA, TTL: 60, Data: [][]byte{ip}}},
	}
}

func TestRecordsFilter(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster("example.com", "example.org"))
	for _, owner := range []string{"example.com", "a.example.com", "b.a.example.com", "aa.example.com", "a.example.org"} {
		if _, err := c.Propose(t.Context(), []record.Change{addressChange(owner, "192.0.2.1")}); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		rule string
		f    client.Filter
		want string
	}{
		{"all zones", client.Filter{}, "[example.com. a.example.com. b.a.example.com. aa.example.com. a.example.org.]"},
		{"one zone", client.Filter{Zone: record.MustName("example.ORG")}, "[a.example.org.]"},
		{"one owner", client.Filter{Owner: record.MustName("a.example.com")}, "[a.example.com.]"},
		{
			"an owner and names below it",
			client.Filter{Owner: record.MustName("A.example.com"), Below: true},
			"[a.example.com. b.a.example.com.]",
		},
		{"a type", client.Filter{Type: record.TypeMX}, "[]"},
		{"an owner without records", client.Filter{Owner: record.MustName("zz.example.com")}, "[]"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			var got []string
			if _, err := c.Records(t.Context(), tt.f, func(r history.Record) error { got = append(got, r.Owner); return nil }); err != nil {
				t.Fatal(err)
			}
			if fmt.Sprint(got) != tt.want {
				t.Errorf("got %v, want %s", got, tt.want)
			}
		})
	}
	var reqErr *client.RequestError
	for _, f := range []client.Filter{
		{Zone: record.MustName("a.example.com")},
		{Owner: record.MustName("x.test")},
		{Zone: record.MustName("example.org"), Owner: record.MustName("a.example.com")},
	} {
		if _, err := c.Records(t.Context(), f, nil); !errors.As(err, &reqErr) || reqErr.Status != http.StatusNotFound {
			t.Errorf("%+v: %v, want not found", f, err)
		}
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
			if !errors.Is(err, tt.kind) {
				t.Errorf("got %v, want %v", err, tt.kind)
			}
		})
	}
	c := client.New(socketPath(t))
	defer c.Close()
	_, err := c.Propose(t.Context(), []record.Change{addressChange("a.example.com", "192.0.2.1")})
	if !errors.Is(err, operator.ErrNoLeader) {
		t.Errorf("no listener: %v, want ErrNoLeader", err)
	}
}

// Long lists and large changes are sent in several requests, in order.
func TestClientManyChanges(t *testing.T) {
	f := newFakeCluster("example.com")
	_, c := newListeningServer(t, f)
	largeChange := record.Change{
		Ops: []record.Op{{Kind: record.OpAdd, Owner: record.MustName("big.example.com"), Type: record.TypeTXT, TTL: 1}},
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
	if err != nil || len(results) != len(changes) {
		t.Fatalf("%d results of %d, %v", len(results), len(changes), err)
	}
	if f.calls < 4 {
		t.Errorf("%d requests: their size is not limited", f.calls)
	}
	for i := 1; i < len(results); i++ {
		if results[i].Index < results[i-1].Index {
			t.Fatal("wrong order")
		}
	}
	largeChange.Ops[0].Data = append(largeChange.Ops[0].Data, bytes.Repeat([]byte{1}, 65000))
	if _, err := c.Propose(t.Context(), []record.Change{addressChange("last.example.com", "192.0.2.1"), largeChange}); err == nil {
		t.Error("a change that is too large was sent")
	}
	if f.view().(*fakeView).sets()["last.example.com."] == 0 {
		t.Error("the change before the one that is too large was not sent")
	}
}

func (v *fakeView) sets() map[string]int {
	out := map[string]int{}
	for _, z := range v.zones {
		for _, s := range z.sets {
			out[s.Owner.String()] += len(s.Data)
		}
	}
	return out
}

func TestHTTPRefuses(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster("example.com"))
	get := func(method, path string, header map[string]string, body string) int {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), method, "http://eider"+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		for k, v := range header {
			req.Header.Set(k, v)
			if k == "Host" {
				req.Host = v
			}
		}
		resp, err := c.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if _, err := io.Copy(io.Discard, resp.Body); err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode
	}
	octets := map[string]string{"Content-Type": client.ChangesType}
	for _, tt := range []struct {
		rule, method, path string
		header             map[string]string
		body               string
		want               int
	}{
		{"another Host is refused (DNS rebinding)", "GET", "/v1/status", map[string]string{"Host": "evil.example"}, "", 403},
		{"a web page is refused", "GET", "/v1/status", map[string]string{"Origin": "http://evil.example"}, "", 403},
		{"a loopback address is accepted", "GET", "/v1/status", map[string]string{"Host": "[::1]:80"}, "", 200},
		{"an HTML form cannot propose changes", "POST", "/v1/propose", map[string]string{"Content-Type": "text/plain"}, "x", 415},
		{"an unknown path", "GET", "/v2/status", nil, "", 404},
		{"another method", "GET", "/v1/propose", nil, "", 405},
		{"an invalid body", "POST", "/v1/propose", octets, "garbage", 400},
		{"a length beyond the body", "POST", "/v1/propose", octets, "\xff\xff\xff\xff", 400},
		{"no changes", "POST", "/v1/propose", octets, "", 200},
		{"a body too large", "POST", "/v1/propose", octets, strings.Repeat("x", client.MaxProposeBody+1), 413},
		{"a bad timeout", "POST", "/v1/propose?timeout=soon", octets, "", 400},
		{"a missing zone", "GET", "/v1/dump?zone=example.net", nil, "", 404},
		{"an invalid zone name", "GET", "/v1/dump?zone=a..b", nil, "", 400},
		{"an unknown type", "GET", "/v1/records?type=BOGUS", nil, "", 400},
		{"an invalid index", "GET", "/v1/wait?index=x", nil, "", 400},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			if got := get(tt.method, tt.path, tt.header, tt.body); got != tt.want {
				t.Errorf("%s %s: %d, want %d", tt.method, tt.path, got, tt.want)
			}
		})
	}
}

func TestListenUnix(t *testing.T) {
	path := socketPath(t)
	s := newServer(t, newFakeCluster())
	if _, err := s.Listen(path); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v; want 0600", info.Mode(), err)
	}
	_, err := newServer(t, newFakeCluster()).Listen(path)
	if err == nil || !strings.Contains(err.Error(), "another process uses the socket") {
		t.Errorf("an active socket was replaced: %v", err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the socket is still there after Close: %v", err)
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	l.SetUnlinkOnClose(false) // as after kill -9
	l.Close()
	if _, err := newServer(t, newFakeCluster()).Listen(path); err != nil {
		t.Errorf("the socket of a dead process was not replaced: %v", err)
	}
	file := filepath.Join(filepath.Dir(path), "file")
	if err := os.WriteFile(file, []byte("precious"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := newServer(t, newFakeCluster()).Listen(file); err == nil {
		t.Error("a file was replaced by a socket")
	}
	if b, err := os.ReadFile(file); err != nil || string(b) != "precious" {
		t.Errorf("the file contains %q, %v", b, err)
	}
	_, err = newServer(t, newFakeCluster()).Listen("/tmp/" + strings.Repeat("x", 200))
	if err == nil || !strings.Contains(err.Error(), "Unix sockets is 107") {
		t.Errorf("a path too long: %v", err)
	}
}

func TestListenTCP(t *testing.T) {
	s := newServer(t, newFakeCluster("example.com"))
	addr, err := s.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := client.New(addr)
	defer c.Close()
	if st, err := c.Status(t.Context()); err != nil || st.Zones != 1 {
		t.Errorf("Status = %+v, %v; want 1 zone", st, err)
	}
	for _, bad := range []string{"0.0.0.0:0", ":0", "192.0.2.1:0", "[::]:0"} {
		if _, err := newServer(t, newFakeCluster()).Listen(bad); err == nil || !strings.Contains(err.Error(), "authenticated") {
			t.Errorf("%s: %v, want refused with the reason", bad, err)
		}
	}
}

// Connections beyond the limit get an error, and existing ones continue to work.
func TestConnectionCap(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster("example.com"))
	var conns []net.Conn
	for range maxConns {
		conn, err := c.DialLines(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprint(conn, "HELP\n") // the response shows that it is counted
		if _, err := bufio.NewReader(conn).ReadString('\n'); err != nil {
			t.Fatal(err)
		}
		conns = append(conns, conn)
	}
	extraConn, err := net.Dial("unix", c.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer extraConn.Close()
	if response, err := bufio.NewReader(extraConn).ReadString('\n'); !strings.HasPrefix(response, "UNAVAILABLE") {
		t.Errorf("connection beyond the limit: %q, %v", response, err)
	}
	fmt.Fprint(conns[0], "ADD: a.example.com A 192.0.2.1\n")
	if response, err := bufio.NewReader(conns[0]).ReadString('\n'); !strings.HasPrefix(response, "OK") {
		t.Errorf("the first connection: %q, %v", response, err)
	}
}

// Close closes idle and waiting connections of both protocols.
func TestCloseEndsConnections(t *testing.T) {
	s, c := newListeningServer(t, newFakeCluster(), func(o *Options) {
		o.Wait = func(ctx context.Context, _ uint64) error { <-ctx.Done(); return ctx.Err() }
	})
	line, err := c.DialLines(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer line.Close()
	waiting := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		_, err := c.Wait(ctx, client.WaitFor{Index: 99})
		waiting <- err
	}()
	if _, err := c.Status(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if err := <-waiting; err == nil {
		t.Error("waiting for an index that is never reached succeeded")
	}
	if _, err := line.Read(make([]byte, 1)); err == nil {
		t.Error("the line connection is still open")
	}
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
	if _, err := c.Wait(ctx, client.WaitFor{All: true}); err == nil {
		t.Error("Wait succeeded, although a node has no vote")
	}
	voted.Store(true)
	if _, err := c.Wait(t.Context(), client.WaitFor{All: true}); err != nil {
		t.Error(err)
	}
}

func TestWait(t *testing.T) {
	nodes := []monitor.NodeStatus{
		{ID: "0", Role: "leader", Leader: "0", Term: 2, Applied: 7, Commit: 7},
		{ID: "1", Role: "follower", Leader: "0", Term: 2, Applied: 5},
	}
	s, c := newListeningServer(t, newFakeCluster("example.com"), func(o *Options) {
		o.Nodes = func(context.Context) []monitor.NodeStatus { return append([]monitor.NodeStatus(nil), nodes...) }
	})
	for _, tt := range []struct {
		rule string
		f    client.WaitFor
		want string // part of the error; empty: success
	}{
		{"a leader is known", client.WaitFor{Leader: true}, ""},
		{"an existing zone", client.WaitFor{Zone: record.MustName("example.com")}, ""},
		{"a missing zone", client.WaitFor{Zone: record.MustName("example.net")}, "no zone example.net."},
		{"one node lags", client.WaitFor{All: true}, "node 1 has applied 5 of 7"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			wait := testTimeout
			if tt.want != "" {
				wait = 100 * time.Millisecond
			}
			for ; ; wait *= 2 { // a busy host may need more time
				ctx, cancel := context.WithTimeout(t.Context(), wait)
				_, err := c.Wait(ctx, tt.f)
				cancel()
				if (tt.want == "" && err == nil) || (tt.want != "" && err != nil && strings.Contains(err.Error(), tt.want)) {
					return
				}
				if err == nil || wait >= testTimeout {
					t.Fatalf("got %v, want %q", err, tt.want)
				}
			}
		})
	}
	st := s.Cluster(t.Context())
	if st.Nodes[1].Lag != 2 {
		t.Errorf("lag of node 1: %d, want 2", st.Nodes[1].Lag)
	}
}
