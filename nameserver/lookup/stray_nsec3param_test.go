package lookup_test

import (
	"fmt"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const nsecZone = `a.test. 60 SOA a. b. 1 2 3 4 5
a.test. 60 NS a.
a.test. 60 NSEC *.w.a.test. NS SOA NSEC
*.w.a.test. 60 A 192.0.2.1
*.w.a.test. 60 NSEC a.test. A NSEC
`

func TestStrayNSEC3PARAMChangesNoProof(t *testing.T) {
	hash := dns.HashName("a.test.", dns.SHA1, 0, "55")
	nsec3Zone := "a.test. 60 SOA a. b. 1 2 3 4 5\na.test. 60 NS a.\na.test. 60 NSEC3PARAM 1 0 0 55\n" +
		fmt.Sprintf("%s.a.test. 60 NSEC3 1 0 0 55 %[1]s NS SOA\n", hash)

	for _, tt := range []struct {
		name, zone, stray string
		want              dnssec.Denial
	}{
		{name: "NSEC, with flags", zone: nsecZone, stray: "1 1 0 -", want: dnssec.NSEC},
		{name: "NSEC, without a chain", zone: nsecZone, stray: "1 0 0 -", want: dnssec.NSEC},
		{name: "NSEC, too many iterations", zone: nsecZone, stray: "1 0 500 -", want: dnssec.NSEC},
		{name: "NSEC3, sorts first", zone: nsec3Zone, stray: "1 0 0 11", want: dnssec.NSEC3},
		{name: "NSEC3, sorts last", zone: nsec3Zone, stray: "1 0 0 99", want: dnssec.NSEC3},
	} {
		t.Run(tt.name, func(t *testing.T) {
			clean := storetest.NewView(t, tt.zone)
			view := storetest.NewView(t, tt.zone+"a.test. 60 NSEC3PARAM "+tt.stray+"\n")

			assert.Equal(t, authoritySections(clean), authoritySections(view))

			zone, _ := view.FindZone(record.MustName("a.test."))
			denial, _, err := dnssec.DenialOf(view.Content(zone.ID), zone.Apex)
			require.NoError(t, err)
			assert.Equal(t, tt.want, denial, "the signer must continue with the chain that responses use")
		})
	}
}

// authoritySections returns each kind of proof. The queries share the cache of one Answer.
func authoritySections(view *store.View) (sections []string) {
	var answer lookup.Answer
	for _, name := range []string{"x.a.test.", "a.test.", "x.w.a.test."} {
		for _, qtype := range []record.Type{record.TypeA, record.TypeMX} {
			q := lookup.Question{Name: []byte(record.MustName(name)), Type: qtype, DNSSEC: true, Version: view.Version()}
			lookup.Resolve(view, &q, &answer)
			sections = append(sections, fmt.Sprint(answer.Authority))
		}
	}
	return sections
}
