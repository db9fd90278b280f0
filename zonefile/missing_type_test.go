package zonefile

import (
	"strings"
	"testing"
)

func TestMissingTypeIsSuggested(t *testing.T) {
	for line, want := range map[string]string{
		"x.test 192.0.2.9":                "`x.test A 192.0.2.9`",
		"x.test 300 IN 192.0.2.9":         "`x.test 300 IN A 192.0.2.9`",
		"x.test 2001:db8::1":              "`x.test AAAA 2001:db8::1`",
		"x.test fd00::1":                  "`x.test AAAA fd00::1`",
		`x.test "some text"`:              "`x.test TXT \"some text\"`",
		"x.test v=spf1 -all":              "`x.test TXT v=spf1 -all`",
		"x.test www.test.":                "`x.test CNAME www.test.`",
		"x.test 10 mail.test":             "`x.test 10 CNAME mail.test` or `x.test MX 10 mail.test`",
		"9.2.0.192.in-addr.arpa www.test": "`9.2.0.192.in-addr.arpa PTR www.test`",
		"x.test AAA 192.0.2.9":            "",
		"x.test 192.0.2.9 A":              "",
		"x.test 192.0.2":                  "",
		"x.test 1.5h A 192.0.2.9":         "",
	} {
		_, err := ParseRR(line, LineOptions{})
		if err == nil {
			t.Fatalf("%s: want an error", line)
		}

		_, got, _ := strings.Cut(strings.TrimSuffix(err.Error(), "?"), "the type is missing; did you mean ")
		if got != want {
			t.Errorf("%s: got %q, want the suggestion %q", line, err, want)
		}
	}
}
