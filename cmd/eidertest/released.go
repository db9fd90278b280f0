package eidertest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

// Released returns the path of the eider binary of a released commit, in bin/test of the source
// tree. It is built once, and kept in the user's cache directory for other clones. The build fails
// without git or in a shallow clone.
func Released(commit string) (string, error) {
	root, err := findSource()
	if err != nil {
		return "", err
	}
	name := "eider-" + commit
	local, unlock, err := lockCachedBinary(root, name)
	if err != nil {
		return "", err
	}
	defer unlock()

	if _, err := os.Stat(local); err == nil {
		return local, nil
	}

	shared, err := sharedCachePath(name)
	if err == nil && installBinary(shared, local) == nil {
		return local, nil
	}

	if err := buildCommit(root, commit, local); err != nil {
		return "", err
	}
	if shared != "" {
		_ = installBinary(local, shared) // without it, the next clone builds the release again
	}
	return local, nil
}

// sharedCachePath returns the path of a file in the user's cache directory. Each version of Go has
// its own directory there, which the Makefile also uses for tools.
func sharedCachePath(name string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}

	dir := filepath.Join(cache, "eider", runtime.Version()+"-"+runtime.GOOS+"-"+runtime.GOARCH)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	return filepath.Join(dir, name), nil
}

// buildCommit builds a commit of the repository at root into the file bin.
func buildCommit(root, commit, bin string) error {
	dir, err := os.MkdirTemp("", "eider-"+commit)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	built := filepath.Join(dir, "eider")
	for _, args := range [][]string{
		{"git", "clone", "--quiet", "--shared", "--no-checkout", root, "source"},
		{"git", "-C", "source", "checkout", "--quiet", commit},
		// Without -trimpath, a build in a new directory misses the build cache.
		{"go", "build", "-C", "source", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", built, "./cmd/eider"},
	} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = dir
		var out []byte
		Fetching(func() { out, err = cmd.CombinedOutput() })
		if err != nil {
			return fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, out)
		}
	}
	return installBinary(built, bin)
}

// installBinary copies a program so that no other process finds a part of it.
func installBinary(from, to string) error {
	partial := fmt.Sprintf("%s.%d", to, os.Getpid())
	defer os.Remove(partial)

	if err := linkOrCopy(from, partial); err != nil {
		return err
	}
	return os.Rename(partial, to)
}
