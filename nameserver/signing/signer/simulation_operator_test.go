package signer_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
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

func pick[T any](s *simulation, choices ...T) T { return choices[s.random.IntN(len(choices))] }

func (s *simulation) actAtRandom() {
	var weighted []action
	for _, a := range actions {
		weighted = append(weighted, slices.Repeat([]action{a}, a.weight)...)
	}

	next := pick(s, weighted...)
	s.logf("%s", next.name)
	next.do(s)
}

// try proposes a change that may be refused.
func (s *simulation) try(ops ...record.Op) (isApplied bool) {
	results, err := s.proposeAndResolve(s.t.Context(), []record.Change{{Ops: ops}})
	require.NoError(s.t, err)
	if results[0].Status == record.Refused {
		s.logf("  refused: %s", results[0].Reason)
	}
	return results[0].Status == record.OK
}

func (s *simulation) changeTTL() {
	ttl := pick[uint32](s, 1, 5, 30)
	op := pick(s, soaOp(ttl, ttl), hostWithTTL("www", ttl), hostInView(10*ttl))
	s.logf("  %v %d", op.Type, ttl)
	s.try(op)
}

func (s *simulation) setPolicy(policy string) {
	s.logf("  dnssec=%s", policy)
	s.try(s.policyOp(policy + ",propagation=2s"))
}

func (s *simulation) enable() {
	s.setPolicy(pick(s, "on", "on,ksk+zsk,zsk=90d", "on,nsec3", "on,nsec,ksk+zsk,ed25519"))
}

func (s *simulation) disable() {
	if s.random.IntN(5) > 0 {
		s.setPolicy("off")
		return
	}

	s.locked(func() {
		for _, ds := range s.resolver.bindingDS() {
			s.resolver.excused[cacheKey(ds)] = true
		}
	})

	s.setPolicy("off,force")
	s.publishDS(nil)
}

func (s *simulation) rollAnyKey() {
	which := pick(s, []signer.RolloverRequest{
		{ZSK: true}, {KSK: true}, {KSK: true, ZSK: true}, {Algorithm: dnssec.ED25519}, {Algorithm: dnssec.ECDSAP256SHA256},
	}...)
	s.logf("  %+v: %v", which, s.signer.Roll(s.t.Context(), apex, which))
}

// finalDS returns the DS records of the published keys that are to stay.
func (s *simulation) finalDS() (ds [][]byte) {
	status, _ := s.statusIfSigned()
	if status.State != signer.StateSigned {
		return nil
	}

	for _, key := range status.Keys {
		if key.KSK && key.IsPublished && !key.Leaves {
			ds = append(ds, key.DS)
		}
	}
	return record.SortRData(record.TypeDS, ds)
}

// publishEarly does not wait for the request. It omits a DS that would itself break signed data.
func (s *simulation) publishEarly() {
	ds := s.finalDS()
	var isHarmless bool
	s.locked(func() { isHarmless = len(ds) > 0 && s.resolver.validateWith(ds, time.Now()) == nil })
	if isHarmless && !s.isRefused(ds) {
		s.locked(func() { s.resolver.publishedEarly[cacheKey(ds)] = time.Now() })
		s.publishDS(ds)
	}
}

func (s *simulation) followCDS() {
	switch cds := s.records(apex, record.TypeCDS); {
	case contains(cds, dnssec.DeleteCDS):
		s.publishDS(nil)
	case len(cds) > 0:
		s.publishDS(cds)
	}
}

func tagsOf(ds [][]byte) (tags []uint16) {
	for _, rdata := range ds {
		tags = append(tags, binary.BigEndian.Uint16(rdata))
	}
	return tags
}

// confirm runs ds-seen, which may be false.
func (s *simulation) confirm(ds [][]byte) {
	err := s.signer.SawDS(s.t.Context(), apex, tagsOf(ds), time.Duration(s.dsTTL)*time.Second)
	s.logf("  ds-seen %.3x: %v", ds, err)
	if err != nil || s.parent.isManaged() {
		return
	}

	s.hasConfirmedNone = len(ds) == 0
	if actual := cacheKey(s.parentDS()); actual != cacheKey(ds) {
		s.locked(func() { s.resolver.excused[actual] = true })
	}
}

// confirmTooSoon confirms what the registry has only been asked for. The leader usually verifies that.
func (s *simulation) confirmTooSoon() {
	s.confirm(pick(s, s.finalDS(), s.finalDS(), nil))
	if s.random.IntN(4) > 0 {
		s.wait(time.Second)
		s.verifyDelegation()
	}
}

// verifyDelegation stores a result. If that shows in time that only leaving keys have a DS, the excuse
// of a false confirmation ends.
func (s *simulation) verifyDelegation() {
	ds := s.parentDS()
	published := s.records(apex, record.TypeDNSKEY)
	matching := slices.DeleteFunc(slices.Clone(ds), func(rdata []byte) bool { return !record.IsDSOf(apex, rdata, published...) })

	result := map[string]any{"checked": time.Now().Truncate(time.Second), "ds": "missing"}
	if len(ds) > 0 {
		result["ds"] = "wrong"
	}
	if tags := tagsOf(matching); len(tags) > 0 {
		result["ds"] = "matches"
		result["key_tag"] = tags[0]
		result["key_tags"] = string(s.encodeJSON([][]uint16{tags}))
		result["ds_ttl"] = s.dsTTL
	}

	areLeaving := !slices.ContainsFunc(s.finalDS(), func(rdata []byte) bool { return contains(ds, rdata) })
	s.locked(func() {
		if areLeaving && s.resolver.validateWith(ds, time.Time{}) == nil {
			delete(s.resolver.excused, cacheKey(ds))
		}
	})

	s.logf("  verified: %v %.3x", result["ds"], matching)
	s.try(record.SetZoneSettingOp(apex, record.ZoneDelegation, s.encodeJSON(result)))
}

func (s *simulation) encodeJSON(value any) []byte {
	encoded, err := json.Marshal(value)
	require.NoError(s.t, err)
	return encoded
}

func (s *simulation) togglePolling() {
	if s.parent != remoteParent && s.parent != hiddenParent {
		return
	}

	s.isPolled = !s.isPolled
	s.logf("  polled: %t", s.isPolled)
	if s.isPolled {
		s.try(setParent(s.registry.address))
	} else {
		s.try(record.DeleteZoneSettingOp(apex, record.ZoneParent))
	}
}

func (s *simulation) importAgain() {
	if keys, err := s.signer.Export(apex); err == nil {
		require.Error(s.t, s.signer.Import(s.t.Context(), apex, keys), "the zone is signed already")
	}
}

func (s *simulation) deleteZone() {
	// The manual allows the deletion of a zone without a request, in spite of an early DS.
	var hasUnrequestedDS bool
	s.locked(func() { hasUnrequestedDS = len(s.resolver.publishedEarly) > 0 && !s.hasRequestedDS })
	if hasUnrequestedDS {
		return
	}

	// The signer must not act between the two changes, while the resolver finds no zone.
	s.signer.Close()
	if s.tryChange(record.DeleteZoneOp(apex)).Status == record.OK {
		if cached := s.resolver.bindingDS(); len(cached) > 0 {
			s.failure = fmt.Errorf("the zone was deleted while the DS %.3x is cached", cached)
		}
		s.do(record.UndeleteZoneOp(apex, 0))
	}

	s.changeLeader(0)
}

func (s *simulation) restore() {
	if state := s.setting(record.ZoneSigning); state != nil {
		restored := signer.RestoredState(state, time.Now().Unix())
		s.try(record.SetZoneSettingOp(apex, record.ZoneSigning, restored).WithFlags(record.OpSigner))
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

func (s *simulation) backUp() {
	s.backup = &savedZone{dnskeys: s.records(apex, record.TypeDNSKEY), settings: map[record.ZoneSetting][]byte{}}
	for _, n := range signingSettings() {
		s.backup.settings[n] = s.setting(n)
	}
}

// restoreDeleted takes the steps of `eider restore` for the keys of a deleted zone. The records stay the same.
func (s *simulation) restoreDeleted() {
	status, _ := s.statusIfSigned()
	if s.backup == nil || (status.State != signer.StateSigned && status.State != signer.StateLeaving) {
		return
	}

	if s.isLarge { // it would need a load
		return
	}

	// If the zone has started again with other keys, a restore can only warn.
	for _, saved := range s.backup.dnskeys {
		if !slices.ContainsFunc(status.Keys, func(k signer.Key) bool { return bytes.Equal(k.DNSKEY, saved) }) {
			return
		}
	}

	s.signer.Close()
	ops := s.recreationOps()
	s.do(record.DeleteZoneOp(apex).WithFlags(record.OpLenient))

	setting := func(n record.ZoneSetting) []byte { return s.backup.settings[n] }
	if deleted := s.lastDeletedVersion(); signer.SupersedesBackup(deleted.Setting, s.backup.dnskeys, false) {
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

	s.do(ops...)
	s.changeLeader(0)
}

func (s *simulation) lastDeletedVersion() store.ZoneVersion {
	view := s.store.View()
	defer view.Close()
	versions := view.RetainedOf(apex)
	return versions[len(versions)-1]
}

// recreationOps returns the ops that create the zone with its records, without those that signing adds.
func (s *simulation) recreationOps() []record.Op {
	view := s.store.View()
	defer view.Close()

	zone, _ := view.FindZone(apex)
	soa := view.Get(zone.ID, apex.Key(), record.TypeSOA)
	ops := []record.Op{record.CreateZoneOp(apex, soa.TTL(), [][]byte{slices.Clone(soa.First()), nameServer})}
	for set := range view.RRsets(zone.ID, "") {
		if set.Type == record.TypeA || set.Type == record.TypeView {
			data := rdataOf(view.Get(zone.ID, set.Name.Key(), set.Type))
			ops = append(ops, record.ReplaceOp(apex, set.Name, set.Type, set.TTL, data...))
		}
	}

	if s.isPolled {
		ops = append(ops, setParent(s.registry.address))
	}
	return ops
}

// followAdvice does what the status says, and reports whether nothing remains to be done.
func (s *simulation) followAdvice() (isDone bool) {
	status, isSigned := s.statusIfSigned()
	if !isSigned {
		return true
	}

	isDone = true
	for _, step := range status.Steps(time.Now()) {
		if step.Who == "until" { // an unsigned parent zone stays unsigned
			continue
		}
		isDone = false
		s.logf("advice: %s %.60s", step.Who, step.Text)

		switch step.What {
		case signer.StepCaches:
			s.changeLeader(time.Until(step.Until))
		case signer.StepDS, signer.StepNoDS, signer.StepRemoveDS:
			s.handOverDS(&status)
		}
	}

	return isDone
}

// handOverDS gives the registry the records that are safe to publish.
func (s *simulation) handOverDS(status *signer.Status) {
	var ds [][]byte
	if keys, isEarly := status.KeysForParent(); status.State == signer.StateSigned && !isEarly {
		for _, key := range keys {
			ds = append(ds, key.DS)
		}
	}
	ds = record.SortRData(record.TypeDS, ds)

	if s.isRefused(ds) {
		s.logf("  back to ECDSA: %v", s.signer.Roll(s.t.Context(), apex, signer.RolloverRequest{Algorithm: dnssec.ECDSAP256SHA256}))
		return
	}

	s.hasConfirmedNone = false
	s.publishDS(ds)
	if status.PollsParent && status.SeesParent() {
		s.changeLeader(0) // saves the wait for the next poll
	} else {
		s.confirm(ds)
	}

	s.wait(time.Second)
	s.verifyDelegation()
}
