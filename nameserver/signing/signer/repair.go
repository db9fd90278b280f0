package signer

import (
	"errors"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// The pass that renews signatures also repairs a zone: it adds missing signatures and corrects the
// chain. A new leader starts one for each zone, and revalidation requests one if it finds an error.
// It replaces a signature that fails verification only on request (invalid_signatures.go).

// requestPass asks maintainZones for a pass over a zone before the next one is due. The pass also
// signs the confirmed RRsets again.
func (q *repairQueue) requestPass(apex record.Name, confirmed invalidSets) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.requestedPasses[apex] = q.requestedPasses[apex].union(confirmed)
}

// scheduleRequestedPasses makes the requested passes due. A zone with an unfinished pass needs
// another only for confirmed RRsets: if that pass misses other errors, revalidation repeats the request.
func (q *repairQueue) scheduleRequestedPasses(zones *agenda[zoneProgress]) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for apex, confirmed := range q.requestedPasses {
		z := zones.zones[apex.Lower()]
		if z == nil {
			continue
		}
		zones.makeDue(apex.Lower())

		p := &z.state
		if len(confirmed) > 0 {
			p.invalid = p.invalid.union(confirmed)
			p.foundDue = true // the current pass may be beyond these RRsets, so another one must follow
			p.signedWith = ""
		}
		if p.fullySigned {
			p.fullySigned = false
			p.signedWith = ""
			p.nextPass = time.Time{}
		}
	}
	clear(q.requestedPasses)
}

// signDue proposes a step of a pass. It counts the errors that the step repairs, and logs the first.
func (m *maintainer) signDue(st *step, content dnssec.Content, p *zoneProgress) error {
	served := validator.Zone{Content: content, Apex: st.apex, Ring: m.keyring.verifier}
	damage := served.Damage(st.due)
	if err := m.pacer.proposeStep(st, record.Change{}); err != nil { //chaos:repair
		return err
	}
	if len(damage) > 0 && p.repaired == 0 {
		m.options.Log.Warn("repairing a signed zone", slog.String("zone", st.apex.String()), slog.String("err", damage[0].String()))
	}
	p.repaired += len(damage)
	return nil
}

// finishRepair stores the time of a repair in the signing state, so that the status of each node
// shows it.
func (m *maintainer) finishRepair(cfg *signingConfig, p *zoneProgress) error {
	state := cfg.state
	state.Repaired = m.clock.now().Unix()
	err := m.propose(m.ctx, cfg.stateChange(state))
	if err != nil {
		p.signedWith = "" // the next pass tries again
		if errors.Is(err, errConcurrentChange) {
			return nil
		}
		return err
	}

	m.options.Log.Info("signed zone repaired", slog.String("zone", cfg.zone.Apex.String()), slog.Int("errors", p.repaired))
	p.repaired = 0
	return nil
}
