package datadir

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/config"
)

// BootstrapList is the list of the first nodes of a cluster, sorted by ID.
type BootstrapList struct {
	Name  string          `json:"name"` // name of the cluster
	Nodes []BootstrapNode `json:"nodes"`
}

// BootstrapNode is a node in a BootstrapList.
type BootstrapNode struct {
	ID          string `json:"id"`
	Address     string `json:"address"`
	Voter       bool   `json:"voter"`
	Incarnation Token  `json:"incarnation"`
}

// ClusterID returns the ID of a cluster that starts with this list.
func (l *BootstrapList) ClusterID() (t Token) {
	h := sha256.New()
	fmt.Fprintf(h, "eider cluster by count\x00%s\x00", l.Name)
	for _, n := range l.Nodes {
		fmt.Fprintf(h, "%s\x00%s\x00%t\x00%s\x00", n.ID, n.Address, n.Voter, n.Incarnation)
	}
	copy(t[:], h.Sum(nil))
	return t
}

// Has reports whether the list contains a node with this disk.
func (l *BootstrapList) Has(id string, incarnation Token) bool {
	return slices.ContainsFunc(l.Nodes, func(n BootstrapNode) bool { return n.ID == id && n.Incarnation == incarnation })
}

// Valid reports whether the list, which may be nil, can start the cluster with this name.
func (l *BootstrapList) Valid(name string) bool {
	return l != nil && l.Name == name && len(l.Nodes) > 0 && len(l.Nodes) <= config.MaxNodes
}
