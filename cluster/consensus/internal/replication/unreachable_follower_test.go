package replication

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// switchableHealth is a LogHealth that can change while a transport is running.
type switchableHealth struct{ stalled atomic.Bool }

func (h *switchableHealth) Stalled() bool { return h.stalled.Load() }

func (h *switchableHealth) Degraded() bool { return h.stalled.Load() }

// A failed message returns to the Raft library only when the follower is reachable again.
// Otherwise, the library would count further failures and pause for up to ten seconds after the
// follower has returned.
func TestFailedAppendsWaitForTheFollower(t *testing.T) {
	for _, tt := range []struct {
		rule   string
		args   raft.AppendEntriesRequest
		needed bool
		then   func(t *testing.T, a *Transport, needed *atomic.Bool, heartbeat func()) // makes the call return; nil: it does not wait
	}{
		{
			"until a heartbeat succeeds",
			raft.AppendEntriesRequest{Term: 7, PrevLogEntry: 5},
			true,
			func(_ *testing.T, _ *Transport, _ *atomic.Bool, heartbeat func()) { heartbeat() },
		},
		{
			"until the leader's term ends or the follower is removed",
			raft.AppendEntriesRequest{Term: 7, PrevLogEntry: 5},
			true,
			func(_ *testing.T, _ *Transport, needed *atomic.Bool, _ func()) { needed.Store(false) },
		},
		{
			"heartbeats do not wait",
			raft.AppendEntriesRequest{Term: 7},
			true,
			nil,
		},
		{
			"no waiting for former followers",
			raft.AppendEntriesRequest{Term: 7, PrevLogEntry: 5},
			false,
			nil,
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			a := testTransport(t, "a")
			b := testTransport(t, "b")
			health := new(switchableHealth)
			health.stalled.Store(true)
			a.Health = health
			var needed atomic.Bool
			needed.Store(tt.needed)
			a.IsReplicating = func(raft.ServerID, uint64) bool { return needed.Load() }

			failed := make(chan error, 1)
			go func() { failed <- a.AppendEntries("b", b.LocalAddr(), &tt.args, new(raft.AppendEntriesResponse)) }()
			if tt.then != nil {
				isWaiting := func() bool {
					a.mu.Lock()
					defer a.mu.Unlock()
					return a.reachable["b"] != nil
				}
				for end := time.Now().Add(patience); !isWaiting(); time.Sleep(time.Millisecond) {
					if time.Now().After(end) {
						t.Fatal("the call does not wait for the follower")
					}
				}
				select {
				case err := <-failed:
					t.Fatalf("the call failed immediately: %v", err)
				default:
				}
				tt.then(t, a, &needed, func() {
					health.stalled.Store(false)
					go func() {
						rpc := <-b.Consumer()
						rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil)
					}()
					err := a.AppendEntries("b", b.LocalAddr(), &raft.AppendEntriesRequest{Term: 7}, new(raft.AppendEntriesResponse))
					if err != nil {
						t.Error(err)
					}
				})
			}
			select {
			case err := <-failed:
				if !errors.Is(err, errStalled) {
					t.Errorf("got %v, want %v", err, errStalled)
				}
			case <-time.After(patience):
				t.Fatal("the call is still waiting")
			}
		})
	}
}
