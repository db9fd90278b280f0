package record

import (
	"strings"
	"testing"
)

func TestOnlyNamesOfSingleAddressesHaveAnAddress(t *testing.T) {
	for name, want := range map[string]string{
		"1.2.0.192.IN-ADDR.arpa": "192.0.2.1", "5.0/25.2.0.192.in-addr.arpa": "192.0.2.5",
		"A." + strings.Repeat("0.", 31) + "ip6.arpa": "::a",

		"*.2.0.192.in-addr.arpa": "", "2.0.192.in-addr.arpa": "", "999.2.0.192.in-addr.arpa": "", "01.2.0.192.in-addr.arpa": "",
		"1.1.2.0.192.in-addr.arpa": "", "1.2.0.192.ip6.arpa": "", "1.2.0.192.example.com": "", "in-addr.arpa": "",
	} {
		if addr, ok := MustName(name).ReverseAddress(); ok != (want != "") || (ok && addr.String() != want) {
			t.Errorf("%s: got %v, %t; want %q", name, addr, ok, want)
		}
	}
}
