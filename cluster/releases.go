package cluster

import (
	"regexp"

	"github.com/eider-dns/eider/store/record"
)

// releaseVersions maps feature levels to the version of the commit that record.Release returns.
var releaseVersions = map[uint16]string{3: "0.1.0", 4: "0.2.0", 5: "0.3.0", 6: "0.4.0", 7: "0.5.0", 8: "1.0.0"}

var taggedVersion = regexp.MustCompile(`^v\d+\.\d+\.\d+$`)

// ReleaseName returns the version to show for a node that reports a version and its highest feature
// level. Without a git tag, the releases up to level 7 report a commit, "unknown" or v1.0.0-dev.
func ReleaseName(reported string, level uint16) string {
	implied, ok := releaseVersions[level]
	if !ok || level > record.Level7 || taggedVersion.MatchString(reported) {
		return reported
	}
	return "v" + implied
}
