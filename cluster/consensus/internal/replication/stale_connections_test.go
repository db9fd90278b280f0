package replication

import (
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

// Messages on stale idle connections are repeated. Other errors are returned immediately.
func TestRetryStaleConns(t *testing.T) {
	refused := errors.New("connection refused")
	for _, tt := range []struct {
		rule  string
		stale int
		then  error
		sent  int
	}{
		{"no stale connection", 0, nil, 1},
		{"two stale connections", 2, nil, 3},
		{"only stale connections", transportPool, nil, transportPool + 1},
		{"the node is down", 1, refused, 2},
	} {
		sent := 0
		err := retryStaleConns(func() error {
			sent++
			if sent <= tt.stale {
				return fmt.Errorf("decode: %w", io.EOF)
			}
			return tt.then
		})
		if !errors.Is(err, tt.then) || sent != tt.sent {
			t.Errorf("%s: %v after %d messages, want %v after %d", tt.rule, err, sent, tt.then, tt.sent)
		}
	}
}

// A port closes its connections when the cluster starts to require a proof, or retires a secret. The library
// keeps the idle ones, and each would otherwise cost an election.
func TestVotesSurviveConnectionsThatThisNodeHasClosed(t *testing.T) {
	dialed := make(chan net.Conn, transportPool)
	dial := func(network, address string, timeout time.Duration) (net.Conn, error) {
		conn, err := net.DialTimeout(network, address, timeout)
		if err == nil {
			dialed <- conn
		}
		return conn, err
	}
	candidate := transportWithPort(t, openGate{id: "a"}, Options{}, peerconn.Options{Dial: dial})
	voter := testTransport(t, "b")
	go func() {
		for {
			select {
			case rpc := <-voter.Consumer():
				rpc.Respond(&raft.RequestPreVoteResponse{Granted: true}, nil)
			case <-t.Context().Done():
				return
			}
		}
	}()
	ask := func() error {
		return candidate.RequestPreVote("b", voter.LocalAddr(), &raft.RequestPreVoteRequest{Term: 7}, new(raft.RequestPreVoteResponse))
	}

	require.NoError(t, ask())
	require.NoError(t, (<-dialed).Close())

	require.NoError(t, ask())
}
