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

// An address is replaced in 214 zones with one commit. A longer address with the same prefix is not
// changed.
func TestLongBulkChanges(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	const zones = 214
	args := []string{"zone", "load", "-c", c.Config}
	for i := range zones {
		file := filepath.Join(c.Dir, fmt.Sprintf("z%d.test.zone", i))
		must(t, os.WriteFile(file,
			fmt.Appendf(nil, "$ORIGIN z%d.test.\n$TTL 300\n@ SOA ns1.zone.test. host 1 3600 900 1209600 300\n"+
				"@ NS ns1.zone.test.\nwww A 192.0.2.10\nnext A 192.0.2.101\n",
				i),
			0o644))
		args = append(args, file)
	}
	if out, err := c.Run(args...); err != nil {
		t.Fatalf("loading the zones failed: %v\n%s", err, out)
	}
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.navigate("#/zones")
	p.typeInto(".search input", "192.0.2.10")
	p.waitForText("214 in 214 zones")
	p.wait(`(() => { const e = document.querySelector('.found thead input'); if (!e.checked) e.click(); ` +
		`return document.querySelector('.everywhere'); })()`)
	p.typeInto("[name=to]", "198.51.100.7")
	p.waitForText("Stage 214 records in 214 zones")
	p.screenshot("everywhere")
	p.typeInto("[name=to]", "198.51.100.7\n") // Enter immediately follows the last digit
	p.waitForText("Review 214 changes")
	p.commit()
	for _, i := range []int{0, 77, zones - 1} {
		for name, want := range map[string]string{"www": "198.51.100.7", "next": "192.0.2.101"} {
			owner := fmt.Sprintf("%s.z%d.test.", name, i)
			p.check(eidertest.Until(owner, func() bool {
				got := c.Nodes[1].Data(owner, dns.TypeA)
				return len(got) == 1 && got[0] == want
			}))
		}
	}

	p.navigate("#/zones")
	p.typeInto(".search input", "z21")
	p.waitForText("5 zones") // z21, z210 to z213
	p.wait(`(() => { const e = document.querySelector('.zones thead input'); if (!e.checked) e.click(); ` +
		`return document.querySelector('.chosen'); })()`)
	p.screenshot("chosen")
	eval[any](p, `document.querySelector('.chosen button').click()`)
	p.waitForText("Eider creates keys")
	p.wait(`(() => { const b = document.querySelector('dialog button.primary:enabled'); b?.click(); return b; })()`)
	p.check(eidertest.Until("all zones to be signed", func() bool {
		out, _ := c.Run("dnssec", "status", "-c", c.Config)
		return strings.Count(out, "  signed") == 5
	}))

	p.wait(noDialog) // it would take the keys
	p.typeInto(".search input", "z2")
	p.selectOption("[name=signing]", "signed")
	p.waitForTexts(".zones tbody th", "z21.test", "z210.test", "z211.test", "z212.test", "z213.test")
	p.selectOption("[name=signing]", "unsigned")
	p.waitForText("20 zones") // z2, z20, z22 to z29, and z200 to z209
	p.inspect("zone-filters")
	p.selectOption("[name=signing]", "")

	runEider(t, c, "zone", "delete", "z77.test")
	p.typeInto(".search input", "z77")
	p.waitForText("restorable until")
	p.typeInto(".search input", "z")
	p.selectOption("[name=role]", "deleted")
	p.waitForTexts("tbody th", "z77.test")
	p.wantNoErrors()
}
