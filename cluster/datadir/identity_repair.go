package datadir

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
)

// Repair writes the identity again if its file is missing or has another content. It returns the
// file that it moved to quarantine, if any. WriteError reports a failed write.
func (s *IdentityStore) Repair(log *slog.Logger) []Aside {
	moved, isMissing := s.quarantineForeign(log)
	if isMissing && s.Change(func(*Identity) {}) == nil {
		log.Error("rewrote the damaged file of the identity from memory", slog.String("file", s.Path))
	}
	return moved
}

func (s *IdentityStore) quarantineForeign(log *slog.Logger) (moved []Aside, isMissing bool) {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	stored, err := ReadIdentity(s.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, true
	case s.WriteError() != nil, errors.As(err, new(*fs.PathError)): // the content is unknown
		return nil, false
	case err == nil && stored.Checksum == s.Get().Checksum:
		return nil, false
	}
	a, err := Quarantine(filepath.Dir(s.Path), IdentityFile, errors.New("it was changed while the node was running"), log)
	if err != nil {
		log.Warn("failed to keep a copy of the damaged file", slog.Any("err", err))
		return nil, false
	}
	return []Aside{a}, true
}
