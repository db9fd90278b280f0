package zonefile_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func numberedLines(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format+"\n", i)
	}
	return b.String()
}

// Data that the state machine refuses is an error, and text that was meant differently a warning.
func TestCheckFindsRefusedAndMistakenData(t *testing.T) {
	const head = "$ORIGIN z.test.\n$TTL 60\n@ SOA ns.test. h 1 2 3 9 5\n@ NS ns.test.\n"
	for _, tt := range []struct {
		rule, lines, want string
		fatal             bool
	}{
		{"a DS at the apex", "@ DS 1 13 2 " + strings.Repeat("00", 32), "DS record at its apex", true},
		{"a DNAME at a zone cut", "sub NS ns.test.\nsub DNAME other.test.", "cannot have a DNAME", true},
		{"too many records", numberedLines(record.MaxSetRecords+1, "a TXT %d"), "limit for an RRset", true},
		{"too many types", numberedLines(record.MaxNameTypes+1, `a TYPE60%03d \# 0`), "limit for a name", true},
		{"too many bytes", numberedLines(300, "a TXT %0250d"), "do not fit", true},
		{"duplicates do not count", strings.Repeat("a TXT "+strings.Repeat("x", 250)+"\n", 300), "duplicate", false},
		{"# after a text", `@ TXT "v=spf1 -all" # note`, "comments start with a semicolon", false},
		{"# before a name", "#old A 192.0.2.4", "comments start with a semicolon", false},
		{"a TTL after the type", "www TXT 300 text", "write a TTL before the type", false},
		{"the same in quotes", `www TXT "300 text" "# note"`, "", false},
		{"only a number", "www TXT 300", "", false},
	} {
		for _, lenient := range []bool{false, true} {
			report, err := zonefile.Check("z", zonefile.Options{Content: strings.NewReader(head + tt.lines), Lenient: lenient})
			found := slices.ContainsFunc(report.Findings, func(f zonefile.Finding) bool { return strings.Contains(f.What, tt.want) })
			if err != nil || found != (tt.want != "") || (report.Errors() > 0) != (tt.fatal && !lenient) {
				t.Errorf("%s, lenient=%v: %v, %.300v", tt.rule, lenient, err, fmt.Sprint(report.Findings))
			}
		}
	}
}

func TestOtherFormatsAreNamed(t *testing.T) {
	for _, tt := range []struct{ text, want string }{
		{"# hosts\n127.0.0.1 localhost\n", "got a hosts file"},
		{"::1\tlocalhost ip6-localhost\n", "got a hosts file"},
		{"Name,Record Type,TTL,Value\nwww,A,300,192.0.2.1\n", "got CSV"},
		{`"www";"A";"192.0.2.1"`, "got CSV"},
		{"{\n  \"ResourceRecordSets\": []\n}\n", "got JSON from Route 53"},
		{`[{"name": "www"}]`, "got JSON;"},
		{"1.2.0.192 PTR www.test.\n", ""},
		{"1.2.0.192 1h IN PTR www.test.\n", ""},
		{"www TXT name,type,value\n", ""},
		{"www ( ; name, type, value\n A 192.0.2.1 )\n", ""},
	} {
		_, err := zonefile.Read(strings.NewReader(tt.text), zonefile.Options{Origin: record.MustName("z.test."), Part: true}, nil)
		if (err == nil) != (tt.want == "") || (err != nil && !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%q: got %v, want %q", tt.text, err, tt.want)
		}
	}
}
