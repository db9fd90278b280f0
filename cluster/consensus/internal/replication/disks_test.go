package replication

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

func diskText(disk byte) string { return fmt.Sprintf("%x", [16]byte{disk}) }

// diskPair is a leader, and its follower "b" with disk 1, which accepts every message.
type diskPair struct {
	leader, follower *Transport
	counted          atomic.Value // the disk that the leader counts
	received         atomic.Int32
	isReplacedNext   atomic.Bool // the leader counts disk 2 before the next response
}

func newDiskPair(t *testing.T) *diskPair {
	p := &diskPair{follower: testTransportWith(t, openGate{"b", 1}, Options{})}
	p.counted.Store(diskText(1))
	o := Options{
		Spawn:      func(f func()) { go f() },
		CountsDisk: func(_ raft.ServerID, disk string) bool { return disk == p.counted.Load() },
		CallSnapshot: func(ctx context.Context, to raft.ServerAddress, payload []byte) ([]byte, error) {
			conn, err := p.leader.stream.Dial(to, time.Minute) // the handshake checks the disk, as that of a call does
			if err != nil {
				return nil, peerconn.RemoteError(err.Error())
			}
			defer conn.Close()
			return p.follower.ReceiveSnapshot(ctx, payload)
		},
	}
	p.leader = locatingTransport(t, openGate{id: "a"}, o, func(string) string { return string(p.follower.LocalAddr()) })

	go func() {
		for {
			select {
			case rpc := <-p.follower.Consumer():
				p.respond(rpc)
			case <-t.Context().Done():
				return
			}
		}
	}()
	return p
}

func (p *diskPair) respond(rpc raft.RPC) {
	p.received.Add(1)
	if p.isReplacedNext.Load() {
		p.counted.Store(diskText(2))
	}

	switch rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		rpc.Respond(&raft.AppendEntriesResponse{Term: 1, Success: true}, nil)
	case *raft.RequestVoteRequest:
		rpc.Respond(&raft.RequestVoteResponse{Term: 1, Granted: true}, nil)
	case *raft.RequestPreVoteRequest:
		rpc.Respond(&raft.RequestPreVoteResponse{Term: 1, Granted: true}, nil)
	case *raft.InstallSnapshotRequest:
		_, err := io.Copy(io.Discard, rpc.Reader)
		rpc.Respond(&raft.InstallSnapshotResponse{Term: 1, Success: true}, err)
	default:
		rpc.Respond(&raft.TimeoutNowResponse{}, nil)
	}
}

func (p *diskPair) address(disk byte) raft.ServerAddress {
	return raftlog.Bind(string(p.follower.LocalAddr()), diskText(disk))
}

// messages send each kind of message to follower "b".
var messages = map[string]func(*Transport, raft.ServerAddress) error{
	"heartbeat": func(t *Transport, to raft.ServerAddress) error {
		return t.AppendEntries("b", to, &raft.AppendEntriesRequest{Term: 1}, new(raft.AppendEntriesResponse))
	},
	"append": func(t *Transport, to raft.ServerAddress) error {
		return t.AppendEntries("b", to, &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1}, new(raft.AppendEntriesResponse))
	},
	"vote": func(t *Transport, to raft.ServerAddress) error {
		return t.RequestVote("b", to, &raft.RequestVoteRequest{Term: 1}, new(raft.RequestVoteResponse))
	},
	"pre-vote": func(t *Transport, to raft.ServerAddress) error {
		return t.RequestPreVote("b", to, &raft.RequestPreVoteRequest{Term: 1}, new(raft.RequestPreVoteResponse))
	},
	"snapshot": func(t *Transport, to raft.ServerAddress) error {
		request := &raft.InstallSnapshotRequest{Term: 1, Size: 1}
		return t.InstallSnapshot("b", to, request, new(raft.InstallSnapshotResponse), strings.NewReader("x"))
	},
	"transfer": func(t *Transport, to raft.ServerAddress) error {
		return t.TimeoutNow("b", to, &raft.TimeoutNowRequest{}, new(raft.TimeoutNowResponse))
	},
}

func TestMessagesReachOnlyTheAddressedDisk(t *testing.T) {
	for name, send := range messages {
		t.Run(name, func(t *testing.T) {
			p := newDiskPair(t)
			require.NoError(t, send(p.leader, p.address(1))) // leaves a connection in the pool

			p.counted.Store(diskText(2))
			err := send(p.leader, p.address(2))

			assert.ErrorContains(t, err, "different data directory")
			assert.EqualValues(t, 1, p.received.Load())
		})
	}
}

func TestLateResponseOfAReplacedDiskDoesNotCount(t *testing.T) {
	voters := raft.Configuration{Servers: []raft.Server{{ID: "a"}, {ID: "b"}}}
	for name, send := range messages {
		t.Run(name, func(t *testing.T) {
			p := newDiskPair(t)
			start := time.Now().Add(-time.Second)
			p.isReplacedNext.Store(true)
			assert.ErrorIs(t, send(p.leader, p.address(1)), errOtherDisk)
			assert.False(t, p.leader.IsTermConfirmed(voters, 1, start), "the response confirms a read")
			assert.False(t, p.leader.HasQuorumSince(voters, "a", start), "the response extends the lease")
		})
	}
}

func TestPipelineOfAReplacedDiskDoesNotCount(t *testing.T) {
	p := newDiskPair(t)
	require.NoError(t, messages["append"](p.leader, p.address(1))) // starts the pipeline
	n := p.leader.Notifier
	require.True(t, n.HasEntries("b", 1, 1), "the first acknowledgement does not count")
	n.mu.Lock()
	f := n.followers["b"]
	stopped := f.pipeline.stopped
	n.mu.Unlock()

	p.isReplacedNext.Store(true)
	n.AppendParallel(raftlog.End{Index: 1, Term: 1}, []*raft.Log{{Index: 2, Term: 1}})
	select {
	case <-stopped:
	case <-time.After(patience):
		require.FailNow(t, "the pipeline still runs")
	}

	assert.EqualValues(t, 1, n.matchIndex("b"))
	assert.False(t, n.HasEntries("b", 1, 1), "the acknowledgements of disk 1 count for disk 2")
}
