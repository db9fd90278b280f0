package config

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestStrictJSON(t *testing.T) {
	for _, tt := range []struct{ name, in, want string }{
		{"nothing to do", `{"a": [1, 2]}`, `{"a": [1, 2]}`},
		{"comments", "// a\n{\"a\": 1, # b\n/* c\n d */ \"b\": 2} // e", "    \n{\"a\": 1,    \n    \n      \"b\": 2}     "},
		{"trailing commas", "{\"a\": [1, 2,], \"b\": {\"c\": \"d\" , // e\n },}", "{\"a\": [1, 2 ], \"b\": {\"c\": \"d\"       \n } }"},
		{"strings are unchanged", `{"a": "http://x/#y", "b\",]": "/* ,}"}`, `{"a": "http://x/#y", "b\",]": "/* ,}"}`},
		{"commas without a value remain", `[,] {,} [1,,]`, `[,] {,} [1,,]`},
		{"an unterminated comment remains", `{"a": 1} /* b`, `{"a": 1} /* b`},
		{"an unterminated string", `{"a": "\`, `{"a": "\`},
	} {
		if got := string(strictJSON([]byte(tt.in))); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// Comments, encodings and line endings do not change the result or the positions in errors.
func TestTextEncodings(t *testing.T) {
	want, err := Parse([]byte(minimalFile), "")
	if err != nil {
		t.Fatal(err)
	}
	commented := "// our nodes\n" + strings.Replace(minimalFile, "}\n  }\n}", "}, # the last\n  },\n}", 1)
	var wide []byte
	for _, u := range utf16.Encode([]rune("\ufeff" + commented)) {
		wide = append(wide, byte(u), byte(u>>8))
	}
	for name, text := range map[string]string{
		"comments and trailing commas": commented,
		"a byte order mark":            "\ufeff" + minimalFile,
		"UTF-16 and comments":          string(wide),
		"CR LF":                        strings.ReplaceAll(commented, "\n", "\r\n"),
		"CR":                           strings.ReplaceAll(commented, "\n", "\r"),
	} {
		if got, err := Parse([]byte(text), "f"); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
	_, err = Parse([]byte("# Zo\xeb\n{\"cluster\": \"Zo\xeb\"}"), "f")
	if err == nil || !strings.Contains(err.Error(), "line 2, column 16: the text is not UTF-8") {
		t.Errorf("a code page: got %v", err)
	}
	if _, err := Parse([]byte("# one\n{ /* two */ nodes"), "f"); err == nil || !strings.Contains(err.Error(), "line 2, column 13") {
		t.Errorf("got %v, want an error in line 2, column 13", err)
	}
}

func FuzzStrictJSON(f *testing.F) {
	for _, s := range []string{minimalFile, `{"a": "//", }`, "[1, /* 2 */ ]", `"\`, "/**/", "#"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		got := strictJSON([]byte(s))
		if len(got) != len(s) {
			t.Fatalf("%q became %q: another length", s, got)
		}
		if json.Valid([]byte(s)) && string(got) != s {
			t.Errorf("%q is JSON and became %q", s, got)
		}
	})
}
