//go:build !unix

package zonefile

import "os"

// openOrRead opens a file without reading from it.
func openOrRead(path string, _ []byte) (n int, f *os.File, err error) {
	f, err = os.Open(path)
	return 0, f, err
}
