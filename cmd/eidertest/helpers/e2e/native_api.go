package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// NativeAPI is a client for /eider/v1 that rotates over three nodes.
type NativeAPI struct {
	Cluster  *eidertest.Cluster
	Token    string
	requests int
}

// Request sends a request to the next node, checks the status and decodes the response.
func (a *NativeAPI) Request(t *testing.T, status int, method, path, body string, into any, headers ...string) http.Header {
	t.Helper()
	a.requests++
	client := APIClient{T: t, Node: a.Cluster.Nodes[a.requests%3], Token: a.Token}
	got, text, header := client.Do(method, "/eider/v1/"+path, body, headers...)
	require.Equal(t, status, got, "%s %s %s: %d %s", method, path, body, got, text)
	if into != nil {
		require.NoError(t, json.Unmarshal([]byte(text), into))
	}
	return header
}

// ServerSentEvent is an event of /eider/v1/watch.
type ServerSentEvent struct {
	Name, ID, Data string
}

// Watch streams a node's events after lastID until stop is called or the test ends.
func (a *NativeAPI) Watch(t *testing.T, node *eidertest.Node, lastID string) (events chan ServerSentEvent, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	req, err := http.NewRequestWithContext(ctx, "GET", "http://"+node.HTTP+"/eider/v1/watch", nil)
	require.NoError(t, err)
	req.Header.Set("X-API-Key", a.Token)
	if lastID != "" {
		req.Header.Set("Last-Event-ID", lastID)
	}
	res, err := http.DefaultClient.Do(req) //nolint:bodyclose // closed by stop
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, res.StatusCode)
	require.Equal(t, "text/event-stream", res.Header.Get("Content-Type"))
	events = make(chan ServerSentEvent, 1000)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer close(events)
		var e ServerSentEvent
		for lines := bufio.NewScanner(res.Body); lines.Scan(); {
			key, value, _ := strings.Cut(lines.Text(), ": ")
			switch key {
			case "event":
				e.Name = value
			case "id":
				e.ID = value
			case "data":
				e.Data = value
			case "":
				events <- e
				e = ServerSentEvent{}
			}
		}
	}()
	stop = func() {
		cancel()
		res.Body.Close()
		<-done
	}
	t.Cleanup(stop)
	return events, stop
}

// NextEvent returns the next event with the given name and updates lastID.
func NextEvent(t *testing.T, events chan ServerSentEvent, name string, lastID *string) ServerSentEvent {
	t.Helper()
	seconds := 0
	for e := range events {
		if e.ID != "" {
			*lastID = e.ID
		}
		if e.Name == name {
			return e
		}
		if e.Name == "nodes" {
			seconds++
			require.LessOrEqual(t, time.Duration(seconds)*time.Second, eidertest.Patience, "no %s event", name)
		}
		require.NotContains(t, []string{"gap", "change"}, e.Name, "got %+v, want a %s event", e, name)
	}
	require.FailNow(t, "the stream ended before a "+name+" event")
	return ServerSentEvent{}
}
