package eidertest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// maxScannedRegion excludes the address space that the Go runtime only reserves.
const maxScannedRegion = 1 << 29

// ReplaceInMemory overwrites each copy of right in the heap of a running node with wrong, which has
// the same length. It returns errors.ErrUnsupported if the system does not allow this.
func (n *Node) ReplaceInMemory(right, wrong []byte) error {
	proc := fmt.Sprintf("/proc/%d/", n.Pid())
	memory, err := os.OpenFile(proc+"mem", os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("%w: %w", errors.ErrUnsupported, err)
	}
	defer memory.Close()

	n.Signal(syscall.SIGSTOP) // otherwise it could reuse the memory of a copy in between
	defer n.Signal(syscall.SIGCONT)
	err = Until("all threads have stopped", func() bool {
		threads, _ := filepath.Glob(proc + "task/*/status")
		return !slices.ContainsFunc(threads, func(path string) bool {
			status, _ := os.ReadFile(path)
			return !bytes.Contains(status, []byte("(stopped)"))
		})
	})
	if err != nil {
		return err
	}

	regions, err := os.ReadFile(proc + "maps")
	if err != nil {
		return err
	}

	copies := 0
	for line := range strings.Lines(string(regions)) {
		var start, end int64
		var mode string
		if _, err := fmt.Sscanf(line, "%x-%x %s", &start, &end, &mode); err != nil || mode != "rw-p" || end-start > maxScannedRegion {
			continue
		}

		data := make([]byte, end-start)
		size, _ := memory.ReadAt(data, start) // the region may have shrunk
		for at := 0; ; copies++ {
			i := bytes.Index(data[at:size], right)
			if i < 0 {
				break
			}
			if _, err := memory.WriteAt(wrong, start+int64(at+i)); err != nil {
				return err
			}
			at += i + len(right)
		}
	}

	if copies == 0 {
		return fmt.Errorf("%q is not in the memory of node %s", right, n.ID)
	}
	return nil
}
