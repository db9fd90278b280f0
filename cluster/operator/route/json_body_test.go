package route

import (
	"encoding/hex"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

func TestJSONReader(t *testing.T) {
	tests := []struct{ rule, body, want string }{
		{rule: "byte order mark", body: "\ufeff{}", want: "begins with a byte order mark"},
		{rule: "UTF-16", body: "\xff\xfe{\x00}\x00", want: "begins with a byte order mark"},
		{
			rule: "Latin-1",
			body: "{\"a\":\n \"Gr\xfc\xdfe\"}",
			want: "line 2, column 5: the text is not UTF-8: byte 0xFC, which is ü in ISO 8859-1",
		},
		{rule: "incomplete character", body: "{\"a\": \"\xc3\"}", want: "line 1, column 8: the text is not UTF-8: byte 0xC3"},
		{rule: "high surrogate only", body: `{"a": "\ud83dx"}`, want: "unpaired surrogate"},
		{rule: "low surrogate only", body: `{"a": "\ude00"}`, want: "unpaired surrogate"},
		{rule: "high surrogate before another escape", body: `{"a": "\ud83d\n"}`, want: "unpaired surrogate"},
		{rule: "high surrogate at the end", body: `{"a": "\ud83d"}`, want: "unpaired surrogate"},
		{rule: "duplicate member", body: `{"ttl": 300, "name": "x", "ttl": 60}`, want: `line 1, column 27: duplicate member "ttl"`},
		{rule: "in a nested list", body: `[{"a": 1}, {"b": [1, {"a": 1}], "b": 2}]`, want: `duplicate member "b"`},
		{rule: "different case, which the decoder ignores", body: `{"TTL": 300, "ttl": 60}`, want: `duplicate member "ttl"`},
		{rule: "written with an escape", body: `{"a": 300, "\u0061": 60}`, want: `duplicate member "a"`},
		{
			rule: "same name in different objects",
			body: `{"a": {"a": "a", "b": ["a", "a"]}, "b": [{"a": 1}, {"a": 1}, {}], "c": "\"a\": 1, \"a\": 2"}`,
			want: "",
		},
		{rule: "any character", body: `{"a": "Grüße 😀 \ud83d\ude00 \ufffd � \\ud83d \" \\"}`, want: ""},
		{rule: "the decoder reports a syntax error", body: `}{"a"`, want: "invalid character"},
		{rule: "nothing", body: "", want: "EOF"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			var v any
			for how, err := range map[string]error{
				"whole":        json.NewDecoder(NewJSONReader(strings.NewReader(tt.body))).Decode(&v),
				"byte by byte": json.NewDecoder(NewJSONReader(iotest.OneByteReader(strings.NewReader(tt.body)))).Decode(&v),
			} {
				if tt.want == "" {
					assert.NoError(t, err, how)
				} else {
					assert.ErrorContains(t, err, tt.want, how)
				}
			}
		})
	}
}

// The rest of such a body has not been checked, so the decoder must not get it.
func TestJSONReaderEndsAtAFailedRead(t *testing.T) {
	source := iotest.TimeoutReader(io.MultiReader(strings.NewReader(`{"a": 1,`), strings.NewReader(`"a": 2}`)))

	err := json.NewDecoder(NewJSONReader(source)).Decode(new(any))

	assert.ErrorIs(t, err, iotest.ErrTimeout)
}

func TestJSONReaderPassesOnWhatFollowsTheValue(t *testing.T) {
	body := `{"a": 1}` + strings.Repeat(" ", 10_000) + "rest"

	assert.NoError(t, iotest.TestReader(NewJSONReader(strings.NewReader(body)), []byte(body)))
}

func TestMarshalWritesTheBytesOfEncodingJSON(t *testing.T) {
	body := struct {
		Text        string
		List        []string
		Bytes       []byte
		Map         map[string]int
		Zero        int `json:",omitempty"`
		Duration    time.Duration
		Fingerprint [2]byte
	}{Text: "<a&b>\u2028", Map: map[string]int{"b": 1, "a": 2}, Duration: time.Second}

	b, err := MarshalValidUTF8(body)

	require.NoError(t, err)
	const want = `{"Text":"\u003ca\u0026b\u003e\u2028","List":null,"Bytes":null,"Map":{"a":2,"b":1},` +
		`"Duration":1000000000,"Fingerprint":[0,0]}`
	assert.Equal(t, want, string(b)) //nolint:testifylint // the bytes must be equal, not only their meaning
}

func TestMarshalNamesTheMemberWithInvalidUTF8(t *testing.T) {
	_, err := MarshalValidUTF8(map[string]any{"rules": []access.Rule{{Zone: record.Root, Group: "Gr\xfcn"}}})

	assert.EqualError(t, err, `cannot send invalid UTF-8 in "/rules/0/group"; save or enter the text as UTF-8`)
}

func TestMarshalPassesOnOtherErrors(t *testing.T) {
	_, err := MarshalValidUTF8(access.Rule{Zone: "a.test"})

	assert.ErrorContains(t, err, "not in wire format")
}

func TestMarshalText(t *testing.T) {
	for text, ok := range map[string]bool{
		"Grüße": true, "\ufffd": true, `\ufffd`: true, `\\ufffd`: true, "Gr\xfc\xdfe": false, "\\\xfc": false, "\ufffd\xfc": false,
	} {
		b, err := MarshalValidUTF8(map[string]string{"a": text})
		assert.Equal(t, ok, err == nil, "MarshalValidUTF8(%q) = %s, %v; want success: %t", text, b, err, ok)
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
		b, err := MarshalValidUTF8(v)
		assert.ErrorContains(t, err, "cannot send invalid UTF-8", "%s: got %s, %v; want an error about UTF-8", name, b, err)
	}

	for name, v := range map[string]any{
		"nil":                   nil,
		"omitted fields":        body{Ignored: latin1, private: latin1},
		"marshaled text":        hexText(latin1),
		"bytes":                 []byte(latin1),
		"a name in wire format": access.Rule{Zones: []record.Name{binaryName}},
	} {
		_, err := MarshalValidUTF8(v)
		assert.NoError(t, err, name)
	}
}
