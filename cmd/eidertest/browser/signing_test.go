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

// What someone does who has a zone signed, from the first click until resolvers go by it.
func TestLongSigning(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := browser(t)
	c, token := cluster(t)
	soon := filepath.Join(c.Dir, "soon.test.zone")
	must(t, os.WriteFile(soon, []byte("$ORIGIN soon.test.\n$TTL 1\n@ SOA ns1 host 1 3600 900 1209600 1\n@ NS ns1\nns1 A 192.0.2.1\n"), 0o644))
	for _, args := range [][]string{{"zone", "load", soon}, {"zone", "set", "soon.test", "dnssec=on,propagation=1s"}} {
		out, err := c.Run(append(args, "-c", c.Config)...)
		if err != nil {
			t.Fatalf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	p := open(t, b, c.Nodes[0], token)

	t.Run("one click signs", func(t *testing.T) {
		p.T = t
		p.to("#/zones/zone.test./dnssec")
		p.shows("This zone is not signed")
		p.shot("unsigned")
		p.click("Enable DNSSEC")
		p.shows("Eider creates keys")
		p.wait(`(() => { const b = document.querySelector('dialog button.primary:enabled'); b?.click(); return b; })()`)
		p.shows("Do not publish yet.") // resolvers know it without signatures
		p.shows("DS record")
		p.shot("signed")
		for _, n := range c.Nodes {
			p.check(eidertest.Until("signatures at node "+n.ID, func() bool { return len(n.Data("zone.test.", dns.TypeDNSKEY)) > 0 }))
		}
	})
	t.Run("all signatures are checked", func(t *testing.T) {
		p.T = t
		p.click("Check now")
		p.shows("signatures are valid")
	})
	t.Run("the DS is there in each form", func(t *testing.T) {
		p.T = t
		p.click("DS fields")
		p.shows("Digest type")
		p.click("DNSKEY fields")
		p.shows("Public key")
		p.click("DS (one line)")
		p.wait(`document.querySelector('.copy dd').textContent.includes(' IN DS ')`)
		ds := value[string](p, `document.querySelector('.copy dd').textContent`)
		rr, err := dns.NewRR(ds)
		must(t, err)
		if _, ok := rr.(*dns.DS); !ok {
			t.Errorf("no DS to copy: %s", ds)
		}
	})
	t.Run("settings are choices", func(t *testing.T) {
		p.T = t
		p.click("Signing options")
		p.wait(`document.querySelector('dialog select')`)
		p.shot("choices")
		value[any](p, `(() => { const s = document.querySelectorAll('dialog select')[2]; s.value = 'nsec3'; s.dispatchEvent(new Event('change')); })()`)
		p.click("Next")
		p.click("Save settings")
		p.wait(`!document.querySelector('dialog')`)
		p.check(eidertest.Until("NSEC3", func() bool { return len(c.Nodes[0].Data("zone.test.", dns.TypeNSEC3PARAM)) > 0 }))
	})
	t.Run("what a person has to do stands on Overview", func(t *testing.T) {
		p.T = t
		p.check(eidertest.Until("the parent is waited for", func() bool {
			out, _ := c.Run("dnssec", "status", "soon.test", "-c", c.Config)
			return strings.Contains(out, "have the parent zone publish exactly the DS")
		}))
		p.to("#/overview")
		p.shows("publish the DS record of soon.test in the parent zone")
		p.shot("overview")
		p.to("#/zones/soon.test./dnssec")
		p.click("DS record is published")
		p.shows("Older keys are then removed from the zone")
		p.wait(`(() => { const b = document.querySelector('dialog button.primary:enabled'); b?.click(); return b; })()`)
		p.shows("Signed and validated.")
		p.shot("secure")
	})
	t.Run("keys are replaced", func(t *testing.T) {
		p.T = t
		keys := value[int](p, `document.querySelectorAll('.signing tbody tr').length`)
		p.click("Roll over keys")
		p.shows("so the zone always validates")
		p.wait(`(() => { const b = document.querySelector('dialog button.primary:enabled'); b?.click(); return b; })()`)
		p.wait(fmt.Sprintf(`document.querySelectorAll('.signing tbody tr').length > %d`, keys))
		p.shot("rolling")
		p.as("dark", 390, 1800)
		p.shot("rolling-phone")
	})
	p.clean()
}
