package office

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/clockpatch"
)

// virtualClock is the common wall clock of some nodes.
type virtualClock struct {
	patch  *clockpatch.Patch
	path   string // of the shifted binary
	nodes  []*eidertest.Node
	offset time.Duration // from the real time
}

func newVirtualClock(bin, path string, nodes []*eidertest.Node, offset time.Duration) (*virtualClock, error) {
	patch, err := clockpatch.New(bin)
	return &virtualClock{patch: patch, path: path, nodes: nodes, offset: offset}, err
}

func (c *virtualClock) now() time.Time { return time.Now().Add(c.offset) }

// start starts nodes at the virtual time. A later Node.Start runs the original binary again.
func (c *virtualClock) start(nodes ...*eidertest.Node) error {
	if err := c.patch.WriteBinary(c.path, c.offset); err != nil {
		return err
	}

	for _, node := range nodes {
		node.Bin = c.path
		var err error
		_ = eidertest.Until("the binary is closed", func() bool { // a process that another test starts may have inherited it
			err = node.Start()
			return !errors.Is(err, syscall.ETXTBSY)
		})
		node.Bin = ""
		if err != nil {
			return err
		}
	}
	return nil
}

// advance moves the clocks of the running nodes forward. They are paused together, so that none sees another time at a peer.
func (c *virtualClock) advance(by time.Duration) error {
	c.offset += by
	for _, node := range c.nodes {
		node.Signal(syscall.SIGSTOP)
		defer node.Signal(syscall.SIGCONT)
	}

	for _, node := range c.nodes {
		pid := node.Pid()
		if pid == 0 {
			continue
		}

		if err := eidertest.Until("node "+node.ID+" is paused", func() bool { return isPaused(pid) }); err != nil {
			return err
		}
		if err := c.patch.Step(pid, c.offset); err != nil {
			return err
		}
	}
	return nil
}

// isPaused reports whether all threads of a process have stopped.
func isPaused(pid int) bool {
	paths, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // the pattern is valid
	for _, path := range paths {
		if status, err := os.ReadFile(path); err == nil && !strings.Contains(string(status), "State:\tT") {
			return false
		}
	}
	return true
}
