package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/newfile"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile/text"
)

// contextsFileVariable is the environment variable for the path of the file with the contexts.
const contextsFileVariable = "EIDER_CONTEXTS_FILE"

// namedContext describes how to reach a cluster. Its paths are absolute. The files are read by each
// command, so that renewed certificates take effect.
type namedContext struct {
	Addresses []string `json:"addresses"`
	CA        string   `json:"ca"`
	Cert      string   `json:"cert,omitempty"`
	Key       string   `json:"cert_key,omitempty"`
	Token     string   `json:"token,omitempty"`
}

// contextFile is the file with the contexts of a user.
type contextFile struct {
	path string // empty if the user has no home directory

	Current  string                  `json:"current,omitempty"`
	Contexts map[string]namedContext `json:"contexts"`
}

// contextsPath returns the path of the file with the contexts, or "" without a home directory.
func contextsPath() string {
	path := os.Getenv(contextsFileVariable)
	if dir, err := os.UserConfigDir(); path == "" && err == nil {
		return filepath.Join(dir, "eider", "contexts.json")
	}
	return path
}

// lockContexts creates the directory of the contexts, and locks it until the result is closed. A
// lock on the file would not outlast its replacement.
func lockContexts() (io.Closer, error) {
	path := contextsPath()
	if path == "" {
		return nil, fmt.Errorf("cannot store contexts without a home directory; set $HOME or $%s", contextsFileVariable)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	if err := waitForLock(dir); err != nil {
		dir.Close()
		return nil, fmt.Errorf("cannot lock %s: %w", dir.Name(), err)
	}
	return dir, nil
}

// loadContexts reads the contexts. If the user has no such file, there are none.
func loadContexts() (*contextFile, error) {
	f := &contextFile{path: contextsPath()}
	info, err := os.Stat(f.path)
	if err != nil { // also if the home directory is that of another user, as after sudo
		return f, nil
	}
	if runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0 {
		return nil, fmt.Errorf("other users have access to %s, which may contain tokens; run: chmod 600 %s", f.path, suggest.Word(f.path))
	}
	content, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("%w; set $%s to a file of your own", err, contextsFileVariable)
	}
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(text.NewReader(bytes.NewReader(content)))
	decoder.DisallowUnknownFields() // saving the file would drop them
	if err := decoder.Decode(f); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("invalid contexts in %s: %w; repair or remove the file", f.path, err)
	}
	return f, nil
}

// save writes the file, for its owner only. The caller holds the lock of lockContexts.
func (f *contextFile) save() error {
	return newfile.Replace(f.path, 0o600, func(w io.Writer) error {
		encoder := json.NewEncoder(w)
		encoder.SetIndent("", "  ")
		return encoder.Encode(f)
	})
}

// names returns the names of all contexts, sorted.
func (f *contextFile) names() []string { return slices.Sorted(maps.Keys(f.Contexts)) }

// find returns the context with a name.
func (f *contextFile) find(name string) (namedContext, error) {
	found, ok := f.Contexts[name]
	switch {
	case len(f.Contexts) == 0:
		return found, fmt.Errorf("unknown context %q; create it with `eider context add`", name)
	case !ok:
		return found, fmt.Errorf("unknown context %q; valid contexts: %s", name, strings.Join(f.names(), ", "))
	case len(found.Addresses) == 0:
		return found, fmt.Errorf("context %q in %s has no address; replace it with `eider context add --force`", name, f.path)
	}
	return found, nil
}
