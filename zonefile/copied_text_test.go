package zonefile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// Characters inserted by web pages and word processors are reported: as an error if the line cannot
// be parsed, otherwise as a warning.
func TestCopiedText(t *testing.T) {
	const noBreakSpace = "no-break space (U+00A0)"
	tests := []struct{ name, line, wantErr, wantWarning string }{
		{name: "no-break spaces between all fields", line: "www\u00a0A\u00a0192.0.2.1", wantErr: noBreakSpace},
		{name: "a no-break space before an address", line: "www A\u00a0192.0.2.1", wantErr: noBreakSpace},
		{name: "a no-break space before a text", line: "www TXT\u00a0\"v=spf1 -all\"", wantErr: noBreakSpace},
		{name: "a no-break space in a text", line: "www TXT \"v=spf1\u00a0-all\"", wantWarning: noBreakSpace},
		{name: "a zero-width space", line: "www TXT \"v=spf1\u200b -all\"", wantWarning: "invisible character"},
		{name: "a joiner within an emoji", line: "www TXT \"Lava 👨\u200d🎨 ✅\""},
		{name: "an apostrophe", line: "www TXT \"the boys’ room\""},
		{name: "typographic quotes", line: "www TXT ‘v=spf1’", wantWarning: "typographic quotes"},
		{name: "a dash for a hyphen", line: "www TXT \"v=spf1 —all\"", wantWarning: "dash (U+2014)"},
		{name: "a dash between words", line: "www TXT \"from – to\""},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			warnings := ""
			o := Options{Name: "z", Warn: func(w Warning) { warnings += w.String() }}

			_, err := Read(strings.NewReader("$ORIGIN a.test.\n$TTL 60\n@ SOA ns h 1 2 3 4 5\n"+tt.line+"\n"), o, nil)

			if tt.wantErr == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.wantErr)
			}
			if tt.wantWarning == "" {
				assert.Empty(t, warnings)
			} else {
				assert.Contains(t, warnings, tt.wantWarning)
			}
		})
	}
}
