package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/store/record"
)

const (
	// behindAfter is the time for which a secondary may lack a change before it is reported as
	// behind. Most need a second or two.
	behindAfter = 10 * time.Second
	// maxConfirmationAge is how old a confirmation that a secondary has a zone may be when a caller
	// starts to wait: after that it may have lost the zone.
	maxConfirmationAge = 5 * time.Second
	// MaxBehindRows limits the rows that Behind returns at once.
	MaxBehindRows = 10_000
	// maxLateZones limits the zones in a LaggingSecondary.
	maxLateZones = 5
	// summaryAge is the time for which a [LagSummary] is cached. longSummaryAge replaces it if
	// there are more than [fewJobs] jobs.
	summaryAge     = 200 * time.Millisecond
	longSummaryAge = 2 * time.Second
)

// SecondaryStatus is the status of a zone at a secondary.
type SecondaryStatus struct {
	Zone      string    `json:"zone"`
	Secondary string    `json:"secondary"`        // in the format of the setting "notify"
	Has       bool      `json:"has"`              // it has the current version
	Serial    *uint32   `json:"serial,omitempty"` // last known serial; null if unknown
	Since     time.Time `json:"since,omitzero"`   // when it received the version, or has been behind; zero if unknown
	Cause     string    `json:"cause,omitempty"`  // one of Causes, or on-the-way; empty if Has
	Why       string    `json:"why,omitempty"`    // description of its last response or error
}

// LaggingSecondary summarizes the zones for which a secondary is behind.
type LaggingSecondary struct {
	Secondary string    `json:"secondary"`
	Zones     int       `json:"zones"`
	More      bool      `json:"more,omitempty"` // there may be others, which are not tracked individually
	First     []string  `json:"first"`          // up to maxLateZones of these zones
	Since     time.Time `json:"since"`          // the earliest time since when one of them is behind
	Why       string    `json:"why"`            // description for that zone

	Apexes []record.Name `json:"-"` // the apexes of all these zones, in any order
}

// BehindPage is one page of the list of secondaries that are behind.
type BehindPage struct {
	Secondaries []SecondaryStatus `json:"places"`
	// Complete reports that no other zone can be behind: all secondaries have been checked, which
	// takes a while after an election, and all jobs are tracked.
	Complete bool `json:"complete"`
}

// ErrNotLeading is returned for queries that only the leader can answer.
var ErrNotLeading = errors.New("this node is not the leader")

// wantedZone is a zone and the serial for which a caller waits.
type wantedZone struct {
	Zone   string `json:"zone"`
	Serial uint32 `json:"serial"`
}

// leaderQuery is a query to the leader. The first non-zero field of Lag, Want, Summarize and Zone determines
// its type; otherwise it lists the secondaries that are behind.
type leaderQuery struct {
	Want   []wantedZone  `json:"want,omitempty"` // list the secondaries that lack these
	Waited time.Duration `json:"for,omitempty"`  // how long the caller has been waiting for them
	Zone   string        `json:"zone,omitempty"`
	After  string        `json:"after,omitempty"`
	Limit  int           `json:"limit,omitempty"`
	Lag    bool          `json:"lag,omitempty"` // return the current lag

	Summarize []string `json:"summarize,omitempty"` // return a ZoneSummary of each of these zones

	Requesters []netip.Addr `json:"requesters,omitempty"` // with Lag: addresses that requested a transfer from the follower
}

// runTask runs fn in the goroutine that owns the senderState.
func (s *Sender) runTask(ctx context.Context, fn func(st *senderState, now time.Time)) error {
	done := make(chan struct{})
	task := func(st *senderState) {
		defer close(done)
		now := time.Now()
		st.poll(now) // process changes that were already reported
		fn(st, now)
	}
	select {
	case s.tasks <- task:
		<-done
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-s.ctx.Done():
		return ErrNotLeading
	}
}

// HandleLeaderQuery answers a query that the Sender of this or another node passed to
// Options.Leader.
func (s *Sender) HandleLeaderQuery(query []byte) ([]byte, error) {
	var q leaderQuery
	if err := json.Unmarshal(query, &q); err != nil {
		return nil, fmt.Errorf("invalid query about secondaries: %w", err)
	}
	var apexes []record.Name
	for _, z := range append(q.Want, wantedZone{Zone: cmp.Or(q.Zone, ".")}) {
		apex, err := record.ParseName(z.Zone)
		if err != nil {
			return nil, err
		}
		apexes = append(apexes, apex.Lower())
	}
	var out any
	isLeader := false
	err := s.runTask(context.Background(), func(st *senderState, now time.Time) {
		isLeader = st.leading
		switch {
		case q.Lag:
			st.resumeRequesters(q.Requesters, now)
			out = st.currentLag(now)
		case q.Want != nil:
			list := []SecondaryStatus{}
			for i, z := range q.Want {
				list = append(list, st.unconfirmedSecondaries(apexes[i], z.Serial, now, now.Add(-q.Waited-maxConfirmationAge))...)
			}
			out = list
		case q.Summarize != nil:
			out = st.reporter().summarizeZones(q.Summarize, now)
		case q.Zone != "":
			out = st.reporter().statusOfZone(apexes[0])
		default:
			out = BehindPage{st.reporter().behind(q.After, min(q.Limit, MaxBehindRows), now), st.reporter().isComplete(now)}
		}
	})
	if err == nil && !isLeader {
		err = ErrNotLeading
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(out)
}

// Behind lists the zones for which secondaries are behind, sorted by SecondaryStatus.Key. It starts
// after the key after and returns at most limit rows.
func (s *Sender) Behind(ctx context.Context, after string, limit int) (BehindPage, error) {
	return queryLeader[BehindPage](ctx, s, leaderQuery{After: after, Limit: limit})
}

// Key returns the value of after with which a list continues after s.
func (s SecondaryStatus) Key() string { return s.Zone + " " + s.Secondary }

// unconfirmedSecondaries returns the secondaries of a zone that have not been confirmed, after the
// time since, to have this serial or a later one. It queries them immediately, since they may have
// lost the zone, or this node may have just become the leader.
func (st *senderState) unconfirmedSecondaries(apex record.Name, serial uint32, now, since time.Time) (out []SecondaryStatus) {
	view := st.sender.options.View()
	defer view.Close()
	zone, ok := view.FindZone(apex)
	if !ok {
		return nil
	}
	_, soa := soaOf(view, zone)
	for _, to := range st.sender.targets(view, zone, soa) {
		k := jobKey{apex, to}
		confirmed, isConfirmed := st.confirmed.byJob[k]
		isConfirmed = isConfirmed && !record.SerialLess(confirmed.serial, serial) && !record.SerialLess(zone.Serial, confirmed.serial)
		j := st.queue.findJob(k)
		if j != nil && j.isAudit { // an audit job may end unanswered, and is not reported
			st.removeJob(j)
			j = nil
		}
		if j != nil && j.isBulk { // it is urgent now, since a caller waits for it
			j.isBulk = false
			st.queue.reschedule(j, j.due)
		}
		switch {
		case j == nil && isConfirmed && !confirmed.time.Before(since), j != nil && isConfirmed && j.status.cause == CausePending:
			continue
		case j == nil:
			j = st.queue.addJob(k, now)
			j.behindSince = now
			j.createdAt = now
			j.changeIndex = lastChange(view, zone)
			j.notifiedSerial = zone.Serial
			j.notifyUntil = now.Add(minNotifyTime)
			j.speculative = isConfirmed
			st.queue.schedule(j, actionQuery, now)
		case j.status.cause == CauseOldSerial && !record.SerialLess(j.status.serial, serial):
			continue // it only lacks a later change
		case now.Sub(j.queriedAt) >= queryTimeout && j.due.After(now) && j.canQueryEarly():
			st.queue.schedule(j, actionQuery, now)
		}
		out = append(out, st.reporter().statusOf(j))
	}
	return out
}

// canQueryEarly reports whether an SOA query may replace the next action of the job.
func (j *job) canQueryEarly() bool {
	if j.action == actionNotify {
		return j.pendingFrom == 0
	}
	return j.action == actionQuery || j.action == actionRepeat
}

// LagSummary summarizes which secondaries are behind.
type LagSummary struct {
	Late []LaggingSecondary // those with the most zones first
	// Number of zones behind, counted per secondary, by Cause; contains all causes on the leader
	// and none on other nodes.
	Causes    map[string]int
	Unaudited []UnauditedSecondary

	until time.Time // when to compute it again
}

// Tally returns the summary of the leader; it is empty on other nodes. The result may be up to
// longSummaryAge old. It is cheap enough for each status request.
func (s *Sender) Tally() LagSummary {
	now := time.Now()
	if t := s.tally.Load(); t != nil && now.Before(t.until) {
		return *t
	}
	done := make(chan LagSummary, 1)
	select {
	case s.tasks <- func(st *senderState) { done <- st.reporter().summarizeLag(now) }:
		t := <-done
		s.tally.Store(&t)
		return t
	case <-s.ctx.Done():
		return LagSummary{} // the Sender is closed
	}
}
