package zonefile_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/zonefile"
)

// QuoteArgs restores the meaning of arguments after the shell has removed their quotes. | separates
// the arguments.
func TestQuoteArgs(t *testing.T) {
	tests := []struct{ rule, args, want string }{
		{rule: "a text with spaces", args: "x.a|TXT|hello world", want: `"hello world"`},
		{rule: "words are one text", args: "x.a|TXT|v=spf1|mx|-all", want: `"v=spf1 mx -all"`},
		{rule: "words with a comment character are one text", args: "x.a|TXT|v=DMARC1|;|p=none", want: `"v=DMARC1 ; p=none"`},
		{rule: "a text with a semicolon", args: "x.a|300|TXT|v=DMARC1; p=none", want: `"v=DMARC1; p=none"`},
		{rule: "arguments with spaces are separate strings", args: "x.a|TXT|foo|bar baz", want: `"foo" "bar baz"`},
		{rule: "quoted strings", args: `x.a|TXT|"a b" "c d"`, want: `"a b" "c d"`},
		{rule: "quoted and unquoted strings", args: `x.a|TXT|"a b"|c`, want: `"a b" "c"`},
		{rule: "quotes within a text", args: `x.a|TXT|say "hi"|there`, want: `"say \"hi\"" "there"`},
		{rule: "a backslash is literal", args: `x.a|TXT|a\b c`, want: `"a\\b c"`},
		{
			rule: "a CAA with parameters (RFC 8659 4.2)",
			args: "x.a|CAA|0|issue|ca.test; accounturi=https://ca.test/1",
			want: `0 issue "ca.test; accounturi=https://ca.test/1"`,
		},
		{
			rule: "a CAA without a space",
			args: "x.a|CAA|0|issue|ca.test;validationmethods=dns-01",
			want: `0 issue "ca.test;validationmethods=dns-01"`,
		},
		{rule: "a CAA that forbids issuance", args: "x.a|CAA|0|issue|;", want: `0 issue ";"`},
		{rule: "all rdata in one argument", args: `x.a|CAA|0 issue "ca.test; a=b"`, want: `0 issue "ca.test; a=b"`},
		{rule: "a URI", args: "x.a|URI|10|1|https://a.test/x;y", want: `10 1 "https://a.test/x;y"`},
		{rule: "a HINFO", args: "x.a|HINFO|a;b|Linux 6", want: `"a;b" "Linux 6"`},
		{rule: "a NAPTR", args: "x.a|NAPTR|1|2|u|E2U+sip|!^.*$!sip:a@b.test;c!|.", want: `1 2 "u" "E2U+sip" "!^.*$!sip:a@b.test;c!" .`},
		{rule: "an MX in one argument", args: "x.a|MX|5 mail.test", want: "5 mail.test."},
		{rule: "a ; in a name is part of it", args: "x.a|CNAME|a;b.test", want: `a\;b.test.`},
		{rule: "a comment after the rdata", args: "x.a|A|192.0.2.1|;|old", want: "192.0.2.1"},
		{rule: "a JSON list", args: `x.a|MX|["a.", 5]`, want: "5 a."},
		{rule: "the generic form (RFC 3597)", args: `x.a|TYPE65280|\#|2|abcd`, want: `\# 2 abcd`},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			line := strings.Join(zonefile.QuoteArgs(strings.Split(tt.args, "|")), " ")

			rr, err := zonefile.ParseRR(line, zonefile.LineOptions{})
			require.NoError(t, err, line)
			assert.Equal(t, tt.want, zonefile.FormatRData(rr.Type, rr.Data))
		})
	}
}

func TestRDataInOneArgumentNeedsItsOwnQuotes(t *testing.T) {
	line := strings.Join(zonefile.QuoteArgs([]string{"x.a", "CAA", "0 issue ca.test; a=b"}), " ")

	_, err := zonefile.ParseRR(line, zonefile.LineOptions{})

	assert.ErrorContains(t, err, "expected the end")
}

// An unquoted text that is cut off by a comment causes a warning.
func TestTextCutOffByCommentWarns(t *testing.T) {
	tests := map[string]string{
		"x.a TXT v=DMARC1 ; p=none":   "the text ends before the ;, which starts a comment; in quotes it is part of the text",
		"x.a TXT v=DMARC1; p=none":    "",
		`x.a TXT "v=DMARC1" ; a note`: "",
	}

	for text, want := range tests {
		t.Run(text, func(t *testing.T) {
			warnings := ""
			_, err := zonefile.ParseRR(text, zonefile.LineOptions{Warn: func(what string) { warnings += what }})

			require.NoError(t, err)
			assert.Equal(t, want, warnings)
		})
	}
}
