package zonefile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// splitArgs returns the arguments that | separates.
func splitArgs(text string) []string { return strings.Split(text, "|") }

var argZone = record.MustName("a.test.")

func TestArgumentsBecomeCanonicalLines(t *testing.T) {
	for name, tt := range map[string]struct {
		args, want string
		zone       record.Name
		purpose    ArgPurpose
	}{
		"omitted TTL":           {args: "x.test|a|192.0.2.1", want: "x.test. A 192.0.2.1"},
		"empty optional TTL":    {args: "x.test||A|192.0.2.1", want: "x.test. A 192.0.2.1"},
		"name with TTL":         {args: "x.test 5m|IN A|192.0.2.1", want: "x.test. 300 A 192.0.2.1"},
		"type with data":        {args: "x.test|A 192.0.2.1", want: "x.test. A 192.0.2.1"},
		"final carriage return": {args: "x.test\r|TXT|a b\r", want: `x.test. TXT "a b"`},
		"name with a hash":      {args: "#x.test|A|192.0.2.1", want: `\035x.test. A 192.0.2.1`},
		"view":                  {args: "x.test@office|NOTHING", want: "x.test.@office NOTHING"},
		"several MX records":    {args: "x.test|MX|1 a.test|2 b.test", want: "x.test. MX 1 a.test.|x.test. MX 2 b.test."},
		"several CAA records": {
			args: "x.test|CAA|0 issue a|0 issue b|0 issue c",
			want: `x.test. CAA 0 issue "a"|x.test. CAA 0 issue "b"|x.test. CAA 0 issue "c"`,
		},
		"empty expression":    {args: "x.test|NAPTR|1|2|s|SIP||a.test", want: `x.test. NAPTR 1 2 "s" "SIP" "" a.test.`, purpose: ToSelect},
		"back-reference":      {args: `x.test|NAPTR|1|2|u|E2U|!^(.*)$!\1!|.`, want: `x.test. NAPTR 1 2 "u" "E2U" "!^(.*)$!\\1!" .`},
		"prose in brackets":   {args: `x.test|TXT|(the "old" one)`, want: `x.test. TXT "(the \"old\" one)"`},
		"pasted lines":        {args: "x.test|TXT|( \"a\"\r\n \"b\" ) ; key", want: `x.test. TXT "a" "b"`},
		"texts to add":        {args: `x.test|TXT|"a"|"b"`, want: `x.test. TXT "a" "b"`},
		"texts to set":        {args: `x.test|TXT|"a"|"b"`, want: `x.test. TXT "a"|x.test. TXT "b"`, purpose: ToSet},
		"RRset":               {args: "x.test\r|TXT", want: "x.test. TXT", purpose: ToSelect},
		"apex":                {args: "@|MX|1|mail", want: "a.test. MX 1 mail.a.test.", zone: argZone},
		"names with the zone": {args: "x.a.test|CNAME|y.a.test", want: "x.a.test. CNAME y.a.test.", zone: argZone},
		"absolute target":     {args: "x.lab|CNAME|y.lab.", want: "x.lab.a.test. CNAME y.lab.", zone: argZone},
		"a repeated target":   {args: "x.test|CNAME|y.test|y.test", want: "x.test. CNAME y.test.|x.test. CNAME y.test."},
	} {
		t.Run(name, func(t *testing.T) {
			records, err := ParseArgs(splitArgs(tt.args), tt.zone, tt.purpose)

			require.NoError(t, err)
			assert.Equal(t, splitArgs(tt.want), records.Lines())
		})
	}
}

func TestDoubtfulArgumentsAreRefused(t *testing.T) {
	for name, tt := range map[string]struct {
		args, want string
		zone       record.Name
		purpose    ArgPurpose
	}{
		"semicolon after the name": {args: "x.test;|TXT", want: "comment of the next", purpose: ToSelect},
		"comment after the name":   {args: "x.test # old|TXT", want: "comment of the next", purpose: ToSelect},
		"other type in the name":   {args: "x.test A ;|TXT", want: "comment of the next", purpose: ToSelect},
		"backslash after the name": {args: `x.test\|TXT`, want: "backslash", purpose: ToSelect},
		"empty data":               {args: "x.test|A|", want: "argument 3 is empty", purpose: ToSelect},
		"blank data":               {args: "x.test|A| ", want: "expected the data", purpose: ToSelect},
		"comment as data":          {args: "x.test|A|#192.0.2.1", want: "expected the data", purpose: ToSelect},
		"line break in a text":     {args: "x.test|TXT|a\rREMOVE: y.test", want: "line break"},
		"empty value of CAA":       {args: "x.test|CAA|0|issue|", want: "expected a value"},
		"TTL after a target":       {args: "x.test|NS|a.test|300", want: "end of the record"},
		"words to set":             {args: "x.test|TXT|a|b", want: "one TXT record or 2", purpose: ToSet},
		"empty relative name":      {args: "|300|A|192.0.2.1", want: "argument 1 is empty", zone: argZone},
		"ambiguous target":         {args: "x|CNAME|y.lab", want: "y.lab. or y.lab.a.test.", zone: argZone},
		"ambiguous HTTPS target":   {args: "x|HTTPS|1|y.lab", want: "y.lab. or y.lab.a.test.", zone: argZone},
		"name of another zone":     {args: "x.b.test.|A|192.0.2.1", want: "not in the zone", zone: argZone},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := ParseArgs(splitArgs(tt.args), tt.zone, tt.purpose)

			assert.ErrorContains(t, err, tt.want)
		})
	}
}

func TestProbableMistakesInArgumentsGetOneNote(t *testing.T) {
	for name, tt := range map[string]struct{ args, want string }{
		"TTL before a text":   {args: `x.test|TXT|900|"v=spf1 -all"`, want: "900 is part of the text"},
		"TTL before a word":   {args: "x.test|TXT|900|proof", want: "900 is part of the text"},
		"TTL after a text":    {args: "x.test|TXT|v=spf1 -all|1h", want: "1h is part of the text"},
		"name like a type":    {args: "x.test|spf|TXT|a b", want: "TXT is part of the text"},
		"several texts":       {args: `x.test|TXT|"a"|"b"`, want: "strings of one TXT record"},
		"commented arguments": {args: "x.test|A|192.0.2.1|#|192.0.2.2", want: "is a comment"},
	} {
		t.Run(name, func(t *testing.T) {
			records, err := ParseArgs(splitArgs(tt.args), "", ToAdd)

			require.NoError(t, err)
			require.Len(t, records.Notes, 1)
			assert.Contains(t, records.Notes[0], tt.want)
		})
	}
}

func TestOrdinaryTextsGetNoNote(t *testing.T) {
	for _, text := range []string{"300", "rack|7", "2 apples", `"300 apples"`, "v=spf1|-all"} {
		records, err := ParseArgs(splitArgs("x.test|TXT|"+text), "", ToAdd)

		require.NoError(t, err)
		assert.Empty(t, records.Notes, text)
	}
}

func TestStrictDataRefusesAWordWithAHash(t *testing.T) {
	_, err := ParseRData(record.TypeTXT, `"a" #old`)

	assert.ErrorContains(t, err, "expected a quoted text")
}

func TestStrictDataAcceptsATextThatStartsWithAHash(t *testing.T) {
	data, err := ParseRData(record.TypeTXT, "#x")

	require.NoError(t, err)
	assert.Equal(t, `"#x"`, FormatRData(record.TypeTXT, data))
}

func TestRearrangeSuggestsNoOtherRecords(t *testing.T) {
	for name, tt := range map[string]struct{ args, wrong string }{
		"a TTL as a label":      {args: "a.test. IN 0 MX 10 @", wrong: "0.a.test|MX|10|@"},
		"a value as a comment":  {args: "a.test|A|# all", wrong: "a.test|A|#|all"},
		"several CNAME records": {args: "CNAME|a.test|b.test|c.test", wrong: "a.test|CNAME|b.test|c.test"},
	} {
		t.Run(name, func(t *testing.T) {
			isWrong := func(r Rearrangement) bool { return strings.Join(r.Words, "|") == tt.wrong }

			assert.Empty(t, Rearrange(splitArgs(tt.args), isWrong))
		})
	}
}

func TestRearrangeFindsTheIntendedRecord(t *testing.T) {
	isValid := func(r Rearrangement) bool {
		_, err := ParseArgs(r.Words, "", ToAdd)
		return err == nil
	}
	for name, tt := range map[string]struct{ args, want string }{
		"pdnsutil":         {args: "a.test|www|A|300|192.0.2.1", want: "www.a.test|300|A|192.0.2.1"},
		"name like a type": {args: "a.test|mx|A|192.0.2.1", want: "mx.a.test|A|192.0.2.1"},
		"type first":       {args: "A|a.test|192.0.2.1", want: "a.test|A|192.0.2.1"},
		"preference last":  {args: "a.test|MX|b.test|10", want: "a.test|MX|10|b.test"},
		"one argument":     {args: `a.test 300 IN TXT "a" "b"`, want: `a.test|300|TXT|"a" "b"`},
		"spreadsheet":      {args: "a.test,A,192.0.2.1,300", want: "a.test|300|A|192.0.2.1"},
		"list with commas": {args: "a.test|MX|1 b.test,2 c.test", want: "a.test|MX|1 b.test|2 c.test"},
	} {
		t.Run(name, func(t *testing.T) {
			found := Rearrange(splitArgs(tt.args), isValid)

			require.Len(t, found, 1)
			assert.Equal(t, splitArgs(tt.want), found[0].Words)
		})
	}
}

// A node reads the canonical lines as the records that the command has parsed.
func FuzzParseArgs(f *testing.F) {
	for _, args := range []string{"x 1|IN TXT|a;|(\"b\")", "#x|MX|1 a|2 b", "x|NAPTR|1|2|||!(a)!b!|.", "a.test,x@v,A,192.0.2.1", "x|ANY"} {
		f.Add(args, uint8(0))
	}

	f.Fuzz(func(t *testing.T, args string, mode uint8) {
		Rearrange(splitArgs(args), func(Rearrangement) bool { return false })
		records, err := ParseArgs(splitArgs(args), []record.Name{"", argZone}[mode%2], ArgPurpose(mode%3))
		if err != nil {
			return
		}

		for i, line := range records.Lines() {
			target, err := ParseTarget(line)
			require.NoError(t, err)
			assert.NotRegexp(t, `[\x00-\x1f]`, line)
			assert.Equal(t, records.Name, target.Name)
			if records.View == "" && len(records.Data) > 0 {
				assert.Equal(t, string(record.WithServerName(target.Name, records.Type, records.Data[i])), string(target.Data))
			}
		}
	})
}
