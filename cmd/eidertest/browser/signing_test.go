package browser_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The DNSSEC workflow, from enabling it to a confirmed DS record and a key rollover.
func TestLongSigning(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	soon := filepath.Join(c.Dir, "soon.test.zone")
	must(t,
		os.WriteFile(soon, []byte("$ORIGIN soon.test.\n$TTL 1\n@ SOA ns1 host 1 3600 900 1209600 1\n@ NS ns1\nns1 A 192.0.2.1\n"), 0o644))
	for _, args := range [][]string{{"zone", "load", soon}, {"zone", "set", "soon.test", "dnssec=on,propagation=1s"}} {
		out, err := c.Run(append(args, "-c", c.Config)...)
		if err != nil {
			t.Fatalf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	p := openSignedIn(t, b, c.Nodes[0], token)

	t.Run("enable DNSSEC", func(t *testing.T) {
		p.T = t
		p.navigate("#/zones/zone.test./dnssec")
		p.waitForText("This zone is not signed")
		p.screenshot("unsigned")
		p.click("Enable DNSSEC")
		p.waitForText("Eider creates keys")
		p.wait(`(() => { const b = document.querySelector('dialog button.primary:enabled'); b?.click(); return b; })()`)
		p.waitForText("Do not publish yet.") // resolvers may have cached unsigned records
		p.waitForText("DS record")
		p.screenshot("signed")
		p.wantOutput(c, "dnssec status zone.test --json", `"looks"`, true) // parent=auto is preselected
		for _, n := range c.Nodes {
			p.check(eidertest.Until("signatures at node "+n.ID, func() bool { return len(n.Data("zone.test.", dns.TypeDNSKEY)) > 0 }))
		}
	})
	t.Run("all signatures are checked", func(t *testing.T) {
		p.T = t
		p.click("Check signatures")
		p.waitForText("signatures are valid")
	})
	t.Run("the DS is shown in each format", func(t *testing.T) {
		p.T = t
		p.click("DS fields")
		p.waitForText("Digest type")
		p.click("DNSKEY fields")
		p.waitForText("Public key")
		p.click("DS (one line)")
		p.wait(`document.querySelector('.copy dd').textContent.includes(' IN DS ')`)
		ds := eval[string](p, `document.querySelector('.copy dd').textContent`)
		rr, err := dns.NewRR(ds)
		must(t, err)
		if _, ok := rr.(*dns.DS); !ok {
			t.Errorf("not a DS record: %s", ds)
		}
	})
	t.Run("change signing options", func(t *testing.T) {
		p.T = t
		p.click("Signing options")
		p.wait(`document.querySelector('dialog select')`)
		p.screenshot("choices")
		eval[any](p, `(() => { const s = document.querySelectorAll('dialog select')[2]; s.value = 'nsec3'; `+
			`s.dispatchEvent(new Event('change')); })()`)
		p.click("Next")
		p.click("Save settings")
		p.wait(`!document.querySelector('dialog')`)
		p.check(eidertest.Until("NSEC3", func() bool { return len(c.Nodes[0].Data("zone.test.", dns.TypeNSEC3PARAM)) > 0 }))
	})
	t.Run("Overview lists required actions", func(t *testing.T) {
		p.T = t
		p.check(eidertest.Until("the zone to need a DS record", func() bool {
			out, _ := c.Run("dnssec", "status", "soon.test", "-c", c.Config)
			return strings.Contains(out, "ask the parent zone to publish exactly the DS")
		}))
		p.navigate("#/overview")
		p.waitForText("publish the DS record of soon.test in the parent zone")
		p.screenshot("overview")
		p.navigate("#/zones/soon.test./dnssec")
		p.click("DS record is published")
		if p.enterSubmits(later, false) {
			t.Fatal("Enter has confirmed the DS record")
		}
		p.waitForText("Older keys are then removed from the zone")
		p.wait(`(() => { const b = document.querySelector('dialog button.danger:enabled'); b?.click(); return b; })()`)
		p.waitForText("assumed by an import, but not checked")
		p.screenshot("secure")
	})
	t.Run("key rollover", func(t *testing.T) {
		p.T = t
		keys := eval[int](p, `document.querySelectorAll('.signing tbody tr').length`)
		p.click("Roll over keys")
		if p.enterSubmits(later, false) {
			t.Fatal("Enter has confirmed a rollover")
		}
		p.waitForText("so the zone always validates")
		p.wait(`(() => { const b = document.querySelector('dialog button.danger:enabled'); b?.click(); return b; })()`)
		p.wait(fmt.Sprintf(`document.querySelectorAll('.signing tbody tr').length > %d`, keys))
		p.screenshot("rolling")
		p.emulate("dark", 390, 1800)
		p.screenshot("rolling-phone")
	})
	p.wantNoErrors()
}
