package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// ErrReplaced means that a path no longer names the file that is in use.
var ErrReplaced = errors.New("deleted or replaced while it was in use")

// CheckPath returns ErrReplaced if path does not name f, so that writes to f would be lost. It
// returns nil if it cannot tell, for example because of an I/O error.
func CheckPath(f File, path string) error {
	named, err := os.Stat(path)
	opened, openedErr := identify(f)
	isOther := err == nil && openedErr == nil && !os.SameFile(named, opened)
	if isOther || errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s was %w", path, ErrReplaced)
	}
	return nil
}
