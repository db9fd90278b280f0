package eidertest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/miekg/dns"
)

// Start starts the node's process with `eider node` and further arguments.
func (n *Node) Start(args ...string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cmd != nil {
		return fmt.Errorf("node %s is already running", n.ID)
	}

	bin := n.cluster.Bin
	if n.Bin != "" {
		bin = n.Bin
	}
	cmd := exec.Command(bin, append([]string{"node", "-n", n.ID, "-c", n.config}, args...)...)
	cmd.Dir = n.cluster.Dir
	cmd.Env = append(os.Environ(), n.Env...)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}

	if n.out == nil {
		n.out = newOutput()
	}
	cmd.Stdout = n.out
	cmd.Stderr = &n.out.stderr
	if err := StartBound(cmd); err != nil {
		return err
	}

	exited := make(chan struct{})
	n.cmd = cmd
	n.stdin = stdin
	n.exited = exited
	go func() {
		err := cmd.Wait()
		n.mu.Lock()
		n.cmd = nil
		n.status = err
		n.mu.Unlock()
		close(exited)
	}()
	return nil
}

// startQueue feeds the one thread that starts all processes. The kernel kills a node when the
// thread that started it exits (see parentDeath).
var startQueue = sync.OnceValue(func() chan func() {
	c := make(chan func())
	go runStartQueue(c)
	return c
})

func runStartQueue(starts <-chan func()) {
	runtime.LockOSThread()
	for f := range starts {
		f()
	}
}

// StartBound starts cmd. On Linux, the child is killed when this process exits for any reason.
func StartBound(cmd *exec.Cmd) error {
	cmd.SysProcAttr = parentDeath()
	errc := make(chan error)
	startQueue() <- func() { errc <- cmd.Start() }
	return <-errc
}

// Pid returns the process ID, or 0 if the node is not running.
func (n *Node) Pid() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cmd == nil {
		return 0
	}
	return n.cmd.Process.Pid
}

// Running reports whether the process is running.
func (n *Node) Running() bool { return n.Pid() != 0 }

// Signal sends sig to the process, if there is one.
func (n *Node) Signal(sig syscall.Signal) {
	if pid := n.Pid(); pid != 0 {
		_ = syscall.Kill(pid, sig)
	}
}

// Kill sends SIGKILL and waits for the process to exit.
func (n *Node) Kill() {
	n.Signal(syscall.SIGKILL)
	n.Wait(Patience)
}

// Stop sends SIGTERM and returns the shutdown duration and the exit error.
func (n *Node) Stop() (time.Duration, error) {
	start := time.Now()
	n.Signal(syscall.SIGTERM)
	if !n.Wait(Patience) {
		return time.Since(start), errors.New("still running")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Since(start), n.status
}

// Wait waits up to d and reports whether the process has exited.
func (n *Node) Wait(d time.Duration) bool {
	n.mu.Lock()
	exited := n.exited
	n.mu.Unlock()
	if exited == nil {
		return true
	}
	select {
	case <-exited:
		return true
	case <-time.After(d):
		return false
	}
}

// Type writes lines to the node's standard input.
func (n *Node) Type(lines string) error {
	n.mu.Lock()
	w := n.stdin
	n.mu.Unlock()
	_, err := io.WriteString(w, lines)
	return err
}

// CloseInput closes the node's standard input.
func (n *Node) CloseInput() error { return n.stdin.Close() }

// Output returns the node's standard output across all restarts.
func (n *Node) Output() string { return n.out.String() }

// Log returns the node's standard error across all restarts.
func (n *Node) Log() string {
	if n.out == nil { // never started
		return ""
	}
	return n.out.stderr.String()
}

// SuspendLog stops reading the standard error of a running node. Its exit is not noticed before
// resume is called.
func (n *Node) SuspendLog() (resume func()) {
	n.out.stderr.writing.Lock()
	return n.out.stderr.writing.Unlock
}

// crashSigns are log texts that indicate a bug.
var crashSigns = []string{"panic: ", "DATA RACE", "fatal error: ", "change refused because of a bug"}

// Crash returns the node's log, starting at the first panic, data race or other bug, or "" if there
// is none.
func (n *Node) Crash() string {
	log := n.Log()
	for _, sign := range crashSigns {
		if i := strings.Index(log, sign); i >= 0 {
			return log[i:]
		}
	}
	return ""
}

const (
	// askTimeout is the timeout of each of the askTries attempts. A busy host may drop packets.
	askTimeout = 5 * time.Second
	askTries   = 3
)

// Ask sends a query over network ("udp" or "tcp") and retries after a timeout.
func (n *Node) Ask(network, name string, qtype uint16) (r *dns.Msg, err error) {
	m := new(dns.Msg)
	m.SetQuestion(dns.Fqdn(name), qtype)
	m.RecursionDesired = false
	m.SetEdns0(1232, false)
	c := dns.Client{Net: network, Timeout: askTimeout}
	for range askTries {
		var netErr net.Error
		if r, _, err = c.Exchange(m, n.Query); !errors.As(err, &netErr) || !netErr.Timeout() {
			break
		}
	}
	return r, err
}

// output collects a process's standard output and error.
type output struct {
	buffer
	stderr buffer
}

func newOutput() *output { return &output{} }

type buffer struct {
	writing sync.Mutex // blocks Write, but not String
	mu      sync.Mutex
	b       bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.writing.Lock()
	defer b.writing.Unlock()
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}
