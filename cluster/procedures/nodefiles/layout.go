package nodefiles

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cluster/config/pki"
)

const localCAKeyDir = "ca"

// caKeyDir returns the directory in which `eider setup` keeps the CA key of a configuration directory.
func caKeyDir(dir string) string {
	if SameFile(dir, installed.ConfigDir()) {
		return installed.CAKeyDir()
	}
	return filepath.Join(dir, localCAKeyDir)
}

// CAKeyFile returns the place of the CA key for the configuration in dir, whose tls.ca_file is caFile.
// ofSetup is false for the key of `eider cluster init` or of an external CA, which must not be passed on.
func CAKeyFile(dir, caFile string) (path string, ofSetup bool) {
	path = filepath.Join(filepath.Dir(Resolve(dir, caFile)), config.CAKeyName)
	if _, err := os.Stat(path); err == nil || !exists(caKeyDir(dir)) {
		return path, false
	}

	path = filepath.Join(caKeyDir(dir), config.CAKeyName)
	ca, err := pki.LoadCA(Resolve(dir, caFile), path) // many hosts have no key
	return path, err != nil || !isExternal(ca.Cert)
}

// SameFile reports whether two paths lead to the same existing file or directory.
func SameFile(a, b string) bool {
	one, err := os.Stat(a)
	if err != nil {
		return false
	}
	other, err := os.Stat(b)
	return err == nil && os.SameFile(one, other)
}

// NodeID returns the ID of the node that runs on this host: the only node, the only one whose private
// key is present, or the one named like the host. It returns "" if that is ambiguous.
func NodeID(conf *config.Config, isPresent func(path string) bool) string {
	if len(conf.Nodes) == 1 {
		return conf.Nodes[0].ID
	}

	var keys []string
	for _, n := range conf.Nodes {
		if n.KeyFile != "" && isPresent(n.KeyFile) {
			keys = append(keys, n.ID)
		}
	}
	if len(keys) == 1 {
		return keys[0]
	}

	host, err := os.Hostname()
	host, _, _ = strings.Cut(host, ".")
	if err != nil || len(keys) > 1 || !slices.Contains(conf.IDs(), host) {
		return ""
	}
	return host
}
