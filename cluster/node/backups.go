package node

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// A node writes backups on request of a client, and on a schedule into a directory. The schedule takes
// the time of the latest backup from the file names there, so it continues after a restart.
//
// The directory may be on a file system that hangs. So the schedule reports its progress to a
// scheduling.Job, from which the node learns of failures and hangs. StepIO starts a time limit: the
// basic one with 0, a longer one with the number of keys in the store. End lifts the limit before a
// wait, and Finish also records the result of an attempt. A missed limit cancels nothing.
//
// A node that has just returned has old data, which must not get today's date. So the schedule first
// waits for the node to catch up. Without a quorum, an outdated backup is better than none, and another
// one follows once the node has caught up.
//
// backup_space.go leaves room for the node on its disk, and kept_backups.go protects the backups of lost data.

const (
	// backupSuffix is the extension of scheduled backups. Their names sort by time.
	backupSuffix = ".backup"
	// backupTimeLayout is the layout of the time in the name of a backup, in UTC.
	backupTimeLayout = "20060102T150405Z"
	// backupRetry is the delay after a failure, or while there is no data yet.
	backupRetry = time.Minute
	// backupCatchUp is the maximum time for which a scheduled backup waits until the node is current.
	backupCatchUp = time.Minute
	// catchUpPause is the delay between two such waits, after a backup that may be outdated.
	catchUpPause = time.Second
	// pruneRetry is the delay after a failure to delete old backups.
	pruneRetry = 30 * time.Second
	// maxDefaultDeletions is the number of backups that the default of backup.keep deletes at once.
	maxDefaultDeletions = 2
	// backupAhead is the tolerated difference between the time of a backup and the clock.
	backupAhead = time.Minute
	// noDefaultBackupsEnv names the variable with which tests get only the backups that they configure.
	noDefaultBackupsEnv = "EIDER_NO_DEFAULT_BACKUPS"
)

// backupWriter writes backups for clients and on a schedule. Calls of scheduleBackups must not overlap.
type backupWriter struct {
	settings     *Settings
	log          *slog.Logger
	raft         *deferredRaft
	secret       *access.Secret
	inspection   *datadir.Inspection
	store        *store.Store
	activeConfig func() *activeConfig

	requestedBackup atomic.Int64                   // time of the last backup for a client, in Unix seconds
	schedule        atomic.Pointer[backupSchedule] // nil without a schedule
	isOutdated      atomic.Bool                    // the last scheduled backup may lack acknowledged changes
}

// writeBackup writes a backup of the current state.
func (bw *backupWriter) writeBackup(w io.Writer) error {
	fsm := bw.raft.fsm.Load()
	if fsm == nil {
		return errors.New("this node is still starting and has no data to back up yet")
	}
	if !bw.raft.isServing() {
		return errCatchingUp
	}

	header := bw.header()
	header.SecretIDs = bw.secret.NeededIDs() // first, since a later state may no longer need a secret of the checkpoint

	// If the checkpoint fails, the backup is taken from memory. The status reports the failure.
	if fsm.Checkpoint() != nil {
		file, err := bw.store.SnapshotOfMemory()
		if err != nil {
			return err
		}
		defer file.Close()
		_, err = backup.WriteCopy(file, header, w)
		return err
	}

	_, err := backup.Write(bw.store, header, w)
	fsm.ReportDamage(err) // if err shows that the store's file is damaged, this has the file rewritten
	return err
}

// recordRequestedBackup records that a client has received a backup to keep.
func (bw *backupWriter) recordRequestedBackup() { bw.requestedBackup.Store(time.Now().Unix()) }

// lastBackup returns the time of the latest scheduled backup, or of a later one for a client since the start.
func (bw *backupWriter) lastBackup() time.Time {
	scheduled, _, _ := bw.stats()
	if last := max(scheduled, bw.requestedBackup.Load()); last != 0 {
		return time.Unix(last, 0).UTC()
	}
	return time.Time{}
}

// header describes the origin of a backup that is made now.
func (bw *backupWriter) header() backup.Header {
	id := bw.store.Cluster()
	return backup.Header{
		Cluster:   bw.settings.Config.Cluster,
		ClusterID: hex.EncodeToString(id[:]),
		Node:      bw.settings.Node.ID,
		Version:   bw.settings.Version,
		Made:      time.Now().UTC(),
	}
}

// backupSchedule creates backups at regular intervals. Its configuration never changes: scheduleBackups
// replaces the whole schedule. If config.Dir is empty, it only waits for the previous one to stop.
//
// job.StepIO precedes each access to the directory, and job.End each wait. The status reports a step
// that takes too long, as on a network file system that hangs.
type backupSchedule struct {
	writer           *backupWriter
	config           config.Backup
	lastBackup       atomic.Int64    // time of the latest complete backup, in Unix seconds; 0 if there is none
	previousFailures uint64          // number of failures of the previous schedules
	job              scheduling.Job  // not in Settings.Jobs, since it has a problem code of its own
	pruning          *scheduling.Job // records the deletion of old backups
	warned           atomic.Bool     // a warning about backups with a future time was logged
	stopped          chan struct{}   // closed after this schedule and all previous ones have finished writing
	wake             chan struct{}   // ends the wait for the next backup (replan)
	cancel           context.CancelFunc

	writing sync.Mutex               // held while a backup is written, and by keepReserve
	kept    atomic.Pointer[[]string] // paths of the backups with lost data (kept_backups.go)
}

// replan makes the schedule determine the time of the next backup again. It does not block.
func (b *backupSchedule) replan() { signalOnce(b.wake) }

// configure replaces the schedule by that of a configuration.
func (bw *backupWriter) configure(configured config.Backup) {
	to := configured
	to.Dir = configured.DirOf(bw.settings.Node.DataDir)
	if configured.Dir == "" && os.Getenv(noDefaultBackupsEnv) != "" {
		to.Dir = ""
	}
	bw.scheduleBackups(to)
}

// scheduleBackups replaces the current backup schedule. to.Dir is a path, or empty for no backups.
func (bw *backupWriter) scheduleBackups(to config.Backup) {
	previous := bw.schedule.Load()
	if previous == nil && to.Dir == "" {
		return
	}
	if previous != nil {
		previous.cancel()
	}

	ctx, cancel := context.WithCancel(context.Background())
	b := &backupSchedule{writer: bw, config: to, stopped: make(chan struct{}), wake: make(chan struct{}, 1), cancel: cancel}
	b.pruning = bw.settings.Jobs.Add("deleting old backups") // works on each node
	if previous != nil {
		b.previousFailures = previous.failures()
	}

	bw.schedule.Store(b)
	go b.run(ctx, previous)
}

// start starts the schedule of the active configuration.
func (bw *backupWriter) start() { bw.configure(bw.activeConfig().config.Backup) }

// cancel cancels the schedule and a running backup. It does not wait.
func (bw *backupWriter) cancel() {
	if b := bw.schedule.Load(); b != nil {
		b.cancel()
	}
}

// close is like cancel, but waits until ctx ends at the latest.
func (bw *backupWriter) close(ctx context.Context) {
	if b := bw.schedule.Load(); b != nil {
		b.close(ctx)
	}
}

// failures returns the number of failures of this schedule and the previous ones.
func (b *backupSchedule) failures() uint64 { return b.previousFailures + b.job.FailureCount() }

// close cancels the schedule, and waits until a running backup has stopped, or until ctx ends, since
// the file system may hang.
func (b *backupSchedule) close(ctx context.Context) {
	b.cancel()
	select {
	case <-b.stopped:
	case <-ctx.Done():
		b.writer.log.Warn("backup did not stop in time", slog.String("dir", b.config.Dir))
	}
}

// cancelableWriter fails after ctx has ended, and reports each write as progress.
type cancelableWriter struct {
	ctx  context.Context
	w    io.Writer
	step func()
}

func (w cancelableWriter) Write(p []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	w.step()
	return w.w.Write(p)
}

// prefix returns the start of the file names of this node's backups.
func (b *backupSchedule) prefix() string {
	return b.writer.settings.Config.Cluster + "-" + b.writer.settings.Node.ID + "-"
}

// names returns the file names of this node's backups, oldest first. It omits backups with a future
// time, which a wrong clock caused: they would delay the next backup, and correct ones would be
// deleted first.
func (b *backupSchedule) names() ([]string, error) {
	entries, err := os.ReadDir(b.config.Dir)
	if err != nil {
		return nil, err
	}

	var names []string
	for _, e := range entries {
		switch at, ok := b.timeOf(e.Name()); {
		case !ok || !e.Type().IsRegular(): // not a backup of this node
		case time.Until(at) <= backupAhead:
			names = append(names, e.Name())
		case !b.warned.Swap(true):
			b.writer.log.Warn("ignored backup with a time in the future; it is not deleted", slog.String("file", e.Name()))
		}
	}

	slices.Sort(names)
	return names, nil
}

// run creates a backup whenever the latest one is older than the interval, also after a restart.
func (b *backupSchedule) run(ctx context.Context, previous *backupSchedule) {
	c := b.config
	defer close(b.stopped)
	if previous != nil {
		defer func() { <-previous.stopped }()
	}

	// The previous schedule may still write to this directory. If it has another directory, which
	// may hang, this one does not wait for it.
	if previous != nil && previous.config.Dir == c.Dir && c.Dir != "" {
		b.job.StepIO(0) // if the previous schedule hangs, this one is reported as hanging
		select {
		case <-previous.stopped:
		case <-ctx.Done():
			return
		}
	}

	for c.Dir != "" {
		hasCaughtUp := b.writer.isOutdated.Load() && b.catchUp(ctx) == nil

		wasServing := b.writer.raft.isServing()
		b.job.StepIO(0) // findKept and untilNext read the directory
		b.findKept()
		wait := b.untilNext(c.Every)
		hasFailed := false
		if wait <= 0 || hasCaughtUp {
			wait = c.Every
			hasFailed = !b.create(ctx, c.Dir, c.Keep)
		}

		switch {
		case hasFailed:
			wait = min(wait, backupRetry)
		case b.writer.isOutdated.Load():
			wait = min(wait, catchUpPause)
		case len(b.keptBackups()) > 0:
			wait = min(wait, keptCheckInterval)
		}
		b.job.End() // the wait for the next backup has no limit

		// Retry a failed deletion of old backups.
		if b.pruning.Failure() != "" && b.prune(c.Dir, c.Keep) != nil {
			wait = min(wait, pruneRetry)
		}

		// A node that has lost its data must compare it with its backups before new changes raise its index.
		var hasData <-chan struct{}
		if !wasServing && b.lastBackup.Load() != 0 {
			hasData = b.writer.raft.serving
		}

		select {
		case <-time.After(wait):
		case <-hasData:
		case <-b.wake:
		case <-ctx.Done():
			return
		}
	}
}

// untilNext returns the time until the next backup, and updates lastBackup from the directory. The
// result is 0 or less if a backup is due, also if the directory is unreadable or has no backup.
func (b *backupSchedule) untilNext(every time.Duration) time.Duration {
	names, err := b.names()
	if err != nil || len(names) == 0 {
		return 0
	}

	at, _ := b.timeOf(names[len(names)-1]) // names has checked it
	b.lastBackup.Store(at.Unix())
	if b.laterBackup(names) != "" {
		return 0
	}
	return min(time.Until(at.Add(every)), every)
}

// catchUp waits until the node has all acknowledged changes, for at most backupCatchUp.
func (b *backupSchedule) catchUp(ctx context.Context) error {
	b.job.End() // a missing quorum must not count as a directory that hangs

	ctx, cancel := context.WithTimeout(ctx, backupCatchUp)
	defer cancel()
	_, err := b.writer.raft.ReadIndex(ctx)
	return err
}

// create writes a backup and deletes the oldest ones, so that keep remain. It reports whether the
// backup was written.
func (b *backupSchedule) create(ctx context.Context, dir string, keep int) bool {
	if !b.writer.raft.isServing() {
		return false // no data yet
	}

	b.job.End() // a large store takes long to start, which must not count as a hang
	if _, err := b.writer.raft.wait(ctx); err != nil {
		return false
	}

	catchUpErr := b.catchUp(ctx)
	if ctx.Err() != nil {
		return false
	}

	b.job.StepIO(0) // for preparing the directory; writeFile starts the later steps
	start := time.Now()
	path := filepath.Join(dir, b.prefix()+start.UTC().Format(backupTimeLayout)+backupSuffix)
	err := b.writeFile(ctx, dir, path)
	if err != nil && ctx.Err() != nil {
		return false // the node is stopping; the next start creates the backup
	}

	b.job.Finish(err)
	if err != nil {
		b.writer.log.Error("backup failed", slog.String("file", path), slog.Any("err", err))
		return false
	}

	b.lastBackup.Store(start.Unix())
	b.writer.log.Info("backup created", slog.String("file", path), slog.Duration("took", time.Since(start)))

	b.writer.isOutdated.Store(catchUpErr != nil)
	if catchUpErr != nil {
		b.writer.log.Warn("backup may lack recent changes; another one follows once this node has caught up",
			slog.String("file", path), slog.Any("err", catchUpErr))
	}

	if err := b.prune(dir, keep); err != nil {
		b.writer.log.Warn("failed to delete old backups", slog.Any("err", err))
	}
	return true
}

// writeFile writes a backup to path, which is in dir. The file appears after it is complete.
func (b *backupSchedule) writeFile(ctx context.Context, dir, path string) error {
	b.writing.Lock()
	defer b.writing.Unlock()

	if err := b.writer.inspection.DataDir.Check(); err != nil { // dir may be within it
		return err
	}
	if err := b.makeDir(); err != nil {
		return err
	}
	if err := b.removeIncomplete(dir); err != nil {
		return err
	}

	// After the renaming, an older backup counts as the newest one, and could not be deleted for space.
	if err := b.makeRoom(); err != nil {
		return err
	}
	if err := b.keepLaterBackup(); err != nil {
		return err
	}

	// The limit of each step grows with the store, which is verified before the first write. The
	// file is synced after the last one.
	keyCount := b.writer.store.KeyCount()
	step := func() { b.job.StepIO(keyCount) }
	return atomicfile.Replace(path, 0o600, func(w io.Writer) error {
		step()
		return b.writer.writeBackup(cancelableWriter{ctx, w, step})
	})
}

// makeDir creates the directory of the schedule. It does not create a data directory that is missing,
// which the node would take for its own.
func (b *backupSchedule) makeDir() error {
	if !b.isDefault() {
		return os.MkdirAll(b.config.Dir, 0o700)
	}
	if err := os.Mkdir(b.config.Dir, 0o700); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// removeIncomplete deletes partial backups left by a crash; each may be as large as the store.
func (b *backupSchedule) removeIncomplete(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}

	for _, e := range entries {
		// While it is written, a backup has the name ".<prefix><time>.backup-<anything>".
		name, hasPrefix := strings.CutPrefix(e.Name(), "."+b.prefix())
		stamp, _, hasTemporarySuffix := strings.Cut(name, backupSuffix+"-")
		isTemporary := hasPrefix && hasTemporarySuffix && e.Type().IsRegular()
		if _, err := time.Parse(backupTimeLayout, stamp); err != nil || !isTemporary {
			continue
		}

		if err := os.Remove(filepath.Join(dir, e.Name())); err != nil {
			return fmt.Errorf("remove incomplete backup %s: %w", e.Name(), err)
		}
	}
	return nil
}

// prune deletes the oldest backups of this node, so that keep remain, and records the result in
// b.pruning. Unless backup.keep is set, it deletes at most maxDefaultDeletions.
func (b *backupSchedule) prune(dir string, keep int) (err error) {
	b.pruning.StepIO(0)
	defer func() { b.pruning.Finish(err) }()

	names, err := b.names()
	if err != nil {
		return err
	}
	if err := b.writer.inspection.DataDir.Check(); err != nil { // dir may be within it
		return err
	}

	// A node with an empty data directory, as before a restore, does not know the stored value yet.
	if !b.writer.activeConfig().isSet("backup.keep") {
		keep = max(keep, len(names)-maxDefaultDeletions)
	}

	var errs []error
	for _, name := range names[:max(len(names)-keep, 0)] {
		// keepReserve may delete the same file.
		if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, fmt.Errorf("remove %s: %w", name, err))
		}
	}
	return errors.Join(errs...)
}

// stats returns the time of the latest scheduled backup in Unix seconds, and the number of failures.
// ok is false if there is no schedule.
func (bw *backupWriter) stats() (last int64, failed uint64, ok bool) {
	b := bw.schedule.Load()
	if b == nil || b.config.Dir == "" {
		return 0, 0, false
	}
	return b.lastBackup.Load(), b.failures(), true
}

// timeOf returns the time in a file name, if it is the name of a backup of this node.
func (b *backupSchedule) timeOf(name string) (at time.Time, ok bool) {
	stamp, hasPrefix := strings.CutPrefix(name, b.prefix())
	stamp, hasSuffix := strings.CutSuffix(stamp, backupSuffix)
	at, err := time.Parse(backupTimeLayout, stamp)
	return at, hasPrefix && hasSuffix && err == nil
}
