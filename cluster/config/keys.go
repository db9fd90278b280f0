package config

import (
	"fmt"
	"net/netip"
	"time"
)

const (
	nodesExample  = `{"nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}}`
	nodeExample   = `{"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}`
	tlsExample    = `{"ca_file": "tls/ca.pem"}`
	backupExample = `{"dir": "/var/backups/eider", "every": "24h", "keep": 7}`
	certExample   = `"/etc/letsencrypt/live/ns1.example.org/fullchain.pem"`
	keyExample    = `"/etc/letsencrypt/live/ns1.example.org/privkey.pem"`

	defaultNotifyRate = 200

	maxUpgradeAfter = 366 * 24 * time.Hour
	maxDeletedFor   = 10 * 366 * 24 * time.Hour
)

// MarshalJSON returns the effective configuration, including defaults, in the format of the file.
// Parse turns it into an equal Config.
func (c *Config) MarshalJSON() ([]byte, error) { return c.fields(&Node{}).MarshalJSON() }

// fields returns the top-level keys. Those that are defaults for all nodes are bound to shared.
func (c *Config) fields(shared *Node) fields {
	return fields{
		{"cluster", stringValue(&c.Cluster, `"eider"`)},
		{"nodes", nodesValue(&c.Nodes).required(nodesExample)},
		{"auto_zone", c.autoZoneValue()},
		{"auto_join", boolValue(&c.AutoJoin, "true").omitEmpty()},
		{"upgrade_after", durationUpTo(&c.UpgradeAfter, maxUpgradeAfter, "168h").omitIf(c.UpgradeAfter == DefaultUpgradeAfter)},
		{"plaintext", boolValue(&c.Plaintext, "false")},
		{"tls", objectValue(tlsExample, fields{
			{"ca_file", stringValue(&c.CAFile, `"tls/ca.pem"`).required("\"tls/ca.pem\", which `eider certificate init` creates")},
		}).omitIf(!c.TLS())},
		{"join", joinValue(&c.Join).omitEmpty()},
		{"expect", intValue(&c.Expect, 1, MaxNodes, 3).omitEmpty()},
		{"bootstrap", c.bootstrapValue()},
		{"http_auth", boolValue(&c.HTTPAuth, "true").omitEmpty()},
		{"http_plaintext", boolValue(&c.HTTPPlaintext, "true").omitEmpty()},
		{"secret_file", stringValue(&c.SecretFile, `"secret.key"`)},
		{"second_factor", secondFactorValue(&c.SecondFactor)},
		{"openid", c.OpenID.value()},
		{"primary_ca_file", stringValue(&c.PrimaryCAFile, `"primaries-ca.pem"`)},
		{"query_acl", objectValue(`{"deny": ["192.0.2.0/24"]}`, fields{
			{"allow", prefixesValue(&c.QueryACL.Allow)},
			{"deny", prefixesValue(&c.QueryACL.Deny)},
		})},
		{"check_allow", listValue(&c.CheckAllow, MaxPrefixes, "prefixes and ports", checkExample, ParseCheckTarget).omitEmpty()},
		{"resolvers", listValue(&c.Resolvers, MaxResolvers, "addresses", resolversExample, parseResolver).omitEmpty()},
		{"backup", c.Backup.value()},
		{"top_queries", c.TopQueries.value()},
		{"timeouts", objectValue(`{"propose": "2s"}`, c.Timeouts.fields())},
		{"limits", objectValue(`{"udp_size": 1232}`, c.Limits.fields()).then(c.Limits.checkLeases)},
		{"log_store", enumValue(&shared.LogStore, LogBolt, LogWAL)},
		{"external_url", urlValue(&shared.ExternalURL)},
		{"proxy_from", prefixesValue(&shared.ProxyFrom).omitEmpty()},
		{"http_proxy_from", prefixesValue(&shared.HTTPProxyFrom).omitEmpty()},
	}
}

func (n *Node) fields() fields {
	queryLoc := queryLocValue(&n.QueryLoc).omitIf(n.Witness)
	if !n.Witness {
		queryLoc = queryLoc.required(`"127.0.0.1:10053"`)
	}
	return fields{
		{"raft_loc", stringValue(&n.RaftLoc, `"127.0.0.1:4321"`).required(`"127.0.0.1:4321"`)},
		{"raft_listen", stringValue(&n.RaftListen, `"0.0.0.0:4321"`)},
		{"query_loc", queryLoc},
		{"public_addrs", publicAddrsValue(&n.PublicAddrs).omitEmpty()},
		{"source_addrs", sourceAddrsValue(&n.SourceAddrs).omitEmpty()},
		{"query_tls_loc", locsValue(&n.QueryTLSLoc).omitEmpty()},
		{"query_quic_loc", locsValue(&n.QueryQUICLoc).omitEmpty()},
		{"query_https_loc", locsValue(&n.QueryHTTPSLoc).omitEmpty()},
		{"proxy_from", prefixesValue(&n.ProxyFrom).omitEmpty()},
		{"query_cert_file", stringValue(&n.QueryCert, certExample)},
		{"query_key_file", stringValue(&n.QueryKey, keyExample)},
		{"query_xdp", interfacesValue(&n.QueryXDP).omitEmpty()},
		{"admin_loc", stringValue(&n.AdminLoc, `"/run/eider/0.sock" or "127.0.0.1:8053"`)},
		{"operator_loc", stringValue(&n.OperatorLoc, `"192.0.2.1:8053"`)},
		{"http_loc", stringValue(&n.HTTPLoc, `"127.0.0.1:8080"`)},
		{"dyndns_loc", stringValue(&n.DynDNSLoc, `"192.0.2.1:443"`)},
		{"external_url", urlValue(&n.ExternalURL)},
		{"http_proxy_from", prefixesValue(&n.HTTPProxyFrom).omitEmpty()},
		{"http_cert_file", stringValue(&n.HTTPCert, certExample)},
		{"http_key_file", stringValue(&n.HTTPKey, keyExample)},
		{"data_dir", stringValue(&n.DataDir, `"/var/lib/eider"`)},
		{"raft_dir", stringValue(&n.RaftDir, `"/ssd/eider-log"`)},
		{"log_store", enumValue(&n.LogStore, LogBolt, LogWAL)},
		{"audit_file", stringValue(&n.AuditFile, `"/var/log/eider/audit.log"`)},
		{"cert_file", stringValue(&n.CertFile, `"tls/node-0.pem"`)},
		{"key_file", stringValue(&n.KeyFile, `"tls/node-0.key"`)},
		{"voter", boolValue(&n.Voter, "true")},
		{"witness", boolValue(&n.Witness, "true").omitEmpty()},
		{"labels", labelsValue(&n.Labels)},
		{"stale_limit", n.Stale.limitValue()},
		{"stale_answer", enumValue(&n.Stale.Answer, StaleAnswer, StaleEDE, StaleServfail)},
		{"dnstap", n.Dnstap.value()},
	}
}

func (t *Timeouts) fields() fields {
	return fields{
		{"propose", durationValue(&t.Propose, "2s")},
		{"heartbeat", durationValue(&t.Heartbeat, "750ms")},
		{"election", durationValue(&t.Election, "750ms")},
		{"leader_lease", durationValue(&t.LeaderLease, "500ms")},
		{"commit", durationValue(&t.Commit, "50ms")},
	}
}

func (l *Limits) fields() fields {
	return fields{
		{"udp_size", intValue(&l.UDPSize, 512, 65535, 1232)},
		{"tcp_connections", intValue(&l.TCPConnections, 1, 1<<20, 1024)},
		{"tcp_per_client", intValue(&l.TCPPerClient, 1, 1<<20, 64)},
		{"transfers", intValue(&l.Transfers, 1, 1000, 16)},
		{"transfer_rate", intValue(&l.TransferRate, 0, 1<<40, 64<<20)},
		{"notify_rate", intValue(&l.NotifyRate, 1, 10_000, defaultNotifyRate).omitIf(l.NotifyRate == defaultNotifyRate)},
		{"pull_memory", intValue(&l.RefreshMemory, 16<<20, 1<<40, 2560<<20)},
		{"workers", intValue(&l.Workers, 0, 1024, 0)},
		{"worker_nice", intValue(&l.WorkerNice, -20, 0, -10)},
		{"tune_threads", boolValue(&l.TuneThreads, "false")},
		{"trailing_entries", intValue(&l.TrailingEntries, 1, 1<<30, 20480)},
		{"snapshot_entries", intValue(&l.SnapshotEntries, 1, 1<<30, 8192)},
		{"verify_every", durationValue(&l.VerifyEvery, "1h")},
		{"deleted_for", durationUpTo(&l.DeletedFor, maxDeletedFor, "720h")},
		{"deleted_memory", intValue(&l.DeletedMemory, 1<<20, 1<<40, 256<<20)},
		{"update_lease_min", leaseValue(&l.UpdateLeaseMin, defaultLeaseMin)},
		{"update_lease_max", leaseValue(&l.UpdateLeaseMax, defaultLeaseMax)},
		{"update_key_lease_max", leaseValue(&l.UpdateKeyLeaseMax, defaultKeyLeaseMax)},
		{"rrl", intValue(&l.RRL, 0, 100_000, 200)},
		{"rrl_slip", intValue(&l.RRLSlip, 0, 1000, 2)},
		{"rrl_exempt", prefixesValue(&l.RRLExempt)},
	}
}

func (b *Backup) value() value {
	return objectValue(backupExample, fields{
		{"dir", stringValue(&b.Dir, `"/var/backups/eider"`)},
		{"every", durationValue(&b.Every, "24h")},
		{"keep", intValue(&b.Keep, 1, 10_000, 7)},
	}).then(func(d *decoder, path string) {
		if b.Every < MinBackupEvery {
			d.problem("%s.every: %v is too short, since each backup copies the store; the minimum is %v", path, b.Every, MinBackupEvery)
		}
	})
}

// prefixesValue binds a list of prefixes and addresses. An empty list is not nil, so that it
// differs from an unset key.
func prefixesValue(to *[]netip.Prefix) value {
	return listValue(to, MaxPrefixes, "prefixes", `["192.0.2.0/24", "2001:db8::/32"]`, ParsePrefix).then(func(*decoder, string) {
		*to = append([]netip.Prefix{}, *to...)
	})
}

// autoZoneValue binds auto_zone, which is true, false or unset.
func (c *Config) autoZoneValue() value {
	val := boolValue(&c.AutoZone, "true").omitIf(!c.AutoZone && !c.NoAutoZone)
	decode := val.decode
	val.decode = func(d *decoder, path string, v any) {
		decode(d, path, v)
		c.NoAutoZone = !c.AutoZone
	}
	return val
}

// TopQueries configures the counting of the most frequent names, clients and zones.
type TopQueries struct {
	Keep   time.Duration // retention time; 0 disables counting
	Sample int           // count one of this number of queries
}

const (
	topQueriesExample = `{"keep": "24h"}`
	defaultTopSample  = 10
)

func (t *TopQueries) value() value {
	return withDefaults(t, TopQueries{Sample: defaultTopSample}, objectValue(topQueriesExample, fields{
		{"keep", durationIn(&t.Keep, time.Hour, 7*24*time.Hour, `not a duration from 1h to 168h; for example "24h"`).required(`"24h"`)},
		{"sample", intValue(&t.Sample, 1, maxSample, 100)},
	})).omitIf(t.Keep == 0)
}

// The default limits for leases are those that RFC 9664 section 8 recommends.
const (
	defaultLeaseMin    = 30 * time.Second
	defaultLeaseMax    = 24 * time.Hour
	defaultKeyLeaseMax = 7 * 24 * time.Hour
	maxLease           = 365 * 24 * time.Hour
)

// leaseValue binds a limit for leases. The output omits its default.
func leaseValue(to *time.Duration, byDefault time.Duration) value {
	return durationIn(to, time.Second, maxLease,
		fmt.Sprintf(`not a duration from 1s to %s; for example "1h"`, maxLease)).omitIf(*to == byDefault)
}

func (l *Limits) checkLeases(d *decoder, path string) {
	if shortest := min(l.UpdateLeaseMax, l.UpdateKeyLeaseMax); l.UpdateLeaseMin > shortest {
		d.problem("%s.update_lease_min: %v exceeds the maximum of %v; lower it, or raise update_lease_max and update_key_lease_max",
			path, l.UpdateLeaseMin, shortest)
	}
}
