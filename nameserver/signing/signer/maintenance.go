package signer

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// This file contains the leader's work on signed zones that no change of a user causes.
//
// A pass walks over a zone and finds the RRsets that are due: their signatures are missing, expire
// soon, or do not match the keys. A step is one change that signs some of them. With the default
// validity, a zone goes through this cycle once a day:
//
//  1. A pass finds due RRsets, and signs them in steps.
//  2. Further passes follow until one finds nothing. The zone is then fully signed.
//  3. Until the next pass, the leader checks for rollover steps (advanceRollover).
//
// A rollover advances only while its zone is fully signed. The validity of signatures follows the
// cluster time (clusterClock); the times at which work is scheduled follow the local clock.

const (
	// tickInterval is the interval at which the leader checks for zones that need work.
	tickInterval = 250 * time.Millisecond
	// scansPerValidity is the number of times a zone is searched for expiring signatures during
	// their validity: once a day for 31 days.
	scansPerValidity = 31
	// minRetryDelay is the pause after a failed step; it doubles up to maxRetryDelay. A failed step
	// may take proposeTimeout, during which no other zone makes progress.
	minRetryDelay = time.Second
	maxRetryDelay = time.Minute
	// leaderTransferInterval is the interval between attempts to transfer leadership, while this
	// leader cannot decrypt all keys.
	leaderTransferInterval = 10 * time.Second
)

// zoneProgress is the leader's progress with one zone. The leader searches the zone in passes
// for RRsets that need new signatures. The progress is not stored: the next leader determines what
// is due from the signatures.
type zoneProgress struct {
	policy, state string // the stored values of ZoneDNSSEC and ZoneSigning
	verification  string // the stored value of ZoneDelegation
	appliedIndex  uint64 // a log index at which policy and state were stored already
	zoneID        uint32 // record.Zone.ID; changes when the whole zone is replaced

	// The result of the last pass with this policy that found nothing to sign. It outlasts a change
	// of the signing state, and saves a pass if that change affects only the apex.
	signedWith  string    // its signaturesID; empty once another pass has begun
	signedUntil time.Time // when it has to be repeated

	pass         dnssec.Pass // the position of the current pass
	foundDue     bool        // the current pass found RRsets to sign
	foundExpired bool        // it found expired signatures, so resolvers reject the zone until it is done
	dueAt        time.Time   // reference time for expiration; constant until a pass finds nothing due
	fullySigned  bool        // a complete pass with this policy and state found nothing to sign

	invalid  invalidSets // confirmed RRsets to sign again, until a pass finds nothing; steps share the map
	repaired int         // number of errors that the passes have repaired since the last report

	unsignedTo  []byte // while signing ends: the cursor up to which the zone has no signatures
	lastRemoval string // the first ops of the last such step

	stall stall

	nextPass          time.Time     // when to start the next pass
	retryDelay        time.Duration // after the last failed step
	nextRolloverCheck time.Time     // when to check for the next rollover step
	settledUntil      time.Time     // until then, that check finds nothing unless the zone changes
}

// maxDueAge limits the age of dueAt. The inception of new signatures is an hour before they are
// made; with an older reference time they would appear to be due.
const maxDueAge = 50 * time.Minute

// nextVisit returns when the zone needs work if it does not change.
func (p *zoneProgress) nextVisit() time.Time {
	if time.Now().Before(p.stall.pausedUntil) {
		return p.stall.pausedUntil
	}
	if !p.fullySigned {
		return p.nextPass
	}

	check := p.nextRolloverCheck
	if p.settledUntil.After(check) {
		check = p.settledUntil
	}
	if check.Before(p.nextPass) {
		return check
	}
	return p.nextPass
}

// maintainZones renews signatures and advances key rollovers while this node is the leader.
func (m *maintainer) maintainZones() {
	var zones *agenda[zoneProgress] // nil unless this node is the leader
	stalled := stalledZones{}
	var nextHandOver, lastStep time.Time
	ticker := scheduling.NewTicker(tickInterval)
	defer ticker.Stop()
	job := m.options.Jobs.Add("signing zones") // works on the leader
	defer job.End()

	for busy := false; busy || ticker.Wait(m.ctx); {
		job.Step()
		busy = false
		if m.ctx.Err() != nil {
			return
		}
		if !m.options.Leading() {
			zones = nil
			m.loads.clearLoads()
			job.Finish(nil)
			continue
		}

		// After a clock step, other signatures are due, so the progress of all zones is discarded.
		if step := m.clock.lastClockStep(); zones == nil || !step.Equal(lastStep) {
			lastStep = step
			zones = newAgenda[zoneProgress](&m.options)
		}

		// This leader cannot change a zone whose keys it cannot decrypt, but another node may be able to.
		mustHandOver := m.scanner.undecryptableZones.Load() > 0 && m.options.HandOver != nil
		if now := time.Now(); mustHandOver && now.After(nextHandOver) {
			nextHandOver = now.Add(leaderTransferInterval)
			if err := m.options.HandOver(m.ctx); err != nil {
				m.options.Log.Warn("failed to transfer leadership to a node that can decrypt all zone keys", slog.Any("err", err))
			}
		}

		view := m.options.View()
		zones.update(view)
		view.Close()

		busy = m.loads.signLoads()
		m.repairs.scheduleRequestedPasses(zones)
		for _, z := range zones.takeDue(time.Now()) {
			job.Step()
			more := m.visitZone(z.apex, &z.state)
			zones.schedule(z, z.state.nextVisit())
			busy = busy || more

			if z.state.stall.isStalled() && !stalled[z.apex.Lower()] {
				stalled[z.apex.Lower()] = true
				m.options.Log.Error("signing made no progress; pausing between attempts", slog.String("zone", z.apex.String()))
			}
		}
		job.Finish(stalled.report(zones))
	}
}

// visitZone is maintainZone for a zone that has changed or is due. It delays the retry of a step that fails.
func (m *maintainer) visitZone(apex record.Name, p *zoneProgress) (more bool) {
	p.settledUntil = time.Time{}
	more, err := m.maintainZone(apex, p)
	if err == nil {
		if more {
			p.retryDelay = 0
		}
		return more
	}

	if m.ctx.Err() == nil {
		m.options.Log.Warn("failed to sign a zone; will retry", slog.String("zone", apex.String()), slog.Any("err", err))
	}
	p.retryDelay = min(max(2*p.retryDelay, minRetryDelay), maxRetryDelay)
	p.nextPass = time.Now().Add(p.retryDelay)
	p.nextRolloverCheck = p.nextPass
	return false
}

// maintainZone takes the next step for one zone and reports whether another one is due immediately.
func (m *maintainer) maintainZone(apex record.Name, p *zoneProgress) (more bool, err error) {
	view := m.options.View()
	defer view.Close()

	at := visitTime{cluster: m.clock.now(), local: time.Now()}
	cfg, err := readSigningConfig(view, apex) // an error is returned only when the zone is due, which spaces the retries
	p.resetIfChanged(&cfg, view)
	if at.local.Before(p.nextVisit()) {
		return false, nil
	}

	switch {
	case errors.Is(err, errNoKeys) && cfg.policy.Off:
		return false, m.removePolicy(apex, &cfg, view)
	case errors.Is(err, errNoKeys): // signing was enabled while the previous signatures were being removed
		p.stall.recordAttempt(cfg.policy)
		return false, m.pacer.proposeStep(&step{apex: apex}, record.Change{})
	case errors.Is(err, ErrNotSigned):
		return false, nil
	case err != nil:
		return false, err
	case cfg.state.Ending || cfg.state.isFinished():
		p.signedWith = ""
		return true, m.advanceEnding(&cfg, view, p)
	}

	if ops := cfg.mergeDuplicateKeys(); len(ops) > 0 {
		change := cfg.stateChange(cfg.state)
		change.Ops = append(change.Ops, ops...)
		return true, m.pacer.proposeStep(&step{apex: apex}, change)
	}

	// An overdue pass takes precedence, since rollover checks may always be due.
	if p.fullySigned && at.local.Before(p.nextPass) {
		return m.advanceRollover(&cfg, view, p)
	}
	return m.advancePass(apex, &cfg, view, p, at)
}

// visitTime is the start of a visit to a zone, by both clocks.
type visitTime struct {
	cluster time.Time // for signatures
	local   time.Time // monotonic, for pauses and schedules
}

// resetIfChanged starts over if the policy or the signing state of the zone has changed, or if the whole
// zone was replaced.
func (p *zoneProgress) resetIfChanged(cfg *signingConfig, view *store.View) {
	policy := string(cfg.setting(record.ZoneDNSSEC))
	state := string(cfg.setting(record.ZoneSigning))

	switch {
	case policy != p.policy:
		*p = zoneProgress{policy: policy, state: state, appliedIndex: view.Index()}
	case state != p.state:
		*p = zoneProgress{
			policy: policy, state: state, appliedIndex: view.Index(),
			zoneID: p.zoneID, signedWith: p.signedWith, signedUntil: p.signedUntil, repaired: p.repaired, invalid: p.invalid,
			stall: p.stall,
		}
	}

	// The finding of a verification has to be stored before the next one replaces it.
	if verification := string(cfg.setting(record.ZoneDelegation)); verification != p.verification {
		p.verification = verification
		p.nextRolloverCheck = time.Time{}
	}

	// A rollback may bring back signatures that expire before the next regular pass (mayRenewLater).
	if cfg.zone.ID != p.zoneID {
		p.zoneID = cfg.zone.ID
		p.unsignedTo = nil
		p.stall.recordRest()
		p.pass = dnssec.Pass{}
		p.foundDue = false
		p.fullySigned = false
		p.signedWith = ""
		p.nextPass = time.Time{}
	}
}

// advancePass searches the next part of a zone for due RRsets, and signs them. It reports whether
// another step is due immediately.
func (m *maintainer) advancePass(
	apex record.Name, cfg *signingConfig, view *store.View, p *zoneProgress, at visitTime,
) (more bool, err error) {
	keys, err := m.keyring.decryptAll(apex, &cfg.state, cfg.setting)
	if err != nil {
		return false, err
	}

	// Most rollover steps affect only the apex, so the result of the last pass still holds.
	content := view.Content(cfg.zone.ID)
	params := signingParams(content, apex, cfg.policy, &cfg.state, &keys)
	if p.signedWith == signaturesID(&params) && at.local.Before(p.signedUntil) {
		p.fullySigned = true
		p.nextPass = p.signedUntil
		return false, nil
	}
	p.signedWith = ""

	// During each pass over a large zone some signatures become due: with the current time, no pass
	// would ever find nothing.
	if age := at.cluster.Sub(p.dueAt); age < 0 || age > maxDueAge {
		p.dueAt = at.cluster
	}

	params.IsInvalid = p.findInvalid
	pace := m.pacer.currentPace()
	due, done := p.pass.Step(&params, content, p.dueAt.UnixNano(), pace.rrsets)
	if len(due) > 0 {
		p.foundDue = true
		p.foundExpired = p.foundExpired || hasExpired(content, due, at.cluster)
		if err := m.signDue(&step{apex: apex, due: due, invalid: p.invalid, workers: pace.workers}, content, p); err != nil {
			p.pass = dnssec.Pass{}
			return false, err
		}
	}

	// While resolvers may reject the zone, signing takes precedence over queries and other changes.
	mayBeBogus := p.foundExpired || p.repaired != 0
	if !mayBeBogus {
		m.pacer.yield(at.local)
	}
	if !done {
		return true, nil
	}

	p.finishPass(&params, cfg.policy, at.local)
	if p.fullySigned && p.repaired > 0 {
		return true, m.finishRepair(cfg, p)
	}
	return !p.fullySigned, nil
}

// finishPass records the end of a pass. now is the local time.
func (p *zoneProgress) finishPass(params *dnssec.Zone, policy Policy, now time.Time) {
	p.fullySigned = !p.foundDue
	p.foundDue = false
	p.foundExpired = false
	if !p.fullySigned {
		p.stall.recordAttempt(policy)
		if p.stall.isStalled() {
			p.dueAt = time.Time{} // the next pass must find what has become due during the pause
		}
		return
	}

	nextPass := now.Add(policy.validity() / scansPerValidity)
	p.stall.attempts = 0
	p.nextPass = nextPass
	p.dueAt = time.Time{}
	p.signedWith = signaturesID(params)
	p.signedUntil = nextPass
	p.invalid = nil
}

// signaturesID identifies the parameters that determine the signatures and denials below the apex.
// Unlike paramsID, it ignores which keys sign the DNSKEY RRset.
func signaturesID(z *dnssec.Zone) string {
	id := fmt.Sprintf("%d %d %x %v", z.Denial, z.Besides, z.Param, z.Validity)
	for i := range z.Keys {
		id += fmt.Sprintf(" %x/%d", z.Keys[i].DNSKEY, z.Keys[i].Signs&dnssec.SignsZone)
	}
	return id
}

// proposeStep proposes a change that increments the zone's serial, signs what is due and contains
// the ops of change.
func (p *pacer) proposeStep(st *step, change record.Change) error {
	st.id = p.newStepID()
	change.ID = st.id
	change.By = stepAuthor
	change.Ops = append([]record.Op{record.TouchOp(st.apex)}, change.Ops...)

	p.currentStep.Store(st)
	defer p.currentStep.Store(nil)
	return p.propose(p.ctx, change)
}
