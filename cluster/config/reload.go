package config

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// Reloaded returns c with those settings of next that node id can apply while it runs. The others
// require a restart. A test compares this list with docs/reference/configuration.md.
func (c *Config) Reloaded(next *Config, id string) *Config {
	node, err := next.Node(id)
	if err != nil {
		node, _ = c.Node(id)
	}
	out := c.withSettingsOf(next, node, id)
	out.OpenID = next.OpenID
	out.source = next.source
	out.AutoJoin = next.AutoJoin && c.TLS() // the cluster port stays unencrypted until a restart
	if i := slices.Index(out.IDs(), id); i >= 0 {
		out.Nodes[i].reload(&node, c.CAFile == next.CAFile)
	}
	return out
}

// withSettingsOf returns c with backup.dir and all keys that a cluster can store from next, and for
// node id from node.
func (c *Config) withSettingsOf(next *Config, node Node, id string) *Config {
	out := *c
	out.QueryACL = next.QueryACL
	out.CheckAllow = next.CheckAllow
	out.Backup = next.Backup
	out.AutoZone = next.AutoZone
	out.SecondFactor = next.SecondFactor
	out.Resolvers = next.Resolvers
	out.TopQueries = next.TopQueries
	out.NoAutoZone = next.NoAutoZone

	from := &next.Limits
	to := &out.Limits
	to.RRL = from.RRL
	to.RRLSlip = from.RRLSlip
	to.RRLExempt = from.RRLExempt
	to.TCPConnections = from.TCPConnections
	to.TCPPerClient = from.TCPPerClient
	to.Transfers = from.Transfers
	to.TransferRate = from.TransferRate
	to.RefreshMemory = from.RefreshMemory
	to.NotifyRate = from.NotifyRate
	to.UpdateLeaseMin = from.UpdateLeaseMin
	to.UpdateLeaseMax = from.UpdateLeaseMax
	to.UpdateKeyLeaseMax = from.UpdateKeyLeaseMax

	out.Nodes = slices.Clone(c.Nodes)
	for i := range out.Nodes {
		if n := &out.Nodes[i]; n.ID == id {
			n.ProxyFrom = node.ProxyFrom
			n.Stale = node.Stale
			n.ExternalURL = node.ExternalURL
			n.HTTPProxyFrom = node.HTTPProxyFrom
		}
	}
	return &out
}

// reload copies the other reloadable keys of next. Certificates can only be replaced: adding the
// first changes listeners, and those of the cluster port depend on the CA.
func (n *Node) reload(next *Node, sameCA bool) {
	n.Labels = next.Labels
	n.Dnstap = next.Dnstap
	n.AuditFile = next.AuditFile
	n.PublicAddrs = next.PublicAddrs
	if sameCA {
		n.CertFile = next.CertFile
		n.KeyFile = next.KeyFile
	}
	if n.QueryCert != "" && next.QueryCert != "" {
		n.QueryCert = next.QueryCert
		n.QueryKey = next.QueryKey
	}
	if n.HTTPCert != "" && next.HTTPCert != "" {
		n.HTTPCert = next.HTTPCert
		n.HTTPKey = next.HTTPKey
	}
}

// Difference is a key whose value differs between two configurations.
type Difference struct {
	Key      string // such as "limits.rrl" or "nodes.0.labels"
	From, To string // JSON; empty if the key is unset and has no default
}

// Differences returns the differences that affect node id, sorted by key. It ignores other nodes.
func Differences(from, to *Config, id string) []Difference {
	a := from.flat(id)
	b := to.flat(id)
	keys := maps.Clone(a)
	maps.Copy(keys, b)
	var out []Difference
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if a[key] != b[key] {
			out = append(out, Difference{key, a[key], b[key]})
		}
	}
	return out
}

// flat returns the JSON value of each key, without other nodes than id.
func (c *Config) flat(id string) map[string]string {
	one := *c
	one.Nodes = slices.DeleteFunc(slices.Clone(c.Nodes), func(n Node) bool { return n.ID != id })
	out := map[string]string{}
	text, err := json.Marshal(&one)
	if err != nil {
		panic(fmt.Sprintf("config: cannot encode the configuration: %v", err)) // all its types are encodable
	}
	var tree map[string]json.RawMessage
	if err := json.Unmarshal(text, &tree); err != nil {
		panic(fmt.Sprintf("config: cannot decode the encoded configuration: %v", err))
	}
	flatten(out, "", tree)
	return out
}

func flatten(out map[string]string, path string, tree map[string]json.RawMessage) {
	for key, value := range tree {
		var nested map[string]json.RawMessage
		if key != "labels" && json.Unmarshal(value, &nested) == nil && nested != nil {
			flatten(out, join(path, key), nested)
			continue
		}
		out[join(path, key)] = string(value)
	}
}
