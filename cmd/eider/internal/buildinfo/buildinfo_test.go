package buildinfo

import (
	"runtime/debug"
	"strings"
	"testing"
)

func TestEveryBuildHasAVersion(t *testing.T) {
	untagged := sourceVersion
	if strings.HasSuffix(untagged, "-dev") {
		untagged += "+0123456"
	}
	checkout := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{
			{Key: "vcs.revision", Value: "0123456789abcdef"},
			{Key: "vcs.time", Value: "2026-12-01T10:00:00Z"},
			{Key: "vcs.modified", Value: modified},
		}
	}
	for _, tt := range []struct {
		name     string
		linker   Info
		module   string
		sum      string
		settings []debug.BuildSetting
		want     Info
	}{
		{"go install of a release", Info{}, "v1.2.3", "h1:abc=", nil, Info{
			Version: "v1.2.3", Commit: unknown, Date: unknown, Module: "h1:abc=",
		}},
		{"go install of a commit", Info{}, "v1.2.4-0.20261201100000-0123456789ab", "h1:abc=", nil, Info{
			Version: untagged, Commit: "0123456789ab", Date: "2026-12-01T10:00:00Z", Module: "h1:abc=",
		}},
		{"go build in a checkout", Info{}, "v0.0.0-20261201100000-0123456789ab", "", checkout("false"), Info{
			Version: untagged,
			Commit:  "0123456789abcdef",
			Date:    "2026-12-01T10:00:00Z",
		}},
		{"with changes", Info{}, "v1.2.3+dirty", "", checkout("true"), Info{
			Version: "v1.2.3+dirty",
			Commit:  "0123456789abcdef-dirty",
			Date:    "2026-12-01T10:00:00Z",
		}},
		{"go build without git", Info{}, "(devel)", "", nil, Info{Version: sourceVersion, Commit: unknown, Date: unknown}},
		{
			"make build at a tag",
			Info{Version: "v1.2.3", Commit: "0123456789ab", Date: "2026-12-01T11:00:00+01:00"},
			"(devel)", "", checkout("false"),
			Info{Version: "v1.2.3", Commit: "0123456789ab", Date: "2026-12-01T11:00:00+01:00"},
		},
		{
			"make build without git, of an unpacked module",
			Info{Version: unknown, Commit: unknown, Date: unknown},
			"v1.2.3", "", nil,
			Info{Version: "v1.2.3", Commit: unknown, Date: unknown},
		},
	} {
		got := complete(tt.linker, &debug.BuildInfo{Main: debug.Module{Version: tt.module, Sum: tt.sum}, Settings: tt.settings})
		if got != tt.want {
			t.Errorf("%s: got %+v, want %+v", tt.name, got, tt.want)
		}
	}
}

// A release from the module proxy has no commit.
func TestVersionOmitsUnknownCommit(t *testing.T) {
	for _, tt := range []struct {
		name string
		info Info
		want string
	}{
		{
			"a release by go install",
			Info{Version: "v1.2.3", Commit: unknown, Date: unknown, Go: "go1.26.8", Module: "h1:abc="},
			"eider v1.2.3, module h1:abc=, go1.26.8",
		},
		{
			"a commit by go install",
			Info{Version: "v1", Commit: "0123", Date: "2026-12-01", Go: "go1.26.8", Module: "h1:abc="},
			"eider v1, commit 0123, 2026-12-01, go1.26.8",
		},
		{
			"nothing known",
			Info{Version: unknown, Commit: unknown, Date: unknown, Go: "go1.26.8"},
			"eider unknown, commit unknown, unknown, go1.26.8",
		},
	} {
		if got := tt.info.String(); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
