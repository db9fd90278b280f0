package record

// PastRelease is a release with which this one is compatible.
type PastRelease struct {
	Version string
	Commit  string
	Level   uint16 // the highest feature level that it supports
}

// PastReleases returns all releases, the oldest first.
func PastReleases() []PastRelease {
	return []PastRelease{
		{"0.1.0", "28f9352", Level3},
		{"0.2.0", "f154247", Level4},
		{"0.3.0", "f4d0e8bb", Level5},
		{"0.4.0", "ff0ed9c0", Level6},
		{"0.5.0", "d73e73e3", Level7},
		{"1.0.0", "857f8e05", Level8},
		{"1.1.0", "e057bd23", Level9},
		{"1.2.0", "bf98d6f8", Level10},
		{"1.3.0", "e0107c95", Level11},
		{"1.4.0", "c734f52f", Level12},
		{"1.5.0", "c794ade0", Level13},
		{"1.6.0", "dc8b454c", Level14},
		{"1.7.0", "4803a595", Level15},
	}
}

// ReleaseAt returns the newest release whose highest feature level is level, or the zero value.
func ReleaseAt(level uint16) (newest PastRelease) {
	for _, r := range PastReleases() {
		if r.Level == level {
			newest = r
		}
	}
	return newest
}

// Release returns the commit of ReleaseAt, or "".
func Release(level uint16) string { return ReleaseAt(level).Commit }
