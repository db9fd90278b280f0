package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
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

// newConstructedNode returns a node of which no step has started.
func newConstructedNode(t *testing.T) *Node {
	t.Helper()
	n := newNode(singleNodeSettings(t, slog.DiscardHandler))
	if err := n.openResources(); err != nil {
		t.Fatal(err)
	}
	if err := n.construct(); err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		if err := n.cleanUp(nil); err != nil {
			t.Error(err)
		}
	})
	return n
}

// No step is stopped here, so synctest would find a goroutine that a constructor has started.
func TestConstructionStartsNothingAndLeavesNoDependencyNil(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		optional := []string{
			"Node.stopCatchUp", "Node.raft.node", "Node.certs.keys", "Node.certs.httpCert", "Node.certs.queryCert", "Node.taps.sender",
		}
		n := newConstructedNode(t)
		isVisited := map[uintptr]bool{reflect.ValueOf(n.settings).Pointer(): true}

		var check func(path string, v reflect.Value)
		check = func(path string, v reflect.Value) {
			if v.Kind() != reflect.Pointer && v.Kind() != reflect.Func {
				return
			}
			if v.IsNil() {
				if !slices.Contains(optional, path) {
					t.Errorf("%s is nil; construct it earlier, and pass it", path)
				}
				return
			}

			isPart := v.Kind() == reflect.Pointer && v.Type().Elem().PkgPath() == reflect.TypeFor[Node]().PkgPath()
			if !isPart || isVisited[v.Pointer()] {
				return
			}
			isVisited[v.Pointer()] = true
			for field, value := range v.Elem().Fields() {
				check(path+"."+field.Name, value)
			}
		}
		check("Node", reflect.ValueOf(n))
	})
}

func TestEveryStepCanBeStoppedWithoutHavingStarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if err := stopSteps(t.Context(), newConstructedNode(t).orderedSteps()); err != nil {
			t.Error(err)
		}
	})
}

// A new step need not be listed here.
func TestOrderOfStartingAndStopping(t *testing.T) {
	wantStarts := []string{
		"DNS sockets", "dnstap", "first staleness", "cookie secrets", "public addresses", "literal own addresses", "health checks",
		"NOTIFY", "admin and HTTP sockets", "systemd", "Raft and answers",
	}
	wantStops := []string{
		"systemd", "catching up", "stored settings", "configuration file",
		"HTTPS", "HTTP listeners", "admin server", "DNS UPDATE", "Kerberos", "transfers out", "NOTIFY",
		"leases", "catalogs", "transfers in", "validator", "signer", "health checks", "ALIAS targets", "PTR records", "own addresses",
		"backup schedule", "background jobs", "public addresses", "comparisons of catalogs", "cookie secrets",
		"Raft", "last checkpoint", "staleness", "DNS sockets", "dnstap", "query recorders", "running backup",
	}

	var calls []string
	recorded := func(name string, original action, wanted []string) action {
		if original == nil || !slices.Contains(wanted, name) {
			return nil
		}
		return call(func() { calls = append(calls, name) })
	}
	steps := newConstructedNode(t).orderedSteps()
	for i, s := range steps {
		steps[i].start = recorded(s.name, s.start, wantStarts)
		steps[i].stop = recorded(s.name, s.stop, wantStops)
	}

	err := errors.Join(startSteps(t.Context(), steps), stopSteps(t.Context(), steps))
	if want := slices.Concat(wantStarts, wantStops); err != nil || !slices.Equal(calls, want) {
		t.Errorf("error: %v\ngot  %q\nwant %q", err, calls, want)
	}
}

func TestQueriesGetTimeToDrainAfterASlowCheckpointHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wait := func(ctx context.Context) { <-ctx.Done() }
		fail := func(ctx context.Context) error {
			wait(ctx)
			return os.ErrInvalid
		}
		ctx, cancel := context.WithTimeout(t.Context(), stopTimeout)
		defer cancel()

		start := time.Now()
		err := stopSteps(ctx, []step{{stop: withoutError(wait)}, {stop: withoutError(wait)}, {stop: fail, mayOverrun: true}})
		if took := time.Since(start); took != stopTimeout+drainTimeout || !errors.Is(err, os.ErrInvalid) {
			t.Errorf("the stop took %v, and returned %v", took, err)
		}
	})
}
