package migrate

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"unsafe"

	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// manyRules is the number of rules above which zones share rules. Small imports keep the rules of each
// zone separate, and avoid rules for every zone, which also cover future zones.
const manyRules = 100

// maxZonesPerRule is more than the number of zones that fit in a rule.
const maxZonesPerRule = record.MaxSetting / len(`"a.",`)

// planRules determines the access rules to add to the existing ones. If there are many, a rule that
// all zones share, including those of the cluster, becomes one rule for every zone. It would also
// apply to skipped zones if they are loaded later, so a remark is added. Other rules list the zones
// that share them. Existing zones get no rules, since an operator may have removed them.
func (im *Importer) planRules(existing []access.Rule) error {
	im.dropLongRules()
	im.checkExposure(existing)
	im.reportMissingRules(existing)

	consumer := slices.ContainsFunc(im.tasks, func(task task) bool {
		return slices.Contains(task.zone.Settings, "catalog="+record.CatalogConsumer)
	})
	const limit = record.MaxCredentials

	p, err := im.buildRules(existing, ruleOptions{room: min(manyRules, limit-len(existing))})
	if errors.Is(err, errTooManyRules) {
		p, err = im.buildRules(existing, ruleOptions{room: limit - len(existing), everyZone: !consumer, lists: true})
		skipped := slices.IndexFunc(im.Plan.Remarks, func(r plan.Remark) bool { return r.Zone != "" })
		if err == nil && skipped >= 0 && slices.ContainsFunc(p.rules, func(r access.Rule) bool { return r.Zone == access.EveryZone }) {
			im.Plan.NotImported(im.Plan.Remarks[skipped].At, "check `eider acl list` before loading a skipped zone",
				"access rules for all zones also apply to skipped zones if you load them later")
		}
	}

	if errors.Is(err, errTooManyRules) {
		err = fmt.Errorf("%w: the import exceeds the limit of %d access rules; "+
			"zones with the same permissions share a rule, so use the same TSIG keys for all; "+
			"to restrict queries to all zones, run `eider config set query_acl.allow=PREFIXES` and add --without query; "+
			"--without transfer,update skips the other rules, which you can add with `eider acl add`", err, limit)
	}
	if n := len(existing) + len(p.rules); err == nil && len(p.rules) > manyRules && n > limit*3/4 {
		im.Plan.Difference(plan.Location{File: "the cluster"}, "one rule with `--zone '*'`, if it suits all zones",
			"after the import, %d of at most %d access rules are in use", n, limit)
	}

	im.rules = p.rules
	im.existingRules = p.existing
	for i := range im.keys {
		im.keys[i].skippedRules = p.skipped[im.keys[i].key.Name]
	}
	return err
}

// dropLongRules removes the rules that except more keys than the cluster can store. With fewer
// exceptions, a key would get the zone of another view than its own.
func (im *Importer) dropLongRules() {
	for _, task := range im.tasks {
		z := task.zone
		isTooLong := func(r access.Rule) bool {
			if len(r.ExceptKeys) == 0 {
				return false
			}
			text, _ := json.Marshal(r.WithZones(z.Apex)) // buildRules reports an invalid rule
			return len(text) > record.MaxSetting
		}

		for at := slices.IndexFunc(z.Rules, isTooLong); at >= 0; at = slices.IndexFunc(z.Rules, isTooLong) {
			r := z.Rules[at].WithZones(z.Apex)
			z.Rules = slices.Concat(z.Rules[:at], z.Rules[at+1:])
			if r.Allow&access.Query != 0 { // without any rule for queries, the zone would be public
				z.Rules = append(z.Rules, plan.DenyQueries())
			}

			why := fmt.Sprintf("an access rule for addresses is skipped, since it cannot except %d keys", len(r.ExceptKeys))
			r.ExceptKeys = nil
			instead := "`" + suggest.Command("eider acl add %v", audit.RuleOptions(&r)) +
				"`, if these addresses sign with no key of another view; otherwise add --key KEY"
			im.Plan.ZoneRemark(z, r.Allow, plan.Remark{Code: "zones_closed", What: why, Instead: instead, Lost: true})
		}
	}
}

// reportMissingRules names the rules of the old server that existing zones lack. They may be new, an earlier
// run may have skipped them because of a conflicting key, or an operator may have removed them.
func (im *Importer) reportMissingRules(existing []access.Rule) {
	inCluster := im.indexRules(existing)
	for i := range im.tasks {
		task := &im.tasks[i]
		if !task.exists {
			continue
		}

		for _, r := range task.zone.Rules {
			id := im.ruleID(&r)
			_, isForZone := inCluster[zoneRule{task.zone.Apex.Lower(), id}]
			_, isForAll := inCluster[zoneRule{access.EveryZone, id}]
			isSkipped := r.Allow&im.Without != 0 || im.conflictingKey(r.Key) != nil
			if isForZone || isForAll || isSkipped {
				continue
			}

			r = r.WithZones(task.zone.Apex)
			if r.UpdatesView() && slices.ContainsFunc(existing, func(other access.Rule) bool { return updatesDefaultsFor(&other, &r) }) {
				im.Plan.ZoneRemark(task.zone, access.Update, plan.Remark{
					Code: "updates_inherited", Lost: true,
					What: fmt.Sprintf("an existing access rule sends the updates of view %s to the default records, "+
						"which the other views inherit", r.View),
					Instead: "a separate zone for these hosts; with a second rule that has --view, their updates are refused",
				})
				continue
			}

			im.Plan.NotImported(task.zone.At,
				"`"+suggest.Command("eider acl add %v", audit.RuleOptions(&r))+"`, unless you have removed it",
				"the existing zone %s lacks an access rule of the old server", task.zone.Apex)
		}
	}
}

// updatesDefaultsFor reports whether rule a lets clients of rule b update the default records of its zone.
func updatesDefaultsFor(a, b *access.Rule) bool {
	if a.Allow&access.Update == 0 || a.View != "" {
		return false
	}

	hasZone := a.Zone == access.EveryZone || slices.ContainsFunc(a.Apexes(), b.Zone.Equal)
	hasSameKey := a.Key == b.Key && !a.OverHTTP() && !a.UsesKerberos()
	overlaps := len(a.Prefixes) == 0 || len(b.Prefixes) == 0 || slices.ContainsFunc(a.Prefixes, func(p netip.Prefix) bool {
		return slices.ContainsFunc(b.Prefixes, p.Overlaps)
	})
	return hasZone && hasSameKey && overlaps
}

// ruleOptions controls buildRules.
type ruleOptions struct {
	room      int  // maximum number of rules
	everyZone bool // a rule that all zones share becomes one for every zone
	lists     bool // a rule can list several zones
}

// rulePlan is the result of buildRules.
type rulePlan struct {
	rules    []access.Rule
	existing int
	skipped  map[record.Name][]string // by conflicting key
}

// zoneRule is an access rule as it applies to one zone.
type zoneRule struct {
	zone record.Name
	id   int // from Importer.ruleID
}

// indexRules returns the position of each rule in a list, for each of its zones.
func (im *Importer) indexRules(rules []access.Rule) map[zoneRule]int {
	positions := make(map[zoneRule]int, len(rules))
	for i := range rules {
		id := im.ruleID(&rules[i])
		for _, zone := range rules[i].Apexes() {
			if !rules[i].IsDormantIn(zone) { // the new zone does not get it
				positions[zoneRule{zone.Lower(), id}] = i
			}
		}
	}
	return positions
}

// countZonesByRule returns the number of zones that will have a rule after the import, by its ID.
// Query rules of the plan are not counted.
func (im *Importer) countZonesByRule(inCluster map[zoneRule]int) map[int]int {
	zones := make(map[int]int)
	for key := range inCluster {
		if im.otherZones[key.zone] {
			zones[key.id]++
		}
	}

	for i := range im.tasks {
		task := &im.tasks[i]
		apex := task.zone.Apex.Lower()
		isCounted := map[int]bool{} // a zone may have equivalent rules
		for j := range task.zone.Rules {
			rule := &task.zone.Rules[j]
			id := im.ruleID(rule)
			_, isInCluster := inCluster[zoneRule{apex, id}]
			willHaveRule := isInCluster || !task.exists
			if rule.Allow&access.Query == 0 && willHaveRule && !isCounted[id] {
				isCounted[id] = true
				zones[id]++
			}
		}
	}
	return zones
}

// buildRules returns the rules to add, or errTooManyRules.
func (im *Importer) buildRules(existing []access.Rule, o ruleOptions) (p rulePlan, err error) {
	const planned = -1
	inCluster := im.indexRules(existing) // the position in existing, or planned
	zoneCount := im.countZonesByRule(inCluster)
	p.skipped = make(map[record.Name][]string)

	counted := make(map[int]bool)         // the positions that p.existing includes
	listed := make(map[int][]record.Name) // the zones of each planned rule, by its ID, if it can list them
	listedCount := 0
	add := func(r access.Rule, id int) {
		key := zoneRule{r.Zone, id}
		if i, ok := inCluster[key]; ok {
			if i != planned && !counted[i] {
				counted[i] = true
				p.existing++
			}
			return
		}

		inCluster[key] = planned
		if o.lists && r.Zone != access.EveryZone {
			listed[id] = append(listed[id], r.Zone)
			listedCount++
		}
		if len(listed[id]) <= 1 {
			p.rules = append(p.rules, r)
		}
	}

	for i := range im.tasks {
		if im.tasks[i].exists || im.tasks[i].err != nil {
			continue
		}
		for _, r := range im.tasks[i].zone.Rules {
			if r.Allow&im.Without != 0 {
				continue
			}

			id := im.ruleID(&r)
			r.Zone = im.tasks[i].zone.Apex.Lower()
			_, coversEveryZone := inCluster[zoneRule{access.EveryZone, id}]
			isSharedByAll := zoneCount[id] == len(im.tasks)+len(im.otherZones) && len(im.tasks) > 1
			mayBeShared := o.everyZone && !r.UpdatesView()
			if coversEveryZone || (isSharedByAll && mayBeShared) {
				r.Zone = access.EveryZone
			}

			if err := r.Check(); err != nil {
				return p, fmt.Errorf("zone %s: invalid access rule: %w", im.tasks[i].zone.Apex, err)
			}
			if k := im.conflictingKey(r.Key); k != nil {
				if command := suggest.Command("eider acl add %v", audit.RuleOptions(&r)); !slices.Contains(p.skipped[r.Key], command) {
					p.skipped[r.Key] = append(p.skipped[r.Key], command)
				}
				if r.Allow&access.Query == 0 {
					continue
				}

				// Without any rule for queries, the zone would be public.
				r = plan.DenyQueries().WithZones(im.tasks[i].zone.Apex.Lower())
				id = im.ruleID(&r)
			}

			add(r, id)
			if len(p.rules) > max(o.room, 0) || listedCount > len(p.rules)+o.room*maxZonesPerRule {
				return p, errTooManyRules
			}
		}
	}

	var rules []access.Rule
	for _, r := range p.rules {
		if zones := listed[im.ruleID(&r)]; len(zones) > 1 {
			rules = append(rules, r.SplitOver(zones)...)
		} else {
			rules = append(rules, r)
		}
	}
	p.rules = rules
	if len(rules) > max(o.room, 0) {
		return p, errTooManyRules
	}
	return p, nil
}

// checkExposure skips zones that an existing rule would open to clients that the old server denies,
// unless Open is set. It adds remarks about rules for credentials that the old server does not
// know, and about zones that --without opens.
func (im *Importer) checkExposure(existing []access.Rule) {
	byZone := make(map[record.Name][]access.Rule) // existing rules, by zone
	for _, r := range existing {
		if r.OverHTTP() { // rules for the HTTP API do not affect DNS clients
			continue
		}
		for _, zone := range r.Apexes() {
			byZone[zone.Lower()] = append(byZone[zone.Lower()], r)
		}
	}

	type pair struct{ a, b int }
	covering := make(map[pair]bool) // results of covers, by the IDs of both rules
	covered := func(rules []access.Rule, r *access.Rule) bool {
		b := im.ruleID(r)
		for i := range rules {
			key := pair{im.ruleID(&rules[i]), b}
			result, known := covering[key]
			if !known {
				result = key.a == key.b || covers(&rules[i], r)
				covering[key] = result
			}
			if result {
				return true
			}
		}
		return false
	}

	for i := range im.tasks {
		task := &im.tasks[i]
		if task.exists || task.err != nil {
			continue
		}

		for _, r := range slices.Concat(byZone[access.EveryZone], byZone[task.zone.Apex.Lower()]) {
			isWider := func(op access.Operation) bool {
				part := r
				part.Allow &= op
				return part.Allow != 0 && !covered(task.zone.Rules, &part)
			}
			if !slices.ContainsFunc([]access.Operation{access.Query, access.Transfer, access.Update, access.Notify}, isWider) {
				continue
			}

			remove := suggest.Command("eider acl remove %v", r.ID)
			if len(r.Zones) > 0 {
				r = r.WithZones(task.zone.Apex)
				remove = suggest.Command("eider acl remove %v --zone=%v", r.ID, task.zone.Apex)
			}
			if im.oldServerKnowsClients(&r) && !im.Open {
				task.err = fmt.Errorf("the existing access rule %s allows clients that the old server denies; "+
					"run `%s`, or use --open",
					audit.RuleText(&r), remove)
				break
			}
			im.Plan.Difference(task.zone.At, "`"+remove+"`, if it should not apply",
				"an existing access rule also applies to the imported zones: %s", audit.RuleText(&r))
		}

		if im.Without&access.Query != 0 &&
			slices.ContainsFunc(task.zone.Rules, func(r access.Rule) bool { return r.Allow&access.Query != 0 }) {
			im.Plan.NotImported(task.zone.At, "`eider config set query_acl.allow=PREFIXES`",
				"--without query opens zones to all clients although the old server restricts queries")
		}
	}
}

// oldServerKnowsClients reports whether the old server accepts the credentials that a rule requires.
func (im *Importer) oldServerKnowsClients(r *access.Rule) bool {
	if r.UsesKerberos() {
		return im.Plan.AcceptsKerberos
	}
	return r.Key == "" || slices.ContainsFunc(im.Plan.Keys, func(k plan.Key) bool { return k.Name == r.Key })
}

// coversPrincipals reports whether rule a needs no principal, or accepts all principals of rule b.
func coversPrincipals(a, b *access.Rule) bool {
	if a.Realm != "" {
		return a.Realm == b.KerberosRealm()
	}
	return a.Principal == "" || a.Principal == b.Principal
}

// covers reports whether rule a grants every permission that rule b grants.
func covers(a, b *access.Rule) bool {
	isKeyOfB := func(key record.Name) bool {
		return b.Key == key || (b.Key == "" && !slices.Contains(b.ExceptKeys, key))
	}
	coversKey := (a.Key == "" || a.Key == b.Key) && !slices.ContainsFunc(a.ExceptKeys, isKeyOfB)
	coversTransport := !a.TLS || b.TLS
	coversCredentials := coversKey && coversPrincipals(a, b) && coversTransport
	coversOwners := !a.Own || b.Own
	coversView := a.View == b.View || (b.View == "" && b.Allow&access.Update == 0) // in a transfer, the rule with a view decides
	coversNamesAndTypes := a.Match == access.MatchAny && len(a.Types) == 0
	coversRecords := coversOwners && coversView && coversNamesAndTypes
	if a.Allow&b.Allow != b.Allow || !coversCredentials || !coversRecords {
		return false
	}

	// A rule without prefixes applies to all addresses.
	if len(a.Prefixes) == 0 {
		return true
	}
	isOutside := func(p netip.Prefix) bool {
		return !slices.ContainsFunc(a.Prefixes, func(q netip.Prefix) bool { return q.Bits() <= p.Bits() && q.Contains(p.Addr()) })
	}
	return len(b.Prefixes) > 0 && !slices.ContainsFunc(b.Prefixes, isOutside)
}

// everyZoneText formats r as a rule for every zone.
func everyZoneText(r access.Rule) string {
	r = r.WithZones(access.EveryZone)
	return audit.RuleText(&r)
}

// ruleKey identifies a rule without its zone. Lists are compared by address, since similar zones
// share the lists of their rules.
type ruleKey struct {
	key, owner               record.Name
	token, user, group, view string
	principal                access.Principal
	realm                    string
	tls, hidden, own         bool
	replacePTR               bool
	allow                    access.Operation
	match                    access.Match
	prefixes                 *netip.Prefix
	types                    *record.Type
	exceptKeys               *record.Name
	prefixCount, typeCount   int
}

// ruleID returns a number that identifies the content of a rule without its zone: equal rules have
// the same ID.
func (im *Importer) ruleID(r *access.Rule) int {
	key := ruleKey{
		key:         r.Key,
		owner:       r.Name,
		token:       r.Token,
		user:        r.User,
		group:       r.Group,
		view:        r.View,
		principal:   r.Principal,
		realm:       r.Realm,
		replacePTR:  r.ReplacePTR,
		tls:         r.TLS,
		hidden:      r.Hidden,
		own:         r.Own,
		allow:       r.Allow,
		match:       r.Match,
		prefixes:    unsafe.SliceData(r.Prefixes),
		prefixCount: len(r.Prefixes),
		types:       unsafe.SliceData(r.Types),
		typeCount:   len(r.Types),
		exceptKeys:  unsafe.SliceData(r.ExceptKeys),
	}
	if id, ok := im.ruleKeys[key]; ok {
		return id
	}
	if im.ruleKeys == nil {
		im.ruleKeys = make(map[ruleKey]int)
		im.ruleIDs = make(map[string]int)
	}
	text := everyZoneText(*r)
	id, ok := im.ruleIDs[text]
	if !ok {
		id = len(im.ruleIDs)
		im.ruleIDs[text] = id
	}
	im.ruleKeys[key] = id
	return id
}

// conflictingKey returns the task for key if the cluster has a different key of that name,
// otherwise nil. A rule for such a key would allow the wrong clients.
func (im *Importer) conflictingKey(key record.Name) *keyTask {
	if i := slices.IndexFunc(im.keys, func(k keyTask) bool { return k.conflicts && k.key.Name == key }); i >= 0 {
		return &im.keys[i]
	}
	return nil
}
