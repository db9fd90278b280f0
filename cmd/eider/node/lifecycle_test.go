package node

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/config"
)

// logHook is a slog.Handler that calls a function for each message. The part that logs it waits, so
// the function sees the node at that point of its start or stop.
type logHook func(message string)

func (h logHook) Enabled(context.Context, slog.Level) bool { return true }
func (h logHook) WithAttrs([]slog.Attr) slog.Handler       { return h }
func (h logHook) WithGroup(string) slog.Handler            { return h }

func (h logHook) Handle(_ context.Context, r slog.Record) error {
	h(r.Message)
	return nil
}

// singleNodeSettings returns the settings of a cluster of one node on loopback.
func singleNodeSettings(t *testing.T, log slog.Handler) *Settings {
	t.Helper()
	dir, err := os.MkdirTemp("", "eider-") // the path of t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })

	conf := config.Default()
	conf.Limits.TuneThreads = false
	self := &conf.Nodes[0]
	self.RaftLoc = "127.0.0.1:0"
	self.QueryLoc = []string{"127.0.0.1:0"}
	self.DataDir = dir
	self.AdminLoc = filepath.Join(dir, config.AdminSocketName)
	return &Settings{Config: conf, Node: *self, Log: slog.New(log)}
}

func TestQueriesAreAnsweredFromBeforeRaftUntilTheLastCheckpoint(t *testing.T) {
	var n *Node
	query := func(when string) {
		client := dns.Client{Timeout: time.Minute}
		if _, _, err := client.Exchange(new(dns.Msg).SetQuestion("example.org.", dns.TypeSOA), n.dns.Addrs()[0].String()); err != nil {
			t.Errorf("%s, a query gets no response: %v", when, err)
		}
	}

	var sawRaftStart, sawCheckpoint atomic.Bool
	n = newNode(singleNodeSettings(t, logHook(func(message string) {
		switch message {
		case "initial configuration":
			sawRaftStart.Store(true)
			query("while Raft starts")
			if _, err := os.Stat(n.settings.Node.AdminLoc); err != nil {
				t.Errorf("Raft starts before all sockets are open: %v", err)
			}
		case "checkpoint written":
			sawCheckpoint.Store(true)
			query("during a checkpoint")
		}
	})))

	if err := n.start(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := n.input.waitReady(t.Context()); err != nil {
		t.Error(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if err := n.stop(ctx); err != nil {
		t.Error(err)
	}
	if !sawRaftStart.Load() || !sawCheckpoint.Load() {
		t.Errorf("saw the start of Raft: %t, a checkpoint: %t", sawRaftStart.Load(), sawCheckpoint.Load())
	}
}
