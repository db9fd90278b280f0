package cluster

import (
	"regexp"

	"github.com/eider-dns/eider/store/record"
)

var taggedVersion = regexp.MustCompile(`^v\d+\.\d+\.\d+$`)

// ReleaseName returns the version to show for a node that reports a version and its highest feature
// level. Without a git tag, the releases up to level 7 report a commit, "unknown" or v1.0.0-dev.
func ReleaseName(reported string, level uint16) string {
	implied := record.ReleaseAt(level).Version
	if implied == "" || level > record.Level7 || taggedVersion.MatchString(reported) {
		return reported
	}
	return "v" + implied
}
