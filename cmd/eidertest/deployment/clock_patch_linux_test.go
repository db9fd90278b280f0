package deployment_test

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"os"
	"testing"
	"time"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// clockPatch shifts the wall clock of an amd64 binary. Go programs ignore faketime, so it replaces the
// epoch in time.Now. Unlike the instrumented build of eider-chaos, it needs no compilation.
type clockPatch struct {
	t    *testing.T
	code []byte
}

func encodeEpoch(offset time.Duration) []byte {
	const secondsFrom1885To1970 = 2682288000
	return binary.LittleEndian.AppendUint32(nil, uint32(secondsFrom1885To1970+int64(offset.Seconds())))
}

func newClockPatch(t *testing.T) clockPatch {
	code, err := os.ReadFile(Binary)
	Must(t, err)
	if !bytes.Contains(code, encodeEpoch(0)) {
		t.Fatal("the epoch of time.Now is not in the binary")
	}
	return clockPatch{t, code}
}

func (p clockPatch) writeBinary(path string, offset time.Duration) {
	Must(p.t, os.WriteFile(path+".new", bytes.ReplaceAll(p.code, encodeEpoch(0), encodeEpoch(offset)), 0o755))
	Must(p.t, os.Rename(path+".new", path))
}

// step changes the clock of a node that the test has started and paused.
func (p clockPatch) step(pid string, offset time.Duration) {
	file, err := elf.NewFile(bytes.NewReader(p.code))
	Must(p.t, err)
	memory, err := os.OpenFile("/proc/"+pid+"/mem", os.O_WRONLY, 0)
	Must(p.t, err)
	defer memory.Close()
	text := file.Section(".text")
	parts := bytes.SplitAfter(p.code[text.Offset:][:text.Size], encodeEpoch(0))
	end := int64(text.Addr)
	epoch := encodeEpoch(offset)
	for _, part := range parts[:len(parts)-1] {
		end += int64(len(part))
		_, err := memory.WriteAt(epoch, end-int64(len(epoch)))
		Must(p.t, err)
	}
}
