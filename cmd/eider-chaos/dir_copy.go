package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// readTree returns the regular files under dir, by relative path.
func readTree(dir string) (map[string][]byte, error) {
	files := map[string][]byte{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err == nil {
			files[name], err = os.ReadFile(path)
		}
		return err
	})
	return files, err
}

// writeTree replaces the content of dir with files.
func writeTree(dir string, files map[string][]byte) error {
	if err := clearDir(dir); err != nil {
		return err
	}
	for name, b := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := writeSparse(path, b); err != nil {
			return err
		}
	}
	return nil
}

// writeSparse writes a file with holes instead of pages of zeros, which would fill a node's disk.
func writeSparse(path string, b []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	err = f.Truncate(int64(len(b)))
	for _, from := range usedPages(b) {
		if err == nil {
			_, err = f.WriteAt(b[from:min(from+pageSize, len(b))], int64(from))
		}
	}
	return errors.Join(err, f.Close())
}
