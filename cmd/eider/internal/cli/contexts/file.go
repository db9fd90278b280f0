// Package contexts reads and writes the file in which a user names clusters and their credentials.
package contexts

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/store/util/atomicfile"
)

// FileVariable is the environment variable for the path of the file with the contexts.
const FileVariable = client.ContextsFileVariable

// Context describes how to reach a cluster. Its paths are absolute. The files are read by each
// command, so that renewed certificates take effect.
type Context = client.Options

// File is the file with the contexts of a user.
type File struct{ *client.ContextFile }

// Load reads the contexts. If the user has no such file, there are none.
func Load() (*File, error) {
	f, err := client.LoadContexts()
	if err != nil {
		return nil, err
	}
	return &File{f}, nil
}

// lockContexts creates the directory of the contexts, and locks it until the result is closed. A
// lock on the file would not outlast its replacement.
func lockContexts() (io.Closer, error) {
	f, err := Load()
	if err != nil {
		return nil, err
	}
	path := f.Path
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

// Save writes the file, for its owner only. The caller holds the lock of lockContexts.
func (f *File) Save() error {
	return atomicfile.Replace(f.Path, 0o600, func(w io.Writer) error {
		encoder := json.NewEncoder(w)
		encoder.SetIndent("", "  ")
		return encoder.Encode(f)
	})
}

// ConflictsWithLocalConfig reports whether the working directory has a configuration that may describe
// another cluster. That of the same cluster shares an address and a CA with the context: addresses
// alone repeat in separate networks, and a copy of a cluster may have the same CA.
func ConflictsWithLocalConfig(o Context) bool {
	if _, err := os.Stat(option.DefaultConfig); err != nil {
		return false
	}
	conf, err := config.Load(option.DefaultConfig)
	if err != nil || !slices.ContainsFunc(conf.Nodes, func(n config.Node) bool { return slices.Contains(o.Addresses, n.OperatorLoc) }) {
		return true
	}
	local, _ := pki.ReadCertificates(conf.CAFile) // an unreadable file matches nothing
	trusted, _ := pki.ReadCertificates(o.CA)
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
