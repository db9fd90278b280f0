package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/suggest"
)

// ExplainReadError adds instructions to an error if a file could not be read for a reason that does not
// depend on its content, such as missing permissions. It returns nil for all other errors. Such a
// file must not be moved to quarantine, since votes and acknowledged changes would be lost.
func ExplainReadError(err error) error {
	var pathErr *fs.PathError
	switch {
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE), errors.Is(err, syscall.ENOMEM):
		return fmt.Errorf("%w; nothing was changed: increase the limit of open files or the memory, and start the node again", err)
	case errors.Is(err, fs.ErrPermission) && errors.As(err, &pathErr):
		return fmt.Errorf("%w; %s", err, ownerAdvice(pathErr.Path))
	}
	return nil
}

// ownerAdvice describes the owner of an unreadable file, or of the directory that contains it, and
// how to change it.
func ownerAdvice(path string) string {
	uid, _, ok := atomicfile.Owner(path)
	for ; !ok && path != filepath.Dir(path); uid, _, ok = atomicfile.Owner(path) {
		path = filepath.Dir(path)
	}
	self := os.Geteuid()
	if !ok || uid == self {
		return fmt.Sprintf("nothing was changed: allow this node to read and write %s and its parent directories", path)
	}
	dir := path
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		dir = filepath.Dir(path)
	}
	if filepath.Base(dir) == raftlog.SegmentsDir {
		dir = filepath.Dir(dir)
	}
	problem := fmt.Sprintf("%s belongs to %s, but this node runs as %s; nothing was changed", path, userName(uid), userName(self))
	if isContainerInit() {
		return fmt.Sprintf("%s: run `chown -R %d DIRECTORY` on the host, where DIRECTORY is mounted at %s, and start the node again",
			problem, self, dir)
	}
	return fmt.Sprintf("%s: run `%s` and start the node again", problem, suggest.Command("chown -R %v %v", userName(self), dir))
}

// ExplainPermission adds instructions to an error if a file of the configuration is not readable by this
// process. It returns all other errors unchanged. It does not suggest changing the owner of a
// directory, since the file may be in /etc.
func ExplainPermission(err error) error {
	var at *fs.PathError
	self := os.Geteuid()
	switch {
	case !errors.Is(err, fs.ErrPermission) || !errors.As(err, &at):
		return err
	case isContainerInit():
		return fmt.Errorf("%w; this node runs as user %d: "+
			"run `chown -R %d DIRECTORY` on the host, where DIRECTORY is the mounted directory, and start the node again",
			err, self, self)
	}
	return fmt.Errorf("%w; this node runs as %s: allow it to read the file and to access its parent directories", err, userName(self))
}

// isContainerInit reports whether this is the first process of a container. Directories then have
// different paths on the host, where their owner can be changed.
func isContainerInit() bool { return os.Getpid() == 1 }

func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}

// ReadOnlyDir returns the directory whose files are on a read-only file system, or "" if neither the
// data directory nor that of the log is.
func ReadOnlyDir(dir, raftDir string) string {
	for _, path := range []string{filepath.Join(dir, IdentityFile), filepath.Join(raftDir, raftlog.File)} {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err == nil {
			f.Close()
		} else if errors.Is(err, syscall.EROFS) {
			return filepath.Dir(path)
		}
	}
	return ""
}
