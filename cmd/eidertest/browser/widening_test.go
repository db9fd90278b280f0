package browser_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The page widens access only after a separate decision, and shows which rules grant nothing.
func TestLongWideningNeedsADecision(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, _ := startCluster(t)
	p := openTab(t, b, c.Nodes[0], invite(t, c, "bob", "admin"))
	p.acceptInvite()
	run := func(args ...string) string { return runEider(p.T, c, args...) }

	run("zone", "create", "other.test")
	run("acl", "add", "--zone", "other.test", "--prefix", "10.1.0.0/16", "--allow", "query")
	p.step("the last rule for queries", "#/access", func() {
		p.click("Remove rule 1 of 10.1.0.0/16")
		p.waitForText("all clients can query other.test")
		p.screenshot("widening")
		assert.Contains(p.T, run("acl", "list"), "10.1.0.0/16")

		p.click("Widen access anyway")
		p.waitForText("This widens access")
		p.submitDialog()
		p.wait(noDialog)
		assert.NotContains(p.T, run("acl", "list"), "10.1.0.0/16")
	})

	run("view", "set", "office", "10.0.0.0/8")
	run("view", "set", "guests", "10.9.0.0/16")
	run("record", "add", "nas.other.test@office", "A", "10.0.0.5")
	run("record", "add", "nas.zone.test@office", "A", "10.0.0.5")
	p.step("a view that keeps its clients out of another one", "#/views", func() {
		p.click("Remove view guests")
		p.waitForText("the view office has in zone.test., other.test.")
		p.screenshot("widening-view")
		assert.Contains(p.T, run("view", "list"), "guests")

		p.click("Widen access anyway")
		p.waitForText("This widens access")
		p.submitDialog()
		p.wait(noDialog)
		assert.NotContains(p.T, run("view", "list"), "guests")
	})

	run("acl", "add", "--zone", "other.test", "--prefix", "10.2.0.0/16", "--allow", "transfer")
	run("zone", "delete", "other.test")
	p.step("the rule of a deleted zone", "#/access", func() {
		p.waitForText("dormant since the deletion of other.test")
		p.screenshot("dormant")
	})
}
