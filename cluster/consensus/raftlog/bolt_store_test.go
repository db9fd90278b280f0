package raftlog

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/util/boltfile"
)

// Each page is overwritten in turn, while the log is closed and while it is open.
func TestDamagedPageCausesNoPanic(t *testing.T) {
	t.Parallel()
	o := Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}
	path := filepath.Join(o.Dir, File)
	size := os.Getpagesize()
	st, err := Open(t.Context(), o)
	require.NoError(t, err)
	var entries []*raft.Log
	for i := range uint64(100) {
		entries = append(entries, &raft.Log{Index: i + 1, Term: 1, Type: raft.LogNoop})
	}

	require.NoError(t, errors.Join(st.SetID([16]byte{1}), st.StoreLogs(entries), st.Close()))
	info, err := boltfile.Walk(path, func(_, _, _ []byte) error { return nil })
	require.NoError(t, err)
	intact, err := os.ReadFile(path)
	require.NoError(t, err)
	intact = intact[:int(info.Pages)*size]

	versions := [][]byte{intact[:1], intact[:2*size], make([]byte, len(intact))}
	for at := 0; at < len(intact); at += size {
		versions = append(versions, bytes.Clone(intact))
		clear(versions[len(versions)-1][at : at+size])
	}

	for i, damaged := range versions {
		require.NoError(t, os.WriteFile(path, damaged, 0o600))
		st, openErr := Open(t.Context(), o)
		if openErr == nil {
			require.NoError(t, st.Close())
			continue // an unused page
		}

		require.NoError(t, os.WriteFile(path, intact, 0o600))
		st, err = Open(t.Context(), o)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, damaged, 0o600))
		_, readErr := st.Gap(0)

		assert.ErrorIs(t, openErr, boltfile.ErrDamaged, "version %d", i)
		assert.ErrorIs(t, readErr, boltfile.ErrDamaged, "version %d", i)
		assert.NotEmpty(t, st.Failed, "version %d", i)

		require.NoError(t, st.Close())
	}
}

func TestEntriesOnWhichRaftPanicsAreDamaged(t *testing.T) {
	t.Parallel()
	for _, e := range []raft.Log{{Type: 64}, {Type: raft.LogAddPeerDeprecated}, {Type: raft.LogConfiguration, Data: []byte{0xc1}}} {
		assert.Error(t, VerifyEntry(&e), "%+v is accepted", e)
	}
}
