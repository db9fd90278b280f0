package api

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestReplacementMatchesWholeAddressesAndWords(t *testing.T) {
	for _, tt := range []struct{ rule, old, new, text, want string }{
		{"an address", "192.0.2.1", "X", "192.0.2.1", "X"},
		{"no longer address", "192.0.2.1", "X", "192.0.2.10 1192.0.2.1", "192.0.2.10 1192.0.2.1"},
		{"no labels of a name", "192.0.2.1", "X", "192.0.2.1.example. a.192.0.2.1", "192.0.2.1.example. a.192.0.2.1"},
		{"SPF", "192.0.2.1", "X", `"v=spf1 ip4:192.0.2.1/32 -ip4:192.0.2.1"`, `"v=spf1 ip4:X/32 -ip4:X"`},
		{"a pool and hints", "192.0.2.1", "X", "192.0.2.1*2 ipv4hint=192.0.2.9,192.0.2.1", "X*2 ipv4hint=192.0.2.9,X"},
		{"any notation", "2001:DB8:0::1", "X", `2001:db8::1 "IP6:2001:0db8::1/128 2001:db8::1."`, `X "IP6:X/128 X."`},
		{"no longer IPv6 address", "2001:db8::1", "X", "2001:db8::1:5 2001:db8::10", "2001:db8::1:5 2001:db8::10"},
		{"an address that ends with colons", "2001:db8::", "X", "ip6:2001:db8::/32", "ip6:X/32"},
		{"a name in any case", "Mail.example.net", "mx.test", "10 mail.EXAMPLE.net.", "10 mx.test."},
		{"the end of a name, not its start", "example.com", "x.test", "example.com.au. a.example.com.", "example.com.au. a.x.test."},
		{"the start of an address", "192.0.2", "198.51.100", "192.0.2.7", "198.51.100.7"},
		{"a final dot is not doubled", "mail.example.net", "mx.test.", "10 mail.example.net.", "10 mx.test."},
		{"no part of a word", "mail", "X", "gmail mail-2 mail_ mailü mail.", "gmail mail-2 mail_ mailü X."},
		{"a match inside a rejected one", "a a", "X", "ba a a", "ba X"},
		{"no pattern", "a.*", "$0", "ab a.*", "ab $0"},
		{"the new text is not searched", "a", "a a", "a a", "a a a a"},
	} {
		r, err := newReplacement(tt.old, tt.new)
		if err != nil {
			t.Fatalf("%s: want no error, got %v", tt.rule, err)
		}
		if got, hasMatch := r.apply(tt.text); got != tt.want || hasMatch != (tt.text != tt.want) {
			t.Errorf("%s: got %q with match=%t, want %q", tt.rule, got, hasMatch, tt.want)
		}
	}
}

func TestParseReplacesInTypedRecords(t *testing.T) {
	a := newTestAPI(t, record.LatestLevel())
	body := func(data, replace string) string {
		return `{"records":[{"zone":"a.test.","name":"www","type":"A","data":"` + data + `"}],"replace":` + replace + `}`
	}
	const renumber = `{"old":"192.0.2.1","new":"192.0.2.7"}`

	a.expect(a.send("POST", "/parse", body("192.0.2.1", renumber)), `"data":"192.0.2.7"`, `"replaced":true`)
	a.expect(a.send("POST", "/parse", body("192.0.2.10", renumber)), `"data":"192.0.2.10"`, "!replaced")
	a.expect(a.send("POST", "/parse", body("192.0.2.1", `{"old":"","new":"x"}`)), "422 {", `"field":"old"`)
}
