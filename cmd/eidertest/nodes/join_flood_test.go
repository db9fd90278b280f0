package nodes_test

import (
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Without TLS, anyone can send the first frame of a join request. Such connections are limited in
// number and closed when idle, so nodes still reach each other and a restarted node rejoins.
func TestIdleJoinConnectionsAreLimited(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	down := c.Nodes[(LeaderIndex(t, c)+1)%3]
	target := c.Nodes[(LeaderIndex(t, c)+2)%3]
	down.Kill()

	const clients, connsPerClient = 10, 30 // more than the join service accepts; concurrent, because it times out quickly
	var held []net.Conn
	defer func() {
		for _, conn := range held {
			conn.Close()
		}
	}()

	var mu sync.Mutex
	var wg sync.WaitGroup
	for i := range clients {
		wg.Go(func() {
			d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 9, 9, byte(1+i))}, Timeout: eidertest.Patience}
			for range connsPerClient {
				conn, err := d.Dial("tcp", target.Raft)
				if err != nil {
					continue // only 127.0.0.1 is available, or the port is overloaded
				}
				if !peerResponds(conn, "stranger") { // a client that claims the target's own ID would be refused at once
					conn.Close()
					continue
				}

				mu.Lock()
				held = append(held, conn)
				mu.Unlock()
			}
		})
	}

	wg.Wait()
	if len(held) == 0 {
		t.Skip("no additional loopback addresses are available")
	}

	// The cluster works while the connections are held.
	require.NoError(t, down.Start())
	WaitData(t, down, "www.zone.test.", dns.TypeA, "192.0.2.80")
	WantLine(t, target, "ADD: flooded.zone.test A 192.0.2.1", "OK")

	start := time.Now()
	for _, conn := range held { // the node must close each idle connection
		conn.SetReadDeadline(start.Add(eidertest.Patience))
		_, err := io.Copy(io.Discard, conn)
		require.NotErrorIs(t, err, os.ErrDeadlineExceeded, "an idle connection is still open after %v", time.Since(start))
	}
	assert.NotZero(t, MetricValue(t, target, `eider_cluster_port_refused_total{reason="crowd"}`), "no connection was refused")

	WaitData(t, down, "flooded.zone.test.", dns.TypeA, "192.0.2.1")
}
