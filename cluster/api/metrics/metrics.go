// Package metrics serves Prometheus metrics, health and readiness of a node over HTTP.
//
// Metrics are computed for each scrape, so they add no cost to queries and changes. The package is
// separate from package admin to keep the Prometheus library out of clients.
//
// All routes are read-only.
package metrics

import (
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/eider-dns/eider/checkpoint"
	"github.com/eider-dns/eider/cluster/autorecords/alias"
	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/autorecords/reverse"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/nameserver/tap/dnstap"
	"github.com/eider-dns/eider/nameserver/transfer"
	"github.com/eider-dns/eider/nameserver/transfer/catalog"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/nameserver/update"
)

// Sources provides the data of the metrics. Missing sources are omitted. The functions must not
// block and must be safe for concurrent use.
type Sources struct {
	Queries func() server.Stats
	Status  func() monitor.NodeStatus // of this node
	// Problems returns the problems of the whole cluster, or nil if they are not known yet.
	Problems func() []monitor.Problem

	Transfers  func() transfer.Stats
	Updates    func() update.Stats
	Kerberos   func() map[string]uint64 // negotiations by outcome
	Notifies   func() notify.Stats
	Behind     func() notify.LagSummary
	Refreshes  func() secondary.Stats
	Catalogs   func() catalog.Stats
	DNSSEC     func() signer.Stats
	Validation func() validation.Stats
	Checks     func() poolcheck.Stats
	Leases     func() leases.Stats
	Aliases    func() []alias.Target
	Reverse    func() reverse.Stats
	LogDropped func() uint64 // number of log lines

	State   func() (checkpoint.Stats, bool)
	Taps    func() (dnstap.Stats, bool)                 // of dnstap, if enabled
	Backups func() (last int64, failed uint64, ok bool) // of scheduled backups: Unix time of the newest one and number of failures
	Port    func() (PortStats, bool)                    // of the cluster port, once it is open
	Writes  func() consensus.Latencies
	Version string
	Commit  string
	Go      string

	Log *slog.Logger // logs panics of request handlers; nil: they are not logged
}

// PortStats contains counters of the cluster port and its certificates.
type PortStats struct {
	RejectedConnections map[string]uint64 // refused connections by reason
	FailedReloads       uint64            // of certificate files
	Operators           uint64            // requests to operator_loc without valid credentials
	FailedSignIns       uint64            // at the web interface
}

// collector reads the Sources for each scrape.
type collector struct{ sources Sources }

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("eider_"+name, help, labels, nil)
}

var (
	repliesDesc     = desc("dns_replies_total", "Responses to DNS queries.", "transport", "type", "rcode")
	droppedDesc     = desc("dns_dropped_total", "Packets without a response.", "reason")
	truncatedDesc   = desc("dns_truncated_total", "Responses with the TC bit.")
	rateLimitedDesc = desc("dns_rate_limited_replies_total",
		"Responses beyond the rate limit that were truncated, or sent unchanged if they are errors; "+
			"omitted ones are counted as dropped for the reason rate.")
	cookiesDesc   = desc("dns_valid_cookies_total", "Queries with a valid server cookie.")
	kernelDesc    = desc("dns_kernel_dropped_total", "UDP packets dropped by the kernel because socket buffers were full.")
	xdpQueuesDesc = desc("dns_xdp_queues",
		"Receive queues of a network interface whose queries bypass the kernel.", "interface", "driver", "mode")
	xdpDesc = desc("dns_xdp_packets_total",
		"Packets at such an interface: taken, lost because buffers were full, or dropped as part of a flood.", "interface", "outcome")
	blockedPrefixesDesc = desc("dns_held_off_prefixes", "Client prefixes whose packets the kernel drops because of a flood.")
	workersDesc         = desc("dns_udp_workers",
		"Threads that answer UDP queries, by how the scheduler prioritizes them: nice, slice, both or none.", "ahead_by")
	updatesDesc = desc("dns_updates_total",
		"UPDATE messages: accepted for processing (taken), or dropped because too many were waiting.", "event")
	panicsDesc  = desc("dns_panics_total", "Queries whose processing caused a recovered panic.")
	latencyDesc = desc("dns_latency_seconds",
		"Time from parsing a query to its response, for a sample of the queries (1 in 1024); the sum is estimated from the buckets.")
	tcpOpenDesc = desc("dns_tcp_connections", "Open TCP connections.")
	tcpDesc     = desc("dns_tcp_connections_total", "TCP connections by event.", "event")

	logDroppedDesc = desc("log_dropped_lines_total", "Log lines that were dropped because standard error was not read.")

	tlsOpenDesc = desc("dns_tls_connections", "Open TLS connections, including unfinished handshakes.")
	tlsDesc     = desc("dns_tls_connections_total", "TLS connections by event; failed: the handshake failed.", "event")

	quicOpenDesc = desc("dns_quic_connections", "Open QUIC connections.")
	quicDesc     = desc("dns_quic_connections_total", "QUIC connections by event; failed: the handshake failed.", "event")

	httpsOpenDesc = desc("dns_https_connections", "Open HTTPS connections, including unfinished handshakes.")
	httpsDesc     = desc("dns_https_connections_total", "HTTPS connections by event; failed: the handshake failed.", "event")

	leaderDesc      = desc("raft_leader", "1 if this node is the leader.")
	leaderKnownDesc = desc("raft_leader_known", "1 if this node knows a leader.")
	roleDesc        = desc("raft_role", "1 for the role of this node.", "role")
	voterDesc       = desc("raft_voter", "1 if this node is a voter.")
	membersDesc     = desc("cluster_nodes", "Nodes of the cluster known to this node, by whether they are voters.", "vote")
	epochDesc       = desc("cluster_epoch", "Number of times the cluster was recovered after losing its quorum.")
	upgradeDesc     = desc("upgrade_ends_seconds",
		"Unix time at which the upgrade finishes automatically, with the commit to which nodes can be downgraded until then; "+
			"absent if no downgrade is possible.",
		"back_to")
	delayedFeaturesDesc = desc("upgrade_waits", "1 for each feature that is unavailable until the upgrade has finished.", "feature")
	termDesc            = desc("raft_term", "Raft term.")
	commitDesc          = desc("raft_commit_index", "Index of the last entry known to be committed.")
	divergedDesc        = desc("diverged", "1 if this node's data differs from that of other nodes at the same index.")
	excludedDesc        = desc("left_behind", "1 if the cluster was recovered without this node, which serves older data.")
	configDesc          = desc("config_differs", "1 while the configuration file differs from the active configuration: "+
		"it was not reloaded, is invalid, or contains changes that require a restart; cluster status shows the reason.")
	diskErrorsDesc = desc("disk_troubles",
		"Kinds of files that cannot be written to disk, while the node continues to answer queries; cluster status names them.")
	renamedFilesDesc      = desc("files_set_aside", "Damaged or foreign files in the data directory that were renamed since the start.")
	appliedDesc           = desc("applied_index", "Index of the last log entry included in responses.")
	checkpointedDesc      = desc("checkpointed_index", "Index of the last log entry that is durable in the store.")
	logFirstDesc          = desc("raft_log_first_index", "Index of the oldest entry in the log.")
	logLastDesc           = desc("raft_log_last_index", "Index of the newest entry in the log.")
	stalenessDesc         = desc("staleness_seconds", "Time since the node last had all committed changes; -1 if never.")
	staleDesc             = desc("stale", "1 while the data of the node or of a zone is older than stale_limit.")
	memoryLimitDesc       = desc("memory_limit_bytes", "Memory limit of the container or service of the node, if it has one.")
	memoryNeededDesc      = desc("memory_needed_bytes", "Lowest memory limit with which the node works well, if it has a limit.")
	silentDesc            = desc("silent", "1 while the node answers all queries with SERVFAIL, since its data is outdated.")
	zonesDesc             = desc("zones", "Zones served by this node.")
	incompatibleZonesDesc = desc("zones_unfit",
		"Zones that secondaries may refuse because of a record, as found by the leader; 0 on other nodes. cluster status names the record.")
	deletedDesc       = desc("deleted_zones", "Deleted zones that can be restored (limits.deleted_for).")
	retainedBytesDesc = desc("kept_bytes", "Memory used by deleted zones and replaced content (limits.deleted_memory).")
	answeringDesc     = desc("answering_since_seconds", "Unix time at which this node started to answer queries; 0 before that.")

	syncTimeDesc   = desc("raft_sync_duration_seconds", "Time to append entries to the log of this node and sync them.")
	commitTimeDesc = desc("raft_commit_duration_seconds", "Time from proposing a log entry to applying it; measured by the leader.")

	entriesDesc     = desc("apply_entries_total", "Log entries applied.")
	changesDesc     = desc("apply_changes_total", "Changes applied, including refused ones.")
	refusedDesc     = desc("apply_refused_total", "Changes refused by the state machine.")
	applyPanicsDesc = desc("apply_panics_total", "Changes refused because of a bug in Eider: the code that applies them panicked.")
	applyTimeDesc   = desc("apply_seconds_total", "Time spent applying changes.")
	backupDesc      = desc("backup_last_success_timestamp_seconds", "Unix time of the newest scheduled backup; 0: none yet.")
	backupFailsDesc = desc("backup_failures_total", "Scheduled backups that failed.")
	rewritesDesc    = desc("store_rewrites_total",
		"Number of times the store's file was damaged and rewritten from memory while the node was running.")
	checkpointsDesc    = desc("checkpoint_folds_total", "Checkpoints: writes of applied changes to the store's file.", "outcome")
	checkpointTimeDesc = desc("checkpoint_fold_seconds_total", "Time spent writing checkpoints.")
	uncheckpointedDesc = desc("checkpoint_unfolded_changes", "Applied changes that are not in a checkpoint yet.")
	snapshotsDesc      = desc("raft_snapshots_total", "Raft snapshots sent to (out) and received from (in) other nodes.", "direction")
	haltedDesc         = desc("state_machine_halted", "1 if the state machine stopped because it cannot apply an entry.")
	refusedConnsDesc   = desc("cluster_port_refused_total", "Connections refused by the cluster port.", "reason")
	certExpiryDesc     = desc("tls_certificate_expires_seconds", "Unix time at which a certificate expires: "+
		"that of the cluster port (node) and its CA (ca), of DNS over TLS, QUIC and HTTPS (query), of http_loc (http), "+
		"and the one from ACME (https).",
		"of")
	signInsDesc   = desc("sign_in_failures_total", "Failed sign-ins at the web interface, including those that a limit has refused.")
	operatorsDesc = desc("operator_refused_total", "Connections and requests to operator_loc without valid credentials.")
	reloadsDesc   = desc("tls_reload_failures_total", "Failed reloads of changed certificate files.")
	problemsDesc  = desc("problems", "Problems of the whole cluster that this node sees, as listed by cluster health.", "code", "severity")
	buildDesc     = desc("build_info", "Always 1; the labels contain the version.", "version", "commit", "go")
	allDescs      = []*prometheus.Desc{
		repliesDesc, droppedDesc, truncatedDesc, rateLimitedDesc, cookiesDesc, kernelDesc, blockedPrefixesDesc, xdpQueuesDesc, xdpDesc,
		workersDesc, updatesDesc, panicsDesc, latencyDesc, tcpOpenDesc, tcpDesc, tlsOpenDesc, tlsDesc, quicOpenDesc, logDroppedDesc,
		quicDesc, httpsOpenDesc, httpsDesc, leaderDesc, leaderKnownDesc, roleDesc, voterDesc, membersDesc, epochDesc,
		upgradeDesc, delayedFeaturesDesc, termDesc, commitDesc, divergedDesc, excludedDesc, diskErrorsDesc, configDesc,
		renamedFilesDesc, appliedDesc, checkpointedDesc, logFirstDesc, logLastDesc, stalenessDesc, staleDesc, silentDesc, zonesDesc,
		memoryLimitDesc, memoryNeededDesc,
		incompatibleZonesDesc, deletedDesc, retainedBytesDesc, answeringDesc, entriesDesc, changesDesc, refusedDesc,
		applyPanicsDesc, applyTimeDesc, checkpointsDesc, rewritesDesc, checkpointTimeDesc, uncheckpointedDesc, snapshotsDesc,
		backupDesc, backupFailsDesc, haltedDesc, refusedConnsDesc, certExpiryDesc, operatorsDesc, reloadsDesc, buildDesc, problemsDesc,
		syncTimeDesc, commitTimeDesc, signInsDesc,
	}
	raftRoles = []string{"leader", "follower", "candidate", "starting"}
)

// NewRegistry returns a registry with the metrics of the node, the Go runtime and the process.
func NewRegistry(sources Sources) *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(&collector{sources}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range slices.Concat(tapDescs, transferDescs, updateDescs, secondaryDescs, catalogDescs,
		dnssecDescs, validationDescs, checkDescs, leaseDescs, aliasDescs, reverseDescs, allDescs) {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	metrics := sink{ch}
	metrics.gauge(buildDesc, 1, c.sources.Version, c.sources.Commit, c.sources.Go)

	if c.sources.Queries != nil {
		metrics.queries(c.sources.Queries())
	}
	if c.sources.Transfers != nil {
		metrics.transfers(c.sources.Transfers())
	}
	if c.sources.Updates != nil {
		metrics.updateResults(c.sources.Updates())
	}
	if c.sources.Kerberos != nil {
		metrics.negotiations(c.sources.Kerberos())
	}

	if c.sources.Refreshes != nil {
		metrics.secondaries(c.sources.Refreshes())
	}
	if c.sources.Catalogs != nil {
		metrics.catalogs(c.sources.Catalogs())
	}
	if c.sources.Reverse != nil {
		metrics.reverse(c.sources.Reverse())
	}
	if c.sources.Aliases != nil {
		metrics.aliases(c.sources.Aliases())
	}

	if c.sources.Validation != nil {
		metrics.validation(c.sources.Validation())
	}
	if c.sources.DNSSEC != nil {
		metrics.dnssec(c.sources.DNSSEC())
	}
	if c.sources.Leases != nil {
		metrics.leases(c.sources.Leases())
	}
	if c.sources.Checks != nil {
		metrics.checks(c.sources.Checks())
	}

	if c.sources.Notifies != nil {
		metrics.notifies(c.sources.Notifies())
	}
	if c.sources.Behind != nil {
		metrics.outdatedZones(c.sources.Behind())
	}

	if c.sources.Status != nil {
		metrics.status(c.sources.Status())
	}
	if c.sources.Writes != nil {
		l := c.sources.Writes()
		ch <- prometheus.MustNewConstHistogram(syncTimeDesc, l.Sync.Count, l.Sync.Sum.Seconds(), l.Sync.Buckets())
		ch <- prometheus.MustNewConstHistogram(commitTimeDesc, l.Commit.Count, l.Commit.Sum.Seconds(), l.Commit.Buckets())
	}
	if c.sources.Problems != nil {
		metrics.problems(c.sources.Problems())
	}
	if c.sources.State != nil {
		if st, ok := c.sources.State(); ok {
			metrics.stateMachine(st)
		}
	}

	if c.sources.Taps != nil {
		if st, ok := c.sources.Taps(); ok {
			metrics.gauge(dnstapUpDesc, boolValue(st.Connected))
			metrics.counter(dnstapSentDesc, float64(st.Sent))
		}
	}
	if c.sources.LogDropped != nil {
		metrics.counter(logDroppedDesc, float64(c.sources.LogDropped()))
	}
	if c.sources.Backups != nil {
		if last, failed, ok := c.sources.Backups(); ok {
			metrics.gauge(backupDesc, float64(last))
			metrics.counter(backupFailsDesc, float64(failed))
		}
	}

	if c.sources.Port != nil {
		if st, ok := c.sources.Port(); ok {
			for reason, n := range st.RejectedConnections {
				metrics.counter(refusedConnsDesc, float64(n), reason)
			}
			metrics.counter(operatorsDesc, float64(st.Operators))
			metrics.counter(signInsDesc, float64(st.FailedSignIns))
			metrics.counter(reloadsDesc, float64(st.FailedReloads))
		}
	}
}

// sink sends metrics to a channel.
type sink struct{ ch chan<- prometheus.Metric }

func (s sink) gauge(d *prometheus.Desc, v float64, labels ...string) {
	s.ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

func (s sink) counter(d *prometheus.Desc, v float64, labels ...string) {
	s.ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, labels...)
}

func (s sink) queries(stats server.Stats) {
	for _, r := range stats.Replies {
		s.counter(repliesDesc, float64(r.Count), r.Transport.String(), r.Type, r.Rcode)
	}
	for reason, n := range stats.Dropped {
		s.counter(droppedDesc, float64(n), reason)
	}

	s.counter(truncatedDesc, float64(stats.Truncated))
	s.counter(panicsDesc, float64(stats.Panics))
	s.counter(rateLimitedDesc, float64(stats.Slipped))
	s.counter(cookiesDesc, float64(stats.Cookies))
	if stats.HasKernel {
		s.counter(kernelDesc, float64(stats.KernelDropped))
		s.gauge(blockedPrefixesDesc, float64(stats.HeldOff))
	}

	for _, x := range stats.XDP {
		s.gauge(xdpQueuesDesc, float64(x.Queues), x.Interface, x.Driver, x.Mode)
		s.counter(xdpDesc, float64(x.Taken), x.Interface, "taken")
		s.counter(xdpDesc, float64(x.Lost), x.Interface, "lost")
		s.counter(xdpDesc, float64(x.HeldOff), x.Interface, "held_off")
	}
	for by, n := range stats.Workers {
		s.gauge(workersDesc, float64(n), by)
	}

	s.counter(updatesDesc, float64(stats.Updates), "taken")
	s.counter(updatesDesc, float64(stats.UpdatesDropped), "dropped")
	s.slowQueries(&stats)
	s.taps(&stats)

	s.connections(&stats.TCP, tcpOpenDesc, tcpDesc)
	if stats.HasTLS {
		s.connections(&stats.TLS, tlsOpenDesc, tlsDesc)
		s.counter(tlsDesc, float64(stats.HandshakesFailed), "failed")
	}
	if stats.HasQUIC {
		s.connections(&stats.QUIC, quicOpenDesc, quicDesc)
		s.counter(quicDesc, float64(stats.QUICFailed), "failed")
	}
	if stats.HasHTTPS {
		s.connections(&stats.HTTPS, httpsOpenDesc, httpsDesc)
		s.counter(httpsDesc, float64(stats.HTTPSFailed), "failed")
	}

	s.ch <- latency(stats.Latency[:])
}

func (s sink) connections(t *server.TCPStats, open, total *prometheus.Desc) {
	s.gauge(open, float64(t.Open))
	s.counter(total, float64(t.Accepted), "accepted")
	s.counter(total, float64(t.Evicted), "evicted")
	s.counter(total, float64(t.Refused), "refused")
}

// latency converts counts to a histogram. counts[i] is the number of queries that took less than
// 2^i microseconds and at least half of that; the last count has no upper limit.
func latency(counts []uint64) prometheus.Metric {
	buckets := make(map[float64]uint64, len(counts))
	var total uint64
	var sum float64
	for i, n := range counts {
		total += n
		bound := float64(uint64(1)<<i) * time.Microsecond.Seconds()
		sum += float64(n) * bound * 3 / 4 // the middle of the bucket
		if i < len(counts)-1 {
			buckets[bound] = total
		}
	}
	return prometheus.MustNewConstHistogram(latencyDesc, total, sum, buckets)
}

func (s sink) status(st monitor.NodeStatus) {
	s.gauge(leaderDesc, boolValue(st.Role == "leader"))
	s.gauge(leaderKnownDesc, boolValue(st.Leader != ""))
	for _, role := range raftRoles {
		s.gauge(roleDesc, boolValue(st.Role == role), role)
	}

	s.gauge(voterDesc, boolValue(st.Voter))
	s.gauge(membersDesc, float64(st.Voters), "yes")
	s.gauge(membersDesc, float64(st.NonVoters), "no")
	s.gauge(epochDesc, float64(st.Epoch))

	if u := st.Upgrade; u != nil {
		s.gauge(upgradeDesc, float64(u.Ends.Unix()), u.BackTo)
		for _, feature := range u.Waits {
			s.gauge(delayedFeaturesDesc, 1, feature)
		}
	}

	s.gauge(termDesc, float64(st.Term))
	s.gauge(commitDesc, float64(st.Commit))
	s.gauge(divergedDesc, boolValue(st.Diverged > 0))
	s.gauge(excludedDesc, boolValue(st.LeftBehind > 0))
	s.gauge(configDesc, boolValue(st.ConfigDiffers != ""))
	s.gauge(diskErrorsDesc, float64(len(st.DiskErrors)))
	s.gauge(incompatibleZonesDesc, float64(st.IncompatibleZones))
	for writer, count := range st.ConflictCounts {
		s.gauge(conflictsDesc, float64(count), string(writer))
	}
	s.gauge(renamedFilesDesc, float64(len(st.Quarantined)))

	s.gauge(appliedDesc, float64(st.Applied))
	s.gauge(checkpointedDesc, float64(st.Checkpointed))
	s.gauge(logFirstDesc, float64(st.LogFirst))
	s.gauge(logLastDesc, float64(st.LogLast))
	s.gauge(stalenessDesc, st.Staleness)
	s.gauge(staleDesc, boolValue(st.Stale))
	s.gauge(silentDesc, boolValue(st.IsSilent))
	if st.Memory.Limit > 0 {
		s.gauge(memoryLimitDesc, float64(st.Memory.Limit))
		s.gauge(memoryNeededDesc, float64(st.Memory.Needed()))
	}
	s.gauge(zonesDesc, float64(st.Zones))
	s.gauge(deletedDesc, float64(st.DeletedZones))
	s.gauge(retainedBytesDesc, float64(st.RetainedBytes))

	if !st.CertificateExpires.IsZero() {
		s.gauge(certExpiryDesc, float64(st.CertificateExpires.Unix()), "node")
		s.gauge(certExpiryDesc, float64(st.CAExpires.Unix()), "ca")
	}
	if !st.QueryCertExpires.IsZero() {
		s.gauge(certExpiryDesc, float64(st.QueryCertExpires.Unix()), "query")
	}
	if !st.HTTPS.Expires.IsZero() {
		s.gauge(certExpiryDesc, float64(st.HTTPS.Expires.Unix()), "https")
	}
	if !st.HTTPCertExpires.IsZero() {
		s.gauge(certExpiryDesc, float64(st.HTTPCertExpires.Unix()), "http")
	}

	since := 0.0
	if !st.AnsweringSince.IsZero() {
		since = float64(st.AnsweringSince.UnixMilli()) / 1000
	}
	s.gauge(answeringDesc, since)
}

func (s sink) problems(list []monitor.Problem) {
	if list == nil {
		return
	}
	counts := map[[2]string]int{}
	for code, severity := range monitor.Codes() {
		counts[[2]string{code, string(severity)}] = 0
	}
	for i := range list {
		counts[[2]string{list[i].Code, string(list[i].Severity)}] += max(1, list[i].Omitted)
	}
	for labels, count := range counts {
		s.gauge(problemsDesc, float64(count), labels[:]...)
	}
}

func (s sink) stateMachine(st checkpoint.Stats) {
	s.counter(entriesDesc, float64(st.Entries))
	s.counter(changesDesc, float64(st.Changes))
	s.counter(refusedDesc, float64(st.Refused))
	s.counter(applyPanicsDesc, float64(st.Panics))
	s.counter(applyTimeDesc, st.ApplyTime.Seconds())
	s.counter(rewritesDesc, float64(st.Rewrites))
	s.counter(checkpointsDesc, float64(st.Checkpoints), "ok")
	s.counter(checkpointsDesc, float64(st.CheckpointErrors), "error")
	s.counter(checkpointTimeDesc, st.CheckpointTime.Seconds())
	s.gauge(uncheckpointedDesc, float64(st.Dirty))
	s.counter(snapshotsDesc, float64(st.SnapshotsOut), "out")
	s.counter(snapshotsDesc, float64(st.SnapshotsIn), "in")
	s.gauge(haltedDesc, boolValue(st.Halted != ""))
}

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
