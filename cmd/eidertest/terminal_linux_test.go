package eidertest_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// openTerminal opens a pseudo-terminal. Writes to ptmx are keyboard input, and reads return the
// screen output.
func openTerminal(t *testing.T) (ptmx, terminal *os.File) {
	t.Helper()
	ptmx, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Skip("no pseudo-terminal:", err)
	}
	t.Cleanup(func() { ptmx.Close() })
	must(t, unix.IoctlSetPointerInt(int(ptmx.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(ptmx.Fd()), unix.TIOCGPTN)
	must(t, err)
	terminal, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	must(t, err)
	t.Cleanup(func() { terminal.Close() })
	return ptmx, terminal
}

// A node in a background job serves queries although it cannot read the terminal. In the
// foreground, it reads lines from it.
func TestNodeAsBackgroundJob(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, map[string]any{"auto_zone": true})
	node := c.Nodes[0]
	ptmx, terminal := openTerminal(t)
	shell := exec.Command("sh", "-c", `set -m; setpriv --pdeathsig KILL "$@" & read line; fg`, "sh", eider, "node",
		"-n", node.ID, "-c", c.Config)
	shell.Stdin, shell.Stdout, shell.Stderr = terminal, terminal, terminal
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	must(t, shell.Start())
	defer func() { _ = shell.Process.Kill() }() // also kills the node
	var mu sync.Mutex
	var screen strings.Builder
	shows := func(text string) bool { mu.Lock(); defer mu.Unlock(); return strings.Contains(screen.String(), text) }
	go func() {
		b := make([]byte, 4096)
		for {
			n, err := ptmx.Read(b)
			mu.Lock()
			screen.Write(b[:n])
			mu.Unlock()
			if err != nil {
				return
			}
		}
	}()
	defer func() {
		if t.Failed() {
			mu.Lock()
			t.Log(tail(screen.String(), 3000))
			mu.Unlock()
		}
	}()
	must(t, eidertest.Until("the node accepts a change in the background", func() bool {
		got, err := node.Line("ADD: back.zone.test A 192.0.2.1")
		return err == nil && strings.HasPrefix(got, "OK")
	}))
	waitData(t, node, "back.zone.test.", dns.TypeA, "192.0.2.1")
	_, err := ptmx.WriteString("\n")
	must(t, err)
	must(t, eidertest.Until("the job is in the foreground", func() bool {
		return shows("eider node") || shows(eider+" node") || shows(`"$@"`)
	}))
	_, err = ptmx.WriteString("ADD: front.zone.test A 192.0.2.2\n")
	must(t, err)
	waitData(t, node, "front.zone.test.", dns.TypeA, "192.0.2.2")
	_, err = ptmx.WriteString("\x03") // Ctrl-C
	must(t, err)
	// The output may lag behind the exit.
	must(t, eidertest.Until("Ctrl-C stops the node cleanly", func() bool { return shows("msg=stopped") }))
	_ = shell.Wait()
}
