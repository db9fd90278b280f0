package client

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// An older node would ignore these options, or read them as more.
func TestOlderNodesGetNoOptionThatTheyLack(t *testing.T) {
	rollback := func(o operator.ChangeOptions) func(*Client) error {
		return func(c *Client) error { _, err := c.RollbackWithOptions(t.Context(), record.Root, 1, o); return err }
	}
	transaction := func(begin string) func(*Client) error {
		return func(c *Client) error {
			_, err := c.SubmitLines(t.Context(), []string{begin, "REMOVE: a.test", "COMMIT"})
			return err
		}
	}
	setReverse := func(value string) func(*Client) error {
		op := record.Op{Kind: record.OpZoneSetting, Owner: record.Root, Type: record.ZoneReverse, Data: [][]byte{[]byte(value)}}
		return func(c *Client) error {
			_, err := c.Propose(t.Context(), []record.Change{{Ops: []record.Op{op}}})
			return err
		}
	}
	for _, tt := range []struct {
		rule  string
		level int // the first one that gets the request
		send  func(*Client) error
	}{
		{"force", 3, rollback(operator.ChangeOptions{Force: true})},
		{"force=guard", 7, rollback(operator.ChangeOptions{Force: true, ForceOnly: record.OverrideGuards})},
		{"force=owner", 7, rollback(operator.ChangeOptions{Force: true, ForceOnly: record.OverrideOwners, Confirm: time.Hour})},
		{"owner", 6, rollback(operator.ChangeOptions{Owner: "git"})},
		{"confirm", 5, rollback(operator.ChangeOptions{Confirm: time.Hour})},
		{"any route", 7, func(c *Client) error {
			_, err := Call[struct{}](t.Context(), c, "POST", "/eider/v1/changes?force=guard", nil)
			return err
		}},
		{"records of an owner", 6, func(c *Client) error {
			_, err := c.Records(t.Context(), Filter{OwnerID: "git"}, func(history.Record) error { return nil })
			return err
		}},
		{"records of a name", 3, func(c *Client) error {
			_, err := c.Records(t.Context(), Filter{Owner: record.Root}, func(history.Record) error { return nil })
			return err
		}},
		{"reverse=auto", 3, setReverse("auto")}, // its encoding states the level
		{"reverse=exclude", 7, setReverse("exclude")},
		{"a change with force=guard", 7, func(c *Client) error {
			ops := []record.Op{{Kind: record.OpTouch, Owner: record.Root}, record.OverrideGuards.Op()}
			_, err := c.Propose(t.Context(), []record.Change{{Ops: ops}})
			return err
		}},
		{"a transaction", 3, transaction("BEGIN")},
		{"a transaction with force", 5, transaction("BEGIN force")},
		{"a transaction with confirm", 5, transaction("BEGIN confirm=1m")},
		{"a transaction with a lease", 6, transaction("BEGIN expires=1h")},
		{"a transaction with force=owner", 7, transaction("BEGIN force=owner")},
	} {
		for level := 3; level <= 7; level++ {
			var received atomic.Bool
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				received.Store(r.URL.Path != "/v1/status")
				fmt.Fprintf(w, `{"id":"ns1","level":%d,"cluster_level":3,"end":true}`, level)
			}))
			node := New(server.Listener.Addr().String())
			err := tt.send(node) // lines end with the response of an HTTP server
			node.Close()
			server.Close()
			isRefused := err != nil && strings.HasPrefix(err.Error(), "node ns1 runs an older release")
			if isRefused != (level < tt.level) || (isRefused && received.Load()) {
				t.Errorf("%s at level %d: %v; received: %v", tt.rule, level, err, received.Load())
			}
		}
	}
}

func TestOlderNodeDoesNotPreviewAnExpectedRule(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/v1/status", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"level":8}`) })
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"id":"a"}`) })
	server := httptest.NewServer(mux)
	defer server.Close()
	sandbox, err := New(server.Listener.Addr().String()).OpenSandbox(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer sandbox.Close()
	_, refusal := sandbox.Client.RemoveExpectedRule(t.Context(), 1, "", "{}")
	if refusal == nil || !strings.Contains(refusal.Error(), "older release") {
		t.Errorf("got %v, want an error about the release", refusal)
	}
}
