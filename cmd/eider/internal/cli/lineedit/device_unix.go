//go:build linux || darwin || freebsd

package lineedit

import (
	"errors"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// device is the input side of a terminal.
type device struct {
	fd    int
	saved *unix.Termios // the mode before editing; nil while that is in effect
}

func openDevice(f *os.File) (*device, bool) { return &device{fd: int(f.Fd())}, true }

// isForeground reports whether the process may use the terminal. Only a controlling terminal has jobs.
func (d *device) isForeground() bool {
	foreground, err := foregroundGroup(d.fd)
	if err != nil {
		return true
	}

	own, err := unix.Getpgid(0)
	return err != nil || foreground == own
}

// startEditing sets the mode for editing, and reports whether the terminal had another one.
func (d *device) startEditing() (hasChanged bool, err error) {
	mode, err := unix.IoctlGetTermios(d.fd, getMode)
	if err != nil {
		return false, err
	}
	if d.saved != nil && mode.Lflag&unix.ICANON == 0 {
		return false, nil
	}

	if d.saved == nil {
		d.saved = new(*mode)
	}

	mode.Lflag &^= unix.ICANON | unix.ECHO | unix.IEXTEN
	mode.Lflag |= unix.NOFLSH // if Ctrl-C discarded the input after hasInput, read would wait
	mode.Cc[unix.VMIN] = 1
	mode.Cc[unix.VTIME] = 0

	// These signals would stop or end the process before it has restored the mode.
	mode.Cc[unix.VSUSP] = disabledKey
	mode.Cc[unix.VQUIT] = disabledKey
	return true, unix.IoctlSetTermios(d.fd, setMode, mode)
}

// stopEditing restores the mode, unless a shell has taken the terminal and set its own.
func (d *device) stopEditing() {
	if d.saved != nil && d.isForeground() {
		_ = unix.IoctlSetTermios(d.fd, setMode, d.saved) // fails if the terminal was closed
	}
	d.saved = nil
}

// hasInput waits for input, and reports whether read will return at once.
func (d *device) hasInput(wait time.Duration) bool {
	for {
		var readable unix.FdSet // on macOS, poll does not support all terminals
		readable.Set(d.fd)
		timeout := unix.NsecToTimeval(wait.Nanoseconds())

		n, err := unix.Select(d.fd+1, &readable, nil, nil, &timeout)
		if !errors.Is(err, unix.EINTR) {
			return n != 0
		}
	}
}

// read returns the input that has arrived, which may be none.
func (d *device) read() ([]byte, error) {
	buffer := make([]byte, 4096)
	n, err := unix.Read(d.fd, buffer)
	switch {
	case errors.Is(err, unix.EINTR), errors.Is(err, unix.EAGAIN):
		return nil, nil
	case err != nil:
		return nil, err
	case n == 0:
		return nil, io.EOF
	}
	return buffer[:n], nil
}

// stopJob suspends the process group, which includes a script that has started the process.
func stopJob() { _ = unix.Kill(0, unix.SIGTSTP) }
