package signer_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// action is something that the operator, the registry or the cluster does at a random time.
type action struct {
	name   string
	weight int
	do     func(*simulation)
}

var actions = []action{
	{name: "change a TTL", weight: 3, do: (*simulation).changeTTL},
	{name: "sign, or change options", weight: 3, do: (*simulation).enable},
	{name: "switch off", weight: 2, do: (*simulation).disable},
	{name: "roll", weight: 4, do: (*simulation).rollAnyKey},
	{name: "publish a DS early", weight: 2, do: (*simulation).publishEarly},
	{name: "the registry follows CDS", weight: 4, do: (*simulation).followCDS},
	{name: "remove the DS", weight: 1, do: func(w *simulation) { w.publishDS(nil) }},
	{name: "confirm the DS", weight: 3, do: func(w *simulation) { w.confirm(w.parentDS()) }},
	{name: "confirm too soon", weight: 2, do: (*simulation).confirmTooSoon},
	{name: "verify the delegation", weight: 2, do: (*simulation).verifyDelegation},
	{name: "start or stop polling", weight: 1, do: (*simulation).togglePolling},
	{name: "polls fail, or work again", weight: 1, do: func(w *simulation) { w.registry.isDown.Store(!w.registry.isDown.Load()) }},
	{name: "import the keys again", weight: 1, do: (*simulation).importAgain},
	{name: "delete and undelete", weight: 2, do: (*simulation).deleteZone},
	{name: "restore a fresh backup", weight: 1, do: (*simulation).restore},
	{name: "back up", weight: 1, do: (*simulation).backUp},
	{name: "delete by force, and restore the last backup", weight: 2, do: (*simulation).restoreDeleted},
	{name: "change the leader", weight: 2, do: func(w *simulation) { w.changeLeader(pick(w, 0, 2*time.Minute)) }},
}

func pick[T any](w *simulation, choices ...T) T { return choices[w.random.IntN(len(choices))] }

func (w *simulation) actAtRandom() {
	var weighted []action
	for _, a := range actions {
		weighted = append(weighted, slices.Repeat([]action{a}, a.weight)...)
	}

	next := pick(w, weighted...)
	w.logf("%s", next.name)
	next.do(w)
}

// try proposes a change that may be refused.
func (w *simulation) try(ops ...record.Op) (isApplied bool) {
	results, err := w.proposeAndResolve(w.t.Context(), []record.Change{{Ops: ops}})
	require.NoError(w.t, err)
	if results[0].Status == record.Refused {
		w.logf("  refused: %s", results[0].Reason)
	}
	return results[0].Status == record.OK
}

func (w *simulation) changeTTL() {
	ttl := pick[uint32](w, 1, 5, 30)
	op := pick(w, soaOp(ttl, ttl), hostWithTTL("www", ttl), hostInView(10*ttl))
	w.logf("  %v %d", op.Type, ttl)
	w.try(op)
}

func (w *simulation) setPolicy(policy string) {
	w.logf("  dnssec=%s", policy)
	w.try(w.policyOp(policy + ",propagation=2s"))
}

func (w *simulation) enable() {
	w.setPolicy(pick(w, "on", "on,ksk+zsk,zsk=90d", "on,nsec3", "on,nsec,ksk+zsk,ed25519"))
}

func (w *simulation) disable() {
	if w.random.IntN(5) > 0 {
		w.setPolicy("off")
		return
	}

	w.locked(func() {
		for _, ds := range w.resolver.bindingDS() {
			w.resolver.excused[cacheKey(ds)] = true
		}
	})

	w.setPolicy("off,force")
	w.publishDS(nil)
}

func (w *simulation) rollAnyKey() {
	which := pick(w, []signer.RolloverRequest{
		{ZSK: true}, {KSK: true}, {KSK: true, ZSK: true}, {Algorithm: dnssec.ED25519}, {Algorithm: dnssec.ECDSAP256SHA256},
	}...)
	w.logf("  %+v: %v", which, w.signer.Roll(w.t.Context(), apex, which))
}

// finalDS returns the DS records of the published keys that are to stay.
func (w *simulation) finalDS() (ds [][]byte) {
	status, _ := w.statusIfSigned()
	if status.State != signer.StateSigned {
		return nil
	}

	for _, key := range status.Keys {
		if key.KSK && key.Shown && !key.Leaves {
			ds = append(ds, key.DS)
		}
	}
	return record.SortRData(record.TypeDS, ds)
}

// publishEarly does not wait for the request. It omits a DS that would itself break signed data.
func (w *simulation) publishEarly() {
	ds := w.finalDS()
	var isHarmless bool
	w.locked(func() { isHarmless = len(ds) > 0 && w.resolver.validateWith(ds, time.Now()) == nil })
	if isHarmless && !w.isRefused(ds) {
		w.locked(func() { w.resolver.publishedEarly[cacheKey(ds)] = time.Now() })
		w.publishDS(ds)
	}
}

func (w *simulation) followCDS() {
	switch cds := w.records(apex, record.TypeCDS); {
	case contains(cds, dnssec.DeleteCDS):
		w.publishDS(nil)
	case len(cds) > 0:
		w.publishDS(cds)
	}
}

func tagsOf(ds [][]byte) (tags []uint16) {
	for _, rdata := range ds {
		tags = append(tags, binary.BigEndian.Uint16(rdata))
	}
	return tags
}

// confirm runs ds-seen, which may be false.
func (w *simulation) confirm(ds [][]byte) {
	err := w.signer.SawDS(w.t.Context(), apex, tagsOf(ds), time.Duration(w.dsTTL)*time.Second)
	w.logf("  ds-seen %.3x: %v", ds, err)
	if err != nil || w.parent.isManaged() {
		return
	}

	w.hasConfirmedNone = len(ds) == 0
	if actual := cacheKey(w.parentDS()); actual != cacheKey(ds) {
		w.locked(func() { w.resolver.excused[actual] = true })
	}
}

// confirmTooSoon confirms what the registry has only been asked for. The leader usually verifies that.
func (w *simulation) confirmTooSoon() {
	w.confirm(pick(w, w.finalDS(), w.finalDS(), nil))
	if w.random.IntN(4) > 0 {
		w.wait(time.Second)
		w.verifyDelegation()
	}
}

// verifyDelegation stores a result. If that shows in time that only leaving keys have a DS, the excuse
// of a false confirmation ends.
func (w *simulation) verifyDelegation() {
	ds := w.parentDS()
	published := w.records(apex, record.TypeDNSKEY)
	matching := slices.DeleteFunc(slices.Clone(ds), func(rdata []byte) bool { return !record.IsDSOf(apex, rdata, published...) })

	result := map[string]any{"checked": time.Now().Truncate(time.Second), "ds": "missing"}
	if len(ds) > 0 {
		result["ds"] = "wrong"
	}
	if tags := tagsOf(matching); len(tags) > 0 {
		result["ds"] = "matches"
		result["key_tag"] = tags[0]
		if w.level >= record.Level13 {
			result["key_tags"] = string(w.encodeJSON([][]uint16{tags}))
			result["ds_ttl"] = w.dsTTL
		}
	}

	areLeaving := !slices.ContainsFunc(w.finalDS(), func(rdata []byte) bool { return contains(ds, rdata) })
	w.locked(func() {
		if areLeaving && w.resolver.validateWith(ds, time.Time{}) == nil {
			delete(w.resolver.excused, cacheKey(ds))
		}
	})

	w.logf("  verified: %v %.3x", result["ds"], matching)
	w.try(record.SetZoneSettingOp(apex, record.ZoneDelegation, w.encodeJSON(result)))
}

func (w *simulation) encodeJSON(value any) []byte {
	encoded, err := json.Marshal(value)
	require.NoError(w.t, err)
	return encoded
}

func (w *simulation) togglePolling() {
	if w.parent != remoteParent && w.parent != hiddenParent {
		return
	}

	w.isPolled = !w.isPolled
	w.logf("  polled: %t", w.isPolled)
	if w.isPolled {
		w.try(setParent(w.registry.address))
	} else {
		w.try(record.DeleteZoneSettingOp(apex, record.ZoneParent))
	}
}

func (w *simulation) importAgain() {
	if keys, err := w.signer.Export(apex); err == nil {
		require.Error(w.t, w.signer.Import(w.t.Context(), apex, keys), "the zone is signed already")
	}
}

func (w *simulation) deleteZone() {
	// The manual allows the deletion of a zone without a request, in spite of an early DS.
	var hasUnrequestedDS bool
	w.locked(func() { hasUnrequestedDS = len(w.resolver.publishedEarly) > 0 && !w.hasRequestedDS })
	if hasUnrequestedDS {
		return
	}

	// The signer must not act between the two changes, while the resolver finds no zone.
	w.signer.Close()
	if w.tryChange(record.DeleteZoneOp(apex)).Status == record.OK {
		if cached := w.resolver.bindingDS(); len(cached) > 0 {
			w.failure = fmt.Errorf("the zone was deleted while the DS %.3x is cached", cached)
		}
		w.do(record.UndeleteZoneOp(apex, 0))
	}

	w.changeLeader(0)
}

func (w *simulation) restore() {
	if state := w.setting(record.ZoneSigning); state != nil {
		restored := signer.RestoredState(state, time.Now().Unix())
		w.try(record.SetZoneSettingOp(apex, record.ZoneSigning, restored).WithFlags(record.OpSigner))
	}
}

// savedZone is what a backup has of the zone.
type savedZone struct {
	dnskeys  [][]byte
	settings map[record.ZoneSetting][]byte
}

func signingSettings() []record.ZoneSetting {
	list := []record.ZoneSetting{record.ZoneSigning, record.ZoneDNSSEC}
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		list = append(list, n)
	}
	return list
}

func (w *simulation) backUp() {
	w.backup = &savedZone{dnskeys: w.records(apex, record.TypeDNSKEY), settings: map[record.ZoneSetting][]byte{}}
	for _, n := range signingSettings() {
		w.backup.settings[n] = w.setting(n)
	}
}

// restoreDeleted takes the steps of `eider restore` for the keys of a deleted zone. The records stay the same.
func (w *simulation) restoreDeleted() {
	status, _ := w.statusIfSigned()
	if w.backup == nil || (status.State != signer.StateSigned && status.State != signer.StateLeaving) {
		return
	}

	if w.isLarge { // it would need a load
		return
	}

	// If the zone has started again with other keys, a restore can only warn.
	for _, saved := range w.backup.dnskeys {
		if !slices.ContainsFunc(status.Keys, func(k signer.Key) bool { return bytes.Equal(k.DNSKEY, saved) }) {
			return
		}
	}

	w.signer.Close()
	ops := w.recreationOps()
	w.do(record.DeleteZoneOp(apex).WithFlags(record.OpLenient))

	setting := func(n record.ZoneSetting) []byte { return w.backup.settings[n] }
	if deleted := w.lastDeletedVersion(); signer.SupersedesBackup(deleted.Setting, w.backup.dnskeys, false) {
		setting = deleted.Setting
	}

	for _, n := range signingSettings() {
		switch value := setting(n); {
		case value == nil:
		case n == record.ZoneDNSSEC:
			ops = append(ops, record.SetZoneSettingOp(apex, n, value))
		case n == record.ZoneSigning:
			ops = append(ops, setBySigner(n, signer.RestoredState(value, time.Now().Unix())))
		default:
			ops = append(ops, setBySigner(n, value))
		}
	}

	w.do(ops...)
	w.changeLeader(0)
}

func (w *simulation) lastDeletedVersion() store.ZoneVersion {
	view := w.store.View()
	defer view.Close()
	versions := view.KeptOf(apex)
	return versions[len(versions)-1]
}

// recreationOps returns the ops that create the zone with its records, without those that signing adds.
func (w *simulation) recreationOps() []record.Op {
	view := w.store.View()
	defer view.Close()

	zone, _ := view.FindZone(apex)
	soa := view.Get(zone.ID, apex.Key(), record.TypeSOA)
	ops := []record.Op{record.CreateZoneOp(apex, soa.TTL(), [][]byte{slices.Clone(soa.First()), nameServer})}
	for set := range view.RRsets(zone.ID, "") {
		if set.Type == record.TypeA || set.Type == record.TypeView {
			data := rdataOf(view.Get(zone.ID, set.Owner.Key(), set.Type))
			ops = append(ops, record.ReplaceOp(apex, set.Owner, set.Type, set.TTL, data...))
		}
	}

	if w.isPolled {
		ops = append(ops, setParent(w.registry.address))
	}
	return ops
}

// followAdvice does what the status says, and reports whether nothing remains to be done.
func (w *simulation) followAdvice() (isDone bool) {
	status, isSigned := w.statusIfSigned()
	if !isSigned {
		return true
	}

	isDone = true
	for _, step := range status.Steps(time.Now()) {
		if step.Who == "until" { // an unsigned parent zone stays unsigned
			continue
		}
		isDone = false
		w.logf("advice: %s %.60s", step.Who, step.Text)

		switch step.What {
		case signer.StepCaches:
			w.changeLeader(time.Until(step.Until))
		case signer.StepDS, signer.StepNoDS, signer.StepRemoveDS:
			w.handOverDS(&status)
		}
	}

	return isDone
}

// handOverDS gives the registry the records that are safe to publish.
func (w *simulation) handOverDS(status *signer.Status) {
	var ds [][]byte
	if keys, isEarly := status.KeysForParent(); status.State == signer.StateSigned && !isEarly {
		for _, key := range keys {
			ds = append(ds, key.DS)
		}
	}
	ds = record.SortRData(record.TypeDS, ds)

	if w.isRefused(ds) {
		w.logf("  back to ECDSA: %v", w.signer.Roll(w.t.Context(), apex, signer.RolloverRequest{Algorithm: dnssec.ECDSAP256SHA256}))
		return
	}

	w.hasConfirmedNone = false
	w.publishDS(ds)
	if status.Looks && status.SeesParent() {
		w.changeLeader(0) // saves the wait for the next poll
	} else {
		w.confirm(ds)
	}

	w.wait(time.Second)
	w.verifyDelegation()
}
