package plan

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAbsoluteLinksStayInTheCopy(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	host := t.TempDir()
	err := errors.Join(os.MkdirAll(root+host, 0o700), os.WriteFile(root+host+"/zone", []byte("copy"), 0o600),
		os.WriteFile(host+"/zone", []byte("host"), 0o600), os.WriteFile(host+"/other", []byte("host"), 0o600))
	links := map[string]string{"dir": host, "file": host + "/zone", "chain": "/dir/zone", "outside": host + "/other", "loop": "/loop"}
	for name, target := range links {
		err = errors.Join(err, os.Symlink(target, filepath.Join(root, name)))
	}
	if err != nil {
		t.Fatal(err)
	}
	f := Files{Root: root}
	for name, want := range map[string]string{"/dir/zone": "copy", "file": "copy", "/chain": "copy", "/outside": "host", "/loop": ""} {
		if got, err := f.Read(f.Path(root, name)); string(got) != want {
			t.Errorf("%s has %q (%v), want %q", name, got, err, want)
		}
	}
}

// includedNames returns the files that a pattern selects below dir, separated by spaces.
func includedNames(files Files, dir, pattern string) (string, error) {
	var names []string
	at := Location{File: filepath.Join(dir, "main"), Line: 1}
	err := files.Include(at, dir, pattern, 0, func(path string, _ []byte, _ int) error {
		names = append(names, strings.TrimPrefix(path, dir+"/"))
		return nil
	})
	return strings.Join(names, " "), err
}

func TestWildcardsMatchAsInTheCLibrary(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "copy[1]")
	for _, name := range []string{"a.conf", "x.conf", "7.conf", "!.conf", ".old.conf", "d/a.conf", ".git/a.conf", "e/b.cfg", "f/b[1]/z"} {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}

	for pattern, want := range map[string]string{
		"*.conf":           "!.conf 7.conf a.conf x.conf",
		"?old.conf":        "",
		".*.conf":          ".old.conf",
		"[!x].conf":        "!.conf 7.conf a.conf",
		"[^a-x].conf":      "!.conf 7.conf",
		"[a!].conf":        "!.conf a.conf",
		"[[:digit:]].conf": "7.conf",
		"[]a-].conf":       "a.conf",
		`\a*`:              "a.conf",
		"*/a.conf":         "d/a.conf",
		"/*/*.c*":          "d/a.conf e/b.cfg",
		"e/*.conf":         "",
		`f/b\[1\]/z`:       "f/b[1]/z",
		`f/b\[1\]/*`:       "f/b[1]/z",
		`*/b\[1\]/z`:       "f/b[1]/z",
	} {
		got, err := includedNames(Files{Root: dir}, dir, pattern)

		require.NoError(t, err, pattern)
		assert.Equal(t, want, got, pattern)
	}
}

func TestIncludeNeedsItsDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "file"), nil, 0o600))

	for name, tt := range map[string]struct {
		root, pattern string
		advisesRoot   bool
	}{
		"absolute":        {pattern: dir + "/missing/*.conf", advisesRoot: true},
		"deeper":          {pattern: dir + "/missing/*/a.conf", advisesRoot: true},
		"a single file":   {pattern: dir + "/missing", advisesRoot: true},
		"relative":        {pattern: "missing/*.conf"},
		"with a root":     {root: dir, pattern: "/missing/*.conf"},
		"not a directory": {pattern: dir + "/file/*.conf"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := includedNames(Files{Root: tt.root}, dir, tt.pattern)

			require.ErrorContains(t, err, "main:1: cannot include")
			assert.Equal(t, tt.advisesRoot, strings.Contains(err.Error(), "--root"), err)
		})
	}
}
