package config

import (
	"cmp"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/eider-dns/eider/store/util/usertext"
)

// Parse parses the content of a configuration file. file is its name, for messages.
func Parse(data []byte, file string) (*Config, error) {
	c, err := parse(data, file)
	if err == nil {
		c.source = nil // files with the same meaning give equal results
	}
	return c, err
}

func parse(data []byte, file string) (*Config, error) {
	data, err := usertext.Decode(data)
	if err != nil {
		return nil, &Error{File: file, Problems: []string{err.Error()}}
	}
	data = strictJSON(data)
	if err := usertext.CheckUTF8(data); err != nil {
		return nil, &Error{File: file, Problems: []string{err.Error()}}
	}

	d := &decoder{}
	tree, err := parseTree(data, func(path string) { d.problem("%s: duplicate key; remove one", path) })
	if err != nil {
		return nil, &Error{File: file, Problems: []string{err.Error()}}
	}
	root, ok := tree.(*object)
	if !ok {
		return nil, &Error{File: file, Problems: []string{fmt.Sprintf("%s is not an object; for example %s", describe(tree), nodesExample)}}
	}

	c := d.config(root)
	c.source = root
	if len(d.problems) == 0 || len(c.Nodes) > 0 {
		d.check(c)
	}
	if len(d.problems) > 0 {
		return nil, &Error{File: file, Problems: d.problems}
	}
	return c, nil
}

// decoder collects problems instead of stopping at the first.
type decoder struct{ problems []string }

func (d *decoder) problem(format string, args ...any) {
	d.problems = append(d.problems, fmt.Sprintf(format, args...))
}

func (d *decoder) config(root *object) *Config {
	c := &Config{
		Cluster:      DefaultCluster,
		UpgradeAfter: DefaultUpgradeAfter,
		QueryACL:     allowAll(),
		Backup:       defaultBackup(),
		Timeouts:     defaultTimeouts(),
		Limits:       defaultLimits(),
	}
	var shared Node
	c.fields(&shared).decode(d, "", root)
	c.fillTLS()
	for i := range c.Nodes {
		n := &c.Nodes[i]
		n.LogStore = cmp.Or(n.LogStore, shared.LogStore)
		n.ExternalURL = cmp.Or(n.ExternalURL, shared.ExternalURL)
		n.ProxyFrom = inheritList(n.ProxyFrom, shared.ProxyFrom)
		n.HTTPProxyFrom = inheritList(n.HTTPProxyFrom, shared.HTTPProxyFrom)
	}
	return c
}

// inheritList returns the list of a node, or else that of the cluster. With [], a node overrides
// the cluster's list. The result is nil if it is empty.
func inheritList[T any](own, shared []T) []T {
	if own == nil {
		own = shared
	}
	if len(own) == 0 {
		return nil
	}
	return own
}

// nodesValue binds the object that maps IDs to nodes.
func nodesValue(to *[]Node) value {
	var encoded fields
	for _, n := range *to {
		encoded = append(encoded, field{n.ID, value{encoded: n.fields()}})
	}
	return value{encoded: encoded, decode: func(d *decoder, path string, v any) { d.nodes(path, v, to) }}
}

func (d *decoder) nodes(path string, v any, to *[]Node) {
	list, ok := v.(*object)
	if !ok {
		d.problem("%s: %s is not an object with node IDs as keys; for example %s", path, describe(v), nodesExample)
		return
	}
	if n := len(list.keys); n == 0 || n > MaxNodes {
		d.problem("%s: %d nodes, but a cluster needs 1 to %d; for example %s", path, n, MaxNodes, nodesExample)
		return
	}

	for _, id := range slices.SortedFunc(slices.Values(list.keys), compareIDs) {
		path := join(path, id)
		if err := CheckID(id); err != nil {
			d.problem("%s: %v", path, err)
			continue
		}

		value := list.values[id]
		if old, ok := value.(string); ok {
			d.problem("%s: %q is the obsolete form with only the Raft address; "+
				"write %q: {\"raft_loc\": %q, \"query_loc\": \"127.0.0.1:10053\"}",
				path, old, id, old)
			continue
		}
		o, ok := value.(*object)
		if !ok {
			d.problem("%s: %s is not an object; for example %s", path, describe(value), nodeExample)
			continue
		}
		*to = append(*to, d.node(path, id, o))
	}
}

// CheckID validates a node ID.
func CheckID(id string) error {
	if id == "" || len(id) > MaxID || strings.ContainsFunc(id, isInvalidIDRune) {
		return fmt.Errorf("invalid node ID %q; use 1 to %d letters, digits, '.', '-' or '_', for example \"0\" or \"ns1\"", id, MaxID)
	}
	return nil
}

func isInvalidIDRune(r rune) bool {
	switch {
	case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
		return false
	}
	return r != '.' && r != '-' && r != '_'
}

func (d *decoder) node(path, id string, o *object) Node {
	n := Node{ID: id, Voter: true, DataDir: filepath.Join(DataDirParent, id)}
	n.Witness = o.values["witness"] == true // determines whether query_loc is required
	n.fields().decode(d, path, o)
	if n.Witness {
		d.checkWitness(path, &n)
	}
	if len(n.QueryXDP) > 0 && n.ServesNoDNS() {
		d.problem("%s.query_xdp: %q has no effect, since %s", path, n.QueryXDP, n.whyNoDNS())
	}
	if len(n.PublicAddrs) > 0 && n.ServesNoDNS() {
		d.problem("%s.public_addrs: %q has no effect, since %s", path, n.PublicAddrs, n.whyNoDNS())
	}
	if n.Stale.Limit > 0 || n.Stale.Expire {
		n.Stale.Answer = cmp.Or(n.Stale.Answer, StaleServfail)
	} else if n.Stale.Answer != "" && n.Stale.Answer != StaleAnswer {
		d.problem("%s.stale_answer: %q requires stale_limit; for example \"1h\"", path, n.Stale.Answer)
	}
	n.AdminLoc = cmp.Or(n.AdminLoc, filepath.Join(n.DataDir, AdminSocketName))
	return n
}

// ServesNoDNS reports whether query_loc is an empty list, as opposed to missing or invalid.
func (n Node) ServesNoDNS() bool { return n.QueryLoc != nil && len(n.QueryLoc) == 0 }

// whyNoDNS completes the error about a key that needs query_loc.
func (n Node) whyNoDNS() string {
	if n.Witness {
		return "a witness answers no queries; remove it"
	}
	return `query_loc is []; set an address there, for example "127.0.0.1:10053"`
}

// limitValue binds stale_limit: a duration or "expire".
func (s *Stale) limitValue() value {
	limit := durationValue(&s.Limit, "1h").omitIf(s.Limit <= 0)
	if s.Expire {
		limit.encoded = staleExpire
	}
	return value{encoded: limit.encoded, decode: func(d *decoder, path string, v any) {
		if v == staleExpire {
			s.Expire = true
			return
		}
		limit.decode(d, path, v)
		if s.Limit != 0 && s.Limit < time.Second {
			d.problem("%s: \"%v\" is less than 1s, which an election may take; "+
				"for example \"1h\", or \"expire\" for the EXPIRE of each zone's SOA",
				path, s.Limit)
		}
	}}
}

func labelsValue(to *map[string]string) value {
	return value{encoded: *to, decode: func(d *decoder, path string, v any) { d.labels(path, v, to) }}.omitIf(len(*to) == 0)
}

func (d *decoder) labels(path string, v any, to *map[string]string) {
	o, ok := v.(*object)
	if !ok {
		d.problem("%s: %s is not an object; for example {\"site\": \"north\"}", path, describe(v))
		return
	}
	if len(o.keys) > MaxLabels {
		d.problem("%s: %d labels, at most %d are allowed", path, len(o.keys), MaxLabels)
		return
	}
	if len(o.keys) > 0 {
		*to = make(map[string]string, len(o.keys))
	}
	for _, key := range o.keys {
		value := ""
		stringValue(&value, `"north"`).decode(d, join(path, key), o.values[key])
		if !isLabel(key) || (value != "" && !isLabel(value)) {
			d.problem("%s: %s: label names and values must have 1 to %d printable bytes", path, describe(key+"="+value), MaxLabel)
			return
		}
		(*to)[key] = value
	}
}

// isLabel reports whether s can be displayed in a status table.
func isLabel(s string) bool {
	return s != "" && len(s) <= MaxLabel && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) })
}

const notAddresses = `neither an address nor a list of them; for example "127.0.0.1:10053" or ["127.0.0.1:10053", "[::1]:10053"]`

// locsValue binds listen addresses. A list of one is encoded as a string.
func locsValue(to *[]string) value {
	val := stringsValue(to, notAddresses, nil)
	if len(*to) == 1 {
		val.encoded = (*to)[0]
	}
	return val
}

// queryLocValue is like locsValue, but accepts an empty list for a node that serves no DNS.
func queryLocValue(to *[]string) value {
	locs := locsValue(to)
	return value{encoded: locs.encoded, decode: func(d *decoder, path string, v any) {
		if list, ok := v.([]any); ok && len(list) == 0 {
			*to = []string{}
			return
		}
		locs.decode(d, path, v)
	}}
}

func joinValue(to *[]string) value {
	return stringsValue(to, notAddresses, nil).then(func(d *decoder, path string) {
		if err := checkJoin(*to); err != nil {
			d.problem("%s: %v", path, err)
		}
	})
}

// interfacesValue binds the names of Linux network interfaces.
func interfacesValue(to *[]string) value {
	const maxName = 15 // bytes
	valid := func(s string) bool { return len(s) <= maxName && !strings.ContainsAny(s, "/: \t") }
	return stringsValue(to, "neither a network interface nor a list of them; for example [\"eth0\"], see `ip link`",
		valid).then(func(d *decoder, path string) {
		for i, name := range *to {
			if slices.Contains((*to)[:i], name) {
				d.problem("%s: duplicate interface %q; for example [\"eth0\", \"eth1\"]", path, name)
			}
		}
	})
}

const resolversExample = `["192.0.2.53", "[2001:db8::53]:5353"]`

// parseResolver parses an address with an optional port; the default is 53.
func parseResolver(text string) (netip.AddrPort, error) {
	if addr, err := netip.ParseAddr(text); err == nil {
		return netip.AddrPortFrom(addr, 53), nil
	}
	addr, err := netip.ParseAddrPort(text)
	if err != nil || addr.Port() == 0 {
		return addr, fmt.Errorf("%s is not an IP address with an optional port; for example %s", describe(text), resolversExample)
	}
	return addr, nil
}

// ParsePrefix parses a prefix or a single address.
func ParsePrefix(text string) (netip.Prefix, error) {
	p, err := netip.ParsePrefix(text)
	if addr, addrErr := netip.ParseAddr(text); addrErr == nil && addr.Zone() == "" {
		p = netip.PrefixFrom(addr, addr.BitLen())
		err = nil
	}
	switch {
	case err != nil || p.Addr().Is4In6():
		return p, fmt.Errorf("invalid prefix %q; for example \"192.0.2.0/24\"", text)
	case p != p.Masked():
		return p, fmt.Errorf("%q has host bits set; for example %q", text, p.Masked())
	}
	return p, nil
}
