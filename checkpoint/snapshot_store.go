package checkpoint

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/util/disk"
)

// This file adapts the store's file to Raft's snapshots, which take three paths:
//   - Raft takes a snapshot of this node: Create, then fsmSnapshot.Persist, which writes a checkpoint
//     and leaves the sink empty.
//   - The leader sends its snapshot: Open(ownID) returns a verified copy of the file.
//   - This node receives one: Create, Write and Close store it in a temporary file, Open verifies
//     that, and FSM.Restore renames it to the store's file (install).

// ownID is the ID of a node's only snapshot: the checkpoint in its store.
const ownID = "checkpoint"

// receivedPrefix and receivedSuffix are the prefix and suffix of files with received snapshots.
const (
	receivedPrefix = "install-"
	receivedSuffix = ".tmp"
)

// Snapshots implements raft.SnapshotStore. Its only snapshot is the latest checkpoint, so that
// nothing is written twice.
type Snapshots struct{ fsm *FSM }

// Snapshots returns the snapshot store for Raft.
func (f *FSM) Snapshots() *Snapshots { return &Snapshots{f} }

// List returns the latest checkpoint, if there is one.
func (s *Snapshots) List() ([]*raft.SnapshotMeta, error) {
	m := s.fsm.store.Durable()
	if m.Index == 0 {
		return nil, nil
	}

	meta, err := s.fsm.meta(ownID, m)
	if err != nil {
		return nil, err
	}
	return []*raft.SnapshotMeta{meta}, nil
}

// Open returns a copy of the checkpoint made in a single transaction, or a received snapshot after
// verifying it. The metadata describes the returned content. If the checkpoint is damaged, Open
// returns an error and triggers a rewrite; Raft retries it.
func (s *Snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if id != ownID {
		return s.openReceived(id)
	}

	c, err := s.fsm.verifiedCopy()
	if err != nil {
		s.fsm.ReportDamage(err)
		return nil, nil, fmt.Errorf("open the checkpoint: %w", err)
	}
	if s.fsm.store.IsMemoryDamaged() { // the file may have been written from it
		return nil, nil, errors.Join(errors.New("the memory of this node is damaged, so it sends no snapshots"), c.Close())
	}

	meta, err := s.fsm.meta(ownID, c.Meta)
	if err != nil {
		c.Close()
		return nil, nil, err
	}
	meta.Size = c.Size

	s.fsm.stats.snapshotsOut.Add(1)
	return meta, c, nil
}

// decodedConfiguration is a Raft configuration and its encoding.
type decodedConfiguration struct {
	encoded []byte
	decoded raft.Configuration
}

// meta returns the metadata of a state for Raft. It caches the configuration, since Raft frequently
// requests the metadata of the checkpoint, but the configuration rarely changes.
func (f *FSM) meta(id string, m store.Meta) (*raft.SnapshotMeta, error) {
	last := f.configuration.Load()
	if last == nil || !bytes.Equal(last.encoded, m.Config) {
		c, err := decodeConfiguration(m.Config)
		if err != nil {
			return nil, err
		}
		last = &decodedConfiguration{m.Config, c}
		f.configuration.Store(last)
	}

	return &raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax, ID: id, Index: m.Index, Term: m.Term,
		Configuration: last.decoded.Clone(), ConfigurationIndex: m.ConfigIndex,
	}, nil
}

// decodeConfiguration decodes a Raft configuration. The Raft library panics if it is invalid.
func decodeConfiguration(b []byte) (c raft.Configuration, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("invalid Raft configuration in the checkpoint: %v", p)
		}
	}()
	if len(b) == 0 {
		return raft.Configuration{}, nil
	}
	return raft.DecodeConfiguration(b), nil
}

// Create starts a snapshot. For a snapshot of this node, Persist writes the checkpoint and nothing
// to the sink. For one from another node, its data is written to the sink.
func (s *Snapshots) Create(
	version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	return &snapshotSink{fsm: s.fsm, id: fmt.Sprintf("%s%d-%d", receivedPrefix, term, index), meta: raft.SnapshotMeta{
		Version: version, Index: index, Term: term, Configuration: c, ConfigurationIndex: configIndex,
	}}, nil
}

// snapshotSink is a snapshot in progress. Raft uses one at a time, from one goroutine.
type snapshotSink struct {
	fsm  *FSM
	id   string
	meta raft.SnapshotMeta
	file disk.File // nil until data of another node is written
}

func (s *snapshotSink) ID() string {
	if s.file == nil {
		return ownID
	}
	return s.id
}

func (s *snapshotSink) Write(p []byte) (int, error) {
	if s.file == nil {
		file, err := s.fsm.options.Disk.OpenFile(s.fsm.receivedPath(s.id), os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
		if err != nil {
			s.fsm.reportFailure(err)
			return 0, fmt.Errorf("receive a snapshot: %w", err)
		}
		s.file = file
		s.fsm.log.Info("receiving a snapshot", slog.Uint64("index", s.meta.Index))
	}

	n, err := s.file.Write(p) //chaos:receive
	s.fsm.reportFailure(err)
	return n, err
}

// Close syncs the received data, which still has its temporary name.
func (s *snapshotSink) Close() error {
	if s.file == nil {
		return nil
	}
	if err := s.file.Sync(); err != nil { //chaos:received
		s.file.Close()
		return s.discard(err)
	}
	if err := s.file.Close(); err != nil {
		return s.discard(err)
	}
	return nil
}

// discard removes the received data, since Raft does not call Cancel after Close.
func (s *snapshotSink) discard(err error) error {
	s.fsm.reportFailure(err)
	s.fsm.options.Disk.Remove(s.file.Name())
	return fmt.Errorf("receive a snapshot: %w", err)
}

// Cancel removes the received data.
func (s *snapshotSink) Cancel() error {
	if s.file == nil {
		return nil
	}
	s.file.Close()
	return s.fsm.options.Disk.Remove(s.file.Name())
}

// receivedSnapshot is a complete snapshot of another node.
type receivedSnapshot struct {
	disk.File
	meta store.Meta
}

func (s *Snapshots) openReceived(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if !strings.HasPrefix(id, receivedPrefix) || strings.ContainsRune(id, filepath.Separator) {
		return nil, nil, fmt.Errorf("unknown snapshot %q", id)
	}

	path := s.fsm.receivedPath(id)
	m, err := s.fsm.store.Verify(path)
	if err != nil {
		s.fsm.options.Disk.Remove(path)
		return nil, nil, fmt.Errorf("removed a damaged snapshot of another node: %w", err)
	}

	meta, err := s.fsm.meta(id, m)
	if err != nil {
		s.fsm.options.Disk.Remove(path)
		return nil, nil, err
	}

	file, err := s.fsm.options.Disk.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return nil, nil, err
	}
	if info, err := file.Stat(); err == nil {
		meta.Size = info.Size()
	}
	return meta, &receivedSnapshot{File: file, meta: m}, nil
}

// install replaces the store's file by a verified snapshot, unless the store has at least as much. The caller
// holds f.applying.
func (f *FSM) install(r *receivedSnapshot) (err error) {
	path := r.Name()
	defer func() {
		if err != nil { // it is sent again, possibly with another name, so each failed attempt would use more space
			_ = f.options.Disk.Remove(path)
		}
	}()

	if current := f.store.Current().Index; r.meta.Index <= current {
		// Raft regards the snapshot as installed and may trim the log up to its index, so the file
		// must contain at least as much.
		if err := f.writeCheckpoint(store.LogPosition{}); err != nil {
			return fmt.Errorf("write a checkpoint after the snapshot at index %d: %w", r.meta.Index, err)
		}
		f.log.Info("ignored an outdated snapshot", slog.Uint64("index", r.meta.Index), slog.Uint64("own", current))
		return f.options.Disk.Remove(path)
	}

	// The snapshot would overwrite a foreign file. A checkpoint detects it, and a rewrite moves it aside.
	if err := f.store.Checkpoint(store.LogPosition{}); errors.Is(err, disk.ErrReplaced) && !f.rewrite(err) {
		return fmt.Errorf("install the snapshot at index %d: %w", r.meta.Index, err)
	}

	f.writeMu.Lock()
	defer f.writeMu.Unlock()
	if err := f.replaceStore(path); err != nil {
		return fmt.Errorf("install the snapshot at index %d: %w", r.meta.Index, err)
	}

	f.stats.snapshotsIn.Add(1)
	f.log.Info("installed a snapshot", slog.Uint64("index", r.meta.Index))
	return nil
}

// replaceStore replaces the store's file and state. The caller holds f.applying and f.writeMu.
func (f *FSM) replaceStore(path string) error {
	if err := f.store.Replace(path); err != nil {
		f.reportFailure(err)
		return err
	}

	f.clearDoubt()
	f.haltIfLevelUnsupported()
	if f.options.Observe != nil {
		f.options.Observe(nil, true)
	}
	return nil
}

func (f *FSM) receivedPath(id string) string { return filepath.Join(f.options.Dir, id+receivedSuffix) }

// removeLeftovers removes the files of snapshots and repairs that an earlier process did not install.
func (f *FSM) removeLeftovers() error {
	entries, err := os.ReadDir(f.options.Dir) // filepath.Glob would interpret "[" in the path as a pattern
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("find incomplete snapshots: %w", err)
	}

	for _, e := range entries {
		// The store of a repair appends to the suffix for its temporary files.
		if !strings.HasPrefix(e.Name(), receivedPrefix) || !strings.Contains(e.Name(), receivedSuffix) {
			continue
		}
		if err := f.options.Disk.Remove(filepath.Join(f.options.Dir, e.Name())); err != nil {
			return fmt.Errorf("remove an incomplete snapshot: %w", err)
		}
	}
	return nil
}
