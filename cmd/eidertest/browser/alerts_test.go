package browser_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

func TestLongAdministratorManagesAlerts(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	var status atomic.Int32
	status.Store(http.StatusForbidden)
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
	defer target.Close()

	c, token := startClusterWith(t, map[string]any{"secret_file": "secret.key"})
	p := openSignedIn(t, startBrowser(t), c.Nodes[0], token)
	p.navigate("#/overview")
	p.clickSelector(`.figures a[href="#/alerts"]`)
	p.waitForText("No alerts yet")

	p.click("Add alert")
	p.typeInto("[name=url]", target.URL+"/SECRET")
	p.inspect("alerts-add")
	p.click("Add alert")

	p.click("Test")
	p.waitForText("status 403")
	p.navigate("#/overview")
	p.navigate("#/alerts")
	p.waitForText("Does not receive alerts from node 0")
	id := eval[string](p, `document.querySelector('.alerts th small').textContent`)
	p.inspect("alerts-failed")
	status.Store(http.StatusOK)
	p.click("Test")
	p.waitForText("Message sent")
	p.wait(`!document.body.innerHTML.includes('SECRET')`)

	p.click("Add alert")
	p.selectOption("[name=format]", "text")
	p.typeInto("[name=url]", target.URL+"/SECRET\n")
	p.waitForText("The alert target " + id + " already has this URL")
	p.inspect("alerts-replaced")

	p.click("Remove")
	p.clickSelector("dialog button.danger")
	p.waitForText("No alerts yet")

	runEider(t, c, "alert", "add", target.URL+"/elsewhere")
	p.waitForText("Webhook with JSON")
	p.wantNoErrors()
}

func TestLongPageShowsCommandsThatWork(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	c, token := startCluster(t)
	runEider(t, c, "config", "set", "limits.rrl=500")
	p := openSignedIn(t, startBrowser(t), c.Nodes[0], token)
	runShown := func() {
		p.wait(`document.querySelector('.copy .mono')`)
		for _, line := range eval[[]string](p, `[...document.querySelectorAll('.copy .mono')].map((el) => el.textContent)`) {
			runEider(t, c, strings.Fields(strings.TrimPrefix(line, "sudo eider"))...)
		}
	}

	p.navigate("#/overview")
	p.clickSelector(`.figures a[href="#/backups"]`)
	runShown()
	eval[any](p, `navigator.clipboard.writeText = () => Promise.reject(new DOMException('denied', 'NotAllowedError')); null`)
	p.click("Copy")
	p.waitForText("Blocked: copy by hand")
	p.inspect("backups")
	p.emulate("light", 375, 700)
	p.wait(`document.querySelector('.backups').innerText.includes('Last backup')`)

	p.navigate("#/nodes")
	p.click("Change limits.rrl")
	runShown()
	p.inspect("cluster-setting-command")
	p.wantNoErrors()
}

func TestLongRestrictedUserIsRefusedBackups(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	c, _ := startCluster(t)
	out := runEider(t, c, "token", "add", "bob", "--role", "rules", "-n", "0")
	token, _, _ := strings.Cut(out[strings.Index(out, "eider_"):], "\n")

	p := openSignedIn(t, startBrowser(t), c.Nodes[0], token)
	p.navigate("#/backups")
	p.waitForText("Your role does not let you see backups")
}

func TestLongHistoryNamesChangesOfTTLs(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	c, token := startCluster(t)
	for _, ttl := range []int{3600, 60} {
		loadZone(t, c, "ttl.test", fmt.Sprintf("@ 60 SOA ns h 1 2 3 4 5\n@ 60 NS ns.example.\n$GENERATE 1-58 h$ %d A 192.0.2.$\n", ttl))
	}

	p := openSignedIn(t, startBrowser(t), c.Nodes[0], token)
	p.navigate("#/history")
	p.waitForText("changed the TTL of 58 records")
}
