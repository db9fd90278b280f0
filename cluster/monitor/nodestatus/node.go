// Package nodestatus contains the status that package monitor collects and has aliases for. Clients
// decode it without depending on Raft or Kerberos.
package nodestatus

import (
	"net"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/cluster/autorecords/alias"
	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/autorecords/reverse"
	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
)

// NodeStatus is the status that a node reports.
type NodeStatus struct {
	ID      string `json:"id"`
	Version string `json:"version,omitempty"`
	Release string `json:"release,omitempty"` // the same as Version

	Role   string `json:"role"`   // leader, follower, candidate, starting, unreachable
	Leader string `json:"leader"` // ID of the leader it knows; empty if unknown
	Voter  bool   `json:"voter"`
	ToVote bool   `json:"to_vote"` // it becomes a voter once it has caught up

	Witness bool `json:"witness,omitempty"` // it answers no queries, and leads only while no full node can

	OperatorAddr string `json:"operator_addr,omitempty"` // its operator_loc, if it has one

	Epoch     uint64 `json:"epoch"`      // incremented by each recovery of the cluster
	Voters    int    `json:"voters"`     // number of voters known to this node
	NonVoters int    `json:"non_voters"` // number of non-voters

	Term         uint64 `json:"term"`
	Commit       uint64 `json:"commit"`       // index
	Applied      uint64 `json:"applied"`      // index of the data it serves
	Checkpointed uint64 `json:"checkpointed"` // index of the data that is durable in its store
	LogFirst     uint64 `json:"log_first"`    // index of the oldest entry in its log
	LogLast      uint64 `json:"log_last"`
	LogStore     string `json:"log_store,omitempty"` // storage of the log: bolt or wal; empty: Raft is not running
	Lag          uint64 `json:"lag"`                 // number of committed entries that it has not applied

	LeftBehind uint64 `json:"left_behind,omitempty"` // epoch of a recovery that excluded this node; it serves older data
	// First known index at which its data differs from that of other nodes.
	Diverged uint64 `json:"diverged,omitempty"`
	// Highest supported feature level; 0: unknown.
	Level        uint16               `json:"level,omitempty"`
	ClusterLevel uint16               `json:"cluster_level,omitempty"` // feature level of the cluster
	Upgrade      *clusterinfo.Upgrade `json:"upgrade,omitempty"`       // unfinished upgrade, or nil
	// Time since the node last had all committed changes; -1 if never.
	Staleness        float64 `json:"staleness_seconds"`
	Stale            bool    `json:"stale"`            // longer than stale_limit
	IsSilent         bool    `json:"silent,omitempty"` // it answers all queries with SERVFAIL, since its data is outdated or stale
	QueriesPerSecond float64 `json:"queries_per_second"`
	Queries          uint64  `json:"queries"` // since start
	Zones            int     `json:"zones"`

	HoldsLostChanges bool `json:"holds_lost_changes,omitempty"` // it has diverged since it keeps changes that the leader has lost

	Duplicates     []string `json:"duplicates,omitempty"`      // describes processes with a copy of a member's data directory
	ListenerErrors []string `json:"listener_errors,omitempty"` // describes listeners whose host name has no usable address

	SecondCluster string `json:"second_cluster,omitempty"` // describes another cluster that counts it as a member
	LacksJoin     bool   `json:"lacks_join,omitempty"`     // with an empty disk, it would found a second cluster

	RefusedHosts []string `json:"refused_hosts,omitempty"` // describes hosts of the cluster that it keeps refusing
	IsReplaced   bool     `json:"replaced,omitempty"`      // the leader counts another host as this node
	IsCatchingUp bool     `json:"catching_up,omitempty"`   // it serves nothing until its data is complete
	HasMoved     bool     `json:"new_address,omitempty"`   // the cluster has not stored its raft_loc yet

	Delays  clusterinfo.Delays        `json:"delays,omitzero"`
	Content clusterinfo.ContentStatus `json:"content,omitzero"` // zero: not compared since the start

	// StalledSeconds contains, on the leader, the nodes that lack entries, with the time since their log last grew.
	StalledSeconds map[string]int `json:"stalled_seconds,omitempty"`

	Rcodes     map[string]float64 `json:"rcodes,omitempty"`              // responses per second, by rcode
	LatencyP50 float64            `json:"latency_p50_seconds,omitempty"` // processing time of a sample of the queries of the last minute
	LatencyP99 float64            `json:"latency_p99_seconds,omitempty"`

	Memory Memory `json:"memory,omitzero"`

	DeletedZones   int       `json:"deleted_zones,omitempty"`  // that can be restored
	RetainedBytes  uint64    `json:"kept_bytes,omitempty"`     // memory used by deleted zones and replaced content
	Clock          time.Time `json:"clock,omitzero"`           // the node's clock when it responded
	ClusterClock   time.Time `json:"cluster_clock,omitzero"`   // estimated time of most nodes; zero: not compared since the start
	AnsweringSince time.Time `json:"answering_since,omitzero"` // zero: not answering queries yet
	LastBackup     time.Time `json:"last_backup,omitzero"`     // scheduled, or requested since the start

	CertificateID  string               `json:"certificate_id,omitempty"` // as in the list of node certificates
	CertificateCA  string               `json:"certificate_ca,omitempty"` // its authority key identifier, hexadecimal
	CertificateDue time.Time            `json:"certificate_due,omitzero"` // start of the warnings about CertificateExpires
	TrustedCAs     int                  `json:"trusted_cas,omitempty"`
	TrustsOldCA    bool                 `json:"trusts_old_ca,omitempty"`
	CADue          time.Time            `json:"ca_due,omitzero"`
	ExpiringPeers  map[string]time.Time `json:"expiring_peers,omitempty"` // see consensus.Status

	Rekey *clusterinfo.Rekey `json:"rekey,omitempty"` // the latest one, or nil

	Alerts AlertStatus `json:"alerts,omitzero"`

	CertificateExpires time.Time `json:"certificate_expires,omitzero"` // of the cluster port; zero: not encrypted
	CAExpires          time.Time `json:"ca_expires,omitzero"`
	QueryCertExpires   time.Time `json:"query_certificate_expires,omitzero"` // of DNS over TLS, QUIC and HTTPS; zero: none
	HTTPCertExpires    time.Time `json:"http_certificate_expires,omitzero"`  // of http_loc, if separate
	HTTPCertDue        time.Time `json:"http_certificate_due,omitzero"`
	QueryCertDue       time.Time `json:"query_certificate_due,omitzero"` // time at which it should have been renewed

	Labels     map[string]string `json:"labels,omitempty"` // from the configuration
	QueryAddrs []string          `json:"query_addrs,omitempty"`
	TLSAddrs   []string          `json:"query_tls_addrs,omitempty"`
	QUICAddrs  []string          `json:"query_quic_addrs,omitempty"`
	HTTPSAddrs []string          `json:"query_https_addrs,omitempty"`
	XDP        []string          `json:"query_xdp,omitempty"` // interfaces on which queries bypass the kernel, with driver, mode and queues
	RaftAddr   string            `json:"raft_addr,omitempty"`
	HTTPS      HTTPSStatus       `json:"https,omitzero"`
	Web        string            `json:"web,omitempty"`   // URL of the web interface
	Error      string            `json:"error,omitempty"` // reason why it is unreachable, or a problem of the node

	DynDNS string `json:"dyndns,omitempty"` // URL of dyndns_loc

	PublicAddrs []string `json:"public_addrs,omitempty"` // at which clients query it; also known for most unreachable nodes
	// HasOnlyPodAddress means that it runs in a pod of the Helm chart, whose values give it no public address.
	HasOnlyPodAddress bool `json:"only_pod_address,omitempty"`
	// FrozenName is a name that cannot follow the nodes, since some have only the address of a pod. The leader reports it.
	FrozenName string `json:"frozen_name,omitempty"`
	// SilentPorts contains the public addresses of other nodes that no longer answer its queries, by node ID.
	SilentPorts map[string][]string `json:"silent_ports,omitempty"`
	// Links contains the connections of a voter to the other voters, only in the status of the whole cluster.
	Links map[string]clusterinfo.Link `json:"links,omitempty"`

	Failure      clusterinfo.Failure       `json:"failure,omitempty"`       // kind of Error if the node is unreachable
	JoinRequests []clusterinfo.JoinRequest `json:"join_requests,omitempty"` // reported by the leader: nodes that wait for approval

	// NeedsAdmission means that an unreachable node cannot vote until a leader admits it. If its
	// handshake fails, it is running, and that is the reason.
	NeedsAdmission bool `json:"needs_admission,omitempty"`

	DroppedPerSecond float64 `json:"dropped_per_second,omitempty"` // UDP packets lost in the last minute because buffers were full

	Conditions Conditions `json:"conditions,omitzero"` // only in the status of the whole cluster

	// Number of secondary zones whose last refresh failed; reported by the leader.
	NotRefreshed  int                 `json:"zones_not_pulled,omitempty"`
	RefreshErrors []secondary.Failure `json:"pull_errors,omitempty"` // the first of them

	// Number of signed secondary zones whose primary has other keys; reported by the leader.
	OtherKeys      int                       `json:"zones_with_other_keys,omitempty"`
	KeyDifferences []secondary.KeyDifference `json:"key_differences,omitempty"` // the first of them

	Behind []notify.LaggingSecondary `json:"secondaries_behind,omitempty"` // secondaries that lack changes; reported by the leader

	Unaudited []notify.UnauditedSecondary `json:"secondaries_unaudited,omitempty"` // reported by the leader

	SecretID string `json:"secret_id,omitempty"` // identifies the secret in use; "none": no file; empty: not reported
	// SecretFiles identifies the secrets in all its files, and PreviousSecrets those that the cluster has not retired yet.
	SecretFiles     []string `json:"secret_files,omitempty"`
	PreviousSecrets []string `json:"previous_secrets,omitempty"`
	NewSecrets      []string `json:"new_secrets,omitempty"` // those in SecretFiles that the cluster has never chosen
	// Number of signed zones whose keys it cannot decrypt, so that another node must become the
	// leader.
	KeysClosed int `json:"zone_keys_closed,omitempty"`

	// ZoneFaults lists problems found in signed zones, which make resolvers reject them or would
	// have done so. The list may be incomplete.
	ZoneFaults []signer.Finding `json:"zone_faults,omitempty"`

	// Number of zones that secondaries may refuse due to their content; reported by the leader.
	IncompatibleZones int               `json:"zones_unfit,omitempty"`
	Left              map[string]string `json:"left,omitempty"`           // see consensus.Status
	FormerServers     []FormerServer    `json:"former_servers,omitempty"` // reported by the leader: name servers at hosts in Left

	Moved        map[string]string `json:"moved,omitempty"`         // reported by the leader: IDs of members, by former public address
	MovedServers []MovedServer     `json:"moved_servers,omitempty"` // reported by the leader: name servers at these addresses

	OutdatedMNAMEs []OutdatedMNAME `json:"outdated_mnames,omitempty"` // reported by the node that collects the status of all nodes

	MoreOutdatedMNAMEs int `json:"more_outdated_mnames,omitempty"`

	Findings ZoneFindings `json:"zone_findings,omitzero"` // reported by the leader

	Incompatible []IncompatibleRRset `json:"unfit,omitempty"` // one record of each of the first such zones

	AliasErrors   []alias.UnresolvedTarget `json:"alias_errors,omitempty"`   // ALIAS targets without addresses; reported by the leader
	AliasesFailed int                      `json:"aliases_failed,omitempty"` // total number

	ReverseErrors []reverse.OutdatedZone `json:"reverse_errors,omitempty"` // zones with outdated PTR records; reported by the leader
	ReverseFailed int                    `json:"reverse_failed,omitempty"` // total number

	// Reported by the leader: names whose POOL or ALIAS could not update their addresses.
	Outdated      []poolcheck.Outdated `json:"outdated_addresses,omitempty"`
	OutdatedNames int                  `json:"outdated_names,omitempty"` // the number of all such names

	UnhealthyPools     []poolcheck.UnhealthyPool `json:"unhealthy_pools,omitempty"`      // from the leader: pools without a healthy address
	UnhealthyPoolCount int                       `json:"unhealthy_pool_count,omitempty"` // the number of all such pools

	Conflicts      []Conflict             `json:"conflicts,omitempty"`       // from the leader: the first of each limited writer
	ConflictCounts map[record.OwnerID]int `json:"conflict_counts,omitempty"` // the number of all of them, by writer

	// ApplyPanics is the number of changes refused because of a bug since the node started.
	ApplyPanics uint64 `json:"apply_panics,omitempty"`
	// IDs of expired unconfirmed changes that could not be reverted yet; reported by the leader.
	NotUndone []string `json:"trials_not_undone,omitempty"`

	// PartlyUndone maps the IDs of unconfirmed changes that were partly undone to the effects that
	// remain. The leader reports it.
	PartlyUndone map[string]string `json:"trials_partly_undone,omitempty"`

	// time since which health checks cannot update pools for lack of a leader; zero: they can
	ChecksPaused time.Time `json:"checks_paused,omitzero"`

	ConfigDiffers string `json:"config_differs,omitempty"` // how the configuration file differs from the active configuration

	DiskErrors  []string                  `json:"troubles,omitempty"`  // write errors of its disk, while it continues to answer queries
	Quarantined []clusterinfo.Quarantined `json:"set_aside,omitempty"` // damaged or foreign files renamed since the start
}

// RaftHost returns the host of the node's cluster port: an address or a name.
func (n *NodeStatus) RaftHost() string {
	host, _, _ := net.SplitHostPort(n.RaftAddr)
	return host
}

// ClientAddrs returns the public addresses of the node. If the status lacks them,
// they follow from the listeners, and from host: the addresses of RaftHost, if that is a name.
func (n *NodeStatus) ClientAddrs(host ...netip.Addr) []netip.AddrPort {
	if len(n.PublicAddrs) > 0 || n.HasOnlyPodAddress {
		return addressbook.ParseListeners(n.PublicAddrs)
	}
	return addressbook.Host{RaftLoc: n.RaftAddr, Resolved: host, Listeners: addressbook.ParseListeners(n.QueryAddrs)}.Public()
}

// UpdateAddrs returns those of ClientAddrs that can be addresses of an MNAME. Clients that look up
// the MNAME run on other hosts, and use port 53.
func (n *NodeStatus) UpdateAddrs(host ...netip.Addr) (out []netip.Addr) {
	const dnsPort = 53
	for _, at := range n.ClientAddrs(host...) {
		if at.Port() == dnsPort && !at.Addr().IsLoopback() {
			out = append(out, at.Addr())
		}
	}
	return out
}
