package e2e

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Tests of earlier releases open archives of the files that these have written. To record the missing ones
// of a package, with the real releases:
//
//	go test -run TestLongRecord ./cmd/eidertest/nodes -record
var recordsArchives = flag.Bool("record", false, "build earlier releases, and write the archives that testdata lacks")

// RecordArchive calls write if an archive is missing, and packs the files of the stopped cluster that it returns.
func RecordArchive(t *testing.T, archive string, write func() *eidertest.Cluster) {
	t.Helper()
	if _, err := os.Stat(archive); err == nil {
		return
	}
	require.True(t, *recordsArchives, "%s is missing; add -record", archive)

	c := write()
	require.NoError(t, os.Remove(c.Config))
	require.NoError(t, PackTarGz(c.Dir, archive))
}

// BinaryForRecording returns the binary of any release. Only the callback of RecordArchive may call it.
func BinaryForRecording(t *testing.T, commit string) string {
	t.Helper()
	require.True(t, *recordsArchives, "CI builds only the latest release")

	path, err := eidertest.Released(commit)
	require.NoError(t, err)
	return path
}

// NewUnpackedCluster returns stopped nodes with the files of an archive. Their resolver is an unused
// port, so that ALIAS records cause no traffic outside the host.
func NewUnpackedCluster(t *testing.T, nodes int, archive string) *eidertest.Cluster {
	t.Helper()
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	c := NewCluster(t, nodes, map[string]any{"secret_file": "secret.key", "resolvers": []string{fmt.Sprintf("127.0.0.1:%d", ports[0])}})
	UnpackTarGz(t, archive, c.Dir)
	return c
}

// PackTarGz writes the regular files of a directory to an archive.
func PackTarGz(dir, to string) error {
	var packed bytes.Buffer
	zip, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	out := tar.NewWriter(zip)
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name, _ := filepath.Rel(dir, path)
		if err := out.WriteHeader(&tar.Header{Name: filepath.ToSlash(name), Mode: 0o600, Size: int64(len(b))}); err != nil {
			return err
		}
		_, err = out.Write(b)
		return err
	})
	if err := errors.Join(err, out.Close(), zip.Close(), os.MkdirAll(filepath.Dir(to), 0o755)); err != nil {
		return err
	}
	return os.WriteFile(to, packed.Bytes(), 0o644)
}

// UnpackTarGz extracts the regular files of an archive into a directory.
func UnpackTarGz(t *testing.T, from, dir string) {
	t.Helper()
	f, err := os.Open(from)
	require.NoError(t, err)
	defer f.Close()
	zip, err := gzip.NewReader(f)
	require.NoError(t, err)
	in := tar.NewReader(zip)
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		require.NoError(t, err)
		if h.Typeflag != tar.TypeReg {
			continue
		}
		require.True(t, filepath.IsLocal(h.Name), "%s contains the non-local path %s", from, h.Name)
		path := filepath.Join(dir, h.Name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		b, err := io.ReadAll(in)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, b, 0o600))
	}
}
