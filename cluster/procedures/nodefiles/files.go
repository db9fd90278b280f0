// Package nodefiles makes the files of a node, and installs them on its host.
package nodefiles

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/nameserver/access"
)

// Permissions of new files.
const (
	publicMode  fs.FileMode = 0o644
	privateMode fs.FileMode = 0o600
)

// Files are the files of one node, in memory. Install and Export write them.
type Files struct {
	ConfigText []byte
	Config     *config.Config
	Node       config.Node
	Notices    []string // of Read: where keys of an invited node come from

	others []file // all except the configuration and the CA key, in the order in which they are installed
	caKey  []byte // nil: the host does not get it
}

type file struct {
	path string // relative to the directory of the configuration, and clean
	text []byte
	mode fs.FileMode
}

// Configured returns Files that have only a configuration.
func Configured(h config.HostFile) (*Files, error) {
	f := new(Files)
	return f, f.Configure(h)
}

// Configure replaces the configuration.
func (f *Files) Configure(h config.HostFile) error {
	text, conf, err := h.Encode()
	if err == nil {
		f.ConfigText = text
		f.Config = conf
		f.Node = conf.Nodes[0]
	}
	return err
}

// Parse returns Files that have only a configuration, which must list node id.
func Parse(text []byte, name, id string) (*Files, error) {
	conf, err := config.Parse(text, name)
	if err != nil {
		return nil, err
	}
	node, err := conf.Node(id)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return &Files{ConfigText: text, Config: conf, Node: node}, nil
}

// reference is a key of the configuration that names a file.
type reference struct {
	key, path  string
	isRequired bool // the others may be created on the host, for example by an ACME client
}

// references returns the same keys in the same order for any configuration. An unset key has no path.
func (f *Files) references() []reference {
	return []reference{
		{"tls.ca_file", f.Config.CAFile, true},
		{"cert_file", f.Node.CertFile, true},
		{"key_file", f.Node.KeyFile, true},
		{"secret_file", f.Config.SecretFile, true},
		{"openid.secret_file", f.Config.OpenID.SecretFile, false},
		{"primary_ca_file", f.Config.PrimaryCAFile, false},
		{"query_cert_file", f.Node.QueryCert, false},
		{"query_key_file", f.Node.QueryKey, false},
		{"http_cert_file", f.Node.HTTPCert, false},
		{"http_key_file", f.Node.HTTPKey, false},
	}
}

// covers reports whether a file belongs to the reference.
func (r reference) covers(f file) bool {
	if r.path == "" {
		return false
	}

	path := filepath.Clean(r.path)
	return f.path == path || (r.key == "secret_file" && access.IsSecretFile(path, f.path))
}

func (f *Files) isSecret(other file) bool {
	return reference{key: "secret_file", path: f.Config.SecretFile}.covers(other)
}

// text returns the content of a file, or nil.
func (f *Files) text(path string) []byte {
	if i := slices.IndexFunc(f.others, reference{path: path}.covers); i >= 0 {
		return f.others[i].text
	}
	return nil
}

func (f *Files) add(path string, text []byte, mode fs.FileMode) {
	f.others = append(f.others, file{filepath.Clean(path), text, mode})
}

// addFrom adds a copy of the file at source, which the configuration in dir names.
func (f *Files) addFrom(path, dir, source string) error {
	text, mode, err := readConfigured(dir, source)
	if mode == serviceFileMode && SameFile(dir, installed.ConfigDir()) { // the group may be another one on the next host
		mode = privateMode
	}
	if err == nil {
		f.add(path, text, mode)
	}
	return err
}

func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readLimited(f, name)
}

func readLimited(r io.Reader, name string) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(r, config.MaxFile+1))
	if err == nil && len(text) > config.MaxFile {
		err = fmt.Errorf("%s is larger than %d bytes", name, config.MaxFile)
	}
	return text, err
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// Resolve returns the location of a path of the configuration in dir.
func Resolve(dir, path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(dir, path)
}
