package zones_test

import (
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// A node in a background job serves queries although it cannot read the terminal. In the
// foreground, it reads lines from it.
func TestNodeAsBackgroundJob(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"auto_zone": true})
	node := c.Nodes[0]
	ptmx, terminal := OpenTerminal(t)
	shell := exec.Command("sh", "-c", `set -m; setpriv --pdeathsig KILL "$@" & read line; fg`, "sh", Binary, "node",
		"-n", node.ID, "-c", c.Config)
	shell.Stdin, shell.Stdout, shell.Stderr = terminal, terminal, terminal
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	Must(t, shell.Start())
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
			t.Log(Tail(screen.String(), 3000))
			mu.Unlock()
		}
	}()
	Must(t, eidertest.Until("the node accepts a change in the background", func() bool {
		got, err := node.Line("ADD: back.zone.test A 192.0.2.1")
		return err == nil && strings.HasPrefix(got, "OK")
	}))
	WaitData(t, node, "back.zone.test.", dns.TypeA, "192.0.2.1")
	_, err := ptmx.WriteString("\n")
	Must(t, err)
	Must(t, eidertest.Until("the job is in the foreground", func() bool {
		return shows("eider node") || shows(Binary+" node") || shows(`"$@"`)
	}))
	_, err = ptmx.WriteString("ADD: front.zone.test A 192.0.2.2\n")
	Must(t, err)
	WaitData(t, node, "front.zone.test.", dns.TypeA, "192.0.2.2")
	_, err = ptmx.WriteString("\x03") // Ctrl-C
	Must(t, err)
	// The output may lag behind the exit.
	Must(t, eidertest.Until("Ctrl-C stops the node cleanly", func() bool { return shows("msg=stopped") }))
	_ = shell.Wait()
}
