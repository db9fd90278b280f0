package segments

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/util/disk"
)

func TestSegmentThatIsOverwrittenInPlaceCountsAsReplaced(t *testing.T) {
	t.Parallel()
	tests := []struct {
		rule               string
		isEmptied, isInUse bool
	}{
		{rule: "emptied", isEmptied: true, isInUse: false},
		{rule: "emptied before an append", isEmptied: true, isInUse: true},
		{rule: "an older copy", isEmptied: false, isInUse: false},
		{rule: "an older copy before an append", isEmptied: false, isInUse: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			succeed := func(errs ...error) {
				t.Helper()
				require.NoError(t, errors.Join(errs...))
			}

			l, err := Create(filepath.Join(t.TempDir(), "log"), Options{})
			succeed(err)
			add := func(index uint64) error {
				return l.StoreLog(&raft.Log{Index: index, Term: 1, Data: make([]byte, 8192)})
			}

			succeed(l.CheckPaths(), add(1))
			path := filepath.Join(l.dir, l.segments[0].name)
			older, err := os.ReadFile(path)
			succeed(err, add(2), l.CheckPaths())
			if tt.isEmptied {
				older = nil
			}

			succeed(os.WriteFile(path, older, 0o600))
			if tt.isInUse {
				succeed(add(3))
			}

			assert.ErrorIs(t, l.CheckPaths(), disk.ErrReplaced)

			succeed(l.Close())
		})
	}
}
