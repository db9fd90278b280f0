// Package detect detects which name server a configuration belongs to and calls its reader.
package detect

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/bind"
	"github.com/eider-dns/eider/cluster/procedures/migrate/knot"
	"github.com/eider-dns/eider/cluster/procedures/migrate/nsd"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/powerdns"
	"github.com/eider-dns/eider/store/util/suggest"
)

// server is a supported name server.
type server struct {
	name  string
	files []string // base names of its configuration file
	paths []string // default locations of that file
	read  func(path string, o plan.Options) (*plan.Plan, error)
}

var all = []server{
	{
		"bind",
		[]string{"named.conf", "named.boot.conf"},
		[]string{"/etc/bind/named.conf", "/etc/named.conf", "/usr/local/etc/namedb/named.conf"},
		bind.Read,
	},
	{"nsd", []string{"nsd.conf"}, []string{"/etc/nsd/nsd.conf", "/var/nsd/etc/nsd.conf", "/usr/local/etc/nsd/nsd.conf"}, nsd.Read},
	{"knot", []string{"knot.conf"}, []string{"/etc/knot/knot.conf", "/usr/local/etc/knot/knot.conf"}, knot.Read},
	{
		"powerdns",
		[]string{"pdns.conf"},
		[]string{"/etc/powerdns/pdns.conf", "/etc/pdns/pdns.conf", "/usr/local/etc/pdns/pdns.conf"},
		powerdns.Read,
	},
}

// Names returns the names of the supported servers.
func Names() (names []string) {
	for _, s := range all {
		names = append(names, s.name)
	}
	return names
}

// Read reads the configuration at path. If path is the name of a server, its default locations are
// searched. from names the server; if it is empty, the file name decides.
func Read(path, from string, o plan.Options) (*plan.Plan, error) {
	p, err := findAndRead(path, from, o)
	if err == nil {
		p.OpenToLoopback()
	}
	return p, err
}

func findAndRead(path, from string, o plan.Options) (*plan.Plan, error) {
	if powerdns.IsURL(path) {
		return powerdns.Read(path, o)
	}

	// External programs run in other directories, so paths must be absolute.
	if o.Files.Root != "" {
		root, err := filepath.Abs(o.Files.Root)
		if err != nil {
			return nil, err
		}
		o.Files.Root = root
	}
	path = o.Files.Path("", path)

	if i := slices.IndexFunc(all, func(s server) bool { return s.name == path }); i >= 0 && (from == "" || from == path) {
		if info, err := os.Stat(path); errors.Is(err, os.ErrNotExist) || (err == nil && info.IsDir()) {
			s := all[i]
			for _, p := range s.paths {
				if at := o.Files.Path("", p); exists(at) {
					return s.read(at, o)
				}
			}
			return nil, o.Files.Explain(fmt.Errorf("no %s configuration found at %s: %w; specify its path",
				s.name, strings.Join(s.paths, ", "), os.ErrNotExist))
		}
	}

	isKnownServer := from == "" || slices.Contains(Names(), from)
	if !isKnownServer {
		return nil, fmt.Errorf("unknown server %q; supported servers: %s", from, strings.Join(Names(), ", "))
	}
	if err := checkExists(path, &o.Files); err != nil {
		return nil, err
	}

	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		if s.name == from || (from == "" && slices.Contains(s.files, filepath.Base(path))) {
			return s.read(path, o)
		}
	}

	if powerdns.IsDatabase(path) {
		return powerdns.Read(path, o)
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return nil,
			fmt.Errorf("%s is a directory; specify the configuration file of a name server, or load zone files with `%s`",
				path, suggest.Command("eider zone load %v", path))
	}
	return nil, fmt.Errorf("%s: cannot detect the server from the file name; use --from %s (in a promotion: --old-software)",
		path, strings.Join(Names(), "|"))
}

// checkExists returns an error if the configuration that the user has named is missing or out of reach.
func checkExists(path string, files *plan.Files) error {
	_, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		err = fmt.Errorf("%s: %w", path, os.ErrNotExist)
	}
	if filepath.IsAbs(path) { // --root applies to no other path
		return files.Explain(err)
	}
	return err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
