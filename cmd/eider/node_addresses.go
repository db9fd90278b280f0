package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/config"
)

// socketVariable is the environment variable for the admin socket. It is not a default value of
// --socket, since other flags take precedence.
const socketVariable = "EIDER_SOCKET"

// serviceDir is the data directory of the system service. The first release of
// examples/eider.service also had its configuration there.
var serviceDir = "/var/lib/eider"

// serviceConfigDir is the configuration directory of examples/eider.service, for the files created
// by `eider cluster init`.
const serviceConfigDir = "/etc/eider"

// nodeAddress is an admin socket at which a node may respond.
type nodeAddress struct {
	addr   string
	source string // describes the origin of the address
}

// nodeAddresses returns the addresses to try, the most likely first; see connect.
func nodeAddresses(c *cli.Context, remote bool) ([]nodeAddress, error) {
	dir := c.String(flagDataDir)
	switch {
	case c.String("socket") != "":
		return []nodeAddress{{c.String("socket"), "--socket"}}, nil
	case c.IsSet(flagConfig) || c.IsSet(flagNode) && exists(defaultConfig):
		path := c.String(flagConfig)
		if path == "" {
			path = defaultConfig
		}
		places, err := configAddresses(path, c.String(flagNode), dir, remote)
		if err != nil && dir != "" && !remote { // the running node may have started with another configuration
			return []nodeAddress{{filepath.Join(dir, config.AdminSocketName), "--data-dir"}}, nil
		}
		return places, err
	case dir != "":
		return []nodeAddress{{filepath.Join(dir, config.AdminSocketName), "--data-dir"}}, nil
	case os.Getenv(socketVariable) != "":
		return []nodeAddress{{os.Getenv(socketVariable), "$" + socketVariable}}, nil
	}
	if !remote && !hasLocalNode() {
		if service := serviceAddresses(); len(service) > 0 {
			return service, nil
		}
	}
	places := []nodeAddress{{config.Default().Nodes[0].AdminLoc, "a node without configuration"}}
	if _, err := os.Stat(defaultConfig); err == nil {
		more, err := configAddresses(defaultConfig, "", "", remote)
		if err != nil && !exists(places[0].addr) {
			return nil, err
		}
		if err == nil && c.IsSet("token-file") { // an admin socket would ignore the token
			return more, nil
		}
		for _, p := range more {
			if p.addr != places[0].addr {
				places = append(places, p)
			}
		}
	}
	return places, nil
}

// hasLocalNode reports whether the working directory belongs to a node, running or not. A
// configuration alone does not count: it may be invalid, or only have nodes on other hosts.
func hasLocalNode() bool {
	if _, err := os.Stat(config.DefaultDataDir); err == nil {
		return true
	}
	conf, err := config.Load(defaultConfig)
	return err == nil && slices.ContainsFunc(conf.Nodes, func(n config.Node) bool {
		return !config.IsSocketPath(n.AdminLoc) || exists(n.AdminLoc) || exists(n.DataDir)
	})
}

// localOperatorCert returns the certificate of an operator next to the CA of the configuration in
// the working directory, as created by `eider cluster init`, or "".
func localOperatorCert() string {
	conf, err := config.Load(defaultConfig)
	if err != nil || !conf.TLS() {
		return ""
	}
	dir := filepath.Dir(conf.CAFile)
	names := config.Operators(dir)
	if len(names) == 0 {
		return ""
	}
	cert, _ := config.OperatorFiles(dir, names[0])
	return cert
}

// localConfigPath returns the default configuration: that of the working directory, else that of
// the local service. It returns "" if there is none, or if the working directory has a node without
// configuration.
func localConfigPath() string {
	if !cluster.LastContact(config.DefaultDataDir).IsZero() {
		return ""
	}
	paths := []string{defaultConfig}
	if !exists(config.DefaultDataDir) {
		paths = append(paths, filepath.Join(serviceConfigDir, config.FileName), filepath.Join(serviceDir, config.FileName))
	}
	for _, path := range paths {
		if exists(path) {
			return path
		}
	}
	return ""
}

// exists reports whether a file exists, or may exist because it is not accessible.
func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, os.ErrNotExist)
}

// isServiceInstalled reports whether this host has the system service, running or not.
func isServiceInstalled() bool {
	return slices.ContainsFunc([]string{
		serviceDir, serviceConfigDir, "/etc/systemd/system/eider.service", "/usr/lib/systemd/system/eider.service",
	}, func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	})
}

// serviceAddresses returns the admin sockets of the local service, if there is one.
func serviceAddresses() []nodeAddress {
	socket := nodeAddress{filepath.Join(serviceDir, config.AdminSocketName), "the local service"}
	if exists(socket.addr) {
		return []nodeAddress{socket}
	}
	for _, dir := range []string{serviceConfigDir, serviceDir} {
		path := filepath.Join(dir, config.FileName)
		if _, err := os.Stat(path); err != nil {
			continue
		}
		data := serviceDir
		if dir == serviceDir { // the first unit file did not set a data directory
			data = ""
		}
		places, err := configAddresses(path, "", data, false)
		if err != nil {
			return []nodeAddress{socket}
		}
		for i, p := range places {
			if config.IsSocketPath(p.addr) && !filepath.IsAbs(p.addr) {
				places[i].addr = filepath.Join(dir, p.addr)
			}
		}
		return slices.DeleteFunc(places, func(p nodeAddress) bool { // only one of the configured nodes runs on this host
			return len(places) > 1 && config.IsSocketPath(p.addr) && !exists(p.addr)
		})
	}
	return nil
}

// configAddresses returns the admin sockets of node id in a configuration, or of all nodes if id is
// "". If remote is set, it returns the operator ports instead. dir replaces the data directory of
// the configuration.
func configAddresses(path, id, dir string, remote bool) ([]nodeAddress, error) {
	conf, err := config.Load(path)
	if err != nil {
		return nil, err
	}
	nodes := conf.Nodes
	if id != "" {
		n, err := conf.Node(id)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		nodes = []config.Node{n}
	}
	var places []nodeAddress
	for _, n := range nodes {
		if remote {
			if n.OperatorLoc != "" {
				places = append(places, nodeAddress{n.OperatorLoc, fmt.Sprintf("operator_loc of node %s in %s", n.ID, path)})
			}
			continue
		}
		setDataDir(&n, dir)
		if !slices.ContainsFunc(places, func(p nodeAddress) bool { return p.addr == n.AdminLoc }) {
			places = append(places, nodeAddress{n.AdminLoc, fmt.Sprintf("node %s in %s", n.ID, path)})
		}
	}
	if len(places) == 0 {
		return nil, fmt.Errorf("%s: no node has an \"operator_loc\" for remote connections; "+
			"add one, for example \"192.0.2.1:8053\", or omit --ca, --cert and --token-file and unset their EIDER_ variables",
			path)
	}
	return places, nil
}

// setDataDir changes the data directory of a node, and its admin socket if that is in the data
// directory.
func setDataDir(n *config.Node, dir string) {
	if dir == "" {
		return
	}
	if n.AdminLoc == filepath.Join(n.DataDir, config.AdminSocketName) {
		n.AdminLoc = filepath.Join(dir, config.AdminSocketName)
	}
	n.DataDir = dir
}
