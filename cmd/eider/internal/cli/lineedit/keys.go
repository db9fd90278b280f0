package lineedit

import (
	"bytes"
	"context"
	"fmt"
	"unicode"
	"unicode/utf8"
)

// This file translates the input of a terminal for package term, which would otherwise change lines
// without notice: it drops invalid UTF-8 and all characters after the 4,096th, treats a pasted tab as
// a key, and inserts the last letter of an unknown sequence such as ESC O P.
//
// It takes pasted text literally and without a limit. So all text is passed to it as a paste.

const (
	escape     = '\x1b'
	keySuspend = "\x1a" // Ctrl-Z
	keyClear   = "\x0c" // Ctrl-L
	keyShow    = "\x00" // has no meaning, so package term passes it to Editor.handleKey
	pasteStart = "\x1b[200~"
	pasteEnd   = "\x1b[201~"
)

// sequences maps the escape sequences of terminals to those that package term knows.
var sequences = map[string]string{
	"[A": "\x1b[A", "OA": "\x1b[A", // up
	"[B": "\x1b[B", "OB": "\x1b[B", // down
	"[C": "\x1b[C", "OC": "\x1b[C", // right
	"[D": "\x1b[D", "OD": "\x1b[D", // left
	"[H": "\x1b[H", "OH": "\x1b[H", "[1~": "\x1b[H", "[7~": "\x1b[H", // Home
	"[F": "\x1b[F", "OF": "\x1b[F", "[4~": "\x1b[F", "[8~": "\x1b[F", // End
	"[1;3C": "\x1b[1;3C", "[1;5C": "\x1b[1;3C", "f": "\x1b[1;3C", // next word
	"[1;3D": "\x1b[1;3D", "[1;5D": "\x1b[1;3D", "b": "\x1b[1;3D", // previous word
	"[3~":  "\x1b[3~", // Delete
	"\x7f": "\x17",    // delete a word
}

// keyReader provides the translated input of an editor, one key or text at a time.
type keyReader struct {
	editor     *Editor
	ctx        context.Context // of the current ReadLine, since package term passes none to Read
	received   []byte
	translated []byte
}

func (r *keyReader) Read(p []byte) (int, error) {
	for len(r.translated) == 0 {
		if err := r.advance(); err != nil {
			return 0, err
		}
	}

	n := copy(p, r.translated)
	r.translated = r.translated[n:]
	return n, nil
}

// advance translates the next key, or else waits for more input.
func (r *keyReader) advance() error {
	// Only a tab that nothing follows at once is the key. Others separate the fields of a pasted record.
	hasOnlyTabs := len(r.received) > 0 && len(bytes.TrimLeft(r.received, "\t")) == 0
	if hasOnlyTabs && !r.editor.device.hasInput(pasteGap) {
		r.received = nil
		r.translated = []byte("\t" + keyShow)
		return nil
	}

	key, n := translate(r.received)
	if n == 0 {
		more, err := r.editor.receive(r.ctx)
		r.received = append(r.received, more...)
		return err
	}

	r.received = r.received[n:]
	continuesPaste := len(r.received) > 0 && r.received[0] >= ' ' && utf8.FullRune(r.received)
	switch {
	case key == keySuspend:
		r.editor.suspend()
	case key == keyClear:
		r.editor.display.clearScreen(r.editor.columns())
	case continuesPaste: // showing each character would take quadratic time
		r.translated = []byte(key)
	default:
		r.translated = []byte(key + keyShow)
	}
	return nil
}

// translate returns the first key or character of the input, and its length in the input. That is 0
// if it is incomplete. An unknown sequence yields no key.
func translate(input []byte) (key string, n int) {
	if !utf8.FullRune(input) {
		return "", 0
	}

	c, n := utf8.DecodeRune(input)
	switch {
	case c == escape:
		n = sequenceLength(input)
		if n == 0 {
			return "", 0
		}
		return sequences[string(input[1:n])], n
	case c != '\t' && (c < ' ' || c == '\x7f'):
		return string(c), n
	case c == utf8.RuneError || (c >= utf8.RuneSelf && unicode.IsControl(c)):
		return pasteStart + decimalEscapes(input[:n]) + pasteEnd, n
	}
	return pasteStart + string(c) + pasteEnd, n
}

// sequenceLength returns the length of the escape sequence at the start of the input (ECMA-48 section
// 5.4), or 0 if it is incomplete. If ESC was a key of its own, that is 1.
func sequenceLength(input []byte) int {
	if len(input) < 2 {
		return 0
	}

	if input[1] != '[' && input[1] != 'O' {
		if sequences[string(input[1:2])] != "" {
			return 2
		}
		return 1
	}

	for i := 2; i < len(input); i++ {
		isFunctionKey := i == 2 && input[i] == '[' // the Linux console sends ESC [ [ A for F1
		switch {
		case input[i] < ' ':
			return i
		case input[i] >= '@' && !isFunctionKey:
			return i + 1
		}
	}
	return 0
}

// decimalEscapes writes bytes as in a zone file.
func decimalEscapes(text []byte) (escaped string) {
	for _, b := range text {
		escaped += fmt.Sprintf(`\%03d`, b)
	}
	return escaped
}
