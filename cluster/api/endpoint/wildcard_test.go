package endpoint

import (
	"strings"
	"testing"
)

func TestWildcardFilter(t *testing.T) {
	for _, tt := range []struct {
		rule, pattern, text string
		match               bool
	}{
		{"the whole text must match", "www", "www.example.org.", false},
		{"case and the final dot are ignored", "WWW.example.org", "www.Example.org.", true},
		{"* matches any text, including none", "*www*.org", "www.org", true},
		{"? matches one character", "ns?.example.org", "ns12.example.org", false},
		{"backtracking to the last *", "*.12*3", "192.0.12.123", true},
		{"* at the end", "mail*", "mail", true},
	} {
		match, err := NewWildcardFilter(tt.pattern)
		if err != nil || match(tt.text) != tt.match {
			t.Errorf("%s: pattern %s, text %s: error %v; want no error and a match: %t", tt.rule, tt.pattern, tt.text, err, tt.match)
		}
	}
	if _, err := NewWildcardFilter(strings.Repeat("*a", maxPattern)); err == nil {
		t.Error("a pattern above the maximum length was accepted")
	}
}
