package peerconn

import (
	"context"
	"crypto/sha256"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/pki"
)

func keysOf(names ...string) (keys [][]byte) {
	for _, name := range names {
		keys = append(keys, []byte(name))
	}
	return keys
}

func requiring(keys ...string) ProofPolicy {
	return ProofPolicy{Keys: keysOf(keys...), IsRequired: true}
}

func offering(keys ...string) ProofPolicy  { return ProofPolicy{Keys: keysOf(keys...), IsOffered: true} }
func answering(keys ...string) ProofPolicy { return ProofPolicy{Keys: keysOf(keys...)} }

// provingPort is a port whose policy a test can change.
type provingPort struct {
	*Port
	policy atomic.Pointer[ProofPolicy]
}

func newProvingPort(t *testing.T, id string, policy ProofPolicy) *provingPort {
	t.Helper()
	l, err := Listen("127.0.0.1:0", false)
	require.NoError(t, err)

	p := &provingPort{}
	p.policy.Store(&policy)
	p.Port = New(Options{
		Listener: l, Advertise: l.Addr().String(), Log: slog.New(slog.DiscardHandler),
		Gate:   openGate{Hello{ID: id, Incarnation: newID()}},
		Handle: func(_ context.Context, _ Hello, _ Method, payload []byte) ([]byte, error) { return payload, nil },
		Proof:  func() ProofPolicy { return *p.policy.Load() },
	})
	p.Start()
	t.Cleanup(p.Close)
	return p
}

func TestEachEndDecidesAboutTheProofByItsOwnPolicy(t *testing.T) {
	tests := []struct {
		rule             string
		dialer, acceptor ProofPolicy
		isRefused        bool
		proved           []string
	}{
		{rule: "without secrets, there is no proof"},
		{rule: "below the level, there is no proof", dialer: answering("a"), acceptor: answering("a")},
		{rule: "a common secret", dialer: requiring("a"), acceptor: requiring("a"), proved: []string{"a"}},
		{rule: "one of several secrets", dialer: requiring("a", "b"), acceptor: requiring("c", "b"), proved: []string{"b"}},
		{rule: "a dialer that lags behind", dialer: answering("a"), acceptor: requiring("a"), proved: []string{"a"}},
		{rule: "an acceptor that lags behind", dialer: requiring("a"), acceptor: answering("a"), proved: []string{"a"}},
		{rule: "a new cluster", dialer: offering("a"), acceptor: offering("a"), proved: []string{"a"}},
		{rule: "an offer that is not taken", dialer: offering("a"), acceptor: answering()},
		{rule: "a dialer without a secret", acceptor: requiring("a"), isRefused: true},
		{rule: "an acceptor without a secret", dialer: requiring("a"), isRefused: true},
		{rule: "different secrets", dialer: requiring("a"), acceptor: requiring("b"), isRefused: true},
		{rule: "an offer of another secret", dialer: offering("a"), acceptor: requiring("b"), isRefused: true},
		{rule: "a lagging dialer with another secret", dialer: answering("a"), acceptor: requiring("b"), isRefused: true},
		{rule: "a dialer with only retired secrets", dialer: requiring(), isRefused: true},
		{rule: "an acceptor with only retired secrets", acceptor: requiring(), isRefused: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			dialer := newProvingPort(t, "a", tt.dialer)
			acceptor := newProvingPort(t, "b", tt.acceptor)

			for _, service := range []Service{ServiceJoin, ServiceCalls} {
				conn, hello, err := dialer.dial("b", acceptor.options.Advertise, service, 0)
				if tt.isRefused {
					require.ErrorIs(t, err, ErrNoCommonSecret)
					assert.Zero(t, hello.Incarnation, "the refusal reveals the disk")
					continue
				}

				require.NoError(t, err)
				assert.Equal(t, keysOf(tt.proved...), provedKeys(conn))
				c := newClient(conn, maxRequest, func() { dialer.closeConn(conn) })
				response, err := c.call(t.Context(), 'x', []byte("echo"))
				require.NoError(t, err)
				assert.Equal(t, "echo", string(response))
				c.close()
			}
		})
	}
}

// listenOnce passes the first connection to a new address to serve, and closes it afterwards.
func listenOnce(t *testing.T, serve func(net.Conn)) (address string) {
	t.Helper()
	l, err := Listen("127.0.0.1:0", false)
	require.NoError(t, err)

	done := make(chan struct{})
	go func() {
		defer close(done)
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			serve(conn)
		}
	}()
	t.Cleanup(func() {
		l.Close()
		<-done
	})
	return l.Addr().String()
}

// acceptSession does what a program at the port of a stopped node can do: it ends the TLS session of a dialer,
// and reads its proof.
func acceptSession(t *testing.T, raw net.Conn) (session net.Conn, proof []byte) {
	conf, err := anonymousTLS()
	assert.NoError(t, err)
	_, err = io.ReadFull(raw, appendOffer(nil, "a"))
	assert.NoError(t, err)
	session, err = pki.Handshake(raw, conf, false)
	if !assert.NoError(t, err) {
		return raw, nil
	}

	proof = make([]byte, 1+sha256.Size)
	_, err = io.ReadFull(session, proof)
	assert.NoError(t, err)
	return session, proof
}

func TestDialerRefusesItsOwnProof(t *testing.T) {
	address := listenOnce(t, func(raw net.Conn) {
		session, proof := acceptSession(t, raw)
		_, err := session.Write(proof)
		assert.NoError(t, err)
	})

	_, _, err := newProvingPort(t, "a", requiring("a")).dial("b", address, ServiceCalls, 0)
	require.ErrorIs(t, err, ErrNoCommonSecret)
}

func TestProofIsWorthlessOnAnotherConnection(t *testing.T) {
	proofs := make(chan []byte, 1)
	address := listenOnce(t, func(raw net.Conn) {
		_, proof := acceptSession(t, raw)
		proofs <- proof
	})
	_, _, err := newProvingPort(t, "a", requiring("a")).dial("b", address, ServiceCalls, 0)
	require.Error(t, err)

	raw, err := net.Dial("tcp", newProvingPort(t, "c", requiring("a")).options.Advertise)
	require.NoError(t, err)
	defer raw.Close()
	_, err = raw.Write(appendOffer(nil, "a"))
	require.NoError(t, err)
	conf, err := anonymousTLS()
	require.NoError(t, err)
	session, err := pki.Handshake(raw, conf, true)
	require.NoError(t, err)

	_, err = session.Write(<-proofs)
	require.NoError(t, err)
	response, _ := io.ReadAll(session) // the acceptor closes without ending the session
	assert.Equal(t, []byte{0}, response, "the acceptor has proved a key")
}

func TestConnectionsEndWhenTheirProofNoLongerSuffices(t *testing.T) {
	tests := []struct {
		rule          string
		before, after ProofPolicy
		isClosed      bool
	}{
		{rule: "the level rises", before: answering("a"), after: requiring("a"), isClosed: true},
		{rule: "a new cluster gets its level", before: offering("a"), after: requiring("a")},
		{rule: "a secret is added", before: requiring("a"), after: requiring("a", "b")},
		{rule: "one of two proved secrets is retired", before: requiring("a", "b"), after: requiring("b")},
		{rule: "the only proved secret is retired", before: requiring("a"), after: requiring("b"), isClosed: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			dialer := newProvingPort(t, "a", tt.before)
			acceptor := newProvingPort(t, "b", tt.before)
			conn, _, err := dialer.dial("b", acceptor.options.Advertise, ServiceCalls, 0)
			require.NoError(t, err)
			c := newClient(conn, maxRequest, func() { dialer.closeConn(conn) })
			defer c.close()
			_, err = c.call(t.Context(), 'x', nil) // the acceptor has ended the handshake
			require.NoError(t, err)

			acceptor.policy.Store(&tt.after)
			now := time.Now()
			acceptor.CloseUnproven(now)
			_, err = c.call(t.Context(), 'x', nil)
			require.NoError(t, err, "it was closed without a grace period")

			acceptor.CloseUnproven(now.Add(unprovenGrace))
			_, err = c.call(t.Context(), 'x', nil)
			assert.Equal(t, tt.isClosed, err != nil, "error: %v", err)
		})
	}
}
