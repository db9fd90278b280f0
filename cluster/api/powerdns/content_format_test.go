package powerdns

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func TestFormatContent(t *testing.T) {
	for _, tt := range []struct{ rule, typ, text, want string }{
		{"RFC 1876: all fields", "LOC", "52 22 23 N 4 53 32 W -2m", "52 22 23.000 N 4 53 32.000 W -2.00m 1.00m 10000.00m 10.00m"},
		{
			"RFC 1876: limits", "LOC", "90 S 180 E -100000.00m 0.00m 90000000m 0.05m",
			"90 0 0.000 S 180 0 0.000 E -100000.00m 0.00m 90000000.00m 0.05m",
		},
		{
			"RFC 9460: values without quotes", "HTTPS", `1 . alpn="h3,h2" port=443 ipv6hint=2001:db8::1`,
			"1 . alpn=h3,h2 port=443 ipv6hint=2001:db8::1",
		},
		{"RFC 9460: parameter without a value", "SVCB", `1 a.example. alpn=h2 no-default-alpn`, "1 a.example. alpn=h2 no-default-alpn"},
		{
			"RFC 9460: quotes around a space and text like a parameter", "SVCB", `1 . key65000="a port=\"1\""`,
			`1 . key65000="a\ port=\"1\""`,
		},
		{"RFC 9460: the same at the end of a value", "SVCB", `1 . key65000="a port=1"`, `1 . key65000="a\ port=1"`},
		{"RFC 4398: type as a number", "CERT", "PGP 0 0 AQID", "3 0 0 AQID"},
		{
			"RFC 4034: lower case", "DS", "1 13 2 ABABABABABABABABABABABABABABABABABABABABABABABABABABABABABABABAB",
			"1 13 2 abababababababababababababababababababababababababababababababab",
		},
	} {
		typ, _ := zonefile.ParseType(tt.typ)
		data, err := zonefile.ParseRData(typ, tt.text)
		if err != nil {
			t.Errorf("%s: cannot parse the record data: %v", tt.rule, err)
			continue
		}
		got := formatContent(typ, data)
		if got != tt.want {
			t.Errorf("%s: %s, want %s", tt.rule, got, tt.want)
		}
		if again, err := zonefile.ParseRData(typ, got); err != nil || string(again) != string(data) {
			t.Errorf("%s: %s is parsed as different data: %v", tt.rule, got, err)
		}
	}
}

// Formatted data is parsed as the same data, for every type and text.
func FuzzFormatContent(f *testing.F) {
	for _, seed := range [][2]string{
		{"LOC", "52 22 23 N 4 53 32 W -2m"},
		{"LOC", `\# 16 00ff9313 70be15f0 8b0d9b20 00989680`},
		{"SVCB", `1 a.example. alpn="h2,h\\\\,3" port=443 no-default-alpn ech=AQID key7="a b=\"c\""`},
		{"HTTPS", `0 a.example.`},
		{"CERT", "PGP 0 0 AQID"},
		{"DS", "1 13 2 ABAB"},
		{"SSHFP", "1 2 AB"},
		{"NID", "10 0014:4fff:ff20:ee64"},
	} {
		f.Add(seed[0], seed[1])
	}
	f.Fuzz(func(t *testing.T, typ, text string) {
		number, ok := zonefile.ParseType(typ)
		if !ok {
			return
		}
		data, err := zonefile.ParseRData(number, text)
		if err != nil {
			return
		}
		got := formatContent(number, data)
		if again, err := zonefile.ParseRData(number, got); err != nil || string(again) != string(data) {
			t.Errorf("%s %q is formatted as %q, which is parsed as %x instead of %x: %v", typ, text, got, again, data, err)
		}
	})
}

func TestTypeMatchesTheFormatThatWasSent(t *testing.T) {
	set := record.RRset{Name: record.MustName("a.test."), Type: 262, Data: [][]byte{[]byte("\x03BTC\x01x")}}
	for sent, want := range map[string]string{`"BTC" "x"`: "WALLET", `\# 6 034254430178`: "TYPE262"} {
		original, _ := originalText(set.Type, set.Data[0], sent)
		got := formatRRset(&set, &record.Annotation{Comments: []record.Comment{original}}, false)
		if got.Type != want || got.Records[0].Content != sent {
			t.Errorf("got %+v, want the type %s", got, want)
		}
	}
}
