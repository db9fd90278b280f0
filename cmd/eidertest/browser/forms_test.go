package browser_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// waitForCommand waits until a form shows an equivalent command.
func (p *browserPage) waitForCommand(want string) {
	p.Helper()
	p.wait(fmt.Sprintf(`document.querySelector('.command pre')?.textContent === %q`, want))
}

// Settings, DNSSEC options and pools are edited in forms, without the syntax of commands.
func TestLongForms(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, _ := startClusterWith(t, map[string]any{"secret_file": "secret.key", "check_allow": []string{"127.0.0.1/32"}})
	p := openTab(t, b, c.Nodes[0], invite(t, c, "bob", "admin")) // tokens cannot set guards
	p.acceptInvite()
	const home = "#/zones/zone.test."

	wantSettings := func(zone string, want ...string) {
		p.Helper()
		shown := strings.Join(strings.Fields(runEider(p.T, c, "zone", "show", zone)), " ")
		for _, setting := range want {
			assert.Contains(p, shown, setting)
		}
	}

	p.step("several settings are saved together", home+"/settings", func() {
		p.click("Add required record")
		p.typeInto("[data-setting=guard] [name=name]", "www")
		p.typeInto("[data-setting=guard] [name=types]", "a, aaaa")
		p.typeInto("[name=removals]", "30")
		p.selectOption("[data-setting=serial] select", "unixtime")
		p.typeInto("[data-name=age] input", "90")
		p.selectOption("[data-name=age] select", "m")
		p.selectOption("[data-setting=notify] select", "only")
		p.clickSelector("[data-setting=notify] .items > button")
		p.typeInto("[data-setting=notify] [name=address]", "127.0.0.1")
		p.typeInto("[data-setting=notify] [name=port]", "1")
		p.waitForCommand(`eider zone set zone.test 'guard=www A|AAAA, ` +
			`removals<30%' serial=unixtime journal=age:90m notify=only:127.0.0.1@1`)
		p.inspect("settings-edited")

		p.click("Save settings")
		p.waitForText("may drop changes earlier") // the default size also applies
		p.click("Save settings")
		p.waitForText("Saved.")
		wantSettings("zone.test", "* guard www A|AAAA, removals<30%", "* serial unixtime", "* journal age:1h30m0s",
			"* notify only:127.0.0.1@1")
	})

	p.step("only an edited setting is sent", home+"/settings", func() {
		p.waitForValue("[data-name=age] input", "90")
		p.waitForValue("[name=types]", "A AAAA")
		p.click("Remove required record 1")
		p.typeInto("[name=removals]", "300\n")
		p.waitForText("Not committed.")

		p.typeInto("[name=removals]", "\b")
		p.waitForCommand(`eider zone set zone.test guard=`)
		p.click("Save settings")
		p.waitForText("Saved.")
		wantSettings("zone.test", "guard none", "* serial unixtime")
	})

	runEider(t, c, "key", "add", "transfer-key")
	runEider(t, c, "zone", "create", "secondary.test", "primaries=tls://127.0.0.1@1%transfer-key#ns.test,::1@2")
	p.step("primaries keep their options", "#/zones/secondary.test./settings", func() {
		p.waitForValue("[name=tlsName]", "ns.test")
		p.typeInto("[data-setting=primaries] [name=port]", "3\n")
		p.waitForText("Saved.")
		wantSettings("secondary.test", "tls://127.0.0.1@3%transfer-key", "#ns.test,::1@2")
	})

	p.step("a secondary zone is validated", "#/zones/secondary.test./settings", func() {
		p.selectOption("[data-setting=dnssec-validation] select", "enforce,on-expiry=accept")
		p.click("Save settings")
		p.waitForText("Saved.")
		wantSettings("secondary.test", "* dnssec-validation enforce,on-expiry=accept")
	})

	p.step("a setting of several zones", "#/zones", func() {
		p.waitForText("2 zones")
		p.clickSelector(".zones thead input")
		p.click("Settings")
		p.selectOption("dialog [name=value]", "unixtime")
		p.selectOption("dialog [name=key]", "journal")
		p.typeInto("dialog [name=count]", "100")
		p.inspect("setting-of-zones")

		p.click("Next")
		p.click("Save settings")
		p.wait(noDialog)
		wantSettings("zone.test", "* journal count:100")
		wantSettings("secondary.test", "* journal count:100", "serial increment")
	})

	// Of the other signer.
	runEider(t, c, "record", "add", "zone.test", "DNSKEY",
		"257 3 13 mdsswUyr3DPW132mOi8V9xESWE8jTo0dxCjjnopKl+GqJxpVXckHAeF+KkxLbxILfDLUT0rAK9iUzy1L53eKGQ==")
	p.step("DNSSEC options", home+"/dnssec", func() {
		p.click("Signing options")
		p.selectOption("dialog label:nth-of-type(2) select", "ksk+zsk")
		p.typeInto("[data-name=zsk] input", "90")
		p.typeInto("[data-name=propagation] input", "2")
		p.click("Add signer")
		p.typeInto("dialog [name=address]", "127.0.0.1")
		p.typeInto("dialog [name=port]", "1")
		p.waitForCommand("eider zone set zone.test dnssec=on,ksk+zsk,zsk=90d,propagation=2h,multi-signer=127.0.0.1@1")
		p.inspect("signing-options")

		p.click("Next")
		p.click("Enable DNSSEC")
		p.waitForText("Key tag")
		wantSettings("zone.test", "zsk=90d", "propagation=2h", "multi-signer=127.0.0.1@1")

		p.click("Signing options")
		p.waitForValue("dialog [name=port]", "1")
		p.waitForValue("[data-name=zsk] input", "90")
	})

	failing := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(failing.Close)
	server, err := url.Parse(failing.URL)
	require.NoError(t, err)

	p.step("a pool is added", home+"/pools", func() {
		p.click("Add pool")
		p.typeInto("dialog [name=name]", "app")
		p.typeInto("dialog [name=address]", "192.0.2.700\n")
		p.waitForText("Not committed.")

		p.typeInto("dialog [name=address]", "192.0.2.10")
		p.typeInto(".items > :nth-child(2) [name=address]", "192.0.2.11")
		p.selectOption(".items > :nth-child(2) select", "1")
		p.waitForCommand("eider record set app.zone.test. 1m POOL 192.0.2.10 else 192.0.2.11 check=https:/")
		p.inspect("pool-form")
		p.click("Save")
		p.waitServed(c.Nodes, "app.zone.test.", "192.0.2.10")
	})

	p.then("an address is drained and undrained", func() {
		p.click("Drain")
		p.waitForCommand("eider check drain 192.0.2.10")
		p.click("Drain")
		p.waitServed(c.Nodes, "app.zone.test.", "192.0.2.11")
		p.waitForText("by bob")

		p.click("Undrain")
		p.waitForCommand("eider check undrain 192.0.2.10")
		p.click("Undrain")
		p.waitServed(c.Nodes, "app.zone.test.", "192.0.2.10")
	})

	p.then("an edited health check finds an unhealthy address", func() {
		p.click("Edit pool")
		p.waitForValue(".items > :nth-child(2) select", "1")
		p.typeInto("dialog [name=address]", server.Hostname())
		p.selectOption("[name=kind]", "http")
		p.typeInto("dialog [name=port]", server.Port())
		p.typeInto("dialog [name=every]", "2\n")

		p.waitForText("Unhealthy")
		p.wait(`/HTTP status.*node \d: failed/s.test(document.querySelector('tr.down').innerText)`)
		p.waitServed(c.Nodes, "app.zone.test.", "192.0.2.11")
		p.inspect("pools")
	})

	runEider(t, c, "zone", "create", "split.test")
	runEider(t, c, "record", "set", "app.split.test", "POOL", "192.0.2.10 else 192.0.2.11")
	runEider(t, c, "view", "set", "office", "127.0.0.0/8")
	runEider(t, c, "record", "set", "app.split.test@office", "TXT", "kept")

	p.step("the pool of a view", "#/zones/split.test./pools", func() {
		p.click("Add pool")
		p.typeInto("dialog [name=name]", "app")
		p.selectOption("dialog [name=view]", "office")
		p.selectOption("[name=kind]", "")
		p.typeInto("dialog [name=address]", "192.0.2.20")
		p.waitForCommand("eider record set app.split.test.@office 1m POOL 192.0.2.20")
		p.click("Save")
		p.waitServed(c.Nodes, "app.split.test.", "192.0.2.20")

		p.clickSelector(`[aria-label="Edit pool app.split.test, view office"]:enabled`)
		p.typeInto("dialog [name=address]", "192.0.2.21\n")
		p.waitServed(c.Nodes, "app.split.test.", "192.0.2.21")
		p.waitForText("192.0.2.21")
		p.inspect("pool-of-view")

		dump := runEider(p.T, c, "zone", "dump", "split.test")
		assert.Contains(p, dump, "kept")
		assert.Contains(p, dump, "else 192.0.2.11")
	})

	save := func(zone string, want ...string) {
		p.Helper()
		p.click("Save settings")
		p.waitForText("Saved.")
		wantSettings(zone, want...)
	}

	for _, name := range []string{"catalog.test", "member.test"} {
		loadZone(t, c, name, "$TTL 300\n@ SOA ns1.zone.test. host 1 3600 900 1209600 300\n@ NS ns1.zone.test.\n")
	}

	p.step("a catalog producer", "#/zones/catalog.test./settings", func() {
		p.selectOption("[data-setting=catalog] select", "producer")
		save("catalog.test", "* catalog producer")
	})

	p.step("membership, digest and DS check", "#/zones/member.test./settings", func() {
		p.typeInto("[data-setting=member] [name=catalog]", "catalog.test")
		p.typeInto("[data-setting=member] [name=group]", "blue")
		p.selectOption("[data-setting=zonemd] select", "sha384")
		p.selectOption("[data-setting=parent] select", "servers")
		p.typeInto("[data-setting=parent] [name=address]", "127.0.0.1")
		p.typeInto("[data-setting=parent] [name=port]", "1")
		save("member.test", "* member catalog.test.,blue", "* zonemd sha384", "* parent 127.0.0.1@1")

		p.open("#/zones/member.test./settings")
		p.waitForValue("[name=group]", "blue")
		p.waitForValue("[data-setting=parent] [name=port]", "1")
		p.selectOption("[data-setting=parent] select", "off")
		save("member.test", "* parent off")
	})

	primary := startEmptyCluster(t, map[string]any{"secret_file": "secret.key"})
	primaryHost, primaryPort, err := net.SplitHostPort(primary.Nodes[0].Query)
	require.NoError(t, err)
	runEider(t, c, "zone", "create", "consumed.test")
	runEider(t, primary, "acl", "add", "--zone", "consumed.test", "--prefix", "127.0.0.1/32", "--allow", "transfer")
	loadZone(t, primary, "consumed.test",
		"$TTL 0\n@ SOA invalid. invalid. 9 3600 900 1209600 0\n@ NS invalid.\nversion TXT \"2\"\na.zones PTR listed.test.\n")

	p.step("a catalog consumer", "#/zones/consumed.test./settings", func() {
		p.selectOption("[data-setting=catalog] select", "consumer")
		for setting, port := range map[string]string{"primaries": primaryPort, "template": "1"} {
			p.clickSelector("[data-setting=" + setting + "] .items > button")
			p.typeInto("[data-setting="+setting+"] [name=address]", primaryHost)
			p.typeInto("[data-setting="+setting+"] [name=port]", port)
		}

		p.click("Save settings")
		p.waitForWarning("becomes a secondary zone")
		save("consumed.test", "* catalog consumer", "* template 127.0.0.1@1")
		p.check(eidertest.Until("the member zone",
			func() bool { return strings.Contains(runEider(p.T, c, "zone", "list"), "listed.test") }))
	})

	p.step("a member zone is detached", "#/zones/listed.test./settings", func() {
		p.waitForText("Managed by consumed.test")
		p.clickSelector("[name=attached]")
		p.waitForCommand("eider zone set listed.test from=")
		save("listed.test")
		p.wait(`!document.querySelector('[data-setting=from]')`)
	})

	p.wantNoErrors("422")
}
