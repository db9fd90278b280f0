package raftlog

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestHint(t *testing.T) {
	dir := t.TempDir()
	logID := newID()
	h, err := OpenHint(dir, logID)
	if err != nil {
		t.Fatal(err)
	}
	if got := h.Read(); got != 0 {
		t.Errorf("index %d in an empty file", got)
	}
	if err := h.Write(42); err != nil {
		t.Fatal(err)
	}
	if got := h.Read(); got != 42 {
		t.Errorf("got %d, want 42", got)
	}
	if err := h.Write(41); err != nil || h.Read() != 42 {
		t.Errorf("a replay decreased the index to %d (%v)", h.Read(), err)
	}
	h.Close()
	other, err := OpenHint(dir, newID())
	if err != nil {
		t.Fatal(err)
	}
	if got := other.Read(); got != 0 {
		t.Errorf("index %d from the hint of another log", got)
	}
	other.Close()
	path := filepath.Join(dir, HintFile)
	good, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for i := range good {
		bad := bytes.Clone(good)
		bad[i] ^= 0x10
		if err := os.WriteFile(path, bad, 0o600); err != nil {
			t.Fatal(err)
		}
		h, err := OpenHint(dir, logID)
		if err != nil {
			t.Fatal(err)
		}
		if got := h.Read(); got != 0 {
			t.Errorf("index %d with byte %d damaged", i, got)
		}
		h.Close()
	}
}

// When a log is replaced, failed writes for the previous one are discarded.
func TestHintOfReplacedLog(t *testing.T) {
	dir := t.TempDir()
	next := newID()
	h, err := OpenHint(dir, newID())
	must(t, err)
	good := h.file
	h.file, err = os.Open(good.Name()) // read-only
	must(t, err)
	defer h.file.Close()
	if err := h.Write(42); err == nil || h.Trouble() == nil {
		t.Fatal("the write did not fail")
	}
	h.file = good
	h.Begin(next)
	if h.Trouble() != nil {
		t.Errorf("unexpected error: %v", h.Trouble())
	}
	h.Again()
	if at := CommittedBefore(dir, next); at != 0 {
		t.Errorf("index %d for a log without applied entries", at)
	}
	must(t, h.Write(7))
	if at := CommittedBefore(dir, next); at != 7 {
		t.Errorf("index %d, want 7", at)
	}
}

func TestLostHintIsWrittenAgain(t *testing.T) {
	for name, lose := range map[string]func(path string) error{
		"deleted": os.Remove,
		"replaced": func(path string) error {
			must(t, os.Remove(path))
			return os.WriteFile(path, make([]byte, 2*hintSize), 0o600)
		},
	} {
		dir := t.TempDir()
		logID := newID()
		h, err := OpenHint(dir, logID)
		must(t, err)
		must(t, h.Write(7))
		must(t, lose(filepath.Join(dir, HintFile)))
		h.Repair()
		repaired := CommittedBefore(dir, logID)
		must(t, h.Write(8))
		if next := CommittedBefore(dir, logID); repaired != 7 || next != 8 {
			t.Errorf("%s: indexes %d and %d, want 7 and 8", name, repaired, next)
		}
		must(t, h.Close())
	}
}
