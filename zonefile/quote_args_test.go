package zonefile_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/zonefile"
)

// QuoteArgs restores the meaning of arguments after the shell has removed their quotes. | separates
// the arguments.
func TestQuoteArgs(t *testing.T) {
	for _, tt := range []struct{ rule, args, want string }{
		{"a text with spaces", "x.a|TXT|hello world", `"hello world"`},
		{"words are one text", "x.a|TXT|v=spf1|mx|-all", `"v=spf1 mx -all"`},
		{"words with a comment character are one text", "x.a|TXT|v=DMARC1|;|p=none", `"v=DMARC1 ; p=none"`},
		{"a text with a semicolon", "x.a|300|TXT|v=DMARC1; p=none", `"v=DMARC1; p=none"`},
		{"arguments with spaces are separate strings", "x.a|TXT|foo|bar baz", `"foo" "bar baz"`},
		{"quoted strings", `x.a|TXT|"a b" "c d"`, `"a b" "c d"`},
		{"quoted and unquoted strings", `x.a|TXT|"a b"|c`, `"a b" "c"`},
		{"quotes within a text", `x.a|TXT|say "hi"|there`, `"say \"hi\"" "there"`},
		{"a backslash is literal", `x.a|TXT|a\b c`, `"a\\b c"`},
		{
			"a CAA with parameters (RFC 8659 4.2)", "x.a|CAA|0|issue|ca.test; accounturi=https://ca.test/1",
			`0 issue "ca.test; accounturi=https://ca.test/1"`,
		},
		{"a CAA without a space", "x.a|CAA|0|issue|ca.test;validationmethods=dns-01", `0 issue "ca.test;validationmethods=dns-01"`},
		{"a CAA that forbids issuance", "x.a|CAA|0|issue|;", `0 issue ";"`},
		{"all rdata in one argument", `x.a|CAA|0 issue "ca.test; a=b"`, `0 issue "ca.test; a=b"`},
		{"all rdata in one argument, missing quotes", "x.a|CAA|0 issue ca.test; a=b", "expected the end"},
		{"a URI", "x.a|URI|10|1|https://a.test/x;y", `10 1 "https://a.test/x;y"`},
		{"a HINFO", "x.a|HINFO|a;b|Linux 6", `"a;b" "Linux 6"`},
		{"a NAPTR", "x.a|NAPTR|1|2|u|E2U+sip|!^.*$!sip:a@b.test;c!|.", `1 2 "u" "E2U+sip" "!^.*$!sip:a@b.test;c!" .`},
		{"an MX in one argument", "x.a|MX|5 mail.test", "5 mail.test."},
		{"a ; in a name is part of it", "x.a|CNAME|a;b.test", `a\;b.test.`},
		{"a comment after the rdata", "x.a|A|192.0.2.1|;|old", "192.0.2.1"},
		{"a JSON list", `x.a|MX|["a.", 5]`, "5 a."},
		{"the generic form (RFC 3597)", `x.a|TYPE65280|\#|2|abcd`, `\# 2 abcd`},
	} {
		line := strings.Join(zonefile.QuoteArgs(strings.Split(tt.args, "|")), " ")
		rr, err := zonefile.ParseRR(line, zonefile.LineOptions{})
		got := ""
		if err != nil {
			got = err.Error()
		} else {
			got = zonefile.FormatRData(rr.Type, rr.Data)
		}
		if !strings.HasPrefix(got, tt.want) && (err == nil || !strings.Contains(got, tt.want)) {
			t.Errorf("%s: %s becomes %s, %s", tt.rule, tt.args, line, got)
		}
	}
}

// An unquoted text that is cut off by a comment causes a warning.
func TestTextCutOffByCommentWarns(t *testing.T) {
	for text, want := range map[string]string{
		"x.a TXT v=DMARC1 ; p=none":   "the text ends before the ;, which starts a comment; in quotes it is part of the text",
		"x.a TXT v=DMARC1; p=none":    "",
		`x.a TXT "v=DMARC1" ; a note`: "",
	} {
		got := ""
		if _, err := zonefile.ParseRR(text, zonefile.LineOptions{Warn: func(what string) { got += what }}); err != nil || got != want {
			t.Errorf("%s: warned %q, error %v; want %q", text, got, err, want)
		}
	}
}
