package config

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/eider-dns/eider/zonefile/text"
)

// Parse parses the content of a configuration file. file is its name, for messages.
func Parse(data []byte, file string) (*Config, error) {
	data, err := text.Decode(data)
	if err != nil {
		return nil, &Error{File: file, Problems: []string{err.Error()}}
	}
	data = strictJSON(data)
	if err := text.CheckUTF8(data); err != nil {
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
	if len(d.problems) == 0 || len(c.Nodes) > 0 {
		d.check(c)
	}
	if len(d.problems) > 0 {
		return nil, &Error{File: file, Problems: d.problems}
	}
	return c, nil
}

const (
	nodesExample  = `{"nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}}`
	tlsExample    = `{"ca_file": "tls/ca.pem"}`
	backupExample = `{"dir": "/var/backups/eider", "every": "24h", "keep": 7}`
	nodeExample   = `{"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}`
)

// decoder collects problems instead of stopping at the first.
type decoder struct{ problems []string }

func (d *decoder) problem(format string, args ...any) {
	d.problems = append(d.problems, fmt.Sprintf(format, args...))
}

// field is a key of a JSON object.
type field struct {
	name string
	read func(path string, v any)
}

// object decodes the fields of o and rejects unknown keys.
func (d *decoder) object(path string, o *object, fields []field) {
	for _, key := range o.keys {
		i := slices.IndexFunc(fields, func(f field) bool { return f.name == key })
		if i < 0 {
			names := make([]string, len(fields))
			for i, f := range fields {
				names[i] = f.name
			}
			d.problem("%s: unknown key with the value %s; valid keys: %s", join(path, key), describe(o.values[key]), strings.Join(names, ", "))
			continue
		}
		fields[i].read(join(path, key), o.values[key])
	}
}

func (d *decoder) config(root *object) *Config {
	c := &Config{Cluster: DefaultCluster, UpgradeAfter: DefaultUpgradeAfter, QueryACL: allowAll(), Timeouts: defaultTimeouts(), Limits: defaultLimits()}
	nodes, logs, proxies, external := false, "", []netip.Prefix(nil), ""
	d.object("", root, []field{
		{"nodes", func(path string, v any) { nodes = true; d.nodes(path, v, c) }},
		{"cluster", d.string(&c.Cluster, `"eider"`)},
		{"log_store", d.logStore(&logs)},
		{"auto_zone", d.bool(&c.AutoZone, "true")},
		{"auto_join", d.bool(&c.AutoJoin, "true")},
		{"plaintext", d.bool(&c.Plaintext, "false")},
		{"tls", func(path string, v any) {
			d.sub(path, v, tlsExample, []field{{"ca_file", d.string(&c.CAFile, `"tls/ca.pem"`)}})
			if o, ok := v.(*object); ok && o.values["ca_file"] == nil {
				d.problem("%s.ca_file: missing; for example \"tls/ca.pem\", which `eider certificate init` creates", path)
			}
		}},
		{"upgrade_after", d.span(&c.UpgradeAfter, maxUpgradeAfter, "168h")},
		{"join", func(path string, v any) { d.join(path, v, &c.Join) }},
		{"expect", d.int(&c.Expect, 1, MaxNodes, "3")},
		{"http_auth", d.bool(&c.HTTPAuth, "true")},
		{"http_plaintext", d.bool(&c.HTTPPlaintext, "true")},
		{"external_url", d.externalURL(&external)},
		{"secret_file", d.string(&c.SecretFile, `"secret.key"`)},
		{"second_factor", d.secondFactor(&c.SecondFactor)},
		{"openid", func(path string, v any) { d.openID(path, v, &c.OpenID) }},
		{"primary_ca_file", d.string(&c.PrimaryCAFile, `"primaries-ca.pem"`)},
		{"query_acl", func(path string, v any) {
			d.sub(path, v, `{"deny": ["192.0.2.0/24"]}`, []field{
				{"allow", d.prefixes(&c.QueryACL.Allow)},
				{"deny", d.prefixes(&c.QueryACL.Deny)},
			})
		}},
		{"proxy_from", d.prefixes(&proxies)},
		{"check_allow", d.checkTargets(&c.CheckAllow)},
		{"resolvers", d.resolvers(&c.Resolvers)},
		{"backup", func(path string, v any) {
			c.Backup = Backup{Every: 24 * time.Hour, Keep: 7}
			d.sub(path, v, backupExample, []field{
				{"dir", d.string(&c.Backup.Dir, `"/var/backups/eider"`)},
				{"every", d.duration(&c.Backup.Every, "24h")},
				{"keep", d.int(&c.Backup.Keep, 1, 10_000, "7")},
			})
			if o, ok := v.(*object); ok && o.values["dir"] == nil {
				d.problem("%s.dir: missing; for example %s", path, backupExample)
			}
			if c.Backup.Every < MinBackupEvery {
				d.problem("%s.every: %v is too short, since each backup copies the store; the minimum is %v", path, c.Backup.Every, MinBackupEvery)
			}
		}},
		{"timeouts", func(path string, v any) {
			d.sub(path, v, `{"propose": "2s"}`, []field{
				{"propose", d.duration(&c.Timeouts.Propose, "2s")},
				{"heartbeat", d.duration(&c.Timeouts.Heartbeat, "750ms")},
				{"election", d.duration(&c.Timeouts.Election, "750ms")},
				{"leader_lease", d.duration(&c.Timeouts.LeaderLease, "500ms")},
				{"commit", d.duration(&c.Timeouts.Commit, "50ms")},
			})
		}},
		{"limits", func(path string, v any) {
			d.sub(path, v, `{"udp_size": 1232}`, []field{
				{"udp_size", d.int(&c.Limits.UDPSize, 512, 65535, "1232")},
				{"tcp_connections", d.int(&c.Limits.TCPConnections, 1, 1<<20, "1024")},
				{"tcp_per_client", d.int(&c.Limits.TCPPerClient, 1, 1<<20, "64")},
				{"transfers", d.int(&c.Limits.Transfers, 1, 1000, "16")},
				{"transfer_rate", d.int(&c.Limits.TransferRate, 0, 1<<40, "67108864")},
				{"pull_memory", d.int(&c.Limits.PullMemory, 16<<20, 1<<40, "2684354560")},
				{"workers", d.int(&c.Limits.Workers, 0, 1024, "0")},
				{"worker_nice", d.int(&c.Limits.WorkerNice, -20, 0, "-10")},
				{"tune_threads", d.bool(&c.Limits.TuneThreads, "false")},
				{"trailing_entries", d.int(&c.Limits.TrailingEntries, 1, 1<<30, "20480")},
				{"snapshot_entries", d.int(&c.Limits.SnapshotEntries, 1, 1<<30, "8192")},
				{"verify_every", d.duration(&c.Limits.VerifyEvery, "1h")},
				{"deleted_for", d.span(&c.Limits.DeletedFor, maxDeletedFor, "720h")},
				{"deleted_memory", d.int(&c.Limits.DeletedMemory, 1<<20, 1<<40, "268435456")},
				{"rrl", d.int(&c.Limits.RRL, 0, 100_000, "200")},
				{"rrl_slip", d.int(&c.Limits.RRLSlip, 0, 1000, "2")},
				{"rrl_exempt", d.prefixes(&c.Limits.RRLExempt)},
			})
		}},
	})
	c.fillTLS()
	for i := range c.Nodes {
		if c.Nodes[i].LogStore == "" {
			c.Nodes[i].LogStore = logs
		}
		if c.Nodes[i].ProxyFrom == nil {
			c.Nodes[i].ProxyFrom = proxies
		}
		if len(c.Nodes[i].ProxyFrom) == 0 { // [] overrides the cluster's list
			c.Nodes[i].ProxyFrom = nil
		}
		c.Nodes[i].ExternalURL = cmp.Or(c.Nodes[i].ExternalURL, external)
	}
	if !nodes {
		d.problem("nodes: missing; for example %s", nodesExample)
	}
	return c
}

func (d *decoder) nodes(path string, v any, c *Config) {
	list, ok := v.(*object)
	if !ok {
		d.problem("%s: %s is not an object with node IDs as keys; for example %s", path, describe(v), nodesExample)
		return
	}
	if n := len(list.keys); n == 0 || n > MaxNodes {
		d.problem("%s: %d nodes, but a cluster needs 1 to %d; for example %s", path, n, MaxNodes, nodesExample)
		return
	}
	for _, id := range sortedKeys(list.values) {
		path := join(path, id)
		if err := CheckID(id); err != nil {
			d.problem("%s: %v", path, err)
			continue
		}
		value := list.values[id]
		if old, ok := value.(string); ok {
			d.problem("%s: %q is the obsolete form with only the Raft address; write %q: {\"raft_loc\": %q, \"query_loc\": \"127.0.0.1:10053\"}", path, old, id, old)
			continue
		}
		o, ok := value.(*object)
		if !ok {
			d.problem("%s: %s is not an object; for example %s", path, describe(value), nodeExample)
			continue
		}
		c.Nodes = append(c.Nodes, d.node(path, id, o))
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
	return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '-' || r == '_')
}

func (d *decoder) node(path, id string, o *object) Node {
	n := Node{ID: id, Voter: true, DataDir: filepath.Join(DataDirParent, id)}
	d.object(path, o, []field{
		{"raft_loc", d.string(&n.RaftLoc, `"127.0.0.1:4321"`)},
		{"raft_listen", d.string(&n.RaftListen, `"0.0.0.0:4321"`)},
		{"query_loc", func(path string, v any) {
			if list, ok := v.([]any); ok && len(list) == 0 {
				n.QueryLoc = []string{} // the node explicitly serves no DNS
				return
			}
			d.strings(path, v, &n.QueryLoc)
		}},
		{"query_tls_loc", func(path string, v any) { d.strings(path, v, &n.QueryTLSLoc) }},
		{"query_quic_loc", func(path string, v any) { d.strings(path, v, &n.QueryQUICLoc) }},
		{"query_https_loc", func(path string, v any) { d.strings(path, v, &n.QueryHTTPSLoc) }},
		{"proxy_from", d.prefixes(&n.ProxyFrom)},
		{"external_url", d.externalURL(&n.ExternalURL)},
		{"query_cert_file", d.string(&n.QueryCert, `"/etc/letsencrypt/live/ns1.example.org/fullchain.pem"`)},
		{"query_key_file", d.string(&n.QueryKey, `"/etc/letsencrypt/live/ns1.example.org/privkey.pem"`)},
		{"query_xdp", func(path string, v any) { d.interfaces(path, v, &n.QueryXDP) }},
		{"admin_loc", d.string(&n.AdminLoc, `"/run/eider/0.sock" or "127.0.0.1:8053"`)},
		{"operator_loc", d.string(&n.OperatorLoc, `"192.0.2.1:8053"`)},
		{"http_loc", d.string(&n.HTTPLoc, `"127.0.0.1:8080"`)},
		{"http_cert_file", d.string(&n.HTTPCert, `"/etc/letsencrypt/live/ns1.example.org/fullchain.pem"`)},
		{"http_key_file", d.string(&n.HTTPKey, `"/etc/letsencrypt/live/ns1.example.org/privkey.pem"`)},
		{"data_dir", d.string(&n.DataDir, `"/var/lib/eider"`)},
		{"raft_dir", d.string(&n.RaftDir, `"/ssd/eider-log"`)},
		{"log_store", d.logStore(&n.LogStore)},
		{"audit_file", d.string(&n.AuditFile, `"/var/log/eider/audit.log"`)},
		{"cert_file", d.string(&n.CertFile, `"tls/node-0.pem"`)},
		{"key_file", d.string(&n.KeyFile, `"tls/node-0.key"`)},
		{"voter", d.bool(&n.Voter, "true")},
		{"labels", func(path string, v any) { d.labels(path, v, &n) }},
		{"stale_limit", func(path string, v any) { d.staleLimit(path, v, &n.Stale) }},
		{"stale_answer", d.string(&n.Stale.Answer, `"ede"`)},
		{"dnstap", func(path string, v any) { d.dnstap(path, v, &n.Dnstap) }},
	})
	for _, need := range []struct{ key, example string }{{"raft_loc", "127.0.0.1:4321"}, {"query_loc", "127.0.0.1:10053"}} {
		if _, exists := o.values[need.key]; !exists {
			d.problem("%s.%s: missing; for example %q", path, need.key, need.example)
		}
	}
	if len(n.QueryXDP) > 0 && n.QueryLoc != nil && len(n.QueryLoc) == 0 {
		d.problem("%s.query_xdp: %q has no effect, since query_loc is []; set an address there, for example \"127.0.0.1:10053\"", path, n.QueryXDP)
	}
	d.stale(path, &n.Stale)
	if n.AdminLoc == "" {
		n.AdminLoc = filepath.Join(n.DataDir, AdminSocketName)
	}
	return n
}

// logStore decodes log_store.
func (d *decoder) logStore(to *string) func(string, any) {
	return func(path string, v any) {
		if v != LogBolt && v != LogWAL {
			d.problem("%s: %s is neither %q nor %q", path, describe(v), LogBolt, LogWAL)
			return
		}
		*to = v.(string)
	}
}

// staleLimit decodes a duration or "expire".
func (d *decoder) staleLimit(path string, v any, to *Stale) {
	if v == staleExpire {
		to.Expire = true
		return
	}
	d.duration(&to.Limit, "1h")(path, v)
	if to.Limit != 0 && to.Limit < time.Second {
		d.problem("%s: \"%v\" is less than 1s, which an election may take; for example \"1h\", or \"expire\" for the EXPIRE of each zone's SOA", path, to.Limit)
	}
}

// stale validates stale_answer and sets its default.
func (d *decoder) stale(path string, s *Stale) {
	limited := s.Limit > 0 || s.Expire
	switch {
	case s.Answer == "" && limited:
		s.Answer = StaleEDE
	case s.Answer == "":
	case s.Answer != StaleAnswer && s.Answer != StaleEDE && s.Answer != StaleServfail:
		d.problem("%s.stale_answer: %q is not one of %q, %q, %q", path, s.Answer, StaleAnswer, StaleEDE, StaleServfail)
	case s.Answer != StaleAnswer && !limited:
		d.problem("%s.stale_answer: %q requires stale_limit; for example \"1h\"", path, s.Answer)
	}
}

func (d *decoder) labels(path string, v any, n *Node) {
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
		n.Labels = make(map[string]string, len(o.keys))
	}
	for _, key := range o.keys {
		value := ""
		d.string(&value, `"north"`)(join(path, key), o.values[key])
		if !isLabel(key) || value != "" && !isLabel(value) {
			d.problem("%s: %s: label names and values must have 1 to %d printable bytes", path, describe(key+"="+value), MaxLabel)
			return
		}
		n.Labels[key] = value
	}
}

// isLabel reports whether s can be displayed in a status table.
func isLabel(s string) bool {
	return s != "" && len(s) <= MaxLabel && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) })
}

func (d *decoder) sub(path string, v any, example string, fields []field) {
	o, ok := v.(*object)
	if !ok {
		d.problem("%s: %s is not an object; for example %s", path, describe(v), example)
		return
	}
	d.object(path, o, fields)
}

func (d *decoder) string(to *string, example string) func(string, any) {
	return func(path string, v any) {
		s, ok := v.(string)
		if !ok || s == "" {
			d.problem("%s: %s is not a non-empty string; for example %s", path, describe(v), example)
			return
		}
		*to = s
	}
}

func (d *decoder) strings(path string, v any, to *[]string) {
	if *to = oneOrMore(v); *to != nil {
		return
	}
	d.problem("%s: %s is neither an address nor a list of them; for example \"127.0.0.1:10053\" or [\"127.0.0.1:10053\", \"[::1]:10053\"]", path, describe(v))
}

// oneOrMore converts a string or a list of strings. It returns nil for other values and if a string
// is empty.
func oneOrMore(v any) (out []string) {
	list, ok := v.([]any)
	if !ok {
		list = []any{v}
	}
	for _, item := range list {
		s, ok := item.(string)
		if !ok || s == "" {
			return nil
		}
		out = append(out, s)
	}
	return out
}

// interfaces decodes the names of Linux network interfaces.
func (d *decoder) interfaces(path string, v any, to *[]string) {
	const maxName = 15 // bytes
	*to = oneOrMore(v)
	if *to == nil || slices.ContainsFunc(*to, func(s string) bool { return len(s) > maxName || strings.ContainsAny(s, "/: \t") }) {
		d.problem("%s: %s is neither a network interface nor a list of them; for example [\"eth0\"], see `ip link`", path, describe(v))
		return
	}
	for i, name := range *to {
		if slices.Contains((*to)[:i], name) {
			d.problem("%s: duplicate interface %q; for example [\"eth0\", \"eth1\"]", path, name)
		}
	}
}

// join decodes the join addresses.
func (d *decoder) join(path string, v any, to *[]string) {
	d.strings(path, v, to)
	if err := checkJoin(*to); err != nil {
		d.problem("%s: %v", path, err)
	}
}

// prefixes decodes a list of prefixes and addresses.
func (d *decoder) prefixes(to *[]netip.Prefix) func(string, any) {
	return func(path string, v any) {
		list, ok := v.([]any)
		if !ok || len(list) > MaxPrefixes {
			d.problem("%s: %s is not a list of at most %d prefixes; for example [\"192.0.2.0/24\", \"2001:db8::/32\"]", path, describe(v), MaxPrefixes)
			return
		}
		*to = make([]netip.Prefix, 0, len(list))
		for i, item := range list {
			text, _ := item.(string)
			p, err := parsePrefix(text)
			if err != nil {
				d.problem("%s[%d]: %v", path, i, err)
				continue
			}
			*to = append(*to, p)
		}
	}
}

// parsePrefix parses a prefix or a single address.
func parsePrefix(text string) (netip.Prefix, error) {
	p, err := netip.ParsePrefix(text)
	if addr, addrErr := netip.ParseAddr(text); addrErr == nil && addr.Zone() == "" {
		p, err = netip.PrefixFrom(addr, addr.BitLen()), nil
	}
	switch {
	case err != nil || p.Addr().Is4In6():
		return p, fmt.Errorf("invalid prefix %q; for example \"192.0.2.0/24\"", text)
	case p != p.Masked():
		return p, fmt.Errorf("%q has host bits set; for example %q", text, p.Masked())
	}
	return p, nil
}

func (d *decoder) bool(to *bool, example string) func(string, any) {
	return func(path string, v any) {
		b, ok := v.(bool)
		if !ok {
			d.problem("%s: %s is neither true nor false; for example %s", path, describe(v), example)
			return
		}
		*to = b
	}
}

func (d *decoder) int(to *int, minimum, maximum int64, example string) func(string, any) {
	return func(path string, v any) {
		number, ok := v.(json.Number)
		n, err := number.Int64()
		if !ok || err != nil || n < minimum || n > maximum {
			d.problem("%s: %s is not an integer from %d to %d; for example %s", path, describe(v), minimum, maximum, example)
			return
		}
		*to = int(n)
	}
}

// maxUpgradeAfter is the maximum of upgrade_after.
const maxUpgradeAfter = 366 * 24 * time.Hour

// maxDeletedFor is the maximum of limits.deleted_for.
const maxDeletedFor = 10 * 366 * 24 * time.Hour

// span decodes a duration from 0 to limit.
func (d *decoder) span(to *time.Duration, limit time.Duration, example string) func(string, any) {
	return func(path string, v any) {
		s, _ := v.(string)
		t, err := time.ParseDuration(s)
		if err != nil || t < 0 || t > limit {
			d.problem("%s: %s is not a duration from 0s to %s; for example %q", path, describe(v), limit, example)
			return
		}
		*to = t
	}
}

func (d *decoder) duration(to *time.Duration, example string) func(string, any) {
	return func(path string, v any) {
		s, _ := v.(string)
		t, err := time.ParseDuration(s)
		if err != nil || t <= 0 {
			d.problem("%s: %s is not a positive duration; for example %q", path, describe(v), example)
			return
		}
		*to = t
	}
}
