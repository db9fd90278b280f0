package cluster

import (
	"log/slog"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/raftlog"
	"github.com/eider-dns/eider/store/record"
)

// Unread is the former name of datadir.ExplainReadError.
//
// Deprecated: Use datadir.ExplainReadError.
func Unread(err error) error { return datadir.ExplainReadError(err) }

// Withheld is the former name of datadir.ExplainPermission.
//
// Deprecated: Use datadir.ExplainPermission.
func Withheld(err error) error { return datadir.ExplainPermission(err) }

// LogFolder is the former name of datadir.LogDir.
//
// Deprecated: Use datadir.LogDir.
func LogFolder(dir string) string { return datadir.LogDir(dir) }

// SetAside is the former name of datadir.Quarantine.
//
// Deprecated: Use datadir.Quarantine.
func SetAside(dir string, name string, reason error, log *slog.Logger) (datadir.Aside, error) {
	return datadir.Quarantine(dir, name, reason, log)
}

// SetLeftBehind is the former name of datadir.QuarantineLeftBehind.
//
// Deprecated: Use datadir.QuarantineLeftBehind.
func SetLeftBehind(dir string, name string, reason error, log *slog.Logger) (datadir.Aside, error) {
	return datadir.QuarantineLeftBehind(dir, name, reason, log)
}

// MakeRoom is the former name of datadir.FreeQuarantineSpace.
//
// Deprecated: Use datadir.FreeQuarantineSpace.
func MakeRoom(dir string, failed error, log *slog.Logger) {
	datadir.FreeQuarantineSpace(dir, failed, log)
}

// KeepAside is the former name of datadir.QuarantineLink.
//
// Deprecated: Use datadir.QuarantineLink.
func KeepAside(dir string, name string, reason error, log *slog.Logger) (datadir.Aside, error) {
	return datadir.QuarantineLink(dir, name, reason, log)
}

// TooNew is the former name of FeatureLevelError.
//
// Deprecated: Use FeatureLevelError.
func TooNew(required uint16, setting func(record.Setting) []byte, olderNodes func() string) error {
	return FeatureLevelError(required, setting, olderNodes)
}

// AppliedBefore returns the index that the node in dir had applied.
//
// Deprecated: Use raftlog.AppliedBefore.
func AppliedBefore(dir string) uint64 { return raftlog.AppliedBefore(dir) }

// LogFiles returns the paths of the files of a log.
//
// Deprecated: Use raftlog.Files.
func LogFiles(dir string) []string { return raftlog.Files(dir) }

// Deprecated: Use datadir.Aside.
type Aside = datadir.Aside

// Deprecated: Use datadir.Checkpoint.
type Checkpoint = datadir.Checkpoint

// Deprecated: Use datadir.Finding.
type Finding = datadir.Finding

// Deprecated: Use datadir.Inspection.
type Inspection = datadir.Inspection

// Deprecated: Use datadir.LeftBehindDir.
const LeftBehindDir = datadir.LeftBehindDir

// Deprecated: Use datadir.QuarantineDir.
const QuarantineDir = datadir.QuarantineDir

// Deprecated: Use datadir.ErrInUse.
var ErrInUse = datadir.ErrInUse

// Deprecated: Use datadir.CheckDisk.
func CheckDisk(dir, raftDir string, checkpoint datadir.Checkpoint, stateCluster [16]byte) ([]datadir.Finding, error) {
	return datadir.CheckDisk(dir, raftDir, checkpoint, stateCluster)
}

// Deprecated: Use datadir.Inspect.
func Inspect(dir, id string, c *config.Config, clean bool, log *slog.Logger) (*datadir.Inspection, error) {
	return datadir.Inspect(dir, id, c, clean, log)
}

// Deprecated: Use datadir.LogDir.
func LogDir(dir string) string {
	return datadir.LogDir(dir)
}
