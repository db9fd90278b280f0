package zonefile_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
	tests := []struct {
		rule, lines, want string
		fatal             bool
	}{
		{rule: "a DS at the apex", lines: "@ DS 1 13 2 " + strings.Repeat("00", 32), want: "DS record at its apex", fatal: true},
		{rule: "a DNAME at a zone cut", lines: "sub NS ns.test.\nsub DNAME other.test.", want: "cannot have a DNAME", fatal: true},
		{rule: "too many records", lines: numberedLines(record.MaxSetRecords+1, "a TXT %d"), want: "limit for an RRset", fatal: true},
		{rule: "too many types", lines: numberedLines(record.MaxNameTypes+1, `a TYPE60%03d \# 0`), want: "limit for a name", fatal: true},
		{rule: "too many bytes", lines: numberedLines(300, "a TXT %0250d"), want: "do not fit", fatal: true},
		{rule: "duplicates do not count", lines: strings.Repeat("a TXT "+strings.Repeat("x", 250)+"\n", 300), want: "duplicate"},
		{rule: "# after a text", lines: `@ TXT "v=spf1 -all" # note`, want: "comments start with a semicolon"},
		{rule: "# before a name", lines: "#old A 192.0.2.4", want: "comments start with a semicolon"},
		{rule: "a TTL after the type", lines: "www TXT 300 text", want: "write a TTL before the type"},
		{rule: "the same in quotes", lines: `www TXT "300 text" "# note"`, want: ""},
		{rule: "only a number", lines: "www TXT 300", want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			for _, lenient := range []bool{false, true} {
				report, err := zonefile.Check("z", zonefile.Options{Content: strings.NewReader(head + tt.lines), Lenient: lenient})
				require.NoError(t, err, "lenient=%v", lenient)

				found := slices.ContainsFunc(report.Findings, func(f zonefile.Finding) bool { return strings.Contains(f.What, tt.want) })
				assert.Equal(t, tt.want != "", found, "lenient=%v, findings: %v", lenient, report.Findings)
				assert.Equal(t, tt.fatal && !lenient, report.Errors() > 0, "lenient=%v", lenient)
			}
		})
	}
}

func TestOtherFormatsAreNamed(t *testing.T) {
	tests := []struct{ name, text, wantErr string }{
		{name: "a hosts file", text: "# hosts\n127.0.0.1 localhost\n", wantErr: "got a hosts file"},
		{name: "a hosts file with IPv6", text: "::1\tlocalhost ip6-localhost\n", wantErr: "got a hosts file"},
		{name: "CSV with a header", text: "Name,Record Type,TTL,Value\nwww,A,300,192.0.2.1\n", wantErr: "got CSV"},
		{name: "CSV with semicolons", text: `"www";"A";"192.0.2.1"`, wantErr: "got CSV"},
		{name: "JSON from Route 53", text: "{\n  \"ResourceRecordSets\": []\n}\n", wantErr: "got JSON from Route 53"},
		{name: "other JSON", text: `[{"name": "www"}]`, wantErr: "got JSON;"},
		{name: "a reverse zone is no hosts file", text: "1.2.0.192 PTR www.test.\n"},
		{name: "nor with a TTL and a class", text: "1.2.0.192 1h IN PTR www.test.\n"},
		{name: "commas in a text are no CSV", text: "www TXT name,type,value\n"},
		{name: "nor are commas in a comment", text: "www ( ; name, type, value\n A 192.0.2.1 )\n"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := zonefile.Read(strings.NewReader(tt.text), zonefile.Options{Origin: record.MustName("z.test."), Part: true}, nil)

			if tt.wantErr == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.wantErr)
			}
		})
	}
}
