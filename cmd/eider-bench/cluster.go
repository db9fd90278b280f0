package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// startCluster starts a cluster with an empty zone bench.test.
func (s *session) startCluster(nodes int, name string, extra map[string]any) (*eidertest.Cluster, error) {
	c, err := s.newCluster(nodes, name, extra)
	if err != nil {
		return nil, err
	}
	return c, startUp(c)
}

// newCluster configures a cluster without starting it.
func (s *session) newCluster(nodes int, name string, extra map[string]any) (*eidertest.Cluster, error) {
	dir := filepath.Join(s.dir, name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	if s.logStore != "" {
		extra = maps.Clone(extra)
		if extra == nil {
			extra = map[string]any{}
		}
		extra["log_store"] = s.logStore
	}
	return eidertest.New(s.eider, dir, nodes, extra)
}

// startUp starts all nodes and creates the zone.
func startUp(c *eidertest.Cluster) error {
	err := c.StartAll()
	if err == nil {
		err = waitAll(c)
	}
	if err == nil {
		err = runEider(c, "zone", "create", "-n", "0", "--timeout", "60s", "bench.test")
	}
	if err != nil {
		c.StopAll()
	}
	return err
}

// runEider runs a command such as "zone create" with the cluster's configuration.
func runEider(c *eidertest.Cluster, group, command string, args ...string) error {
	if out, err := c.Run(append([]string{group, command, "-c", c.Config}, args...)...); err != nil {
		return fmt.Errorf("%s %s: %w\n%s", group, command, err, tail(out))
	}
	return nil
}

// waitAll waits until all nodes have caught up.
func waitAll(c *eidertest.Cluster) error {
	if err := runEider(c, "cluster", "wait", "--all", "--timeout", "60s"); err != nil {
		return fmt.Errorf("%w\nnode 0:\n%s", err, tail(c.Nodes[0].Log()))
	}
	return nil
}

// waitLeader waits for a leader and returns its index.
func waitLeader(c *eidertest.Cluster) (at int, err error) {
	err = eidertest.Until("a leader", func() bool { at = leader(c); return at >= 0 })
	return at, err
}

// leader returns the index of the leader, or -1 if there is none.
func leader(c *eidertest.Cluster) int {
	var st struct {
		Role string `json:"role"`
	}
	for i, n := range c.Nodes {
		if n.Running() && n.Get("/v1/status", &st) == nil && st.Role == "leader" {
			return i
		}
	}
	return -1
}

// allCheckpointed waits until each node's checkpoint is within 100 entries of its applied index.
func allCheckpointed(c *eidertest.Cluster) error {
	return eidertest.Until("all is checkpointed", func() bool {
		for _, n := range c.Nodes {
			var st struct {
				Applied      uint64 `json:"applied"`
				Checkpointed uint64 `json:"checkpointed"`
			}
			if n.Get("/v1/status", &st) != nil || st.Checkpointed+100 < st.Applied {
				return false
			}
		}
		return true
	})
}
