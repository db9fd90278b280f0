package client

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

	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/util/usertext"
)

// ContextsFileVariable is the environment variable for the path of the file with the contexts.
const ContextsFileVariable = "EIDER_CONTEXTS_FILE"

// ContextFile is the file in which `eider context add` stores the clusters of a user.
type ContextFile struct {
	Path string `json:"-"` // empty if the user has no home directory

	Current  string             `json:"current,omitempty"`
	Contexts map[string]Options `json:"contexts"`
}

// contextsPath returns the path of the file with the contexts, or "" without a home directory.
func contextsPath() string {
	path := os.Getenv(ContextsFileVariable)
	if dir, err := os.UserConfigDir(); path == "" && err == nil {
		return filepath.Join(dir, "eider", "contexts.json")
	}
	return path
}

// LoadContexts reads the contexts. If the user has no such file, there are none.
func LoadContexts() (*ContextFile, error) {
	f := &ContextFile{Path: contextsPath()}
	info, err := os.Stat(f.Path)
	if err != nil { // also if the home directory is that of another user, as after sudo
		return f, nil
	}
	if runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0 {
		return nil, fmt.Errorf("other users have access to %s, which may contain tokens; run: chmod 600 %s", f.Path, suggest.Word(f.Path))
	}

	content, err := os.ReadFile(f.Path)
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("%w; set $%s to a file of your own", err, ContextsFileVariable)
	}
	if err != nil {
		return nil, err
	}

	decoder := json.NewDecoder(usertext.NewReader(bytes.NewReader(content)))
	decoder.DisallowUnknownFields() // saving the file would drop them
	if err := decoder.Decode(f); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("invalid contexts in %s: %w; repair or remove the file", f.Path, err)
	}
	return f, nil
}

// Names returns the names of all contexts, sorted.
func (f *ContextFile) Names() []string { return slices.Sorted(maps.Keys(f.Contexts)) }

// Find returns the context with a name.
func (f *ContextFile) Find(name string) (Options, error) {
	found, ok := f.Contexts[name]
	switch {
	case len(f.Contexts) == 0:
		return found, fmt.Errorf("unknown context %q; create it with `eider context add`", name)
	case !ok:
		return found, fmt.Errorf("unknown context %q; valid contexts: %s", name, strings.Join(f.Names(), ", "))
	case len(found.Addresses) == 0:
		return found, fmt.Errorf("context %q in %s has no address; replace it with `eider context add --force`", name, f.Path)
	}
	return found, nil
}
