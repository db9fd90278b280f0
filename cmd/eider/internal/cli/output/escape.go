package output

import (
	"io"
	"slices"
	"sync"
	"unicode/utf8"

	"github.com/eider-dns/eider/cluster/operator"
)

// EscapingWriter escapes the unprintable characters of text, except for newlines and tabs, so that
// text of other users cannot control a terminal. Commands print to standard output and standard
// error through it, even if these are pipes, which may lead to a terminal. It is safe for concurrent
// use.
type EscapingWriter struct {
	Out io.Writer

	mu      sync.Mutex
	partial []byte // start of a character that the next Write completes
	escaped []byte // reused buffer
}

func (w *EscapingWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	text := p
	if len(w.partial) > 0 {
		text = slices.Concat(w.partial, p)
	}
	end := completeLength(text)
	w.partial = append([]byte(nil), text[end:]...)

	if err := w.write(text[:end]); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Flush writes an incomplete last character.
func (w *EscapingWriter) Flush() {
	w.mu.Lock()
	defer w.mu.Unlock()
	_ = w.write(w.partial) // there is no other place to report it
	w.partial = nil
}

func (w *EscapingWriter) write(text []byte) error {
	if len(text) == 0 {
		return nil
	}
	w.escaped = operator.AppendEscaped(w.escaped[:0], text, "\n\t")
	_, err := w.Out.Write(w.escaped)
	return err
}

// completeLength returns the length of text without an incomplete character at its end.
func completeLength(text []byte) int {
	for i := max(0, len(text)-utf8.UTFMax+1); i < len(text); i++ {
		if !utf8.FullRune(text[i:]) {
			return i
		}
	}
	return len(text)
}

// Unescaped returns the stream behind an EscapingWriter. It is for data whose bytes must not change,
// such as JSON, zone files and archives, and for the program's own control sequences.
func Unescaped(w io.Writer) io.Writer {
	if escaping, ok := w.(*EscapingWriter); ok {
		return escaping.Out
	}
	return w
}
