package node

import (
	"context"
	"encoding/json"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/cluster/inspect"
	"github.com/eider-dns/eider/nameserver/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/sleep"
)

// wrongDSMessage makes the leader look for zones with a wrong DS record.
const wrongDSMessage = "d"

const (
	// The pause between two verifications of the zones with a wrong DS record doubles within these limits.
	minRecheckPause, maxRecheckPause = 5 * time.Second, time.Minute
	// minObservationAge is the age from which a stored result is replaced by an equal one, which limits
	// the log entries that readers can cause. minWrongDSAge replaces it for a result that the leader repeats.
	minObservationAge, minWrongDSAge = time.Minute, time.Hour
	// observationTimeout limits the wait for a quorum, since a verification needs none.
	observationTimeout = 5 * time.Second
)

// delegationWatch stores the results of verifying delegations. On the leader, it repeats those that
// have found a wrong DS record.
type delegationWatch struct {
	view         func() *store.View
	propose      func(context.Context, []record.Change) ([]record.Result, error)
	verify       func(context.Context, *inspect.ChildZone) (inspect.DelegationReport, error) // calls save
	sendToLeader func(context.Context, []byte) error
	now          func() time.Time
	log          *slog.Logger
	wakeups      chan struct{} // with a buffer of one
}

// watchDelegations connects a delegationWatch to the Inspector.
func (n *Node) watchDelegations() {
	n.delegations = delegationWatch{
		view: n.store.View, propose: n.proposer.Propose, verify: n.inspector.VerifyDelegation, sendToLeader: n.sendToLeader,
		now: func() time.Time { return n.clock.Time() }, log: n.log, wakeups: make(chan struct{}, 1),
	}
	n.inspector.Verified = n.delegations.save
}

// save stores the result of a verification.
func (w *delegationWatch) save(request context.Context, apex record.Name, seen parent.Observation) {
	view := w.view()
	stored, level := parent.DecodeObservation(view.ZoneSetting(apex, record.ZoneDelegation)), view.Level()
	view.Close()
	now, minAge := w.now().UTC().Truncate(time.Second), minObservationAge
	if seen.DS == parent.DSWrong {
		minAge = minWrongDSAge
	}
	seen.Checked = stored.Checked
	if isKnown := seen == stored && now.Sub(stored.Checked).Abs() < minAge; isKnown || level < record.Level9 {
		return
	}
	seen.Checked = now
	// The node is the author, not the caller of the request.
	ctx, cancel := context.WithTimeout(context.Background(), observationTimeout)
	defer cancel()
	defer context.AfterFunc(request, cancel)()
	value, err := json.Marshal(seen)
	if err == nil {
		op := record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneDelegation, Data: [][]byte{value}}
		_, err = w.propose(ctx, []record.Change{{Ops: []record.Op{op}, Level: record.Level9}}) // refused if the zone was deleted
	}
	if err == nil && seen.DS == parent.DSWrong {
		err = w.sendToLeader(ctx, []byte(wrongDSMessage))
	}
	if err != nil {
		w.log.Info("failed to store the verification of a delegation", slog.String("zone", apex.String()), slog.Any("err", err))
	}
}

// wake makes run look for zones with a wrong DS record. It does not block.
func (w *delegationWatch) wake() {
	select {
	case w.wakeups <- struct{}{}:
	default:
	}
}

// run verifies the zones with a wrong DS record for one term. Without such zones, it has no timer.
func (w *delegationWatch) run(term context.Context) {
	for pause := minRecheckPause; ; {
		if !sleep.For(term, pause) {
			return
		}
		if w.verifyAll(term) > 0 {
			pause = min(2*pause, maxRecheckPause)
			continue
		}
		select {
		case <-w.wakeups:
			pause = minRecheckPause
		case <-term.Done():
			return
		}
	}
}

// verifyAll returns the number of zones that had a wrong DS record.
func (w *delegationWatch) verifyAll(term context.Context) int {
	var children []*inspect.ChildZone
	view := w.view()
	for _, zone := range zonesWithWrongDS(view) {
		children = append(children, inspect.ReadChildZone(view, zone))
	}
	view.Close()
	for _, child := range children {
		if term.Err() == nil {
			_, _ = w.verify(term, child) // if the node is busy, the next round repeats it
		}
	}
	return len(children)
}

func zonesWithWrongDS(view *store.View) (zones []record.Zone) {
	for zone, value := range view.ZoneSettings(record.ZoneDelegation) {
		if parent.DecodeObservation(value).DS == parent.DSWrong {
			zones = append(zones, zone)
		}
	}
	return zones
}
