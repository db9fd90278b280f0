package zones_test

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// typist runs a program on a terminal.
type typist struct {
	t        *testing.T
	cmd      *exec.Cmd
	keyboard *os.File
	initial  unix.Termios

	mu     sync.Mutex
	shown  string // the whole screen
	unread string // the screen after the last text that was expected
}

func startTyping(t *testing.T, term, program string, args ...string) *typist {
	t.Helper()
	u := newTypist(t, term, program, args...)
	Must(t, u.cmd.Start())
	return u
}

// newTypist returns a typist whose program has not started yet.
func newTypist(t *testing.T, term, program string, args ...string) *typist {
	t.Helper()
	ptmx, terminal := OpenTerminal(t)
	u := &typist{t: t, cmd: exec.CommandContext(t.Context(), program, args...), keyboard: ptmx}
	u.initial = u.mode()

	u.cmd.Env = append(os.Environ(), "TERM="+term)
	u.cmd.Stdin = terminal
	u.cmd.Stdout = terminal
	u.cmd.Stderr = terminal
	u.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}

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

func (u *typist) screen() string {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.shown
}

func (u *typist) mode() unix.Termios {
	mode, err := unix.IoctlGetTermios(int(u.keyboard.Fd()), unix.TCGETS)
	Must(u.t, err)
	return *mode
}

// press sends keys, and waits until the screen has shown the texts in this order.
func (u *typist) press(keys string, texts ...string) {
	u.t.Helper()
	_, err := u.keyboard.WriteString(keys)
	Must(u.t, err)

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
		if err != nil {
			u.t.Fatalf("after %.80q: %v; the screen shows %q", keys, err, screen)
		}
	}
}

func (u *typist) wantExit(status int) {
	u.t.Helper()
	_ = u.cmd.Wait() // the status is checked
	if got := u.cmd.ProcessState.ExitCode(); got != status {
		u.t.Errorf("exit status %d, want %d", got, status)
	}
	if u.mode() != u.initial {
		u.t.Errorf("the terminal has the mode %+v, want %+v", u.mode(), u.initial)
	}
}

func TestConsoleOnATerminal(t *testing.T) {
	t.Parallel()
	const prompt = "eider> "
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	console := func(term string) *typist {
		u := startTyping(t, term, Binary, "console", "-c", c.Config)
		u.press("", prompt)
		return u
	}

	u := console("xterm")
	u.press("DD: a.zone.test TXT mx all\x1b[D\x1bOD\x1b[D-\x1bOP\x1b[1~A\r", "OK", prompt)
	WaitData(t, node, "a.zone.test.", dns.TypeTXT, `"mx -all"`)
	u.press("\x1b[A\r", "UNCHANGED", prompt)

	u.press("ad\t", "ADD: ")
	u.press("b.zo\t", "b.zone.test ")
	u.press("aa\t", "AAAA ")
	u.press("2001:db8::1\r", "OK", prompt)
	u.press("list b.zone.test\r", "IN AAAA 2001:db8::1", prompt)
	u.press("help\r", "\nLIST [NAME", prompt)

	// A deleted wide character leaves the screen, and the cursor skips both columns of another one.
	u.press("ADD: w.zone.test TXT 日本語", "日本語")
	u.press("\x7f\x1b[D", "\x1b[JADD: w.zone.test TXT 日本\r"+strings.Repeat("\x1b[C", len(prompt+"ADD: w.zone.test TXT ")+2))
	u.press("\x7f\r", "OK", prompt)
	WaitData(t, node, "w.zone.test.", dns.TypeTXT, `"\230\156\172"`)

	// A paste keeps its tabs, its length and bytes that are not UTF-8.
	u.press("ADD:\tc.zone.test\tTXT\t\"\xe9\"\rADD: d.zone.test TXT "+strings.Repeat("x", 5000)+"end\r", "OK", "OK", prompt)
	WaitData(t, node, "c.zone.test.", dns.TypeTXT, `"\233"`)
	u.press("list d.zone.test\r", `end"`, prompt)
	u.press("exit\r", "OK bye")
	u.wantExit(0)

	u = console("xterm")
	u.press("ADD: unfinished", "unfinished")
	u.press("\x03")
	u.wantExit(1)

	// Without an editor, an arrow key fails its line and its transaction.
	u = console("dumb")
	u.press("BEGIN\nADD: e.zone.test TXT a\nADD: e.zone.test TXT b\x1b[D\nCOMMIT\n", "QUEUED", "escape sequence", "ERROR", prompt)
	u.press("list e.zone.test\n", "no such record", prompt)
	u.press("\x04")
	u.wantExit(1)

	// Ctrl-Z returns the terminal to the shell, and the line survives.
	u = startTyping(t, "xterm", "sh", "-c", `set -m; "$@"; echo suspended; read line; fg`, "sh", Binary, "console", "-c", c.Config)
	u.press("", prompt)
	u.press("ADD: f.zone.test\x1a", "suspended")
	if u.mode() != u.initial {
		t.Error("the suspended console has not restored the terminal")
	}
	u.press("\n", prompt+"ADD: f.zone.test")
	u.press(" A 192.0.2.6\r", "OK", prompt)

	node.Kill()
	u.press("", "the node closed the connection")
	u.wantExit(3)
	Must(t, node.Start())
	WaitData(t, node, "f.zone.test.", dns.TypeA, "192.0.2.6")
}
