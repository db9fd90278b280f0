package core_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A watcher receives each change once and in order, even after it reconnects to another node. It
// gets a gap event if the journal is too short.
func (a *nativeAPI) watches(t *testing.T) {
	a.Request(t, 200, "POST", "changes?wait=all", `{"ops":[{"do":"create-zone","name":"seen.test."}]}`, nil)
	lastID := ""
	n := 0
	step := func(zone string) {
		n++
		a.Request(t, 200, "POST", "changes?wait=all",
			fmt.Sprintf(`{"ops":[{"do":"replace","name":"www.%s","type":"A","ttl":60,"records":["192.0.2.%d"]}],"reason":"step %[2]d"}`,
				zone, n),
			nil)
	}

	wantChanges := func(events chan ServerSentEvent, from int) {
		t.Helper()
		for i := from; i <= n; i++ {
			var c zoneChange
			require.NoError(t, json.Unmarshal([]byte(NextEvent(t, events, "change", &lastID).Data), &c))
			want := fmt.Sprintf("token robot: step %d", i)
			require.Equal(t, "seen.test.", c.Zone, "event for change %d", i)
			require.Equal(t, want, c.By, "event for change %d", i)
			require.Equal(t, 1, c.Added, "event for change %d", i)
		}
	}

	events, stop := a.Watch(t, a.Cluster.Nodes[0], "")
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

	testenv.Until(t, "the nodes event has rcode counts", func() bool {
		a.Cluster.Nodes[0].Data("www.seen.test.", dns.TypeA)
		require.NoError(t, json.Unmarshal([]byte(NextEvent(t, events, "nodes", &lastID).Data), &nodes))
		return len(nodes.Nodes) == 3 && nodes.Nodes[0].Rcodes["NOERROR"] > 0
	})
	stop()

	// Another node continues after the last event.
	for range 4 {
		step("seen.test.")
	}
	events, stop = a.Watch(t, a.Cluster.Nodes[1], lastID)
	wantChanges(events, 4)
	step("seen.test.")
	wantChanges(events, n)
	stop()

	// A journal that is too short causes a gap event.
	a.Request(t, 200, "PATCH", "zones/seen.test/settings?wait=all", `{"journal":"count:2"}`, nil)
	for range 4 {
		step("seen.test.")
	}
	events, stop = a.Watch(t, a.Cluster.Nodes[2], lastID)
	NextEvent(t, events, "gap", &lastID)
	step("seen.test.")
	wantChanges(events, n)
	stop()

	a.Request(t, 422, "GET", "watch?after=now", "", nil)

	// The number of streams is limited.
	for range 16 {
		a.Watch(t, a.Cluster.Nodes[0], "")
	}
	client := APIClient{T: t, Node: a.Cluster.Nodes[0], Token: a.Token}
	status, body, _ := client.Do("GET", "/eider/v1/watch", "")
	assert.Equal(t, http.StatusTooManyRequests, status, "stream beyond the limit: %s", body)
}
