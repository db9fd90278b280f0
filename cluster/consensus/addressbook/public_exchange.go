package addressbook

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// After a change, the pause between two rounds doubles from minRoundPause to maxRoundPause.
	minRoundPause = 500 * time.Millisecond
	maxRoundPause = time.Minute
	// recheckPause is the longest pause while a DNS port has stopped answering.
	recheckPause = 10 * time.Second
	// urgentPause is the longest pause while the silence of a node depends on the ports of others.
	urgentPause = 2 * time.Second
	// stepTimeout limits each step of a round.
	stepTimeout = 5 * time.Second
)

// Run exchanges announcements with the members, stores them while this node is the leader, and queries
// their DNS ports, until ctx ends. own returns the announcement of this node; it may look up names.
func (d *Directory) Run(ctx context.Context, own func(context.Context) Announcement) {
	var waiting sync.WaitGroup
	defer waiting.Wait()
	waiting.Go(func() { d.refreshOnceJoined(ctx) })
	for pause := minRoundPause; ; {
		withTimeout(ctx, func(ctx context.Context) { d.SetOwn(own(ctx)) })
		if c := d.cluster(); c != nil {
			d.runRound(ctx, c)
		}
		if d.ports.hasFailures() {
			pause = min(pause, recheckPause)
		}
		if d.isUrgent.Load() {
			pause = min(pause, urgentPause)
		}
		select {
		case <-ctx.Done():
			return
		case <-d.wake:
			pause = minRoundPause
		case <-time.After(pause):
			pause = min(2*pause, maxRoundPause)
		}
	}
}

// Refresh makes Run start a round.
func (d *Directory) Refresh() {
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// refreshOnceJoined waits for the first contact with a leader, which may need an approval.
func (d *Directory) refreshOnceJoined(ctx context.Context) {
	for pause := minRoundPause / 16; ; pause = min(2*pause, minRoundPause) {
		if c := d.cluster(); c != nil {
			if leader, _ := c.Role(); leader != "" {
				d.Refresh()
				return
			}
		}
		if !sleep.For(ctx, pause) {
			return
		}
	}
}

// SetOwn sets the announcement of this node.
func (d *Directory) SetOwn(a Announcement) {
	a.ProbeName = d.probeName
	if d.accept(a) {
		d.mu.Lock()
		defer d.mu.Unlock()
		clear(d.informed)
	}
}

// HandleRequest receives the announcement of another member, and returns that of this node.
func (d *Directory) HandleRequest(request []byte) ([]byte, error) {
	var a Announcement
	if err := json.Unmarshal(request, &a); err != nil {
		return nil, fmt.Errorf("invalid announcement: %w", err)
	}
	if a.ID != d.self && d.accept(a) {
		d.Refresh()
	}
	return json.Marshal(d.find(d.self, Stored{}))
}

func (d *Directory) accept(a Announcement) (isNew bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	isNew = !reflect.DeepEqual(d.announced[a.ID], a)
	d.announced[a.ID] = a
	return isNew
}

// runRound contacts the members that lack the announcement of this node, and those that it watches: a
// voter watches all members, a non-voter only the leader.
func (d *Directory) runRound(ctx context.Context, c Cluster) {
	leader, isVoter := c.Role()
	if leader == "" {
		d.ports.check(ctx, nil, nil)
		return
	}
	isWatched := func(id string) bool { return isVoter || id == leader }
	var responses map[string]Announcement
	withTimeout(ctx, func(ctx context.Context) { responses = d.exchange(ctx, c, isWatched) })
	withTimeout(ctx, func(ctx context.Context) {
		_ = c.StorePublicAddrs(ctx, func(s Stored) Stored { return s.with(d.confirmedAddrs(s, responses)) }) // the next round retries
	})
	users := map[netip.AddrPort]int{}
	for id := range c.Addresses() {
		for _, at := range d.Public(id) {
			users[at]++
		}
	}
	maps.DeleteFunc(responses, func(id string, _ Announcement) bool { return !isWatched(id) })
	if announced := d.find(leader, Stored{}); leader != d.self && announced.ProbeName != "" {
		responses[leader] = announced // its heartbeats show that it runs, even if the exchange has failed
	}
	d.ports.check(ctx, responses, func(at netip.AddrPort) bool { return users[at] > 1 })
}

// confirmedAddrs returns the public addresses to store. If a member has not responded, an earlier leader
// may know better than this one.
func (d *Directory) confirmedAddrs(stored Stored, responses map[string]Announcement) map[string][]netip.AddrPort {
	public := map[string][]netip.AddrPort{}
	for id := range d.members() {
		public[id] = stored.Members[id]
		if _, hasResponded := responses[id]; hasResponded || id == d.self {
			public[id] = d.find(id, stored).forClients()
		}
	}
	return public
}

// exchange sends the announcement of this node, and returns the responses.
func (d *Directory) exchange(ctx context.Context, c Cluster, isWatched func(id string) bool) map[string]Announcement {
	request, _ := json.Marshal(d.find(d.self, Stored{})) // all fields can be encoded
	members := c.Addresses()
	responses := map[string]Announcement{}
	var calls sync.WaitGroup

	d.mu.Lock()
	for id := range d.announced {
		if _, isMember := members[id]; !isMember {
			delete(d.announced, id)
			delete(d.informed, id)
		}
	}

	for id := range members {
		if id == d.self || (d.informed[id] && !isWatched(id)) {
			continue
		}
		calls.Go(func() {
			var a Announcement
			response, err := c.Send(ctx, id, request)
			if err == nil && json.Unmarshal(response, &a) == nil && a.ID == id {
				d.mu.Lock()
				defer d.mu.Unlock()
				d.announced[id] = a
				d.informed[id] = true
				responses[id] = a
			}
		})
	}
	d.mu.Unlock()
	calls.Wait()

	return responses
}

func withTimeout(ctx context.Context, step func(context.Context)) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	step(ctx)
}
