package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// Access rules name zones, and a name can pass from one zone to another. The grants of a rule are all
// its operations except "query", which is what keeps a zone private. They end with their zone:
//
//   - The deletion of a zone lists it as dormant in each rule that has grants for it.
//   - If that zone returns, its grants wake.
//   - If another zone gets the name, they are dropped.
//
// The zones of one name differ by their generation (record.ZoneGeneration). For example, a customer's
// zone is deleted, the next customer's zone of that name is deleted, too, and a backup brings back the
// first one. The dormant grants are those of the second customer, and so is the generation in the
// tombstone. The backup has another generation, so the grants are dropped.

// nameChange is the deletion of a zone, or the arrival of one at the name of a deleted zone.
type nameChange struct {
	apex       record.Name // in lower case
	isDeletion bool
	generation uint64 // of the deleted zone
}

// grantKeeper adapts the access rules to the nameChanges of a change.
type grantKeeper struct {
	*transaction
	ch *changeState
}

// tombstoneGeneration returns the generation of the deleted zone with an apex, if there is a tombstone.
func (tx *transaction) tombstoneGeneration(apexKey []byte) (generation uint64, ok bool) {
	value, ok := tx.tree.Get(append([]byte{keyformat.Tombstone}, apexKey...))
	return codec.TombstoneGeneration(value), ok
}

// generationOf returns the generation of the zone with an apex, or else that of the deleted one.
func (tx *transaction) generationOf(apexKey []byte) uint64 {
	if tx.level < record.DormantGrantsLevel {
		return 0
	}
	if value := tx.zoneSettingValue(apexKey, record.ZoneGeneration); len(value) == 8 {
		return binary.BigEndian.Uint64(value)
	}
	generation, _ := tx.tombstoneGeneration(apexKey)
	return generation
}

// noteDeletion is called before a zone is deleted. A consumed catalog deletes and creates its members
// on its own, so their rules stay. Only its changes have a precondition on the origin of the zone.
func (gk *grantKeeper) noteDeletion(apex record.Name) {
	isByCatalog := slices.ContainsFunc(gk.ch.preconditions, func(p record.Precondition) bool {
		return p.Kind == record.PreZoneSettingIs && p.Type == record.ZoneOrigin && len(p.Data) > 0 && p.Name.Equal(apex)
	})
	if gk.level >= record.DormantGrantsLevel && !isByCatalog {
		gk.ch.nameChanges = append(gk.ch.nameChanges, nameChange{apex: apex.Lower(), isDeletion: true})
	}
}

// noteArrival is called before a zone takes the place of a tombstone, if there is one. It returns the
// generation of the deleted zone.
func (gk *grantKeeper) noteArrival(apex record.Name, apexKey []byte) (deleted uint64, ok bool) {
	if gk.level < record.DormantGrantsLevel {
		return 0, false
	}

	deleted, ok = gk.tombstoneGeneration(apexKey)
	if ok {
		gk.ch.nameChanges = append(gk.ch.nameChanges, nameChange{apex: apex.Lower(), generation: deleted})
	}
	return deleted, ok
}

// noteNewZone is noteArrival for a zone that is created or loaded. It gets a new generation, which a
// restore replaces with a later op.
func (gk *grantKeeper) noteNewZone(apex record.Name, apexKey []byte) {
	if deleted, ok := gk.noteArrival(apex, apexKey); ok {
		generation := binary.BigEndian.AppendUint64(nil, max(gk.index, deleted+1))
		gk.put(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneGeneration), generation)
	}
}

// noteUpgrade is called for an op that sets the feature level. If that reaches DormantGrantsLevel, the
// grants of the zones that were deleted before become dormant, too.
func (gk *grantKeeper) noteUpgrade(value []byte) {
	previous, _ := gk.tree.Get(codec.AppendSettingKey(nil, record.SettingLevel))
	reaches := record.DecodeLevel(previous) < record.DormantGrantsLevel && record.DecodeLevel(value) >= record.DormantGrantsLevel
	if gk.level < record.DormantGrantsLevel || !reaches {
		return
	}

	isNoted := map[record.Name]bool{}
	for _, r := range gk.rulesWith(anyValue) {
		for _, apex := range r.Zones {
			if _, isDeleted := gk.tombstoneGeneration(apex.Key()); isDeleted && !isNoted[apex] {
				isNoted[apex] = true
				gk.ch.nameChanges = append(gk.ch.nameChanges, nameChange{apex: apex, isDeletion: true})
			}
		}
	}
}

func anyValue([]byte) bool { return true }

// adaptRules runs after all ops, since these may write rules that were prepared from the earlier state.
func (gk *grantKeeper) adaptRules() error {
	for _, c := range gk.ch.nameChanges {
		var err error
		switch {
		case c.isDeletion:
			err = gk.suspendGrants(c.apex)
		case gk.generationOf(c.apex.Key()) == c.generation:
			gk.wakeGrants(c.apex)
		default:
			err = gk.dropGrants(c.apex)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// suspendGrants makes the grants for a deleted zone dormant.
func (gk *grantKeeper) suspendGrants(apex record.Name) error {
	rules := gk.rulesNaming(apex, anyValue)

	// A restore can add dormant grants to the name of an existing zone. They must not wake with that zone.
	isDormant := func(r ruleValue) bool { return slices.Contains(r.Dormant, apex) }
	if slices.ContainsFunc(rules, isDormant) {
		for _, r := range gk.dormantRules(apex) {
			if err := gk.dropGrant(&r, apex); err != nil {
				return err
			}
		}
		rules = gk.rulesNaming(apex, anyValue)
	}

	for _, r := range rules {
		if slices.ContainsFunc(r.Allow, func(operation string) bool { return operation != "query" }) {
			gk.writeRule(r.setting, r.withZones(r.Zones, append(r.Dormant, apex)))
		}
	}
	return nil
}

// wakeGrants ends the dormancy of the grants for a zone that has returned.
func (gk *grantKeeper) wakeGrants(apex record.Name) {
	for _, r := range gk.dormantRules(apex) {
		gk.writeRule(r.setting, r.withZones(r.Zones, without(r.Dormant, apex)))
	}
}

// dropGrants removes the dormant grants for the name of a new zone.
func (gk *grantKeeper) dropGrants(apex record.Name) error {
	for _, r := range gk.dormantRules(apex) {
		if err := gk.checkLimitStays(r.StoredRule, apex); err != nil {
			return err
		}
		if err := gk.dropGrant(&r, apex); err != nil {
			return err
		}
	}
	return nil
}

// checkLimitStays refuses to drop a grant that limits another rule for the new zone, such as one for all zones.
func (gk *grantKeeper) checkLimitStays(dropped record.StoredRule, apex record.Name) error {
	if !dropped.HasLimit() {
		return nil
	}

	var remaining []record.StoredRule
	for _, r := range gk.rulesWith(anyValue) {
		if !slices.Contains(r.Dormant, apex) {
			remaining = append(remaining, r.StoredRule)
		}
	}

	dropped.Zones = []record.Name{apex}
	for _, other := range remaining {
		needsNoIdentity := other.IsForAnyKey() && !dropped.IsForAnyKey() // so its clients gain nothing by the drop
		if !needsNoIdentity && dropped.LiftedLimit(&other, remaining) != "" {
			return refuse(record.ReasonLimitDropped, apex, dropped.ID, other.ID)
		}
	}
	return nil
}

// dropGrant removes a zone from a rule. If the rule allows queries, a rule for only these remains.
func (gk *grantKeeper) dropGrant(r *ruleValue, apex record.Name) error {
	gk.ch.watchRule(r.setting)
	gk.writeRule(r.setting, r.withZones(without(r.Zones, apex), without(r.Dormant, apex)))
	if !r.Allows("query") {
		return nil
	}

	setting := r.setting
	if len(without(r.Zones, apex)) > 0 {
		free, ok := gk.freeRuleSetting()
		if !ok {
			return refuse(record.ReasonRulesFull, apex, r.ID, record.MaxCredentials)
		}
		setting = free
		gk.ch.watchRule(setting)
	}
	gk.writeRule(setting, r.queryPart(apex))
	return nil
}

func without(zones []record.Name, apex record.Name) []record.Name {
	return slices.DeleteFunc(slices.Clone(zones), func(zone record.Name) bool { return zone == apex })
}

// dormantRules returns the rules whose grants for a zone are dormant.
func (gk *grantKeeper) dormantRules(apex record.Name) []ruleValue {
	mayBeDormant := func(value []byte) bool { return bytes.Contains(value, []byte("dormant")) }
	return slices.DeleteFunc(gk.rulesNaming(apex, mayBeDormant), func(r ruleValue) bool { return !slices.Contains(r.Dormant, apex) })
}

// rulesNaming returns the rules that list a zone, among those whose values match. It decodes only
// those that may have its name.
func (gk *grantKeeper) rulesNaming(apex record.Name, matches func(value []byte) bool) []ruleValue {
	text := []byte(apex.WithoutDot())
	hasEscapes := bytes.IndexByte(text, '\\') >= 0
	rules := gk.rulesWith(func(value []byte) bool {
		if !matches(value) {
			return false
		}
		return hasEscapes || bytes.IndexByte(value, '\\') >= 0 || containsName(value, text)
	})
	return slices.DeleteFunc(rules, func(r ruleValue) bool { return !slices.Contains(r.Zones, apex) })
}

// containsName reports whether a value contains the text of a name, in any case. The text is ASCII, in
// lower case. Each deletion of a zone calls it for all rules, so it compares only at the few dots of a value.
func containsName(value, text []byte) bool {
	firstDot := bytes.IndexByte(text, '.')
	if firstDot < 0 {
		return bytes.Contains(bytes.ToLower(value), text)
	}

	for len(value) >= len(text) {
		start := bytes.IndexByte(value[firstDot:], '.')
		if start < 0 || start+len(text) > len(value) {
			return false
		}
		if bytes.EqualFold(value[start:start+len(text)], text) {
			return true
		}
		value = value[start+1:]
	}
	return false
}

// rulesWith returns the valid rules whose values match, in the order of their IDs.
func (gk *grantKeeper) rulesWith(matches func(value []byte) bool) (rules []ruleValue) {
	first := codec.AppendSettingKey(nil, record.SettingRules)
	end := record.SettingRules + gk.usedRuleSlots()
	for key, value := range (scan.Reader{Root: gk.tree.Root}).From(first, first[:1]) {
		setting := record.Setting(binary.BigEndian.Uint16(key[1:]))
		if setting >= end {
			break
		}
		if !matches(value) {
			continue
		}
		if r, ok := decodeRuleValue(setting, value); ok {
			rules = append(rules, r)
		}
	}
	return rules
}

// The layout of record.SettingAccess, which nameserver/access defines: a version in eight bytes, the
// used slots of keys and of rules in two bytes each, and a fingerprint.
const (
	usedRulesOffset   = 8 + 2
	accessCounterSize = usedRulesOffset + 2 + 8
)

// accessCounter returns a copy of record.SettingAccess, or zeros.
func (gk *grantKeeper) accessCounter() []byte {
	counter := make([]byte, accessCounterSize)
	if value, _ := gk.tree.Get(codec.AppendSettingKey(nil, record.SettingAccess)); len(value) == accessCounterSize {
		copy(counter, value)
	}
	return counter
}

func (gk *grantKeeper) usedRuleSlots() record.Setting {
	return min(record.Setting(binary.BigEndian.Uint16(gk.accessCounter()[usedRulesOffset:])), record.MaxCredentials)
}

func (gk *grantKeeper) freeRuleSetting() (setting record.Setting, ok bool) {
	end := record.SettingRules + gk.usedRuleSlots()
	for setting = record.SettingRules; setting < end; setting++ {
		if _, isTaken := gk.tree.Get(codec.AppendSettingKey(nil, setting)); !isTaken {
			break
		}
	}
	return setting, record.IsRuleSetting(setting)
}

// writeRule stores a rule, or removes it if value is nil. It raises the version of the rules, so that
// readers notice the write, and edits that began before it are prepared again.
func (gk *grantKeeper) writeRule(setting record.Setting, value []byte) {
	counter := gk.accessCounter()
	used := max(gk.usedRuleSlots(), setting-record.SettingRules+1)
	binary.BigEndian.PutUint64(counter, binary.BigEndian.Uint64(counter)+1)
	binary.BigEndian.PutUint16(counter[usedRulesOffset:], uint16(used))
	gk.put(codec.AppendSettingKey(nil, record.SettingAccess), counter)

	key := codec.AppendSettingKey(nil, setting)
	if value == nil {
		gk.delete(key)
	} else {
		gk.put(key, value)
	}
}
