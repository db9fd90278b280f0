package output

import (
	"slices"
	"strings"
	"testing"
)

// The result does not depend on where the text is split between writes.
func TestOutputIsEscaped(t *testing.T) {
	for text, want := range map[string]string{
		"a\tb\nstörte 東京 🙂":     "a\tb\nstörte 東京 🙂",
		"a\u00a0b\u3000c\u2028": "a\u00a0b\u3000c" + `\226\128\168`,
		"\x1b[2J\r\x7f":         `\027[2J\013\127`,
		"\u009b31m\u202eab":     `\194\15531m\226\128\174ab`,
		"\x9b\xe2a\xe2\x80":     `\155\226a\226\128`,
	} {
		for size := 1; size <= len(text); size++ {
			var out strings.Builder
			w := &EscapingWriter{Out: &out}
			for part := range slices.Chunk([]byte(text), size) {
				if n, err := w.Write(part); n != len(part) || err != nil {
					t.Fatalf("Write = %d, %v; want %d", n, err, len(part))
				}
			}
			w.Flush()
			if out.String() != want {
				t.Errorf("%q in parts of %d bytes: %q, want %q", text, size, &out, want)
			}
		}
	}
}
