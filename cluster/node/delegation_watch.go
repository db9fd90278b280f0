package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/zoneindex"
)

// wrongDSMessage makes the leader look for zones with a wrong DS record or a wrong delegation.
const wrongDSMessage = "d"

const (
	// minObservationAge is the age from which a stored result is replaced by an equal one, which
	// limits the log entries that readers can cause. minWrongDSAge is that age for a result with a
	// wrong DS record, which the leader verifies at least every minute.
	minObservationAge, minWrongDSAge = time.Minute, time.Hour
	// observationTimeout limits the time to store a result. The verification itself needs no
	// quorum, so it must not hang without one.
	observationTimeout = 5 * time.Second
	// maxSaveAttempts limits the attempts to store a result while other verifications store theirs.
	maxSaveAttempts = 3
)

// A *verification* compares the NS records, glue and DS records in the parent zone with a zone. Its
// *result*, a [parent.Observation], is stored in the zone setting [record.ZoneDelegation]. The
// *verdict*, [signer.JudgeParent], combines it with what the signer has seen.
//
// Any node verifies on request, and stores the result itself. After a problem, it sends
// [wrongDSMessage], so that the leader repeats the verification (delegation_schedule.go).
//
// A *confirmation* is a statement that the parent zone has the DS records of some keys, such as
// that of a user with `eider dnssec ds-seen`. It may be mistaken, so the leader verifies the zone
// afterwards (confirmed_ds.go). The verdict depends on which is later, the confirmation or the
// result. So the first result after a confirmation is always stored, even if only its time is new.

// delegationWatch stores the results of verifying delegations. On the leader, it repeats them (lead).
type delegationWatch struct {
	view         func() *store.View
	propose      func(context.Context, []record.Change) ([]record.Result, error)
	verify       func(context.Context, *inspect.ChildZone) (inspect.DelegationReport, error) // runs a verification, which calls save
	sendToLeader func(context.Context, []byte) error
	now          func() time.Time
	log          *slog.Logger
	wakeups      chan struct{} // wakes lead; it has a buffer of one

	hasClockStepped atomic.Bool                 // lead must plan all zones again
	confirmed       confirmationQueue           // zones to verify after a confirmation
	wrong           zoneindex.Index[judgedZone] // see findUrgent
}

// storeMode decides whether save stores a result that equals the stored one.
type storeMode int

const (
	storeIfOld   storeMode = iota // stores it if the stored one is old; for verifications of users, and of a wrong DS record
	storeChanged                  // never stores it; for the other scheduled verifications
	storeAlways                   // always stores it; for the first verification after a confirmation
)

type storeModeKey struct{}

// withStoreMode returns the context for a verification, which passes it on to save.
func withStoreMode(ctx context.Context, s storeMode) context.Context {
	return context.WithValue(ctx, storeModeKey{}, s)
}

// watchDelegations connects a delegationWatch to the Inspector.
func (n *Node) watchDelegations() {
	n.delegations = &delegationWatch{
		view: n.store.View, propose: n.proposer.Propose, verify: n.inspector.VerifyDelegation, sendToLeader: n.raft.sendToLeader,
		now: n.clock.Time, log: n.log, wakeups: make(chan struct{}, 1),
	}
	n.inspector.Verified = n.delegations.save
}

// errResultOvertaken means that another result was stored first, or that the zone was deleted.
var errResultOvertaken = errors.New("the zone or its stored result has changed")

// save stores the result of a verification.
func (w *delegationWatch) save(request context.Context, apex record.Name, seen parent.Observation) {
	// The node is the author, not the caller of the request.
	ctx, cancel := context.WithTimeout(context.Background(), observationTimeout)
	defer cancel()
	defer context.AfterFunc(request, cancel)()

	mode, _ := request.Value(storeModeKey{}).(storeMode)
	var err error
	for range maxSaveAttempts {
		err = w.trySave(ctx, apex, seen, mode)
		if !errors.Is(err, errResultOvertaken) {
			break
		}
	}

	if err != nil {
		w.log.Info("failed to store the verification of a delegation", slog.String("zone", apex.String()), slog.Any("err", err))
	}
}

// trySave makes one attempt to store a result. It returns errResultOvertaken if another one may succeed.
func (w *delegationWatch) trySave(ctx context.Context, apex record.Name, seen parent.Observation, mode storeMode) error {
	view := w.view()
	previous := bytes.Clone(view.ZoneSetting(apex, record.ZoneDelegation))
	if signer.JudgeParent(view, apex).IsUnverified { // only a result that is later than the confirmation can overrule it
		mode = storeAlways
	}
	view.Close()

	stored := parent.DecodeObservation(previous)
	seen = keepUnrefuted(seen, stored)
	seen.WasRight = stored.WasRight || !seen.IsWrong

	now := w.now().UTC().Truncate(time.Second)
	seen.Checked = stored.Checked // so that the comparison ignores the time
	if seen == stored && !mode.replacesEqual(stored, now) {
		return nil
	}

	seen.Checked = now
	if err := w.replaceResult(ctx, apex, previous, seen); err != nil {
		return err
	}

	if seen.DS == parent.DSWrong || seen.IsWrong || seen.Keys == parent.KeysMissing {
		return w.sendToLeader(ctx, []byte(wrongDSMessage))
	}
	return nil
}

// keepUnrefuted returns the new result seen, with those stored problems that it could not check.
// Otherwise a resolver that fails would end a problem.
func keepUnrefuted(seen, stored parent.Observation) parent.Observation {
	if seen.Servers != stored.Servers {
		return seen
	}

	// A delegation is mixed if it leads to this cluster, but also lists other servers. That the
	// keys were served then proves nothing: a server that lacked them earlier may just not have
	// responded.
	isMixed := seen.IsWrong && seen.Leads == "" && seen.Keys == parent.KeysServed
	isInconclusive := seen.Keys == parent.KeysUnknown || isMixed

	switch {
	case seen.Leads == parent.LeadsUnknown && stored.Leads == parent.LeadsNowhere:
		seen.Leads = stored.Leads
		seen.Delegation = stored.Delegation
		seen.IsWrong = true
	case seen.Leads == parent.LeadsUnknown && stored.Leads == parent.LeadsToOthers:
		seen.Leads = stored.Leads
		seen.Keys = stored.Keys
	case isInconclusive && stored.Keys == parent.KeysMissing && seen.Leads == stored.Leads:
		seen.Keys = stored.Keys
	}

	isStillBogus := stored.IsWrong && seen.Keys == parent.KeysMissing && seen.DS == parent.DSMatches
	if isStillBogus {
		seen.Delegation = stored.Delegation
		seen.IsWrong = true
	}
	return seen
}

// replacesEqual reports whether a stored result is replaced by an equal one, for the sake of its time.
func (s storeMode) replacesEqual(stored parent.Observation, now time.Time) bool {
	if s != storeIfOld {
		return s == storeAlways
	}

	minAge := minObservationAge
	if stored.DS == parent.DSWrong {
		minAge = minWrongDSAge
	}
	return now.Sub(stored.Checked).Abs() >= minAge
}

// replaceResult stores a result, provided that the stored value is still previous. Without that
// precondition, a node that lags could erase [parent.Observation.WasRight].
func (w *delegationWatch) replaceResult(ctx context.Context, apex record.Name, previous []byte, seen parent.Observation) error {
	value, err := json.Marshal(seen)
	if err != nil {
		return err
	}

	unchanged := record.ZoneSettingIs(apex, record.ZoneDelegation, previous)
	op := record.SetZoneSettingOp(apex, record.ZoneDelegation, value)
	change := record.Change{Pre: []record.Precondition{unchanged}, Ops: []record.Op{op}}
	results, err := w.propose(ctx, []record.Change{change})
	if err != nil {
		return err
	}
	if results[0].Status == record.Refused {
		return errResultOvertaken
	}
	return nil
}

// wake makes the leader look for zones with a problem. It does not block.
func (w *delegationWatch) wake() { signalOnce(w.wakeups) }

// signalOnce sends to a channel with a buffer of one, unless a signal is already waiting.
func signalOnce(signals chan<- struct{}) {
	select {
	case signals <- struct{}{}:
	default:
	}
}

// wrongDelegations lists the zones whose verdict is a problem.
type wrongDelegations struct {
	ds      []record.Zone // no DS record matches
	servers []record.Zone // the NS records and the glue were right, and are wrong
}

// findWrong returns the zones whose verdict is a problem. It sends no queries.
func (w *delegationWatch) findWrong(view *store.View) (wrong wrongDelegations) {
	for _, z := range w.findUrgent(view) {
		if z.verdict.DS == parent.DSWrong {
			wrong.ds = append(wrong.ds, z.zone)
		}
		if z.verdict.HasBecomeWrong {
			wrong.servers = append(wrong.servers, z.zone)
		}
	}
	return wrong
}

// judgedZone is a zone with the verdict on its parent.
type judgedZone struct {
	zone    record.Zone
	verdict signer.ParentVerdict
}

// findUrgent returns the zones that are verified more often than daily.
func (w *delegationWatch) findUrgent(view *store.View) []judgedZone {
	examine := func(zone record.Zone) (judgedZone, bool) {
		// Without either setting, no user has asked the cluster to query the parent zone.
		if view.ZoneSetting(zone.Apex, record.ZoneDelegation) == nil && view.ZoneSetting(zone.Apex, record.ZoneParent) == nil {
			return judgedZone{}, false
		}

		verdict := signer.JudgeParent(view, zone.Apex)
		return judgedZone{zone, verdict}, cadenceOf(view, zone.Apex, verdict).isUrgent()
	}
	return w.wrong.Search(view, zoneindex.Query[judgedZone]{AllZones: true, Examine: examine})
}
