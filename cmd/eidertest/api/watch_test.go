package api_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// serverSentEvent is an event of /eider/v1/watch.
type serverSentEvent struct {
	Name, ID, Data string
}

// watch streams a node's events after lastID until stop is called or the test ends.
func (o *nativeAPI) watch(t *testing.T, node *eidertest.Node, lastID string) (events chan serverSentEvent, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	req, err := http.NewRequestWithContext(ctx, "GET", "http://"+node.HTTP+"/eider/v1/watch", nil)
	Must(t, err)
	req.Header.Set("X-API-Key", o.token)
	if lastID != "" {
		req.Header.Set("Last-Event-ID", lastID)
	}
	res, err := http.DefaultClient.Do(req) //nolint:bodyclose // closed by stop
	Must(t, err)
	if got := res.Header.Get("Content-Type"); res.StatusCode != http.StatusOK || got != "text/event-stream" {
		t.Fatalf("got the status %d and the type %s, want 200 and text/event-stream", res.StatusCode, got)
	}
	events = make(chan serverSentEvent, 1000)
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer close(events)
		var e serverSentEvent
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
				e = serverSentEvent{}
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

// nextEvent returns the next event with the given name and updates lastID.
func nextEvent(t *testing.T, events chan serverSentEvent, name string, lastID *string) serverSentEvent {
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
			if time.Duration(seconds)*time.Second > eidertest.Patience {
				t.Fatalf("no %s event", name)
			}
		}
		if e.Name == "gap" || e.Name == "change" {
			t.Fatalf("got %+v, want a %s event", e, name)
		}
	}
	t.Fatalf("the stream ended before a %s event", name)
	return serverSentEvent{}
}

// A watcher receives each change once and in order, even after it reconnects to another node. It
// gets a gap event if the journal is too short.
func (o *nativeAPI) watches(t *testing.T) {
	o.request(t, 200, "POST", "changes?wait=all", `{"ops":[{"do":"create-zone","name":"seen.test."}]}`, nil)
	lastID := ""
	n := 0
	step := func(zone string) {
		n++
		o.request(t, 200, "POST", "changes?wait=all",
			fmt.Sprintf(`{"ops":[{"do":"replace","name":"www.%s","type":"A","ttl":60,"records":["192.0.2.%d"]}],"reason":"step %[2]d"}`,
				zone, n),
			nil)
	}

	wantChanges := func(events chan serverSentEvent, from int) {
		t.Helper()
		for i := from; i <= n; i++ {
			var c zoneChange
			Must(t, json.Unmarshal([]byte(nextEvent(t, events, "change", &lastID).Data), &c))
			want := fmt.Sprintf("token robot: step %d", i)
			require.Equal(t, "seen.test.", c.Zone, "event for change %d", i)
			require.Equal(t, want, c.By, "event for change %d", i)
			require.Equal(t, 1, c.Added, "event for change %d", i)
		}
	}

	events, stop := o.watch(t, o.c.Nodes[0], "")
	for range 3 {
		step("seen.test.")
	}
	wantChanges(events, 1)

	var nodes struct {
		Nodes []struct {
			ID, Role string
			Rcodes   map[string]float64
		}
	}

	Must(t, eidertest.Until("the nodes event has rcode counts", func() bool {
		o.c.Nodes[0].Data("www.seen.test.", dns.TypeA)
		Must(t, json.Unmarshal([]byte(nextEvent(t, events, "nodes", &lastID).Data), &nodes))
		return len(nodes.Nodes) == 3 && nodes.Nodes[0].Rcodes["NOERROR"] > 0
	}))
	stop()

	// Another node continues after the last event.
	for range 4 {
		step("seen.test.")
	}
	events, stop = o.watch(t, o.c.Nodes[1], lastID)
	wantChanges(events, 4)
	step("seen.test.")
	wantChanges(events, n)
	stop()

	// A journal that is too short causes a gap event.
	o.request(t, 200, "PATCH", "zones/seen.test/settings?wait=all", `{"journal":"count:2"}`, nil)
	for range 4 {
		step("seen.test.")
	}
	events, stop = o.watch(t, o.c.Nodes[2], lastID)
	nextEvent(t, events, "gap", &lastID)
	step("seen.test.")
	wantChanges(events, n)
	stop()

	o.request(t, 422, "GET", "watch?after=now", "", nil)

	// The number of streams is limited.
	for range 16 {
		o.watch(t, o.c.Nodes[0], "")
	}
	client := APIClient{T: t, Node: o.c.Nodes[0], Token: o.token}
	status, body, _ := client.Do("GET", "/eider/v1/watch", "")
	assert.Equal(t, http.StatusTooManyRequests, status, "stream beyond the limit: %s", body)
}
