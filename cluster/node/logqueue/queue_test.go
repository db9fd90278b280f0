package logqueue

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestLogLinesAreWrittenInOrderOrCounted(t *testing.T) {
	t.Parallel()
	const lineSize, lines = 64, 2 * queueSize / 64
	reader, writer := io.Pipe()
	q := &Queue{Out: writer}
	q.Resumed = func(dropped uint64) { fmt.Fprintf(q, "dropped %d\n", dropped) }

	for i := range lines { // without a reader
		fmt.Fprintf(q, "%0*d\n", lineSize-1, i)
	}
	assert.False(t, q.Flush(time.Millisecond), "while nobody reads")

	go func() {
		q.Flush(time.Hour)
		writer.Close()
	}()

	text, _ := io.ReadAll(reader)
	written, endsWithCount := strings.CutSuffix(string(text), fmt.Sprintf("dropped %d\n", q.DroppedLines()))
	require.True(t, endsWithCount)
	require.Equal(t, lines, len(written)/lineSize+int(q.DroppedLines()))

	previous := ""
	for line := range strings.Lines(written) {
		require.Len(t, line, lineSize)
		require.Greater(t, line, previous)
		previous = line
	}
}
