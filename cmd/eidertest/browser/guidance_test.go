package browser_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The pages link to the manual, check records for email, and guide through the delegation.
func TestLongGuidance(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)
	const home = "#/zones/zone.test."

	p.step("each page links to a section of the manual", "#/account", func() {
		for _, hash := range slices.Sorted(maps.Keys(pages)) {
			p.navigate(hash)
			p.waitForText(pages[hash])

			link := eval[string](p, `document.querySelector('a.help').href`)
			assert.Contains(p, link, "http://"+c.Nodes[0].HTTP+"/ui/manual/", hash)
			assert.NotRegexp(p, `/web\.md$`, link, "%s needs a specific page", hash)
			assert.True(p, eval[bool](p, `fetch(document.querySelector('a.help').href).then((r) => r.ok)`), "%s must exist", link)
		}
	})

	private, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	der, err := x509.MarshalPKIXPublicKey(&private.PublicKey)
	require.NoError(t, err)
	key := base64.StdEncoding.EncodeToString(der)
	runEider(t, c, "record", "set", "taken.zone.test", "TXT", `"v=spf1 -all"`)

	p.step("records for email are checked", home, func() {
		p.click("Add record")
		p.selectOption("[name=type]", "TXT")
		p.click("DMARC")
		p.waitForValue("[name=name]", "_dmarc")
		p.waitForText("mail that fails is delivered as usual")

		for _, tt := range []struct{ name, data, class, want string }{
			{
				name: "@",
				data: "v=spf1 mx a:mail.example.net/24 ip4:192.0.2.0/24 ip6:2001:db8::1 include:example.net -all",
				want: "other senders fails",
			},
			{name: "@", data: "v=spf1 ip4:192.0.2.700 -all", class: "warning", want: "ip4:192.0.2.700"},
			{name: "@", data: "v=spf1 include=example.net -all", class: "warning", want: "invalid term"},
			{name: "@", data: "v=spf1 " + strings.Repeat("include:example.net ", 11) + "-all", class: "warning", want: "11 DNS lookups"},
			{name: "@", data: "v=spf1 +all", class: "warning", want: "anyone"},
			{name: "@", data: "v=spf1 mx", class: "warning", want: "end the record"},
			{name: "@", data: "v=spf1 -all mx", class: "warning", want: "ignore the senders"},
			{name: "taken", data: "v=spf1 mx -all", class: "warning", want: "already has a record for SPF"},
			{name: "@", data: "v=DMARC1; p=reject", class: "warning", want: "must start with _dmarc"},
			{name: "_dmarc", data: "v=DMARC1; p=rejected", class: "warning", want: "add p=none"},
			{name: "_dmarc", data: "v=DMARC1; p=reject; rua=a@example.org", class: "warning", want: "mailto:"},
			{name: "_dmarc", data: "v=DMARC1; p=reject; rua=mailto:a@example.org;", want: "is rejected"},
			{name: "s._domainkey", data: "v=DKIM1; k=rsa; p=" + key, want: "RSA key is complete"},
			{name: "s._domainkey", data: "v=DKIM1; k=rsa; p=" + key[:200], class: "warning", want: "incomplete"},
			{name: "s._domainkey", data: "v=DKIM1; p=ab*c", class: "warning", want: "base64"},
			{name: "s", data: "v=DKIM1; p=" + key, class: "warning", want: "SELECTOR._domainkey"},
			{name: "s._domainkey", data: "-----BEGIN PRIVATE KEY-----", class: "warning", want: "do not publish"},
		} {
			eval[any](p,
				fmt.Sprintf(`for (const [name, value] of [['name', %q], `+
					`['data', %q]]) Object.assign(document.querySelector('.fields').elements[name], `+
					`{ value }).dispatchEvent(new Event('input', { bubbles: true })); null`,
					tt.name, tt.data))
			p.waitForHint(tt.class, tt.want)
		}

		p.inspect("mail-warning")
	})

	p.step("a new zone leads to its delegation", "#/zones", func() {
		p.click("New zone")
		p.typeInto("dialog [name=servers]", "ns1.new.test")
		p.typeInto("dialog [name=name]", "new.test\n")
		p.confirmWarning("is not ready yet")

		p.click("Set up the delegation")
		p.waitForText("ns1.new.test has no A or AAAA record. Most registries require at least two name servers.")
		p.waitForText("the registrar must have no DS record")

		runEider(p.T, c, "record", "add", "ns1.new.test", "A", "192.0.2.53")
		runEider(p.T, c, "record", "add", "new.test", "NS", "ns2.example.net.")
		p.waitForText("dig +norecurse @ns2.example.net new.test SOA")
		p.waitForText("192.0.2.53")
		p.wait(`!document.querySelector('.signing .notice')`)
		p.inspect("delegation")
	})

	runEider(t, c, "zone", "set", "zone.test", "dnssec=on")
	p.step("the DS record is withheld until caches have expired", home+"/delegation", func() {
		p.waitForText("Do not add a DS record now")
	})

	loadZone(t, c, "soon.test", "$TTL 1\n@ SOA ns1 host 1 3600 900 1209600 1\n@ NS ns1\nns1 A 192.0.2.1\n")
	runEider(t, c, "zone", "set", "soon.test", "dnssec=on,propagation=1s")
	p.step("the DS record is shown when it can be published", "#/zones/soon.test./delegation", func() {
		p.waitForText(" IN DS ")
	})

	p.wantNoErrors(noGeoIP)
}
