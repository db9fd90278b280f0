// Package buildinfo determines the version and the commit of this binary.
package buildinfo

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"time"
)

// sourceVersion is the version of this source code, for builds without a git tag. The Makefile reads
// it, too. The commit of a release removes the suffix -dev.
const sourceVersion = "v1.6.0-dev"

// linked contains the values that the linker has set, if any.
var linked = Info{Go: runtime.Version()}

// SetLinked stores the values that the linker has set in package main. It is called at initialization.
func SetLinked(version, commit, date string) {
	linked.Version = version
	linked.Commit = commit
	linked.Date = date
}

// Info describes this binary.
type Info struct {
	Version string `json:"version"`
	Commit  string `json:"commit"`
	Date    string `json:"date"` // date of the commit or build, RFC 3339
	Go      string `json:"go"`
	Module  string `json:"module,omitempty"` // module checksum, as in go.sum; set by `go install` of a release
}

// String omits unknown values. Without a commit it shows the module checksum.
func (b Info) String() string {
	if b.Module != "" && b.Commit == unknown {
		return fmt.Sprintf("eider %s, module %s, %s", b.Version, b.Module, b.Go)
	}
	return fmt.Sprintf("eider %s, commit %s, %s, %s", b.Version, b.Commit, b.Date, b.Go)
}

// Current returns the values set by the linker, completed with those of the Go tool.
func Current() Info {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	return complete(linked, info)
}

// pseudoVersion matches the version that the Go tool gives to an unreleased commit: its time in UTC
// and the start of its hash.
var pseudoVersion = regexp.MustCompile(`[.-](\d{14})-([0-9a-f]{12})(\+|$)`)

// complete completes b, as set by the linker, with the module version (go install), the
// state of the checkout (go build), or the commit in a pseudo-version. The default version
// is sourceVersion.
func complete(b Info, info *debug.BuildInfo) Info {
	b.Module = info.Main.Sum
	fields := []*string{&b.Version, &b.Commit, &b.Date}
	for _, field := range fields {
		if *field == unknown { // set by the Makefile without git
			*field = ""
		}
	}
	if b.Version == "" && info.Main.Version != "(devel)" {
		b.Version = info.Main.Version
	}
	isLinked := b.Commit != ""
	changed := false
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision" && b.Commit == "":
			b.Commit = s.Value
		case s.Key == "vcs.time" && b.Date == "":
			b.Date = s.Value
		case s.Key == "vcs.modified":
			changed = s.Value == "true"
		}
	}
	if m := pseudoVersion.FindStringSubmatch(b.Version); m != nil {
		b.Commit = cmp.Or(b.Commit, m[2])
		if at, err := time.Parse("20060102150405", m[1]); err == nil {
			b.Date = cmp.Or(b.Date, at.Format(time.RFC3339))
		}
		b.Version = ""
	}
	b.Version = cmp.Or(b.Version, sourceVersion)
	if strings.HasSuffix(b.Version, "-dev") && b.Commit != "" {
		b.Version += fmt.Sprintf("+%.7s", b.Commit) // distinguishes builds in `eider cluster status`
	}
	if changed && !isLinked && b.Commit != "" {
		b.Commit += "-dirty" // built with uncommitted changes
	}
	for _, field := range fields {
		*field = cmp.Or(*field, unknown)
	}
	return b
}

const unknown = "unknown"
