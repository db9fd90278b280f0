package zonefile

import (
	"strings"
	"testing"
)

// Internationalized names are converted to their xn-- form. Escaped bytes are unchanged.
func TestInternationalizedNames(t *testing.T) {
	for _, tt := range []struct{ rule, in, want string }{
		{"IDNA 2008: an umlaut", "müller.example", "xn--mller-kva.example."},
		{"UTS 46: capitals and the full stop of other scripts", "MÜLLER。Example.", "xn--mller-kva.Example."},
		{"IDNA 2008 keeps the sharp s", "straße.example", "xn--strae-oqa.example."},
		{"a combining accent, as on macOS", "mu\u0308ller.example", "xn--mller-kva.example."},
		{"below an underscore", "_dmarc.müller.example", "_dmarc.xn--mller-kva.example."},
		{"a wildcard", "*.東京.example", "*.xn--1lqs71d.example."},
		{"RFC 6763 4.1.1: a service instance name stays UTF-8", "Büro._ipp._tcp.example", `B\195\188ro._ipp._tcp.example.`},
		{"RFC 8616: a DKIM selector is converted", "büro._domainkey.example", "xn--bro-hoa._domainkey.example."},
		{"bytes escaped as \\DDD", `b\252ro.example`, `b\252ro.example.`},
		{"ASCII", "www.example", "www.example."},
	} {
		name, err := ParseName(tt.in)
		if err != nil || name.String() != tt.want {
			t.Errorf("%s: got %v, %v; want %s", tt.rule, name, err, tt.want)
		}
		var note string
		rr, err := ParseRR(tt.in+" A 192.0.2.1", LineOptions{Warn: func(s string) { note = s }})
		if err != nil || rr.Owner != name || (note == "") != isASCII(tt.in) {
			t.Errorf("%s: a line has %v, %v, note %q", tt.rule, rr.Owner, err, note)
		}
	}
	for in, want := range map[string]string{
		"m\xfcller.example":                         "expected UTF-8",
		"a\u00a0b.example":                          "valid internationalized label",
		"ü＼.example":                                "valid internationalized label",
		`m\195ü.example`:                            "without a backslash",
		"\u200f.example":                            "valid internationalized label",
		strings.Repeat("東", 63) + ".example":        "",
		strings.Repeat("ü", 80) + "._ipp._tcp.test": "63",
	} {
		if name, err := ParseName(in); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, %v; want %q", in, name, err, want)
		}
	}
}

func TestInternationalizedNamesInFile(t *testing.T) {
	var got []string
	var warned []string
	_, err := Read(strings.NewReader("$ORIGIN müller.example.\n$TTL 60\n@ SOA ns h 1 2 3 4 5\nbüro CNAME www.東京.example.\n"),
		Options{Name: "z", Warn: func(w Warning) { warned = append(warned, w.String()) }},
		func(rr RR) error { got = append(got, rr.Owner.String()+" "+FormatRData(rr.Type, rr.Data)); return nil })
	want := "xn--bro-hoa.xn--mller-kva.example. www.xn--1lqs71d.example."
	if err != nil || len(got) != 2 || got[1] != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	text := "z: 2 non-ASCII names were converted to their xn-- form; for example, büro is xn--bro-hoa.xn--mller-kva.example."
	if len(warned) != 1 || warned[0] != text {
		t.Errorf("warned %q, want %q", warned, text)
	}
}

// A text in another encoding or with a no-break space is kept with a warning.
func TestTextWarnings(t *testing.T) {
	for _, tt := range []struct{ text, want string }{
		{
			"a TXT \"Zo\xeb\"\nb TXT \"\xeb\"\n",
			`z:4:7: the text "Zo\xeb" is not UTF-8; its bytes are stored unchanged; similar warnings omitted: 1`,
		},
		{"a TXT \"v=spf1\u00a0-all\"\n", `z:4:7: the text "v=spf1\u00a0-all" has a no-break space (U+00A0) instead of a space`},
		{"a TXT \"Zoë\"\n; Zo\xeb\n", ""},
	} {
		got := ""
		_, err := Read(strings.NewReader("$ORIGIN a.\n$TTL 60\n@ SOA ns h 1 2 3 4 5\n"+tt.text),
			Options{Name: "z", Warn: func(w Warning) { got += w.String() }}, nil)
		if err != nil || got != tt.want {
			t.Errorf("%q: warned %s, %v; want %s", tt.text, got, err, tt.want)
		}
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

	for _, tt := range []struct{ rule, name, problem string }{
		{"a long label", distinct(64) + ".test", "a label of at most 63 bytes"},
		{"a long name", strings.Repeat(distinct(10)+".", 200), "a name of at most 255 bytes"},
		{"decomposed characters", strings.Repeat("u\u0308", 50) + ".test", ""},
		{"characters that the mapping removes", "b\u00fc" + strings.Repeat("\u00ad", 100) + "ro.test", ""},
	} {
		_, problem := ToASCII(tt.name)
		if !strings.Contains(problem, tt.problem) || (problem == "") != (tt.problem == "") {
			t.Errorf("%s: got the problem %q, want %q", tt.rule, problem, tt.problem)
		}
	}
}
