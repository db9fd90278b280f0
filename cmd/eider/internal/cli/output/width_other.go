//go:build !unix

package output

import "io"

// Width returns 0, since the size of a terminal is unknown on this system.
func Width(io.Writer) int { return 0 }
