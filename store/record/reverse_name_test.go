package record

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReverseNamesHaveAnAddress(t *testing.T) {
	tests := map[string]string{
		"1.2.0.192.IN-ADDR.arpa":                     "192.0.2.1",
		"5.0/25.2.0.192.in-addr.arpa":                "192.0.2.5",
		"A." + strings.Repeat("0.", 31) + "ip6.arpa": "::a",
	}

	for name, want := range tests {
		t.Run(name, func(t *testing.T) {
			addr, ok := MustName(name).ReverseAddress()

			require.True(t, ok)
			assert.Equal(t, want, addr.String())
		})
	}
}

func TestOtherNamesHaveNoAddress(t *testing.T) {
	tests := map[string]string{
		"a wildcard":          "*.2.0.192.in-addr.arpa",
		"a network":           "2.0.192.in-addr.arpa",
		"a number above 255":  "999.2.0.192.in-addr.arpa",
		"a leading zero":      "01.2.0.192.in-addr.arpa",
		"five numbers":        "1.1.2.0.192.in-addr.arpa",
		"IPv4 below ip6.arpa": "1.2.0.192.ip6.arpa",
		"another domain":      "1.2.0.192.example.com",
		"no numbers":          "in-addr.arpa",
	}

	for rule, name := range tests {
		t.Run(rule, func(t *testing.T) {
			_, ok := MustName(name).ReverseAddress()

			assert.False(t, ok)
		})
	}
}
