//go:build !unix

package nodefiles

import "io/fs"

const withoutWaiting = 0

// ownerOf returns root, since only Unix has numeric owners.
func ownerOf(fs.FileInfo) account { return account{} }
