package nodefiles

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Commands that run as root take paths from the configuration directory. The service must therefore
// be unable to change it, and where another user can, root reaches only what that user could.

// Permissions in /etc/eider.
const (
	serviceFileMode fs.FileMode = 0o640
	serviceDirMode  fs.FileMode = 0o750
)

// account is the owner and the group of a file.
type account struct{ uid, gid int }

// serviceOwner returns root and the group of the service. ok is false unless root can protect dir as
// the directory of the package; that of a container has another group.
func serviceOwner(dir string) (owner account, ok bool) {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 || !SameFile(dir, installed.ConfigDir()) {
		return owner, false
	}
	group, err := user.LookupGroup("eider")
	owner.gid = ownerOf(info).gid
	return owner, err == nil && group.Gid == strconv.Itoa(owner.gid)
}

// Protect lets the service read files of Eider in its directory, and only root change them and their
// directories. It skips links, missing files, and all paths outside that directory.
func Protect(paths ...string) error {
	owner, ok := serviceOwner(installed.ConfigDir())
	if !ok {
		return nil
	}

	root, err := os.OpenRoot(installed.ConfigDir())
	if err != nil {
		return err
	}
	defer root.Close()

	for _, path := range paths {
		for _, step := range stepsTo(installed.ConfigDir(), path) { // from the top, so that no later step can be replaced
			info, err := root.Lstat(step)
			if err != nil || (!info.IsDir() && !info.Mode().IsRegular()) {
				break
			}

			mode := serviceFileMode
			if info.IsDir() {
				mode = serviceDirMode
			}
			if err := errors.Join(root.Lchown(step, owner.uid, owner.gid), root.Chmod(step, mode)); err != nil {
				return err
			}
		}
	}
	return nil
}

// stepsTo returns ".", the directories on the way, and path, relative to dir: for dir/tls/ca.pem, these are
// ".", "tls" and "tls/ca.pem". It returns nil for a path outside dir.
func stepsTo(dir, path string) []string {
	path, err := filepath.Abs(path)
	rest := ""
	for err == nil && !SameFile(path, dir) {
		if path == filepath.Dir(path) {
			return nil
		}
		rest = filepath.Join(filepath.Base(path), rest)
		path = filepath.Dir(path)
	}

	steps := []string{"."}
	for name := range strings.SplitSeq(rest, string(filepath.Separator)) {
		steps = append(steps, filepath.Join(steps[len(steps)-1], name))
	}
	return steps
}

// controller returns another user than root who can choose the file to which a path of the
// configuration in dir leads. ok is false if there is none, or if this process is not that of root.
func controller(dir, path string) (owner account, ok bool) {
	for _, step := range append(stepsTo(dir, path), ".", config.FileName) {
		info, err := os.Lstat(dir + string(filepath.Separator) + step) // not cleaned: dir may be a link
		if err == nil && ownerOf(info).uid != 0 {
			return ownerOf(info), os.Geteuid() == 0
		}
	}
	return owner, false
}

// isWithin is staysWithin for a path that is not relative to dir.
func isWithin(dir, path string) bool {
	steps := stepsTo(dir, path)
	return steps != nil && staysWithin(dir, steps[len(steps)-1])
}

// CheckWritable returns an error if root would write to a place outside /etc/eider that another user
// may have chosen. The paths are those of the configuration in dir.
func CheckWritable(dir string, paths ...string) error {
	for _, path := range paths {
		if owner, ok := controller(dir, path); ok && SameFile(dir, installed.ConfigDir()) && !isWithin(dir, path) {
			return fmt.Errorf("%s leads out of %s, and the user %d can change that; if the place is right, run `%s`",
				path, dir, owner.uid, suggest.Command("chown -hR root %v && chmod -R g+rX %v", dir, dir))
		}
	}
	return nil
}

// CheckLinks returns an error if root would follow the link of another user at path, and replace a
// file in a directory that this user does not own.
func CheckLinks(path string) error {
	const maxLinks = 40 // as in Linux
	var owners []int
	target := path
	for range maxLinks {
		info, err := os.Lstat(target)
		next, notLink := os.Readlink(target)
		if err != nil || notLink != nil {
			break
		}
		if !filepath.IsAbs(next) {
			next = target[:len(target)-len(filepath.Base(target))] + next // not cleaned: ".." may follow a link
		}
		owners = append(owners, ownerOf(info).uid)
		target = next
	}

	dir, _ := filepath.Split(target)
	dirOwner, _, _ := atomicfile.Owner(dir + ".")
	if os.Geteuid() == 0 && slices.ContainsFunc(owners, func(uid int) bool { return uid != 0 && uid != dirOwner }) {
		return fmt.Errorf("%s is a link of another user to %s, which root does not follow; remove the link", path, target)
	}
	return nil
}

// readConfigured reads a file that the configuration in dir names, to pass it on.
func readConfigured(dir, path string) ([]byte, fs.FileMode, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|withoutWaiting, 0)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()

	info, err := f.Stat()
	if err != nil {
		return nil, 0, err
	}
	if !info.Mode().IsRegular() {
		return nil, 0, fmt.Errorf("%s is not a regular file; correct it, or the configuration", path)
	}

	owner, isControlled := controller(dir, path)
	isPrivateDir := !SameFile(dir, installed.ConfigDir()) && isWithin(dir, path) // root may have put its own files there
	if isControlled && !isPrivateDir && !owner.canRead(path, info) {
		return nil, 0, fmt.Errorf("the user %d can redirect %s, but cannot read the file to which it leads, so root does not pass it on; "+
			"if it is the right file, put a copy in its place", owner.uid, path)
	}

	text, err := readLimited(f, path)
	return text, info.Mode().Perm(), err
}

// canRead reports whether the permissions let the account read the open file that was found at path.
// Unless the account owns the file, it must also be allowed to search the directories above.
func (a account) canRead(path string, opened fs.FileInfo) bool {
	const read, search = 0o4, 0o1
	path, err := filepath.Abs(path)
	if err != nil {
		return false
	}
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return false
	}

	found, err := os.Lstat(path)
	if err != nil || !os.SameFile(found, opened) || !a.has(read, opened) {
		return false
	}

	for ownerOf(opened).uid != a.uid && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		if info, err := os.Stat(path); err != nil || !a.has(search, info) {
			return false
		}
	}
	return true
}

// has reports whether the account owns a file or has a permission for it, which is given as the bit for
// others. The same bit for the group is three places higher.
func (a account) has(permission fs.FileMode, info fs.FileInfo) bool {
	owner := ownerOf(info)
	isInGroup := a.gid != 0 && owner.gid == a.gid // chown often leaves the group of root
	othersMay := info.Mode()&permission != 0
	groupMay := isInGroup && info.Mode()&(permission<<3) != 0
	return owner.uid == a.uid || groupMay || othersMay
}
