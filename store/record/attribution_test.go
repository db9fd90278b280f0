package record

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReleasedText(t *testing.T) {
	long := strings.Repeat("x", 300)
	unconfirmed := []Op{Confirm(time.Minute)}
	tests := []struct {
		rule   string
		change Change
		want   string
	}{
		{rule: "plain text stays", change: Change{By: "ann", Reason: `undo "it" [ok]`}, want: `ann: undo "it" [ok]`},
		{rule: "other letters are escaped", change: Change{By: "ann", Reason: "Büro"}, want: `ann: B\u00fcro`},
		{
			rule:   "a reason cannot imitate an undo",
			change: Change{By: "ann", Reason: "undo 0123abcd of bob"},
			want:   "ann: undo #0123abcd of bob",
		},
		{rule: "nor can an author", change: Change{By: "person undo 0123abcd"}, want: "person undo #0123abcd"},
		{
			rule:   "a reason has no marks",
			change: Change{By: "ann", Reason: "[owner: git] [on trial: 0123abcd]"},
			want:   "ann: (owner: git] (on trial: 0123abcd]",
		},
		{
			rule:   "an undo keeps its mark",
			change: Change{By: "ann", Reason: UndoReason("0123abcd", "of bob: undo 89abcdef"), Undoes: "0123abcd"},
			want:   "ann: undo 0123abcd of bob: undo #89abcdef",
		},
		{rule: "nor the beginning of one", change: Change{By: "ann", Reason: "x [on trial:"}, want: "ann: x (on trial:"},
		{rule: "a cut is visible", change: Change{By: "ann", Reason: long}, want: "ann: " + long[:247] + "..."},
		{rule: "marks have room", change: Change{By: "ann", Reason: long, Ops: unconfirmed}, want: "ann: " + long[:226] + "..."},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			assert.Equal(t, tt.want, tt.change.ReleasedText())
		})
	}
}

func TestParseAttribution(t *testing.T) {
	tests := map[string]Attribution{
		"key ddns.": {Author: "key ddns."},
		"ann: a: b [owner: git] [on trial: 0123abcd]":   {Author: "ann", Reason: "a: b", Owner: "git", UnconfirmedID: "0123abcd"},
		"ann: x [on trial: 1] [on trial: 0123abcd]":     {Author: "ann", Reason: "x [on trial: 1]", UnconfirmedID: "0123abcd"},
		"ann: [on trial: 0123abcd] [really]":            {Author: "ann", Reason: "[on trial: 0123abcd] [really]"},
		"ann: undo 0123abcd of bob":                     {Author: "ann", Reason: "undo 0123abcd of bob", Undoes: "0123abcd"},
		"ann: please undo 0123abcd of bob":              {Author: "ann", Reason: "please undo 0123abcd of bob"},
		"ann: undo 0123abcd tonight":                    {Author: "ann", Reason: "undo 0123abcd tonight"},
		": undo 0123abcd but for a.test A, of : import": {Reason: "undo 0123abcd but for a.test A, of : import", Undoes: "0123abcd"},
	}

	for by, want := range tests {
		want.FromText = true
		assert.Equal(t, want, ParseAttribution(by), "%q", by)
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
			want.Owner = "git"
			want.UnconfirmedID = UnconfirmedID(c.ID)
			c.Ops = []Op{Confirm(time.Minute), Writer{ID: want.Owner}.Op()}
		}

		text := c.ReleasedText()
		stored := text
		if marked {
			stored = MarkUnconfirmed(OwnerBy(text, want.Owner), want.UnconfirmedID)
		}

		got := ParseAttribution(stored)
		want.Reason = got.Reason
		require.True(t, validAuthor(stored))
		require.Equal(t, want, got)
		require.Equal(t, text, got.String())
	})
}

func FuzzCutAttribution(f *testing.F) {
	full := Attribution{Author: "ann", Reason: strings.Repeat("ü", 100), Owner: "git", UnconfirmedID: "0123abcd", Undoes: "89abcdef"}
	f.Add(full.Append(nil))
	f.Add([]byte{1, 0x81, 0, 'a'})
	f.Fuzz(func(t *testing.T, data []byte) {
		a, rest, ok := CutAttribution(data)
		if ok {
			require.Equal(t, data, append(a.Append(nil), rest...))
		}
	})
}

func TestShortenKeepsWholeLetters(t *testing.T) {
	for size := 3; size < 12; size++ {
		got := Shorten("東京東京", size)

		assert.LessOrEqual(t, len(got), size)
		assert.True(t, utf8.ValidString(got), got)
		assert.True(t, strings.HasSuffix(got, "..."), got)
	}
}

func TestFirstWordOfAuthorMakesChangeRoutine(t *testing.T) {
	tests := []struct {
		author string
		want   bool
	}{
		{author: "key dhcp.", want: true},
		{author: "principal PC1$@EXAMPLE.ORG", want: true},
		{author: "update from 192.0.2.7", want: true},
		{author: "lease expired", want: true},
		{author: "reverse=auto", want: true},
		{author: "reverse=auto: with a reason", want: true},
		{author: ""},
		{author: SignerAuthor},
		{author: "token key"},
		{author: "person lease"},
		{author: "user root: key rotation"},
		{author: "keys"},
	}
	for _, test := range tests {
		assert.Equal(t, test.want, IsRoutineAuthor(test.author), "%q", test.author)
	}
}
