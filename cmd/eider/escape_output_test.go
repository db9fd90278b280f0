package main

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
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
			w := &escapingWriter{out: &out}
			for part := range slices.Chunk([]byte(text), size) {
				if n, err := w.Write(part); n != len(part) || err != nil {
					t.Fatal(n, err)
				}
			}
			w.flush()
			if out.String() != want {
				t.Errorf("%q in parts of %d bytes: %q, want %q", text, size, &out, want)
			}
		}
	}
}

// Text and errors of all commands are escaped, but JSON is not.
func TestCommandsEscapeTextButNotJSON(t *testing.T) {
	const text, escaped = "a\u009bb", `a\194\155b`
	var stdout, stderr strings.Builder
	app := newApp(nil, &stdout, &stderr)
	app.Commands = append(app.Commands, localCommand(kindOther, "example", "", "", "", nil, func(c *cli.Context) error {
		printLine(c, "%s", text)
		return errors.Join(writeJSON(c, text), errors.New(text))
	}))
	runApp(t.Context(), app, []string{"eider", "example"})
	line, encoded, _ := strings.Cut(stdout.String(), "\n")
	var decoded string
	if err := json.Unmarshal([]byte(encoded), &decoded); err != nil || decoded != text || line != escaped {
		t.Errorf("standard output %q: %v", &stdout, err)
	}
	if !strings.Contains(stderr.String(), escaped) {
		t.Errorf("standard error %q", &stderr)
	}
}
