package eidertest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Released returns the path of the eider binary of a released commit. It is built once and cached
// in bin/test of the source tree. The build fails without git or in a shallow clone.
func Released(commit string) (string, error) {
	root, err := findSource()
	if err != nil {
		return "", err
	}
	cached, unlock, err := lockCachedBinary(root, "eider-"+commit)
	if err != nil {
		return "", err
	}
	defer unlock()
	if _, err := os.Stat(cached); err == nil {
		return cached, nil
	}
	dir, err := os.MkdirTemp("", "eider-"+commit)
	if err != nil {
		return "", err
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
			return "", fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, out)
		}
	}
	return cached, os.Rename(built, cached)
}
