package browser_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Users can end their other sessions on the Account page. Administrators can end all sessions on
// the Access page.
func TestLongSessions(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c := startEmptyCluster(t, map[string]any{"secret_file": "secret.key"})
	alice := openTab(t, b, c.Nodes[0], invite(t, c, "alice", "admin"))
	alice.acceptInvite()
	bob := openTab(t, b, c.Nodes[0], invite(t, c, "bob", "read"))
	bob.acceptInvite()
	r, err := http.Post("http://"+c.Nodes[2].HTTP+"/eider/v1/session", "application/json",
		strings.NewReader(`{"name":"alice","password":"`+password+`"}`))
	require.NoError(t, err)
	r.Body.Close()
	testenv.Until(t, "the sessions to be listed", func() bool {
		var all []struct{ ID string }
		return json.Unmarshal([]byte(runEider(t, c, "session", "list", "-n", "0", "--json")), &all) == nil && len(all) == 3
	})

	alice.navigate("#/account")
	alice.waitForText("this browser")
	alice.waitForText("Go-http-client")
	alice.inspect("account-sessions")
	alice.click("End the session of Go-http-client")
	alice.waitForText("on all nodes")
	alice.inspect("account-session-end")
	alice.click("Sign out")
	alice.wait(`!document.querySelector('dialog') && !document.body.innerText.includes('Go-http-client')`)

	alice.navigate("#/access")
	const bobsSession = `document.querySelector('[title="End the session of bob"]')`
	alice.wait(bobsSession)
	alice.inspect("access-sessions")
	alice.click("End the session of bob")
	alice.click("Sign out")
	alice.wait(`!document.querySelector('dialog') && !` + bobsSession)
	bob.navigate("#/account")
	bob.waitForText("Or use a token")
	bob.wantNoErrors("401")

	// The next user of a tab sees nothing of the previous one, whether that one signs out or the session ends.
	const search = `document.querySelector('.search input')`
	runEider(t, c, "zone", "create", "zone.test")
	signIn := func(name string) {
		alice.typeInto("[name=name]", name)
		alice.typeInto("[name=password]", password)
		alice.click("Sign in")
	}
	endSession := func() {
		eval[int](alice, `fetch('/eider/v1/session', { method: 'DELETE' }).then((r) => r.status)`)
		alice.waitForText("Your session has ended")
	}
	alice.navigate("#/zones")
	alice.typeInto(".search input", "zone.t")
	endSession()
	signIn("alice")
	alice.wait(search + `.value === 'zone.t'`)
	endSession()
	alice.untilReloaded("nav.rail", func() { signIn("bob") })
	alice.wait(search + `.value === ''`)
	alice.typeInto(".search input", "zone.t")
	alice.signOut()
	signIn("bob")
	alice.wait(search + `.value === ''`)
	alice.wantNoErrors("401")
}

// The invitation link uses the address in the administrator's browser, which may be that of a
// reverse proxy.
func TestLongInviteLink(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c := startEmptyCluster(t, map[string]any{"secret_file": "secret.key"})
	p := openTab(t, b, c.Nodes[0], strings.Replace(invite(t, c, "alice", "admin"), "127.0.0.1", "localhost", 1))
	p.acceptInvite()
	p.navigate("#/access")
	p.click("Add user")
	p.typeInto("dialog input", "bob\n")
	p.waitForText("Link for bob")
	text := eval[string](p, `document.querySelector('dialog').innerText`)
	assert.Contains(t, text, "http://localhost:", "the link does not use the address of this page")
}
