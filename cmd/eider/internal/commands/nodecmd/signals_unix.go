//go:build unix

package nodecmd

import (
	"os/signal"
	"syscall"
)

// ignoreTerminalSignals prevents that a terminal stops the node. In the background (`eider node
// &`), reading from the terminal would stop the process. If the reader of its log exits, SIGPIPE
// would kill it.
func ignoreTerminalSignals() {
	signal.Ignore(syscall.SIGTTIN, syscall.SIGTTOU, syscall.SIGPIPE)
}
