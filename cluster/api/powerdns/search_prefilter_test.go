package powerdns

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

const searchedZone = `
@ SOA NS1 first\.last 1 2 3 4 5
@ NS Ns1.Example.NET.
@ MX 10 m\@il
Www A 192.0.2.1
www AAAA 2001:DB8::A
xn--bcher-kva CNAME xn--mnchen-3ya.example.
plain CNAME xn--mnchen-3ya.example.
a\(b\$ PTR \#1.example.
_sip._udp SRV 1 2 5060 sip
text TXT "V=spf1 -all" "second part"
umlaut TXT "K\195\164se \"old\""
place LOC 52 22 23.000 N 4 53 32.000 E -2m 0m 10000m 10m
cert CERT PKIX 1 RSASHA256 AAAA
web HTTPS 1 . alpn=h2,h3
`

func TestPrefilterPassesEachPartOfEachNotation(t *testing.T) {
	options := zonefile.Options{Origin: record.MustName("example."), DefaultTTL: 60, Form: zonefile.RFC1035}
	_, err := zonefile.Read(strings.NewReader(searchedZone), options, func(rr zonefile.RR) error {
		set := record.RRset{Name: rr.Name, Type: rr.Type, Data: [][]byte{rr.Data}}
		formatted := formatRRset(&set, &record.Annotation{}, true)
		notations := []string{
			formatted.Name, rr.Name.String(), zonefile.ReadableName(rr.Name),
			formatted.Records[0].Content, zonefile.FormatRData(rr.Type, rr.Data), zonefile.ReadableRData(rr.Type, rr.Data),
		}

		for _, text := range notations {
			chars := []rune(text)
			for start := range chars {
				for end := start + 1; end <= len(chars); end++ {
					part := string(chars[start:end])
					for _, q := range []string{part, "*" + strings.ToUpper(part) + "?*", part + "."} {
						filter := endpoint.NewPrefilter(q)
						require.False(t, filter.Rejects(&set), "%q in %q", q, text)
					}
				}
			}
		}
		return nil
	})
	require.NoError(t, err)
}

func TestPrefilterRejectsOtherText(t *testing.T) {
	set := record.RRset{Name: record.MustName("www.example."), Type: record.TypeA, Data: [][]byte{{192, 0, 2, 1}}}
	for _, q := range []string{"mail", "*mail*", "w?w.other.*", "192.0.2.2"} {
		filter := endpoint.NewPrefilter(q)
		assert.True(t, filter.Rejects(&set), q)
	}
}
