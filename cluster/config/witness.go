package config

import (
	"errors"
	"fmt"
	"slices"
)

// MakeWitness turns node id into a witness, as `eider node --witness` does. It overrides the node's
// addresses for queries. It must be called before c is shared.
func (c *Config) MakeWitness(id string) error {
	if _, err := c.Node(id); err != nil {
		return err
	}
	n := &c.Nodes[slices.Index(c.IDs(), id)]
	if !n.Voter {
		return fmt.Errorf("node %s has \"voter\": false, but a witness must vote; remove the key", id)
	}
	n.Witness = true
	n.QueryLoc = []string{}
	n.PublicAddrs = nil
	n.QueryTLSLoc = nil
	n.QueryQUICLoc = nil
	n.QueryHTTPSLoc = nil
	n.QueryXDP = nil
	n.QueryCert = ""
	n.QueryKey = ""
	if c.lacksNameServer() {
		return errors.New("no other node of the configuration would serve DNS")
	}
	return nil
}

// lacksNameServer reports whether the configuration describes a whole cluster in which no node
// answers queries. A witness that lists only itself joins another cluster, possibly with --join.
func (c *Config) lacksNameServer() bool {
	if len(c.Nodes) == 1 && c.Nodes[0].Witness {
		return false
	}
	return len(c.Nodes) > 0 && len(c.Join) == 0 && !slices.ContainsFunc(c.Nodes, func(n Node) bool { return !n.ServesNoDNS() })
}

// checkWitness reports keys that conflict with "witness", and sets the empty QueryLoc of a witness.
func (d *decoder) checkWitness(path string, n *Node) {
	if !n.Voter {
		d.problem("%s.voter: false conflicts with \"witness\": true, since a witness only exists to vote; remove one", path)
	}
	if len(n.QueryLoc) > 0 {
		d.problem("%s.query_loc: %q conflicts with \"witness\": true, since a witness answers no queries; remove one", path, n.QueryLoc)
	}
	n.QueryLoc = []string{}
}

// LogRetention returns the number of log entries that a node retains for lagging nodes. A witness
// retains fewer, unless limits.trailing_entries differs from its default.
func (c *Config) LogRetention(n Node) int {
	if n.Witness && c.Limits.TrailingEntries == defaultLimits().TrailingEntries {
		return witnessTrailingEntries
	}
	return c.Limits.TrailingEntries
}

// witnessTrailingEntries is 16 MiB of log if all entries have the 64 KiB of a bulk load.
const witnessTrailingEntries = 256
