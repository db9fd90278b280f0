package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// fakeNode serves the reads that failover needs, and passes other requests to serve. It responds to
// nothing once hangs is set.
func fakeNode(t *testing.T, hangs *atomic.Bool, serve http.HandlerFunc) *Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		switch {
		case hangs.Load():
			<-r.Context().Done()
		case r.URL.Path == "/v1/status":
			fmt.Fprint(w, `{"leader":"0"}`)
		case r.URL.Path == "/v1/trials":
			fmt.Fprint(w, "[]")
		default:
			serve(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return New(server.Listener.Addr().String())
}

func TestOnlySafeRequestsMoveToAnotherNode(t *testing.T) {
	call := func(method, path string) func(*Client) error {
		return func(c *Client) error { _, err := Call[struct{}](t.Context(), c, method, path, nil); return err }
	}
	propose := func(c *Client) error { _, err := c.Propose(t.Context(), []record.Change{{}}); return err }

	tests := []struct {
		rule           string
		send           func(*Client) error
		hangs, refuses bool // the first node hangs instead of closing the connection; the second one responds with 401
		moves, unknown bool
	}{
		{rule: "a read", send: call("GET", "/v1/keys"), moves: true},
		{rule: "a change", send: call("POST", "/v1/keys"), moves: true},
		{rule: "a change at a node that hangs", send: call("POST", "/v1/keys"), hangs: true, moves: true},
		{rule: "a refusal says nothing about the first attempt", send: propose, refuses: true, moves: true, unknown: true},
		{rule: "an unlisted route", send: call("POST", "/eider/v1/other"), unknown: true},
		{rule: "a request about the node", send: call("POST", "/v1/members/leave"), unknown: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			var hangs, moved atomic.Bool
			var firstID atomic.Value
			nodes := []*Client{
				fakeNode(t, &hangs, func(_ http.ResponseWriter, r *http.Request) {
					firstID.Store(r.Header.Get(RequestHeader))
					hangs.Store(tt.hangs)
					if tt.hangs {
						<-r.Context().Done()
					}
					panic(http.ErrAbortHandler)
				}),
				fakeNode(t, new(atomic.Bool), func(w http.ResponseWriter, r *http.Request) {
					moved.Store(true)
					assert.Equal(t, strings.Replace(firstID.Load().(string), "/0", "/1", 1), r.Header.Get(RequestHeader))

					switch {
					case tt.refuses:
						w.WriteHeader(http.StatusUnauthorized)
					case r.URL.Path == "/v1/propose":
						_, _ = w.Write(AppendResultFrames(nil, 1, []record.Result{{Status: record.OK}}, nil))
					default:
						fmt.Fprint(w, "{}")
					}
				}),
			}

			c := Select(t.Context(), nodes[:1], KnowsLeader).WithFailover(t.Context(), nodes)
			defer c.Close()

			err := tt.send(c)

			assert.Equal(t, tt.moves, moved.Load())
			if tt.unknown {
				assert.ErrorIs(t, err, operator.ErrUnknown)
			} else {
				assert.NoError(t, err)
			}
		})
	}
}

func TestWorkOnOneNodeStartsAgainOnAnother(t *testing.T) {
	var hangs atomic.Bool
	serve := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }
	nodes := []*Client{fakeNode(t, &hangs, serve), fakeNode(t, new(atomic.Bool), serve)}
	c := Select(t.Context(), nodes[:1], KnowsLeader).WithFailover(t.Context(), nodes)
	defer c.Close()

	hangs.Store(true)
	var used []string
	err := c.OnOneNode(t.Context(), func(ctx context.Context, node *Client) error {
		used = append(used, node.Addr())
		_, err := Call[struct{}](ctx, node, http.MethodPost, "/eider/v1/other", nil)
		return err
	})

	require.NoError(t, err)
	assert.Equal(t, nodes[0].Addr(), used[0])
	assert.Equal(t, nodes[1].Addr(), used[len(used)-1])
}

// A second attempt could not settle the first one, and would turn "not done" into an unknown outcome.
func TestChangeIsNotRepeatedWithoutALeader(t *testing.T) {
	var changes atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			changes.Add(1)
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, `{}`)
	}))
	defer server.Close()

	nodes := []*Client{New(server.Listener.Addr().String()), New(server.Listener.Addr().String())}
	c := Select(t.Context(), nodes[:1], KnowsLeader).WithFailover(t.Context(), nodes)
	defer c.Close()

	_, err := Call[struct{}](t.Context(), c, http.MethodPost, "/v1/keys", nil)

	require.Error(t, err)
	assert.NotErrorIs(t, err, operator.ErrUnknown)
	assert.EqualValues(t, 1, changes.Load())
}
