package config

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Default ports of a new cluster.
const (
	initialRaftPort     = 4321
	initialQueryPort    = 53
	initialOperatorPort = 8053 // further nodes on the same host use the following ports
	initialHTTPPort     = 8080 // likewise
)

// File names of a new cluster, relative to its directory.
const (
	InitialCAFile = "tls/ca.pem"
	FileName      = "cluster-config.json"
)

// ParseInitialNode parses a node of a new cluster: ID=HOST[:RAFTPORT[:DNSPORT[:OPERATORPORT]]]. An
// IPv6 address must be in brackets.
func ParseInitialNode(text string) (Node, error) { return parseInitial(text, false) }

// ParseInitialWitness parses a witness of a new cluster: ID=HOST[:RAFTPORT[:OPERATORPORT]].
func ParseInitialWitness(text string) (Node, error) { return parseInitial(text, true) }

func parseInitial(text string, witness bool) (Node, error) {
	syntax := "ID=HOST[:RAFTPORT[:DNSPORT[:OPERATORPORT]]], for example ns1=192.0.2.1 or ns1=[2001:db8::1]:4321:53"
	maxPorts := "three"
	if witness {
		syntax = "ID=HOST[:RAFTPORT[:OPERATORPORT]], for example nas=192.0.2.3 or nas=[2001:db8::3]:4321"
		maxPorts = "two"
	}
	invalid := func(why string) (Node, error) {
		return Node{}, fmt.Errorf("%q %s; expected %s", text, why, syntax)
	}

	id, addr, ok := strings.Cut(text, "=")
	if !ok {
		return invalid("has no =")
	}
	if err := CheckID(id); err != nil {
		return Node{}, err
	}

	host, ports, problem := splitInitialAddress(addr)
	if problem != "" {
		return invalid(problem)
	}

	n := Node{ID: id, Voter: true, Witness: witness}
	raft := strconv.Itoa(initialRaftPort)
	query := strconv.Itoa(initialQueryPort)
	list := strings.Split(ports, ":")
	if ports != "" {
		if witness {
			list = slices.Insert(list, 1, "") // no DNS port
		}
		raft = list[0]
		if len(list) > 1 {
			query = list[1]
		}
		if len(list) > 2 {
			n.OperatorLoc = net.JoinHostPort(host, list[2])
		}
		if len(list) > 3 {
			return invalid("has more than " + maxPorts + " ports (an IPv6 address needs brackets)")
		}
	}

	n.RaftLoc = net.JoinHostPort(host, raft)
	ip, err := netip.ParseAddr(host)
	if err == nil && ip.IsUnspecified() {
		return invalid("has no address that other nodes can reach")
	}

	// A name may have several addresses, or another one on its own host, so the node listens on all.
	isName := err != nil
	if isName && host != "localhost" {
		host = ""
		n.RaftListen = ":" + raft
	}
	if !witness {
		n.QueryLoc = []string{net.JoinHostPort(host, query)}
	}
	return n, nil
}

// splitInitialAddress splits HOST[:PORT...] after the host. If the host is invalid, problem
// completes a sentence about the argument.
func splitInitialAddress(addr string) (host, ports, problem string) {
	if rest, hasBracket := strings.CutPrefix(addr, "["); hasBracket {
		var ok bool
		if host, ports, ok = strings.Cut(rest, "]"); !ok || (ports != "" && ports[0] != ':') {
			return "", "", "has an address without a closing ]"
		}
		if ip, err := netip.ParseAddr(host); err != nil || !ip.Is6() {
			return "", "", "has no IPv6 address in its brackets"
		}
		return host, strings.TrimPrefix(ports, ":"), ""
	}

	if _, err := netip.ParseAddr(addr); err == nil && strings.Contains(addr, ":") {
		return "", "", "has an IPv6 address without brackets"
	}

	host, ports, _ = strings.Cut(addr, ":")
	if host == "" {
		return "", "", "has no host"
	}
	if _, err := netip.ParseAddr(host); err != nil && strings.Trim(host, "0123456789.") == "" {
		return "", "", "has an invalid IP address"
	}
	return host, ports, ""
}

// InitialConfig returns the configuration file for all nodes of a new cluster, with mutual TLS,
// operator ports and a secret file. It parses the result, so the error lists all problems of nodes.
func InitialConfig(cluster string, nodes []Node) ([]byte, *Config, error) {
	if len(nodes) == 0 {
		return nil, nil, errors.New("a cluster needs a node")
	}
	seen := map[string]bool{}
	for _, n := range nodes {
		if seen[n.ID] {
			return nil, nil, fmt.Errorf("duplicate node ID %q; every node needs its own", n.ID)
		}
		seen[n.ID] = true
	}

	nodes = slices.Clone(nodes)
	slices.SortFunc(nodes, func(a, b Node) int { return compareIDs(a.ID, b.ID) })
	setOperatorLocs(nodes)
	setHTTPLocs(nodes)

	var b bytes.Buffer
	fmt.Fprintf(&b, "{\n  \"cluster\": %s,\n  \"tls\": {\"ca_file\": %s},\n  \"secret_file\": %s,\n  \"nodes\": {\n",
		encode(cluster), encode(InitialCAFile), encode(SecretFileName))
	for i, n := range nodes {
		comma := ","
		if i == len(nodes)-1 {
			comma = ""
		}
		fmt.Fprintf(&b, "    %s%s\n", n.initialText(), comma)
	}
	b.WriteString("  }\n}\n")

	conf, err := Parse(b.Bytes(), FileName)
	return b.Bytes(), conf, err
}

// ListenOn makes a new node listen on another IP address than that of its RaftLoc, as behind NAT.
func (n *Node) ListenOn(address string) error {
	ip, err := netip.ParseAddr(strings.Trim(address, "[]"))
	if err != nil {
		return fmt.Errorf("invalid IP address %q; for example 10.0.0.5, or 0.0.0.0 for all addresses", address)
	}
	n.RaftListen = net.JoinHostPort(ip.String(), portOf(n.RaftLoc))
	if len(n.QueryLoc) > 0 {
		n.QueryLoc = []string{net.JoinHostPort(ip.String(), portOf(n.QueryLoc[0]))}
	}
	return nil
}

// initialText returns the entry of a new node in "nodes".
func (n Node) initialText() string {
	text := fmt.Sprintf(`%s: {"raft_loc": %s`, encode(n.ID), encode(n.RaftLoc))
	add := func(key string, value any) { text += fmt.Sprintf(", %q: %s", key, encode(value)) }
	if n.RaftListen != "" {
		add("raft_listen", n.RaftListen)
	}

	switch {
	case n.Witness:
		add("witness", true)
	case len(n.QueryLoc) == 1:
		add("query_loc", n.QueryLoc[0])
	default:
		add("query_loc", append([]string{}, n.QueryLoc...))
	}
	add("operator_loc", n.OperatorLoc)
	add("http_loc", n.HTTPLoc)

	if n.DataDir != "" && n.DataDir != filepath.Join(DataDirParent, n.ID) {
		add("data_dir", n.DataDir)
	}
	if n.RaftDir != "" {
		add("raft_dir", n.RaftDir)
	}
	return text + "}"
}

// setOperatorLocs assigns a free operator port to each node that has none.
func setOperatorLocs(nodes []Node) {
	used := map[string]bool{}
	for _, n := range nodes {
		host, _, _ := net.SplitHostPort(n.RaftLoc)
		used[n.RaftLoc] = true
		for _, loc := range n.QueryLoc {
			_, port, _ := net.SplitHostPort(loc)
			used[net.JoinHostPort(host, port)] = true
		}
		if n.OperatorLoc != "" {
			used[n.OperatorLoc] = true
		}
	}
	for i := range nodes {
		host, _, _ := net.SplitHostPort(nodes[i].RaftLoc)
		loc := nodes[i].OperatorLoc
		if loc != "" {
			continue
		}
		for port := initialOperatorPort; loc == "" || used[loc]; port++ { // at most three iterations per node
			loc = net.JoinHostPort(host, strconv.Itoa(port))
		}
		nodes[i].OperatorLoc = loc
		used[loc] = true
	}
}

// setHTTPLocs assigns each node a loopback port for metrics and health that is free on its host.
func setHTTPLocs(nodes []Node) {
	used := map[string]bool{} // by host and port
	at := func(n *Node, port string) string { return net.JoinHostPort(hostOf(n.RaftLoc), port) }
	for i := range nodes {
		for _, loc := range append([]string{nodes[i].RaftLoc, nodes[i].OperatorLoc}, nodes[i].QueryLoc...) {
			_, port, _ := net.SplitHostPort(loc)
			used[at(&nodes[i], port)] = true
		}
	}
	for i := range nodes {
		port := initialHTTPPort
		for used[at(&nodes[i], strconv.Itoa(port))] { // at most four iterations per node
			port++
		}
		used[at(&nodes[i], strconv.Itoa(port))] = true
		nodes[i].HTTPLoc = net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	}
}
