package zonefile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Internationalized names are converted to their xn-- form. Escaped bytes are unchanged.
func TestInternationalizedNames(t *testing.T) {
	tests := []struct{ rule, in, want string }{
		{rule: "IDNA 2008: an umlaut", in: "müller.example", want: "xn--mller-kva.example."},
		{rule: "UTS 46: capitals and the full stop of other scripts", in: "MÜLLER。Example.", want: "xn--mller-kva.Example."},
		{rule: "IDNA 2008 keeps the sharp s", in: "straße.example", want: "xn--strae-oqa.example."},
		{rule: "a combining accent, as on macOS", in: "mu\u0308ller.example", want: "xn--mller-kva.example."},
		{rule: "below an underscore", in: "_dmarc.müller.example", want: "_dmarc.xn--mller-kva.example."},
		{rule: "a wildcard", in: "*.東京.example", want: "*.xn--1lqs71d.example."},
		{rule: "RFC 6763 4.1.1: a service instance name stays UTF-8", in: "Büro._ipp._tcp.example", want: `B\195\188ro._ipp._tcp.example.`},
		{rule: "RFC 8616: a DKIM selector is converted", in: "büro._domainkey.example", want: "xn--bro-hoa._domainkey.example."},
		{rule: "bytes escaped as \\DDD", in: `b\252ro.example`, want: `b\252ro.example.`},
		{rule: "ASCII", in: "www.example", want: "www.example."},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			name, err := ParseName(tt.in)
			require.NoError(t, err)
			assert.Equal(t, tt.want, name.String())

			var note string
			rr, err := ParseRR(tt.in+" A 192.0.2.1", LineOptions{Warn: func(s string) { note = s }})
			require.NoError(t, err)
			assert.Equal(t, name, rr.Name)
			assert.Equal(t, isASCII(tt.in), note == "", "note: %q", note)
		})
	}
}

func TestInvalidInternationalizedNames(t *testing.T) {
	tests := []struct{ name, in, wantErr string }{
		{name: "Latin-1", in: "m\xfcller.example", wantErr: "expected UTF-8"},
		{name: "a no-break space", in: "a\u00a0b.example", wantErr: "valid internationalized label"},
		{name: "a full-width backslash", in: "ü＼.example", wantErr: "valid internationalized label"},
		{name: "an escape next to an umlaut", in: `m\195ü.example`, wantErr: "without a backslash"},
		{name: "a right-to-left mark", in: "\u200f.example", wantErr: "valid internationalized label"},
		{name: "too long after the conversion", in: strings.Repeat("東", 63) + ".example", wantErr: "63"},
		{name: "a long service instance name", in: strings.Repeat("ü", 80) + "._ipp._tcp.test", wantErr: "63"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := ParseName(tt.in)

			assert.ErrorContains(t, err, tt.wantErr)
		})
	}
}

func TestInternationalizedNamesInFile(t *testing.T) {
	var got []string
	var warnings []string
	_, err := Read(strings.NewReader("$ORIGIN müller.example.\n$TTL 60\n@ SOA ns h 1 2 3 4 5\nbüro CNAME www.東京.example.\n"),
		Options{Name: "z", Warn: func(w Warning) { warnings = append(warnings, w.String()) }},
		func(rr RR) error { got = append(got, rr.Name.String()+" "+FormatRData(rr.Type, rr.Data)); return nil })

	require.NoError(t, err)
	require.Len(t, got, 2)
	assert.Equal(t, "xn--bro-hoa.xn--mller-kva.example. www.xn--1lqs71d.example.", got[1])

	text := "z: 2 non-ASCII names were converted to their xn-- form; for example, büro is xn--bro-hoa.xn--mller-kva.example."
	assert.Equal(t, []string{text}, warnings)
}

// A text in another encoding or with a no-break space is kept with a warning.
func TestTextWarnings(t *testing.T) {
	tests := []struct{ name, text, want string }{
		{
			name: "Latin-1",
			text: "a TXT \"Zo\xeb\"\nb TXT \"\xeb\"\n",
			want: `z:4:7: the text "Zo\xeb" is not UTF-8; its bytes are stored unchanged; similar warnings omitted: 1`,
		},
		{
			name: "a no-break space",
			text: "a TXT \"v=spf1\u00a0-all\"\n",
			want: `z:4:7: the text "v=spf1\u00a0-all" has a no-break space (U+00A0) instead of a space`,
		},
		{name: "Latin-1 only in a comment", text: "a TXT \"Zoë\"\n; Zo\xeb\n", want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := ""
			_, err := Read(strings.NewReader("$ORIGIN a.\n$TTL 60\n@ SOA ns h 1 2 3 4 5\n"+tt.text),
				Options{Name: "z", Warn: func(w Warning) { got += w.String() }}, nil)

			require.NoError(t, err)
			assert.Equal(t, tt.want, got)
		})
	}
}

// Punycode takes quadratic time, so lengths are checked first. Valid names with a long text pass.
func TestLengthsAreCheckedBeforeConversion(t *testing.T) {
	distinct := func(n int) string {
		var b strings.Builder
		for i := range n {
			b.WriteRune(rune(0x4e00 + i))
		}
		return b.String()
	}

	tests := []struct{ rule, name, problem string }{
		{rule: "a long label", name: distinct(64) + ".test", problem: "a label of at most 63 bytes"},
		{rule: "a long name", name: strings.Repeat(distinct(10)+".", 200), problem: "a name of at most 255 bytes"},
		{rule: "decomposed characters", name: strings.Repeat("u\u0308", 50) + ".test", problem: ""},
		{rule: "characters that the mapping removes", name: "b\u00fc" + strings.Repeat("\u00ad", 100) + "ro.test", problem: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			_, problem := ToASCII(tt.name)

			if tt.problem == "" {
				assert.Empty(t, problem)
			} else {
				assert.Contains(t, problem, tt.problem)
			}
		})
	}
}
