package e2e

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Typist runs a program on a terminal.
type Typist struct {
	t        *testing.T
	Cmd      *exec.Cmd
	keyboard *os.File
	Initial  unix.Termios

	mu     sync.Mutex
	shown  string // the whole screen
	unread string // the screen after the last text that was expected
}

// NewTypist returns a typist whose program has not started yet.
func NewTypist(t *testing.T, term, program string, args ...string) *Typist {
	t.Helper()
	ptmx, terminal := OpenTerminal(t)
	u := &Typist{t: t, Cmd: exec.CommandContext(t.Context(), program, args...), keyboard: ptmx}
	u.Initial = u.Mode()

	u.Cmd.Env = append(os.Environ(), "TERM="+term)
	u.Cmd.Stdin = terminal
	u.Cmd.Stdout = terminal
	u.Cmd.Stderr = terminal
	u.Cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}

	go func() {
		buffer := make([]byte, 4096)
		for {
			n, err := ptmx.Read(buffer)
			if err != nil {
				return
			}

			u.mu.Lock()
			u.shown += string(buffer[:n])
			u.unread += string(buffer[:n])
			u.mu.Unlock()
		}
	}()
	return u
}

func (u *Typist) Screen() string {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.shown
}

func (u *Typist) Mode() unix.Termios {
	mode, err := unix.IoctlGetTermios(int(u.keyboard.Fd()), unix.TCGETS)
	require.NoError(u.t, err)
	return *mode
}

// Press sends keys, and waits until the screen has shown the texts in this order.
func (u *Typist) Press(keys string, texts ...string) {
	u.t.Helper()
	_, err := u.keyboard.WriteString(keys)
	require.NoError(u.t, err)

	for _, text := range texts {
		var screen string
		err := eidertest.Until(text, func() bool {
			u.mu.Lock()
			defer u.mu.Unlock()
			screen = u.unread

			_, rest, found := strings.Cut(screen, text)
			if found {
				u.unread = rest
			}
			return found
		})
		require.NoError(u.t, err, "after %.80q: %v; the screen shows %q", keys, err, screen)
	}
}

func (u *Typist) WantExit(status int) {
	u.t.Helper()
	_ = u.Cmd.Wait() // the status is checked
	assert.Equal(u.t, status, u.Cmd.ProcessState.ExitCode())
	if u.Mode() != u.Initial {
		u.t.Errorf("the terminal has the mode %+v, want %+v", u.Mode(), u.Initial)
	}
}
