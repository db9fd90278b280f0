package config

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// maxReported is the length in bytes from which a value is abbreviated, since reports are part of
// every status.
const maxReported = 400

// cutMark follows the items that remain of an abbreviated value.
const cutMark = "... (sha256:"

// SettingsReport describes where a node departs from the settings of the cluster.
type SettingsReport struct {
	File    map[string]FileSetting `json:"file,omitempty"`    // by key
	Ignored map[string]string      `json:"ignored,omitempty"` // why stored values have no effect, by key

	HasBackupDir bool `json:"has_backup_dir,omitempty"`
}

// With returns the report that the node would give if the cluster stored other values.
// Only Ignored changes.
func (r SettingsReport) With(stored map[string]string) *SettingsReport {
	file := map[string]string{}
	for key, own := range r.File {
		file[key] = own.Value
		if items, _, isCut := strings.Cut(own.Value, cutMark); isCut {
			file[key] = strings.TrimSuffix(items, ",")
		}
	}
	_, r.Ignored = mergeSettings(file, stored, r.HasBackupDir)
	return &r
}

// FileSetting is a value in the file of a node.
type FileSetting struct {
	Value string `json:"value"` // a long list ends with a checksum in place of its last items
	// Differs is set if the value is not the stored one, or not the default of a key that should be
	// the same on all nodes.
	Differs bool `json:"differs,omitempty"`
}

// WithSettings returns the effective configuration of node id in a cluster that stores values, and
// its departures from them. The file wins.
func (c *Config) WithSettings(id string, stored map[string]string) (*Config, *SettingsReport) {
	effective, ignored := c.withStored(id, stored)
	report := &SettingsReport{File: map[string]FileSetting{}, Ignored: ignored}
	inherited := SettingValues(stored)
	report.HasBackupDir = c.Backup.Dir != BackupOff
	for key, text := range c.fileSettings(id) {
		_, isStored := stored[key]
		value := summarizeSetting(key, text)
		differs := value != summarizeSetting(key, inherited[key]) && (isStored || !settingMayDiffer(key))
		report.File[key] = FileSetting{value, differs}
	}
	for _, d := range Differences(Default(), c, id) {
		if IsRaftTimeout(d.Key) {
			report.File[d.Key] = FileSetting{strings.Trim(d.To, `"`), true}
		}
	}
	return effective, report
}

// IsRaftTimeout reports whether a key is one of those that all files must share, although the cluster
// cannot store them.
func IsRaftTimeout(key string) bool {
	return strings.HasPrefix(key, "timeouts.") && key != "timeouts.propose"
}

// summarizeSetting returns a short text that is equal for values with the same effect.
func summarizeSetting(key, text string) string {
	if key != "resolvers" { // the only list whose order matters
		text = strings.Join(slices.Compact(slices.Sorted(strings.SplitSeq(text, ","))), ",")
	}
	if len(text) <= maxReported {
		return text
	}
	return fmt.Sprintf("%s"+cutMark+"%.4x)", text[:strings.LastIndex(text[:maxReported], ",")+1], sha256.Sum256([]byte(text)))
}
