package browser_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/pquerna/otp/totp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

const password = "correct horse battery"

// displayModes lists the color schemes and viewport sizes in which pages are inspected. The first
// checkedModes cover both schemes and both layouts; the others are only for screenshots.
var displayModes = []struct {
	scheme        string
	width, height int64
}{
	{scheme: "light", width: 1280, height: 860},
	{scheme: "dark", width: 390, height: 844},
	{scheme: "dark", width: 1280, height: 860},
	{scheme: "light", width: 390, height: 844},
}

const checkedModes = 2

// inspect checks in each display mode that the page is no wider than the window and, if axe is
// installed, that it has no violations. The name is used for screenshots.
func (p *browserPage) inspect(name string) {
	p.Helper()
	axe, err := os.ReadFile("../../../bin/node_modules/axe-core/axe.min.js")
	hasAxe := err == nil
	if hasAxe && !eval[bool](p, `'axe' in window`) {
		eval[any](p, string(axe)+"; null")
	}

	for i, mode := range displayModes {
		if i >= checkedModes && os.Getenv("PICTURES") == "" {
			break
		}
		p.emulate(mode.scheme, mode.width, mode.height)
		fullHeight := eval[int64](p, `document.querySelector('dialog') ? 0 : Math.min(document.documentElement.scrollHeight, 3000)`)
		if fullHeight > mode.height {
			p.emulate(mode.scheme, mode.width, fullHeight) // capture the full page
		}

		p.screenshot(fmt.Sprintf("%s-%s-%d", name, mode.scheme, mode.width))
		isTooWide := eval[bool](p, `document.documentElement.scrollWidth > innerWidth`)
		assert.False(p, isTooWide, "%s is wider than %d px", name, mode.width)
		if hasAxe && i < checkedModes {
			assert.Empty(p, p.violations(), "%s, %s, %d px", name, mode.scheme, mode.width)
		}
	}

	p.emulate("light", 1280, 860)
}

// violations returns the findings of axe. Its run takes several frames, so findings only count if the
// page has not changed during it, or keeps changing.
func (p *browserPage) violations() []string {
	p.Helper()
	return eval[[]string](p, `(async () => {
		for (let run = 1; ; run++) {
			// A message that is fading in has too little contrast.
			for (const animation of document.getAnimations()) animation.finish();
			const before = document.body.innerHTML;
			const { violations } = await axe.run(document, { resultTypes: ['violations'] });
			if (violations.length && document.body.innerHTML !== before && run < 5) continue;
			return violations.map((v) => v.id + ': ' + v.help + ': ' + v.nodes.map((n) => n.html).slice(0, 3).join(' '));
		}
	})()`)
}

// runEider runs a command against the cluster. It waits for a leader if there is none.
func runEider(t *testing.T, c *eidertest.Cluster, args ...string) string {
	t.Helper()
	var out string
	var err error

	_ = eidertest.Until("a leader", func() bool { // err has the reason
		out, err = c.Run(append(args, "-c", c.Config)...)
		return err == nil || !strings.Contains(out, "not done")
	})
	require.NoError(t, err, "eider %s: %s", strings.Join(args, " "), out)
	return out
}

// invite adds a user and returns the invitation link.
func invite(t *testing.T, c *eidertest.Cluster, name, role string) string {
	t.Helper()
	var user struct{ Link string }
	require.NoError(t, json.Unmarshal([]byte(runEider(t, c, "user", "add", name, "--role", role, "-n", "0", "--json")), &user))
	return user.Link
}

// acceptInvite sets the password on an open invitation page.
func (p *browserPage) acceptInvite() {
	p.Helper()
	p.typeInto("input[name=password]", password)
	p.typeInto("input[name=again]", password+"\n")
	p.wait(`document.querySelector('nav.rail')`)
}

// A user who may change one name sees only its zone, and an edit button only at that name.
func TestLongRestrictedUser(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	runEider(t, c, "zone", "create", "secret.test")
	link := invite(t, c, "carol", "rules")
	p := openTab(t, b, c.Nodes[0], link)

	p.then("a new user has no access", func() {
		p.waitForText("Set password")
		p.inspect("invited")
		p.acceptInvite()
		p.waitForText("You have no access to any zone yet")
		p.inspect("restricted-nothing")
	})

	p.then("an administrator grants access from the record editor", func() {
		admin := openSignedIn(p.T, b, c.Nodes[0], token)
		admin.navigate("#/zones/zone.test.")
		admin.click("Edit www A")
		admin.click("Grant access")
		admin.wait(`[...document.querySelectorAll('dialog option')].some((o) => o.value === 'person carol')`)
		admin.selectOption("dialog [name=who]", "person carol")
		admin.click("Grant access")
		admin.wait(`!document.querySelector('dialog')`)
		admin.wantNoErrors()
	})

	p.then("the list, the search and the overview show that zone", func() {
		p.navigate("#/zones")
		p.waitForText("1 zone")
		p.inspect("restricted-zones")
		p.typeInto(".search input", "192.0.2")

		// The search starts while typing.
		p.wait(`document.querySelectorAll('.found tbody[role=rowgroup] tr').length === 2 && ` +
			`document.querySelectorAll('tbody input[type=checkbox]').length === 1`)
		p.inspect("restricted-search")

		p.navigate("#/")
		p.waitForText("www.zone.test")
		p.inspect("restricted-overview")
	})

	p.then("only the granted record has an edit button", func() {
		p.navigate("#/zones/zone.test.")
		p.waitForText("192.0.2.80")
		p.inspect("restricted-zone")
		buttons := eval[[]string](p, `[...document.querySelectorAll('[data-edit]')].map((e) => e.title)`)
		assert.Equal(p, []string{"Edit www A 192.0.2.80"}, buttons)
	})

	p.then("another name is refused", func() {
		p.click("Add record")
		p.typeInto("[name=name]", "other")
		p.typeInto("[name=data]", "192.0.2.7\n")
		p.waitForText("You are not allowed to change other A")
		p.screenshot("restricted-refused")
		p.click("Cancel")
	})

	p.then("the record is changed in the name of the user", func() {
		p.click("Edit www A")
		p.typeInto("[name=data]", "192.0.2.81\n")
		p.click("Review")
		p.waitForText("ready to commit")
		p.commit()
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.81")

		p.navigate("#/history")
		p.wait(`document.querySelector('.entry .did b')?.textContent === 'carol'`)
		p.inspect("restricted-history")
	})

	p.then("the account names no other zone", func() {
		p.navigate("#/account")
		p.waitForText("Change password")
		p.inspect("restricted-account")
		p.wantNoText("secret.test")
	})

	p.wantNoErrors()
}

// nextCode waits for a TOTP code that differs from last, and returns it.
func nextCode(t *testing.T, secret, last string) string {
	t.Helper()
	shown := ""
	testenv.Until(t, "the next code", func() bool {
		var err error
		shown, err = totp.GenerateCode(strings.ReplaceAll(secret, " ", ""), time.Now())
		require.NoError(t, err)
		return shown != last
	})

	return shown
}

// A user sets up a second factor and signs in with it, then with a recovery code. If a second
// factor is required, no other page is available until it is set up.
func TestLongSecondFactor(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, _ := startClusterWith(t, map[string]any{"secret_file": "secret.key", "second_factor": "admins"})
	p := openTab(t, b, c.Nodes[0], invite(t, c, "alice", "admin"))
	p.acceptInvite()
	var secret, usedCode string
	var recoveryCodes []string

	p.then("no page is available without the factor", func() {
		p.waitForText("Set up a second factor first.")
		p.inspect("factor-required")
		p.navigate("#/zones")
		p.waitForText("Set up a second factor first.")
	})

	p.then("the set-up needs a valid code", func() {
		p.click("Set up a second factor")
		p.waitForText("Scan this")
		p.inspect("factor-setup")

		secret = eval[string](p, `document.querySelector('dialog code').textContent`)
		p.typeInto("dialog [name=code]", "12345x")
		p.typeInto("dialog [name=password]", password+"\n")
		p.waitForText("Invalid or already used code")
		p.screenshot("factor-wrong")
	})

	p.then("the set-up ends with recovery codes, and opens the requested page", func() {
		usedCode = nextCode(p.T, secret, "")
		p.typeInto("dialog [name=code]", usedCode+"\n")
		p.waitForText("Save your recovery codes")
		p.inspect("factor-recovery-codes")
		recoveryCodes = strings.Fields(eval[string](p, `document.querySelector('dialog pre').textContent`))
		require.Len(p, recoveryCodes, 10)

		p.click("I have saved my codes")
		p.waitForText("zone.test")
		p.navigate("#/account")
		p.waitForText("10 recovery codes left")
		p.inspect("factor-on")
	})

	enterPasswordAgain := func() {
		p.Helper()
		p.signOut()
		p.typeInto("input[name=name]", "alice")
		p.typeInto("input[name=password]", password+"\n")
		p.wait(`document.querySelector('input[name=code]')`)
	}

	p.then("each code signs in only once", func() {
		enterPasswordAgain()
		p.inspect("factor-prompt")
		p.typeInto("input[name=code]", usedCode+"\n")
		p.waitForText("Invalid or already used code")

		p.typeInto("input[name=code]", nextCode(p.T, secret, usedCode)+"\n")
		p.wait(`document.querySelector('nav.rail')`)
	})

	p.then("a recovery code is used up", func() {
		enterPasswordAgain()
		p.typeInto("input[name=code]", recoveryCodes[0]+"\n")
		p.waitForText("9 recovery codes left")
		p.wantOutput(c, "user list", "yes, 9 recovery codes", true)
	})

	p.then("the removal of the factor ends the session", func() {
		runEider(p.T, c, "user", "remove-2fa", "alice")
		p.run(chromedp.Reload())
		p.wait(`document.querySelector('input[name=token]')`)
	})

	p.wantNoErrors("401", "403")
}

// waitAfterRedirects waits until an expression is true, tolerating redirects in the meantime.
func (p *browserPage) waitAfterRedirects(js string) {
	p.Helper()
	p.check(eidertest.Until(js, func() bool {
		ok, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool]("Boolean("+js+")"))
		return err == nil && ok // evaluation fails during navigation
	}))
}

// untilReloaded runs an action that makes the page reload itself, and waits for an element of the new page.
func (p *browserPage) untilReloaded(selector string, action func()) {
	p.Helper()
	eval[bool](p, `window.isOld = true`)
	action()
	p.waitAfterRedirects("!window.isOld && document.querySelector('" + selector + "')")
}

// signOut signs out a user without staged changes.
func (p *browserPage) signOut() {
	p.Helper()
	p.untilReloaded("[name=token]", func() { p.click("Sign out") })
}

// Users sign in with an identity provider. The page explains a rejected sign-in.
func TestLongOpenID(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	provider, err := eidertest.StartProvider()
	require.NoError(t, err)
	t.Cleanup(provider.Close)
	file := filepath.Join(t.TempDir(), "openid.secret")
	require.NoError(t, os.WriteFile(file, []byte(provider.Secret), 0o600))
	c, _ := startClusterWith(t, map[string]any{"secret_file": "secret.key", "openid": map[string]any{
		"issuer": provider.URL, "client_id": provider.ClientID, "secret_file": file, "roles": map[string]string{"dns-admins": "admin"},
	}})

	p := openTab(t, b, c.Nodes[0], "http://"+c.Nodes[0].HTTP+"/")
	p.waitForText("Sign in with localhost")
	p.inspect("openid")

	provider.Is(map[string]any{"preferred_username": "alice", "groups": []string{"staff"}})
	p.click("Sign in with")
	p.waitAfterRedirects(`document.body.innerText.includes('none of your groups has access here')`)
	p.inspect("openid-refused")

	provider.Is(map[string]any{"preferred_username": "alice", "groups": []string{"dns-admins"}})
	p.click("Sign in with")
	p.waitAfterRedirects(`document.querySelector('nav.rail')`)
	p.waitForText("sso/alice")
	p.navigate("#/account")
	p.waitForText("You are an administrator.")
	p.inspect("openid-account")
	p.signOut()
	p.wantNoErrors("401", "request to another host: "+provider.URL)
}
