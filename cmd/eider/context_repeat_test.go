//go:build unix

package main

import (
	"cmp"
	"crypto/tls"
	"io"
	"net"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cmd/eidertest"
)

// changeInTransit matches the start of a request that changes something, and its lines.
var changeInTransit = regexp.MustCompile(`(?m)^((POST|PUT|DELETE) /|ADD: |SET: |REMOVE: |TTL: )`)

// withoutEffect matches the requests among those that only preview or reload.
var withoutEffect = regexp.MustCompile(`^POST /v1/(sandboxes|try|config)|^SANDBOX`)

// failingNode is an operator_loc in front of an admin socket. It closes the connection of a change.
type failingNode struct {
	addr, socket string
	armed        atomic.Bool // the next change fails
	delays       atomic.Bool // the node does not get that change until the test calls the function from held
	held         chan func() string
}

func startFailingNode(r *remoteCluster) *failingNode {
	pair, err := tls.LoadX509KeyPair(filepath.Join(r.Dir, "tls/node-0.pem"), filepath.Join(r.Dir, "tls/node-0.key"))
	require.NoError(r.t, err)
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{pki.ProtocolAdmin}})
	require.NoError(r.t, err)
	r.t.Cleanup(func() { l.Close() })
	f := &failingNode{addr: l.Addr().String(), socket: r.Nodes[0].Socket, held: make(chan func() string, 1)}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go f.relay(conn)
		}
	}()
	return f
}

// successor returns an address that leads to addr only after f has failed. On a busy host, the command
// would otherwise sometimes choose it first.
func (f *failingNode) successor(r *remoteCluster, addr string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(r.t, err)
	r.t.Cleanup(func() { l.Close(); f.armed.Store(false) })
	forward := func(client net.Conn) {
		defer client.Close()
		if eidertest.Until("the node has failed", func() bool { return !f.armed.Load() }) != nil {
			return
		}
		node, err := net.Dial("tcp", addr)
		if err != nil {
			return
		}
		go func() {
			_, _ = io.Copy(node, client)
			_ = node.(*net.TCPConn).CloseWrite()
		}()
		_, _ = io.Copy(client, node)
		node.Close()
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go forward(conn)
		}
	}()
	return l.Addr().String()
}

func (f *failingNode) relay(client net.Conn) {
	defer client.Close()
	node, err := net.Dial("unix", f.socket)
	if err != nil {
		return
	}

	var failed atomic.Bool
	lostResponse := make(chan string, 1)
	go func() {
		defer close(lostResponse)
		defer client.Close()
		for buf := make([]byte, 64<<10); ; {
			n, err := node.Read(buf)
			if err != nil || failed.Load() {
				lostResponse <- string(buf[:n])
				return
			}
			_, _ = client.Write(buf[:n])
		}
	}()

	inSandbox := false
	for buf := make([]byte, 64<<10); ; {
		n, err := client.Read(buf)
		if err != nil {
			_ = node.(*net.UnixConn).CloseWrite()
			<-lostResponse
			node.Close()
			return
		}

		data := string(buf[:n])
		inSandbox = inSandbox || withoutEffect.MatchString(data)
		if inSandbox || !changeInTransit.MatchString(data) || !f.armed.Swap(false) {
			_, _ = io.WriteString(node, data)
			continue
		}

		failed.Store(true)
		if f.delays.Load() {
			f.held <- func() string {
				defer node.Close()
				_, _ = io.WriteString(node, data)
				return <-lostResponse
			}
			return
		}

		_, _ = io.WriteString(node, data)
	}
}

// A command whose node fails after the change either succeeds on another node, or says what happened.
func TestLostResponses(t *testing.T) {
	t.Parallel()
	r := startRemoteCluster(t)
	failing := startFailingNode(r)
	r.addContext("all", "alice", failing.addr, failing.successor(r, r.addresses[1]))
	for _, step := range commandTour() {
		failing.armed.Store(true)
		r.runStep(step, "lost", cmp.Or(step.refusal, step.lost))
	}

	// The same holds while the input of the console is still open.
	failing.armed.Store(true)
	console := r.command("eider console")
	input, err := console.StdinPipe()
	require.NoError(t, err)
	_, err = io.WriteString(input, "ADD: open.example.test A 192.0.2.1\n")
	require.NoError(t, err)
	out, err := console.CombinedOutput()
	require.Error(t, err, string(out))
	assert.Contains(t, string(out), "check the result", "console with an open input")
}

// A change that a node receives only after the command has repeated it elsewhere has no effect.
func TestDelayedAttemptHasNoEffect(t *testing.T) {
	t.Parallel()
	r := startRemoteCluster(t)
	r.run("eider zone create example.test")
	failing := startFailingNode(r)
	failing.delays.Store(true)
	r.addContext("failing", "alice", failing.addr, failing.successor(r, r.addresses[1]))
	for _, tt := range []struct{ change, revert, list, added string }{
		{"record add late.example.test A 192.0.2.1", "record remove late.example.test A", "zone dump example.test", "late."},
		{"zone set example.test serial=unixtime", "zone set example.test serial=", "zone show example.test --json", `"value":"unixtime"`},
		{"token add late", "token remove late", "token list", "late"},
		{"acl add --zone example.test --prefix 192.0.2.7 --allow transfer", "acl remove 1", "acl list", "192.0.2.7"},
		{"view set late 10.0.0.0/8", "view remove late", "view list", "late"},
	} {
		list := "eider cluster wait --all >&2 && eider " + tt.list
		failing.armed.Store(true)
		r.run("eider " + tt.change + " --context failing")
		require.False(t, failing.armed.Load(), "%s did not use the first address", tt.change)
		assert.Contains(t, r.run(list), tt.added, "%s was not applied", tt.change)
		r.run("eider " + tt.revert + "")
		response := (<-failing.held)()
		assert.NotContains(t, r.run(list), tt.added, "%s was applied again: %s", tt.change, response)
	}
}
