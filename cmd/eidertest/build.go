package eidertest

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
)

const module = "github.com/eider-dns/eider"

// binaryEnv is an environment variable with the path of the binary to test. If set, Build compiles
// nothing.
const binaryEnv = "EIDER_TEST_BINARY"

// Build builds the eider binary into dir and returns its path. A binary without flags, or with only
// -race, is cached in bin/test of the source tree, so that the tests of several packages share it.
// It is relinked when the source changes.
func Build(dir string, flags ...string) (string, error) {
	bin := filepath.Join(dir, "eider")
	if prebuilt := os.Getenv(binaryEnv); prebuilt != "" {
		return bin, linkOrCopy(prebuilt, bin)
	}
	root, err := findSource()
	if err != nil {
		return "", err
	}
	if len(flags) == 0 || slices.Equal(flags, []string{"-race"}) {
		if cached, unlock, err := lockCachedBinary(root, "eider"+strings.Join(flags, "")); err == nil {
			defer unlock()
			if err := build(cached, flags); err != nil {
				return "", err
			}
			return bin, linkOrCopy(cached, bin)
		} // the source tree is read-only
	}
	return bin, build(bin, flags)
}

// build omits debug information, as releases do. It makes up a third of the binary.
func build(bin string, flags []string) error {
	args := append(append([]string{"build", "-ldflags=-s -w"}, flags...), "-o", bin, module+"/cmd/eider")
	var out []byte
	var err error
	Fetching(func() { out, err = exec.Command("go", args...).CombinedOutput() })
	if err != nil {
		return fmt.Errorf("build eider: %w\n%s", err, out)
	}
	return nil
}

// sourcePaths lists the files and package directories from which the binary is built.
var sourcePaths atomic.Pointer[[]string]

// findSource sets sourcePaths and returns the root directory of the module.
func findSource() (root string, err error) {
	const format = `{{with .Module}}{{if ` +
		`.Main}}{{.GoMod}}{{"\n"}}{{$.Dir}}{{"\n"}}{{range $.EmbedFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}{{end}}`
	var out []byte
	Fetching(func() { out, err = exec.Command("go", "list", "-deps", "-f", format, module+"/cmd/eider").Output() })
	if err != nil {
		return "", fmt.Errorf("list the source of eider: %w", err)
	}
	paths := strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }) // paths may contain spaces
	if len(paths) == 0 {
		return "", errors.New("cannot build eider outside its source tree")
	}
	root = filepath.Dir(paths[0])
	slices.Sort(paths)
	paths = slices.Compact(paths)
	sourcePaths.Store(&paths)
	return root, nil
}

// registerSourceDeps opens the sources of the binary, so that a change to them invalidates cached
// test results. `go test` tracks only the files that the test process itself opens.
func registerSourceDeps() {
	if paths := sourcePaths.Load(); paths != nil {
		for _, path := range *paths {
			if f, err := os.Open(path); err == nil {
				f.Close()
			}
		}
	}
}

// lockCachedBinary returns the path of a cached binary, which is locked until unlock is called.
func lockCachedBinary(root, name string) (path string, unlock func(), err error) {
	dir := filepath.Join(root, "bin", "test")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", nil, err
	}
	path = filepath.Join(dir, name)
	lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return "", nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", nil, errors.Join(err, lock.Close())
	}
	return path, func() { lock.Close() }, nil
}

// linkOrCopy creates a hard link, which survives a rebuild of the original. Across file systems it
// copies the file.
func linkOrCopy(from, to string) error {
	_ = os.Remove(to)
	if os.Link(from, to) == nil {
		return nil
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o755)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}
