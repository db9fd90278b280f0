package scan_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
		fresh := func() dnssec.Content { return view.Content(zone.ID) }
		parent := record.ParentKey(key)

		require.Equal(t, fresh().Node(key, nil), walking.Node(key, nil), "the RRsets of %q", key)
		for _, typ := range []record.Type{record.TypeTXT, record.TypeNSEC, record.TypeDNAME} {
			require.Equal(t, fresh().Get(key, typ), walking.Get(key, typ), "%v of %q", typ, key)
		}
		require.Equal(t, fresh().Get(parent, record.TypeDNAME), walking.Get(parent, record.TypeDNAME), "DNAME above %q", key)
		require.Equal(t, fresh().After(dnssec.OfData, key, nil), walking.After(dnssec.OfData, key, nil), "the name after %q", key)

		key = walking.After(dnssec.OfData, key, nil)
	}

	assert.Equal(t, 1002, names)
}
