package modeltest

import (
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/modeltest/model"
)

// stepKinds lists the kinds of steps. run reports whether the step is possible in the current state.
var stepKinds = []struct {
	name   string
	weight int
	isSlow bool // the step cannot be made while short deadlines are running
	run    func(*episode) bool
}{
	{"write", 1200, false, (*episode).write},
	{"view-update", 120, false, (*episode).updateView},
	{"owner", 50, false, (*episode).setOwner},
	{"undo", 240, false, (*episode).undo},
	{"undo-last", 100, false, (*episode).undoLast},
	{"rollback", 130, false, (*episode).rollback},
	{"confirm", 100, false, (*episode).finishPending},
	{"load", 50, false, (*episode).load},
	{"sync", 60, true, (*episode).sync},
	{"dump", 16, true, (*episode).dump},
	{"delete", 10, true, (*episode).deleteZone},
	{"undelete", 150, true, (*episode).undeleteZone},
	{"backup", 12, true, (*episode).writeBackup},
	{"restore", 20, true, (*episode).restore},
	{"sign", 12, true, (*episode).sign},
	{"leader", 10, true, (*episode).transferLeader},
	{"restart", 6, true, (*episode).restart},
}

// step makes one step on a random node.
func (e *episode) step() {
	e.node = int(e.random.Uint32()>>1) % len(e.Nodes)
	name := "wait"
	if e.isRunning() && e.steps >= e.endStep {
		e.wait()
	} else {
		name = e.randomStep()
	}
	if e.isOvertaken() {
		failf("too slow")
	}
	e.counts[name]++
	e.steps++
}

func (e *episode) randomStep() string {
	total := 0
	for _, kind := range stepKinds {
		total += kind.weight
	}

	for {
		n := e.random.IntN(total)
		for _, kind := range stepKinds {
			isDrawn := n >= 0 && n < kind.weight
			isBlocked := kind.isSlow && e.isRunning()
			if isDrawn && !isBlocked && kind.run(e) {
				return kind.name
			}
			n -= kind.weight
		}
	}
}

func (e *episode) logf(format string, a ...any) {
	e.log = append(e.log, fmt.Sprintf("%d: ", e.steps+1)+fmt.Sprintf(format, a...))
}

// set changes a zone of the model, and adds the differences to the last line of the log.
func (e *episode) set(apex string, z model.Zone) {
	before := describe(e.zones[apex], true)
	after := describe(z, true)
	e.log[len(e.log)-1] += missing("    -", before, after) + missing("    +", after, before)
	e.zones[apex] = z
	if apex == reverseZone {
		e.targets = nil
	}
}

// commit makes a change in the cluster, and compares the response and the state with those of the
// model. It checks the law that only an override alters the records of another owner.
func (e *episode) commit(apex string, w writer, after model.Zone, want model.Outcome, send func() response) {
	before := e.zones[apex]
	serial := e.serials[apex]
	e.set(apex, after)
	got := send()
	if got.Outcome != want {
		failf("the response is %v, want %v: %s%s", got.Outcome, want, strings.TrimSpace(got.text), e.difference(apexes))
	}
	e.compareAfterChange(apex)
	protected := before
	if w.undoes != nil {
		protected = w.undoes.Protected(w.Writer, before, after)
	}
	if w.Violates(protected, after) {
		failf("the change altered a record of another owner")
	}
	switch {
	case want.Refused:
		e.counts["(refused)"]++
	case want.Partial:
		e.counts["(with conflicts)"]++
	}
	if after.Equal(before) {
		return
	}
	if apex == reverseZone && e.serials[apex] != serial { // an automatic change may have followed one without a serial
		delete(e.versions[apex], serial)
	}
	number := e.lastChange(apex)
	if len(e.changes) > 0 && number <= e.changes[len(e.changes)-1].number {
		failf("the change is not in the history")
	}
	e.noteLaterChange(before, after, false)
	c := model.Change{Before: before, After: after, Owner: w.Owner, Expired: map[model.Record]bool{}, Uncommented: map[model.Set]bool{}}
	e.changes = append(e.changes, change{c, number, apex, w})
	e.log[len(e.log)-1] = fmt.Sprintf("change %d, serial %d, step %s", number, e.serials[apex], e.log[len(e.log)-1])
}

// noteLaterChange records in the changes so far which leases and comments a later change has ended or altered.
func (e *episode) noteLaterChange(before, after model.Zone, isExpiry bool) {
	for set, comment := range before.Comments {
		for _, c := range e.changes {
			if _, known := c.Uncommented[set]; !known && comment != after.Comments[set] {
				c.Uncommented[set] = isExpiry
			}
		}
	}
	for r, was := range before.Records {
		if is := after.Records[r]; was.Lease == nil || (is.Lease != nil && is.Owner == was.Owner) {
			continue
		}
		for _, c := range e.changes {
			if _, known := c.Expired[r]; !known {
				c.Expired[r] = isExpiry
			}
		}
	}
}

// lastChange returns the number of the last change of a zone that is not automatic.
func (e *episode) lastChange(apex string) int {
	var page struct {
		Changes []struct {
			Change int
			By     string
		}
	}
	e.get(&page, "/eider/v1/zones/%s/history?limit=3", apex)
	for _, c := range page.Changes {
		if c.By != "reverse=auto" {
			return c.Change
		}
	}
	return 0
}

func (e *episode) write() bool {
	apex := e.randomApex()
	w := e.randomWriter()
	ops := e.randomOps(w, apex)
	e.addDeadline(&w, apex, ops)
	e.logf("%v: %v", w, ops)
	after, want := e.zones[apex].Write(w.Writer, ops)
	e.commit(apex, w, after, want, func() response { return e.send(w, apex, ops) })
	if w.expires == shortTime || w.confirm == shortTime {
		e.last = time.Now().Add(shortTime)
	}
	if set := ops[0].Set; set.View == "" && set.Type != "POOL" && apex != reverseZone {
		e.compareAnswer(after, set)
	}
	if w.confirm != 0 {
		last := e.changes[len(e.changes)-1]
		e.pending = &last
	}
	return true
}

// updateView sends a DNS UPDATE with a key whose rule is for the view.
func (e *episode) updateView() bool {
	if _, exists := e.zones[viewZone]; !exists {
		return false
	}

	name := pick(e, append(namesOf(viewZone), "pc."+viewZone, "pc."+viewZone)...)
	randomSet := func(types ...string) model.Set { return model.Set{Name: name, View: "office", Type: pick(e, types...)} }
	var prerequisites []model.Prerequisite
	if e.oneIn(3) {
		prerequisites = append(prerequisites, model.Prerequisite{Set: randomSet("", "A", "TXT", "CNAME"), Exists: e.oneIn(2)})
	}

	var ops []model.Op
	for range pick(e, 1, 1, 2, 3) {
		op := model.Op{Kind: pick(e, kinds[viaUpdate]...), Set: randomSet("A", "TXT"), TTL: pick(e, 60, 300)}
		if op.Kind == model.Delete {
			op.Set = randomSet("", op.Type)
		} else {
			op.Data = []string{e.randomData(viewZone, op.Type)}
		}
		ops = append(ops, op)
	}

	w := writer{via: viaUpdate, credential: "office", Writer: model.Writer{IsUpdate: true}}
	e.logf("%v: if %v: %v", w, prerequisites, ops)
	after, code := e.zones[viewZone].UpdateView(viewZone, prerequisites, ops)
	e.commit(viewZone, w, after, model.Outcome{Refused: code != "NOERROR"}, func() response {
		got := e.sendUpdate(w, viewZone, prerequisites, ops)
		if !strings.HasPrefix(got.text, code) {
			failf("the response is %s, want %s", got.text, code)
		}
		return got
	})
	return true
}

func (e *episode) setOwner() bool {
	apex := e.randomApex()
	if apex == reverseZone {
		return false
	}
	name := pick(e, namesOf(apex)...)
	from := pick(e, "", "", "git", "ops")
	to := pick(e, "", "git", "ops", "token:k8s", "key:dhcp")
	force := e.oneIn(2)

	// A record that was added under --shared gives its next owner no right to the name either. The model
	// has no such mark.
	mayBeShared := e.zones[apex].Has(func(r model.Record, v model.Value) bool { return r.Name == name && v.Owner == "token:acme" })
	if from == to || (mayBeShared && force) {
		return false
	}

	e.logf("give %s of %q to %q, force=%t", name, from, to, force)
	after, want := e.zones[apex].SetOwner(name, from, to, force)
	e.commit(apex, overrider, after, want, func() response {
		q := writer{Writer: model.Writer{Force: force || from != ""}}.query()
		status, text := e.request("", http.MethodPost, "/eider/v1/owners?"+q.Encode(), object{"name": name, "from": from, "to": to})
		return response{Outcome: result{}.outcome(status), text: string(text)}
	})
	return true
}

// overrider is a user who overrides all owners.
var overrider = writer{via: viaAPI, Writer: model.Writer{Force: true}}

// canUndo reports whether c can be undone like any other change.
func (e *episode) canUndo(c change) bool {
	_, exists := e.zones[c.apex]
	return exists && (e.pending == nil || e.pending.number != c.number)
}

func (e *episode) undo() bool {
	if len(e.changes) == 0 {
		return false
	}

	c := e.changes[e.recent(len(e.changes))]
	w := e.randomUser()
	if !e.canUndo(c) {
		return false
	}

	if e.oneIn(2) && c.writer.undoesOwnChanges() {
		w = writer{via: viaAPI, credential: c.writer.credential, Writer: c.writer.Writer}
	}
	e.undoAs(w, c)
	return true
}

func (e *episode) undoAs(w writer, c change) {
	e.logf("%v: undo change %d", w, c.number)
	w.IsToken = w.credential != ""
	w.undoes = &c.Change
	after, want := e.zones[c.apex].Undo(w.Writer, e.withUndone(c), e.now)
	count := len(e.changes)
	e.commit(c.apex, w, after, want, func() response {
		if w.via == viaCommand {
			return e.runChange(append([]string{"undo", strconv.Itoa(c.number)}, w.flags()...)...)
		}
		return e.submit(w, http.MethodPost, fmt.Sprintf("/eider/v1/changes/%d/undo", c.number), w.query(), nil)
	})
	e.noteUndo(c, want, count, false)
	e.compareStatus(c, want)
}

// noteUndo records an undo of c that started when there were count changes. Only the undo of a pending
// change is in the history if it alters nothing.
func (e *episode) noteUndo(c change, out model.Outcome, count int, isPending bool) {
	if len(e.changes) > count {
		e.undos = append(e.undos, undoEntry{e.changes[count].number, c.number, e.changes[count-1].number, out.Partial})
	} else if isPending {
		e.undos = append(e.undos, undoEntry{0, c.number, e.changes[count-1].number, out.Partial})
	}
}

// withUndone returns c with the earlier changes that were undone since, and the later ones that were not.
func (e *episode) withUndone(c change) model.Change {
	isUndone := map[int]bool{} // the last undo that was not undone itself decides
	for _, u := range slices.Backward(e.undos) {
		if _, known := isUndone[u.of]; !known && u.after >= c.number && !isUndone[u.number] {
			isUndone[u.of] = !u.isPartial
		}
	}
	for _, other := range slices.Backward(e.changes) {
		isUndo := slices.ContainsFunc(e.undos, func(u undoEntry) bool { return u.number == other.number })
		switch {
		case other.apex != c.apex:
		case other.number < c.number && isUndone[other.number]:
			c.Undone = append(c.Undone, other.Change)
		case other.number > c.number && !isUndone[other.number] && !isUndo:
			c.Later = append(c.Later, other.Change)
		}
	}
	return c.Change
}

// compareStatus checks that the history says "undone" only if everything was.
func (e *episode) compareStatus(c change, undo model.Outcome) {
	if !undo.Partial {
		return
	}
	var page struct {
		Changes []struct {
			Change int
			Undone string
		}
	}
	e.get(&page, "/eider/v1/zones/%s/history?limit=%d", c.apex, 2*episodeSteps)
	for _, entry := range page.Changes {
		if entry.Change == c.number && entry.Undone != "partly undone" {
			failf("the history says that change %d is %q, want partly undone", c.number, entry.Undone)
		}
	}
}

// undoLast checks the law that an undo directly after a change restores the exact state.
func (e *episode) undoLast() bool {
	if len(e.changes) == 0 {
		return false
	}

	c := e.changes[len(e.changes)-1]
	isLast := len(e.withUndone(c).Undone) == 0 // the undo of a pending change may follow without altering anything
	if !e.canUndo(c) || !isLast {
		return false
	}
	if !e.zones[c.apex].Equal(c.After) || !c.Before.Expire(e.now).Equal(c.Before) {
		return false
	}

	e.undoAs(overrider, c)
	got := describe(withoutLeaseEnds(e.zones[c.apex]), true)
	want := describe(withoutLeaseEnds(c.Before), true)
	if !slices.Equal(got, want) {
		failf("the undo did not restore the state:%s%s", missing("now:   ", got, want), missing("before:", want, got))
	}
	return true
}

// withoutLeaseEnds returns z with equal leases, since no undo reverses a renewal.
func withoutLeaseEnds(z model.Zone) model.Zone {
	z = z.Frozen()
	for _, v := range z.Records {
		if v.Lease != nil {
			v.Lease.End = 0
		}
	}
	return z
}

func (e *episode) rollback() bool {
	apex := e.randomApex()
	w := e.randomUser()
	serials := slices.Sorted(maps.Keys(e.versions[apex]))
	if apex == reverseZone { // its serials depend on timing, and must not affect later random numbers
		serials = serials[max(0, len(serials)-2):][:1]
	}
	serial := serials[0]
	if apex != reverseZone {
		serial = serials[e.recent(len(serials))]
	}
	e.logf("%v: roll %s back to %d", w, apex, serial)
	after, want := e.zones[apex].Rollback(apex, w.Writer, e.versions[apex][serial], e.now)
	e.commit(apex, w, after, want, func() response {
		if w.via == viaCommand {
			return e.runChange(append([]string{"zone", "rollback", apex, strconv.Itoa(serial)}, w.flags()...)...)
		}
		q := w.query()
		q.Set("serial", strconv.Itoa(serial))
		return e.submit(w, http.MethodPost, "/eider/v1/zones/"+apex+"/rollback", q, nil)
	})
	return true
}

// pendingID returns the ID of the pending change, or "" if there is none.
func (e *episode) pendingID() string {
	var list []struct{ ID string }
	e.get(&list, "/eider/v1/trials")
	if len(list) == 0 {
		return ""
	}
	return list[0].ID
}

// finishPending confirms or undoes the pending change.
func (e *episode) finishPending() bool {
	c := e.pending
	if c == nil {
		return false
	}

	after := e.zones[c.apex]
	var want model.Outcome
	action := pick(e, "confirm", "undo", "undo")
	if action == "undo" {
		after, want = e.undoPending()
	}

	e.logf("%s pending change %d", action, c.number)
	e.pending = nil
	e.endsPending = false
	count := len(e.changes)

	undoer := overrider
	undoer.Owner = c.Owner // the node makes the undo as the owner of the change
	e.commit(c.apex, undoer, after, want, func() response {
		path := "/eider/v1/trials/" + e.pendingID() + "/" + action
		if action == "undo" {
			return e.submit(overrider, http.MethodPost, path, nil, nil)
		}
		status, text := e.request("", http.MethodPost, path, nil)
		return response{result{}.outcome(status), string(text)}
	})

	if action == "undo" {
		e.noteUndo(*c, want, count, true)
	}
	e.compareStatus(*c, want)
	return true
}

// undoPending returns the result of undoing the pending change, which is never refused.
func (e *episode) undoPending() (model.Zone, model.Outcome) {
	w := e.pending.writer.Writer
	w.Force = true
	after, out := e.zones[e.pending.apex].Undo(w, e.withUndone(*e.pending), e.now)
	return after, model.Outcome{Partial: out.Partial || out.Refused}
}

// wait lets the short deadlines pass.
func (e *episode) wait() {
	e.logf("wait")
	time.Sleep(time.Until(e.last.Add(time.Second))) // leases are rounded up
	e.now++
	e.first = time.Time{}
	if e.endsPending {
		after, want := e.undoPending()
		e.set(e.pending.apex, after)
		must(eidertest.Until("the pending change is undone", func() bool { return e.pendingID() == "" }))
		e.noteUndo(*e.pending, want, len(e.changes), true)
		e.compareStatus(*e.pending, want)
		e.pending = nil
		e.endsPending = false
	}
	for apex, z := range e.zones {
		if after := z.Expire(e.now); !after.Equal(z) {
			e.set(apex, after)
			e.noteLaterChange(z, after, true)
		}
		if z.Has(func(_ model.Record, v model.Value) bool { return v.Disabled && v.Lease != nil && v.Lease.End == e.now }) {
			delete(e.versions[apex], e.serials[apex]) // a removal without a serial may precede others
		}
	}
	e.targets = nil
	e.compareZones(apexes, func(string) bool { return false })
}

func (e *episode) load() bool {
	apex := e.randomApex()
	w := e.randomUser()
	file := e.randomFile(apex)
	how := pick(e, "load", "replace", "import")
	e.logf("%v: %s %s: %s ", w, how, apex, strings.Join(describe(file.content, true), " , "))
	after, want := e.zones[apex].Load(apex, w.Writer, file.content)
	e.commit(apex, w, after, want, func() response {
		switch how {
		case "load":
			return e.runChange(append([]string{"zone", how, apex + "=" + e.writeFile(file.text)}, w.flags()...)...)
		case "replace":
			return e.runChange(append([]string{"zone", how, apex, e.writeFile(file.text)}, w.flags()...)...)
		}
		return e.submit(w, http.MethodPost, "/eider/v1/zones/"+apex+"/import", w.query(), file.text)
	})
	return true
}

// sync syncs a file. It checks the law that a second sync finds nothing.
func (e *episode) sync() bool {
	apex := e.randomApex()
	w := writer{via: viaCommand, Writer: model.Writer{Owner: pick(e, "", "git", "git")}}
	file := e.randomFile(apex)
	e.logf("%v: sync %s: %s ", w, apex, strings.Join(describe(file.content, true), " , "))
	args := append([]string{"zone", "sync", apex + "=" + e.writeFile(file.text)}, w.flags()...)
	after, want := e.zones[apex].Sync(apex, w.Owner, file.content)
	e.commit(apex, w, after, want, func() response {
		r := e.runChange(append(args, "--yes")...)
		if r.Refused && strings.Contains(r.text, "! conflict: ") {
			r.Outcome = model.Outcome{Partial: true}
		}
		return r
	})
	if !want.Partial {
		e.mustRun(append(args, "--check")...)
	}
	return true
}

func (e *episode) dump() bool {
	apex := e.randomApex()
	e.logf("dump %s", apex)
	e.dumps[apex] = dump{e.mustRun("zone", "dump", apex), e.zones[apex].File()}
	return true
}

func (e *episode) deleteZone() bool {
	apex := e.randomApex()
	if len(e.deleted) > 0 || e.pending != nil {
		return false
	}
	e.logf("delete %s", apex)
	e.mustRun("zone", "delete", apex)
	e.deleted[apex] = e.zones[apex]
	delete(e.zones, apex)
	e.compare()
	return true
}

func (e *episode) undeleteZone() bool {
	for apex, z := range e.deleted {
		e.logf("undelete %s", apex)
		e.mustRun("zone", "undelete", apex)
		e.zones[apex] = z
		clear(e.deleted)
		e.compare()
		return true
	}
	return false
}

func (e *episode) writeBackup() bool {
	if len(e.deleted) > 0 {
		return false
	}
	e.logf("backup")
	e.compare() // the node has then applied all changes
	e.mustRun("backup", filepath.Join(e.Dir, "backup"))
	e.backup = map[string]model.Zone{}
	for apex, z := range e.zones {
		e.backup[apex] = z.Frozen()
	}
	return true
}

// restore restores one zone or all. It starts a grace period that outlasts the episode, so it is
// left to the second half.
func (e *episode) restore() bool {
	if e.backup == nil || e.pending != nil || e.steps < episodeSteps/2 {
		return false
	}
	args := []string{"restore", filepath.Join(e.Dir, "backup")}
	selected := apexes
	if e.oneIn(2) {
		selected = []string{pick(e, apexes...)}
		args = append(args, "--zone", selected[0])
	}
	e.logf("restore %v", selected)
	for _, apex := range selected {
		e.set(apex, e.zones[apex].Restore(apex, e.backup[apex].Frozen()))
		delete(e.deleted, apex)
		clear(e.versions[apex])
		e.changes = slices.DeleteFunc(e.changes, func(c change) bool { return c.apex == apex })
		e.isSigned = e.isSigned && apex != signedZone
	}
	e.mustRun(args...)
	e.restored = true
	e.targets = nil
	e.compare()
	return true
}

func (e *episode) sign() bool {
	if _, exists := e.zones[signedZone]; !exists || e.restored {
		return false
	}
	e.logf("sign or verify %s", signedZone)
	if !e.isSigned {
		e.mustRun("zone", "set", signedZone, "dnssec=on")
		must(eidertest.Until("the zone is signed", func() bool { return len(e.Nodes[e.node].Data(signedZone, dns.TypeDNSKEY)) > 0 }))
	}
	e.isSigned = true
	e.compare()
	e.verifySignatures()
	return true
}

func (e *episode) transferLeader() bool {
	if len(e.Nodes) == 1 {
		return false
	}
	e.logf("transfer the leadership")
	e.command("cluster", "transfer-leader") // an election may take its place
	e.waitForLeader()
	e.compare()
	return true
}

// restart restarts the leader, or all nodes.
func (e *episode) restart() bool {
	all := e.oneIn(2)
	leader := e.waitForLeader()
	e.logf("restart, all=%t", all)
	e.client.CloseIdleConnections()
	for _, n := range e.Nodes {
		if all || n.ID == leader {
			e.driver.Stop(n)
		}
	}
	for _, n := range e.Nodes {
		if all || n.ID == leader {
			must(e.driver.Start(n))
		}
	}
	e.waitForLeader()
	e.compare()
	return true
}
