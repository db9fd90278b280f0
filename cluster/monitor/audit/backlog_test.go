package audit

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/util/scheduling"
)

func TestFailedLinesAreWrittenAfterTheFault(t *testing.T) {
	for _, reopens := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "audit")
			l, err := Open("0", path, slog.New(slog.DiscardHandler))
			require.NoError(t, err)
			defer l.Close()

			var jobs scheduling.Jobs
			l.ReportTo(&jobs)
			readOnly, err := os.Open(path)
			require.NoError(t, err)
			defer readOnly.Close()

			writable := l.file
			l.file = readOnly
			l.Write([]byte("one\n"))
			l.Write([]byte("two\n"))
			time.Sleep(time.Hour + time.Second)
			failuresDuringFault := jobs.Failures()

			l.mu.Lock()
			l.file = writable
			l.mu.Unlock()
			if reopens {
				l.Reopen()
			}
			time.Sleep(time.Minute)

			text, _ := os.ReadFile(path)
			failuresAfterwards := jobs.Failures()
			assert.Len(t, failuresDuringFault, 1, "reopened: %t", reopens)
			assert.Empty(t, failuresAfterwards, "reopened: %t", reopens)
			assert.Equal(t, "one\ntwo\n", string(text), "reopened: %t", reopens)
		})
	}
}
