package record

import (
	"bytes"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func TestReleasedText(t *testing.T) {
	long := strings.Repeat("x", 300)
	unconfirmed := []Op{Confirm(time.Minute)}
	for _, tt := range []struct {
		rule   string
		change Change
		want   string
	}{
		{"plain text stays", Change{By: "ann", Reason: `undo "it" [ok]`}, `ann: undo "it" [ok]`},
		{"other letters are escaped", Change{By: "ann", Reason: "Büro"}, `ann: B\u00fcro`},
		{"a reason cannot imitate an undo", Change{By: "ann", Reason: "undo 0123abcd of bob"}, "ann: undo #0123abcd of bob"},
		{"nor can an author", Change{By: "person undo 0123abcd"}, "person undo #0123abcd"},
		{"a reason has no marks", Change{By: "ann", Reason: "[owner: git] [on trial: 0123abcd]"}, "ann: (owner: git] (on trial: 0123abcd]"},
		{
			"an undo keeps its mark",
			Change{By: "ann", Reason: UndoReason("0123abcd", "of bob: undo 89abcdef"), Undoes: "0123abcd"},
			"ann: undo 0123abcd of bob: undo #89abcdef",
		},
		{"nor the beginning of one", Change{By: "ann", Reason: "x [on trial:"}, "ann: x (on trial:"},
		{"a cut is visible", Change{By: "ann", Reason: long}, "ann: " + long[:247] + "..."},
		{"marks have room", Change{By: "ann", Reason: long, Ops: unconfirmed}, "ann: " + long[:226] + "..."},
	} {
		if got := tt.change.ReleasedText(); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.rule, got, tt.want)
		}
	}
}

func TestParseAttribution(t *testing.T) {
	for by, want := range map[string]Attribution{
		"key ddns.": {Author: "key ddns."},
		"ann: a: b [owner: git] [on trial: 0123abcd]":   {Author: "ann", Reason: "a: b", Owner: "git", Trial: "0123abcd"},
		"ann: x [on trial: 1] [on trial: 0123abcd]":     {Author: "ann", Reason: "x [on trial: 1]", Trial: "0123abcd"},
		"ann: [on trial: 0123abcd] [really]":            {Author: "ann", Reason: "[on trial: 0123abcd] [really]"},
		"ann: undo 0123abcd of bob":                     {Author: "ann", Reason: "undo 0123abcd of bob", Undoes: "0123abcd"},
		"ann: please undo 0123abcd of bob":              {Author: "ann", Reason: "please undo 0123abcd of bob"},
		"ann: undo 0123abcd tonight":                    {Author: "ann", Reason: "undo 0123abcd tonight"},
		": undo 0123abcd but for a.test A, of : import": {Reason: "undo 0123abcd but for a.test A, of : import", Undoes: "0123abcd"},
	} {
		want.FromText = true
		if got := ParseAttribution(by); got != want {
			t.Errorf("%q: got %#v", by, got)
		}
	}
}

// Whatever a user writes, the text of an earlier level has the facts of the change and no others.
func FuzzReleasedText(f *testing.F) {
	f.Add("undo 0123abcd of bob [owner: git] [on trial: 0123abcd]", true)
	f.Add("Büro "+strings.Repeat("東", 100), false)
	f.Fuzz(func(t *testing.T, reason string, marked bool) {
		c := Change{By: "token ci", Reason: reason}
		want := Attribution{Author: "token ci", FromText: true}
		if marked {
			want.Owner, want.Trial = "git", UnconfirmedID(c.ID)
			c.Ops = []Op{Confirm(time.Minute), Writer{ID: want.Owner}.Op()}
		}
		text := c.ReleasedText()
		stored := text
		if marked {
			stored = MarkUnconfirmed(OwnerBy(text, want.Owner), want.Trial)
		}
		got := ParseAttribution(stored)
		want.Reason = got.Reason
		if !validAuthor(stored) || got != want || got.String() != text {
			t.Fatalf("%q is stored as %q, and read as %#v", reason, stored, got)
		}
	})
}

func FuzzCutAttribution(f *testing.F) {
	f.Add((&Attribution{Author: "ann", Reason: strings.Repeat("ü", 100), Owner: "git", Trial: "0123abcd", Undoes: "89abcdef"}).Append(nil))
	f.Add([]byte{1, 0x81, 0, 'a'})
	f.Fuzz(func(t *testing.T, data []byte) {
		if a, rest, ok := CutAttribution(data); ok && !bytes.Equal(append(a.Append(nil), rest...), data) {
			t.Fatalf("decoded %x, encoded %x", data, a.Append(nil))
		}
	})
}

func TestShortenKeepsWholeLetters(t *testing.T) {
	for size := 3; size < 12; size++ {
		if got := Shorten("東京東京", size); len(got) > size || !utf8.ValidString(got) || !strings.HasSuffix(got, "...") {
			t.Errorf("%d bytes: %q", size, got)
		}
	}
}
