package nodes_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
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

var clusterTLSConfig = map[string]any{
	"tls":    map[string]any{"ca_file": "tls/ca.pem"},
	"limits": map[string]any{"trailing_entries": 50, "snapshot_entries": 50},
}

// startTLSCluster starts a cluster with certificates from `eider certificate init`.
func startTLSCluster(t *testing.T, n int) *eidertest.Cluster {
	t.Helper()
	c := NewCluster(t, n, clusterTLSConfig)
	RunEider(t, c, "certificate", "init", "-c", c.Config)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	for i, node := range c.Nodes {
		if i == 0 {
			require.NoError(t, node.Start("-z", ZoneFile(c)))
		} else {
			require.NoError(t, node.Start())
		}
	}
	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	return c
}

// certificateExpiry returns the expiration of the certificate that a node is using.
func certificateExpiry(node *eidertest.Node) time.Time {
	var s struct {
		Expires time.Time `json:"certificate_expires"`
	}
	if node.Get("/v1/status", &s) != nil {
		return time.Time{}
	}
	return s.Expires
}

// A cluster with mutual TLS loses no change during a leader failure, a snapshot transfer and the
// rotation of its certificates and CA.
func TestRacedTLSKillsAndRotation(t *testing.T) {
	t.Parallel()
	c := startTLSCluster(t, 3)
	var acked atomic.Int64
	stop := make(chan struct{})
	var writers sync.WaitGroup

	for i, node := range c.Nodes {
		writers.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}

				name := fmt.Sprintf("n%d-%d.zone.test", i, n)
				if got, err := node.Line("ADD: " + name + " A 192.0.2.1"); err == nil && strings.HasPrefix(got, "OK") {
					acked.Add(1)
				}
			}
		})
	}

	waitProgress := func(what string) {
		t.Helper()
		from := acked.Load()
		testenv.Until(t, what, func() bool { return acked.Load() > from+100 })
	}

	// The leader fails and returns without its data.
	waitProgress("initial changes")
	leader := c.Nodes[LeaderIndex(t, c)]
	leader.Kill()
	waitProgress("changes without the old leader") // more than the log retains, to force a snapshot
	require.NoError(t, os.RemoveAll(leader.DataDir))
	require.NoError(t, leader.Start())
	WaitData(t, leader, "www.zone.test.", dns.TypeA, "192.0.2.80")

	renew := func() {
		for _, node := range c.Nodes {
			before := certificateExpiry(node)
			RunEider(t, c, "certificate", "node", node.ID, "--force", "--days", fmt.Sprint(100+rand.IntN(200)), "-c", c.Config)
			node.Signal(syscall.SIGHUP)

			testenv.Until(t, "the new certificate", func() bool {
				e := certificateExpiry(node)
				return !e.IsZero() && !e.Equal(before)
			})

			waitProgress("changes while certificates are rotated")
		}
	}

	// The certificates are renewed, and then the CA is replaced.
	renew()
	RunEider(t, c, "certificate", "rotate-ca", "-c", c.Config)
	reloaded := func(node *eidertest.Node, cas string) func() bool {
		return func() bool {
			log := node.Log()
			at := strings.LastIndex(log, "certificates reloaded")
			return at >= 0 && strings.Contains(log[at:], cas)
		}
	}

	for _, node := range c.Nodes {
		testenv.Until(t, "both CAs trusted", reloaded(node, "cas=2")) // reloaded without a signal
	}
	renew()
	RunEider(t, c, "certificate", "retire-ca", "-c", c.Config)
	for _, node := range c.Nodes {
		testenv.Until(t, "one CA trusted", reloaded(node, "cas=1"))
	}

	waitProgress("changes under the new CA")
	close(stop)
	writers.Wait()

	for _, node := range c.Nodes {
		testenv.Until(t, "the node has every acknowledged change", func() bool {
			lines, err := c.Run("record", "list", "--zone", "zone.test", "--type", "A", "-c", c.Config, "-n", node.ID)
			return err == nil && int64(strings.Count(lines, "\n")) >= acked.Load()
		})
	}
}

// The cluster port responds only to a node's own certificate. Other connections cause no election
// and no restart.
func TestTLSRejectsNonMembers(t *testing.T) {
	t.Parallel()
	c := startTLSCluster(t, 3)
	node := c.Nodes[LeaderIndex(t, c)]
	pid := node.Pid()
	RunEider(t, c, "certificate", "operator", "alice", "-c", c.Config)
	other := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(other, "cluster-config.json"),
		[]byte(`{"tls": {"ca_file": "`+other+`/ca.pem"}, "nodes": {"1": {"raft_loc": "127.0.0.1:1", "query_loc": "127.0.0.1:2"}}}`), 0o644))
	RunEider(t, c, "certificate", "init", "-c", filepath.Join(other, "cluster-config.json"))

	tests := []struct {
		name, dir, certFile string
		maxVersion          uint16
		ok                  bool
	}{
		{name: "a node's own", dir: filepath.Join(c.Dir, "tls"), certFile: "node-1", maxVersion: 0, ok: true},
		{name: "the wrong CA", dir: other, certFile: "node-1", maxVersion: 0},
		{name: "an operator's", dir: filepath.Join(c.Dir, "tls"), certFile: "operator-alice", maxVersion: 0},
		{name: "another node's", dir: filepath.Join(c.Dir, "tls"), certFile: "node-2", maxVersion: 0},
		{name: "TLS 1.2", dir: filepath.Join(c.Dir, "tls"), certFile: "node-1", maxVersion: tls.VersionTLS12},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			pair, err := tls.LoadX509KeyPair(filepath.Join(tt.dir, tt.certFile+".pem"), filepath.Join(tt.dir, tt.certFile+".key"))
			require.NoError(t, err)
			conn, err := tls.DialWithDialer(&net.Dialer{Timeout: eidertest.Patience}, "tcp", node.Raft, &tls.Config{
				InsecureSkipVerify: true,
				MinVersion:         tls.VersionTLS12,
				MaxVersion:         tt.maxVersion,
				Certificates:       []tls.Certificate{pair},
				NextProtos:         []string{"eider-cluster"},
			})

			answered := false
			if err == nil {
				defer conn.Close()
				answered = peerResponds(conn, "1")
			}
			assert.Equal(t, tt.ok, answered, "answered as node 1")
		})
	}

	for try := 1; ; try++ { // a busy host may cause an election, but not during every flood
		var before, after NodeStatus
		require.NoError(t, node.Get("/v1/status", &before))
		floodClusterPort(t, node.Raft, 3*time.Second)
		require.NoError(t, node.Get("/v1/status", &after))
		if after.Term == before.Term && after.Leader == before.Leader {
			break
		}
		if try == FloodAttempts {
			assert.Fail(t, "each flood has caused an election", "before %+v, after %+v", before, after)
			break
		}
	}

	log := node.Log()
	assert.Equal(t, pid, node.Pid(), "the process exited:\n%s", Tail(log, 4000))
	assert.NotContains(t, log, "panic")

	r, err := http.Get("http://" + node.HTTP + "/metrics")
	require.NoError(t, err)
	defer r.Body.Close()

	body, err := io.ReadAll(r.Body)
	require.NoError(t, err)
	for _, want := range []string{
		`eider_cluster_port_refused_total{reason="certificate"}`,
		`eider_cluster_port_refused_total{reason="tls"}`,
		`eider_tls_certificate_expires_seconds{of="ca"}`,
	} {
		assert.Contains(t, string(body), want)
		assert.NotContains(t, string(body), want+" 0\n")
	}

	WantLine(t, node, "ADD: after.zone.test A 192.0.2.1", "OK")
}

// peerResponds sends a join frame and reports whether a node responds.
func peerResponds(conn net.Conn, id string) bool {
	conn.SetDeadline(time.Now().Add(eidertest.Patience))
	frame := append([]byte("EIDR\x01j"), make([]byte, 16+8+16)...)
	frame = append(frame, byte(len(id)))
	if _, err := conn.Write(append(frame, id...)); err != nil {
		return false
	}
	magic := make([]byte, 4)
	_, err := io.ReadFull(conn, magic)
	return err == nil && string(magic) == "EIDR"
}

// floodClusterPort sends mutated and truncated handshakes, random bytes and plaintext frames.
func floodClusterPort(t *testing.T, addr string, d time.Duration) {
	t.Helper()
	hello := captureClientHello(t)
	end := time.Now().Add(d)
	if long := os.Getenv("EIDER_FLOOD"); long != "" {
		more, err := time.ParseDuration(long)
		require.NoError(t, err)
		end = time.Now().Add(more)
	}

	var sent atomic.Int64
	var senders sync.WaitGroup
	for range 8 {
		senders.Go(func() {
			for time.Now().Before(end) {
				conn, err := net.DialTimeout("tcp", addr, eidertest.Patience)
				if err != nil {
					continue
				}
				conn.SetDeadline(time.Now().Add(2 * time.Second))
				conn.Write(malformedHandshake(hello))
				if rand.IntN(4) > 0 {
					conn.(*net.TCPConn).CloseWrite()
					io.Copy(io.Discard, io.LimitReader(conn, 1<<16))
				}

				conn.Close()
				sent.Add(1)
			}
		})
	}

	senders.Wait()
	t.Logf("%d malformed connections", sent.Load())
}

// captureClientHello returns the first bytes that a TLS client sends.
func captureClientHello(t *testing.T) []byte {
	t.Helper()
	client, server := net.Pipe()
	go func() {
		_ = tls.Client(client, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"eider-cluster"}}).Handshake()
	}()
	hello := make([]byte, 4096)
	n, err := server.Read(hello)
	require.NoError(t, err)
	server.Close()
	return hello[:n]
}

func malformedHandshake(hello []byte) []byte {
	b := append([]byte{}, hello...)
	switch rand.IntN(4) {
	case 0: // mutated ClientHello
		for range 1 + rand.IntN(8) {
			b[rand.IntN(len(b))] = byte(rand.Uint32())
		}
	case 1: // ClientHello followed by up to 100 kB of random bytes
		b = append(b, make([]byte, rand.IntN(100_000))...)
		for i := len(hello); i < len(b); i++ {
			b[i] = byte(rand.Uint32())
		}
	case 2: // truncated ClientHello
		b = b[:rand.IntN(len(b))]
	default: // plaintext frame header followed by random bytes
		b = append([]byte("EIDR\x01r"), make([]byte, rand.IntN(300))...)
		for i := 6; i < len(b); i++ {
			b[i] = byte(rand.Uint32())
		}
	}
	return b
}
