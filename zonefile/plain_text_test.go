package zonefile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// readersOfTypedText parse the data of a TXT record, as each interface gets it.
var readersOfTypedText = map[string]func(data string) []byte{
	"line": func(data string) []byte {
		rr, _ := ParseRR("a.test TXT "+data, LineOptions{})
		return rr.Data
	},
	"removal": func(data string) []byte {
		target, _ := ParseTarget("a.test TXT " + data)
		return target.Data
	},
	"argument": func(data string) []byte {
		rr, _ := ParseRR(strings.Join(QuoteArgs([]string{"a.test", "TXT", data}), " "), LineOptions{})
		return rr.Data
	},
	"form": func(data string) []byte {
		p := TypedParser{Zone: record.MustName("test")}
		return p.ParseFields(Fields{Name: "a", Type: "TXT", Data: data}).Data
	},
}

func TestTypedTextMeansTheSameEverywhere(t *testing.T) {
	for data, want := range map[string]string{
		`v=spf1 mx -all`:                    `"v=spf1 mx -all"`,
		`"a" "b"`:                           `"a" "b"`,
		`( "v=DKIM1; " "p=AAEC" )`:          `"v=DKIM1; " "p=AAEC"`,
		`( "v=DKIM1; " p=AAEC )`:            `"v=DKIM1; " "p=AAEC"`,
		`("v=DKIM1; " p=AAEC)`:              `"v=DKIM1; " "p=AAEC"`,
		`("a")`:                             `"a"`,
		`"a" ( "b" )`:                       `"a" "b"`,
		`( "a)" "\"b" ) ; ----- DKIM (key)`: `"a)" "\"b"`,
		`(c) 2027`:                          `"(c) 2027"`,
		`("old") is gone`:                   `"(\"old\") is gone"`,
		`\# 2 0161`:                         `"a"`,
		`( "v=DKIM1; "`:                     "",
		`"p=AAEC" )`:                        "",
	} {
		for name, read := range readersOfTypedText {
			got := ""
			if rdata := read(data); rdata != nil {
				got = FormatRData(record.TypeTXT, rdata)
			}
			assert.Equal(t, want, got, "%s: %s", name, data)
		}
	}
}

func TestSemicolonAfterAWordInParenthesesIsProse(t *testing.T) {
	data := readersOfTypedText["argument"](`("old" server; do not use)`)

	assert.Equal(t, `"(\"old\" server; do not use)"`, FormatRData(record.TypeTXT, data))
}

func TestWordInParenthesesGetsANote(t *testing.T) {
	for data, want := range map[string][]string{
		`("old" server)`:   {parenthesesNote},
		`("old" "server")`: nil,
		`(old server)`:     nil,
	} {
		t.Run(data, func(t *testing.T) {
			var notes []string

			_, err := ParseRR("a.test TXT "+data, LineOptions{Warn: func(note string) { notes = append(notes, note) }})

			require.NoError(t, err)
			assert.Equal(t, want, notes)
		})
	}
}

func TestArgumentsMayHaveAPastedKey(t *testing.T) {
	for _, data := range [][]string{
		{"( \"v=DKIM1; \" ; first (of two) parts\n\t  \"p=AAEC\" )  ; ----- DKIM key"},
		{"(", "v=DKIM1; ", "p=AAEC", ")"},
	} {
		const want = `a.test TXT "v=DKIM1; " "p=AAEC"`
		assert.Equal(t, want, strings.Join(QuoteArgs(append([]string{"a.test", "TXT"}, data...)), " "), "%q", data)
	}
}

func TestSyntaxInStoredDataIsAMistake(t *testing.T) {
	for line, want := range map[string]string{
		`a.test TXT 'v=spf1 mx -all'`:               "single quotes",
		`a.test TXT "'two" "words'"`:                "single quotes",
		`a.test CAA 0 issue 'ca.example'`:           "single quotes",
		`a.test TXT "\"v=spf1 -all\""`:              "must begin with v=spf1",
		`a.test TXT ( v=DKIM1 )`:                    "must begin with v=DKIM1",
		`a.test TXT ("a", "b")`:                     "comma",
		`a.test NS a.example\;b.example`:            "semicolon",
		`a.test TXT 'tis a text`:                    "",
		`a.test TXT v=spf1 -all`:                    "",
		`a.test NS ns1.example,ns2.example`:         "comma",
		`a.test CNAME host.example:8080`:            "colon",
		`a.test CNAME 'host.example'`:               "quotes",
		`b.a.test,c.a.test A 192.0.2.1`:             "comma",
		`a.test CNAME 1.0/25.2.0.192.in-addr.arpa`:  "",
		`a.test PTR Tom's,Printer._ipp._tcp.a.test`: "",
	} {
		rr, err := ParseRR(line, LineOptions{})
		require.NoError(t, err, line)

		got := LikelyMistake(record.MustName("a.test"), rr.Name, rr.Type, rr.Data, nil)
		assert.Equal(t, want == "", got == "", line)
		assert.Contains(t, got, want, line)
	}
}

func TestTypedNameIsOneName(t *testing.T) {
	for _, text := range []string{"-", "a.test,b.test", "a.test b.test", `"a.test"`, "“a.test”", "a;b", "a.test:53", "zones/a.test"} {
		assert.Error(t, CheckTypedName(text), "%s is accepted", text)
	}
	for _, text := range []string{`\-`, `a\,b.test`, "0/25.2.0.192.in-addr.arpa", "0:26.2.0.192.in-addr.arpa", "ü.test", "a:b."} {
		assert.NoError(t, CheckTypedName(text), text)
	}
}
