package route

import (
	"encoding/hex"
	"encoding/json"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

func TestJSONReader(t *testing.T) {
	for _, tt := range []struct{ rule, body, want string }{
		{"byte order mark", "\ufeff{}", "begins with a byte order mark"},
		{"UTF-16", "\xff\xfe{\x00}\x00", "begins with a byte order mark"},
		{"Latin-1", "{\"a\":\n \"Gr\xfc\xdfe\"}", "line 2, column 5: the text is not UTF-8: byte 0xFC, which is ü in ISO 8859-1"},
		{"incomplete character", "{\"a\": \"\xc3\"}", "line 1, column 8: the text is not UTF-8: byte 0xC3"},
		{"high surrogate only", `{"a": "\ud83dx"}`, "unpaired surrogate"},
		{"low surrogate only", `{"a": "\ude00"}`, "unpaired surrogate"},
		{"high surrogate before another escape", `{"a": "\ud83d\n"}`, "unpaired surrogate"},
		{"high surrogate at the end", `{"a": "\ud83d"}`, "unpaired surrogate"},
		{"duplicate member", `{"ttl": 300, "name": "x", "ttl": 60}`, `line 1, column 27: duplicate member "ttl"`},
		{"in a nested list", `[{"a": 1}, {"b": [1, {"a": 1}], "b": 2}]`, `duplicate member "b"`},
		{"different case, which the decoder ignores", `{"TTL": 300, "ttl": 60}`, `duplicate member "ttl"`},
		{"written with an escape", `{"a": 300, "\u0061": 60}`, `duplicate member "a"`},
		{
			"same name in different objects",
			`{"a": {"a": "a", "b": ["a", "a"]}, "b": [{"a": 1}, {"a": 1}, {}], "c": "\"a\": 1, \"a\": 2"}`, "",
		},
		{"any character", `{"a": "Grüße 😀 \ud83d\ude00 \ufffd � \\ud83d \" \\"}`, ""},
		{"the decoder reports a syntax error", `}{"a"`, "invalid character"},
		{"nothing", "", "EOF"},
	} {
		var v any
		for how, err := range map[string]error{
			"whole":        json.NewDecoder(NewJSONReader(strings.NewReader(tt.body))).Decode(&v),
			"byte by byte": json.NewDecoder(NewJSONReader(iotest.OneByteReader(strings.NewReader(tt.body)))).Decode(&v),
		} {
			if (tt.want == "" && err != nil) || (tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want))) {
				t.Errorf("%s, %s: got %v, want %q", tt.rule, how, err, tt.want)
			}
		}
	}
}

func TestMarshalText(t *testing.T) {
	for text, ok := range map[string]bool{
		"Grüße": true, "\ufffd": true, `\ufffd`: true, `\\ufffd`: true, "Gr\xfc\xdfe": false, "\\\xfc": false, "\ufffd\xfc": false,
	} {
		b, err := MarshalValidUTF8(map[string]string{"a": text})
		if (err == nil) != ok {
			t.Errorf("MarshalValidUTF8(%q) = %s, %v; want success: %t", text, b, err, ok)
		}
	}
}

type rawText struct{ text string }

func (r *rawText) MarshalText() ([]byte, error) { return []byte(r.text), nil }

type hexText string

func (h hexText) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, []byte(h)), nil }

func TestMarshalChecksExactlyTheEncodedStrings(t *testing.T) {
	type embedded struct{ Comment *string }
	type body struct {
		embedded
		Ignored string `json:"-"`
		private string
	}
	latin1 := "Gr\xfcn"
	binaryName := record.MustName(`\252.test.`)

	for name, v := range map[string]any{
		"an embedded pointer": &body{embedded: embedded{&latin1}},
		"a nested list":       []any{1, [1][]string{{"a", latin1}}},
		"marshaled text":      []*rawText{nil, {latin1}},
		"a key":               map[string]int{latin1: 1},
		"an access rule":      access.Rule{Zone: binaryName, Group: latin1},
	} {
		if b, err := MarshalValidUTF8(v); err == nil || !strings.Contains(err.Error(), `invalid UTF-8 after "Gr"`) {
			t.Errorf("%s: got %s, %v; want an error about UTF-8", name, b, err)
		}
	}

	for name, v := range map[string]any{
		"nil":                   nil,
		"omitted fields":        body{Ignored: latin1, private: latin1},
		"marshaled text":        hexText(latin1),
		"bytes":                 []byte(latin1),
		"a name in wire format": access.Rule{Zones: []record.Name{binaryName}},
	} {
		if _, err := MarshalValidUTF8(v); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
