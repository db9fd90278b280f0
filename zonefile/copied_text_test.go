package zonefile

import (
	"strings"
	"testing"
)

// Characters inserted by web pages and word processors are reported: as an error if the line cannot
// be parsed, otherwise as a warning.
func TestCopiedText(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{"www\u00a0A\u00a0192.0.2.1", "error: .*no-break space (U+00A0)"},
		{"www A\u00a0192.0.2.1", "error: .*no-break space (U+00A0)"},
		{"www TXT\u00a0\"v=spf1 -all\"", "error: .*no-break space (U+00A0)"},
		{"www TXT \"v=spf1\u00a0-all\"", "warning: .*no-break space (U+00A0)"},
		{"www TXT \"v=spf1\u200b -all\"", "warning: .*invisible character"},
		{"www TXT \"Lava 👨\u200d🎨 ✅\"", ""},
		{"www TXT \"the boys’ room\"", ""},
		{"www TXT ‘v=spf1’", "warning: .*typographic quotes"},
		{"www TXT \"v=spf1 —all\"", "warning: .*dash (U+2014)"},
		{"www TXT \"from – to\"", ""},
	} {
		got := ""
		o := Options{Name: "z", Warn: func(w Warning) { got += "warning: " + w.String() }}
		if _, err := Read(strings.NewReader("$ORIGIN a.test.\n$TTL 60\n@ SOA ns h 1 2 3 4 5\n"+tt.line+"\n"), o, nil); err != nil {
			got += "error: " + err.Error()
		}
		kind, text, _ := strings.Cut(tt.want, ".*")
		if (got == "") != (tt.want == "") || !strings.HasPrefix(got, kind) || !strings.Contains(got, text) {
			t.Errorf("%q: got %s, want %s", tt.line, got, tt.want)
		}
	}
}
