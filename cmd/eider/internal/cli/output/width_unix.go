//go:build unix

package output

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// Width returns the number of columns of a terminal, or 0 if w is none or does not report its size.
func Width(w io.Writer) int {
	if f, ok := Unescaped(w).(*os.File); ok && IsTerminal(f) {
		if size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ); err == nil {
			return int(size.Col)
		}
	}
	return 0
}
