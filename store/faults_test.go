package store

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/util/disk/disktest"
)

type faultStep struct {
	name string
	do   func(s *Store) error
}

// faultSteps uses all disk operations of a store, except for those of bbolt.
func faultSteps(t *testing.T, other string) []faultStep {
	next := 0
	change := func(s *Store) {
		next++
		applyOne(t, s, addA("x.a.test.", next))
	}

	return []faultStep{
		{name: "fold", do: func(s *Store) error { change(s); return s.Checkpoint(LogPosition{}) }},
		{name: "rewrite", do: func(s *Store) error { change(s); return s.Rewrite(func(string) {}) }},
		{name: "fold into that", do: func(s *Store) error { change(s); return s.Checkpoint(LogPosition{}) }},
		{
			name: "copy",
			do: func(s *Store) error {
				c, err := s.Snapshot()
				if err != nil {
					return err
				}
				_, err = io.Copy(io.Discard, c.File)
				return errors.Join(err, c.Close())
			},
		},
		{
			name: "replace",
			do: func(s *Store) error {
				received := filepath.Join(filepath.Dir(s.path), "received")
				copyFile(t, other, received)
				return s.Replace(received)
			},
		},
		{name: "fold into the received file", do: func(s *Store) error { change(s); return s.Checkpoint(LogPosition{}) }},
	}
}

// If any disk operation fails, the caller gets an error, the file contains a complete state with
// all durable data, and the store works again once the disk does.
func TestDiskFailures(t *testing.T) {
	donor := open(t)
	applyOne(t, donor, createZone("a.test."))
	for i := range 60 {
		applyOne(t, donor, addA("donor.a.test.", i))
	}
	require.NoError(t, donor.Checkpoint(LogPosition{}))

	for _, isPermanent := range []bool{false, true} {
		for n := 1; ; n++ {
			failed := faultAt(t, donor.path, n, isPermanent)
			require.False(t, t.Failed(), "call %d, permanently %v: %s", n, isPermanent, failed)
			if failed == "" {
				break
			}
		}
	}
}

// faultAt runs faultSteps on a disk whose call number n fails. It returns that call, or "" if there
// were fewer.
func faultAt(t *testing.T, donor string, n int, isPermanent bool) (failed string) {
	disk := new(disktest.Disk)
	path := filepath.Join(t.TempDir(), "store.db")
	disk.Arm(n, isPermanent)

	s, err := Open(path, Options{NoSync: true, Disk: disk})
	if err != nil {
		assert.ErrorIs(t, err, disktest.ErrFault)
		failed = disk.Disarm()
		s, err = Open(path, Options{NoSync: true, Disk: disk})
		require.NoError(t, err, "opening again after %s", failed)
	}
	defer s.Close()

	require.NoError(t, s.Load(t.Context()), "call %d", n)
	applyOne(t, s, createZone("a.test."))

	for _, step := range faultSteps(t, donor) {
		applied := s.Applied()
		err := step.do(s)
		if err != nil {
			// bbolt does not wrap the error.
			assert.ErrorContains(t, err, disktest.ErrFault.Error(), step.name)
			asAfterAKill(t, s, step.name)
		}
		assert.GreaterOrEqual(t, s.Applied(), applied, step.name)
	}

	if call := disk.Disarm(); call != "" {
		failed = call
	}
	assert.NoError(t, s.Checkpoint(LogPosition{}), "fold, once the disk works")

	v := s.View()
	index := v.Index()
	digest := v.Digest()
	v.Close()
	assert.NoError(t, s.Close())

	reopened, err := Open(path, Options{NoSync: true})
	require.NoError(t, err, "opening after %s", failed)
	defer reopened.Close()

	assert.NoError(t, reopened.Load(t.Context()), "load after the failures")
	v = reopened.View()
	assert.Equal(t, index, v.Index())
	assert.Equal(t, digest, v.Digest())

	// Only the file and a received one may remain.
	left, _ := os.ReadDir(filepath.Dir(path))
	assert.LessOrEqual(t, len(left), 2, "remaining files")
	return failed
}

// asAfterAKill reads the file like a new process.
func asAfterAKill(t *testing.T, s *Store, when string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "copy")
	copyFile(t, s.path, path)
	m, err := Verify(path)
	require.NoError(t, err, when)
	assert.GreaterOrEqual(t, m.Index, s.Durable().Index, when)
}

// copyFile copies a store's file and keeps its holes, since bbolt extends it to 16 MiB to write a
// few pages.
func copyFile(t *testing.T, from, to string) {
	t.Helper()
	in, err := os.Open(from)
	require.NoError(t, err)
	defer in.Close()

	out, err := os.Create(to)
	require.NoError(t, err)
	defer out.Close()

	var zeros, block [64 << 10]byte
	for at := int64(0); ; at += int64(len(block)) {
		n, err := io.ReadFull(in, block[:])
		if n > 0 && !bytes.Equal(block[:n], zeros[:n]) {
			_, err := out.WriteAt(block[:n], at)
			require.NoError(t, err)
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			require.NoError(t, out.Truncate(at+int64(n)))
			return
		}
		require.NoError(t, err)
	}
}
