package signer

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// A load is the upload of a whole zone in several log entries, which is not served until it is
// committed. If it needs more signatures than one entry may have, it is signed in steps while it is
// open. Until then its commit is refused with record.CauseSigning, and the client retries. The
// progress is not stored: the next leader receives the retries, too, and finds the signatures that
// exist.
//
// Each call of signLoad takes one step of the first phase that is not finished:
//
//  1. Copy the generated records that the commit will keep from the served zone (hasGenerated).
//  2. Copy the signatures of unchanged RRsets from the served zone, if it is signed (reused).
//  3. Sign in passes, until one finds nothing (fullySigned).
//  4. Validate the whole load (done). The next attempt to commit it is then accepted.
//
// If the records or the signing parameters change in the meantime, all phases start again. So they do
// if the commit still needs too many signatures, because thousands of generated records have gone.
//
// A store.OpenLoad has two IDs: Load identifies the upload, and ID the content that it builds.

// loadProgress is this leader's progress in signing an open load. loadSigner.mu guards all fields.
type loadProgress struct {
	zoneID        uint32         // zone ID under which the load's records are stored
	restored      *signingConfig // the policy and keys that the commit restores; nil if the served zone has them
	paramsID      string         // identifies the signing parameters of the current pass
	records       int            // number of records when the pass started
	hasGenerated  bool           // the first phase is finished
	failedCommits int            // number of commits that needed too many signatures, although the load was done
	reused        bool           // the signatures of unchanged RRsets were copied from the served zone
	reusePosition []byte         // where to continue copying: the key of a name; nil at the start
	pass          *dnssec.Pass   // the current one; only signLoad uses its content
	recordsDone   int            // approximate number of signed records
	foundDue      bool           // the current pass found RRsets to sign
	fullySigned   bool           // a complete pass found nothing to sign
	validation    zoneValidation // of the zone as the commit will publish it
	done          bool           // the validation succeeded
	requestedAt   time.Time      // when the commit was last proposed
	previewedAt   time.Time      // when the commit was last previewed

	err        error         // of the last step
	retryAt    time.Time     // earliest time of the next step
	retryDelay time.Duration // after the last failed step
}

const (
	// loadTimeout is how long signing of a load continues after the last attempt to commit it.
	loadTimeout = time.Minute
	// loadPreviewInterval is the interval at which the commit of an unsigned load is previewed,
	// since it may be refused for other reasons by now. All other changes wait for a preview.
	loadPreviewInterval = 10 * time.Second
	// maxLoadOps is the number of ops in one change: about 30 KB, so that two changes fit into an
	// entry.
	maxLoadOps = 200
	// maxCommitsWithCopies is the number of failed commits after which a load is signed without the generated
	// records. It is then the commit itself that removes them.
	maxCommitsWithCopies = 2
)

// The sizes of the steps of a load. Only tests change them.
var (
	// rrsetsPerLoadStep is the number of RRsets signed in one step, also on a busy leader, since
	// other changes do not wait for these signatures.
	rrsetsPerLoadStep = 1024
	// namesPerReuseStep is the number of names whose signatures one step copies from the served zone.
	namesPerReuseStep = store.MaxReusedNames
)

// isLoadCommit reports whether a change commits an open load without adding records to it.
func isLoadCommit(encoded []byte, id record.LoadID) bool {
	if !bytes.Contains(encoded, id[:]) {
		return false
	}

	c, err := record.DecodeChange(encoded)
	if err != nil {
		return false
	}

	hasOp := func(kind record.OpKind) bool {
		return slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.Kind == kind && op.Load == id })
	}
	return hasOp(record.OpLoadCommit) && !hasOp(record.OpLoadBegin) && !hasOp(record.OpLoadAdd)
}

// findUnsignedCommit returns the index of the first change that commits a load which is still being
// signed, and its progress as an error. at is len(changes) if there is none.
func (s *loadSigner) findUnsignedCommit(changes [][]byte) (at int, reason error) {
	view := s.options.View()
	defer view.Close()
	s.mu.Lock()
	defer s.mu.Unlock()

	maps.DeleteFunc(s.loads, func(id record.LoadID, _ *loadProgress) bool { return !view.LoadIsOpen(id) })

	at = len(changes)
	for open := range view.OpenLoads() {
		l := s.loads[open.Load]
		if l == nil && !open.Signed {
			continue
		}
		i := slices.IndexFunc(changes[:at], func(c []byte) bool { return isLoadCommit(c, open.Load) })
		if i < 0 {
			continue
		}

		// A previous leader has begun to sign the load in steps.
		if l == nil && hasDenial(view.Content(open.ID), open.Apex) {
			l = s.trackLoad(&open)
		}
		if l == nil {
			continue
		}

		if mayPreview := l.recordCommitAttempt(open.Records); !mayPreview {
			at = i
			reason = l.progressError(open.Apex)
		}
	}
	return at, reason
}

// recordCommitAttempt keeps the signing of a load going for another loadTimeout. It reports whether
// the commit is to be previewed: always if the load is done, otherwise once per loadPreviewInterval.
// The caller holds loadSigner.mu.
func (l *loadProgress) recordCommitAttempt(records int) (mayPreview bool) {
	if l.done && l.records != records { // more records were added
		l.restart(l.paramsID, records)
	}

	l.requestedAt = time.Now()
	if l.done {
		return true
	}
	if l.requestedAt.Sub(l.previewedAt) < loadPreviewInterval {
		return false
	}

	l.previewedAt = l.requestedAt
	return true
}

// hasDenial reports whether a load has NSEC or NSEC3 records, which only the signer adds.
func hasDenial(c dnssec.Content, apex record.Name) bool {
	key := apex.Key()
	return c.Get(key, record.TypeNSEC) != nil || c.After(dnssec.OfNSEC3, key, nil) != nil
}

// trackLoad starts to sign a load. The caller holds s.mu.
func (s *loadSigner) trackLoad(open *store.OpenLoad) *loadProgress {
	now := time.Now()
	l := &loadProgress{zoneID: open.ID, records: open.Records, requestedAt: now, previewedAt: now}
	s.loads[open.Load] = l
	return l
}

// restart starts signing from the first name.
func (l *loadProgress) restart(paramsID string, records int) {
	*l = loadProgress{
		zoneID: l.zoneID, restored: l.restored, paramsID: paramsID, records: records,
		requestedAt: l.requestedAt, previewedAt: l.previewedAt, failedCommits: l.failedCommits,
	}
}

// progressError returns the refusal for a commit that came too early.
func (l *loadProgress) progressError(apex record.Name) error {
	if b, ok := errors.AsType[*bogusError](l.err); ok {
		return b.refusal()
	}
	if l.err != nil {
		return fmt.Errorf("sign the load of %v: %w", apex, l.err)
	}
	return &record.Refusal{
		Cause:  record.CauseSigning,
		Reason: fmt.Sprintf("%v is being signed: %d %%", apex, min(99, 100*l.recordsDone/max(1, l.records))),
	}
}

// signLoadFirst starts to sign the load that a change commits, if the change needs too many
// signatures for one entry. Any other change is refused. entry is the preview of the change.
func (s *loadSigner) signLoadFirst(change []byte, entry *store.PreviewedEntry) error {
	view := s.options.View()
	defer view.Close()

	for open := range view.OpenLoads() {
		if !isLoadCommit(change, open.Load) {
			continue
		}

		var restored *signingConfig
		if !open.Signed {
			restored = restoredConfig(entry, open.ID)
			if restored == nil {
				continue
			}
		}

		s.mu.Lock()
		defer s.mu.Unlock()
		l := s.loads[open.Load]
		if l == nil {
			l = s.trackLoad(&open)
		}
		l.restored = restored
		if l.done && l.failedCommits < maxCommitsWithCopies {
			l.failedCommits++
			l.restart(l.paramsID, l.records)
		}
		return l.progressError(open.Apex)
	}
	return toRefusal(dnssec.ErrTooMany)
}

// restoredConfig returns the policy and keys that an entry gives to the zone with this ID, or nil if
// there are none.
func restoredConfig(entry *store.PreviewedEntry, zoneID uint32) *signingConfig {
	at := slices.IndexFunc(entry.Zones, func(z store.PreviewedZone) bool { return z.ID == zoneID })
	if at < 0 {
		return nil
	}

	z := &entry.Zones[at]
	policy, policyErr := DecodePolicy(z.Setting)
	state, stateErr := decodeState(z.ZoneSetting(record.ZoneSigning))
	if policyErr != nil || stateErr != nil || state.Imported {
		return nil
	}

	keys := make(map[record.ZoneSetting][]byte) // the preview is not retained
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		keys[n] = bytes.Clone(z.ZoneSetting(n))
	}
	return &signingConfig{policy: policy, state: state, setting: func(n record.ZoneSetting) []byte { return keys[n] }}
}

// loadConfig returns the policy and keys with which a load is signed.
func (s *loadSigner) loadConfig(view *store.View, apex record.Name, l *loadProgress) (signingConfig, error) {
	s.mu.Lock()
	restored := l.restored
	s.mu.Unlock()
	if restored != nil {
		return *restored, nil
	}
	return readSigningConfig(view, apex)
}

// loadState reports whether a zone ID belongs to a load that is signed in steps, and whether it is
// completely signed with these parameters.
func (s *loadSigner) loadState(zoneID uint32, params *dnssec.Zone) (isLoad, done bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.loads {
		if l.zoneID == zoneID {
			return true, l.done && l.paramsID == paramsID(params)
		}
	}
	return false, false
}

// paramsID identifies the parameters for signing a load, including the roles of all keys. It omits the
// records that the signer publishes at the apex, since these are checked with each change.
func paramsID(z *dnssec.Zone) string {
	id := fmt.Sprintf("%d %d %x %v", z.Denial, z.Besides, z.Param, z.Validity)
	for i := range z.Keys {
		id += fmt.Sprintf(" %d/%d/%d", z.Keys[i].Algorithm(), z.Keys[i].Tag(), z.Keys[i].Signs)
	}
	return id
}

// clearLoads is called when this node is no longer the leader, since another leader may change the
// signing parameters.
func (s *loadSigner) clearLoads() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.loads)
}

// signLoads takes one step for each load with a recent attempt to commit. It reports whether the
// next step is due immediately.
func (s *loadSigner) signLoads() (more bool) {
	dueLoads := s.findDueLoads(time.Now())
	if len(dueLoads) == 0 {
		return false
	}

	view := s.options.View()
	defer view.Close()

	for open := range view.OpenLoads() {
		l := dueLoads[open.Load]
		if l == nil {
			continue
		}

		start := time.Now()
		hasMore, err := s.signLoad(view, &open, l)
		if s.ctx.Err() != nil {
			return false
		}
		s.recordStepResult(l, err)
		if err != nil {
			s.options.Log.Warn("failed to sign a load; will retry", slog.String("zone", open.Apex.String()), slog.Any("err", err))
			continue
		}

		if hasMore {
			more = true
			s.pacer.yield(start)
		}
	}
	return more
}

// findDueLoads returns the loads that are not waiting for a retry. It forgets those whose client has
// stopped trying to commit.
func (s *loadSigner) findDueLoads(now time.Time) map[record.LoadID]*loadProgress {
	s.mu.Lock()
	defer s.mu.Unlock()

	due := make(map[record.LoadID]*loadProgress, len(s.loads))
	for id, l := range s.loads {
		if now.Sub(l.requestedAt) > loadTimeout {
			delete(s.loads, id)
		} else if now.After(l.retryAt) {
			due[id] = l
		}
	}
	return due
}

// recordStepResult stores the error of a step, or nil. After an error, the pass starts again later.
func (s *loadSigner) recordStepResult(l *loadProgress, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	l.err = err
	if err == nil {
		l.retryDelay = 0
		return
	}

	l.pass = nil
	l.retryDelay = min(max(2*l.retryDelay, minRetryDelay), maxRetryDelay)
	l.retryAt = time.Now().Add(l.retryDelay)
}

// signLoad takes one step for a load. more reports whether the next step is due immediately.
func (s *loadSigner) signLoad(view *store.View, open *store.OpenLoad, l *loadProgress) (more bool, err error) {
	cfg, err := s.loadConfig(view, open.Apex, l)
	if err != nil {
		return false, err
	}
	keys, err := s.keyring.decryptAll(open.Apex, &cfg.state, cfg.setting)
	if err != nil {
		return false, err
	}
	content := view.Content(open.ID)
	params := signingParams(content, open.Apex, cfg.policy, &cfg.state, &keys)

	// The step works on a copy. It must not hold the lock while it proposes, since Complete takes
	// that lock for each entry.
	s.mu.Lock()
	if id := paramsID(&params); l.paramsID != id || l.records != open.Records {
		l.restart(id, open.Records)
	}
	if l.pass == nil {
		l.pass = &dnssec.Pass{Hidden: true}
	}
	progress := *l
	s.mu.Unlock()

	if progress.done {
		return false, nil
	}

	if !progress.hasGenerated {
		err := s.copyGenerated(view, open, progress.failedCommits)

		s.mu.Lock()
		defer s.mu.Unlock()
		l.hasGenerated = err == nil
		return true, err
	}

	if !progress.reused && open.Signed {
		next, err := s.reuseSignatures(content, open, progress.reusePosition)
		if err != nil {
			return false, err
		}

		s.mu.Lock()
		defer s.mu.Unlock()
		l.reusePosition = next
		l.reused = next == nil
		return true, nil
	}

	if progress.fullySigned {
		done, err := progress.validation.step(content, &params, s.keyring.verifier, open.Records)

		s.mu.Lock()
		defer s.mu.Unlock()
		l.validation = progress.validation
		l.done = done && err == nil
		return !l.done, s.bogus.alertIfBogus(err)
	}

	now := s.clock.now().UnixNano()
	start := time.Now()
	params.Workers = s.pacer.currentPace().workers
	due, isComplete := progress.pass.Step(&params, content, now, rrsetsPerLoadStep)
	if len(due) > 0 {
		ops, err := params.SignDue(content, nil, due, now, maxSignatures)
		if err != nil {
			return false, err
		}
		if err := s.validateLoadStep(content, &params, ops, now); err != nil { //chaos:validate-load
			return false, s.bogus.alertIfBogus(err)
		}

		s.counters.signatureCount.Add(uint64(countSignatures(ops)))
		s.counters.signingTime.Add(int64(time.Since(start)))
		if err := s.proposeLoadOps(toLoadOps(ops, open.Load)); err != nil {
			return false, err
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	l.recordsDone = max(l.recordsDone, progress.pass.Progress())
	l.foundDue = l.foundDue || len(due) > 0
	if isComplete {
		l.recordsDone = l.records
		l.fullySigned = !l.foundDue
		l.foundDue = false
	}
	return !l.done, nil
}

// copyGenerated gives an open load the generated records of the served zone, or withdraws them after
// maxCommitsWithCopies. Below record.LoadKeepLevel, the commit keeps only as many as it can sign.
func (s *loadSigner) copyGenerated(view *store.View, open *store.OpenLoad, failedCommits int) error {
	switch {
	case record.DecodeLevel(view.Setting(record.SettingLevel)) < record.LoadKeepLevel:
		return nil
	case failedCommits >= maxCommitsWithCopies:
		return s.proposeLoadOps([]record.Op{record.WithdrawCopiesOp(open.Load, open.Apex)})
	}
	return s.proposeLoadOps([]record.Op{record.KeepInLoadOp(open.Load, open.Apex)})
}

// reuseSignatures copies signatures and denials of unchanged RRsets from the served zone into an
// open load, so that reloading a large zone costs only the differences. from is the key of the
// first name, or nil for the apex; next is the key to continue with, or nil at the end.
func (s *loadSigner) reuseSignatures(content dnssec.Content, open *store.OpenLoad, from []byte) (next []byte, err error) {
	if from == nil {
		from = open.Apex.Key()
	}

	// A load op of the signer with the type RRSIG and no data tells the store to copy the signatures of
	// a number of names. The result does not say where that ended, so the same names are counted below.
	owner, _ := record.NameFromKey(from)
	reuse := record.LoadAddOp(open.Load, owner, record.TypeRRSIG, 0).WithFlags(record.OpSigner)
	err = s.proposeLoadOps([]record.Op{reuse.WithCount(uint32(namesPerReuseStep))})

	next = from
	for n := 0; n < namesPerReuseStep && next != nil; n++ {
		next = content.After(dnssec.OfData, next, nil)
	}
	return next, err
}

// proposeLoadOps proposes ops for an open load. It is not an error if the load is closed: the next
// view shows that.
func (s *loadSigner) proposeLoadOps(ops []record.Op) error {
	var changes []record.Change
	for part := range slices.Chunk(ops, maxLoadOps) {
		changes = append(changes, record.Change{ID: s.pacer.newStepID(), By: stepAuthor, Ops: part})
	}
	err := s.proposeChanges(s.ctx, changes)
	if refusal, ok := errors.AsType[*record.Refusal](err); ok && refusal.Cause == record.CauseNoZone {
		return nil
	}
	return err
}

// toLoadOps converts ops that sign a zone to ops that do the same in an open load.
func toLoadOps(ops []record.Op, id record.LoadID) []record.Op {
	out := make([]record.Op, 0, len(ops))
	for _, op := range ops {
		t := op.Type
		// Without data, the op removes the RRset's signatures that were reused.
		if op.Kind == record.OpSign && len(op.Data) > 0 && t != record.TypeView {
			t = record.TypeRRSIG
		}
		out = append(out, record.LoadAddOp(id, op.Name, t, op.TTL, op.Data...).WithFlags(record.OpSigner))
	}
	return out
}
