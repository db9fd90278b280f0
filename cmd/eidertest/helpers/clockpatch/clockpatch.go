// Package clockpatch shifts the wall clock of an amd64 binary on Linux, for tests and benchmarks. Go programs
// ignore faketime, so it replaces the epoch in time.Now. Unlike the instrumented build of eider-chaos, it needs
// no compilation. The monotonic clock stays as it is.
package clockpatch

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"
)

// IsSupported reports whether the package works on this system.
const IsSupported = runtime.GOOS == "linux" && runtime.GOARCH == "amd64"

// Patch changes copies of a binary, and their processes.
type Patch struct {
	code      []byte
	addresses []int64 // of the epoch, in the memory of a process
}

func encodeEpoch(offset time.Duration) []byte {
	const secondsFrom1885To1970 = 2682288000
	return binary.LittleEndian.AppendUint32(nil, uint32(secondsFrom1885To1970+int64(offset.Seconds())))
}

// New reads the binary at path.
func New(path string) (*Patch, error) {
	code, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	file, err := elf.NewFile(bytes.NewReader(code))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}

	p := &Patch{code: code}
	epoch := encodeEpoch(0)
	text := file.Section(".text")
	parts := bytes.SplitAfter(code[text.Offset:][:text.Size], epoch)
	end := int64(text.Addr)
	for _, part := range parts[:len(parts)-1] {
		end += int64(len(part))
		p.addresses = append(p.addresses, end-int64(len(epoch)))
	}

	if len(p.addresses) == 0 {
		return nil, errors.New("the epoch of time.Now is not in the binary")
	}
	return p, nil
}

// WriteBinary replaces path with a copy of the binary whose clock is off by offset.
func (p *Patch) WriteBinary(path string, offset time.Duration) error {
	if err := os.WriteFile(path+".new", bytes.ReplaceAll(p.code, encodeEpoch(0), encodeEpoch(offset)), 0o755); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// Step changes the clock of a process that the caller has started from such a copy, and has paused.
func (p *Patch) Step(pid int, offset time.Duration) error {
	memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer memory.Close()

	for _, address := range p.addresses {
		if _, err := memory.WriteAt(encodeEpoch(offset), address); err != nil {
			return err
		}
	}
	return nil
}
