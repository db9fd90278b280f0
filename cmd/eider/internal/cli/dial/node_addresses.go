package dial

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

// nodeAddress is an admin socket at which a node may respond.
type nodeAddress struct {
	Addr   string
	source string // describes the origin of the address
}

// NodeAddresses returns the addresses to try, the most likely first; see Node. If remote is set, a
// configuration contributes the operator_loc of its nodes in place of their admin sockets.
func NodeAddresses(c *cli.Context, remote bool) ([]nodeAddress, error) {
	dir := c.String(option.DataDir)
	switch {
	case c.String("socket") != "":
		return []nodeAddress{{c.String("socket"), "--socket"}}, nil
	case c.IsSet(option.Config) || selectsInDefaultConfig(c):
		path := c.String(option.Config)
		if path == "" {
			path = option.DefaultConfig
		}
		places, err := configAddresses(path, c.String(option.Node), dir, remote)
		if err != nil && dir != "" && !remote { // the running node may have started with another configuration
			return []nodeAddress{{filepath.Join(dir, config.AdminSocketName), "--data-dir"}}, nil
		}
		return places, err
	case dir != "":
		return []nodeAddress{{filepath.Join(dir, config.AdminSocketName), "--data-dir"}}, nil
	case os.Getenv(option.SocketVariable) != "":
		return []nodeAddress{{os.Getenv(option.SocketVariable), "$" + option.SocketVariable}}, nil
	}

	// The command selects no node. The local service applies unless the working directory has its own node.
	if !remote && !hasLocalNode() {
		if service := serviceAddresses(); len(service) > 0 {
			return service, nil
		}
	}

	// Try the default socket, and then the nodes of the configuration in the working directory.
	places := []nodeAddress{{config.Default().Nodes[0].AdminLoc, "a node without configuration"}}
	if _, err := os.Stat(option.DefaultConfig); err == nil {
		more, err := configAddresses(option.DefaultConfig, "", "", remote)
		if err != nil && !cmdline.FileExists(places[0].Addr) {
			return nil, err
		}
		if err == nil && c.IsSet("token-file") { // an admin socket would ignore the token
			return more, nil
		}
		for _, p := range more {
			if p.Addr != places[0].Addr {
				places = append(places, p)
			}
		}
	}
	return places, nil
}

// selectsInDefaultConfig reports whether -n refers to the configuration in the working directory.
//
// A container has the configuration of its image there, even if its node was started with another one. So if
// that file lacks the node, -n refers to the socket in the environment.
func selectsInDefaultConfig(c *cli.Context) bool {
	if !c.IsSet(option.Node) || !cmdline.FileExists(option.DefaultConfig) {
		return false
	}
	if os.Getenv(option.SocketVariable) == "" || c.IsSet(option.DataDir) {
		return true
	}

	conf, err := config.Load(option.DefaultConfig)
	return err != nil || slices.Contains(conf.IDs(), c.String(option.Node))
}

// LocalQueryAddress returns an address at which the node of the working directory or the local service
// answers queries, or "" if this host has no node.
func LocalQueryAddress(c *cli.Context) (string, error) {
	places, _ := NodeAddresses(c, false) // an invalid configuration has no node
	t := &Target{Addresses: slices.DeleteFunc(places, func(a nodeAddress) bool { return !config.IsSocketPath(a.Addr) })}
	var nodes []*client.Client
	for _, p := range t.Addresses {
		nodes = append(nodes, client.New(p.Addr))
		defer nodes[len(nodes)-1].Close()
	}

	found := t.selectNode(c.Context, nodes)
	switch {
	case found.Node == nil && !installed.HasDataDir():
		return "", nil
	case found.Node == nil:
		return "", t.explainFailure(found.Errors)
	case len(found.Status.QueryAddrs) == 0:
		return "", fmt.Errorf("node %s on this host answers no queries", found.Status.ID)
	}
	return found.Status.QueryAddrs[0], nil // package net dials a wildcard address as this host
}

// hasLocalNode reports whether the working directory belongs to a node, running or not. A
// configuration alone does not count: it may be invalid, or only have nodes on other hosts.
func hasLocalNode() bool {
	if _, err := os.Stat(config.DefaultDataDir); err == nil {
		return true
	}
	conf, err := config.Load(option.DefaultConfig)
	return err == nil && slices.ContainsFunc(conf.Nodes, func(n config.Node) bool {
		return !config.IsSocketPath(n.AdminLoc) || cmdline.FileExists(n.AdminLoc) || cmdline.FileExists(n.DataDir)
	})
}

// localOperatorCert returns the certificate of an operator next to the CA of the configuration in
// the working directory, as created by `eider cluster init`, or "".
func localOperatorCert() string {
	conf, err := config.Load(option.DefaultConfig)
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

// LocalConfigPath returns the default configuration: that of the working directory, else that of
// the local service. It returns "" if there is none, or if the working directory has a node without
// configuration.
func LocalConfigPath() string {
	if !consensus.LastContact(config.DefaultDataDir).IsZero() {
		return ""
	}
	paths := []string{option.DefaultConfig}
	if !cmdline.FileExists(config.DefaultDataDir) {
		paths = append(paths, filepath.Join(installed.ConfigDir(), config.FileName), filepath.Join(installed.DataDir(), config.FileName))
	}
	for _, path := range paths {
		if cmdline.FileExists(path) {
			return path
		}
	}
	return ""
}

// LocalSockets returns the existing Unix sockets of the nodes in the configuration at path.
func LocalSockets(conf *config.Config, path string) (sockets []string) {
	for _, n := range conf.Nodes {
		sockets = append(sockets, n.AdminLoc)
	}
	if absolute, _ := filepath.Abs(path); absolute == filepath.Join(installed.ConfigDir(), config.FileName) {
		for _, p := range serviceAddresses() {
			sockets = append(sockets, p.Addr)
		}
	}
	return slices.DeleteFunc(sockets, func(addr string) bool { return !config.IsSocketPath(addr) || !cmdline.FileExists(addr) })
}

// serviceAddresses returns the admin sockets of the local service, if there is one.
func serviceAddresses() []nodeAddress {
	socket := nodeAddress{filepath.Join(installed.DataDir(), config.AdminSocketName), "the local service"}
	if cmdline.FileExists(socket.Addr) {
		return []nodeAddress{socket}
	}

	for _, dir := range []string{installed.ConfigDir(), installed.DataDir()} {
		path := filepath.Join(dir, config.FileName)
		if _, err := os.Stat(path); err != nil {
			continue
		}

		data := installed.DataDir()
		if dir == installed.DataDir() { // the first unit file did not set a data directory
			data = ""
		}
		places, err := configAddresses(path, "", data, false)
		if err != nil {
			return []nodeAddress{socket}
		}

		for i, p := range places {
			if config.IsSocketPath(p.Addr) && !filepath.IsAbs(p.Addr) {
				places[i].Addr = filepath.Join(dir, p.Addr)
			}
		}
		return slices.DeleteFunc(places, func(a nodeAddress) bool { // only one of the configured nodes runs on this host
			return len(places) > 1 && config.IsSocketPath(a.Addr) && !cmdline.FileExists(a.Addr)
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
		SetDataDir(&n, dir)
		if !slices.ContainsFunc(places, func(a nodeAddress) bool { return a.Addr == n.AdminLoc }) {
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

// SetDataDir changes the data directory of a node, and its admin socket if that is in the data
// directory.
func SetDataDir(n *config.Node, dir string) {
	if dir == "" {
		return
	}
	if n.AdminLoc == filepath.Join(n.DataDir, config.AdminSocketName) {
		n.AdminLoc = filepath.Join(dir, config.AdminSocketName)
	}
	n.DataDir = dir
}
