package store

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// bbolt does not use the disk of the options for writes. A read-only file descriptor simulates a
// disk that accepts no writes.
func TestCheckpointIntoReadOnlyFile(t *testing.T) {
	s := open(t)
	applyOne(t, s, createZone("a.test."))
	require.NoError(t, s.Checkpoint(LogPosition{}))
	durable := s.Durable()
	applyOne(t, s, addA("x.a.test.", 1))

	writable := descriptorOf(t, s.path) // before the file has a second descriptor
	readOnly, err := os.Open(s.path)
	require.NoError(t, err)
	defer readOnly.Close()
	require.NoError(t, syscall.Dup3(int(readOnly.Fd()), writable, syscall.O_CLOEXEC))

	assert.ErrorIs(t, s.Checkpoint(LogPosition{}), syscall.EBADF)
	assert.Equal(t, durable.Index, s.Durable().Index)
	asAfterAKill(t, s, "after the fold")

	// The next checkpoint succeeds, and no change is lost.
	require.NoError(t, s.Checkpoint(LogPosition{}))
	assert.Equal(t, s.Applied(), s.Durable().Index)

	v := s.View()
	defer v.Close()
	ref, _ := v.Zone(record.MustName("x.a.test.").Key())
	assert.NotNil(t, v.Get(ref.ID, record.MustName("x.a.test.").Key(), record.TypeA), "the change was lost")
}

// descriptorOf returns the descriptor with which this process has opened the file at path.
func descriptorOf(t *testing.T, path string) int {
	t.Helper()
	path, err := filepath.EvalSymlinks(path)
	require.NoError(t, err)

	descriptors, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Skip(err)
	}

	for _, fd := range descriptors {
		if target, err := os.Readlink(filepath.Join("/proc/self/fd", fd.Name())); err == nil && target == path {
			n, err := strconv.Atoi(fd.Name())
			require.NoError(t, err)
			return n
		}
	}

	require.FailNow(t, "the file is not open", path)
	return 0
}
