//go:build !unix

package atomicfile

import "os"

// Owner returns false: only Unix has numeric owners.
func Owner(string) (uid, gid int, ok bool) { return 0, 0, false }

// HasName returns false, since this system does not count the names of a file.
func HasName(*os.File) bool { return false }
