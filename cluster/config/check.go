package config

import (
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// maxTimeout is the maximum timeout. A larger value probably has the wrong unit.
const maxTimeout = 5 * time.Minute

// check validates the relations between keys, such as address conflicts and inconsistent timeouts.
func (d *decoder) check(c *Config) {
	if len(c.Cluster) > MaxID || strings.ContainsFunc(c.Cluster, isInvalidIDRune) {
		d.problem("cluster: invalid name %q; use 1 to %d letters, digits, '.', '-' or '_', for example \"eider\"", c.Cluster, MaxID)
	}
	if len(c.Nodes) > 0 && c.Voters() == 0 {
		d.problem("nodes: every node has \"voter\": false, so no change could be committed; remove it from at least one")
	}
	if c.SecondFactor != "" && c.SecretFile == "" {
		d.problem("second_factor: %q requires \"secret_file\", which seals second factors; for example \"secret_file\": \"secret.key\"",
			c.SecondFactor)
	}

	d.checkTLS(c)
	for _, n := range c.Nodes {
		d.checkEncrypted(join("nodes", n.ID), n)
		d.checkHTTPTLS(join("nodes", n.ID), c, n)
	}
	if c.lacksNameServer() {
		d.problem("nodes: every node has \"query_loc\": [] or is a witness, so none would serve DNS; " +
			"give at least one an address, for example \"127.0.0.1:10053\"")
	}

	d.checkExpect(c)
	d.checkTimeouts(c.Timeouts)
	d.checkListenersAndPaths(c)
}

// checkExpect reports keys that "expect" requires or conflicts with.
func (d *decoder) checkExpect(c *Config) {
	if c.Expect > 0 && len(c.Join) == 0 {
		d.problem("expect: %d requires \"join\", the addresses of the other nodes; for example \"join\": [\"eider.default.svc:4321\"]",
			c.Expect)
	}
	if c.Expect > 0 && len(c.Nodes) > 1 {
		d.problem("expect: %d conflicts with a list of %d nodes; either list all nodes, or list only this one and set \"expect\"",
			c.Expect, len(c.Nodes))
	}
	if c.Expect > 0 && c.NoBootstrap {
		d.problem("expect: %d conflicts with \"bootstrap\": false; remove one of them", c.Expect)
	}
}

// checkListenersAndPaths reports invalid addresses, and addresses or paths that are used twice.
func (d *decoder) checkListenersAndPaths(c *Config) {
	var used []listener
	dirs := map[string]string{}
	for _, n := range c.Nodes {
		path := join("nodes", n.ID)
		use := func(key, loc, network, example string, anyHost bool) {
			if loc == "" {
				return
			}

			l, why := parseLoc(loc, network, anyHost)
			if why != "" {
				d.problem("%s.%s: %q %s; for example %q", path, key, loc, why, example)
				return
			}
			l.path = path + "." + key
			l.loc = loc
			l.nodeHost = hostOf(n.RaftLoc)

			// raft_listen may overlap the node's own raft_loc.
			collides := func(other listener) bool {
				return l.overlaps(other) && (key != "raft_listen" || other.path != path+".raft_loc")
			}
			if i := slices.IndexFunc(used, collides); i >= 0 {
				d.problem("%s: %q is already used by %s (%q); every listener needs its own address, for example %q",
					l.path, loc, used[i].path, used[i].loc, l.nextFree(used))
			}
			used = append(used, l)
		}

		use("raft_loc", n.RaftLoc, "tcp", "127.0.0.1:4321", false)
		use("raft_listen", n.RaftListen, "tcp", "0.0.0.0:4321", true)
		for _, e := range append([]queryTransport{{"query_loc", "udp", "127.0.0.1:10053", n.QueryLoc}}, n.encrypted()...) {
			for i, loc := range e.locs {
				key := e.key
				if len(e.locs) > 1 {
					key = fmt.Sprintf("%s[%d]", e.key, i)
				}
				use(key, loc, e.network, e.example, true)
			}
		}

		if IsSocketPath(n.AdminLoc) {
			d.checkSocket(path+".admin_loc", n.AdminLoc)
			d.checkUnique(dirs, "admin_loc", path, filepath.Clean(n.AdminLoc))
		} else {
			use("admin_loc", n.AdminLoc, "tcp", "127.0.0.1:8053", true)
		}
		use("operator_loc", n.OperatorLoc, "tcp", "192.0.2.1:8053", true)
		use("http_loc", n.HTTPLoc, "tcp", "127.0.0.1:8080", true)
		use("dyndns_loc", n.DynDNSLoc, "tcp", "192.0.2.1:443", true)

		if n.AuditFile != "" {
			d.checkUnique(dirs, "audit_file", path, filepath.Clean(n.AuditFile))
		}
		d.checkDirs(dirs, path, n)
	}
}

// checkDirs reports a data_dir or raft_dir that another node uses.
func (d *decoder) checkDirs(seen map[string]string, path string, n Node) {
	d.checkUniqueKind(seen, "directory", path+".data_dir", filepath.Clean(n.DataDir))
	if dir := filepath.Clean(n.RaftDir); n.RaftDir != "" && dir != filepath.Clean(n.DataDir) {
		d.checkUniqueKind(seen, "directory", path+".raft_dir", dir)
	}
}

// checkUnique reports a file that two nodes use for the same key.
func (d *decoder) checkUnique(seen map[string]string, key, path, value string) {
	d.checkUniqueKind(seen, key, path+"."+key, value)
}

// checkUniqueKind is like checkUnique, for keys that must differ from all others of a kind.
func (d *decoder) checkUniqueKind(seen map[string]string, kind, path, value string) {
	if first, exists := seen[kind+"\x00"+value]; exists {
		d.problem("%s: %q is already used by %s; every node needs its own, for example %q", path, value, first, value+"-2")
		return
	}
	seen[kind+"\x00"+value] = path
}

func (d *decoder) checkSocket(path, loc string) {
	if len(loc) > MaxSocketPath {
		d.problem("%s: %q has %d bytes, but the limit for a Unix socket is %d; "+
			"use a shorter path, for example \"/run/eider.sock\", or host:port, for example \"127.0.0.1:8053\"",
			path, loc, len(loc), MaxSocketPath)
	}
}

func (d *decoder) checkTimeouts(t Timeouts) {
	for _, v := range []struct {
		key     string
		value   time.Duration
		least   time.Duration
		example string
	}{
		{"propose", t.Propose, 10 * time.Millisecond, "2s"},
		{"heartbeat", t.Heartbeat, 20 * time.Millisecond, "750ms"},
		{"election", t.Election, 20 * time.Millisecond, "750ms"},
		{"leader_lease", t.LeaderLease, 20 * time.Millisecond, "500ms"},
		{"commit", t.Commit, time.Millisecond, "50ms"},
	} {
		if v.value < v.least || v.value > maxTimeout {
			d.problem("timeouts.%s: \"%v\" is not between %v and %v; for example %q", v.key, v.value, v.least, maxTimeout, v.example)
		}
	}
	if t.LeaderLease > t.Heartbeat {
		d.problem("timeouts.leader_lease: "+
			"\"%v\" is longer than timeouts.heartbeat (\"%v\"), so two leaders could overlap; for example \"%v\"",
			t.LeaderLease, t.Heartbeat, t.Heartbeat/2)
	}
	if t.Election < t.Heartbeat {
		d.problem("timeouts.election: \"%v\" is shorter than timeouts.heartbeat (\"%v\"); for example \"%v\"",
			t.Election, t.Heartbeat, t.Heartbeat)
	}
}

// checkJoin validates a list of join addresses.
func checkJoin(list []string) error {
	if len(list) > MaxJoin {
		return fmt.Errorf("%d addresses, at most %d are allowed", len(list), MaxJoin)
	}
	for _, loc := range list {
		if _, why := parseLoc(loc, "tcp", false); why != "" {
			return fmt.Errorf("%q %s; for example \"127.0.0.1:4321\"", loc, why)
		}
	}
	return nil
}

// IsSocketPath reports whether loc is the path of a Unix socket rather than host:port.
func IsSocketPath(loc string) bool {
	if strings.ContainsAny(loc, "/\\") {
		return true
	}
	_, _, err := net.SplitHostPort(loc)
	return err != nil && !strings.Contains(loc, ":")
}

// listener is a listen address in the configuration.
type listener struct {
	path, loc string
	network   string // "udp" means UDP and TCP, "quic" only UDP
	host      string // lower case; empty means all addresses
	port      int
	nodeHost  string // see hostOf
}

// parseLoc parses host:port. If it is invalid, why is a predicate for the error message.
func parseLoc(loc, network string, anyHost bool) (l listener, why string) {
	host, port, err := net.SplitHostPort(loc)
	if err != nil {
		return l, "is not host:port"
	}
	l = listener{network: network, host: strings.ToLower(strings.TrimSuffix(host, "."))}
	if l.port, err = strconv.Atoi(port); err != nil || l.port < 1 || l.port > 65535 {
		return l, fmt.Sprintf("has the invalid port %q (must be from 1 to 65535)", port)
	}
	ip, err := netip.ParseAddr(l.host)
	switch {
	case err == nil && ip.IsUnspecified():
		l.host = ""
	case err == nil:
		l.host = ip.Unmap().String()
	case l.host != "" && !isHostName(l.host):
		return l, "has an invalid IP address or host name"
	}
	if l.host == "" && !anyHost {
		return l, "has no host that other nodes can reach"
	}
	return l, ""
}

func isHostName(s string) bool {
	if len(s) > 253 || strings.Trim(s, "0123456789.") == "" {
		return false // a mistyped IPv4 address
	}
	for label := range strings.SplitSeq(s, ".") {
		if label == "" || len(label) > 63 || strings.ContainsFunc(label, isInvalidIDRune) {
			return false
		}
	}
	return true
}

// overlaps reports whether two listeners conflict. Wildcard and loopback addresses only conflict on
// the same host. Host names are compared as text.
func (l listener) overlaps(other listener) bool {
	// QUIC uses UDP, so it can share a port number with TCP.
	isQUICAndTCP := l.network == "quic" && other.network == "tcp"
	isTCPAndQUIC := l.network == "tcp" && other.network == "quic"
	switch {
	case l.port != other.port || isQUICAndTCP || isTCPAndQUIC:
		return false
	case l.host == "" || other.host == "":
		return l.nodeHost == other.nodeHost
	case isLoopback(l.host):
		return l.host == other.host && l.nodeHost == other.nodeHost
	}
	return l.host == other.host
}

// hostOf identifies the host of a node by its raft_loc.
func hostOf(raftLoc string) string {
	l, _ := parseLoc(raftLoc, "tcp", false)
	if isLoopback(l.host) {
		return "localhost"
	}
	return l.host
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || (err == nil && ip.IsLoopback())
}

// nextFree returns l with the next unused port, as a suggestion.
func (l listener) nextFree(list []listener) string {
	host, _, _ := net.SplitHostPort(l.loc)
	for port := l.port + 1; port < 65536; port++ {
		next := l
		next.port = port
		if !slices.ContainsFunc(list, next.overlaps) {
			return net.JoinHostPort(host, strconv.Itoa(port))
		}
	}
	return net.JoinHostPort(host, "10053")
}

// CheckTarget is an entry of check_allow: a target that health checks may probe, in addition to
// ports 80 and 443 of public addresses.
type CheckTarget struct {
	Prefix netip.Prefix // if invalid, all addresses that are allowed by default
	Port   uint16       // 0 means any port
}

// checkExample shows every form.
const checkExample = `["10.0.0.0/8", "192.168.1.0/24:8443", "[2001:db8:5::/48]:8443", ":8080"]`

// ParseCheckTarget parses an address, a prefix, ":PORT", or a prefix with a port.
func ParseCheckTarget(text string) (t CheckTarget, err error) {
	prefix := text
	if host, port, err := net.SplitHostPort(text); err == nil && (strings.HasPrefix(text, "[") || strings.Count(text, ":") == 1) {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return t, fmt.Errorf("%q has the invalid port %q (must be from 1 to 65535)", text, port)
		}
		t.Port = uint16(n)
		prefix = host
		if host == "" {
			return t, nil
		}
	}
	t.Prefix, err = ParsePrefix(prefix)
	return t, err
}

func (t CheckTarget) String() string {
	switch {
	case t.Port == 0:
		return t.Prefix.String()
	case !t.Prefix.IsValid():
		return fmt.Sprintf(":%d", t.Port)
	}
	return net.JoinHostPort(t.Prefix.String(), strconv.Itoa(int(t.Port)))
}

// MarshalText is the inverse of ParseCheckTarget.
func (t CheckTarget) MarshalText() ([]byte, error) { return []byte(t.String()), nil }
