package node

import (
	"encoding/json"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// cleanFile records the state of the files after a clean stop. The next start removes it, so that
// it does not exist after a crash. If it is missing or the files have changed, all files are
// verified, which takes 0.25 s for a million names.
const cleanFile = "clean-stop"

// fileState detects whether a file was modified or replaced.
type fileState struct {
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"`
	// Checksum covers the start of the files that identify the node, since those of all nodes have
	// similar sizes. It is 0 for other files, and after the stop of an older release.
	Checksum uint32 `json:"checksum,omitempty"`
}

// checksumBytes is the number of bytes that fileState.Checksum covers.
const checksumBytes = 64 << 10

// identityChecksum returns the [fileState.Checksum] of a file, or 0 if it needs none or cannot be
// opened.
func identityChecksum(path string) uint32 {
	if name := filepath.Base(path); name != datadir.IdentityFile && name != raftlog.File {
		return 0
	}

	f, err := os.Open(path)
	if err != nil {
		return 0
	}
	defer f.Close()

	sum := crc32.NewIEEE()
	_, _ = io.CopyN(sum, f, checksumBytes) // a failed read changes the sum, so the files are verified
	return sum.Sum32()
}

// fileStates returns the states of the store, the log and the identity file.
func fileStates(dir, raftDir string) map[string]fileState {
	states := map[string]fileState{}
	for _, path := range append([]string{filepath.Join(dir, storeFile), filepath.Join(dir, "identity.json")}, raftlog.Files(raftDir)...) {
		if info, err := os.Stat(path); err == nil {
			states[filepath.Base(path)] = fileState{info.Size(), info.ModTime().UTC(), identityChecksum(path)}
		}
	}
	return states
}

// recordCleanStop records the state of the files, as far as the next start may rely on it.
func (d *dataFiles) recordCleanStop() {
	own := &d.settings.Node
	switch {
	case d.isReadOnly() || d.inspection.DataDir.Check() != nil:
	case d.inspection.Held() != nil: // the next start must read the identity and the log
	case d.inspection.CheckDirectories() != nil: // raft_dir has another log, which the next start must verify
		writeCleanStop(own.DataDir, own.DataDir)
	default:
		writeCleanStop(own.DataDir, own.LogDir(own.DataDir))
	}
}

// writeCleanStop records a clean stop. On failure the next start only verifies the files
// unnecessarily.
func writeCleanStop(dir, raftDir string) {
	if b, err := json.Marshal(fileStates(dir, raftDir)); err == nil {
		_ = os.WriteFile(filepath.Join(dir, cleanFile), b, 0o600)
	}
}

// takeCleanStop reports whether the files are unchanged since a clean stop, and removes the record.
func takeCleanStop(dir, raftDir string) bool {
	atStop := readCleanStop(dir)
	isRemoved := os.Remove(filepath.Join(dir, cleanFile)) == nil
	return isRemoved && atStop != nil && maps.EqualFunc(atStop, fileStates(dir, raftDir), fileState.matches)
}

// isFinalCheckpoint reports whether the store is unchanged since a clean stop, and thus has all changes.
func isFinalCheckpoint(dir string) bool {
	was, ok := readCleanStop(dir)[storeFile]
	return ok && was.matches(fileStates(dir, dir)[storeFile])
}

// readCleanStop returns nil if there is no valid record.
func readCleanStop(dir string) (states map[string]fileState) {
	if b, err := os.ReadFile(filepath.Join(dir, cleanFile)); err != nil || json.Unmarshal(b, &states) != nil {
		return nil
	}
	return states
}

// matches reports whether a file that had the state s is unchanged.
func (s fileState) matches(now fileState) bool {
	checksumMatches := s.Checksum == 0 || s.Checksum == now.Checksum
	return checksumMatches && s.Size == now.Size && s.Modified.Equal(now.Modified)
}
