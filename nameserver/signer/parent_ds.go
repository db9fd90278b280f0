package signer

import (
	"context"
	"errors"
	"hash/maphash"
	"log/slog"
	"maps"
	"time"

	"github.com/eider-dns/eider/nameserver/parent"
	"github.com/eider-dns/eider/nameserver/scheduling"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
)

// LocalParent is the parent zone of a signed zone, if the cluster has both. The cluster updates the
// DS there automatically.
type LocalParent struct {
	Zone string `json:"zone"`
	// Lacks reports that the parent has no NS records for the signed zone, so that it cannot have a
	// DS.
	Lacks bool `json:"lacks_ns,omitempty"`
	// Others are the key tags of DS records there that match no key of the zone. The cluster did
	// not create them and does not remove them.
	Others []uint16 `json:"others,omitempty"`
}

// parentOff is the value of ZoneParent that disables polling and updating of the parent zone.
const parentOff = "off"

// delegation contains the NS and DS records for a signed zone in its parent zone.
type delegation struct {
	zone  record.Zone
	nsTTL uint32 // TTL of the NS records in seconds
	hasNS bool   // there are NS records
	ds    [][]byte
	dsTTL uint32 // TTL of the DS RRset in seconds, or of its absence (RFC 2308 section 5)
}

// localDelegation returns the delegation of a zone if the cluster is the primary of its parent
// zone. ok is false if it is not, or if the user manages the DS.
func localDelegation(view *store.View, apex record.Name) (d delegation, ok bool) {
	if setting := view.ZoneSetting(apex, record.ZoneParent); apex == record.Root || (setting != nil && string(setting) != "auto") {
		return d, false
	}
	cut, ok := parent.LocalCut(view, apex)
	if !ok || view.ZoneSetting(cut.Parent.Apex, record.ZoneSecondary) != nil {
		return d, false
	}
	d.zone = cut.Parent
	content := view.Content(d.zone.ID)
	key := apex.Key()
	if set := content.Get(key, record.TypeNS); set != nil {
		d.nsTTL = set.TTL()
		d.hasNS = true
	}
	if set := content.Get(key, record.TypeDS); set != nil {
		d.dsTTL = set.TTL()
		d.ds = rdataOf(set)
		return d, true
	}
	d.dsTTL = negativeTTL(content, d.zone.Apex)
	return d, true
}

// dsOps returns the ops that update the DS RRset in the parent zone as the signed zone requests.
// Records that match no key were added by others and stay. As long as there are any, the matching
// ones stay, too: with the others alone, resolvers would reject the zone.
func (cfg *signingConfig) dsOps(d *delegation) (ops []record.Op) {
	roll := &cfg.state.Roll
	keys, hasUnknown := cfg.keysOfDS(d.ds)
	if !d.hasNS || roll.AskedAt == 0 || keys == roll.Ask || (roll.Ask == 0 && (hasUnknown || roll.Want != 0)) {
		return nil
	}
	op := func(kind record.OpKind, ds []byte) {
		o := record.Op{Kind: kind, Zone: d.zone.Apex, Owner: cfg.zone.Apex, Type: record.TypeDS, Data: [][]byte{ds}}
		if kind == record.OpAdd {
			o.TTL, o.Flags = d.nsTTL, record.OpKeepTTL // RFC 4034 section 5: the DS has the TTL of the NS records
		}
		ops = append(ops, o)
	}
	for id, dnskey := range publicKeys(&cfg.state, cfg.setting) {
		if bit := rollover.Set(1) << id; roll.Ask&^keys&bit != 0 {
			op(record.OpAdd, dnssec.DS(cfg.zone.Apex, dnskey, dnssec.DigestSHA256)) //chaos:make-ds
		}
	}
	for _, ds := range d.ds {
		if matching, _ := cfg.keysOfDS([][]byte{ds}); matching != 0 && matching&roll.Ask == 0 {
			op(record.OpRemove, ds)
		}
	}
	return ops
}

// parentVersion identifies the state of a zone and its parent zone in which the DS was up to date.
type parentVersion struct {
	zoneID, serial uint32 // of the parent zone
	signing        uint64 // hash of the signed zone's settings
}

// syncParentDS updates the DS RRsets in the parent zones of this cluster for one term.
func (s *delegationKeeper) syncParentDS(term context.Context) {
	unchanged := make(map[record.Name]parentVersion)
	logged := make(map[record.Name]string)
	seed := maphash.MakeSeed()
	var pausedUntil time.Time
	job := s.options.Jobs.Add("updating DS records")
	defer job.End()
	for start := range scheduling.Ticks(term, pollInterval) {
		job.Step()
		if start.Before(pausedUntil) {
			continue
		}
		watch := scheduling.StartStopwatch()
		view := s.options.View()
		due := make(map[record.Name]parentVersion)
		existing := make(map[record.Name]bool)
		for _, zone := range s.zones.listSignedZones(view) {
			existing[zone.Apex] = true
			var hash maphash.Hash
			hash.SetSeed(seed)
			for _, n := range []record.ZoneSetting{record.ZoneDNSSEC, record.ZoneSigning, record.ZoneParent} {
				_, _ = hash.Write(view.ZoneSetting(zone.Apex, n))
				_ = hash.WriteByte(0)
			}
			parent, _ := view.ZoneOf(zone.Apex.Parent())
			if version := (parentVersion{parent.ID, parent.Serial, hash.Sum64()}); unchanged[zone.Apex] != version {
				due[zone.Apex] = version
			}
		}
		view.Close()
		removeDeleted(unchanged, existing)
		removeDeleted(logged, existing)
		wait := scanPauseFactor * watch.Cost()
		for apex, version := range due {
			done, err := s.updateParentDS(term, apex)
			if term.Err() != nil {
				return
			}
			if done && err == nil {
				unchanged[apex] = version
				delete(logged, apex)
			} else if err != nil && logged[apex] != err.Error() {
				logged[apex] = err.Error()
				s.options.Log.Warn("failed to update the DS in the parent zone", slog.String("zone", apex.String()), slog.Any("err", err))
			}
			if err != nil {
				wait = max(wait, minRetryDelay)
			}
		}
		pausedUntil = time.Now().Add(wait)
	}
}

// removeDeleted removes the entries of zones that no longer exist.
func removeDeleted[V any](byZone map[record.Name]V, existing map[record.Name]bool) {
	maps.DeleteFunc(byZone, func(apex record.Name, _ V) bool { return !existing[apex] })
}

// updateParentDS updates the DS of a signed zone in its parent zone. Once all nodes serve the
// result, it records that in the zone's state. done reports that nothing remains to be done.
func (s *delegationKeeper) updateParentDS(term context.Context, apex record.Name) (done bool, err error) {
	view := s.options.View()
	defer view.Close()
	cfg, err := readSigningConfig(view, apex)
	d, isLocal := localDelegation(view, apex)
	if err != nil || !isLocal || !cfg.state.publishesKeys() || cfg.state.Ending {
		return true, nil //nolint:nilerr // maintainZone reports the error
	}
	unchanged := cfg.stateUnchanged()
	if ops := cfg.dsOps(&d); len(ops) > 0 {
		if err := s.validateDS(view, apex, &d, ops); err != nil { //chaos:validate-ds
			return false, err
		}
		delegated := record.Precondition{Kind: record.PreRRsetExists, Zone: d.zone.Apex, Owner: apex, Type: record.TypeNS}
		err := s.propose(term, record.Change{By: record.Author("DS of " + apex.String()), Ops: ops, Pre: append(unchanged, delegated)})
		if errors.Is(err, errConcurrentChange) {
			return false, nil
		}
		if err == nil {
			s.options.Log.Info("updated the DS in the parent zone",
				slog.String("zone", apex.String()), slog.String("above", d.zone.Apex.String()))
		}
		return false, err
	}
	seen := ObservedDS{TTL: d.dsTTL}
	seen.Keys, seen.Strange = cfg.keysOfDS(d.ds)
	requestedAt := cfg.state.Roll.AskedAt
	p := cfg.state.Parent
	isUnchanged := p != nil && p.Keys == seen.Keys && p.Strange == seen.Strange && p.TTL == seen.TTL
	if isUnchanged && !p.Early && p.At >= requestedAt {
		return true, nil
	}
	if !s.options.Applied(term, view.Index()) {
		return false, nil
	}
	seen.At = max(s.clock.now().Unix(), requestedAt)
	s.clock.recordParentDS(&cfg, seen)
	// No served data changes, so the serial stays.
	err = s.propose(term, cfg.stateChange(cfg.state))
	if errors.Is(err, errConcurrentChange) {
		err = nil
	}
	return false, err
}

// removeDSOps returns the op that removes the DS RRset from the parent zone after signing was
// disabled by force: resolvers would reject the unsigned zone.
func (cfg *signingConfig) removeDSOps(view *store.View) []record.Op {
	d, isLocal := localDelegation(view, cfg.zone.Apex)
	if !isLocal || len(d.ds) == 0 || !cfg.policy.Force || len(dnskeys(view.Content(cfg.zone.ID), cfg.zone.Apex)) > 0 {
		return nil
	}
	return []record.Op{{Kind: record.OpRemoveRRset, Zone: d.zone.Apex, Owner: cfg.zone.Apex, Type: record.TypeDS}}
}

// parentStatus returns the parent zone as Status reports it.
func parentStatus(view *store.View, cfg *signingConfig) *LocalParent {
	d, isLocal := localDelegation(view, cfg.zone.Apex)
	if !isLocal {
		return nil
	}
	out := &LocalParent{Zone: d.zone.Apex.String(), Lacks: !d.hasNS}
	for _, ds := range d.ds {
		if _, hasUnknown := cfg.keysOfDS([][]byte{ds}); hasUnknown && len(ds) > 1 {
			out.Others = append(out.Others, uint16(ds[0])<<8|uint16(ds[1]))
		}
	}
	return out
}
