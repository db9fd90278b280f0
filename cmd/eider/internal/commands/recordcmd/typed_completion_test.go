package recordcmd

import (
	"strings"
	"testing"
)

func TestCompletionOfTypedLines(t *testing.T) {
	zones := func() []string { return []string{".", "example.net.", "example.org.", "lab.example.org."} }
	for text, want := range map[string]string{
		"a":                          "ABORT ADD:",
		"li":                         "LIST",
		"add ex":                     "example.net example.org",
		"ADD: www.example.o":         "www.example.org",
		"ADD: a.b.l":                 "a.b.lab.example.org",
		"list example.org.":          "example.org",
		"ADD: www":                   "",
		"ADD: a.example.org aa":      "AAAA",
		"ADD: a.example.org 60 IN t": "TALINK TLSA TXT",
		"ADD: mx cn":                 "CNAME",
		"ADD: a.example.org CNAME l": "lab.example.org",
		"ADD: a.example.org A ":      "",
		"BEGIN ex":                   "",
	} {
		if got := strings.Join(completeLine(text, zones), " "); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
