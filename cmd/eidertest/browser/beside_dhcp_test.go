package browser_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/office"
)

// startClusterWithDHCP is like startCluster, with three clients of a DHCP server in zone.test.
func startClusterWithDHCP(t *testing.T) (*eidertest.Cluster, string, *office.DHCP) {
	t.Helper()
	c, token := startCluster(t)

	dhcp, err := office.StartDHCP(c, "zone.test.", 3)
	require.NoError(t, err)
	return c, token, dhcp
}

// submitAfterRenewal waits for the preview of a dialog, renews a lease, and submits the dialog once.
func (p *browserPage) submitAfterRenewal(dhcp *office.DHCP) {
	p.Helper()
	p.wait(`document.querySelector('dialog #commit button:last-child:enabled')`)
	p.check(dhcp.Renew(0))
	p.check(dhcp.Verify())
	p.submitDialog()
}

// commitAfterRenewal is submitAfterRenewal for the review of staged changes.
func (p *browserPage) commitAfterRenewal(dhcp *office.DHCP) {
	p.Helper()
	p.waitForText("ready to commit")
	p.check(dhcp.Renew(0))
	p.commit()
}

// appendToTextarea pastes a text, whose tabs would move the focus if it were typed.
func (p *browserPage) appendToTextarea(text string) {
	p.Helper()
	p.wait(fmt.Sprintf(`((e) => ((e.value += %q), e.dispatchEvent(new Event('input'))))(document.querySelector('dialog textarea'))`, text))
}

// previewImport opens the import of the current zone, and requests the preview of a text.
func (p *browserPage) previewImport(mode, text string) {
	p.Helper()
	p.click("Import")
	p.appendToTextarea(text)
	p.clickSelector("dialog [value=" + mode + "]")
	p.click("Preview")
}

// Each dialog that changes a zone needs one click, although a client renews its lease after the preview.
func TestLongDialogsBesideDHCP(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token, dhcp := startClusterWithDHCP(t)
	p := openSignedIn(t, b, c.Nodes[0], token)
	const home, history = "#/zones/zone.test.", "#/zones/zone.test./history"
	run := func(line string) string { return runEider(p.T, c, strings.Fields(line+" -n 0")...) } // the node of the page
	step := func(name, hash string, f func()) {
		p.step(name, hash, func() {
			f()
			assert.NoError(p, dhcp.Verify())
		})
	}

	step("edit and undo", home, func() {
		p.click("Edit www A")
		p.typeInto("[name=data]", "192.0.2.81\n")
		p.click("Review")
		p.commitAfterRenewal(dhcp)
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.81")

		p.click("Undo")
		p.submitAfterRenewal(dhcp)
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.80")
	})

	step("edit as text, with confirmation", home, func() {
		p.click("Edit as text")
		p.appendToTextarea("\ntext 60 A 192.0.2.11")
		p.check(dhcp.Renew(1))
		p.click("Stage changes")
		p.click("Review")
		p.waitForText("ready to commit")
		p.clickSelector("dialog input[type=checkbox]")
		p.commitAfterRenewal(dhcp)
		p.waitServed(c.Nodes, "text.zone.test.", "192.0.2.11")

		p.click("Undo now")
		p.submitAfterRenewal(dhcp)
		p.waitServed(c.Nodes, "text.zone.test.")
	})

	step("pool", home+"/pools", func() {
		p.click("Add pool")
		p.typeInto("dialog [name=name]", "ps")
		p.selectOption("[name=kind]", "")
		p.check(dhcp.Renew(0))
		p.typeInto("dialog [name=address]", "192.0.2.7\n")
		p.waitServed(c.Nodes, "ps.zone.test.", "192.0.2.7")
	})

	step("import that merges", home, func() {
		p.previewImport("merge", "merged 60 A 192.0.2.12\n")
		p.submitAfterRenewal(dhcp)
		p.waitServed(c.Nodes, "merged.zone.test.", "192.0.2.12")
	})

	step("import that replaces", home, func() {
		p.previewImport("replace", run("zone dump zone.test")+"replaced.zone.test. 60 A 192.0.2.13\n")
		p.submitAfterRenewal(dhcp)
		p.waitServed(c.Nodes, "replaced.zone.test.", "192.0.2.13")
	})

	step("import with a new SOA record", home, func() {
		p.previewImport("replace", strings.Replace(run("zone dump zone.test"), " host.", " admin.", 1))
		p.submitAfterRenewal(dhcp)
		p.wait(noDialog)
		assert.Contains(p, run("zone dump zone.test"), " admin.")
	})

	step("an import that would remove a new client is not repeated", home, func() {
		p.previewImport("replace", run("zone dump zone.test")+"late.zone.test. 60 A 192.0.2.14\n")
		p.wait(`document.querySelector('dialog #commit button:last-child:enabled')`)
		p.check(dhcp.Renew(3))
		p.submitDialog()
		p.waitForText("pc3")
		p.waitServed(c.Nodes, "late.zone.test.")
		p.click("Back")
	})

	step("a partial preview may hide a difference", home, func() {
		eval[any](p, `{
			const realFetch = window.fetch;
			window.fetch = async (path, init) => {
				const response = await realFetch(path, init);
				if (!String(path).includes('dry_run')) return response;
				return new Response((await response.text()).replace('"diff":[{', '"diff":[{"partial":true,'), response);
			};
		} null`)
		p.previewImport("merge", "hidden 60 A 192.0.2.15\n")
		p.waitForText("too large to preview")
		p.submitAfterRenewal(dhcp)
		p.waitForText("Check the new preview")
		p.waitServed(c.Nodes, "hidden.zone.test.")
	})

	step("rollback", history, func() {
		run("record add oops.zone.test A 192.0.2.66")
		p.openEntry(1, "added oops")
		p.clickInEntry("Restore serial")
		p.submitAfterRenewal(dhcp)
		p.waitServed(c.Nodes, "oops.zone.test.")
	})

	step("disable", home, func() {
		p.click("Edit merged A")
		p.click("Disable")
		p.submitAfterRenewal(dhcp)
		p.waitServed(c.Nodes, "merged.zone.test.")
	})

	step("settings", home+"/settings", func() {
		p.typeInto("[name=count]", "2000")
		p.check(dhcp.Renew(0))
		p.click("Save settings")
		p.waitForText("Saved.")
	})

	step("clone", home, func() {
		p.click("Clone zone")
		p.typeInto("dialog [name=name]", "copy.test\n")
		p.submitAfterRenewal(dhcp)
		p.wait(`document.querySelector('h1').innerText.includes('copy.test')`)
		p.waitServed(c.Nodes, "www.copy.test.", "192.0.2.80")
	})

	p.wantNoErrors("409", "412")

	p.step("delete", home, func() {
		p.click("Delete zone")
		p.submitAfterRenewal(dhcp)
		p.wait(noDialog)
		assert.NotContains(p, run("zone list"), "zone.test")
	})

	p.wantNoErrors("409", "412", "404") // the page may refresh the zone just after its deletion
}

func TestLongRoutineChangesAreHidden(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token, dhcp := startClusterWithDHCP(t)
	runEider(t, c, "record", "add", "nas.zone.test", "A", "192.0.2.5")
	for range 20 { // more than a page
		require.NoError(t, dhcp.Renew(0))
	}
	p := openSignedIn(t, b, c.Nodes[0], token)

	for name, hash := range map[string]string{"overview": "#/overview", "history": "#/history", "zone": "#/zones/zone.test./history"} {
		p.step(name, hash, func() {
			p.waitForText("added nas A 192.0.2.5")
			p.wantNoText("pc0")
			p.inspect("routine-hidden-" + name)

			p.clickSelector("[name=routine]:not(:checked)")
			p.waitForText("pc0")
			p.inspect("routine-shown-" + name)

			p.clickSelector("[name=routine]:checked")
			p.wait(`!document.body.innerText.includes('pc0')`)
		})
	}

	p.step("the history of a record has them", "#/zones/zone.test.", func() {
		p.click("Who changed pc1 A")
		p.wait(`document.querySelector('[name=routine]:checked') && document.querySelector('.entry').innerText.includes('pc1')`)
	})

	p.wantNoErrors()
}
