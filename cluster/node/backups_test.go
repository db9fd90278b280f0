package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/config"
)

// If the backup directory hangs, a reload can switch to another one. On shutdown the node still
// waits for the hanging backup, also after a reload disabled the schedule.
func TestBackupsLeaveADirectoryThatHangs(t *testing.T) {
	w := &backupWriter{settings: &Settings{Config: config.Default(), Node: config.Node{ID: "0"}}, raft: newDeferredRaft("0")}
	hangs := &backupSchedule{writer: w, config: config.Backup{Dir: "hangs"}, stopped: make(chan struct{}), cancel: func() {}}
	w.schedule.Store(hangs)
	next := config.Backup{Dir: t.TempDir(), Every: time.Hour, Keep: 1}
	name := hangs.prefix() + time.Now().UTC().Format(backupTimeLayout) + backupSuffix // so that no backup is due
	if err := os.WriteFile(filepath.Join(next.Dir, name), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	w.scheduleBackups(next)
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Millisecond) {
		if last, _, ok := w.stats(); ok && last > 0 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the schedule for the other directory did not start")
		}
	}
	w.scheduleBackups(config.Backup{})
	if _, _, ok := w.stats(); ok {
		t.Error("there are statistics without a schedule")
	}
	last := w.schedule.Load()
	select {
	case <-last.stopped:
		t.Error("the node would stop while a backup is written")
	default:
	}
	close(hangs.stopped)
	<-last.stopped
}
