package plan

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/eider-dns/eider/store/util/usertext"
)

const (
	// MaxInclude is the maximum nesting depth of includes.
	MaxInclude = 16
	// maxFiles is the maximum number of configuration files. It allows one per zone.
	maxFiles = MaxZones + 1000
	// maxText is their maximum total size in bytes; 100,000 zones need 20 MB.
	maxText = 512 << 20
	// maxLinks is the maximum length of a chain of symbolic links.
	maxLinks = 8
)

// Files reads configuration files and limits their number and size. The zero value is ready to use.
type Files struct {
	// Root is prepended to absolute paths: a chroot directory, or a copy of another host's files.
	Root string

	files, size int
}

// Path resolves a file name from a configuration against dir and Root.
func (f *Files) Path(dir, name string) string {
	switch {
	case !filepath.IsAbs(name):
		name = filepath.Join(dir, name)
	case f.Root == "" || f.isInRoot(name):
		name = filepath.Clean(name)
	default:
		name = filepath.Join(f.Root, name)
	}
	return f.followLinks(name, maxLinks)
}

// Explain adds the advice to set --root to an error about a missing file that Path has resolved. It returns
// other errors unchanged, and all errors if Root is set.
func (f *Files) Explain(err error) error {
	if f.Root != "" || !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return fmt.Errorf("%w; for a chroot or for a copy of another host's files, set --root to its directory", err)
}

func (f *Files) isInRoot(path string) bool {
	return path == f.Root || strings.HasPrefix(path, strings.TrimSuffix(f.Root, "/")+"/")
}

// followLinks resolves up to limit absolute symbolic links in path whose targets exist below Root.
// The system would follow them to the files of this host.
func (f *Files) followLinks(path string, limit int) string {
	if f.Root == "" || limit == 0 {
		return path
	}
	parent := filepath.Dir(path)
	if parent == path || !f.isInRoot(parent) {
		return path
	}

	path = filepath.Join(f.followLinks(parent, limit), filepath.Base(path))
	target, err := os.Readlink(path)
	if err != nil || !filepath.IsAbs(target) {
		return path
	}

	target = f.followLinks(filepath.Join(f.Root, target), limit-1)
	if _, err := os.Stat(target); err != nil {
		return path
	}
	return target
}

// Read returns the content of a configuration file.
func (f *Files) Read(path string) ([]byte, error) {
	text, err := f.readText(path)
	return text, f.Explain(err)
}

// readText is Read without advice.
func (f *Files) readText(path string) ([]byte, error) {
	f.files++
	if f.files > maxFiles {
		return nil, fmt.Errorf("%s: more than %d configuration files", path, maxFiles)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	b, err := io.ReadAll(io.LimitReader(file, int64(maxText-f.size)+1))
	if err != nil {
		return nil, err
	}
	f.size += len(b)
	if f.size > maxText {
		return nil, fmt.Errorf("%s: the configuration and its includes exceed %d MiB", path, maxText>>20)
	}
	if b, err = usertext.Decode(b); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return b, nil
}

// ReadBinary returns up to limit bytes of a file that is not text.
func (f *Files) ReadBinary(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, f.Explain(err)
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, limit))
}

// Include calls read, with depth+1, for each file that matches pattern. As in NSD, a wildcard pattern may
// match no file, although some releases of BIND refuse that. The directory before its first wildcard must be readable.
func (f *Files) Include(at Location, dir, pattern string, depth int, read func(path string, content []byte, depth int) error) error {
	if depth >= MaxInclude {
		return fmt.Errorf("%s: includes are nested more than %d deep", at, MaxInclude)
	}

	dependsOnRoot := filepath.IsAbs(pattern) || dir != filepath.Dir(at.File)
	paths, err := f.glob(dir, pattern)
	if err != nil {
		return f.includeError(at, pattern, dependsOnRoot, err)
	}

	for _, path := range paths {
		content, err := f.readText(path)
		if err != nil {
			return f.includeError(at, pattern, dependsOnRoot, err)
		}
		if err := read(path, content, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// includeError returns the error for an include whose file or directory cannot be read. It does not wrap
// os.ErrNotExist, which callers accept for an optional file.
func (f *Files) includeError(at Location, pattern string, dependsOnRoot bool, err error) error {
	switch {
	case errors.Is(err, os.ErrPermission):
		err = fmt.Errorf("%w; run the command as root or as the user of the old server", err)
	case dependsOnRoot:
		err = f.Explain(err)
	}
	return fmt.Errorf("%s: cannot include %q: %s", at, pattern, err.Error())
}

// adminDirs are the directories of system daemons and their tools. The PATH of unprivileged users
// often lacks them.
var adminDirs = []string{"/usr/local/sbin", "/usr/sbin", "/sbin"}

// LookPath is like exec.LookPath, but also searches adminDirs, after the directories in PATH.
func LookPath(program string) (string, error) {
	path, err := exec.LookPath(program)
	for _, dir := range adminDirs {
		if err == nil {
			break
		}
		if found, missing := exec.LookPath(filepath.Join(dir, program)); missing == nil {
			return found, nil
		}
	}
	return path, err
}

// Command is like exec.CommandContext, but finds the program by LookPath.
func Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	if path, err := LookPath(program); err == nil {
		program = path
	}
	return exec.CommandContext(ctx, program, args...)
}
