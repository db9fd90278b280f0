package usertext

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"time"
	"unicode/utf16"
)

// encode returns s in UTF-16.
func encode(s string, little bool) string {
	var out []byte
	for _, u := range utf16.Encode([]rune(s)) {
		if little {
			out = append(out, byte(u), byte(u>>8))
		} else {
			out = append(out, byte(u>>8), byte(u))
		}
	}
	return string(out)
}

func TestReader(t *testing.T) {
	const plain = "$TTL 1h\n@ TXT \"Zoë 東京 😀\"\n"
	for _, tt := range []struct{ name, in, want string }{
		{"UTF-8", plain, plain},
		{"UTF-8 with BOM, from Notepad or Excel", "\ufeff" + plain, plain},
		{"UTF-16, from Notepad or PowerShell", encode("\ufeff"+plain, true), plain},
		{"UTF-16, big endian", encode("\ufeff"+plain, false), plain},
		{"UTF-16 that starts with an empty line", encode("\ufeff\n"+plain, true), "\n" + plain},
		{"a truncated character", encode("\ufeffa", true) + "x", "a\ufffd"},
		{"an unpaired surrogate", "\xff\xfea\x00\x3d\xd8b\x00", "a\ufffdb"},
		{"other encodings are unchanged", "; Zo\xeb\n", "; Zo\xeb\n"},
		{"CR LF", "a\r\nb\r\n", "a\nb\n"},
		{"bare CR", "a\rb\r", "a\nb\n"},
		{"mixed line endings", "a\r\r\nb\rc\r\n\r\n", "a\n\nb\nc\n\n"},
		{"joined files", "\ufeffa\r\n\ufeff\ufeffb\r\ufeffc", "a\nb\nc"},
		{"joined files, of which only the second has a BOM", "a\n\ufeffb\n", "a\nb\n"},
		{"joined files in UTF-16", encode("\ufeffa\n\ufeffb\n", true), "a\nb\n"},
		{"a BOM within a line", "a\ufeffb\n", "a\ufeffb\n"},
		{"a character that starts like a BOM", "a\n\ufefcb\n\uff21", "a\n\ufefcb\n\uff21"},
		{"empty", "", ""},
		{"only a BOM", "\ufeff", ""},
		{"one byte", "a", "a"},
		{"one line end", "\n", "\n"},
		{"partial BOM", "\xef\xbb", "\xef\xbb"},
	} {
		for how, r := range map[string]io.Reader{
			"whole":         strings.NewReader(tt.in),
			"byte by byte":  iotest.OneByteReader(strings.NewReader(tt.in)),
			"EOF with data": iotest.DataErrReader(strings.NewReader(tt.in)),
		} {
			got, err := io.ReadAll(NewReader(r))
			if got := strings.ReplaceAll(string(got), "\r\n", "\n"); got != tt.want || err != nil {
				t.Errorf("%s, %s: got %q, %v; want %q", tt.name, how, got, err, tt.want)
			}
		}
	}
}

func TestErrorOfTheSourceIsReturned(t *testing.T) {
	broken := errors.New("broken")
	if _, err := io.ReadAll(NewReader(io.MultiReader(strings.NewReader("a"), iotest.ErrReader(broken)))); !errors.Is(err, broken) {
		t.Errorf("an error of the source: got %v", err)
	}
}

// A line from a terminal is returned without waiting for more input.
func TestLineIsReturnedImmediately(t *testing.T) {
	for _, line := range []string{"\n", "a\n", "QUIT\n", "\ufeffQUIT\n", "a\r", encode("\ufeffQUIT\n", true)} {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		defer r.Close()
		if _, err := w.WriteString(line); err != nil {
			t.Fatal(err)
		}
		if err := r.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		in := NewReader(r)
		got := []byte{}
		for !bytes.HasSuffix(got, []byte("\n")) {
			p := make([]byte, 64)
			n, err := in.Read(p)
			got = append(got, p[:n]...)
			if err != nil {
				t.Fatalf("%q: got %q, then %v", line, got, err)
			}
		}
	}
}

func TestEachNULByteIsAnErrorAndNoTextIsLost(t *testing.T) {
	const text = "a\nb\x00c\x00\nd\n"
	for name, source := range map[string]io.Reader{
		"whole":        strings.NewReader(text),
		"byte by byte": iotest.OneByteReader(strings.NewReader(text)),
	} {
		r := NewReader(source)
		for _, want := range []struct {
			text string
			err  error
		}{{"a\nb\x00", ErrNUL}, {"c\x00", ErrNUL}, {"\nd\n", nil}} {
			if got, err := io.ReadAll(r); string(got) != want.text || !errors.Is(err, want.err) {
				t.Errorf("%s: got %q, %v; want %q, %v", name, got, err, want.text, want.err)
			}
		}
	}
}

func TestSmallTextsLoseTheirByteOrderMarks(t *testing.T) {
	for in, want := range map[string]string{"\ufeffa\n\ufeffb\n": "a\nb\n", "\xff\xfea\x00": "a", "eleven byte": ""} {
		if got, err := ReadAll(strings.NewReader(in), "file", 10); string(got) != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v", in, got, err)
		}
	}
}
