package client

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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

	tests := []struct {
		rule  string
		level int // the first one that gets the request
		send  func(*Client) error
	}{
		{rule: "force", level: 3, send: rollback(operator.ChangeOptions{Force: true})},
		{rule: "force=guard", level: 7, send: rollback(operator.ChangeOptions{Force: true, ForceOnly: record.OverrideGuards})},
		{
			rule:  "force=owner",
			level: 7,
			send:  rollback(operator.ChangeOptions{Force: true, ForceOnly: record.OverrideOwners, Confirm: time.Hour}),
		},
		{rule: "owner", level: 6, send: rollback(operator.ChangeOptions{Owner: "git"})},
		{rule: "confirm", level: 5, send: rollback(operator.ChangeOptions{Confirm: time.Hour})},
		{
			rule:  "any route",
			level: 7,
			send: func(c *Client) error {
				_, err := Call[struct{}](t.Context(), c, "POST", "/eider/v1/changes?force=guard", nil)
				return err
			},
		},
		{
			rule:  "records of an owner",
			level: 6,
			send: func(c *Client) error {
				_, err := c.Records(t.Context(), Filter{OwnerID: "git"}, func(history.Record) error { return nil })
				return err
			},
		},
		{
			rule:  "records of a name",
			level: 3,
			send: func(c *Client) error {
				_, err := c.Records(t.Context(), Filter{Owner: record.Root}, func(history.Record) error { return nil })
				return err
			},
		},
		{
			rule:  "changes without routine ones",
			level: 14,
			send: func(c *Client) error {
				_, err := c.Changes(t.Context(), history.Filter{NoRoutine: true}, func(history.ChangeEntry) error { return nil })
				return err
			},
		},
		{rule: "reverse=auto", level: 3, send: setReverse("auto")}, // its encoding states the level
		{rule: "reverse=exclude", level: 7, send: setReverse("exclude")},
		{
			rule:  "a change with force=guard",
			level: 7,
			send: func(c *Client) error {
				ops := []record.Op{{Kind: record.OpTouch, Owner: record.Root}, record.OverrideGuards.Op()}
				_, err := c.Propose(t.Context(), []record.Change{{Ops: ops}})
				return err
			},
		},
		{rule: "a transaction", level: 3, send: transaction("BEGIN")},
		{rule: "a transaction with force", level: 5, send: transaction("BEGIN force")},
		{rule: "a transaction with confirm", level: 5, send: transaction("BEGIN confirm=1m")},
		{rule: "a transaction with a lease", level: 6, send: transaction("BEGIN expires=1h")},
		{rule: "a transaction with force=owner", level: 7, send: transaction("BEGIN force=owner")},
	}

	for _, tt := range tests {
		for level := 3; level <= 7; level++ {
			t.Run(fmt.Sprintf("%s at level %d", tt.rule, level), func(t *testing.T) {
				var received atomic.Bool
				server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					received.Store(r.URL.Path != "/v1/status")
					fmt.Fprintf(w, `{"id":"ns1","level":%d,"cluster_level":3,"end":true}`, level)
				}))

				node := New(server.Listener.Addr().String())
				err := tt.send(node) // lines end with the response of an HTTP server
				node.Close()
				server.Close()

				if level < tt.level {
					assert.Regexp(t, "^node ns1 runs an older release", err)
					assert.False(t, received.Load(), "whether the node got the request")
				} else {
					assert.NotContains(t, fmt.Sprint(err), "runs an older release")
				}
			})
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
	require.NoError(t, err)
	defer sandbox.Close()
	_, refusal := sandbox.Client.RemoveRuleWith(t.Context(), 1, RuleRemoval{Expected: "{}"})
	assert.ErrorContains(t, refusal, "older release", "got %v, want an error about the release", refusal)
}

// Clients of later releases recognize this release as too old only by the wording of its error.
func TestChangeOfALaterLevelIsRecognizedAsUnsupported(t *testing.T) {
	const laterLevel = 255
	_, err := record.DecodeChange([]byte{laterLevel})
	require.Error(t, err)

	assert.True(t, IsUnsupportedChange(&RequestError{Text: err.Error()}), err)
}
