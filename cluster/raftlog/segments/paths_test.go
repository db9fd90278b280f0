package segments

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/disk"
)

func TestSegmentThatIsOverwrittenInPlaceCountsAsReplaced(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule               string
		isEmptied, isInUse bool
	}{
		{"emptied", true, false},
		{"emptied before an append", true, true},
		{"an older copy", false, false},
		{"an older copy before an append", false, true},
	} {
		check := func(errs ...error) {
			t.Helper()
			if err := errors.Join(errs...); err != nil {
				t.Fatalf("%s: a step failed: %v", tt.rule, err)
			}
		}
		l, err := Create(filepath.Join(t.TempDir(), "log"), Options{})
		check(err)
		add := func(index uint64) error {
			return l.StoreLog(&raft.Log{Index: index, Term: 1, Data: make([]byte, 8192)})
		}
		check(l.CheckPaths(), add(1))
		path := filepath.Join(l.dir, l.segments[0].name)
		older, err := os.ReadFile(path)
		check(err, add(2), l.CheckPaths())
		if tt.isEmptied {
			older = nil
		}
		check(os.WriteFile(path, older, 0o600))
		if tt.isInUse {
			check(add(3))
		}
		if err := l.CheckPaths(); !errors.Is(err, disk.ErrReplaced) {
			t.Errorf("%s: CheckPaths = %v, want ErrReplaced", tt.rule, err)
		}
		check(l.Close())
	}
}
