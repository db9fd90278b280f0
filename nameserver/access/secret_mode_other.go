//go:build !unix

package access

import "os"

// checkPrivate accepts every file, since its mode does not show who can read it.
func checkPrivate(string, os.FileInfo) error { return nil }
