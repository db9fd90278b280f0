package checkpoint

import (
	"io"
	"log/slog"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/store/util/scheduling"
)

func TestCheckpointThatHangsIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var jobs scheduling.Jobs
		unread, log := io.Pipe() // blocks the last step of the checkpoint
		f := newTestFSM(t, Options{Jobs: &jobs, Log: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
		go f.Checkpoint()
		time.Sleep(time.Minute)
		during := jobs.Failures()
		unread.Close()
		synctest.Wait()
		if after := jobs.Failures(); len(during) != 1 || len(after) != 0 {
			t.Errorf("failures during the hang: %v, afterwards: %v", during, after)
		}
	})
}

func TestFailedRewriteIsRepeatedBeforeTheNextVerification(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var jobs scheduling.Jobs
		dir := newTestFSM(t, Options{Jobs: &jobs, VerifyEvery: time.Hour}).options.Dir
		if err := os.Rename(dir, dir+"-away"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour + time.Second)
		during := jobs.Failures()
		if err := os.Rename(dir+"-away", dir); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if after := jobs.Failures(); len(during) != 1 || len(after) != 0 {
			t.Errorf("failures during the fault: %v, afterwards: %v", during, after)
		}
	})
}
