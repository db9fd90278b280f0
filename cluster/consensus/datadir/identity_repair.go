package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
)

// Protect makes all further writes respect other files: they fail if the guard does, and first move
// a file with another content aside. Call it before s is shared.
func (s *IdentityStore) Protect(guard *pathGuard, log *slog.Logger) {
	s.guard = guard
	s.log = log
}

// Repair writes the identity again if its file is missing or has another content. It returns the
// files that were moved to quarantine since the last call. WriteError reports a failed write.
func (s *IdentityStore) Repair(log *slog.Logger) []clusterinfo.Quarantined {
	s.writeMu.Lock()
	isMissing, err := s.quarantineForeign(log)
	moved := s.moved
	s.moved = nil
	s.writeMu.Unlock()
	if err != nil {
		log.Warn("failed to keep a copy of the damaged file", slog.Any("err", err))
	}
	if isMissing && s.Change(func(*Identity) {}) == nil {
		log.Error("rewrote the damaged file of the identity from memory", slog.String("file", s.Path))
	}
	return moved
}

// write writes the file. The caller holds writeMu.
func (s *IdentityStore) write(id *Identity) error {
	if s.inspection.Held() != nil {
		return nil
	}
	if s.log != nil {
		if _, err := s.quarantineForeign(s.log); err != nil {
			return err
		}
	}
	return id.Write(s.Path)
}

// quarantineForeign moves the file away if s has not written it. The caller holds writeMu.
func (s *IdentityStore) quarantineForeign(log *slog.Logger) (isMissing bool, err error) {
	stored, damage := ReadIdentity(s.Path)
	if err := s.guard.Check(); err != nil {
		return false, err
	}
	switch {
	case s.inspection.Held() != nil:
		return false, nil
	case errors.Is(damage, fs.ErrNotExist):
		return true, nil
	case s.WriteError() != nil, errors.As(damage, new(*fs.PathError)): // the content is unknown
		return false, nil
	case damage == nil && stored.Checksum == s.Get().Checksum:
		return false, nil
	}
	a, err := quarantineIdentity(filepath.Dir(s.Path), errors.New("it was changed while the node was running"), log)
	if err != nil {
		return false, fmt.Errorf("move a foreign %s away: %w", IdentityFile, err)
	}
	s.moved = append(s.moved, a)
	return true, nil
}

// quarantineIdentity moves the identity to quarantine, or to LeftBehindDir if it is intact.
func quarantineIdentity(dir string, reason error, log *slog.Logger) (clusterinfo.Quarantined, error) {
	if _, err := ReadIdentity(filepath.Join(dir, IdentityFile)); err != nil {
		return Quarantine(dir, IdentityFile, reason, log)
	}
	return QuarantineLeftBehind(dir, IdentityFile, reason, log)
}
