package replication

import (
	"log/slog"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

// patience exceeds the time that a busy host needs for a message.
const patience = 2 * time.Minute

// fixedHealth is a LogHealth with a constant state.
type fixedHealth struct{ stalled bool }

func (h *fixedHealth) Stalled() bool { return h.stalled }

func (h *fixedHealth) Degraded() bool { return h.stalled }

// openGate admits every node.
type openGate struct {
	id   string
	disk byte // first byte of the incarnation
}

func (g openGate) Self() peerconn.Hello {
	return peerconn.Hello{ID: g.id, Incarnation: [16]byte{g.disk}}
}

func (openGate) Admit(*peerconn.Hello) error { return nil }

func (openGate) Refused(*peerconn.Hello) {}

func testTransport(t *testing.T, id string) *Transport {
	t.Helper()
	return testTransportWith(t, openGate{id: id}, Options{})
}

func testTransportWith(t *testing.T, gate openGate, o Options) *Transport {
	t.Helper()
	return locatingTransport(t, gate, o, nil)
}

// locatingTransport returns a transport that dials IDs at the result of locate, unless that is nil.
func locatingTransport(t *testing.T, gate openGate, o Options, locate func(id string) string) *Transport {
	t.Helper()
	return transportWithPort(t, gate, o, peerconn.Options{Locate: locate})
}

// transportWithPort returns a transport whose port has further options.
func transportWithPort(t *testing.T, gate openGate, o Options, port peerconn.Options) *Transport {
	t.Helper()
	l, err := peerconn.Listen("127.0.0.1:0", false)
	require.NoError(t, err)
	port.Listener = l
	port.Advertise = l.Addr().String()
	port.Log = slog.New(slog.DiscardHandler)
	port.Gate = gate
	p := peerconn.New(port)
	p.Start()
	t.Cleanup(p.Close)
	s := peerconn.NewStream(p)
	p.Attach(s)

	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(gate.id)
	c.Logger = hclog.NewNullLogger()
	o.Health = new(fixedHealth)
	o.RoundTrips = new(RoundTrips)
	trans := NewTransport(t.Context(), s, c, o)
	t.Cleanup(func() {
		trans.Close()
		trans.CloseStreams()
	})

	return trans
}

// With the fast path, heartbeats would run the handler on the goroutine of their connection,
// concurrently with the main loop (hashicorp/raft issue 695). They must be delivered by Consumer
// like all messages, which the main loop reads.
func TestHeartbeatsUseMainLoop(t *testing.T) {
	a := testTransport(t, "a")
	b := testTransport(t, "b")
	fast := make(chan struct{}, 1)
	raft.Transport(b).SetHeartbeatHandler(func(rpc raft.RPC) {
		fast <- struct{}{}
		rpc.Respond(&raft.AppendEntriesResponse{}, nil)
	})
	answered := make(chan error, 1)
	go func() {
		// The library recognizes this as a heartbeat.
		heartbeat := raft.AppendEntriesRequest{Addr: []byte("a"), Term: 7}
		answered <- a.AppendEntries("b", b.LocalAddr(), &heartbeat, new(raft.AppendEntriesResponse))
	}()
	select {
	case rpc := <-b.Consumer():
		rpc.Respond(&raft.AppendEntriesResponse{Term: 7, Success: true}, nil)
	case <-fast:
		require.FailNow(t, "a heartbeat used the fast path")
	case <-time.After(patience):
		require.FailNow(t, "received no heartbeat")
	}
	require.NoError(t, <-answered)
}

// The wrapper must implement the optional interfaces of Raft transports.
func TestTransportKeepsOptionalInterfaces(t *testing.T) {
	var trans raft.Transport = testTransport(t, "a")
	_, ok := trans.(raft.WithPreVote)
	assert.True(t, ok, "no pre-vote: returning nodes would disturb the leader")
	_, ok = trans.(raft.WithClose)
	assert.True(t, ok, "Close is not available")
	_, err := trans.AppendEntriesPipeline("b", "127.0.0.1:1")
	assert.ErrorIs(t, err, raft.ErrPipelineReplicationNotSupported, "pipelining is enabled")
}

// A leader with a stalled disk must not send messages (hashicorp/raft issue 503).
func TestStalledLogSilencesTheLeader(t *testing.T) {
	a := testTransport(t, "a")
	b := testTransport(t, "b")
	a.Health = &fixedHealth{stalled: true}
	err := a.AppendEntries("b", b.LocalAddr(), &raft.AppendEntriesRequest{}, new(raft.AppendEntriesResponse))
	assert.ErrorIs(t, err, errStalled, "AppendEntries")
	err = a.RequestPreVote("b", b.LocalAddr(), &raft.RequestPreVoteRequest{}, new(raft.RequestPreVoteResponse))
	assert.ErrorIs(t, err, errDegraded, "RequestPreVote")
}
