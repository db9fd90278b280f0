package questions

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
)

// Lines of a BIND log that are not queries are skipped. In a list of queries, such a line is an
// error.
func TestInvalidLines(t *testing.T) {
	const (
		start = "01-Jan-2026 00:00:00.000 general: info: managed-keys-zone: loaded serial 0\n" +
			"01-Jan-2026 00:00:00.001 general: notice: running\n"
		validQuery = "01-Jan-2026 00:00:01.000 queries: info: client @0x7f 192.0.2.1#5353 (a.example): query: " +
			"a.example IN A +E(0)K (192.0.2.2)\n"
		transfer = "01-Jan-2026 00:00:02.000 xfer-out: info: client @0x7f 192.0.2.3#5353 (b.example): " +
			"transfer of 'b.example/IN': AXFR started\n"
		invalidName = "01-Jan-2026 00:00:03.000 queries: info: client @0x7f 192.0.2.1#5353 (a..b): query: a..b IN A + (192.0.2.2)\n"
	)

	tests := []struct {
		name, text string
		count      int
		skipped    uint64
		err        string
	}{
		{name: "before the first query", text: start + validQuery, count: 1, skipped: 2},
		{name: "between queries, and invalid names", text: validQuery + transfer + invalidName + validQuery, count: 2, skipped: 2},
		{name: "in a list", text: "a.example A\nwhat is this\nb.example A\n", count: 1, skipped: 0, err: "line 2: "},
		{name: "at the start of a list", text: "what is this\na.example A\n", count: 0, skipped: 0, err: "line 1: "},
		{name: "in a file without any query", text: "what is this\nand that, please\n", count: 0, skipped: 0, err: "line 1: "},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var skipped Skipped
			count := 0

			err := Read(strings.NewReader(tt.text), &skipped, func(compare.Question) error { count++; return nil })

			assert.Equal(t, tt.count, count)
			assert.Equal(t, tt.skipped, skipped.Counts()[skipNoQuestion])
			if tt.err == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.err)
			}
		})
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
