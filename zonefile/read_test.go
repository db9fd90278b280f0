package zonefile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

const soa = "@ 60 SOA ns hostmaster 1 2 3 4 5\n"

func TestReadErrors(t *testing.T) {
	for _, tt := range []struct{ rule, text, want string }{
		{"an address", "$ORIGIN a.\n" + soa + "www A 1.2.3\n", `z:3:7: expected an IPv4 address, got "1.2.3"`},
		{
			"columns count within later lines", "$ORIGIN a.\n@ SOA ns (\n hostmaster\n   x 2 3 4 5 )\n",
			`z:4:4: expected a serial from 0 to 4294967295, got "x"`,
		},
		{
			"too few fields", "$ORIGIN a.\n@ SOA ns h 1 2 3 4\n",
			"z:2:19: expected the negative TTL in seconds or as 5m, got the end of the record; " +
				"for example: SOA ns1.example.org. hostmaster.example.org. 1 7200 900 1209600 300",
		},
		{
			"too many fields", "$ORIGIN a.\n@ SOA ns h 1 2 3 4 5 6\n",
			`z:2:22: expected the end of the record, got "6"; for example: SOA ns1.example.org. ` +
				`hostmaster.example.org. 1 7200 900 1209600 300`,
		},
		{
			"RFC 1035 5.1: no owner to repeat", "$ORIGIN a.\n A 192.0.2.1\n",
			"z:2:2: expected an owner name in column 1, got an indented line with no previous owner to inherit",
		},
		{
			"an empty word after white space", "$ORIGIN a.\n" + soa + " \"\" A 192.0.2.1\n",
			`z:3:2: expected a type such as A, MX or TXT, got ""`,
		},
		{
			"no origin", "www IN A 192.0.2.1\n$TTL 5\n",
			`z:1:1: expected an owner name with a final dot, since no origin is set, got "www"; ` +
				`start the file with $ORIGIN or specify the zone, as in example.org=FILE`,
		},
		{
			"no origin in rdata", "www. 5 IN CNAME a\n$TTL 5\n",
			`z:1:17: expected a name with a final dot, since no origin is set, got "a"; ` +
				`start the file with $ORIGIN or specify the zone, as in example.org=FILE`,
		},
		{
			"no origin for @", "@ IN SOA ns h 1 2 3 4 5\n",
			`z:1:1: expected an owner name with a final dot, since no origin is set, got "@"; ` +
				`start the file with $ORIGIN or specify the zone, as in example.org=FILE`,
		},
		{"an open parenthesis", "$ORIGIN a.\n@ SOA ns ( h 1 2\n3 4 5\n\n", "z:2:10: expected a ) to close this (, got the end of the file"},
		{"an unmatched closing parenthesis", "$ORIGIN a.\n@ SOA ns h ) 1\n", "z:2:12: expected a ( before this )"},
		{"an open quote", "$ORIGIN a.\n" + soa + "t TXT \"a\nb TXT \"c\"\n", "z:3:7: expected the closing quote on the same line"},
		{
			"a quote within a word", "$ORIGIN a.\n" + soa + "t TXT a\"b\"\n",
			`z:3:7: expected white space before a quote, got "a\"b\""; escape a quote in a text as \"`,
		},
		{
			"a backslash at the end", "$ORIGIN a.\n" + soa + "t TXT a\\\n",
			"z:3:8: expected a character after the backslash, got the end of the line",
		},
		{
			"terminal color codes", "\x1b[32mwww A 192.0.2.1\n",
			`z:1:1: expected a word, got a control character; if it is intended, escape it as \DDD`,
		},
		{"padding", "$ORIGIN a.\nwww TXT \"a\x00\"\n", `z:2:9: expected text, got a NUL byte; if it is intended, escape it as \000`},
		{
			"BIND's raw format", "\x00\x00\x00\x02\x00\x00\x00\x01",
			`z:1:1: expected text, got BIND's raw format; convert it with: named-compilezone -f raw -F text -o FILE.zone ZONE FILE`,
		},
		{"an unknown directive", "$ORIGIN a.\n$FOO\n", `z:2:1: expected $ORIGIN, $TTL, $INCLUDE or $GENERATE, got "$FOO"`},
		{"$TTL without a value", "$TTL\n", "z:1:1: expected one TTL after $TTL, got 0 words; for example: $TTL 1h"},
		{"$TTL over the limit, RFC 2181 8", "$TTL 2147483648\n", `z:1:6: expected a TTL of at most 2147483647 seconds, got "2147483648"`},
		{
			"a class that is not served", "$ORIGIN a.\n@ CH SOA ns h 1 2 3 4 5\n",
			`z:2:3: expected class IN, got "CH"; other classes are not supported`,
		},
		{
			"no SOA", "$ORIGIN a.\nwww A 192.0.2.1\n",
			"z:2:1: expected an SOA record before the end of the file, got none; for example: @ IN SOA ns1.example.org. " +
				"hostmaster.example.org. 1 7200 900 1209600 300; to add records to an existing zone, run: eider record add -f z",
		},
		{
			"an empty file", "",
			"z:1:1: expected an SOA record before the end of the file, got none; for example: @ IN SOA ns1.example.org. " +
				"hostmaster.example.org. 1 7200 900 1209600 300; to add records to an existing zone, run: eider record add -f z",
		},
		{
			"RFC 1035 5.2: a second SOA", "$ORIGIN a.\n" + soa + "@ 60 SOA ns hostmaster 2 2 3 4 5\n",
			"z:3:1: expected one SOA, got a second one that differs from line 2",
		},
		{
			"outside the zone", "$ORIGIN a.\n" + soa + "www.b. A 192.0.2.1\n",
			"z:3:1: expected a name in the zone a. (the owner of the SOA in line 2), got www.b.",
		},
		{
			"outside the zone, before the SOA", "$ORIGIN x.a.\nb A 192.0.2.1\nc A 192.0.2.1\nother.a. A 192.0.2.1\nd A 192.0.2.1\n" + soa,
			"z:4:1: expected a name in the zone x.a. (the owner of the SOA in line 6), got other.a.",
		},
		{
			"a # comment", "$ORIGIN a.\n# note well\n" + soa,
			`z:2:1: expected a record or a comment, which starts with ; in this format, got "#"`,
		},
		{
			"an include without a file", "$INCLUDE\n",
			"z:1:1: expected a file and an optional origin after $INCLUDE, got 0 words; for example: $INCLUDE hosts.zone",
		},
		{
			"an include without a directory", "$INCLUDE x\n",
			"z:1:10: $INCLUDE is not allowed here: there is no directory to include files from",
		},
		{
			"$GENERATE: a range", "$ORIGIN a.\n$GENERATE 5-1 a$ A 192.0.2.$\n",
			`z:2:11: expected a range such as 1-254 or 0-100/2, got "5-1"`,
		},
		{
			"$GENERATE: bounded", "$ORIGIN a.\n$GENERATE 0-65536 a$ A 192.0.2.1\n",
			`z:2:11: expected a range of at most 65536 records, got "0-65536"`,
		},
		{
			"$GENERATE: generated records are checked", "$ORIGIN a.\n" + soa + "$GENERATE 254-256 a$ A 192.0.2.$\n",
			`z:3:24: expected an IPv4 address, got "192.0.2.256"`,
		},
		{
			"$GENERATE: a modifier", "$ORIGIN a.\n$GENERATE 1-2 a${0,1,q} A 192.0.2.1\n",
			`z:2:15: expected ${offset,width,base} with a base of d, o, x, X, n or N, got "a${0,1,q}"`,
		},
		{
			"an invalid POOL after ;$", "$ORIGIN a.\n" + soa + ";$ www 60 POOL www2\n",
			`z:3:16: invalid address "www2"; for example: POOL 192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health`,
		},
		{
			"another type after ;$", "$ORIGIN a.\n" + soa + ";$ www 60 A 192.0.2.1\n",
			`z:3:11: expected POOL, ALIAS or a record of a view in a line that starts with ;$, got "A"; ` +
				`for a comment, insert a space after the semicolon`,
		},
		{
			"plain text after ;$", "$ORIGIN a.\n" + soa + ";$ in the year 2000\n",
			`z:3:7: expected a TTL, class IN or a type such as A, MX or TYPE65280, got "the"`,
		},
		{"nothing after ;$", "$ORIGIN a.\n" + soa + ";$ \n", "z:3:1: expected a POOL or an ALIAS after ;$, got nothing"},
		{
			"the type number of POOL", "$ORIGIN a.\n" + soa + "www TYPE240 \\# 1 00\n",
			`z:3:5: expected a TTL, class IN or a type such as A, MX or TYPE65280, got "TYPE240"`,
		},
		{"legacy format: a bad value", "# x\na.b A 1.2.3\n", `z:2:7: expected an IPv4 address, got "1.2.3"`},
		{
			"legacy format: nothing to continue", "# x\n\n  a.b A 192.0.2.1\n",
			"z:3:1: expected a record in column 1, got an indented line with no record to continue",
		},
		{
			"legacy format: two SOAs", "# x\na.b SOA [\"n.b\", \"m.b\"]\na.b SOA [\"n.c\", \"m.b\"]\n",
			"z:3:1: expected one SOA for a.b., got a second one that differs from line 2",
		},
		{
			"legacy format: no directives", "a.b MX [\"c.d\", 1]\n$TTL 1\n",
			"" +
				`z:2:1: expected a record, got "$TTL 1"; ` +
				`directives are only valid in RFC 1035 zone files, whose comments start with a semicolon`,
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			_, err := Read(strings.NewReader(tt.text), Options{Name: "z"}, nil)
			var e *Error
			if !errors.As(err, &e) || err.Error() != tt.want {
				t.Errorf("\n got %v\nwant %s", err, tt.want)
			}
		})
	}
}

func TestEmitErrorStopsRead(t *testing.T) {
	enough := errors.New("enough")
	for _, text := range []string{"$ORIGIN a.\n" + soa + "b A 192.0.2.1\n", "# x\na.b A 192.0.2.1\nc.b A 192.0.2.1\n"} {
		n := 0
		_, err := Read(strings.NewReader(text), Options{}, func(RR) error { n++; return enough })
		if !errors.Is(err, enough) || n != 1 {
			t.Errorf("got %v after %d records", err, n)
		}
	}
}

func TestDetect(t *testing.T) {
	for _, tt := range []struct {
		rule, text, origin string
		want               Form
	}{
		{"a directive", "# x\n\n$TTL 1\n", "", RFC1035},
		{"the owner @", "# x\n@ A 192.0.2.1\n", "", RFC1035},
		{"an SOA with parentheses", "an SOA b c (\n", "", RFC1035},
		{"an SOA with numbers", "# x\na SOA b c 1 2 3 4 5\n", "", RFC1035},
		{"a JSON list", "a.b 5 IN MX [\"c\", 5]\n$TTL 1\n", "", Legacy},
		{"the first conclusive line wins", "$TTL 1\na.b MX [\"c\", 5]\n", "", RFC1035},
		{"a # comment", "# x\na.b 5 IN A 192.0.2.1\n", "", Legacy},
		{"a ; comment", "; x\na.b. A 192.0.2.1\n", "", RFC1035},
		{"an indented line", "a.b A 192.0.2.1\n A 192.0.2.2\n", "", RFC1035},
		{"a class", "a.b IN A 192.0.2.1\n", "", RFC1035},
		{"a TTL", "a.b 5 A 192.0.2.1\n", "", RFC1035},
		{"quotes", "a.b TXT \"x\"\n", "", RFC1035},
		{"undotted owners and no origin", "a.b A 192.0.2.1\nc.d. A 192.0.2.1\n", "", Legacy},
		{"parentheses in an unquoted text are ignored", "a.b TXT hello (world)\n", "", Legacy},
		{"undotted owners that end in the origin", "a.b A 192.0.2.1\n", "b.", Legacy},
		{"relative owners", "a A 192.0.2.1\n", "b.", RFC1035},
		{"dotted owners", "a.b. A 192.0.2.1\n", "", RFC1035},
		{"nothing", "", "", RFC1035},
		{"CR LF", "# x\r\n\r\na.b A 192.0.2.1\r\n", "", Legacy},
	} {
		origin := record.Name("")
		if tt.origin != "" {
			origin = record.MustName(tt.origin)
		}
		if got := Detect([]byte(tt.text), origin); got != tt.want {
			t.Errorf("%s: %q: got %v, want %v", tt.rule, tt.text, got, tt.want)
		}
	}
	far := "# head\n" + strings.Repeat("a.b A 192.0.2.1\n", DetectWindow/16) + "$TTL 5\n"
	if got := Detect([]byte(far)[:DetectWindow], ""); got != Legacy {
		t.Errorf("text after the window was used: %v", got)
	}
}

func TestCRLFAndBOM(t *testing.T) {
	for _, text := range []string{
		"\xef\xbb\xbf$ORIGIN a.\r\n@ 60 SOA ns (\r\n h 1 2 3 4 5 )\r\nt TXT \"x\"\r\n",
		"\xef\xbb\xbf# x\r\na SOA [\"ns.a\",\r\n  \"h.a\", 1, 2, 3, 4, 5]\r\nt.a TXT x\r\n",
	} {
		var got []string
		_, err := Read(strings.NewReader(text), Options{DefaultTTL: 60}, func(rr RR) error { got = append(got, FormatRR(rr)); return nil })
		want := []string{"a.\t60\tIN\tSOA\tns.a. h.a. 1 2 3 4 5", "t.a.\t60\tIN\tTXT\t\"x\""}
		if err != nil || len(got) < 2 || got[0] != want[0] || got[1] != want[1] {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}

// Options.Before supplies the lines that other servers assume at the start of a file.
func TestImplicitInitialTTLs(t *testing.T) {
	const text = "@ SOA ns h 1 2 3 4 5\na 77 A 192.0.2.1\nb A 192.0.2.2\n"
	for _, tt := range []struct {
		rule   string
		before Before
		want   [3]uint32
	}{
		{"RFC 2308 4: the default is the SOA MINIMUM", Before{}, [3]uint32{5, 77, 5}},
		{"a $TTL", Before{TTL: 3600}, [3]uint32{3600, 77, 3600}},
		{"RFC 1035 5.1: a record", Before{Last: 3600}, [3]uint32{3600, 77, 77}},
	} {
		var got []uint32
		_, err := Read(strings.NewReader(text), Options{Form: RFC1035, Origin: "\x01z\x00", Before: tt.before},
			func(rr RR) error { got = append(got, rr.TTL); return nil })
		if err != nil || !slices.Equal(got, tt.want[:]) {
			t.Errorf("%s: %v, %v; want %v", tt.rule, got, err, tt.want)
		}
	}
}

// writeFiles creates a temporary directory with files and returns its path.
func writeFiles(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestInclude(t *testing.T) {
	outer := writeFiles(t, map[string]string{"secret": "root:x:0:0\n", "zones/z": ""})
	dir := filepath.Join(outer, "zones")
	if err := os.Symlink("../secret", filepath.Join(dir, "out")); err != nil {
		t.Skip(err)
	}
	if err := os.MkdirAll(filepath.Join(dir, "in"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ rule, main, other, want string }{
		{
			"an error names the included file", "$ORIGIN a.\n" + soa + "$INCLUDE in/other\n",
			"x A 192.0.2.1\ny A 1\n", `DIR/in/other:2:5: expected an IPv4 address, got "1"`,
		},
		{
			"a loop", "$INCLUDE in/other\n", "$INCLUDE other\n",
			"DIR/in/other:1:1: $INCLUDE is nested more than 10 levels deep; check for files that include each other",
		},
		{
			"an out-of-zone record before the SOA", "$ORIGIN a.\n$INCLUDE in/other\n" + soa, "\nx.b. A 192.0.2.1\n",
			"DIR/in/other:2:1: expected a name in the zone a. (the owner of the SOA in line 3), got x.b.",
		},
		{
			"a missing file", "$INCLUDE nothing\n", "",
			`z:1:10: expected a file in DIR to include, got "nothing": openat nothing: no such file or directory`,
		},
		{
			"no escape with ..", "$INCLUDE ../secret\n", "",
			`z:1:10: expected a file in DIR to include, got "../secret": openat ../secret: path escapes from parent`,
		},
		{
			"no escape from a nested include", "$INCLUDE in/other\n", "$INCLUDE ../../secret\n",
			`DIR/in/other:1:10: expected a file in DIR to include, got "../../secret": openat ../secret: path escapes from parent`,
		},
		{"no escape with an absolute path", "$INCLUDE /etc/passwd\n", "", ""},
		{
			"no escape through a symbolic link", "$INCLUDE out\n", "",
			`z:1:10: expected a file in DIR to include, got "out": openat out: path escapes from parent`,
		},
		{"an absolute path within the directory", "$ORIGIN a.\n" + soa + "$INCLUDE DIR/in/other\n", "x A 192.0.2.1\n", "ok"},
		{".. within the directory", "$ORIGIN a.\n" + soa + "$INCLUDE in/other\n", "$INCLUDE ../in/../in/third\n", "ok"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			for name, text := range map[string]string{"z": tt.main, "in/other": tt.other, "in/third": "y A 192.0.2.1\n"} {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			_, err := ReadFile(filepath.Join(dir, "z"), Options{Name: "z", Form: RFC1035}, nil)
			got := "ok"
			if err != nil {
				got = strings.ReplaceAll(err.Error(), dir, "DIR")
			}
			if got != tt.want && (tt.want != "" || !strings.Contains(got, "escapes from parent")) {
				t.Errorf("\n got %s\nwant %s", got, tt.want)
			}
		})
	}
}

// Options can allow includes from other directories, by an absolute path or, as in BIND, by a path
// relative to such a directory.
func TestIncludeFromOtherDirectories(t *testing.T) {
	dir := writeFiles(t, map[string]string{
		"zones/z":      "",
		"common/hosts": "x A 192.0.2.1\n$INCLUDE more\n",
		"common/more":  "y A 192.0.2.1\n",
		"other/hosts":  "x A 192.0.2.9\n",
	})
	common := filepath.Join(dir, "common")
	for _, tt := range []struct {
		rule, file string
		o          Options
		ok         bool
	}{
		{"IncludeDirs, absolute path", common + "/hosts", Options{IncludeDirs: []string{common}}, true},
		{"mapped path", "/hosts", Options{Include: func(name string) string { return filepath.Join(common, name) }}, true},
		{"mapped path, missing file", "/none", Options{Include: func(name string) string { return filepath.Join(common, name) }}, false},
		{"IncludeDirs, relative path", "hosts", Options{IncludeDirs: []string{common}}, true},
		{"IncludeDirs, path with ..", "../common/hosts", Options{IncludeDirs: []string{common}}, true},
		{"outside IncludeDirs", dir + "/other/hosts", Options{IncludeDirs: []string{common}}, false},
		{"IncludeAny, absolute path", common + "/hosts", Options{IncludeAny: true}, true},
		{"IncludeAny, path with ..", "../common/hosts", Options{IncludeAny: true}, true},
		{"IncludeAny, missing file", "hosts", Options{IncludeAny: true}, false},
	} {
		zone := filepath.Join(dir, "zones", "z")
		if err := os.WriteFile(zone, []byte("$ORIGIN a.\n"+soa+"$INCLUDE "+tt.file+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		sum, err := ReadFile(zone, tt.o, nil)
		if (err == nil) != tt.ok || (tt.ok && sum.Records != 3) || (!tt.ok && !errors.Is(err, ErrInclude)) {
			t.Errorf("%s: %d records, %v", tt.rule, sum.Records, err)
		}
	}
}

// The total number of includes is limited, since nested includes multiply the work.
func TestIncludeCount(t *testing.T) {
	dir := writeFiles(t, map[string]string{"z": strings.Repeat("$INCLUDE y\n", MaxIncludes+1), "y": ";\n"})
	_, err := ReadFile(filepath.Join(dir, "z"), Options{Name: "z"}, nil)
	want := fmt.Sprintf("z:%d:1: expected at most %d $INCLUDE directives in total", MaxIncludes+1, MaxIncludes)
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestRecordTextIsBounded(t *testing.T) {
	long := strings.Repeat("x", MaxRecordText+70000)
	lines := "t TXT (" + strings.Repeat("\n "+strings.Repeat("x", 60000), 8) + ")\n"
	for rule, text := range map[string]string{
		"one line":      "$ORIGIN a.\n" + soa + "t TXT " + long + "\n",
		"several lines": "$ORIGIN a.\n" + soa + lines,
		"one comment":   "$ORIGIN a.\n;" + long + "\n",
		"legacy format": "# x\na TXT x" + strings.ReplaceAll(strings.TrimSuffix(lines[7:], ")\n"), "t TXT", "") + "\n",
		"no line end":   long,
	} {
		_, err := Read(strings.NewReader(text), Options{Name: "z"}, nil)
		if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("within %d bytes", MaxRecordText)) {
			t.Errorf("%s: got %.200v", rule, err)
		}
	}
}

// After text that is too long, the start of the next record is unknown.
func TestCheckStopsAtOverlongText(t *testing.T) {
	t.Parallel()
	const head = "$ORIGIN a.\n" + soa + "@ NS ns.example.\n"
	const hidden = "hidden A 192.0.2.1\n"
	blanks := strings.Repeat(" ", MaxRecordText/4)

	for rule, text := range map[string]string{
		"one line":      "t TXT x" + strings.Repeat(blanks, 6) + "A 192.0.2.1\n",
		"several lines": "t TXT (" + strings.Repeat("\nx"+blanks, 4) + "\n" + hidden + ")\n",
	} {
		path := filepath.Join(t.TempDir(), "a.zone")
		if err := os.WriteFile(path, []byte(head+text), 0o600); err != nil {
			t.Fatal(err)
		}

		report, err := CheckEach(path, Options{}, func(rr RR) error {
			if rr.Type == record.TypeA {
				t.Errorf("%s: got an A record of %s, want no record from the rest of the text", rule, rr.Owner)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}

		want := fmt.Sprintf("within %d bytes", MaxRecordText)
		if report.Errors() != 1 || !strings.Contains(fmt.Sprint(report.Findings), want) {
			t.Errorf("%s: got the findings %v, want only one error, with %q", rule, report.Findings, want)
		}
	}
}

// The largest rdata fits into MaxRecordText in any notation.
func TestLargestRData(t *testing.T) {
	data := make([]byte, record.MaxRData)
	for i := 0; i < len(data); i += 256 {
		data[i] = byte(min(255, len(data)-i-1))
	}
	rr := RR{Owner: record.MustName("t.a."), Type: record.TypeTXT, TTL: 5, Data: data}
	for form, text := range map[string]string{
		"strings": FormatRR(rr),
		"generic": "t.a.\t5\tIN\tTXT\t" + string(appendGeneric(nil, data)),
	} {
		var got RR
		_, err := Read(strings.NewReader("$ORIGIN a.\n"+soa+text+"\n"), Options{}, func(rr RR) error { got = rr; return nil })
		if err != nil || !sameRR(got, rr) {
			t.Errorf("%s of %d bytes: %v", form, len(text), err)
		}
	}
	if _, err := ParseRR("t.a TXT "+strings.Repeat("x", 65300), LineOptions{}); err == nil {
		t.Error("a text of more than 65535 bytes was accepted")
	}
}

// The parser allocates little more than the emitted records.
func TestReadAllocatesPerOwner(t *testing.T) {
	text := hostingZone(20000)
	owners := 0
	last := RR{}
	sum, err := Read(strings.NewReader(string(text)), Options{}, func(rr RR) error {
		if rr.Owner != last.Owner {
			owners++
		}
		last = rr
		return nil
	})
	if err != nil || sum.Records != 20000 {
		t.Fatalf("read %d records, error %v; want 20000", sum.Records, err)
	}
	if got := testing.AllocsPerRun(3, func() {
		if _, err := Read(strings.NewReader(string(text)), Options{}, nil); err != nil {
			t.Error(err)
		}
	}); got > float64(owners)*1.6+100 {
		t.Errorf("%d owners cost %.0f allocations, want at most 1.6 each", owners, got)
	}
}

// Emitted rdata is not modified by further parsing.
func TestEmittedRDataIsNotReused(t *testing.T) {
	var rrs []RR
	var formatted []string
	if _, err := Read(strings.NewReader(string(hostingZone(5000))), Options{}, func(rr RR) error {
		rrs, formatted = append(rrs, rr), append(formatted, FormatRR(rr))
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	for i, rr := range rrs {
		_ = append(rr.Data, 0xff)
		if got := FormatRR(rr); got != formatted[i] {
			t.Fatalf("%s changed to %s", formatted[i], got)
		}
	}
}

func TestExamples(t *testing.T) {
	for file, want := range map[string]struct {
		form    Form
		apex    string
		records int
	}{
		"example.org.zone":          {RFC1035, "example.org.", 61},
		"2.0.192.in-addr.arpa.zone": {RFC1035, "2.0.192.in-addr.arpa.", 39},
		"ancestor.txt":              {Legacy, "eider.example.", 16},
	} {
		report, err := Check(filepath.Join("..", "examples", file), Options{})
		if err != nil {
			t.Fatal(err)
		}
		s := report.Summary
		if len(report.Findings) > 0 || s.Form != want.form || len(s.Apexes) != 1 ||
			s.Apexes[0].String() != want.apex || s.Records != want.records {
			t.Errorf("%s: the report is %+v, want no findings and %+v", file, report, want)
		}
	}
}

func TestRecordWithoutDataIsAnError(t *testing.T) {
	for _, line := range []string{"www.a.test. A", "www.a.test. 60 IN MX", "www.a.test. 60 POOL", "www.a.test. 60 ALIAS"} {
		for _, header := range []string{"", "$ORIGIN a.test.\n$TTL 60\n"} { // without it, the line determines the format
			_, err := Read(strings.NewReader(header+line+"\n"), Options{Name: "test"}, func(RR) error { return nil })
			if err == nil || !strings.Contains(err.Error(), "expected") {
				t.Errorf("%q: got %v, want an error that names the missing data", header+line, err)
			}
		}
	}
}
