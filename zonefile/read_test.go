package zonefile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/usertext"
)

const soa = "@ 60 SOA ns hostmaster 1 2 3 4 5\n"

func TestReadErrors(t *testing.T) {
	tests := []struct{ rule, text, want string }{
		{rule: "an address", text: "$ORIGIN a.\n" + soa + "www A 1.2.3\n", want: `z:3:7: expected an IPv4 address, got "1.2.3"`},
		{
			rule: "columns count within later lines",
			text: "$ORIGIN a.\n@ SOA ns (\n hostmaster\n   x 2 3 4 5 )\n",
			want: `z:4:4: expected a serial from 0 to 4294967295, got "x"`,
		},
		{
			rule: "too few fields",
			text: "$ORIGIN a.\n@ SOA ns h 1 2 3 4\n",
			want: "z:2:19: expected the negative TTL in seconds or as 5m, got the end of the record; " +
				"for example: SOA ns1.example.org. hostmaster.example.org. 1 7200 900 1209600 300",
		},
		{
			rule: "too many fields",
			text: "$ORIGIN a.\n@ SOA ns h 1 2 3 4 5 6\n",
			want: `z:2:22: expected the end of the record, got "6"; for example: SOA ns1.example.org. ` +
				`hostmaster.example.org. 1 7200 900 1209600 300`,
		},
		{
			rule: "RFC 1035 5.1: no owner to repeat",
			text: "$ORIGIN a.\n A 192.0.2.1\n",
			want: "z:2:2: expected an owner name in column 1, got an indented line with no previous owner to inherit",
		},
		{
			rule: "an empty word after white space",
			text: "$ORIGIN a.\n" + soa + " \"\" A 192.0.2.1\n",
			want: `z:3:2: expected a type such as A, MX or TXT, got ""`,
		},
		{
			rule: "no origin",
			text: "www IN A 192.0.2.1\n$TTL 5\n",
			want: `z:1:1: expected an owner name with a final dot, since no origin is set, got "www"; ` +
				`start the file with $ORIGIN or specify the zone, as in example.org=FILE`,
		},
		{
			rule: "no origin in rdata",
			text: "www. 5 IN CNAME a\n$TTL 5\n",
			want: `z:1:17: expected a name with a final dot, since no origin is set, got "a"; ` +
				`start the file with $ORIGIN or specify the zone, as in example.org=FILE`,
		},
		{
			rule: "no origin for @",
			text: "@ IN SOA ns h 1 2 3 4 5\n",
			want: `z:1:1: expected an owner name with a final dot, since no origin is set, got "@"; ` +
				`start the file with $ORIGIN or specify the zone, as in example.org=FILE`,
		},
		{
			rule: "an open parenthesis",
			text: "$ORIGIN a.\n@ SOA ns ( h 1 2\n3 4 5\n\n",
			want: "z:2:10: expected a ) to close this (, got the end of the file",
		},
		{rule: "an unmatched closing parenthesis", text: "$ORIGIN a.\n@ SOA ns h ) 1\n", want: "z:2:12: expected a ( before this )"},
		{
			rule: "an open quote",
			text: "$ORIGIN a.\n" + soa + "t TXT \"a\nb TXT \"c\"\n",
			want: "z:3:7: expected the closing quote on the same line",
		},
		{
			rule: "a quote within a word",
			text: "$ORIGIN a.\n" + soa + "t TXT a\"b\"\n",
			want: `z:3:7: expected white space before a quote, got "a\"b\""; escape a quote in a text as \"`,
		},
		{
			rule: "a backslash at the end",
			text: "$ORIGIN a.\n" + soa + "t TXT a\\\n",
			want: "z:3:8: expected a character after the backslash, got the end of the line",
		},
		{
			rule: "terminal color codes",
			text: "\x1b[32mwww A 192.0.2.1\n",
			want: `z:1:1: expected a word, got a control character; if it is intended, escape it as \DDD`,
		},
		{
			rule: "padding",
			text: "$ORIGIN a.\nwww TXT \"a\x00\"\n",
			want: "z:2:11: " + usertext.ErrNUL.Error(),
		},
		{
			rule: "UTF-16 without a byte order mark",
			text: "w\x00w\x00w\x00\n\x00",
			want: "z:1:2: " + usertext.ErrNUL.Error(),
		},
		{rule: "damaged text in quotes", text: "$ORIGIN a.\nwww TXT \"a\ufffd\"\n", want: "z:2:9: " + msgDamaged},
		{rule: "a truncated character of UTF-16", text: "\xff\xfew\x00w", want: "z:1:1: " + msgDamaged},
		{
			rule: "BIND's raw format",
			text: "\x00\x00\x00\x02\x00\x00\x00\x01",
			want: `z:1:1: expected text, got BIND's raw format; convert it with: named-compilezone -f raw -F text -o FILE.zone ZONE FILE`,
		},
		{
			rule: "an unknown directive",
			text: "$ORIGIN a.\n$FOO\n",
			want: `z:2:1: expected $ORIGIN, $TTL, $INCLUDE or $GENERATE, got "$FOO"`,
		},
		{rule: "$TTL without a value", text: "$TTL\n", want: "z:1:1: expected one TTL after $TTL, got 0 words; for example: $TTL 1h"},
		{
			rule: "$TTL over the limit, RFC 2181 8",
			text: "$TTL 2147483648\n",
			want: `z:1:6: expected a TTL of at most 2147483647 seconds, got "2147483648"`,
		},
		{
			rule: "a class that is not served",
			text: "$ORIGIN a.\n@ CH SOA ns h 1 2 3 4 5\n",
			want: `z:2:3: expected class IN, got "CH"; other classes are not supported`,
		},
		{
			rule: "no SOA",
			text: "$ORIGIN a.\nwww A 192.0.2.1\n",
			want: "z:2:1: expected an SOA record before the end of the file, got none; for example: @ IN SOA ns1.example.org. " +
				"hostmaster.example.org. 1 7200 900 1209600 300; to add records to an existing zone, run: eider record add -f z",
		},
		{
			rule: "an empty file",
			text: "",
			want: "z:1:1: expected an SOA record before the end of the file, got none; for example: @ IN SOA ns1.example.org. " +
				"hostmaster.example.org. 1 7200 900 1209600 300; to add records to an existing zone, run: eider record add -f z",
		},
		{
			rule: "RFC 1035 5.2: a second SOA",
			text: "$ORIGIN a.\n" + soa + "@ 60 SOA ns hostmaster 2 2 3 4 5\n",
			want: "z:3:1: expected one SOA, got a second one that differs from line 2",
		},
		{
			rule: "outside the zone",
			text: "$ORIGIN a.\n" + soa + "www.b. A 192.0.2.1\n",
			want: "z:3:1: expected a name in the zone a. (the owner of the SOA in line 2), got www.b.",
		},
		{
			rule: "outside the zone, before the SOA",
			text: "$ORIGIN x.a.\nb A 192.0.2.1\nc A 192.0.2.1\nother.a. A 192.0.2.1\nd A 192.0.2.1\n" + soa,
			want: "z:4:1: expected a name in the zone x.a. (the owner of the SOA in line 6), got other.a.",
		},
		{
			rule: "a # comment",
			text: "$ORIGIN a.\n# note well\n" + soa,
			want: `z:2:1: expected a record or a comment, which starts with ; in this format, got "#"`,
		},
		{
			rule: "an include without a file",
			text: "$INCLUDE\n",
			want: "z:1:1: expected a file and an optional origin after $INCLUDE, got 0 words; for example: $INCLUDE hosts.zone",
		},
		{
			rule: "an include without a directory",
			text: "$INCLUDE x\n",
			want: "z:1:10: $INCLUDE is not allowed here: there is no directory to include files from",
		},
		{
			rule: "$GENERATE: a range",
			text: "$ORIGIN a.\n$GENERATE 5-1 a$ A 192.0.2.$\n",
			want: `z:2:11: expected a range such as 1-254 or 0-100/2, got "5-1"`,
		},
		{
			rule: "$GENERATE: bounded",
			text: "$ORIGIN a.\n$GENERATE 0-65536 a$ A 192.0.2.1\n",
			want: `z:2:11: expected a range of at most 65536 records, got "0-65536"`,
		},
		{
			rule: "$GENERATE: generated records are checked",
			text: "$ORIGIN a.\n" + soa + "$GENERATE 254-256 a$ A 192.0.2.$\n",
			want: `z:3:24: expected an IPv4 address, got "192.0.2.256"`,
		},
		{
			rule: "$GENERATE: a modifier",
			text: "$ORIGIN a.\n$GENERATE 1-2 a${0,1,q} A 192.0.2.1\n",
			want: `z:2:15: expected ${offset,width,base} with a base of d, o, x, X, n or N, got "a${0,1,q}"`,
		},
		{
			rule: "an invalid POOL after ;$",
			text: "$ORIGIN a.\n" + soa + ";$ www 60 POOL www2\n",
			want: `z:3:16: invalid address "www2"; for example: POOL 192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health`,
		},
		{
			rule: "another type after ;$",
			text: "$ORIGIN a.\n" + soa + ";$ www 60 A 192.0.2.1\n",
			want: `z:3:11: expected POOL, ALIAS or a record of a view in a line that starts with ;$, got "A"; ` +
				`for a comment, insert a space after the semicolon`,
		},
		{
			rule: "plain text after ;$",
			text: "$ORIGIN a.\n" + soa + ";$ in the year 2000\n",
			want: `z:3:7: expected a TTL, class IN or a type such as A, MX or TYPE65280, got "the"`,
		},
		{rule: "nothing after ;$", text: "$ORIGIN a.\n" + soa + ";$ \n", want: "z:3:1: expected a POOL or an ALIAS after ;$, got nothing"},
		{
			rule: "the type number of POOL",
			text: "$ORIGIN a.\n" + soa + "www TYPE240 \\# 1 00\n",
			want: `z:3:5: expected a TTL, class IN or a type such as A, MX or TYPE65280, got "TYPE240"`,
		},
		{rule: "legacy format: a bad value", text: "# x\na.b A 1.2.3\n", want: `z:2:7: expected an IPv4 address, got "1.2.3"`},
		{
			rule: "legacy format: nothing to continue",
			text: "# x\n\n  a.b A 192.0.2.1\n",
			want: "z:3:1: expected a record in column 1, got an indented line with no record to continue",
		},
		{
			rule: "legacy format: two SOAs",
			text: "# x\na.b SOA [\"n.b\", \"m.b\"]\na.b SOA [\"n.c\", \"m.b\"]\n",
			want: "z:3:1: expected one SOA for a.b., got a second one that differs from line 2",
		},
		{
			rule: "legacy format: no directives",
			text: "a.b MX [\"c.d\", 1]\n$TTL 1\n",
			want: `z:2:1: expected a record, got "$TTL 1"; ` +
				`directives are only valid in RFC 1035 zone files, whose comments start with a semicolon`,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			_, err := Read(strings.NewReader(tt.text), Options{Name: "z"}, nil)

			var e *Error
			require.ErrorAs(t, err, &e)
			assert.EqualError(t, err, tt.want)
		})
	}
}

func TestEmitErrorStopsRead(t *testing.T) {
	enough := errors.New("enough")
	for _, text := range []string{"$ORIGIN a.\n" + soa + "b A 192.0.2.1\n", "# x\na.b A 192.0.2.1\nc.b A 192.0.2.1\n"} {
		calls := 0
		_, err := Read(strings.NewReader(text), Options{}, func(RR) error { calls++; return enough })

		assert.ErrorIs(t, err, enough)
		assert.Equal(t, 1, calls)
	}
}

func TestDetect(t *testing.T) {
	tests := []struct {
		rule, text, origin string
		want               Form
	}{
		{rule: "a directive", text: "# x\n\n$TTL 1\n", want: RFC1035},
		{rule: "the owner @", text: "# x\n@ A 192.0.2.1\n", want: RFC1035},
		{rule: "an SOA with parentheses", text: "an SOA b c (\n", want: RFC1035},
		{rule: "an SOA with numbers", text: "# x\na SOA b c 1 2 3 4 5\n", want: RFC1035},
		{rule: "a JSON list", text: "a.b 5 IN MX [\"c\", 5]\n$TTL 1\n", want: Legacy},
		{rule: "the first conclusive line wins", text: "$TTL 1\na.b MX [\"c\", 5]\n", want: RFC1035},
		{rule: "a # comment", text: "# x\na.b 5 IN A 192.0.2.1\n", want: Legacy},
		{rule: "a ; comment", text: "; x\na.b. A 192.0.2.1\n", want: RFC1035},
		{rule: "an indented line", text: "a.b A 192.0.2.1\n A 192.0.2.2\n", want: RFC1035},
		{rule: "a class", text: "a.b IN A 192.0.2.1\n", want: RFC1035},
		{rule: "a TTL", text: "a.b 5 A 192.0.2.1\n", want: RFC1035},
		{rule: "quotes", text: "a.b TXT \"x\"\n", want: RFC1035},
		{rule: "undotted owners and no origin", text: "a.b A 192.0.2.1\nc.d. A 192.0.2.1\n", want: Legacy},
		{rule: "parentheses in an unquoted text are ignored", text: "a.b TXT hello (world)\n", want: Legacy},
		{rule: "undotted owners that end in the origin", text: "a.b A 192.0.2.1\n", origin: "b.", want: Legacy},
		{rule: "relative owners", text: "a A 192.0.2.1\n", origin: "b.", want: RFC1035},
		{rule: "dotted owners", text: "a.b. A 192.0.2.1\n", want: RFC1035},
		{rule: "nothing", text: "", want: RFC1035},
		{rule: "CR LF", text: "# x\r\n\r\na.b A 192.0.2.1\r\n", want: Legacy},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			origin := record.Name("")
			if tt.origin != "" {
				origin = record.MustName(tt.origin)
			}

			assert.Equal(t, tt.want, Detect([]byte(tt.text), origin))
		})
	}
}

func TestDetectIgnoresTextAfterItsWindow(t *testing.T) {
	far := "# head\n" + strings.Repeat("a.b A 192.0.2.1\n", DetectWindow/16) + "$TTL 5\n"

	assert.Equal(t, Legacy, Detect([]byte(far)[:DetectWindow], ""))
}

func TestCRLFAndBOM(t *testing.T) {
	for _, text := range []string{
		"\xef\xbb\xbf$ORIGIN a.\r\n@ 60 SOA ns (\r\n h 1 2 3 4 5 )\r\nt TXT \"x\"\r\n",
		"\xef\xbb\xbf# x\r\na SOA [\"ns.a\",\r\n  \"h.a\", 1, 2, 3, 4, 5]\r\nt.a TXT x\r\n",
	} {
		var got []string
		_, err := Read(strings.NewReader(text), Options{DefaultTTL: 60}, func(rr RR) error { got = append(got, FormatRR(rr)); return nil })

		want := []string{"a.\t60\tIN\tSOA\tns.a. h.a. 1 2 3 4 5", "t.a.\t60\tIN\tTXT\t\"x\""}
		require.NoError(t, err, "%q", text)
		require.GreaterOrEqual(t, len(got), 2, "%q", text)
		assert.Equal(t, want, got[:2], "%q", text)
	}
}

// Options.Before supplies the lines that other servers assume at the start of a file.
func TestImplicitInitialTTLs(t *testing.T) {
	const text = "@ SOA ns h 1 2 3 4 5\na 77 A 192.0.2.1\nb A 192.0.2.2\n"
	tests := []struct {
		rule   string
		before Before
		want   [3]uint32
	}{
		{rule: "RFC 2308 4: the default is the SOA MINIMUM", before: Before{}, want: [3]uint32{5, 77, 5}},
		{rule: "a $TTL", before: Before{TTL: 3600}, want: [3]uint32{3600, 77, 3600}},
		{rule: "RFC 1035 5.1: a record", before: Before{Last: 3600}, want: [3]uint32{3600, 77, 77}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			var got []uint32
			_, err := Read(strings.NewReader(text), Options{Form: RFC1035, Origin: "\x01z\x00", Before: tt.before},
				func(rr RR) error { got = append(got, rr.TTL); return nil })

			require.NoError(t, err)
			assert.Equal(t, tt.want[:], got)
		})
	}
}

// writeFiles creates a temporary directory with files and returns its path.
func writeFiles(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return dir
}

func TestInclude(t *testing.T) {
	outer := writeFiles(t, map[string]string{"secret": "root:x:0:0\n", "zones/z": ""})
	dir := filepath.Join(outer, "zones")
	if err := os.Symlink("../secret", filepath.Join(dir, "out")); err != nil {
		t.Skip(err)
	}
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "in"), 0o700))

	// An absolute path is opened relative to the directory.
	passwd, err := filepath.Rel(dir, "/etc/passwd")
	require.NoError(t, err)

	tests := []struct{ rule, main, other, wantErr string }{
		{
			rule:    "an error names the included file",
			main:    "$ORIGIN a.\n" + soa + "$INCLUDE in/other\n",
			other:   "x A 192.0.2.1\ny A 1\n",
			wantErr: `DIR/in/other:2:5: expected an IPv4 address, got "1"`,
		},
		{
			rule:    "a loop",
			main:    "$INCLUDE in/other\n",
			other:   "$INCLUDE other\n",
			wantErr: "DIR/in/other:1:1: $INCLUDE is nested more than 10 levels deep; check for files that include each other",
		},
		{
			rule:    "an out-of-zone record before the SOA",
			main:    "$ORIGIN a.\n$INCLUDE in/other\n" + soa,
			other:   "\nx.b. A 192.0.2.1\n",
			wantErr: "DIR/in/other:2:1: expected a name in the zone a. (the owner of the SOA in line 3), got x.b.",
		},
		{
			rule:    "a missing file",
			main:    "$INCLUDE nothing\n",
			wantErr: `z:1:10: expected a file in DIR to include, got "nothing": openat nothing: no such file or directory`,
		},
		{
			rule:    "no escape with ..",
			main:    "$INCLUDE ../secret\n",
			wantErr: `z:1:10: expected a file in DIR to include, got "../secret": openat ../secret: path escapes from parent`,
		},
		{
			rule:    "no escape from a nested include",
			main:    "$INCLUDE in/other\n",
			other:   "$INCLUDE ../../secret\n",
			wantErr: `DIR/in/other:1:10: expected a file in DIR to include, got "../../secret": openat ../secret: path escapes from parent`,
		},
		{
			rule:    "no escape with an absolute path",
			main:    "$INCLUDE /etc/passwd\n",
			wantErr: `z:1:10: expected a file in DIR to include, got "/etc/passwd": openat ` + passwd + ": path escapes from parent",
		},
		{
			rule:    "no escape through a symbolic link",
			main:    "$INCLUDE out\n",
			wantErr: `z:1:10: expected a file in DIR to include, got "out": openat out: path escapes from parent`,
		},
		{
			rule:  "an absolute path within the directory",
			main:  "$ORIGIN a.\n" + soa + "$INCLUDE DIR/in/other\n",
			other: "x A 192.0.2.1\n",
		},
		{
			rule:  ".. within the directory",
			main:  "$ORIGIN a.\n" + soa + "$INCLUDE in/other\n",
			other: "$INCLUDE ../in/../in/third\n",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			for name, text := range map[string]string{"z": tt.main, "in/other": tt.other, "in/third": "y A 192.0.2.1\n"} {
				require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600))
			}

			_, err := ReadFile(filepath.Join(dir, "z"), Options{Name: "z", Form: RFC1035}, nil)

			if tt.wantErr == "" {
				assert.NoError(t, err)
			} else {
				assert.EqualError(t, err, strings.ReplaceAll(tt.wantErr, "DIR", dir))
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
	tests := []struct {
		rule, file string
		options    Options
		ok         bool
	}{
		{rule: "IncludeDirs, absolute path", file: common + "/hosts", options: Options{IncludeDirs: []string{common}}, ok: true},
		{
			rule:    "mapped path",
			file:    "/hosts",
			options: Options{Include: func(name string) string { return filepath.Join(common, name) }},
			ok:      true,
		},
		{
			rule:    "mapped path, missing file",
			file:    "/none",
			options: Options{Include: func(name string) string { return filepath.Join(common, name) }},
		},
		{rule: "IncludeDirs, relative path", file: "hosts", options: Options{IncludeDirs: []string{common}}, ok: true},
		{rule: "IncludeDirs, path with ..", file: "../common/hosts", options: Options{IncludeDirs: []string{common}}, ok: true},
		{rule: "outside IncludeDirs", file: dir + "/other/hosts", options: Options{IncludeDirs: []string{common}}},
		{rule: "IncludeAny, absolute path", file: common + "/hosts", options: Options{IncludeAny: true}, ok: true},
		{rule: "IncludeAny, path with ..", file: "../common/hosts", options: Options{IncludeAny: true}, ok: true},
		{rule: "IncludeAny, missing file", file: "hosts", options: Options{IncludeAny: true}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			zone := filepath.Join(dir, "zones", "z")
			require.NoError(t, os.WriteFile(zone, []byte("$ORIGIN a.\n"+soa+"$INCLUDE "+tt.file+"\n"), 0o600))

			sum, err := ReadFile(zone, tt.options, nil)

			if !tt.ok {
				assert.ErrorIs(t, err, ErrInclude)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, 3, sum.Records)
		})
	}
}

// The total number of includes is limited, since nested includes multiply the work.
func TestIncludeCount(t *testing.T) {
	dir := writeFiles(t, map[string]string{"z": strings.Repeat("$INCLUDE y\n", MaxIncludes+1), "y": ";\n"})

	_, err := ReadFile(filepath.Join(dir, "z"), Options{Name: "z"}, nil)

	want := fmt.Sprintf("z:%d:1: expected at most %d $INCLUDE directives in total", MaxIncludes+1, MaxIncludes)
	assert.EqualError(t, err, want)
}

func TestRecordTextIsBounded(t *testing.T) {
	long := strings.Repeat("x", MaxRecordText+70000)
	lines := "t TXT (" + strings.Repeat("\n "+strings.Repeat("x", 60000), 8) + ")\n"
	tests := map[string]string{
		"one line":      "$ORIGIN a.\n" + soa + "t TXT " + long + "\n",
		"several lines": "$ORIGIN a.\n" + soa + lines,
		"one comment":   "$ORIGIN a.\n;" + long + "\n",
		"legacy format": "# x\na TXT x" + strings.ReplaceAll(strings.TrimSuffix(lines[7:], ")\n"), "t TXT", "") + "\n",
		"no line end":   long,
	}

	for rule, text := range tests {
		t.Run(rule, func(t *testing.T) {
			_, err := Read(strings.NewReader(text), Options{Name: "z"}, nil)

			assert.ErrorContains(t, err, fmt.Sprintf("within %d bytes", MaxRecordText))
		})
	}
}

// After text that is too long, the start of the next record is unknown.
func TestCheckStopsAtOverlongText(t *testing.T) {
	t.Parallel()
	const head = "$ORIGIN a.\n" + soa + "@ NS ns.example.\n"
	const hidden = "hidden A 192.0.2.1\n"
	blanks := strings.Repeat(" ", MaxRecordText/4)

	tests := map[string]string{
		"one line":      "t TXT x" + strings.Repeat(blanks, 6) + "A 192.0.2.1\n",
		"several lines": "t TXT (" + strings.Repeat("\nx"+blanks, 4) + "\n" + hidden + ")\n",
	}

	for rule, text := range tests {
		t.Run(rule, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "a.zone")
			require.NoError(t, os.WriteFile(path, []byte(head+text), 0o600))

			report, err := CheckEach(path, Options{}, func(rr RR) error {
				assert.NotEqual(t, record.TypeA, rr.Type, "got an A record of %s, want no record from the rest of the text", rr.Name)
				return nil
			})
			require.NoError(t, err)

			want := fmt.Sprintf("within %d bytes", MaxRecordText)
			assert.Equal(t, 1, report.Errors())
			assert.Contains(t, fmt.Sprint(report.Findings), want)
		})
	}
}

// The largest rdata fits into MaxRecordText in any notation.
func TestLargestRData(t *testing.T) {
	data := make([]byte, record.MaxRData)
	for i := 0; i < len(data); i += 256 {
		data[i] = byte(min(255, len(data)-i-1))
	}
	rr := RR{Name: record.MustName("t.a."), Type: record.TypeTXT, TTL: 5, Data: data}

	for form, text := range map[string]string{
		"strings": FormatRR(rr),
		"generic": "t.a.\t5\tIN\tTXT\t" + string(appendGeneric(nil, data)),
	} {
		var got RR
		_, err := Read(strings.NewReader("$ORIGIN a.\n"+soa+text+"\n"), Options{}, func(rr RR) error { got = rr; return nil })
		require.NoError(t, err, "%s of %d bytes", form, len(text))
		assertSameRR(t, rr, got)
	}
}

func TestOversizedTextIsRejected(t *testing.T) {
	_, err := ParseRR("t.a TXT "+strings.Repeat("x", 65300), LineOptions{})

	assert.Error(t, err)
}

// The parser allocates little more than the emitted records.
func TestReadAllocatesPerOwner(t *testing.T) {
	text := hostingZone(20000)
	owners := 0
	last := RR{}
	sum, err := Read(strings.NewReader(string(text)), Options{}, func(rr RR) error {
		if rr.Name != last.Name {
			owners++
		}
		last = rr
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, 20000, sum.Records)

	allocs := testing.AllocsPerRun(3, func() { _, err = Read(strings.NewReader(string(text)), Options{}, nil) })

	require.NoError(t, err)
	assert.LessOrEqual(t, allocs, float64(owners)*1.6+100)
}

// Emitted rdata is not modified by further parsing.
func TestEmittedRDataIsNotReused(t *testing.T) {
	var rrs []RR
	var formatted []string
	_, err := Read(strings.NewReader(string(hostingZone(5000))), Options{}, func(rr RR) error {
		rrs = append(rrs, rr)
		formatted = append(formatted, FormatRR(rr))
		return nil
	})
	require.NoError(t, err)

	for i, rr := range rrs {
		_ = append(rr.Data, 0xff)
		require.Equal(t, formatted[i], FormatRR(rr))
	}
}

func TestExamples(t *testing.T) {
	tests := map[string]struct {
		form    Form
		apex    string
		records int
	}{
		"example.org.zone":          {form: RFC1035, apex: "example.org.", records: 61},
		"2.0.192.in-addr.arpa.zone": {form: RFC1035, apex: "2.0.192.in-addr.arpa.", records: 39},
		"ancestor.txt":              {form: Legacy, apex: "eider.example.", records: 16},
	}

	for file, want := range tests {
		t.Run(file, func(t *testing.T) {
			report, err := Check(filepath.Join("..", "examples", file), Options{})

			require.NoError(t, err)
			assert.Empty(t, report.Findings)
			assert.Equal(t, want.form, report.Summary.Form)
			assert.Equal(t, []record.Name{record.MustName(want.apex)}, report.Summary.Apexes)
			assert.Equal(t, want.records, report.Summary.Records)
		})
	}
}

func TestRecordWithoutDataIsAnError(t *testing.T) {
	for _, line := range []string{"www.a.test. A", "www.a.test. 60 IN MX", "www.a.test. 60 POOL", "www.a.test. 60 ALIAS"} {
		for _, header := range []string{"", "$ORIGIN a.test.\n$TTL 60\n"} { // without it, the line determines the format
			_, err := Read(strings.NewReader(header+line+"\n"), Options{Name: "test"}, func(RR) error { return nil })
			assert.ErrorContains(t, err, "expected", "%q", header+line)
		}
	}
}
