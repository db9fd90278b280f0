package checkpoint

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/disk/disktest"
)

// newFSMOnDisk returns a state machine whose files are on disk.
func newFSMOnDisk(t *testing.T, disk *disktest.Disk) *testFSM {
	t.Helper()
	path := filepath.Join(t.TempDir(), "store.db")
	st, err := store.Open(path, store.Options{NoSync: true, Disk: disk})
	require.NoError(t, err)
	t.Cleanup(func() { st.Close() })
	require.NoError(t, st.Load(t.Context()))

	f, err := New(st, Options{Dir: filepath.Dir(path), CheckpointAge: time.Hour, Disk: disk})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, f.Close()) })

	return &testFSM{FSM: f, store: &storetest.Store{Store: st, Path: path}, dir: filepath.Dir(path)}
}

// If any call to the disk fails while a checkpoint is transferred to another node and installed,
// the operation returns an error. The receiving node then has either its previous state or the new
// one, and the next attempt succeeds.
func TestDiskErrorsDuringInstall(t *testing.T) {
	t.Parallel()
	disk := new(disktest.Disk)
	from := newFSMOnDisk(t, disk)
	from.fill(t)
	takeSnapshot(t, from, 3)

	for n, failedCall := 1, "some"; failedCall != ""; n++ {
		to := newFSMOnDisk(t, disk)
		before := digest(to.store.Store)

		disk.Arm(n, false)
		err := send(from, to)
		failedCall = disk.Disarm()

		fault := fmt.Sprintf("call %d: %s", n, failedCall)
		if err != nil {
			assert.ErrorContains(t, err, disktest.ErrFault.Error(), fault)
			assert.NotEmpty(t, failedCall, "an error without a fault")
		}
		if to.Applied() == 0 {
			assert.Error(t, err, fault)
			assert.Equal(t, before, digest(to.store.Store), fault)
		} else {
			assert.EqualValues(t, 3, to.Applied(), fault)
			assert.Equal(t, digest(from.store.Store), digest(to.store.Store), fault)
		}

		// The next attempt succeeds.
		require.NoError(t, send(from, to), fault)
		assert.EqualValues(t, 3, to.Applied(), fault)
		assert.EqualValues(t, 3, to.Durable(), fault)
		assert.Equal(t, digest(from.store.Store), digest(to.store.Store), fault)

		// Only the files of the stores remain.
		if name, ok := strings.CutPrefix(failedCall, "remove "); ok { // removed at the next start
			_ = os.Remove(name)
		}
		for _, m := range []*testFSM{from, to} {
			files, _ := filepath.Glob(filepath.Join(m.dir, "*"))
			assert.Len(t, files, 1, fault)
		}
	}
}

// send transfers a checkpoint to another node like Raft.
func send(from, to *testFSM) (err error) {
	meta, body, err := from.Snapshots().Open(ownID)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, body.Close()) }()

	sink, err := to.Snapshots().Create(1, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	if _, err := io.Copy(sink, body); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}

	_, received, err := to.Snapshots().Open(sink.ID())
	if err != nil {
		return err
	}
	return errors.Join(to.Restore(received), received.Close())
}
