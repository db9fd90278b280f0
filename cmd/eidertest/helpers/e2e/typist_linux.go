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
	typist := &Typist{t: t, Cmd: exec.CommandContext(t.Context(), program, args...), keyboard: ptmx}
	typist.Initial = typist.Mode()

	typist.Cmd.Env = append(os.Environ(), "TERM="+term)
	typist.Cmd.Stdin = terminal
	typist.Cmd.Stdout = terminal
	typist.Cmd.Stderr = terminal
	typist.Cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}

	go func() {
		buffer := make([]byte, 4096)
		for {
			n, err := ptmx.Read(buffer)
			if err != nil {
				return
			}

			typist.mu.Lock()
			typist.shown += string(buffer[:n])
			typist.unread += string(buffer[:n])
			typist.mu.Unlock()
		}
	}()
	return typist
}

func (t *Typist) Screen() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.shown
}

func (t *Typist) Mode() unix.Termios {
	mode, err := unix.IoctlGetTermios(int(t.keyboard.Fd()), unix.TCGETS)
	require.NoError(t.t, err)
	return *mode
}

// Press sends keys, and waits until the screen has shown the texts in this order.
func (t *Typist) Press(keys string, texts ...string) {
	t.t.Helper()
	_, err := t.keyboard.WriteString(keys)
	require.NoError(t.t, err)

	for _, text := range texts {
		var screen string
		err := eidertest.Until(text, func() bool {
			t.mu.Lock()
			defer t.mu.Unlock()
			screen = t.unread

			_, rest, found := strings.Cut(screen, text)
			if found {
				t.unread = rest
			}
			return found
		})
		require.NoError(t.t, err, "after %.80q: %v; the screen shows %q", keys, err, screen)
	}
}

func (t *Typist) WantExit(status int) {
	t.t.Helper()
	_ = t.Cmd.Wait() // the status is checked
	assert.Equal(t.t, status, t.Cmd.ProcessState.ExitCode())
	assert.Equal(t.t, t.Initial, t.Mode(), "the mode of the terminal")
}
