package audit

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/nameserver/scheduling"
)

func TestFailedLinesAreWrittenAfterTheFault(t *testing.T) {
	for _, reopens := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "audit")
			l, err := Open("0", path, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			var jobs scheduling.Jobs
			l.ReportTo(&jobs)
			readOnly, err := os.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			defer readOnly.Close()
			writable := l.file
			l.file = readOnly
			l.Write([]byte("one\n"))
			l.Write([]byte("two\n"))
			time.Sleep(time.Hour + time.Second)
			during := jobs.Failures()

			l.mu.Lock()
			l.file = writable
			l.mu.Unlock()
			if reopens {
				l.Reopen()
			}
			time.Sleep(time.Minute)
			text, _ := os.ReadFile(path)
			if after := jobs.Failures(); len(during) != 1 || len(after) != 0 || string(text) != "one\ntwo\n" {
				t.Errorf("reopened: %t; failures %v, then %v; the file has %q", reopens, during, after, text)
			}
		})
	}
}
