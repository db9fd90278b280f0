//go:build !unix

package admin

import "io/fs"

// isPrivate is false, since the mode of a directory does not show its permissions on this system.
func isPrivate(fs.FileInfo) bool { return false }
