package node

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRepeatedWarningsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := slog.New(newRepeatFilter(slog.NewTextHandler(&out,
			&slog.HandlerOptions{Level: slog.LevelInfo}))).With(slog.String("node", "0"))
		raft := log.With(slog.String("part", "raft"))

		for i := range 1200 { // ten minutes with a failed node, as logged by the Raft library
			raft.Warn("failed to heartbeat to", slog.String("peer", "127.0.0.1:4322"), slog.Any("err", fmt.Errorf("attempt %d", i)))
			time.Sleep(500 * time.Millisecond)
		}

		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		require.Len(t, lines, 10)
		assert.Contains(t, lines[1], "repeated=119")

		// Other attributes make another warning, and lower levels are not filtered.
		out.Reset()
		raft.Warn("failed to heartbeat to", slog.String("peer", "127.0.0.1:4323"), slog.Any("err", errors.New("x")))
		log.Warn("zone file", slog.String("what", "a"))
		log.Warn("zone file", slog.String("what", "b"))
		for range 3 {
			log.Info("always logged")
		}
		assert.Equal(t, 6, strings.Count(out.String(), "\n"))
	})
}

// Warnings that all differ, possibly caused by an attacker, use a limited amount of memory.
func TestRepeatsAreBounded(t *testing.T) {
	var out bytes.Buffer
	f := newRepeatFilter(slog.NewTextHandler(&out, nil))
	log := slog.New(f)
	for i := range 3 * maxTrackedWarnings {
		log.Warn("odd", slog.Int("number", i))
	}
	n := len(f.seen.last)
	assert.LessOrEqual(t, n, maxTrackedWarnings, "%d warnings are tracked", n)
	assert.Equal(t, 3*maxTrackedWarnings, strings.Count(out.String(), "\n"))
}

func TestWarningWithANewErrorIsLogged(t *testing.T) {
	for format, want := range map[string]int{"status 4%02d": maxErrorsPerWarning, "read 127.0.0.1:500%02d": 1, "timeout after 1.%ds": 1} {
		synctest.Test(t, func(t *testing.T) {
			var out bytes.Buffer
			log := slog.New(newRepeatFilter(slog.NewTextHandler(&out, nil)))
			for i := range 100 {
				log.Warn("failed to sign in", slog.Any("err", fmt.Errorf(format, i/2)))
			}
			got := strings.Count(out.String(), "\n")
			assert.Equal(t, want, got, "%s: %d lines, want %d", format, got, want)
		})
	}
}
