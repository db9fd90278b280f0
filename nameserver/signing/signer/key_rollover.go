package signer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Package rollover decides when the keys of a zone may change. This file supplies it with facts, and
// proposes its moves. The terms of rollover.State that the whole package uses are:
//
//	Want     the keys that the zone is to end up with; none once signing is disabled
//	Ask      the keys for which the zone requests a DS, by publishing CDS records (RFC 7344)
//	AskedAt  since when all nodes serve that request; 0 until then
//	Asked    other DS RRsets that the parent zone may have, such as earlier requests (possible_ds.go)
//	DS       the versions of the DS RRset in the parent zone, the latest one last
//
// Want and Ask are of type rollover.Set, a bit set: 1<<k.ID stands for the key k.
//
// Users only set the goal. For example, Roll generates the key K2 and changes Want from K1 to K2.
// advanceRollover then takes one move at a time, until K2 has replaced K1.
//
// Each change that is computed from the signing state has that state as a precondition
// (stateUnchanged), since users and several jobs of the leader write it.

const (
	// stepAuthor is the author of the changes that the signer proposes itself.
	stepAuthor = record.SignerAuthor
	// proposeTimeout is the timeout of a proposal, long enough for an election.
	proposeTimeout = 30 * time.Second
	// rolloverChecksPerPropagation scales the interval between checks for a rollover step to the
	// propagation time of a zone. The default of an hour gives a minute.
	rolloverChecksPerPropagation = 60
	// unusedKeyRetention is how long the signer keeps a key after resolvers stopped needing it.
	unusedKeyRetention = 30 * day
	// spareKeys is the number of new keys for which unused ones are removed early.
	spareKeys = 4
)

// errConcurrentChange is returned if another change modified the signing state in the meantime.
var errConcurrentChange = errors.New("the signing state was changed in the meantime")

// errUnchanged is returned by functions passed to editState if there is nothing to change.
var errUnchanged = errors.New("nothing to change")

// rolloverFacts returns the input of the rollover rules for a zone.
func (s *zoneScanner) rolloverFacts(cfg *signingConfig, view *store.View, now time.Time) rollover.Facts {
	ttl := s.lastScan(cfg.zone.Apex).maxTTL
	f := s.clock.timeFacts(cfg.policy, now.Unix())
	f.KeyTTL = dnskeyTTL(view.Content(cfg.zone.ID), cfg.zone.Apex)
	f.ZoneTTL = ttl
	f.Withheld = s.thefts.stolenKeys(view, cfg)
	return f
}

// timeFacts returns the facts that determine when a wait ends. now is in Unix seconds.
func (cc *clusterClock) timeFacts(p Policy, now int64) rollover.Facts {
	return rollover.Facts{Now: now, Propagation: int64(p.propagation() / time.Second), Gaps: cc.gapsAt(now)}
}

// nextState returns the state after the next rollover step, if one is possible.
func nextState(st State, f rollover.Facts) (State, rollover.Move) {
	st = st.rewound(f.Now).withParentDS(f)

	moved, move := st.Roll.Next(f)
	if move != rollover.None && st.awaitsRemovalOfDS() {
		return st, rollover.None
	}

	st.Roll = moved
	if st.Roll.Ask != 0 {
		st.History.IsBlank = false
	}
	if move == rollover.Ask && st.Parent != nil {
		// An early report counts for the new request only if both are about the removal of the DS.
		parentDS := *st.Parent
		parentDS.Early = parentDS.Early && parentDS.isEmpty() && st.Roll.Ask == 0
		parentDS.EndsRollover = false
		st.Parent = &parentDS
	}
	return st.withObservedDS(), move
}

// advanceRollover takes the next rollover step of a zone whose signatures all match its state.
func (m *maintainer) advanceRollover(cfg *signingConfig, view *store.View, p *zoneProgress) (more bool, err error) {
	now := m.clock.now()
	if err := m.clock.checkTime(now); err != nil {
		return false, err
	}

	f := m.scanner.rolloverFacts(cfg, view, now)
	st, move := m.nextSignedState(cfg, f, p.appliedIndex)
	if !st.equals(cfg.state) {
		// The TTLs in f may be too small, but finding the true ones takes a scan of the zone.
		st, move = m.nextSignedState(cfg, withCachedTTLs(f, cfg, view), p.appliedIndex)
	}

	isBetweenMoves := move == rollover.None && !st.Roll.Resigning()
	newChain := false // the zone takes a step toward another type of denial of existence
	if isBetweenMoves {
		st.Chain, newChain = cfg.nextChain(st.Chain)
	}

	keyOps, err := m.renewKeys(cfg, &st, move, now)
	if err != nil {
		return false, err
	}

	if st.equals(cfg.storedState()) {
		p.stall.recordRest()
		checkInterval := min(max(cfg.policy.propagation()/rolloverChecksPerPropagation, tickInterval), time.Minute)
		p.nextRolloverCheck = time.Now().Add(checkInterval)
		p.settledUntil = time.Now().Add(m.settledFor(cfg, f, checkInterval))
		return false, nil
	}

	changesServedData := move != rollover.None || newChain
	if changesServedData {
		err := m.validateRollover(view, cfg, &st, keyOps)
		if _, isBogus := errors.AsType[*bogusError](err); isBogus {
			p.nextRolloverCheck = time.Now().Add(revalidationInterval) // the operator has been alerted
			return false, nil
		}
		if err != nil {
			return false, err
		}
	}

	change := record.Change{Pre: cfg.stateUnchanged()}
	change.Ops = append(keyOps, settingOp(cfg.zone.Apex, record.ZoneSigning, st.encode()))
	if move != rollover.None {
		m.options.Log.Info("key rollover advanced", slog.String("zone", cfg.zone.Apex.String()), slog.String("move", move.String()))
	}

	if !changesServedData { // the serial stays, so secondaries transfer nothing
		change.By = stepAuthor
		err = m.propose(m.ctx, change)
	} else {
		err = m.pacer.proposeStep(&step{apex: cfg.zone.Apex}, change) //chaos:move-before
	}
	if errors.Is(err, errConcurrentChange) { //chaos:move-after
		return true, nil
	}
	if err != nil {
		return true, err
	}
	p.stall.recordStateChange(cfg.policy)

	// The zone has requested a DS until now, so the parent zone may have added it since a confirmation.
	reliesOnConfirmation := move == rollover.Ask && st.Roll.Want == 0 && st.isSeenWithoutDS()
	if reliesOnConfirmation && m.options.VerifyDelegation != nil {
		m.options.VerifyDelegation(cfg.zone.Apex)
	}
	return true, nil
}

// nextChain returns the next step toward the type of denial of existence, and whether there is one. If the
// policy has lost its option during a switch, NSEC3 wins, since NSEC reveals the names of the zone.
func (cfg *signingConfig) nextChain(chain dnssec.Chains) (next dnssec.Chains, hasChanged bool) {
	if want, isConfigured := cfg.policy.denialFor(cfg.zone.Apex); isConfigured {
		return chain.Next(want, true)
	}
	if chain.Coming == nil {
		return chain, false
	}
	if chain.Shown == dnssec.NSEC {
		return chain.Next(*chain.Coming, true)
	}

	chain.Coming = nil
	return chain, true
}

// renewKeys removes unused keys from st and, unless a rollover is in progress, adds successors for
// ZSKs whose lifetime has ended. It returns the ops that delete and store these keys.
func (m *maintainer) renewKeys(cfg *signingConfig, st *State, move rollover.Move, now time.Time) (ops []record.Op, err error) {
	st.removeUnusedKeys(now, func(id uint8) {
		ops = append(ops, settingOp(cfg.zone.Apex, record.ZoneKey+record.ZoneSetting(id), nil))
	})

	isRolling := move != rollover.None || st.Roll.Published() != st.Roll.Want || st.Roll.Resigning()
	if isRolling {
		return ops, nil
	}

	newKeyOps, err := m.replaceZSKs(cfg, st, now)
	if err != nil {
		return nil, err
	}
	return append(ops, newKeyOps...), nil
}

// maxSkippedChecks limits the checks for a rollover step that settledFor saves. A scan may find a
// larger TTL in the meantime, which the next check stores.
const maxSkippedChecks = 64

// settledFor returns for how long advanceRollover has nothing to do in a zone that does not change, as
// a multiple of interval. It looks ahead with the rules themselves, so a wait that has ended by then
// shows as a change of the state.
func (m *maintainer) settledFor(cfg *signingConfig, f rollover.Facts, interval time.Duration) time.Duration {
	// The scan of the current state may find a larger TTL than f has.
	if m.scanner.lastScan(cfg.zone.Apex).signingSetting != string(cfg.setting(record.ZoneSigning)) {
		return 0
	}

	current := string(cfg.state.encode())

	// Assume the best: all signatures match, and all nodes have applied the state. Then only time is
	// missing. Try 64, 16 and 4 intervals, and return the first wait after which nothing has changed.
	later := f
	later.Swept = true
	later.Applied = true
	for wait := maxSkippedChecks * interval; wait > interval; wait /= 4 {
		later.Now = f.Now + int64(wait/time.Second) + 1
		st, _ := nextState(cfg.state, later)
		st.removeUnusedKeys(time.Unix(later.Now, 0), func(uint8) {})

		needsNewZSK := slices.ContainsFunc(st.Roll.Keys, func(k rollover.Key) bool {
			return st.Roll.Want&(1<<k.ID) != 0 && !k.Other && cfg.policy.hasZSKEnded(k, later.Now)
		})
		if !needsNewZSK && string(st.encode()) == current {
			return wait
		}
	}
	return 0
}

// hasZSKEnded reports whether a key is a ZSK whose lifetime has ended at a time in Unix seconds.
func (p Policy) hasZSKEnded(k rollover.Key, now int64) bool {
	hasLifetime := k.ZSK && !k.KSK && CanGenerate(k.Algorithm)
	return p.ZSK != 0 && hasLifetime && now >= k.Made+p.ZSK
}

// storedState returns cfg.state without the effects of applyVerification and applyLocalDS.
func (cfg *signingConfig) storedState() State {
	if !cfg.hasVerifiedDS {
		return cfg.state
	}
	stored, _ := decodeState(cfg.setting(record.ZoneSigning)) // readSigningConfig has decoded it
	return stored
}

// stateUnchanged returns the precondition that the stored signing state is still the one that was
// read.
func (cfg *signingConfig) stateUnchanged() []record.Precondition {
	stored := cfg.setting(record.ZoneSigning)
	return []record.Precondition{record.ZoneSettingIs(cfg.zone.Apex, record.ZoneSigning, stored)}
}

// stateChange returns the change that replaces the stored state by next, and keeps the serial.
func (cfg *signingConfig) stateChange(next State) record.Change {
	op := settingOp(cfg.zone.Apex, record.ZoneSigning, next.encode())
	return record.Change{By: stepAuthor, Pre: cfg.stateUnchanged(), Ops: []record.Op{op}}
}

// nextSignedState returns the next state of a zone whose signatures all match its current state. since
// is a log index at which that state was stored already. Asking all nodes whether they have applied it
// is costly, so that is done only if the result depends on it.
func (m *maintainer) nextSignedState(cfg *signingConfig, f rollover.Facts, since uint64) (State, rollover.Move) {
	f.Swept = true // no signature of an earlier state is left
	st, move := nextState(cfg.state, f)

	f.Applied = true
	stateIfApplied, moveIfApplied := nextState(cfg.state, f)
	if !stateIfApplied.equals(st) && m.options.Applied(m.ctx, since) {
		return stateIfApplied, moveIfApplied
	}
	return st, move
}

// replaceZSKs generates new keys for ZSKs whose lifetime has ended. With a lifetime, the cluster
// manages the ZSKs, so it also releases those that it has kept since the import.
func (m *maintainer) replaceZSKs(cfg *signingConfig, st *State, now time.Time) (ops []record.Op, err error) {
	if cfg.policy.ZSK == 0 {
		return nil, nil
	}

	st.Roll = st.Roll.Release(now.Unix(), cfg.keptKeys(RolloverRequest{ZSK: true}))

	hasEnded := func(k rollover.Key) bool { return cfg.policy.hasZSKEnded(k, now.Unix()) }
	return m.keyring.replaceKeys(cfg, st, hasEnded, 0, now)
}

// replaceKeys generates successors for the selected keys of the cluster, and wants these instead.
// Keys that share a role get one successor. algorithm is that of the new keys; 0 keeps it.
func (kr *keyring) replaceKeys(
	cfg *signingConfig, st *State, isSelected func(rollover.Key) bool, algorithm uint8, now time.Time,
) (ops []record.Op, err error) {
	var successors []rollover.Key
	for _, k := range st.Roll.Keys {
		bit := rollover.Set(1) << k.ID
		if st.Roll.Want&bit == 0 || k.Other || !isSelected(k) {
			continue
		}
		st.Roll.Want &^= bit

		next := rollover.Key{Algorithm: cmp.Or(algorithm, k.Algorithm), KSK: k.KSK, ZSK: k.ZSK, Made: now.Unix()}
		if !CanGenerate(next.Algorithm) {
			return nil, refusalf("the cluster cannot generate keys with the algorithm %s of %v; %s",
				dnssec.AlgorithmName(next.Algorithm), cfg.zone.Apex, cfg.policy.algorithmAdvice(cfg.zone.Apex))
		}

		at := slices.IndexFunc(successors, func(other rollover.Key) bool { return sharesRole(next, other) })
		if at < 0 {
			successors = append(successors, next)
			continue
		}
		successors[at].KSK = successors[at].KSK || k.KSK
		successors[at].ZSK = successors[at].ZSK || k.ZSK
	}

	for _, next := range successors {
		added, op, err := kr.generate(cfg.zone.Apex, st, next, settingsAfter(cfg.setting, ops))
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
		st.Roll.Want |= added
	}
	return ops, nil
}

// removeUnusedKeys removes keys that have been unused for unusedKeyRetention, and further unused
// ones, oldest first, until there is room for spareKeys. It calls onRemove with their IDs.
func (s *State) removeUnusedKeys(now time.Time, onRemove func(id uint8)) {
	byAge := func(a, b rollover.Key) int { return cmp.Compare(a.Unused, b.Unused) }
	for _, k := range slices.SortedStableFunc(slices.Values(s.Roll.Keys), byAge) {
		needsRoom := len(s.Roll.Keys) > rollover.MaxKeys-spareKeys
		if k.Unused != 0 && (needsRoom || now.Sub(time.Unix(k.Unused, 0)) > unusedKeyRetention) {
			onRemove(k.ID)
			s.Roll.Keys = slices.DeleteFunc(slices.Clone(s.Roll.Keys), func(other rollover.Key) bool { return other.ID == k.ID })
		}
	}
}

// propose proposes one change.
func (e *environment) propose(ctx context.Context, c record.Change) error {
	return e.proposeChanges(ctx, []record.Change{c})
}

// proposeChanges proposes changes and returns the first refusal, as errConcurrentChange if a
// precondition on a setting has failed.
func (e *environment) proposeChanges(ctx context.Context, changes []record.Change) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	results, err := e.options.Propose(ctx, changes)
	if err != nil {
		return err
	}

	for i := range results {
		switch {
		case results[i].Status != record.Refused:
		case results[i].Cause == record.CauseSetting:
			return errConcurrentChange
		default:
			return &record.Refusal{Cause: results[i].Cause, Reason: results[i].Reason}
		}
	}
	return nil
}

// editState changes the signing state of a zone, and increments its serial. edit modifies cfg.state,
// and returns further ops or errUnchanged. It is called again if another change came first.
func (e *environment) editState(ctx context.Context, apex record.Name, edit func(cfg *signingConfig) ([]record.Op, error)) error {
	for {
		view := e.options.View()
		cfg, err := readSigningConfig(view, apex)
		if errors.Is(err, ErrNotSigned) {
			err = explainNotSigned(view, apex)
		}

		var change record.Change
		if err == nil {
			change.Pre = cfg.stateUnchanged()
			change.Ops, err = edit(&cfg)
		}
		view.Close()
		if errors.Is(err, errUnchanged) {
			return nil
		}
		if err != nil {
			return err
		}

		change.Ops = append([]record.Op{record.TouchOp(apex)}, change.Ops...)
		change.Ops = append(change.Ops, settingOp(apex, record.ZoneSigning, cfg.state.encode()))
		if err := e.propose(ctx, change); !errors.Is(err, errConcurrentChange) || ctx.Err() != nil {
			return err
		}
	}
}

// RolloverRequest selects the keys to replace.
type RolloverRequest struct {
	KSK, ZSK  bool
	Algorithm uint8 // of the new keys; 0 keeps the algorithm of each key
}

// selects reports whether a key is to be replaced. A change of the algorithm replaces all keys.
func (r RolloverRequest) selects(k rollover.Key) bool {
	isSelectedKSK := r.KSK && k.KSK
	isSelectedZSK := r.ZSK && k.ZSK
	return r.Algorithm != 0 || isSelectedKSK || isSelectedZSK
}

// changesAlgorithm reports whether the request names another algorithm than that of a wanted key.
func (r RolloverRequest) changesAlgorithm(roll *rollover.State) bool {
	return r.Algorithm != 0 && slices.ContainsFunc(roll.Keys, func(k rollover.Key) bool {
		return roll.Want&(1<<k.ID) != 0 && !k.Other && k.Algorithm != r.Algorithm
	})
}

// Roll starts a key rollover, or replaces the goal of one by another algorithm. The steps follow as soon
// as the rollover rules allow them.
func (e *keyEditor) Roll(ctx context.Context, apex record.Name, which RolloverRequest) error {
	return e.editState(ctx, apex, func(cfg *signingConfig) (ops []record.Op, err error) {
		if cfg.policy.Off {
			return nil, refusalf("signing of %v is being disabled, so its keys cannot be replaced", apex)
		}

		// A rollover to a stolen key never ends, and neither does one to an algorithm that the registrar
		// refuses. A mere repetition, however, would discard a key whose DS may be on its way.
		view := e.options.View()
		defer view.Close()
		cfg.state = cfg.state.withObservedDS()
		roll := &cfg.state.Roll
		hasOtherGoal := which.changesAlgorithm(roll) || roll.Want&e.thefts.stolenKeys(view, cfg) != 0
		if roll.Published() != roll.Want && !hasOtherGoal {
			return nil, refusalf("a key rollover of %v is already in progress; `%s` shows what it waits for, "+
				"and a rollover to another --algorithm replaces it",
				apex, suggest.Command("eider dnssec status %v", apex))
		}

		now := e.clock.now()
		*roll = roll.Release(now.Unix(), cfg.keptKeys(which))

		if ops, err = e.keyring.replaceKeys(cfg, &cfg.state, which.selects, which.Algorithm, now); err != nil {
			return nil, err
		}
		if len(ops) == 0 {
			return nil, refusalf("%v has no key of that type", apex)
		}
		return ops, nil
	})
}

// SawDS records the DS RRset that a user found in the parent zone: its key tags, or none if there
// is no DS. ttl is its TTL; 0 means a day, or a longer known one. Tags that match no key are refused.
func (e *keyEditor) SawDS(ctx context.Context, apex record.Name, tags []uint16, ttl time.Duration) error {
	return e.editState(ctx, apex, func(cfg *signingConfig) ([]record.Op, error) {
		roll := &cfg.state.Roll
		seen := ObservedDS{TTL: uint32(ttl / time.Second), At: e.clock.now().Unix()}
		removalIsNotRequested := roll.Want == 0 && roll.Ask != 0
		seen.Early = roll.AskedAt == 0 || removalIsNotRequested

		for _, tag := range tags {
			keys, validTags := cfg.findKSKs(tag)
			if keys == 0 {
				return nil,
					refusalf("no KSK of %v has the key tag %d; valid tags: %s. If the parent zone has that DS anyway, remove it there",
						apex, tag, strings.Join(validTags, ", "))
			}
			seen.Keys |= keys
		}

		seen.EndsRollover = seen.isEmpty() && cfg.state.requestsNextDS()
		if seen.TTL != 0 {
			cfg.state.replaceAssumedTTL(seen)
		}
		e.clock.recordParentDS(cfg, seen)
		return nil, nil
	})
}

// findKSKs returns the KSKs with a key tag, and the tags of all KSKs.
func (cfg *signingConfig) findKSKs(tag uint16) (keys rollover.Set, allTags []string) {
	public := publicKeys(&cfg.state, cfg.setting)
	for _, k := range cfg.state.Roll.Keys {
		if !k.KSK || public[k.ID] == nil {
			continue
		}

		keyTag := dnssec.KeyTag(public[k.ID])
		allTags = append(allTags, fmt.Sprint(keyTag))
		if keyTag == tag {
			keys |= 1 << k.ID
		}
	}
	return keys, allTags
}
