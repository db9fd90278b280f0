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

	"github.com/eider-dns/eider/cmd/eidertest"
)

const password = "correct horse battery"

// looks is what a page is looked at in, and has to be right in.
var looks = []struct {
	scheme        string
	width, height int64
}{{"light", 1280, 860}, {"dark", 1280, 860}, {"light", 390, 844}, {"dark", 390, 844}}

// inspect looks at a page, light and dark, wide and narrow: it is no wider than the window, and axe,
// if it is here, finds nothing. Pictures are kept by that name.
func (p *tab) inspect(name string) {
	p.Helper()
	axe, err := os.ReadFile("../../../bin/node_modules/axe-core/axe.min.js")
	if err == nil && !value[bool](p, `'axe' in window`) {
		value[any](p, string(axe)+"; null")
	}
	for i, look := range looks {
		p.as(look.scheme, look.width, look.height)
		if whole := value[int64](p, `document.querySelector('dialog') ? 0 : Math.min(document.documentElement.scrollHeight, 3000)`); whole > look.height {
			p.as(look.scheme, look.width, whole) // a picture has all of a page
		}
		p.shot(fmt.Sprintf("%s-%s-%d", name, look.scheme, look.width))
		if value[bool](p, `document.documentElement.scrollWidth > innerWidth`) {
			p.Errorf("%s is wider than %d px", name, look.width)
		}
		if err != nil || i == 1 || i == 2 {
			continue // the first and the last have all colours and both layouts
		}
		if found := value[[]string](p, `axe.run(document, {resultTypes: ['violations']}).then((r) => r.violations.map((v) => v.id + ': ' + v.help + ': ' + v.nodes.map((n) => n.html).slice(0, 3).join(' ')))`); len(found) > 0 {
			p.Errorf("%s, %s, %d px: %s", name, look.scheme, look.width, strings.Join(found, "\n"))
		}
	}
	p.as("light", 1280, 860)
}

// eiderRun runs a command against the cluster.
func eiderRun(t *testing.T, c *eidertest.Cluster, args ...string) string {
	t.Helper()
	out, err := c.Run(append(args, "-c", c.Config)...)
	if err != nil {
		t.Fatalf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// invite adds a person, and gives the link they set a password with.
func invite(t *testing.T, c *eidertest.Cluster, name, role string) string {
	t.Helper()
	var made struct{ Link string }
	must(t, json.Unmarshal([]byte(eiderRun(t, c, "person", "add", name, "--role", role, "-n", "0", "--json")), &made))
	return made.Link
}

// arrive opens the link of an invitation, and sets a password.
func (p *tab) arrive() {
	p.Helper()
	p.write("input[name=password]", password)
	p.write("input[name=again]", password+"\n")
	p.wait(`document.querySelector('nav.rail')`)
}

// Who may change one name sees their zone alone, with a pencil at that name and nowhere else.
func TestLongFewRights(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := browser(t)
	c, token := cluster(t)
	eiderRun(t, c, "zone", "create", "secret.test")
	link := invite(t, c, "carol", "rules")
	p := visit(t, b, c.Nodes[0], link)
	p.shows("Set password")
	p.inspect("invited")
	p.arrive()
	p.shows("You have no access to any zone yet")
	p.inspect("few-nothing")

	// One gives such a right from the record itself.
	admin := open(t, b, c.Nodes[0], token)
	admin.to("#/zones/zone.test.")
	admin.click("Edit www A")
	admin.click("Grant access")
	admin.wait(`[...document.querySelectorAll('dialog option')].some((o) => o.value === 'person carol')`)
	value[any](admin, `(() => { const s = document.querySelector('dialog select'); s.value = 'person carol'; s.dispatchEvent(new Event('change')); })()`)
	admin.wait(`!document.querySelector('dialog [required]')`)
	admin.click("Add rule")
	admin.wait(`!document.querySelector('dialog')`)
	admin.clean()

	p.to("#/zones")
	p.shows("1 zone")
	p.inspect("few-zones")
	p.write(".search input", "192.0.2")
	p.wait(`document.querySelectorAll('.found tbody[role=rowgroup] tr').length === 2 && document.querySelectorAll('tbody input[type=checkbox]').length === 1`) // a search begins while one types
	p.inspect("few-search")
	p.to("#/")
	p.shows("www.zone.test")
	p.inspect("few-overview")
	p.to("#/zones/zone.test.")
	p.shows("192.0.2.80")
	p.inspect("few-zone")
	if got := value[[]string](p, `[...document.querySelectorAll('[data-edit]')].map((e) => e.title)`); len(got) != 1 || !strings.Contains(got[0], "www A") {
		t.Errorf("pencils: %q", got)
	}
	p.click("Add record")
	p.write("[name=name]", "other")
	p.write("[name=data]", "192.0.2.7\n")
	p.shows("You are not allowed to change other A")
	p.shot("few-refused")
	p.click("Cancel")
	p.click("Edit www A")
	p.write("[name=data]", "192.0.2.81\n")
	p.click("Review")
	p.shows("ready to commit")
	p.commit()
	p.served(c.Nodes, "www.zone.test.", "192.0.2.81")
	p.to("#/history")
	p.shows("person carol")
	p.inspect("few-history")
	p.to("#/account")
	p.shows("Change password")
	p.inspect("few-account")
	if text := value[string](p, `document.body.innerText`); strings.Contains(text, "secret.test") {
		t.Errorf("a zone that no rule is for is shown: %s", text)
	}
	p.clean()
}

// code is what an app shows for a secret that the page has, once it is another than the last.
func code(t *testing.T, secret, last string) string {
	t.Helper()
	shown := ""
	must(t, eidertest.Until("the next code", func() bool {
		var err error
		shown, err = totp.GenerateCode(strings.ReplaceAll(secret, " ", ""), time.Now())
		must(t, err)
		return shown != last
	}))
	return shown
}

// A person sets up a second factor, signs in with it, and by a code on paper; where it is required
// nothing else is there before.
func TestLongSecondFactor(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := browser(t)
	c, _ := clusterWith(t, map[string]any{"secret_file": "secret.key", "second_factor": "admins"})
	p := visit(t, b, c.Nodes[0], invite(t, c, "alice", "admin"))
	p.arrive()
	p.shows("Set up a second factor first.")
	p.inspect("factor-required")
	p.to("#/zones")
	p.shows("Set up a second factor first.")
	p.click("Set up a second factor")
	p.shows("Scan this")
	p.inspect("factor-setup")
	secret := value[string](p, `document.querySelector('dialog code').textContent`)
	p.write("dialog [name=code]", "12345x")
	p.write("dialog [name=password]", password+"\n")
	p.shows("Invalid or already used code")
	p.shot("factor-wrong")
	first := code(t, secret, "")
	p.write("dialog [name=code]", first+"\n")
	p.shows("Save your recovery codes")
	p.inspect("factor-paper")
	paper := strings.Fields(value[string](p, `document.querySelector('dialog pre').textContent`))
	if len(paper) != 10 {
		t.Fatalf("there are %d codes on paper", len(paper))
	}
	p.click("I have saved my codes")
	p.shows("zone.test")
	p.to("#/account")
	p.shows("10 recovery codes left")
	p.inspect("factor-on")
	signOut := func() {
		t.Helper()
		p.click("Sign out")
		p.wait(`document.querySelector('input[name=token]')`)
		p.write("input[name=name]", "alice")
		p.write("input[name=password]", password+"\n")
		p.wait(`document.querySelector('input[name=code]')`)
	}
	signOut()
	p.inspect("factor-asked")
	p.write("input[name=code]", first+"\n")
	p.shows("Invalid or already used code")
	p.write("input[name=code]", code(t, secret, first)+"\n")
	p.wait(`document.querySelector('nav.rail')`)
	signOut()
	p.write("input[name=code]", paper[0]+"\n")
	p.shows("9 recovery codes left")
	if out := eiderRun(t, c, "person", "list"); !strings.Contains(out, "yes, 9 recovery codes") {
		t.Errorf("the list does not say who has one:\n%s", out)
	}
	eiderRun(t, c, "person", "forget-factor", "alice")
	p.run(chromedp.Reload())
	p.wait(`document.querySelector('input[name=token]')`)
	p.clean("401", "403")
}

// returns waits until an expression holds in a page that the browser comes to by way of others.
func (p *tab) returns(js string) {
	p.Helper()
	p.check(eidertest.Until(js, func() bool {
		there, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool]("Boolean("+js+")"))
		return err == nil && there // an error: it is on its way
	}))
}

// People sign in at a provider, and are told in words of the page why that does not work.
func TestLongOpenID(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := browser(t)
	provider, err := eidertest.StartProvider()
	must(t, err)
	t.Cleanup(provider.Close)
	file := filepath.Join(t.TempDir(), "openid.secret")
	must(t, os.WriteFile(file, []byte(provider.Secret), 0o600))
	c, _ := clusterWith(t, map[string]any{"secret_file": "secret.key", "openid": map[string]any{
		"issuer": provider.URL, "client_id": provider.ClientID, "secret_file": file, "roles": map[string]string{"dns-admins": "admin"},
	}})
	p := visit(t, b, c.Nodes[0], "http://"+c.Nodes[0].HTTP+"/")
	p.shows("Sign in with localhost")
	p.inspect("openid")
	provider.Is(map[string]any{"preferred_username": "alice", "groups": []string{"staff"}})
	p.click("Sign in with")
	p.returns(`document.body.innerText.includes('none of your groups has access here')`)
	p.inspect("openid-refused")
	provider.Is(map[string]any{"preferred_username": "alice", "groups": []string{"dns-admins"}})
	p.click("Sign in with")
	p.returns(`document.querySelector('nav.rail')`)
	p.shows("person sso/alice")
	p.to("#/account")
	p.shows("You are an administrator.")
	p.inspect("openid-account")
	p.click("Sign out")
	p.wait(`document.querySelector('input[name=token]')`)
	p.clean("401", "asked elsewhere: "+provider.URL)
}
