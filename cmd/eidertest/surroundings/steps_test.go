package surroundings_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// step is something that an operator does.
type step struct {
	name     string
	commands []string // the commands that it always runs, of those that change the cluster
	weight   int      // the number of its cards in the deck
	// plan draws the arguments, and returns the action, or nil if the step is impossible now.
	plan func(w *world) action
}

// action runs the commands of a step. It may be called twice.
type action func()

// steps is the table from which the test draws. A command for which needsStep holds belongs here, or
// in excusedCommands.
var steps = []step{
	{"create a zone", []string{"zone create"}, 2, planCreate},
	{"load a zone", []string{"zone load"}, 2, planLoad},
	{"change a record", []string{"record set"}, 1, planRecord},
	{"delete a zone", []string{"zone delete"}, 1, planDelete},
	{"undelete a zone", []string{"zone undelete"}, 1, planUndelete},
	{"undo a change", []string{"undo"}, 1, planUndo},
	{"sign a zone", []string{"zone set"}, 2, planSign},
	{"roll the keys of a zone", []string{"dnssec roll"}, 1, planRoll},
	{"change a setting", []string{"zone set"}, 2, planSet},
	{"change a setting of all zones", []string{"zone set"}, 2, planBulkSet},
	{"close a zone", []string{"zone set", "acl add"}, 1, planClose},
	{"open a zone", []string{"acl remove"}, 1, planOpen},

	{"connect a secondary", []string{"connect"}, 4, planConnect},
	{"give a zone to an untrusted host", []string{"zone set", "connect"}, 1, planEdge},
	{"replace the secret of a secondary's key", []string{"key rotate", "connect"}, 1, planRotate},
	{"disconnect a secondary", []string{"disconnect"}, 1, planDisconnect},

	{"import the old primary", []string{"import"}, 2, planImport},
	{"promote a zone", []string{"zone promote"}, 1, planPromote},
	{"force a zone to follow the old primary again", []string{"zone set", "zone refresh"}, 2, planForcedReturn},
	{"keep the old primary as a secondary", []string{"connect"}, 1, planConnectOld},

	{"restore a backup", []string{"restore"}, 2, planRestore},
	{"restore a backup exactly", []string{"restore"}, 1, planExactRestore},
	{"restore one zone", []string{"restore"}, 1, planZoneRestore},
	{"restore a copy of a zone", []string{"restore"}, 1, planCopyRestore},
	{"lose the cluster, and restore a backup", []string{"restore"}, 1, planTotalLoss},
	{"replace a trial cluster", []string{"zone load"}, 1, planNewCluster},

	{"a node fails", nil, 1, planNodeFailure},
	{"the failed node returns", nil, 2, planNodeReturn},
}

// repetitionOdds is n if one step in n runs twice.
const repetitionOdds = 5

// play takes count steps, and checks the invariants after each.
func (w *world) play(count int) {
	w.loadZone(newZones[0], 1)
	w.readZones()

	var deck []*step
	isTaken := map[string]bool{}
	for w.counts.steps < count {
		w.takeBackup()

		var s *step
		var act action
		s, act, deck = w.draw(deck)
		isTaken[s.name] = true
		w.take(s, act)
		w.settle()

		w.changeAllZones()
		w.settle()
	}

	var omitted []string
	for _, s := range steps {
		if !isTaken[s.name] {
			omitted = append(omitted, s.name)
		}
	}

	c := w.counts
	w.t.Logf("seed %d: %d steps, %d refused commands, %d times advice followed, %d validations; not drawn: %q",
		w.seed, c.steps, c.refused, c.advice, c.validated, omitted)
}

// draw removes the first possible step from a shuffled deck, so that a seed takes nearly every step
// before it repeats one. It returns the rest of the deck.
func (w *world) draw(deck []*step) (*step, action, []*step) {
	for {
		for i, s := range deck {
			if act := s.plan(w); act != nil {
				return s, act, slices.Delete(deck, i, i+1)
			}
		}

		deck = nil
		for i := range steps {
			deck = append(deck, slices.Repeat([]*step{&steps[i]}, steps[i].weight)...)
		}
		w.random.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
	}
}

var changeNumber = regexp.MustCompile(`\bchange=(\d+)`)

// change is a change that can be undone.
type change struct {
	number   string
	newZones []string // those that its step has added, and that its undo may delete
}

// take runs a step once or twice, and notes its changes.
func (w *world) take(s *step, act action) {
	w.counts.steps++
	w.script.add("\n# step %d: %s", w.counts.steps, s.name)
	w.transcript = ""
	w.zonesBefore = w.zones

	act()
	if w.random.IntN(repetitionOdds) == 0 {
		w.script.add("# the same again")
		w.isRepeating = true
		act()
		w.isRepeating = false
	}

	for _, command := range s.commands {
		if !strings.Contains(w.transcript, "eider "+command+" ") {
			w.fail("the table of steps is wrong", fmt.Sprintf("the step %q has not run eider %s", s.name, command))
		}
	}

	w.readZones()
	added := slices.DeleteFunc(w.zonesWhere(anyZone), func(apex string) bool {
		_, existed := w.zonesBefore[apex]
		return existed
	})
	for _, match := range changeNumber.FindAllStringSubmatch(w.transcript, -1) {
		w.changes = append(w.changes, change{match[1], added})
	}
	w.withdrawDS(false)
}

// changeAllZones changes a record in each zone, which shows whether changes still arrive.
func (w *world) changeAllZones() {
	primaries := w.zonesWhere(func(z zone) bool { return !z.isSecondary() })
	if len(primaries) > 0 {
		w.must("for zone in %s; do eider record set probe.$zone 1 TXT step%d >/dev/null || exit; done",
			strings.Join(primaries, " "), w.counts.steps)
	}

	for _, apex := range oldZones {
		if w.followsOldPrimary(apex) {
			w.update(oldAddress, apex, "update delete probe."+apex, fmt.Sprintf("update add probe.%s 1 TXT step%d", apex, w.counts.steps))
		}
	}
}

// pick returns a random element, or the zero value if there is none.
func pick[T any](w *world, list ...T) (element T) {
	if len(list) == 0 {
		return element
	}
	return list[w.random.IntN(len(list))]
}

// zonesWhere returns the zones of the cluster that meet a condition, without catalogs.
func (w *world) zonesWhere(condition func(z zone) bool) []string {
	return slices.DeleteFunc(slices.Clone(allZones), func(apex string) bool { return !w.hasZone(apex) || !condition(w.zones[apex]) })
}

func anyZone(zone) bool  { return true }
func isOpen(z zone) bool { return !z.isClosed }

// withZone returns an action for a random zone that meets a condition, or nil if there is none.
func (w *world) withZone(condition func(z zone) bool, act func(apex string)) action {
	apex := pick(w, w.zonesWhere(condition)...)
	if apex == "" {
		return nil
	}
	return func() { act(apex) }
}

func planCreate(w *world) action {
	apex := pick(w, slices.DeleteFunc(slices.Clone(newZones), w.hasZone)...)
	if apex == "" {
		return nil
	}
	return func() { w.must("eider zone create %s --ns ns1.test --ns ns2.test --ns ns3.test", apex) }
}

func planLoad(w *world) action {
	apex := pick(w, newZones...)
	host := w.randomHost()
	return func() { w.loadZone(apex, host) }
}

func (w *world) randomHost() int { return 1 + w.random.IntN(254) }

func (w *world) loadZone(apex string, host int) {
	w.writeFile(apex, zoneText(apex, host))
	w.must("eider zone load -q %[1]s=%[1]s", apex)
}

func planRecord(w *world) action {
	host := w.randomHost()
	return w.withZone(func(z zone) bool { return !z.isSecondary() }, func(apex string) {
		w.must("eider record set www.%s 1 A 192.0.2.%d", apex, host)
	})
}

func planDelete(w *world) action {
	return w.withZone(anyZone, func(apex string) {
		w.release(apex)
		w.must("eider zone delete --force %s", apex)
	})
}

func planUndelete(w *world) action {
	apex := pick(w, slices.DeleteFunc(w.listZones("/v1/zones/deleted"), w.hasZone)...)
	if apex == "" {
		return nil
	}
	return func() { w.try("eider zone undelete %s", apex) }
}

func planUndo(w *world) action {
	undone := pick(w, w.changes...)
	if undone.number == "" {
		return nil
	}

	return func() {
		for _, apex := range undone.newZones {
			w.release(apex)
		}
		w.try("eider undo --yes %s", undone.number)
	}
}

func planSign(w *world) action {
	options := pick(w, "on", "on,nsec3", "on,ksk+zsk")
	return w.withZone(func(z zone) bool { return !z.isSigned() }, func(apex string) {
		w.must("eider zone set %s dnssec=%s,propagation=1s parent=%s", apex, options, parentAddress)
	})
}

func planRoll(w *world) action {
	options := pick(w, "", " --algorithm ed25519", " -")
	return w.withZone(zone.isSigned, func(apex string) {
		if options == " -" {
			w.try("eider zone list --signed | eider dnssec roll -")
			return
		}
		w.try("eider dnssec roll %s%s", apex, options)
	})
}

func planSet(w *world) action {
	setting := pick(w, "notify=", "notify=off", "notify="+knotAddress, "notify="+bindAddress, "serial=dateserial", "zonemd=sha384", "feed=")
	return w.withZone(anyZone, func(apex string) { w.try("eider zone set %s %s", apex, setting) })
}

func planBulkSet(w *world) action {
	setting := pick(w, "notify=", "notify=", "notify="+bindAddress, "serial=unixtime", "journal=count:5")
	return func() { w.try("eider zone list | eider zone set - %s", setting) }
}

func planClose(w *world) action {
	return w.withZone(isOpen, func(apex string) {
		// A NOTIFY target of the zone itself stays listed, and may lose the rule that it had through the catalog.
		if notify := w.zones[apex].settings["notify"]; notify == "" || notify == "off" {
			w.must("eider zone set %s member=", apex)
		} else {
			w.must("eider zone set %s member= --force=secondary", apex)
		}
		w.release(apex) // the manual gives this command for that purpose

		// This is refused if the zone has a secondary of its own.
		w.try("eider acl add --zone %s --prefix 10.0.0.0/8 --allow query", apex)
	})
}

func planOpen(w *world) action {
	return w.withZone(func(z zone) bool { return z.isClosed }, func(apex string) {
		if rule := w.queryRules()[apex]; rule != "" {
			w.must("eider acl remove --force %s", rule)
		}
	})
}

// planConnect connects a secondary, mostly for all zones, or repeats the command for a connected one.
func planConnect(w *world) action {
	s := pick(w, w.knot, w.bind)
	selection := s.selection
	if selection == "" {
		selection = pick(w, forAllZones, forAllZones, forAllZones, pick(w, w.zonesWhere(isOpen)...))
	}

	if isCatalog := selection == forAllZones; !isCatalog && !w.hasZone(selection) {
		return nil
	}
	return func() { w.connect(s, selection) }
}

func planEdge(w *world) action {
	return w.withZone(isOpen, func(apex string) {
		w.createEdgeCatalog()
		w.release(apex)
		w.must("eider zone set %s member=%s --force=secondary", apex, edgeCatalog)
		w.connect(w.edge, forEdgeCatalog)
	})
}

func planRotate(w *world) action {
	s := pick(w, w.connectedSecondaries()...)
	if s == nil || (slices.Contains(allZones, s.selection) && !w.hasZone(s.selection)) {
		return nil
	}

	return func() {
		w.try("eider key rotate %s >/dev/null", s.credential)
		w.connect(s, s.selection)
	}
}

func planDisconnect(w *world) action {
	s := pick(w, slices.DeleteFunc(w.connectedSecondaries(), func(s *secondary) bool { return s == w.old })...)
	if s == nil {
		return nil
	}

	credential := s.credential
	return func() {
		w.try("eider disconnect %s", credential)
		if s.isConnected() {
			w.retire(s)
		}
	}
}

func planImport(w *world) action {
	if w.old.isConnected() {
		return nil
	}

	follow := pick(w, " --follow "+oldAddress, " --follow "+oldAddress, "")
	return func() { w.try("eider import old/named.conf --yes --no-compare%s >import.log", follow) }
}

func planPromote(w *world) action {
	return w.withZone(zone.isSecondary, func(apex string) {
		w.try("eider zone promote --yes %s", apex)
		if w.old.isConnected() {
			w.connect(w.old, forAllZones)
		}
	})
}

// planForcedReturn abandons a migration. The old primary has other records, mostly under the serial
// that the secondaries already have from the cluster.
func planForcedReturn(w *world) action {
	unsigned := w.zonesWhere(func(z zone) bool { return isOpen(z) && !z.isSigned() })
	apex := pick(w, slices.DeleteFunc(unsigned, func(apex string) bool {
		return !slices.Contains(w.old.ownZones, apex) || w.old.follows(w.zones[apex])
	})...)
	if apex == "" {
		return nil
	}

	host := w.randomHost()
	reachesSerial := pick(w, true, true, false)
	return func() {
		if !w.isRepeating {
			w.must("eider zone set %s primaries=", apex)
			w.try("eider record set www.%s 1 A 198.51.100.%d --wait 3s", apex, host) // a target may be silent

			updates := []string{"update delete www." + apex, fmt.Sprintf("update add www.%s 1 A 192.0.2.%d", apex, host)}
			if reachesSerial {
				soa := soaData(apex, contentAt(w.nodeAddress(), apex).serial)
				updates = append(updates, fmt.Sprintf("update add %s 1 SOA %s", apex, soa))
			}
			w.update(oldAddress, apex, updates...)
		}

		w.must("eider zone set %s primaries=%s", apex, oldAddress)
		w.try("eider zone refresh --force %s", apex)
	}
}

func planConnectOld(w *world) action {
	if !slices.ContainsFunc(oldZones, w.hasZone) {
		return nil
	}
	return func() { w.connect(w.old, forAllZones) }
}

// backup is a backup from before a step. It may be from an earlier cluster.
type backup struct {
	file        string
	command     *scriptPart
	zones       []string
	state       map[string]zone // with the catalogs
	connections map[*secondary]connection
	contents    map[zoneAt]content // of the open zones in the cluster, for each secondary that gets them
}

func (w *world) takeBackup() {
	b := &backup{
		file:        fmt.Sprintf("%d.backup", len(w.backups)),
		zones:       w.zonesWhere(anyZone),
		state:       w.zones,
		connections: map[*secondary]connection{},
		contents:    w.contentsForSecondaries(),
	}
	for _, s := range w.secondaries() {
		b.connections[s] = s.connection
	}

	w.must("eider backup %s >/dev/null", b.file)
	b.command = w.script.parts[len(w.script.parts)-1]
	b.command.isUnused = true
	w.backups = append(w.backups, b)
}

// use returns the file of a backup, and adds its command to the script.
func (b *backup) use() string {
	b.command.isUnused = false
	return b.file
}

func planRestore(w *world) action {
	b := pick(w, w.backups...)
	return func() { w.restore(b, "") }
}

// planExactRestore removes all that the backup lacks. Health cannot know a secondary of which nothing is
// left, so the operator connects those again that the command names.
func planExactRestore(w *world) action {
	b := pick(w, w.backups...)
	return func() {
		w.releaseAbsentFrom(b)
		output, _ := w.restore(b, " --exact")
		for _, s := range w.connectedSecondaries() {
			if s.connection != b.connections[s] && s.isNamedIn(output) {
				w.reconnect(s)
			}
		}
	}
}

// releaseAbsentFrom releases the zones that a backup lacks, or has outside a catalog that it has, too.
func (w *world) releaseAbsentFrom(b *backup) {
	for _, s := range w.connectedSecondaries() {
		_, hasCatalog := b.state[s.catalog]
		for _, apex := range w.zonesWhere(anyZone) {
			if saved, isSaved := b.state[apex]; !isSaved || (hasCatalog && !s.follows(saved)) {
				s.release(apex)
			}
		}
	}
}

func planZoneRestore(w *world) action { return w.planRestoreOfZone("") }
func planCopyRestore(w *world) action { return w.planRestoreOfZone(" --as " + copyZone) }

func (w *world) planRestoreOfZone(options string) action {
	b := pick(w, w.backups...)
	apex := pick(w, slices.DeleteFunc(slices.Clone(b.zones), func(apex string) bool { return apex == copyZone })...)
	if apex == "" {
		return nil
	}
	return func() { w.try("eider restore --yes --zone %s%s %s", apex, options, b.use()) }
}

// planTotalLoss follows the manual's steps for when everything is lost.
func planTotalLoss(w *world) action {
	b := pick(w, w.backups...)
	return func() {
		if !w.isRepeating {
			w.replaceCluster()
		}
		w.restoreAfterLoss(b)
		w.adoptSurroundings(b.connections)
	}
}

func planNewCluster(w *world) action {
	apex := pick(w, newZones...)
	host := w.randomHost()
	return func() {
		w.replaceCluster()
		w.loadZone(apex, host)
		w.adoptSurroundings(nil)
	}
}

// adoptSurroundings does what no new cluster can do by itself: it connects the secondaries that are not
// among the known ones, and removes the DS records of lost keys.
func (w *world) adoptSurroundings(known map[*secondary]connection) {
	w.readZones()
	w.withdrawDS(true)

	for _, s := range w.connectedSecondaries() {
		if s.connection != known[s] {
			w.reconnect(s)
		}
	}
}

func planNodeFailure(w *world) action {
	if w.hasFailedNode() {
		return nil
	}

	i := w.random.IntN(len(w.cluster.Nodes))
	return func() {
		w.killNode(w.cluster.Nodes[i])
		w.useNode(w.cluster.Nodes[(i+1)%len(w.cluster.Nodes)])
		w.must("eider cluster wait")
	}
}

func planNodeReturn(w *world) action {
	if !w.hasFailedNode() {
		return nil
	}
	return w.startCluster
}
