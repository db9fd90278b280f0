package signer

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// If the cluster is the primary of both a signed zone and its parent zone, the leader maintains the
// DS RRset itself, in two changes:
//
//  1. It writes the DS records that the signed zone requests into the parent zone (dsOps).
//  2. Once all nodes serve them, it records them in the signing state, so that the rollover proceeds.
//
// Other parent zones are polled (parent_poll.go), or a user reports their DS RRset (SawDS).

// LocalParent is the enclosing zone of a signed zone, if the cluster has both. Unless it lacks the
// delegation, the cluster updates the DS there automatically.
type LocalParent struct {
	Zone string `json:"zone"`
	// Lacks reports that the zone has no NS records for the signed zone. The real parent zone may then
	// be on other servers.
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
	dsTTL uint32 // TTL of the DS RRset in seconds, or of its absence (RFC 2308 section 5); never 0, which means unknown
}

// localDelegation returns the delegation of a zone if the cluster maintains its DS RRset. An enclosing
// zone without NS records for it is not its parent: it may be an internal copy of the real one.
func localDelegation(view *store.View, apex record.Name) (d delegation, ok bool) {
	d, ok = enclosingDelegation(view, apex)
	return d, ok && d.hasNS
}

// lacksLocalDelegation reports whether an enclosing zone would be the parent of a zone if it had NS records for it.
// Releases up to 1.5.0 have stored the absence of a DS there, which looks like the confirmation of a user.
func lacksLocalDelegation(view *store.View, apex record.Name) bool {
	d, ok := enclosingDelegation(view, apex)
	return ok && !d.hasNS
}

// enclosingDelegation returns the records for a zone in the enclosing zone, if the cluster is the primary
// of that. ok is false if it is not, if the user manages the DS, or if another server signs the enclosing
// zone: any change would invalidate its signatures.
func enclosingDelegation(view *store.View, apex record.Name) (d delegation, ok bool) {
	if setting := view.ZoneSetting(apex, record.ZoneParent); apex == record.Root || (setting != nil && string(setting) != "auto") {
		return d, false
	}
	cut, ok := parent.LocalCut(view, apex)
	if !ok || view.ZoneSetting(cut.Parent.Apex, record.ZoneSecondary) != nil {
		return d, false
	}
	if cut.IsParentSigned() && view.ZoneSetting(cut.Parent.Apex, record.ZoneDNSSEC) == nil {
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
		d.dsTTL = max(set.TTL(), 1)
		d.ds = rdataOf(set)
		return d, true
	}

	// A DS that was removed before the leader recorded it had the TTL of the NS records.
	d.dsTTL = max(negativeTTL(content, d.zone.Apex), d.nsTTL, 1)
	return d, true
}

// unsignedAncestor returns the closest unsigned zone on this cluster through which a zone is delegated.
func unsignedAncestor(view *store.View, apex record.Name) (unsigned record.Name, ok bool) {
	for {
		servers, _ := ParseParent(string(view.ZoneSetting(apex, record.ZoneParent))) // these have the real parent zone
		cut, isLocal := parent.LocalCut(view, apex)
		if !isLocal || !cut.IsDelegated() || len(servers) > 0 {
			return "", false
		}

		apex = cut.Parent.Apex
		if !cut.IsParentSigned() {
			return apex, true
		}
	}
}

// maxGeneratedDS limits State.GeneratedDS.
const maxGeneratedDS = 2 * rollover.MaxKeys

// generatedDS returns State.GeneratedDS with the records for the current keys, and whether any is new.
func (cfg *signingConfig) generatedDS() (list [][]byte, hasNew bool) {
	list = slices.Clone(cfg.state.GeneratedDS)
	public := publicKeys(&cfg.state, cfg.setting)
	for _, k := range cfg.state.Roll.Keys {
		isListed := func(ds []byte) bool { return record.IsDSOf(cfg.zone.Apex, ds, public[k.ID]) }
		isPublished := cfg.state.Roll.Published()&(1<<k.ID) != 0
		if k.KSK && !k.Other && isPublished {
			hasNew = hasNew || !slices.ContainsFunc(list, isListed)
			list = append(slices.DeleteFunc(list, isListed), dnssec.DS(cfg.zone.Apex, public[k.ID], dnssec.DigestSHA256))
		}
	}
	return list[max(0, len(list)-maxGeneratedDS):], hasNew
}

// dsOps returns the ops that update the DS RRset in the parent zone as the signed zone requests.
// Records that match no key were added by others and stay. As long as there are any, the matching
// ones stay, too: with the others alone, resolvers would reject the zone.
func (cfg *signingConfig) dsOps(d *delegation, stolen rollover.Set) (ops []record.Op) {
	roll := &cfg.state.Roll
	keys, hasUnknown := cfg.keysOfDS(d.ds)
	isRequested := roll.AskedAt != 0
	if !isRequested || keys == roll.Ask {
		return nil
	}

	missing := roll.Ask &^ keys
	if missing&stolen != 0 || (keys == 0 && cfg.isDelegatedToOtherKeys()) {
		return nil
	}

	// The last matching record is removed only because signing is being disabled.
	if roll.Ask == 0 && (hasUnknown || roll.Want != 0) {
		return nil
	}

	op := func(kind record.OpKind, ds []byte) {
		o := record.Op{Kind: kind, Zone: d.zone.Apex, Name: cfg.zone.Apex, Type: record.TypeDS, Data: [][]byte{ds}}
		if kind == record.OpAdd {
			o.TTL = d.nsTTL // RFC 4034 section 5: the DS has the TTL of the NS records
			o.Flags = record.OpKeepTTL
		}
		ops = append(ops, o)
	}

	for id, dnskey := range publicKeys(&cfg.state, cfg.setting) {
		if missing&(1<<id) != 0 {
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

// dsAuditInterval is the interval at which syncParentDS compares a DS RRset although nothing has changed.
const dsAuditInterval = day

// syncParentDS updates the DS RRsets in the parent zones of this cluster, until ctx is cancelled at
// the end of this node's leadership.
func (k *delegationKeeper) syncParentDS(ctx context.Context) {
	zones := newAgenda[string](&k.options)           // the state of a zone is the last error that was logged for it
	job := k.options.Jobs.Add("updating DS records") // works on the leader
	defer job.End()

	for now := range scheduling.Ticks(ctx, tickInterval) {
		job.Step()
		for _, z := range k.takeOutdatedDS(zones, now) {
			job.Step()
			err := k.updateParentDS(ctx, z.apex)
			if ctx.Err() != nil {
				return
			}
			if err == nil {
				zones.schedule(z, now) // the next round finds out whether anything remains
				continue
			}

			zones.schedule(z, time.Now().Add(minRetryDelay))
			if z.state != err.Error() {
				z.state = err.Error()
				k.options.Log.Warn("failed to update the DS in the parent zone", slog.String("zone", z.apex.String()), slog.Any("err", err))
			}
		}
	}
}

// takeOutdatedDS updates the agenda, and takes the due zones that need updateParentDS.
func (k *delegationKeeper) takeOutdatedDS(zones *agenda[string], now time.Time) (outdated []*agendaZone[string]) {
	view := k.options.View()
	defer view.Close()

	zones.update(view)
	for _, z := range zones.takeDue(now) {
		if _, _, isOutdated := k.readOutdatedDS(view, z.apex); isOutdated {
			outdated = append(outdated, z)
			continue
		}
		z.state = ""
		zones.schedule(z, now.Add(dsAuditInterval))
	}
	return outdated
}

// readOutdatedDS returns a zone and its delegation if the cluster maintains its DS RRset, and that
// RRset or the record of it in the signing state has to change.
func (k *delegationKeeper) readOutdatedDS(view *store.View, apex record.Name) (cfg signingConfig, d delegation, isOutdated bool) {
	d, isLocal := localDelegation(view, apex)
	if !isLocal {
		return cfg, d, false
	}
	cfg, err := readSigningConfig(view, apex) // maintainZone reports the error
	if err != nil || !cfg.state.publishesKeys() || cfg.state.Ending {
		return cfg, d, false
	}
	if len(cfg.dsOps(&d, k.thefts.stolenKeys(view, &cfg))) > 0 {
		return cfg, d, true
	}

	if _, hasNew := cfg.generatedDS(); hasNew {
		return cfg, d, true
	}

	// The RRset stays. Its record in the signing state has to be renewed if it predates the request, or differs.
	recorded := cfg.state.Parent
	if recorded == nil || recorded.Early || recorded.At < cfg.state.Roll.AskedAt {
		return cfg, d, true
	}

	keys, hasUnknown := cfg.keysOfDS(d.ds)
	return cfg, d, recorded.Keys != keys || recorded.HasUnknownKeys != hasUnknown || recorded.TTL != d.dsTTL
}

// updateParentDS takes one step: it updates the DS of a signed zone in its parent zone, or records that DS
// in the zone's state once all nodes serve it.
func (k *delegationKeeper) updateParentDS(ctx context.Context, apex record.Name) error {
	view := k.options.View()
	defer view.Close()
	cfg, d, isOutdated := k.readOutdatedDS(view, apex)
	if !isOutdated {
		return nil
	}

	// A record must be listed before it can get into a dump.
	if generated, hasNew := cfg.generatedDS(); hasNew {
		cfg.state.GeneratedDS = generated
		return k.storeState(ctx, &cfg)
	}

	if ops := cfg.dsOps(&d, k.thefts.stolenKeys(view, &cfg)); len(ops) > 0 {
		if err := k.validateDS(view, apex, &d, ops); err != nil { //chaos:validate-ds
			return err
		}
		delegated := record.Precondition{Kind: record.PreRRsetExists, Zone: d.zone.Apex, Name: apex, Type: record.TypeNS}
		change := record.Change{By: record.Author("DS of " + apex.String()), Ops: ops, Pre: append(cfg.stateUnchanged(), delegated)}
		err := k.propose(ctx, change)
		if errors.Is(err, errConcurrentChange) {
			return nil
		}
		if err == nil {
			k.options.Log.Info("updated the DS in the parent zone",
				slog.String("zone", apex.String()), slog.String("above", d.zone.Apex.String()))
		}
		return err
	}

	// Until all nodes have the DS RRset, resolvers may still receive the previous one. The next round asks again.
	if !k.options.Applied(ctx, view.Index()) {
		return nil
	}
	seen := ObservedDS{TTL: d.dsTTL, At: max(k.clock.now().Unix(), cfg.state.Roll.AskedAt)}
	seen.Keys, seen.HasUnknownKeys = cfg.keysOfDS(d.ds)
	k.clock.recordParentDS(&cfg, seen)
	return k.storeState(ctx, &cfg)
}

// storeState stores cfg.state, unless another change came first. No served data changes, so the serial stays.
func (k *delegationKeeper) storeState(ctx context.Context, cfg *signingConfig) error {
	err := k.propose(ctx, cfg.stateChange(cfg.state))
	if errors.Is(err, errConcurrentChange) {
		return nil
	}
	return err
}

// removeDSOps returns the op that removes the DS RRset from the parent zone after signing was
// disabled by force: resolvers would reject the unsigned zone.
func (cfg *signingConfig) removeDSOps(view *store.View) []record.Op {
	d, isLocal := enclosingDelegation(view, cfg.zone.Apex)
	if !isLocal || len(d.ds) == 0 || !cfg.policy.Force {
		return nil
	}

	hasKeys := len(dnskeys(view.Content(cfg.zone.ID), cfg.zone.Apex)) > 0
	if hasKeys {
		return nil
	}
	return []record.Op{record.RemoveRRsetOp(d.zone.Apex, cfg.zone.Apex, record.TypeDS)}
}

// parentStatus returns the parent zone as Status reports it.
func parentStatus(view *store.View, cfg *signingConfig) *LocalParent {
	d, isLocal := enclosingDelegation(view, cfg.zone.Apex)
	if !isLocal {
		return nil
	}

	out := &LocalParent{Zone: d.zone.Apex.String(), Lacks: !d.hasNS}
	for _, ds := range d.ds {
		if _, hasUnknown := cfg.keysOfDS([][]byte{ds}); hasUnknown && len(ds) > 1 {
			out.Others = append(out.Others, uint16(ds[0])<<8|uint16(ds[1])) // the key tag (RFC 4034 section 5.1)
		}
	}
	return out
}
