package browser_test

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/mapfile"
)

// noMap is in what the browser logs where the cluster has no map of countries.
const noMap = "/eider/v1/countries"

// smallMap writes a map that knows four countries.
func smallMap(t *testing.T, dir string) string {
	t.Helper()
	path, err := mapfile.Write(dir, [][3]string{{"127.0.0.0/8", "DE", "EU"}, {"198.51.100.0/24", "AT", "EU"}, {"203.0.113.0/24", "CH", "EU"}, {"192.0.2.0/24", "JP", "AS"}})
	must(t, err)
	return path
}

// picks gives a file to the field of the dialog that takes one.
func (p *tab) picks(path string) {
	p.Helper()
	p.wait(`document.querySelector('dialog input[type=file]')`)
	p.run(chromedp.SetUploadFiles("dialog input[type=file]", []string{path}))
}

// Views by country are made in words, and so is the map they need brought and taken away.
func TestLongCountries(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := browser(t)
	c, token := cluster(t)
	p := open(t, b, c.Nodes[0], token)
	list := func(want string) {
		t.Helper()
		if got := eiderRun(t, c, "view", "list"); got != want {
			t.Errorf("the views are\n%s, want\n%s", got, want)
		}
	}
	closed := func() { t.Helper(); p.wait(`!document.querySelector('dialog')`) }

	// Names and codes are taken, and what is none is said at its field.
	p.to("#/views")
	p.click("Add view")
	p.write("dialog [name=name]", "dach")
	p.write("dialog [name=countries]", "Germany, at; Swizerland\n")
	p.wait(`document.activeElement.matches('[name=countries][aria-invalid]') && document.querySelector('dialog .bad').innerText.includes('Swizerland is not a country')`)
	p.write("dialog [name=countries]", "Germany, at, swi")
	p.wait(`[...document.querySelectorAll('datalist option')].some((o) => o.value === 'Germany, at, Switzerland')`)
	p.write("dialog [name=countries]", "Germany, at, Switzerland")
	p.shows("No GeoIP database is installed")
	p.shot("countries-none")
	p.click("Add view")
	closed()
	p.shows("Austria, Germany, Switzerland")
	p.shows("The countries of view dach have no effect.")
	list("dach\tcountry=AT country=CH country=DE\n")

	p.click("Add view")
	p.write("dialog [name=name]", "europe")
	p.write("dialog [name=countries]", "DE")
	p.click("Add view")
	p.shows("Germany is already in view dach")
	p.wait(`document.activeElement.matches('[name=countries][aria-invalid]')`)
	p.write("dialog [name=countries]", "JP")
	box := func(name string) {
		t.Helper()
		value[any](p, `void [...document.querySelectorAll('dialog .continents label')].find((e) => e.textContent === '`+name+`').click()`)
	}
	box("Europe")
	p.click("Add view")
	closed()
	list("dach\tcountry=AT country=CH country=DE\neurope\tcountry=JP continent=EU\n")

	// What is no map is refused at its field, and what is one is there at once.
	p.click("Upload database")
	p.picks(writeFile(t, c, "no.mmdb", "country,prefix"))
	p.click("Upload")
	p.wait(`document.querySelector('dialog .bad')?.innerText.includes('MaxMind DB')`)
	p.picks(smallMap(t, c.Dir))
	p.click("Upload")
	closed()
	p.shows("4 countries")
	p.shows("GeoLite2-Country, built Sep")
	p.write(".client [name=name]", "www.zone.test")
	p.write(".client [name=from]", "127.0.0.1\n")
	p.shows("127.0.0.1 is in view dach (Germany).")

	// The map says which countries there are to choose from.
	p.click("Edit view europe")
	p.field("dialog [name=countries]", "Japan")
	p.write("dialog [name=countries]", "France")
	p.click("Save view")
	p.shows("the GeoIP database has no address in France")
	p.write("dialog [name=countries]", " ")
	p.click("Save view")
	closed()
	list("dach\tcountry=AT country=CH country=DE\neurope\tcontinent=EU\n")

	// Who may read sees which map there is, and nothing to change it by.
	out := eiderRun(t, c, "token", "add", "reader", "--role", "read")
	reads, _, _ := strings.Cut(out[strings.Index(out, "eider_"):], "\n")
	r := open(t, b, c.Nodes[1], reads)
	r.to("#/views")
	r.shows("4 countries")
	if n := value[int](r, `document.querySelectorAll('main section.access button').length`); n != 0 {
		t.Errorf("who may read has %d buttons", n)
	}
	r.clean()

	p.wait(`(() => { const e = [...document.querySelectorAll('main .tools button')].find((e) => e.textContent === 'Remove'); e?.click(); return e; })()`)
	p.shows("Countries and continents of views will have no effect")
	p.click("Remove")
	closed()
	p.shows("The countries of views dach and europe have no effect.")
	p.clean("422", noMap)
}
