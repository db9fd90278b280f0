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
	"github.com/eider-dns/eider/store/suggest"
)

const (
	// stepAuthor is the author of the changes that the signer proposes itself.
	stepAuthor = record.SignerAuthor
	// proposeTimeout is the timeout of a proposal, long enough for an election.
	proposeTimeout = 30 * time.Second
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
	return f
}

// timeFacts returns the facts that determine when a wait ends. now is in Unix seconds.
func (s *clusterClock) timeFacts(p Policy, now int64) rollover.Facts {
	return rollover.Facts{Now: now, Propagation: int64(p.propagation() / time.Second), Gaps: s.gapsAt(now)}
}

// nextState returns the state after the next rollover step, if one is possible.
func nextState(st State, f rollover.Facts) (State, rollover.Move) {
	st = st.rewound(f.Now).withParentDS(f)
	if st.Roll.Want == 0 && (st.Parent == nil || st.Parent.Keys != 0 || st.Parent.Strange) {
		// The parent zone may still have a DS: request its removal first.
		if moved, move := st.Roll.Next(f); move == rollover.Ask || move == rollover.None {
			st.Roll = moved
			return st, move
		}
		return st, rollover.None
	}
	var move rollover.Move
	st.Roll, move = st.Roll.Next(f)
	if move == rollover.Ask && st.Parent != nil {
		parentDS := *st.Parent
		parentDS.Early = parentDS.Early && parentDS.isEmpty() && st.Roll.Ask == 0 // otherwise it was about an earlier DS RRset
		st.Parent = &parentDS
	}
	return st, move
}

// advanceRollover takes the next rollover step of a zone whose signatures all match its state.
func (s *maintainer) advanceRollover(cfg *signingConfig, view *store.View, p *zoneProgress) (more bool, err error) {
	now := s.clock.now()
	if err := s.clock.checkTime(now); err != nil {
		return false, err
	}
	f := s.scanner.rolloverFacts(cfg, view, now)
	checkInterval := min(max(cfg.policy.propagation()/60, pollInterval), time.Minute)
	st, move := s.nextSignedState(cfg, f, p.appliedIndex)
	if string(st.encode()) != string(cfg.state.encode()) {
		st, move = s.nextSignedState(cfg, withCachedTTLs(f, cfg, view), p.appliedIndex)
	}
	newChain := false
	if want, configured := denialsByOption[cfg.policy.Denial]; configured && move == rollover.None && !st.Roll.Resigning() {
		st.Chain, newChain = st.Chain.Next(want, true)
	}
	change := record.Change{Pre: cfg.stateUnchanged()}
	st.removeUnusedKeys(now, func(id uint8) {
		change.Ops = append(change.Ops, settingOp(cfg.zone.Apex, record.ZoneKey+record.ZoneSetting(id), nil))
	})
	if roll := &st.Roll; move == rollover.None && roll.Published() == roll.Want && !roll.Resigning() {
		newKeys, err := s.replaceZSKs(cfg, &st, now)
		if err != nil {
			return false, err
		}
		change.Ops = append(change.Ops, newKeys...)
	}
	if string(st.encode()) == string(cfg.state.encode()) {
		p.nextRolloverCheck = time.Now().Add(checkInterval)
		p.settledUntil = time.Now().Add(s.settledFor(cfg, f, checkInterval))
		return false, nil
	}
	if move != rollover.None || newChain {
		err := s.validateRollover(view, cfg, &st, change.Ops)
		if b := (*bogusError)(nil); errors.As(err, &b) {
			p.nextRolloverCheck = time.Now().Add(revalidationInterval) // the operator has been alerted
			return false, nil
		}
		if err != nil {
			return false, err
		}
	}
	change.Ops = append(change.Ops, settingOp(cfg.zone.Apex, record.ZoneSigning, st.encode()))
	if move != rollover.None {
		s.options.Log.Info("key rollover advanced", slog.String("zone", cfg.zone.Apex.String()), slog.String("move", move.String()))
	}
	if move == rollover.None && !newChain { // no served data changes, so the serial stays and secondaries transfer nothing
		change.By = stepAuthor
		err = s.propose(s.ctx, change)
	} else {
		err = s.pacer.proposeStep(&step{apex: cfg.zone.Apex}, change) //chaos:move-before
	}
	if errors.Is(err, errConcurrentChange) { //chaos:move-after
		err = nil
	}
	return true, err
}

// maxSkippedChecks limits the checks for a rollover step that settledFor saves. A scan may find a
// larger TTL in the meantime, which the next check stores.
const maxSkippedChecks = 64

// settledFor returns for how long advanceRollover has nothing to do in a zone that does not change, as
// a multiple of interval. It looks ahead with the rules themselves, so a wait that has ended by then
// shows as a change of the state.
func (s *maintainer) settledFor(cfg *signingConfig, f rollover.Facts, interval time.Duration) time.Duration {
	// The scan of the current state may find a larger TTL than f has.
	if s.scanner.lastScan(cfg.zone.Apex).signingSetting != string(cfg.setting(record.ZoneSigning)) {
		return 0
	}

	current := string(cfg.state.encode())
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
	return p.ZSK != 0 && k.ZSK && !k.KSK && now >= k.Made+p.ZSK
}

// stateUnchanged returns the precondition that the stored signing state is still the one that was
// read.
func (cfg *signingConfig) stateUnchanged() []record.Precondition {
	stored := cfg.setting(record.ZoneSigning)
	return []record.Precondition{{Kind: record.PreZoneSettingIs, Owner: cfg.zone.Apex, Type: record.ZoneSigning, Data: [][]byte{stored}}}
}

// stateChange returns the change that replaces the stored state by next, and keeps the serial.
func (cfg *signingConfig) stateChange(next State) record.Change {
	op := settingOp(cfg.zone.Apex, record.ZoneSigning, next.encode())
	return record.Change{By: stepAuthor, Pre: cfg.stateUnchanged(), Ops: []record.Op{op}}
}

// nextSignedState returns the next state of a zone whose signatures all match its current state. It
// checks whether all nodes have applied the log index since, but only if the result depends on it.
func (s *maintainer) nextSignedState(cfg *signingConfig, f rollover.Facts, since uint64) (State, rollover.Move) {
	f.Swept = true
	st, move := nextState(cfg.state, f)
	f.Applied = true
	if applied, moved := nextState(cfg.state, f); string(applied.encode()) != string(st.encode()) && s.options.Applied(s.ctx, since) {
		return applied, moved
	}
	return st, move
}

// replaceZSKs generates new keys for ZSKs whose lifetime has ended. With a lifetime, the cluster
// manages the ZSKs, so it also releases those that it has kept since the import.
func (s *maintainer) replaceZSKs(cfg *signingConfig, st *State, now time.Time) (ops []record.Op, err error) {
	if cfg.policy.ZSK == 0 {
		return nil, nil
	}

	st.Roll = st.Roll.Release(now.Unix(), cfg.keptKeys(RolloverRequest{ZSK: true}))

	hasEnded := func(k rollover.Key) bool { return cfg.policy.hasZSKEnded(k, now.Unix()) }
	return s.keyring.replaceKeys(cfg, st, hasEnded, 0, now)
}

// replaceKeys generates successors for the selected keys of the cluster, and wants these instead.
// Keys that share a role get one successor. algorithm is that of the new keys; 0 keeps it.
func (r *keyring) replaceKeys(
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
		at := slices.IndexFunc(successors, func(other rollover.Key) bool { return sharesRole(next, other) })
		if at < 0 {
			successors = append(successors, next)
			continue
		}
		successors[at].KSK = successors[at].KSK || k.KSK
		successors[at].ZSK = successors[at].ZSK || k.ZSK
	}

	for _, next := range successors {
		added, op, err := r.generate(cfg.zone.Apex, st, next, settingsAfter(cfg.setting, ops))
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
		st.Roll.Want |= added
	}
	return ops, nil
}

// removeUnusedKeys removes keys that have been unused for unusedKeyRetention, and further unused
// ones, oldest first, until there is room for spareKeys. It calls each for their IDs.
func (s *State) removeUnusedKeys(now time.Time, each func(id uint8)) {
	byAge := func(a, b rollover.Key) int { return cmp.Compare(a.Unused, b.Unused) }
	for _, k := range slices.SortedStableFunc(slices.Values(s.Roll.Keys), byAge) {
		needsRoom := len(s.Roll.Keys) > rollover.MaxKeys-spareKeys
		if k.Unused != 0 && (needsRoom || now.Sub(time.Unix(k.Unused, 0)) > unusedKeyRetention) {
			each(k.ID)
			s.Roll.Keys = slices.DeleteFunc(slices.Clone(s.Roll.Keys), func(other rollover.Key) bool { return other.ID == k.ID })
		}
	}
}

// propose proposes one change.
func (s *environment) propose(ctx context.Context, c record.Change) error {
	return s.proposeChanges(ctx, []record.Change{c})
}

// proposeChanges proposes changes and returns the first refusal.
func (s *environment) proposeChanges(ctx context.Context, changes []record.Change) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	results, err := s.options.Propose(ctx, changes)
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

// editState changes the signing state of a zone for a user's request. It calls fn again if another
// change came first.
func (s *environment) editState(ctx context.Context, apex record.Name, fn func(cfg *signingConfig) ([]record.Op, error)) error {
	for {
		view := s.options.View()
		cfg, err := readSigningConfig(view, apex)
		var c record.Change
		if err == nil {
			c.Pre = cfg.stateUnchanged()
			c.Ops, err = fn(&cfg)
		}
		view.Close()
		if errors.Is(err, errUnchanged) {
			return nil
		}
		if err != nil {
			return err
		}
		c.Ops = append([]record.Op{{Kind: record.OpTouch, Owner: apex}},
			append(c.Ops, settingOp(apex, record.ZoneSigning, cfg.state.encode()))...)
		if err := s.propose(ctx, c); !errors.Is(err, errConcurrentChange) || ctx.Err() != nil {
			return err
		}
	}
}

// RolloverRequest selects the keys to replace.
type RolloverRequest struct {
	KSK, ZSK  bool
	Algorithm uint8 // of the new keys; 0 keeps the algorithm of each key
}

// Roll starts a key rollover. The steps follow as soon as the rollover rules allow them.
func (s *keyEditor) Roll(ctx context.Context, apex record.Name, which RolloverRequest) error {
	return s.editState(ctx, apex, func(cfg *signingConfig) (ops []record.Op, err error) {
		if cfg.policy.Off {
			return nil, refusalf("signing of %v is being disabled, so its keys cannot be replaced", apex)
		}
		roll := &cfg.state.Roll
		if roll.Published() != roll.Want {
			return nil, refusalf("a key rollover of %v is already in progress; `%s` shows what it waits for",
				apex, suggest.Command("eider dnssec status %v", apex))
		}

		now := s.clock.now()
		*roll = roll.Release(now.Unix(), cfg.keptKeys(which))

		isSelected := func(k rollover.Key) bool { return which.Algorithm != 0 || (which.KSK && k.KSK) || (which.ZSK && k.ZSK) }
		if ops, err = s.keyring.replaceKeys(cfg, &cfg.state, isSelected, which.Algorithm, now); err != nil {
			return nil, err
		}
		if len(ops) == 0 {
			return nil, refusalf("%v has no key of that type", apex)
		}
		return ops, nil
	})
}

// SawDS records the DS RRset that a user found in the parent zone: its key tags, or none if there
// is no DS. ttl is its TTL; 0 keeps the previous one. Tags that match no key are refused.
func (s *keyEditor) SawDS(ctx context.Context, apex record.Name, tags []uint16, ttl time.Duration) error {
	return s.editState(ctx, apex, func(cfg *signingConfig) ([]record.Op, error) {
		roll := &cfg.state.Roll
		seen := ObservedDS{TTL: uint32(ttl / time.Second), At: s.clock.now().Unix()}
		seen.Early = roll.AskedAt == 0 || (roll.Want == 0 && roll.Ask != 0)
		public := publicKeys(&cfg.state, cfg.setting)
		for _, tag := range tags {
			var known []string
			for _, k := range roll.Keys {
				if !k.KSK || public[k.ID] == nil {
					continue
				}
				keyTag := dnssec.KeyTag(public[k.ID])
				known = append(known, fmt.Sprint(keyTag))
				if keyTag == tag {
					seen.Keys |= 1 << k.ID
				}
			}
			if !slices.Contains(known, fmt.Sprint(tag)) {
				return nil,
					refusalf("no KSK of %v has the key tag %d; valid tags: %s. If the parent zone has that DS anyway, remove it there",
						apex, tag, strings.Join(known, ", "))
			}
		}
		s.clock.recordParentDS(cfg, seen)
		return nil, nil
	})
}
