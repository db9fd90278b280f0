package logqueue

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"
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
	if q.Flush(time.Millisecond) {
		t.Error("a blocked queue was flushed")
	}
	go func() {
		q.Flush(time.Hour)
		writer.Close()
	}()
	text, _ := io.ReadAll(reader)
	written, ok := strings.CutSuffix(string(text), fmt.Sprintf("dropped %d\n", q.DroppedLines()))
	if !ok || len(written)/lineSize+int(q.DroppedLines()) != lines {
		t.Fatalf("of %d lines, %d were written and %d dropped; reported: %t", lines, len(written)/lineSize, q.DroppedLines(), ok)
	}
	previous := ""
	for line := range strings.Lines(written) {
		if len(line) != lineSize || line <= previous {
			t.Fatalf("%q follows %q", line, previous)
		}
		previous = line
	}
}
