package scan_test

import (
	"fmt"
	"testing"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A Content remembers the names of a walk, which must not change any result.
func TestContentIsIndependentOfPreviousCalls(t *testing.T) {
	s := storetest.New(t)
	text := "example. 60 SOA a. b. 1 2 3 4 5\nexample. 60 NS a.\nold.example. 60 DNAME a.\nold.example. 60 NSEC example. DNAME\n"
	for i := range 500 { // several pages
		text += fmt.Sprintf("h%d.example. 60 A 192.0.2.1\nh%[1]d.example. 60 TXT x\na.b.h%[1]d.example. 60 NS a.\n", i)
	}
	s.LoadText(text)
	s.LoadText("other. 60 SOA a. b. 1 2 3 4 5\nother. 60 NS a.\n")
	view := s.View()
	defer view.Close()
	zone, _ := view.FindZone(record.MustName("example."))
	walking := view.Content(zone.ID)
	names := 0
	for key := zone.Apex.Key(); key != nil; names++ {
		for _, read := range []func(dnssec.Content) any{
			func(c dnssec.Content) any { return c.Node(key, nil) },
			func(c dnssec.Content) any { return c.Get(key, record.TypeTXT) },
			func(c dnssec.Content) any { return c.Get(key, record.TypeNSEC) },
			func(c dnssec.Content) any { return c.Get(key, record.TypeDNAME) },
			func(c dnssec.Content) any { return c.Get(record.ParentKey(key), record.TypeDNAME) },
			func(c dnssec.Content) any { return c.After(dnssec.OfData, key, nil) },
		} {
			if got, want := fmt.Sprint(read(walking)), fmt.Sprint(read(view.Content(zone.ID))); got != want {
				t.Fatalf("at %q: %s, want %s", key, got, want)
			}
		}
		key = walking.After(dnssec.OfData, key, nil)
	}
	if names != 1002 {
		t.Errorf("%d names", names)
	}
}
