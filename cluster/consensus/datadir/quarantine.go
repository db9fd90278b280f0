package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/cluster/consensus/raftlog/segments"
	"github.com/eider-dns/eider/store/util/boltfile"
)

const (
	// QuarantineDir is the directory for unusable files within the data directory.
	QuarantineDir = "quarantine"
	// LeftBehindDir is the subdirectory for intact files that a repair or a recovery of the cluster has
	// replaced. They may contain the only copy of some changes, so they are never removed automatically.
	LeftBehindDir = "left-behind"
	// quarantineFiles and quarantineBytes limit the content of the quarantine. The oldest files are
	// removed first, and the newest one is kept. If the disk is full, all files may be removed
	// (FreeQuarantineSpace).
	quarantineFiles = 8
	quarantineBytes = 1 << 30
	// damagedSuffix is added to the name of a file if the quarantine directory cannot be created,
	// for example because the disk is full.
	damagedSuffix = ".damaged"
	// quarantineTimeFormat is the time format in file names, which sort by time.
	quarantineTimeFormat = "20060102T150405.000000"
)

// Quarantine moves a file of a data directory to quarantine/NAME-TIME and logs it. It needs no disk
// space.
func Quarantine(dir, name string, reason error, log *slog.Logger) (clusterinfo.Quarantined, error) {
	return moveToQuarantine(dir, QuarantineDir, name, reason, log)
}

// QuarantineLeftBehind moves a file to LeftBehindDir like Quarantine.
func QuarantineLeftBehind(dir, name string, reason error, log *slog.Logger) (clusterinfo.Quarantined, error) {
	return moveToQuarantine(dir, filepath.Join(QuarantineDir, LeftBehindDir), name, reason, log)
}

// QuarantineFunc is Quarantine or QuarantineLeftBehind.
type QuarantineFunc func(dir, name string, why error, log *slog.Logger) (clusterinfo.Quarantined, error)

// QuarantineFor returns the function for a log that is moved away for a reason. Only a log that is
// known to be damaged may be removed later.
func QuarantineFor(reason error) QuarantineFunc {
	if isLogDamage(reason) {
		return Quarantine
	}
	return QuarantineLeftBehind
}

func isLogDamage(reason error) bool {
	return errors.Is(reason, boltfile.ErrDamaged) || errors.Is(reason, segments.ErrDamaged) || errors.Is(reason, raftlog.ErrEntryDamaged)
}

// moveToQuarantine moves the file name of the data directory dir into its subdirectory to, and
// trims the quarantine. If the move fails, the file stays in dir and gets damagedSuffix.
func moveToQuarantine(dir, to, name string, reason error, log *slog.Logger) (clusterinfo.Quarantined, error) {
	a := newQuarantined(dir, to, name, reason)
	a.IsIntact = to != QuarantineDir

	err := os.MkdirAll(filepath.Dir(a.To), 0o700)
	if err == nil {
		err = os.Rename(filepath.Join(dir, name), a.To)
	}

	if err != nil {
		// An intact file has the time in its name, so it replaces no earlier one. A damaged file
		// replaces its predecessor.
		target := filepath.Join(dir, filepath.Base(a.To)+damagedSuffix) // only the operator removes it
		a.To = target
		if to == QuarantineDir {
			a.To = filepath.Join(dir, name+damagedSuffix)
		}
		_ = os.RemoveAll(a.To) // the previous file; the error of the rename is sufficient
		if renameErr := os.Rename(filepath.Join(dir, name), a.To); renameErr != nil {
			return a, errors.Join(err, renameErr)
		}
	}

	log.Error("file moved to quarantine", slog.String("file", name), slog.String("to", a.To), slog.Any("err", reason))
	trimQuarantine(dir, log)
	return a, nil
}

// newQuarantined returns the description of a file that is about to be moved to quarantine.
func newQuarantined(dir, to, name string, reason error) clusterinfo.Quarantined {
	at := time.Now().UTC()
	return clusterinfo.Quarantined{
		File: name,
		To:   filepath.Join(dir, to, name+"-"+at.Format(quarantineTimeFormat)),
		Why:  reason.Error(),
		At:   at,
	}
}

// FreeQuarantineSpace removes the oldest quarantined file if failed means that the disk is full: answering
// queries and replicating changes is more important than keeping files for analysis. Since failed
// writes are retried, each failure removes one file.
func FreeQuarantineSpace(dir string, failed error, log *slog.Logger) {
	if !errors.Is(failed, syscall.ENOSPC) && !errors.Is(failed, syscall.EDQUOT) {
		return
	}

	quarantineDir := filepath.Join(dir, QuarantineDir)
	all, err := listQuarantine(quarantineDir)
	if err == nil && len(all) == 0 {
		return
	}

	if err == nil {
		oldest := all[len(all)-1]
		if err = os.RemoveAll(filepath.Join(quarantineDir, oldest.name)); err == nil {
			log.Warn("disk full: removed the oldest quarantined file", slog.String("file", oldest.name), slog.Int64("bytes", oldest.size))
			return
		}
	}
	log.Warn("failed to remove quarantined files", slog.Any("err", err))
}

// quarantinedFile is a file in quarantine.
type quarantinedFile struct {
	name string
	at   time.Time
	size int64
}

// listQuarantine lists the files in quarantine that may be removed, newest first.
func listQuarantine(quarantineDir string) ([]quarantinedFile, error) {
	entries, err := os.ReadDir(quarantineDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	var files []quarantinedFile
	for _, e := range entries {
		if info, err := e.Info(); err == nil && e.Name() != LeftBehindDir {
			files = append(files, quarantinedFile{e.Name(), info.ModTime(), sizeOf(filepath.Join(quarantineDir, e.Name()), info)})

			// A rename keeps the modification time, so the time in the name takes precedence.
			if i := strings.LastIndexByte(e.Name(), '-'); i >= 0 {
				if at, err := time.Parse(quarantineTimeFormat, e.Name()[i+1:]); err == nil {
					files[len(files)-1].at = at
				}
			}
		}
	}

	slices.SortFunc(files, func(a, b quarantinedFile) int { return cmp.Or(b.at.Compare(a.at), cmp.Compare(a.name, b.name)) })
	return files, nil
}

// QuarantineLink links a file of a data directory into quarantine, like Quarantine, but leaves the
// original in place. The caller is about to replace it by a rename, so that the file exists at all
// times.
func QuarantineLink(dir, name string, reason error, log *slog.Logger) (clusterinfo.Quarantined, error) {
	a := newQuarantined(dir, QuarantineDir, name, reason)
	if err := errors.Join(os.MkdirAll(filepath.Dir(a.To), 0o700), os.Link(filepath.Join(dir, name), a.To)); err != nil {
		return a, fmt.Errorf("keep a copy of %s: %w", name, err)
	}
	log.Error("file copied to quarantine", slog.String("file", name), slog.String("to", a.To), slog.Any("err", reason))
	trimQuarantine(dir, log)
	return a, nil
}

// trimQuarantine removes the oldest quarantined files that exceed the limits.
func trimQuarantine(dir string, log *slog.Logger) {
	quarantineDir := filepath.Join(dir, QuarantineDir)
	files, err := listQuarantine(quarantineDir)
	var total int64
	for i, file := range files {
		total += file.size
		if i > 0 && (i >= quarantineFiles || total > quarantineBytes) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(quarantineDir, file.name)))
		}
	}
	if err != nil {
		log.Warn("failed to remove quarantined files", slog.Any("err", err))
	}
}

// sizeOf returns the size of a file, or the total of the entries directly in a directory.
func sizeOf(path string, info fs.FileInfo) int64 {
	if !info.IsDir() {
		return info.Size()
	}
	var sum int64
	list, _ := os.ReadDir(path)
	for _, e := range list {
		if info, err := e.Info(); err == nil {
			sum += info.Size()
		}
	}
	return sum
}

// QuarantineLog moves a log and its segments to quarantine. raft.db is first, since segments
// are not used without it.
func QuarantineLog(quarantine QuarantineFunc, dir string, reason error, log *slog.Logger) (list []clusterinfo.Quarantined, err error) {
	for _, name := range []string{raftlog.File, raftlog.SegmentsDir} {
		if _, err := os.Lstat(filepath.Join(dir, name)); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		a, err := quarantine(dir, name, reason, log)
		if err != nil {
			return list, err
		}
		list = append(list, a)
	}
	return list, nil
}

// repairedMark is between the name of a store that a repair has replaced and the time.
const repairedMark = "-diverged-"

// SaveBeforeRepair links or copies the store into LeftBehindDir, since the majority whose data replaces it may
// be wrong. The original stays in place until a rename replaces it.
func SaveBeforeRepair(path string, reason error) (clusterinfo.Quarantined, error) {
	dir, name := filepath.Split(path)
	at := time.Now().UTC()
	to := filepath.Join(dir, QuarantineDir, LeftBehindDir, name+repairedMark+at.Format(quarantineTimeFormat))

	err := os.MkdirAll(filepath.Dir(to), 0o700)
	if err == nil && os.Link(path, to) != nil { // another file system, or one without links
		err = copyFile(path, to)
	}
	if err != nil {
		return clusterinfo.Quarantined{}, fmt.Errorf("keep a copy of %s: %w", name, err)
	}
	return clusterinfo.Quarantined{File: name, To: to, Why: reason.Error(), At: at, HadDiverged: true}, nil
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
