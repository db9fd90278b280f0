// Package contexts reads and writes the file in which a user names clusters and their credentials.
package contexts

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

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/store/newfile"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile/text"
)

// FileVariable is the environment variable for the path of the file with the contexts.
const FileVariable = "EIDER_CONTEXTS_FILE"

// Context describes how to reach a cluster. Its paths are absolute. The files are read by each
// command, so that renewed certificates take effect.
type Context struct {
	Addresses []string `json:"addresses"`
	CA        string   `json:"ca"`
	Cert      string   `json:"cert,omitempty"`
	Key       string   `json:"cert_key,omitempty"`
	Token     string   `json:"token,omitempty"`
}

// File is the file with the contexts of a user.
type File struct {
	Path string `json:"-"` // empty if the user has no home directory

	Current  string             `json:"current,omitempty"`
	Contexts map[string]Context `json:"contexts"`
}

// contextsPath returns the path of the file with the contexts, or "" without a home directory.
func contextsPath() string {
	path := os.Getenv(FileVariable)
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
		return nil, fmt.Errorf("cannot store contexts without a home directory; set $HOME or $%s", FileVariable)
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

// Load reads the contexts. If the user has no such file, there are none.
func Load() (*File, error) {
	f := &File{Path: contextsPath()}
	info, err := os.Stat(f.Path)
	if err != nil { // also if the home directory is that of another user, as after sudo
		return f, nil
	}
	if runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0 {
		return nil, fmt.Errorf("other users have access to %s, which may contain tokens; run: chmod 600 %s", f.Path, suggest.Word(f.Path))
	}
	content, err := os.ReadFile(f.Path)
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("%w; set $%s to a file of your own", err, FileVariable)
	}
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(text.NewReader(bytes.NewReader(content)))
	decoder.DisallowUnknownFields() // saving the file would drop them
	if err := decoder.Decode(f); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("invalid contexts in %s: %w; repair or remove the file", f.Path, err)
	}
	return f, nil
}

// Save writes the file, for its owner only. The caller holds the lock of lockContexts.
func (f *File) Save() error {
	return newfile.Replace(f.Path, 0o600, func(w io.Writer) error {
		encoder := json.NewEncoder(w)
		encoder.SetIndent("", "  ")
		return encoder.Encode(f)
	})
}

// Names returns the names of all contexts, sorted.
func (f *File) Names() []string { return slices.Sorted(maps.Keys(f.Contexts)) }

// Find returns the context with a name.
func (f *File) Find(name string) (Context, error) {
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

// ConflictsWithLocalConfig reports whether the working directory has a configuration that may describe
// another cluster. That of the same cluster shares an address and a CA with the context: addresses
// alone repeat in separate networks, and a copy of a cluster may have the same CA.
func (x Context) ConflictsWithLocalConfig() bool {
	if _, err := os.Stat(option.DefaultConfig); err != nil {
		return false
	}
	conf, err := config.Load(option.DefaultConfig)
	if err != nil || !slices.ContainsFunc(conf.Nodes, func(n config.Node) bool { return slices.Contains(x.Addresses, n.OperatorLoc) }) {
		return true
	}
	local, _ := pki.ReadCertificates(conf.CAFile) // an unreadable file matches nothing
	trusted, _ := pki.ReadCertificates(x.CA)
	for _, ca := range local {
		if slices.ContainsFunc(trusted, ca.Equal) {
			return false
		}
	}
	return true
}

// Editing returns an action that reads the contexts and calls run, while no other command
// changes them.
func Editing(run func(c *cli.Context, f *File) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		lock, err := lockContexts()
		if err != nil {
			return err
		}
		defer lock.Close()
		f, err := Load()
		if err != nil {
			return err
		}
		return run(c, f)
	}
}
