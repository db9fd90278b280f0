package browser_test

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/geoipfile"
)

// noGeoIP matches the error that the browser logs if the cluster has no GeoIP database.
const noGeoIP = "/eider/v1/countries"

// writeGeoIP writes a GeoIP database with four countries.
func writeGeoIP(t *testing.T, dir string) string {
	t.Helper()
	path, err := geoipfile.Write(dir, [][3]string{
		{"127.0.0.0/8", "DE", "EU"},
		{"198.51.100.0/24", "AT", "EU"},
		{"203.0.113.0/24", "CH", "EU"},
		{"192.0.2.0/24", "JP", "AS"},
	})
	require.NoError(t, err)
	return path
}

// selectFile selects a file in the file input of the dialog.
func (p *browserPage) selectFile(path string) {
	p.Helper()
	p.wait(`document.querySelector('dialog input[type=file]')`)
	p.run(chromedp.SetUploadFiles("dialog input[type=file]", []string{path}))
}

// Views accept country names, and the GeoIP database can be uploaded and removed.
func TestLongCountries(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)
	wantViews := func(want string) {
		t.Helper()
		assert.Equal(t, want, runEider(t, c, "view", "list"), "views")
	}
	waitClosed := func() { t.Helper(); p.wait(`!document.querySelector('dialog')`) }

	// Names and codes are accepted. An unknown country is reported at its field.
	p.navigate("#/views")
	p.click("Add view")
	p.typeInto("dialog [name=name]", "dach")
	p.typeInto("dialog [name=countries]", "Germany, at; Swizerland\n")
	p.wait(`document.activeElement.matches('[name=countries][aria-invalid]') && ` +
		`document.querySelector('dialog .bad').innerText.includes('Swizerland is not a country')`)
	p.typeInto("dialog [name=countries]", "Germany, at, swi")
	p.wait(`[...document.querySelectorAll('datalist option')].some((o) => o.value === 'Germany, at, Switzerland')`)
	p.typeInto("dialog [name=countries]", "Germany, at, Switzerland")
	p.waitForText("No GeoIP database is installed")
	p.screenshot("countries-none")
	p.click("Add view")
	waitClosed()
	p.waitForText("Austria, Germany, Switzerland")
	p.waitForText("The countries of view dach have no effect.")
	wantViews("dach\tcountry=AT country=CH country=DE\n")

	p.click("Add view")
	p.typeInto("dialog [name=name]", "europe")
	p.typeInto("dialog [name=countries]", "DE")
	p.click("Add view")
	p.waitForText("Germany is already in view dach")
	p.wait(`document.activeElement.matches('[name=countries][aria-invalid]')`)
	p.typeInto("dialog [name=countries]", "JP")
	box := func(name string) {
		t.Helper()
		eval[any](p, `void [...document.querySelectorAll('dialog .continents label')].find((e) => e.textContent === '`+name+`').click()`)
	}
	box("Europe")
	p.click("Add view")
	waitClosed()
	wantViews("dach\tcountry=AT country=CH country=DE\neurope\tcountry=JP continent=EU\n")

	// An invalid database is rejected at its field. A valid one takes effect immediately.
	p.click("Upload database")
	p.selectFile(writeFile(t, c, "no.mmdb", "country,prefix"))
	p.click("Upload")
	p.wait(`document.querySelector('dialog .bad')?.innerText.includes('MaxMind DB')`)
	p.selectFile(writeGeoIP(t, c.Dir))
	p.click("Upload")
	waitClosed()
	p.waitForText("4 countries")
	p.waitForText("GeoLite2-Country, built Sep")
	p.typeInto(".client [name=name]", "www.zone.test")
	p.typeInto(".client [name=from]", "127.0.0.1\n")
	p.waitForText("127.0.0.1 matches view dach (Germany).")

	// Only countries in the database can be selected.
	p.click("Edit view europe")
	p.waitForValue("dialog [name=countries]", "Japan")
	p.typeInto("dialog [name=countries]", "France")
	p.click("Save view")
	p.waitForText("the GeoIP database has no address in France")
	p.typeInto("dialog [name=countries]", " ")
	p.click("Save view")
	waitClosed()
	wantViews("dach\tcountry=AT country=CH country=DE\neurope\tcontinent=EU\n")

	// A read-only user sees the database but no buttons to change it.
	out := runEider(t, c, "token", "add", "reader", "--role", "read")
	readToken, _, _ := strings.Cut(out[strings.Index(out, "eider_"):], "\n")
	r := openSignedIn(t, b, c.Nodes[1], readToken)
	r.navigate("#/views")
	r.waitForText("4 countries")
	n := eval[int](r, `document.querySelectorAll('main section.access button').length`)
	assert.Zero(t, n, "a read-only user sees %d buttons", n)
	r.wantNoErrors()

	p.wait(`(() => { const e = [...document.querySelectorAll('main .tools button')].find((e) => e.textContent === 'Remove'); ` +
		`e?.click(); return e; })()`)
	p.waitForText("Countries and continents of views will have no effect")
	p.click("Remove")
	waitClosed()
	p.waitForText("The countries of views dach and europe have no effect.")
	p.wantNoErrors("422", noGeoIP)
}
