//go:build !unix

package nodecmd

// ignoreTerminalSignals does nothing: only on Unix do terminals stop processes.
func ignoreTerminalSignals() {}
