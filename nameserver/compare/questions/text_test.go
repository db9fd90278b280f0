package questions

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/compare"
)

// Lines of a BIND log that are not queries are skipped. In a list of queries, such a line is an
// error.
func TestInvalidLines(t *testing.T) {
	const (
		start = "01-Jan-2026 00:00:00.000 general: info: managed-keys-zone: loaded serial 0\n" +
			"01-Jan-2026 00:00:00.001 general: notice: running\n"
		a = "01-Jan-2026 00:00:01.000 queries: info: client @0x7f 192.0.2.1#5353 (a.example): query: " +
			"a.example IN A +E(0)K (192.0.2.2)\n"
		xfer = "01-Jan-2026 00:00:02.000 xfer-out: info: client @0x7f 192.0.2.3#5353 (b.example): " +
			"transfer of 'b.example/IN': AXFR started\n"
		odd = "01-Jan-2026 00:00:03.000 queries: info: client @0x7f 192.0.2.1#5353 (a..b): query: a..b IN A + (192.0.2.2)\n"
	)
	for _, tt := range []struct {
		rule, text string
		count      int
		skipped    uint64
		err        string
	}{
		{"before the first query", start + a, 1, 2, ""},
		{"between queries, and invalid names", a + xfer + odd + a, 2, 2, ""},
		{"in a list", "a.example A\nwhat is this\nb.example A\n", 1, 0, "line 2: "},
		{"at the start of a list", "what is this\na.example A\n", 0, 0, "line 1: "},
		{"in a file without any query", "what is this\nand that, please\n", 0, 0, "line 1: "},
	} {
		var skipped Skipped
		count := 0
		err := Read(strings.NewReader(tt.text), &skipped, func(compare.Question) error { count++; return nil })
		if count != tt.count || skipped.Counts()[skipNoQuestion] != tt.skipped || (err == nil) != (tt.err == "") ||
			(err != nil && !strings.Contains(err.Error(), tt.err)) {
			t.Errorf("%s: asked %d, left out %v, %v", tt.rule, count, skipped.Counts(), err)
		}
	}
}

func TestSourcePassesNoQuestionAfterItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		input, terminal := io.Pipe()
		defer terminal.Close()
		ctx, cancel := context.WithCancel(t.Context())
		cancel()

		passed := 0
		count := func(compare.Question) error {
			passed++
			return nil
		}
		require.NoError(t, Source(io.NopCloser(input), "a terminal", new(Skipped))(ctx, count))

		_, err := io.WriteString(terminal, "late.example A\n")
		synctest.Wait()

		require.NoError(t, err)
		assert.Zero(t, passed)
	})
}
