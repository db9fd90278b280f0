//go:build !unix

package newfile

// Owner returns false: only Unix has numeric owners.
func Owner(string) (uid, gid int, ok bool) { return 0, 0, false }
