// Package eidertest runs clusters of real eider processes on loopback, for end-to-end tests and
// benchmarks.
//
// It builds the binary, allocates ports and data directories, and starts and stops processes. It
// treats a node as a black box, reached through DNS, the admin socket and standard input.
//
// The tests are in the subdirectories core, api, browser, deployment, dnssec, migration, nodes,
// protocol, surroundings and zones. They share the helpers in helpers/e2e.
package eidertest

import (
	"encoding/json"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"

	"github.com/eider-dns/eider/cluster/consensus/clustertest/ports"
	"github.com/eider-dns/eider/store/util/testenv" // also sets short socket paths and adds the directories of daemons to PATH
)

// Patience is the timeout for conditions. It allows for a busy host.
const Patience = testenv.Patience

// Cluster is a set of nodes that share a configuration. Its methods are not safe for concurrent
// use; those of its nodes are.
type Cluster struct {
	Bin    string
	Dir    string // contains the configuration and the data directories
	Config string // path of cluster-config.json
	Nodes  []*Node
	Env    []string // additional environment for Run

	signed     []string // zones that SignZones has signed
	secretFile any      // the value of secret_file, which added nodes get too; nil: none
}

// Node is one node of a cluster, running or not.
type Node struct {
	ID      string
	Query   string // host:port, UDP and TCP
	Raft    string
	HTTP    string
	DataDir string
	Socket  string
	Bin     string   // overrides Cluster.Bin if set
	Env     []string // additional environment

	cluster *Cluster
	config  string // path of the configuration file
	mu      sync.Mutex
	cmd     *exec.Cmd
	stdin   io.WriteCloser
	out     *output
	exited  chan struct{}
	status  error
}

// New configures a cluster of n nodes in dir without starting it. extra contains additional
// top-level configuration keys.
func New(bin, dir string, n int, extra map[string]any) (*Cluster, error) {
	registerSourceDeps()
	c := &Cluster{Bin: bin, Dir: dir, Config: filepath.Join(dir, "cluster-config.json")}
	nodes := map[string]any{}
	freePorts, err := FreePorts(3 * n)
	if err != nil {
		return nil, err
	}

	for i := range n {
		id := strconv.Itoa(i)
		addr := func(k int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(freePorts[3*i+k])) }
		data := filepath.Join(dir, "data"+id)
		node := &Node{
			ID:      id,
			Raft:    addr(0),
			Query:   addr(1),
			HTTP:    addr(2),
			DataDir: data,
			Socket:  filepath.Join(data, "admin.sock"),
			cluster: c,
			config:  c.Config,
		}
		c.Nodes = append(c.Nodes, node)
		nodes[id] = map[string]any{"raft_loc": node.Raft, "query_loc": node.Query, "http_loc": node.HTTP, "data_dir": data}
	}

	config := map[string]any{"nodes": nodes}
	if Signed() {
		config["secret_file"] = secretFile
	}
	maps.Copy(config, extra)
	c.secretFile = config["secret_file"]

	b, err := json.MarshalIndent(config, "", "  ")
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(c.Config, b, 0o644); err != nil {
		return c, err
	}

	needsSecret := Signed() && n > 0 && extra["secret_file"] == nil
	if !needsSecret {
		return c, nil
	}
	return c, c.addSecret()
}

// Top sets top-level keys in the node's configuration file. A node created by Add has its own file.
func (n *Node) Top(keys map[string]any) error {
	return n.editConfig(func(config map[string]any) { maps.Copy(config, keys) })
}

// Own sets keys in the node's entry under "nodes".
func (n *Node) Own(keys map[string]any) error {
	return n.editConfig(func(config map[string]any) {
		maps.Copy(config["nodes"].(map[string]any)[n.ID].(map[string]any), keys)
	})
}

// editConfig applies change to the node's configuration file.
func (n *Node) editConfig(change func(config map[string]any)) error {
	b, err := os.ReadFile(n.config)
	if err != nil {
		return err
	}
	config := map[string]any{}
	if err := json.Unmarshal(b, &config); err != nil {
		return err
	}
	change(config)
	if b, err = json.MarshalIndent(config, "", "  "); err != nil {
		return err
	}
	return os.WriteFile(n.config, b, 0o644)
}

// Add configures an additional node, to be started with --join. Its configuration file lists no
// other node. extra overrides keys of its entry, including "data_dir"; a nil value deletes a key.
func (c *Cluster) Add(id string, extra map[string]any) (*Node, error) {
	freePorts, err := FreePorts(3)
	if err != nil {
		return nil, err
	}

	addr := func(k int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(freePorts[k])) }
	data := filepath.Join(c.Dir, "data"+id)
	if other, ok := extra["data_dir"].(string); ok {
		data = other
	}
	node := &Node{
		ID: id, Raft: addr(0), Query: addr(1), HTTP: addr(2), DataDir: data, Socket: filepath.Join(data, "admin.sock"),
		cluster: c, config: filepath.Join(c.Dir, "node"+id+".json"),
	}

	nodeConfig := map[string]any{"raft_loc": node.Raft, "query_loc": node.Query, "http_loc": node.HTTP, "data_dir": data}
	for k, v := range extra {
		nodeConfig[k] = v
		if v == nil {
			delete(nodeConfig, k)
		}
	}

	config := map[string]any{"nodes": map[string]any{id: nodeConfig}}
	if c.secretFile != nil {
		config["secret_file"] = c.secretFile
	}
	b, err := json.MarshalIndent(config, "", "  ")
	if err != nil {
		return nil, err
	}

	c.Nodes = append(c.Nodes, node)
	return node, os.WriteFile(node.config, b, 0o644)
}

// FreePorts returns n loopback ports that are free for TCP and UDP. No other caller receives them,
// in this process or another.
func FreePorts(n int) ([]int, error) { return ports.Free(n) }

// StartAll starts all nodes with the same arguments.
func (c *Cluster) StartAll(args ...string) error {
	for _, n := range c.Nodes {
		if err := n.Start(args...); err != nil {
			return err
		}
	}
	return nil
}

// StopAll kills all running nodes.
func (c *Cluster) StopAll() {
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGKILL)
	}
	for _, n := range c.Nodes {
		n.Wait(Patience)
	}
}

// Until waits up to Patience for cond to become true. what describes the condition in the error.
func Until(what string, cond func() bool) error { return testenv.Poll(what, cond) }
