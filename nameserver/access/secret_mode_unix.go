//go:build unix

package access

import (
	"fmt"
	"os"
	"os/user"
	"slices"
	"strconv"
	"syscall"
)

// checkPrivate returns an error if a file is open to more than its owner and a group of this process.
// In Kubernetes, mounted secrets belong to root, and a pod reads them through its fsGroup. Root also
// accepts the group of the service, which the files in /etc/eider have.
func checkPrivate(path string, info os.FileInfo) error {
	if info.Mode().Perm()&0o007 != 0 {
		return fmt.Errorf("other users can read %s; run chmod 600 on it", path)
	}
	group := int(info.Sys().(*syscall.Stat_t).Gid)
	own, _ := os.Getgroups() // after an error, only the primary group is accepted
	if info.Mode().Perm()&0o070 != 0 && os.Geteuid() == 0 {
		if service, err := user.LookupGroup("eider"); err == nil && service.Gid == strconv.Itoa(group) {
			return nil
		}
	}
	if info.Mode().Perm()&0o070 != 0 && group != os.Getegid() && !slices.Contains(own, group) {
		return fmt.Errorf("other users can read %s, since this process is not in its group %d; "+
			"run chmod 600 on it, or on a copy if a node needs the group", path, group)
	}
	return nil
}
