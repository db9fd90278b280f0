package main

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"runtime"

	"golang.org/x/tools/go/gcexportdata"
)

// A cached API is the result of this code and of these libraries, so their checksum is in its name.
var (
	//go:embed merge.go
	mergeSource string
	//go:embed go.mod
	moduleFile string
)

// loadRelease returns the API of a release. It compiles the release only if the user's cache
// directory lacks its API.
func loadRelease(commit string) (*types.Package, error) {
	path, err := cachePath(commit)
	if err != nil {
		return loadCommit(commit)
	}

	if data, err := os.ReadFile(path); err == nil {
		return decode(data)
	}

	api, err := loadCommit(commit)
	if err != nil {
		return nil, err
	}
	var encoded bytes.Buffer
	if err := gcexportdata.Write(&encoded, token.NewFileSet(), api); err != nil {
		return nil, err
	}
	if err := store(path, encoded.Bytes()); err != nil {
		fmt.Fprintln(os.Stderr, "warning: cannot cache the API:", err)
	}

	// The first run compares the same data as later ones.
	return decode(encoded.Bytes())
}

func cachePath(commit string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}

	toolchain := runtime.Version() + "-" + runtime.GOOS + "-" + runtime.GOARCH
	sum := sha256.Sum256([]byte(mergeSource + moduleFile))
	return filepath.Join(cache, "eider", toolchain, fmt.Sprintf("api-%s-%x", commit, sum[:6])), nil
}

func decode(data []byte) (*types.Package, error) {
	return gcexportdata.Read(bytes.NewReader(data), token.NewFileSet(), map[string]*types.Package{}, mergedPath)
}

// store writes a file atomically, since other clones may read it.
func store(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), "new-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())

	_, err = f.Write(data)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
