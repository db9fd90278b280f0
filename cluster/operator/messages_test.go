package operator

import (
	"strings"
	"testing"
)

func TestSanitize(t *testing.T) {
	for _, tt := range []struct{ rule, in, want string }{
		{"plain text is unchanged", "example.com. has no A", "example.com. has no A"},
		{"a line end is escaped", "a\nOK index=1", `a\010OK index=1`},
		{"an escape sequence is escaped", "\x1b[2J", `\027[2J`},
		{"bytes that are not valid UTF-8", "\xff\x00", `\255\000`},
		{"text in other scripts is unchanged", "Straße", "Straße"},
		{"a right-to-left override is escaped", "a\u202eb", `a\226\128\174b`},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			if got := Sanitize(tt.in); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
	if got := Sanitize(strings.Repeat("x", 10*maxSanitizedBytes)); len(got) != maxSanitizedBytes+3 {
		t.Errorf("a long text has %d bytes, want %d", len(got), maxSanitizedBytes+3)
	}
}
