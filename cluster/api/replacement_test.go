package api

import (
	"testing"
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
		{"only the start of an address", "10.1", "10.9", "10.1.10.1 10.2.10.1 10.1.0.10.rev.", "10.9.10.1 10.2.10.1 10.1.0.10.rev."},
		{"numbers that stand alone", "10.1", "10.9", `"version=10.1"`, `"version=10.9"`},
		{"a dot after them means addresses", "10.1.", "10.9.", "ip4:10.1.0.0/16 version=10.1", "ip4:10.9.0.0/16 version=10.1"},
		{"the start of an IPv6 address", "2001:db8:0", "2001:db8:7:", "2001:db8::1 1:2001:db8:0::", "2001:db8:7::1 1:2001:db8:0::"},
		{"the final dot of the old name", "a.test.", "b.test.", `a.test. "a:a.test -all"`, `b.test. "a:b.test -all"`},
		{"the final dot of the new name", "a.test", "b.test.", `0 issue "a.test"`, `0 issue "b.test"`},
		{"the root as the new name", "a.test", ".", "0 a.test.", "0 ."},
		{"text across fields", "10 a.test", "20 b.test", "10 a.test.", "20 b.test."},
		{"a split policy", "192.0.2.13", "X", `"v=spf1 ip4:192.0.2.1" "3 -all"`, `"v=spf1 ip4:X -all"`},
		{"no part of a split policy", "192.0.2.1", "X", `"v=spf1 ip4:192.0.2.1" "3"`, `"v=spf1 ip4:192.0.2.1" "3"`},
		{"other strings stay apart", "192.0.2.1", "X", `"v=1" "at=192.0.2.1" "3"`, `"v=1" "at=X" "3"`},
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
	a := newTestAPI(t)
	body := func(data, replace string) string {
		return `{"records":[{"zone":"a.test.","name":"www","type":"A","data":"` + data + `"}],"replace":` + replace + `}`
	}
	const renumber = `{"old":"192.0.2.1","new":"192.0.2.7"}`

	a.expect(a.send("POST", "/parse", body("192.0.2.1", renumber)), `"data":"192.0.2.7"`, `"replaced":true`)
	a.expect(a.send("POST", "/parse", body("192.0.2.10", renumber)), `"data":"192.0.2.10"`, "!replaced")
	a.expect(a.send("POST", "/parse", body("192.0.2.1", `{"old":"","new":"x"}`)), "422 {", `"field":"old"`)
}
