package browser_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// startWebServers starts a healthy web server at 127.0.0.1 and a failing one at 127.0.0.2, and
// returns their common port.
func startWebServers(t *testing.T) (port string) {
	t.Helper()
	healthy := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(healthy.Close)
	_, port, err := net.SplitHostPort(healthy.Listener.Addr().String())
	require.NoError(t, err)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.2:"+port)
	require.NoError(t, err)
	failing := &httptest.Server{
		Listener: listener,
		Config:   &http.Server{Handler: http.NotFoundHandler(), ReadHeaderTimeout: eidertest.Patience},
	}
	failing.Start()
	t.Cleanup(failing.Close)
	return port
}

// Twelve everyday tasks stay within their number of clicks, and also work by keyboard. A task within
// one zone starts on the records page of the zone, the others on Overview.
func TestLongCommonTasks(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	port := startWebServers(t)
	c, token := startClusterWith(t, map[string]any{"secret_file": "secret.key", "check_allow": []string{"127.0.0.1/32", "127.0.0.2/32"}})
	inputs := []string{"mouse", "keys"}
	const head = "$TTL 1\n@ SOA ns1 host 1 3600 900 1209600 1\n@ NS ns1\nns1 A 192.0.2.1\n"
	load := []string{"zone", "load"}
	for i, input := range inputs {
		for _, name := range []string{"main", "one", "two", "three", "sign"} {
			text := head + fmt.Sprintf("www A 192.0.2.%d\n", 10+i)
			if name == "main" {
				text += "$GENERATE 0-9 h$ A 192.0.2.99\n"
			}
			apex := name + "." + input + ".test"
			load = append(load, apex+"="+writeFile(t, c, apex+".zone", text))
		}
	}
	runEider(t, c, load...)
	runEider(t, c, "token", "add", "cert", "--role", "rules")
	for _, input := range inputs {
		runEider(t, c, "record", "set", "www.main."+input+".test", "A", "192.0.2.66")
	}
	p := openSignedIn(t, b, c.Nodes[0], token)

	for i, input := range inputs {
		zone := func(name string) string { return name + "." + input + ".test" }
		records := func(name string) string { return "#/zones/" + zone(name) + "." }
		const overview = "#/overview"
		oldAddress := fmt.Sprintf("192.0.2.%d", 10+i)
		waitForRecord := func(owner string, qtype uint16, want string) {
			p.Helper()
			p.check(eidertest.Until(owner+" "+want, func() bool {
				return strings.Contains(strings.Join(c.Nodes[1].Data(owner+".", qtype), " "), want)
			}))
		}
		for _, task := range []struct {
			name, start string
			maxClicks   int
			do          func(o *operator)
		}{
			{"add an A record", records("main"), 2, func(o *operator) {
				o.press("Add record")
				o.fill("[name=name]", "new")
				o.fill("[name=data]", "192.0.2.5")
				o.press("Save")
				o.waitCommitted()
				waitForRecord("new."+zone("main"), dns.TypeA, "192.0.2.5")
			}},
			{"set the TTL of ten records", records("main"), 5, func(o *operator) {
				o.fill(".search input", "192.0.2.99")
				o.waitForText("10 records")
				o.press("Select all")
				o.fill(".bulk input", "10m")
				o.press("Set TTL")
				o.commit()
				if n := strings.Count(runEider(t, c, "zone", "dump", zone("main")), "\t600\t"); n != 10 {
					o.Errorf("%d records have the new TTL", n)
				}
			}},
			{"add an MX record to three zones", overview, 6, func(o *operator) {
				names := []string{"one", "two", "three"}
				o.press("Zones")
				for _, name := range names {
					o.press("Select " + zone(name))
				}
				o.press("Add record")
				o.fill("[name=record]", "@ MX 10 mail.example.net")
				o.press("Save")
				o.waitCommitted()
				for _, name := range names {
					waitForRecord(zone(name), dns.TypeMX, "10 mail.example.net.")
				}
			}},
			{"paste a DKIM record", records("main"), 4, func(o *operator) {
				const key = "11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo="
				o.press("Add record")
				o.focus("[name=name]")
				o.paste("[name=name]", "x._domainkey\tIN\tTXT\t( \"v=DKIM1; k=ed25519; \"\n\t  \"p="+key+"\" )  ; ----- DKIM key\n")
				o.waitForText("key is complete")
				o.press("Save")
				o.waitCommitted()
				waitForRecord("x._domainkey."+zone("main"), dns.TypeTXT, key)
			}},
			{"import a zone", overview, 7, func(o *operator) {
				o.press("Zones")
				o.press("New zone")
				if o.useKeyboard {
					o.tabTo(`document.querySelector('dialog [name=source]:checked')`)
					o.run(chromedp.KeyEvent(kb.ArrowDown))
				} else {
					o.clickOn(`document.querySelector('dialog [value=import]')`)
				}
				o.press("Next")
				o.chooseFile(writeFile(t, c, zone("new")+".zone", head))
				o.waitForValue("dialog [name=name]", zone("new"))
				o.press("Preview")
				o.press("Commit")
				o.wait(`location.href.includes('` + zone("new") + `')`) // a later navigation would interrupt the next task
				waitForRecord("ns1."+zone("new"), dns.TypeA, "192.0.2.1")
			}},
			{"find and undo a change", records("main"), 4, func(o *operator) {
				o.press("Who changed www A")
				o.press(" → ")
				o.press("Undo this change")
				o.press("Undo")
				o.wait(`!document.querySelector('dialog')`)
				waitForRecord("www."+zone("main"), dns.TypeA, oldAddress)
			}},
			{"replace an address in all zones", overview, 6, func(o *operator) {
				o.press("Zones")
				o.fill(".search input", oldAddress)
				o.waitForText("5 in 5 zones")
				o.press("Select all shown")
				o.fill("[name=to]", "198.51.100.7")
				o.press("Stage 5 records")
				o.commit()
				waitForRecord("www."+zone("one"), dns.TypeA, "198.51.100.7")
			}},
			{"sign a zone and copy its DS", records("sign"), 4, func(o *operator) {
				// Do not touch the clipboard of the host.
				eval[any](o.browserPage, `void (navigator.clipboard.writeText = async (text) => { window.copied = text; })`)
				o.press("DNSSEC")
				o.press("Enable DNSSEC")
				o.waitForText("Eider creates keys")
				o.press("Enable DNSSEC")
				o.press("Copy")
				o.wait(`window.copied?.includes(' IN DS ')`)
			}},
			{"add a pool and find its failing address", records("main"), 6, func(o *operator) {
				o.press("Pools")
				o.press("Add pool")
				o.fill("dialog [name=name]", "app")
				o.fill("dialog [name=address]", "127.0.0.1")
				o.fill(".items > :nth-child(2) [name=address]", "127.0.0.2")
				o.choose("[name=kind]", "HTTP")
				o.fill("dialog [name=port]", port)
				o.fill("dialog [name=every]", "2")
				o.press("Save")
				o.wait(`/^127.0.0.2.*Unhealthy.*HTTP status/s.test(document.querySelector('tr.down')?.innerText)`)
				o.waitServed(c.Nodes[:2], "app."+zone("main")+".", "127.0.0.1")
			}},
			{"grant access to one name", records("main"), 6, func(o *operator) {
				o.press("Edit www A")
				o.press("Grant access")
				o.choose("dialog select", "token cert")
				o.press("Grant access")
				o.wait(`!document.querySelector('dialog')`)
				if out := runEider(t, c, "acl", "list"); !strings.Contains(out, "www."+zone("main")) {
					o.Errorf("no rule for the name: %s", out)
				}
			}},
			{"resolve a conflict", records("two"), 3, func(o *operator) { // one more than Edit and Save
				o.press("Edit www A")
				runEider(t, c, "record", "set", "www."+zone("two"), "A", "192.0.2.44")
				o.fill("[name=data]", "192.0.2.45")
				o.press("Save")
				o.waitForText("Someone else changed the same records")
				o.press("Use yours")
				o.waitCommitted()
				waitForRecord("www."+zone("two"), dns.TypeA, "192.0.2.45")
			}},
			{"find the node that lacks a change", overview, 1, func(o *operator) {
				if i == 0 {
					c.Nodes[2].Kill()
				}
				o.check(eidertest.Until("a change without node 2", func() bool {
					_, err := c.Run("record", "set", "late."+zone("main"), "A", "192.0.2.7", "-c", c.Config)
					return err == nil
				}))
				o.press("Nodes")
				o.wait(`document.querySelector('.members tr.down')?.innerText.startsWith('Node 2')`)
			}},
		} {
			p.step(task.name+" by "+input, task.start, func() {
				o := newOperator(p, input == "keys")
				task.do(o)
				if o.useKeyboard {
					return
				}
				o.Logf("%d clicks", o.clicks())
				if o.clicks() > task.maxClicks {
					o.Errorf("the task took %d clicks, want at most %d", o.clicks(), task.maxClicks)
				}
			})
		}
	}
	p.wantNoErrors("412", "404")
}
