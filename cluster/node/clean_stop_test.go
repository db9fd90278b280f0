package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

func TestCleanStopNoticesAnotherFileOfTheSameSizeAndTime(t *testing.T) {
	for _, name := range []string{datadir.IdentityFile, raftlog.File} {
		for content, want := range map[string]bool{"node 1": true, "node 2": false} {
			dir := t.TempDir()
			write := func(text string) {
				path := filepath.Join(dir, name)
				err := errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, time.Time{}, time.Unix(1e9, 0)))
				if err != nil {
					t.Fatal(err)
				}
			}
			write("node 1")
			writeCleanStop(dir, dir)
			write(content)
			if got := takeCleanStop(dir, dir); got != want {
				t.Errorf("%s with %q: clean is %t", name, content, got)
			}
		}
	}
}
