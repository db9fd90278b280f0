package browser_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// stageRename stages another name for an A record of the open zone.
func (p *browserPage) stageRename(from, to string) {
	p.Helper()
	p.click("Edit " + from + " A")
	p.typeInto("[name=name]", to+"\n")
	p.wait(`!document.querySelector('.fields')`)
}

// A rename is one edit, and the record takes along what it has.
func TestLongRenames(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	p, c := startAsUser(t)
	run := func(line string) string { return runEider(p.T, c, strings.Fields(line)...) }
	const home = "#/zones/zone.test."

	run("record add old.zone.test 1h A 192.0.2.10")
	run("record comment old.zone.test A first")
	p.step("a conflict at the new name drops the whole rename", home, func() {
		p.stageRename("old", "taken")
		closesSilently := eval[bool](p, `dispatchEvent(new Event('beforeunload', { cancelable: true }))`)
		assert.False(p, closesSilently, "the tab closes without a question")

		run("record add taken.zone.test 5m A 192.0.2.11")
		run("record comment taken.zone.test A second")

		p.click("Review")
		p.waitForText("your changes to old.zone.test A are discarded, too")
		p.inspect("rename-conflict")
		p.click("Keep theirs")
		p.wait(`!document.querySelector('.tray, dialog')`)
		p.waitServed(c.Nodes, "old.zone.test.", "192.0.2.10")
	})

	p.step("either row undoes the whole rename", home, func() {
		for _, name := range []string{"old", "new"} {
			p.stageRename("old", "new")
			p.click("Undo the change to " + name)
			p.wait(`!document.querySelector('.tray')`)
		}
	})

	p.step("the TTL of an existing name is shown and reviewed", home, func() {
		p.click("Edit old A")
		p.typeInto("[name=name]", "taken")
		p.waitForValue("[name=ttl]", "5m")
		p.waitForHint("warning", "The TTL changes from 1h to 5m")
		p.inspect("rename-ttl")

		p.click("Save")
		p.waitForText("ready to commit")
		p.inspect("rename-review")
	})

	swapped := func(first, second string) shownZone {
		return shownZone{
			first:  {Records: []shownRecord{{Address: "192.0.2.10", TTL: 3600}}, Comments: []string{"first"}},
			second: {Records: []shownRecord{{Address: "192.0.2.11", TTL: 300}}, Comments: []string{"second"}},
		}
	}
	wantReviewed := func(want shownZone) {
		p.click("Review")
		p.waitForText("ready to commit")
		assert.Equal(p, want, eval[shownZone](p, readReview))
	}

	p.step("a swap in the form mixes no comments", home, func() {
		p.stageRename("old", "spare")
		p.stageRename("taken", "old")
		p.stageRename("spare", "taken")
		wantReviewed(swapped("taken", "old"))
	})

	p.step("nor does a swap as text", home, func() {
		p.waitForText("192.0.2.11")
		p.click("Edit as text")
		p.waitForText("One record per line")
		text := eval[string](p, `document.querySelector('dialog textarea').value`)
		p.replaceText(strings.NewReplacer("old ", "taken ", "taken ", "old ").Replace(text))
		wantReviewed(swapped("taken", "old"))
	})

	run("record add --expires 3h lab.zone.test 5m A 192.0.2.20")
	p.step("a lease that was ended is not shown", home, func() {
		p.click("Edit lab A")
		p.typeInto("[name=name]", "desk")
		p.typeInto("[name=expires]", "never\n")
		p.click("Review")
		p.waitForText("ready to commit")
		assert.Equal(p, []shownRecord{{Address: "192.0.2.20", TTL: 300}}, eval[shownZone](p, readReview)["desk"].Records)
	})

	p.step("a lease that a conflict has taken is not shown, but named", home, func() {
		p.click("Edit lab A")
		p.typeInto("[name=data]", "192.0.2.21\n")
		p.waitForText("1 change staged")
		run("record set lab.zone.test 5m A 192.0.2.22")

		p.click("Review")
		p.click("Use yours")
		p.waitForText("gets neither its owner nor its lease")
		assert.Equal(p, []shownRecord{{Address: "192.0.2.21", TTL: 300}}, eval[shownZone](p, readReview)["lab"].Records)
		p.screenshot("lost-predecessor")
	})

	run("record add --expires 3h one.zone.test 5m A 192.0.2.30")
	run("record add two.zone.test 5m A 192.0.2.30")
	p.step("a chain with equal data passes the lease on", home, func() {
		p.stageRename("two", "three")
		p.stageRename("one", "two")
		wantReviewed(shownZone{
			"one":   {Records: []shownRecord{}, Comments: []string{}},
			"two":   {Records: []shownRecord{{Address: "192.0.2.30", TTL: 300, Hours: 3}}, Comments: []string{}},
			"three": {Records: []shownRecord{{Address: "192.0.2.30", TTL: 300}}, Comments: []string{}},
		})
	})

	p.step("a second file has its own zone", "#/zones", func() {
		p.importFromZones()
		for _, zone := range []string{"zone.test", "second.test"} {
			p.selectFile(writeFile(p.T, c, zone+".zone", "$ORIGIN "+zone+".\n"+smallZone))
			p.waitForValue("dialog [name=name]", zone)
		}
		p.wantNoText("Replace all records")
	})

	p.step("a second file for a new zone is not added to a zone", "#/zones", func() {
		p.importFromZones()
		p.selectFile(writeFile(p.T, c, "merged.zone", "$ORIGIN zone.test.\n"+smallZone))
		p.waitForText("Add the records to the zone")
		eval[any](p, `void [...document.querySelectorAll('dialog [type=radio]')].at(-1).click()`)

		p.selectFile(writeFile(p.T, c, "third.zone", "$ORIGIN third.test.\n"+smallZone))
		p.waitForValue("dialog [name=name]", "third.test")
		p.click("Preview")
		p.click("Commit")
		p.wait(noDialog)
		assert.Contains(p, run("zone list"), "third.test")
	})

	p.wantNoErrors("404", "412")
}
