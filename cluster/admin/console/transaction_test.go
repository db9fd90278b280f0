package console

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// If any line of a transaction is invalid, the transaction changes nothing.
func TestInvalidTransactionChangesNothing(t *testing.T) {
	const body = "REMOVE: www.example.org A\nADD: www.example.org A 192.0.2.9\n"
	for _, tt := range []struct {
		rule, input string
		want        []string // prefix of each response
		last        string   // suffix of the last response
		done        bool
	}{
		{
			"a byte order mark before BEGIN is ignored", "\ufeffBEGIN\n" + body + "COMMIT\n",
			[]string{"OK begun", "QUEUED ops=1", "QUEUED ops=2", "OK index="},
			"", true,
		},
		{
			"byte order marks within joined files are ignored", "BEGIN\n\ufeff" + body + "\ufeff\nCOMMIT\n",
			[]string{"OK begun", "QUEUED ops=1", "QUEUED ops=2", "OK index="},
			"", true,
		},
		{
			"a semicolon after BEGIN and COMMIT, as in SQL", "BEGIN;\n" + body + "COMMIT;\n",
			[]string{"OK begun", "QUEUED ops=1", "QUEUED ops=2", "OK index="},
			"", true,
		},
		{
			"unknown words after BEGIN", "BEGIN TRANSACTION\n" + body + "COMMIT\n",
			[]string{
				`ERROR: the options of BEGIN are force, confirm=10m, owner=NAME, expires=24h and zone=example.com, not "TRANSACTION"`,
				"ERROR: not done",
				"ERROR: not done",
				"ERROR: invalid lines in the transaction: 1",
			},
			"nothing of it was done (line 1)", false,
		},
		{
			"a misspelled BEGIN", "BEGN\n" + body + "COMMIT\n",
			[]string{`ERROR: unknown verb "BEGN"`, "ERROR: not done", "ERROR: not done", "ERROR: invalid lines in the transaction: 1"},
			"(line 1)", false,
		},
		{
			"transposed letters", "BEIGN:\n" + body + "COMMIT\n",
			[]string{`ERROR: unknown verb "BEIGN"`, "ERROR", "ERROR", "ERROR: invalid lines in the transaction: 1"},
			"(line 1)", false,
		},
		{
			"BEGIN in another SQL dialect", "START TRANSACTION\n" + body + "COMMIT\n",
			[]string{`ERROR: unknown verb "START"`, "ERROR", "ERROR", "ERROR: invalid lines in the transaction: 1"},
			"(line 1)", false,
		},
		{
			"an invisible character", "\u200bBEGIN\n" + body + "COMMIT\n",
			[]string{"ERROR: ", "ERROR", "ERROR", "ERROR: invalid lines in the transaction: 1"},
			"(line 1)", false,
		},
		{
			"a valid BEGIN after an invalid one", "BEGN\nBEGIN\n" + body + "COMMIT\n",
			[]string{"ERROR", "OK begun", "QUEUED ops=1", "QUEUED ops=2", "OK index="},
			"", true,
		},
		{"ABORT after an invalid BEGIN", "BEGN\nABORT\n" + body, []string{"ERROR", "OK dropped=0", "OK index=", "OK index="}, "", true},
		{
			"an invalid line", "BEGIN\n" + body + "\n\nADD: www.example.org A 192.0.2.300\nCOMMIT\n",
			[]string{"OK begun", "QUEUED", "QUEUED", "ERROR: ", "ERROR: invalid lines in the transaction: 1; nothing of it was done"},
			"(line 6)", false,
		},
		{
			"a nested BEGIN", "BEGIN\n" + body + "BEGIN\nCOMMIT\n",
			[]string{"OK begun", "QUEUED", "QUEUED", "ERROR: a transaction is already open", "ERROR: invalid lines in the transaction: 1"},
			"(line 4)", false,
		},
		{
			"words after COMMIT", "BEGIN\n" + body + "COMMIT WORK\n",
			[]string{"OK begun", "QUEUED", "QUEUED", "ERROR: unexpected text after COMMIT"},
			"nothing of the transaction was done (line 4)", false,
		},
		{
			"a misspelled COMMIT", "BEGIN\n" + body + "COMIT\n",
			[]string{"OK begun", "QUEUED", "QUEUED", `ERROR: unknown verb "COMIT"`},
			"did you mean COMMIT? (line 4)", false,
		},
		{
			"many invalid lines", "BEGIN\nx\nx\nx\nx\nx\nx\n" + body + "COMMIT\n",
			[]string{
				"OK begun", "ERROR", "ERROR", "ERROR", "ERROR", "ERROR", "ERROR", "QUEUED", "QUEUED",
				"ERROR: invalid lines in the transaction: 6",
			},
			"(lines 2, 3, 4, 5, 6 and 1 more)", false,
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s, p := newStoreConsole(t, "example.org")
			sendLines(t, s, "ADD: www.example.org 60 A 192.0.2.2\n")
			got := sendLines(t, s, tt.input)
			require.Len(t, got, len(tt.want), "%d responses, want %d: %q", len(got), len(tt.want), got)
			for i := range got {
				assert.True(t, strings.HasPrefix(got[i], tt.want[i]), "response %d: %q does not start with %q", i, got[i], tt.want[i])
			}
			last := got[len(got)-1]
			assert.True(t, strings.HasSuffix(last, tt.last), "the last response is %q, want the suffix %q", last, tt.last)
			assert.Equal(t, tt.done, !strings.Contains(p.recordsAt("www.example.org"), "192.0.2.2"))
		})
	}
}

// A line without a verb is not mistaken for BEGIN, and the next line is processed.
func TestInvalidLineDoesNotAffectNextLine(t *testing.T) {
	for _, line := range []string{
		"berlin A 192.0.2.1", "a.example.org A 192.0.2.1", "begin.example.org A 192.0.2.1",
		"ERASE: a.example.org", "ADD: bad", "COMMIT", "42",
	} {
		t.Run(line, func(t *testing.T) {
			s, _ := newStoreConsole(t, "example.org")

			got := sendLines(t, s, line+"\nADD: www.example.org A 192.0.2.2\n")

			require.Len(t, got, 2)
			assert.Regexp(t, `^ERROR: .* \(line 1\)$`, got[0])
			assert.Regexp(t, "^OK index=", got[1])
		})
	}
}
