package datadir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// repairedMark is between the name of a store that a repair has replaced and the time.
const repairedMark = "-diverged-"

// SaveBeforeRepair links or copies the store into LeftBehindDir, since the majority whose data replaces it may
// be wrong. The original stays in place until a rename replaces it.
func SaveBeforeRepair(path string, reason error) (Aside, error) {
	dir, name := filepath.Split(path)
	at := time.Now().UTC()
	to := filepath.Join(dir, QuarantineDir, LeftBehindDir, name+repairedMark+at.Format(quarantineTimeFormat))
	err := os.MkdirAll(filepath.Dir(to), 0o700)
	if err == nil && os.Link(path, to) != nil { // another file system, or one without links
		err = copyFile(path, to)
	}
	if err != nil {
		return Aside{}, fmt.Errorf("keep a copy of %s: %w", name, err)
	}
	return Aside{File: name, To: to, Why: reason.Error(), At: at, HadDiverged: true}, nil
}

// copyFile durably copies a file to a new one, or leaves none.
func copyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	if err = errors.Join(err, target.Sync(), target.Close()); err != nil {
		return errors.Join(err, os.Remove(to))
	}
	return nil
}

// LastRepair returns the time of the latest SaveBeforeRepair whose file still exists, or zero.
func LastRepair(dir string) (last time.Time) {
	entries, _ := os.ReadDir(filepath.Join(dir, QuarantineDir, LeftBehindDir)) // it rarely exists
	for _, e := range entries {
		_, text, ok := strings.Cut(e.Name(), repairedMark)
		if at, err := time.Parse(quarantineTimeFormat, text); ok && err == nil && at.After(last) {
			last = at
		}
	}
	return last
}
