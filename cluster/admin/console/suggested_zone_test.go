package console

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestSuggestedZoneDeniesNoNamesOfOthers(t *testing.T) {
	network := strings.Repeat("0.", 8) + "8.b.d.0.1.0.0.2.ip6.arpa."
	for name, want := range map[string]string{
		"www.Example.com.":                 "example.com.",
		"*.www.example.co.uk.":             "example.co.uk.",
		"www.me.github.io.":                "me.github.io.",
		"pc.home.arpa.":                    "home.arpa.",
		"10.1.168.192.in-addr.arpa.":       "1.168.192.in-addr.arpa.",
		strings.Repeat("1.", 16) + network: network,
		"co.uk.":                           "",
		"com.":                             "",
		"168.192.in-addr.arpa.":            "",
		"1.0.0.2.ip6.arpa.":                "",
		"1.2.3.4.e164.arpa.":               "",
	} {
		got := suggestedZone(record.MustName(name))
		if want == "" {
			assert.Empty(t, got, name)
		} else {
			assert.Equal(t, want, got.String(), name)
		}
	}
}
