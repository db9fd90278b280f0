package api

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/api/signin"
	"github.com/eider-dns/eider/cluster/auth/fairshare"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// This file streams changes and the status of the nodes as server-sent events. One eventHub follows
// the cluster for all clients, and encodes each event once. Each request first sends the changes
// that its client has missed, and then the events of the hub that its caller may see. The ID of an
// event is a log index, after which a client continues when it reconnects.

const (
	// maxQueuedBatches is the number of event batches that a client may lag behind. Slower clients
	// are disconnected. They can reconnect and continue after their last event.
	maxQueuedBatches = 64
	// minChangeInterval is the minimum interval between two batches of changes.
	minChangeInterval = 50 * time.Millisecond
	// nodeInterval is the interval between two events with the status of the nodes.
	nodeInterval = time.Second
	// accessCheckInterval is the interval at which the permission of a client is checked again.
	accessCheckInterval = time.Second
)

// event is an encoded server-sent event. All subscribers share it, and must not modify it.
type event struct {
	index          uint64 // log index of the change; 0: not a change
	text           []byte
	zone           record.Name    // zone of the change; empty: not a change
	owner          record.OwnerID // the owner as which the change was made
	restrictedText []byte         // text for callers of role rules; nil: the same text

	change *history.ChangeEntry // encoded again for each caller of role rules; nil: not a change
	id     uint64               // the event ID in text; 0: none (see changeEvents)
}

// eventHub sends events to all subscribers. It follows the cluster only while there are subscribers.
type eventHub struct {
	admin *admin.Server

	mu          sync.Mutex
	subscribers map[chan []event]struct{}
	stop        context.CancelFunc // stops following the cluster
}

// subscribe returns a channel for all events from now on. The channel is closed if the subscriber
// is too slow.
func (hub *eventHub) subscribe() (events chan []event, err error) {
	hub.mu.Lock()
	defer hub.mu.Unlock()

	view, err := hub.admin.LocalView()
	if err != nil {
		return nil, endpoint.Errorf(http.StatusServiceUnavailable, "%v", err)
	}

	if hub.subscribers == nil {
		hub.subscribers = make(map[chan []event]struct{})
	}
	events = make(chan []event, maxQueuedBatches)
	hub.subscribers[events] = struct{}{}

	if len(hub.subscribers) == 1 { // the first subscriber; followChanges closes the view
		var ctx context.Context
		ctx, hub.stop = context.WithCancel(context.Background())
		go hub.followChanges(ctx, view)
		go hub.pollNodes(ctx)
	} else {
		view.Close()
	}
	return events, nil
}

func (hub *eventHub) unsubscribe(events chan []event) {
	hub.mu.Lock()
	defer hub.mu.Unlock()
	if _, found := hub.subscribers[events]; found {
		delete(hub.subscribers, events)
		hub.stopIfUnused()
	}
}

// stopIfUnused stops following the cluster after the last subscriber left. The caller holds mu.
func (hub *eventHub) stopIfUnused() {
	if len(hub.subscribers) == 0 {
		hub.stop()
	}
}

// publish sends events to all subscribers, and drops those whose queue is full. It ignores events of
// a goroutine whose ctx was canceled.
func (hub *eventHub) publish(ctx context.Context, events []event) {
	hub.mu.Lock()
	defer hub.mu.Unlock()
	if len(events) == 0 || ctx.Err() != nil {
		return
	}

	for subscriber := range hub.subscribers {
		select {
		case subscriber <- events:
		default:
			close(subscriber)
			delete(hub.subscribers, subscriber)
		}
	}
	hub.stopIfUnused()
}

// followChanges publishes the changes after the view before, as this node applies them. It takes
// ownership of that view, and runs until ctx is canceled.
func (hub *eventHub) followChanges(ctx context.Context, before store.Reader) {
	before = markerOf(before)
	defer func() { before.Close() }()
	for sleep.For(ctx, minChangeInterval) {
		if hub.admin.Applied(ctx, before.Index()+1) != nil {
			continue
		}

		current, err := hub.admin.LocalView()
		if err != nil {
			continue
		}

		changes, complete := history.Since(current, before)
		hub.publish(ctx, changeEvents(changes, complete, before.Index(), current.Index()))
		before.Close()
		before = markerOf(current)
	}
}

// markerOf releases all data of a view that history.Since does not need. The caller uses and closes
// the result in place of view.
func markerOf(view store.Reader) store.Reader {
	if v, ok := view.(*store.View); ok {
		return v.ZonesOnly()
	}
	return view
}

// pollNodes publishes the status of the nodes.
func (hub *eventHub) pollNodes(ctx context.Context) {
	for {
		pollCtx, cancel := context.WithTimeout(ctx, nodeInterval)
		status := hub.admin.Cluster(pollCtx)
		cancel()

		nodes := newEvent("nodes", 0, newClusterBody(status))
		nodes.restrictedText = newEvent("nodes", 0, restrictedStatus(status)).text
		hub.publish(ctx, []event{nodes})
		if !sleep.For(ctx, nodeInterval) {
			return
		}
	}
}

// newEvent returns an event with v as JSON. With an index, clients can continue after this event.
func newEvent(name string, index uint64, v any) event {
	data, err := json.Marshal(v)
	if err != nil {
		data = []byte("null") // all event types can be encoded
	}

	var b bytes.Buffer
	b.WriteString("event: " + name + "\n")
	if index > 0 {
		b.WriteString("id: " + strconv.FormatUint(index, 10) + "\n")
	}
	b.WriteString("data: ")
	b.Write(data)
	b.WriteString("\n\n")
	return event{index: index, text: b.Bytes()}
}

// gapEvent reports that the changes after a log index are no longer available, so that clients must
// reload their data.
type gapEvent struct {
	After uint64 `json:"after"`
	Index uint64 `json:"index"` // later changes follow as events
}

// changeEvents returns events for changes, oldest first. Only the last event of a log entry has an
// ID, so that a client that was disconnected in between receives all events of the entry again.
// If changes is not complete, the result is one gapEvent for the log indexes from after to index.
func changeEvents(changes []history.ChangeEntry, complete bool, after, index uint64) []event {
	if !complete {
		return []event{newEvent("gap", index, gapEvent{after, index})}
	}

	out := make([]event, 0, len(changes))
	for i := range changes {
		e := &changes[i]
		id := e.Index
		if i+1 < len(changes) && changes[i+1].Index == id {
			id = 0
		}

		event := newEvent("change", id, e)
		event.index = e.Index
		event.owner = e.OwnerID
		event.change = e
		event.id = id
		event.zone, _ = record.ParseName(e.Zone) // was formatted from a name
		out = append(out, event)
	}
	return out
}

// getWatch sends events until the client disconnects.
func (s *Server) getWatch(c *endpoint.Call) error {
	after, err := parseWatchStart(c)
	if err != nil {
		return err
	}

	release, err := acquireSlot(c.R.Context(), s.capacityFor(c.Caller).watchers, c.Caller)
	if err != nil {
		return err
	}
	defer release()

	// The subscription precedes the view, so that no change falls between them.
	events, err := s.events.subscribe()
	if err != nil {
		return err
	}
	defer s.events.unsubscribe(events)

	view, err := c.OpenView()
	if err != nil {
		return err
	}
	index := view.Index()
	initial := initialEvents(view, after)
	view.Close()

	c.ReleaseSlot() // the request only waits from now on
	fairshare.SetBusy(c.R.Context(), true)

	h := c.W.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("X-Accel-Buffering", "no") // disables buffering in proxies
	c.W.WriteHeader(http.StatusOK)
	if !sendEvents(c, initial, 0) {
		return nil
	}

	ticker := time.NewTicker(accessCheckInterval)
	defer ticker.Stop()
	for {
		select {
		case events, ok := <-events:
			if !ok || !sendEvents(c, events, index) {
				return nil
			}
		case <-ticker.C:
			role := c.Caller.Role
			if c.Caller, err = signin.Authorize(c.Env, c.Received, &c.Route.Route); err != nil || c.Caller.Role != role {
				return nil // the web interface reloads the role when the stream ends
			}
		case <-c.R.Context().Done():
			return nil
		}
	}
}

// parseWatchStart returns the log index after which a client wants events, or 0 for only new ones.
// The header of a client that reconnects overrides the parameter.
func parseWatchStart(c *endpoint.Call) (uint64, error) {
	after, err := uintParam(c, "after", 63) // at most 63 bits
	if err != nil {
		return 0, err
	}

	if text := c.R.Header.Get("Last-Event-ID"); text != "" {
		if after, err = strconv.ParseUint(text, 10, 63); err != nil {
			return 0, endpoint.Invalidf("Last-Event-ID: invalid log index %.40q", text)
		}
	}
	return after, nil
}

// initialEvents returns the start of a stream: the delay before a reconnection, the changes after an
// index, and the index of the view.
func initialEvents(view store.Reader, after uint64) []event {
	index := view.Index()
	events := []event{{text: []byte("retry: 1000\n\n")}} // milliseconds

	if after > 0 && after != index {
		changes, complete := history.After(endpoint.Unrestricted(view), after)
		missed := slices.DeleteFunc(changeEvents(changes, complete, after, index), func(e event) bool {
			return e.change != nil && endpoint.IsOfFormerZone(view, e.zone, e.change.Index)
		})
		events = append(events, missed...)
	}

	return append(events, event{text: []byte("id: " + strconv.FormatUint(index, 10) + "\n\n")})
}

// sendEvents sends events, except changes up to the log index after and invisible changes.
// It returns false if the client has disconnected.
func sendEvents(c *endpoint.Call, events []event, after uint64) bool {
	var b []byte
	var sees history.Visibility // nil: the caller sees all changes
	if c.IsRestricted() {
		view, err := c.Admin.LocalView()
		if err != nil {
			return false
		}
		defer view.Close()
		sees = endpoint.VisibilityOf(c.Restrict(view))
	}

	for _, e := range events {
		switch {
		case e.index != 0 && e.index <= after, e.zone != "" && sees != nil && !sees(e.zone, e.owner):
			// Skipped: the change precedes the start of the stream, or the caller may not see it.
		case e.change != nil && sees != nil:
			change := *e.change
			sees.Entry(&change)
			b = append(b, newEvent("change", e.id, &change).text...)
		case e.restrictedText != nil && c.IsRestricted():
			b = append(b, e.restrictedText...)
		default:
			b = append(b, e.text...)
		}
	}

	if len(b) == 0 {
		return true
	}

	c.ExtendWriteDeadline()
	_, err := c.W.Write(b)
	return err == nil && http.NewResponseController(c.W).Flush() == nil
}
