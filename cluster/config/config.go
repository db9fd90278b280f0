// Package config reads cluster-config.json: the nodes of a cluster, their listen addresses, and the
// settings they share.
//
// It defines the format, the defaults and the validation rules. All problems in a file are reported
// at once, each with its path, its value and an example.
//
// The package opens no sockets and must not import any Eider package except store/util/usertext.
package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Default values.
const (
	DefaultCluster = "eider"
	// DefaultUpgradeAfter allows a week of regular use before a downgrade becomes impossible.
	DefaultUpgradeAfter = 7 * 24 * time.Hour
	// DefaultWorkerNice makes a worker that shares a CPU with one busy thread wait a tenth of the
	// time instead of half.
	DefaultWorkerNice = -10
	DefaultID         = "0"
	DefaultRaftLoc    = "127.0.0.1:4321"
	DefaultQueryLoc   = "127.0.0.1:10053"
	DefaultDataDir    = "./eider-data" // for the default configuration
	DataDirParent     = "eider-data"   // otherwise eider-data/<id> in the working directory
	AdminSocketName   = "admin.sock"   // in the data directory
	SecretFileName    = "secret.key"   // in the data directory, for the default configuration
)

// Limits of the file.
const (
	// MaxFile is the maximum file size in bytes. 100 nodes need 20 KB.
	MaxFile = 1 << 20
	// MinBackupEvery prevents a typo from causing continuous backups.
	MinBackupEvery = time.Second
	// MaxNodes is the maximum number of nodes. More than a dozen voters only slow Raft down.
	MaxNodes = 100
	// MaxID is the maximum length of a node ID or cluster name in bytes. Both are sent in every
	// handshake.
	MaxID = 63
	// MaxSocketPath is the maximum length of a Unix socket path in bytes. Including the final zero,
	// sun_path has 108 bytes on Linux and 104 on macOS and the BSDs.
	MaxSocketPath = 103
	// MaxLabels is the maximum number of labels of a node.
	MaxLabels = 64
	// MaxLabel is the maximum length of a label's name or value in bytes.
	MaxLabel = 256
	// MaxJoin is the maximum number of join addresses.
	MaxJoin = 32
	// MaxResolvers is the maximum number of resolvers. They are tried in order.
	MaxResolvers = 8
	// MaxPrefixes is the maximum length of a prefix list. Longer lists belong in a firewall.
	MaxPrefixes = 1024
)

// Config is a cluster-config.json with all defaults filled in. It is immutable once loaded and safe
// for concurrent use.
type Config struct {
	Cluster  string // name of the cluster
	Nodes    []Node // sorted by SortIDs
	AutoZone bool   // adding a record outside all zones creates a zone
	// NoAutoZone means that auto_zone is false instead of unset, in which case a legacy zone file
	// would enable it.
	NoAutoZone bool
	AutoJoin   bool // admit nodes with a valid certificate automatically; requires TLS
	Plaintext  bool // allow an unencrypted cluster port on other addresses than loopback
	// CAFile contains the CA certificates for mutual TLS on the cluster port and on TCP admin
	// ports. If it is empty, they are unencrypted and limited to loopback.
	CAFile string
	// Join lists nodes of a cluster to join, as host:port. If it is set, the node does not
	// bootstrap a cluster alone.
	Join []string
	// Expect is the number of nodes, found through Join, that are required to bootstrap the
	// cluster. If it is 0, the nodes in Nodes bootstrap it.
	Expect int
	// NoBootstrap means that an empty node founds a cluster only on request of `eider setup`.
	NoBootstrap bool
	// HTTPAuth enables TLS on http_loc and restricts metrics to operators and tokens.
	HTTPAuth bool
	// HTTPPlaintext allows the API over plain HTTP on other addresses than loopback, for a proxy
	// that terminates TLS.
	HTTPPlaintext bool
	// SecretFile contains the secret that seals TSIG keys. It must be the same on all nodes.
	// Without it, keys cannot be stored.
	SecretFile   string
	SecondFactor string // users who need a second factor: FactorAdmins, FactorEveryone, or empty for none
	OpenID       OpenID
	// PrimaryCAFile contains the CA certificates for zone transfers from primaries over TLS. The
	// default is the system's.
	PrimaryCAFile string
	QueryACL      QueryACL
	// Resolvers resolve ALIAS targets and the name servers of parent zones. The default is the
	// system's.
	Resolvers  []netip.AddrPort
	CheckAllow []CheckTarget // additional targets that health checks may probe
	// UpgradeAfter is the time for which all nodes must run a newer release before the feature
	// level is raised, which prevents downgrades. The leader's value applies.
	UpgradeAfter time.Duration
	Backup       Backup
	TopQueries   TopQueries
	Timeouts     Timeouts
	Limits       Limits

	source *object // the file that Load has read, which shows the keys that are set; may be nil
}

// Node is the configuration of one node.
type Node struct {
	ID      string
	RaftLoc string // host:port at which other nodes reach the cluster port
	// RaftListen is the listen address of the cluster port if it differs from RaftLoc, for example
	// behind NAT or a proxy, or in a container.
	RaftListen    string
	QueryLoc      []string       // host:port for DNS over UDP and TCP; an empty host means all addresses
	ProxyFrom     []netip.Prefix // proxies that must use the PROXY protocol
	HTTPProxyFrom []netip.Prefix // reverse proxies that name the clients of HTTP requests
	QueryTLSLoc   []string       // host:port for DNS over TLS
	QueryQUICLoc  []string       // host:port for DNS over QUIC
	QueryHTTPSLoc []string       // host:port for DNS over HTTPS
	QueryCert     string         // certificate and key files for these three transports
	QueryKey      string
	QueryXDP      []string // network interfaces on which UDP queries bypass the kernel's network stack
	AdminLoc      string   // path of a Unix socket, or host:port
	OperatorLoc   string   // host:port for remote operators, over TLS; optional
	HTTPCert      string   // certificate and key files for HTTPLoc and DynDNSLoc; optional
	HTTPKey       string
	HTTPLoc       string // host:port for metrics and health; optional
	DynDNSLoc     string // host:port for the DynDNS2 protocol alone; optional
	ExternalURL   string // URL of HTTPLoc behind a reverse proxy; optional
	DataDir       string
	RaftDir       string // directory of the Raft log; defaults to DataDir
	LogStore      string // LogBolt or LogWAL; defaults to LogWAL
	AuditFile     string // audit log; defaults to the node's log
	CertFile      string // certificate and key files for the cluster port; empty without TLS
	KeyFile       string
	Voter         bool
	Witness       bool // votes and stores all data, answers no queries, and leads only while no full node can
	Labels        map[string]string
	Stale         Stale
	Dnstap        Dnstap

	PublicAddrs []netip.AddrPort // at which clients query the node; by default they follow from QueryLoc and RaftLoc
	SourceAddrs []netip.Addr     // of NOTIFY messages and requests to primaries, at most one per family; optional
}

// Stale defines how a node answers after a long time without contact to a leader.
type Stale struct {
	Limit  time.Duration // time until answers are stale; 0 means never, unless Expire is set
	Expire bool          // use the EXPIRE value of each zone's SOA as the limit
	Answer string        // StaleAnswer, StaleEDE or StaleServfail
}

// Storage engines for Raft log entries. With both, the term and vote are stored in a bbolt file.
const (
	LogBolt = "bolt" // a bbolt file
	LogWAL  = "wal"  // append-only segments, with one sync per append
)

// Responses from stale data.
const (
	StaleAnswer   = "answer"   // unchanged
	StaleEDE      = "ede"      // with EDE 3, Stale Answer (RFC 8914)
	StaleServfail = "servfail" // SERVFAIL with EDE 24, Invalid Data
	staleExpire   = "expire"   // value of stale_limit that sets Stale.Expire
)

// Backup is the schedule of each node's local backups.
type Backup struct {
	Dir   string // as configured: empty for DefaultBackupDir, or BackupOff; see DirOf
	Every time.Duration
	Keep  int // number of backups to retain per node
}

const (
	// DefaultBackupDir is the directory for backups in the data directory.
	DefaultBackupDir = "backups"
	// BackupOff is the value of backup.dir that turns backups off.
	BackupOff = "off"
)

func defaultBackup() Backup { return Backup{Every: 24 * time.Hour, Keep: 7} }

// DirOf returns the directory for the backups of a node with a data directory, or "" if they are off.
func (b Backup) DirOf(dataDir string) string {
	switch b.Dir {
	case BackupOff:
		return ""
	case "":
		return filepath.Join(dataDir, DefaultBackupDir)
	}
	return b.Dir
}

// Timeouts are the Raft timeouts. They must be the same on all nodes.
type Timeouts struct {
	Propose     time.Duration // for changes without a deadline
	Heartbeat   time.Duration // time without contact to the leader until a follower starts an election
	Election    time.Duration // time until a candidate retries an election
	LeaderLease time.Duration // time without a quorum until the leader steps down
	Commit      time.Duration // maximum delay until idle followers learn of a commit
}

// Limits are the resource limits of each node.
type Limits struct {
	UDPSize        int  // maximum UDP response size in bytes (RFC 9715 section 3.2 recommends 1232 to 1400)
	TCPConnections int  // DNS connections over TCP, in total
	TCPPerClient   int  // DNS connections over TCP per client address
	Transfers      int  // concurrent outgoing zone transfers (AXFR, IXFR)
	TransferRate   int  // bytes per second for all outgoing transfers; 0 means unlimited
	NotifyRate     int  // NOTIFYs per second to one address
	RefreshMemory  int  // bytes of memory for all incoming transfers
	Workers        int  // number of UDP workers, and of TCP workers; 0 means one per CPU
	WorkerNice     int  // added to the nice value of workers; 0 leaves it unchanged
	TuneThreads    bool // raise the scheduling priority of workers

	TrailingEntries int // log entries retained for lagging nodes, which otherwise need a snapshot
	SnapshotEntries int // maximum number of log entries between compactions

	VerifyEvery time.Duration // interval between verifications of the store file, and between comparisons of data

	DeletedFor    time.Duration // retention of deleted zones; 0 disables it; the leader's value applies
	DeletedMemory int           // maximum bytes for deleted zones and for versions replaced by loads

	// Limits for the leases that DNS UPDATE clients request (RFC 9664).
	UpdateLeaseMin, UpdateLeaseMax, UpdateKeyLeaseMax time.Duration

	RRL       int            // identical UDP responses per second and client prefix (/24, /56); 0 means unlimited
	RRLSlip   int            // every nth response over the limit is sent truncated; 0 means none
	RRLExempt []netip.Prefix // clients exempt from RRL
}

// QueryACL restricts which clients may query. The longest matching prefix decides, and Deny wins a
// tie. Other addresses are allowed only if Allow is empty.
type QueryACL struct {
	Allow []netip.Prefix
	Deny  []netip.Prefix
}

// Lease returns the effective leader lease. A follower that detects the leader's failure can start
// an election immediately only if the lease is shorter than the heartbeat timeout. Equal values
// remain valid, and result from setting only "heartbeat": "500ms", so the lease is then shortened
// by a millisecond.
func (t Timeouts) Lease() time.Duration {
	if t.LeaderLease == t.Heartbeat {
		return t.LeaderLease - time.Millisecond
	}
	return t.LeaderLease
}

func defaultTimeouts() Timeouts {
	return Timeouts{
		Propose:     2 * time.Second,
		Heartbeat:   750 * time.Millisecond,
		Election:    750 * time.Millisecond,
		LeaderLease: 500 * time.Millisecond,
		Commit:      50 * time.Millisecond,
	}
}

func defaultLimits() Limits {
	return Limits{
		UDPSize:           1232,
		TCPConnections:    1024,
		TCPPerClient:      64,
		Transfers:         16,
		TransferRate:      64 << 20,
		RefreshMemory:     2560 << 20,
		NotifyRate:        defaultNotifyRate,
		WorkerNice:        DefaultWorkerNice,
		TuneThreads:       true,
		TrailingEntries:   20_480,
		SnapshotEntries:   8192,
		VerifyEvery:       time.Hour,
		DeletedFor:        30 * 24 * time.Hour,
		DeletedMemory:     256 << 20,
		UpdateLeaseMin:    defaultLeaseMin,
		UpdateLeaseMax:    defaultLeaseMax,
		UpdateKeyLeaseMax: defaultKeyLeaseMax,
		RRL:               200,
		RRLSlip:           1,
		RRLExempt:         []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")},
	}
}

// allowAll returns the default ACL. Its lists are empty but not nil, like those parsed from a file.
func allowAll() QueryACL { return QueryACL{Allow: []netip.Prefix{}, Deny: []netip.Prefix{}} }

// Default returns the configuration that is used without a file: one node on loopback.
func Default() *Config {
	return &Config{
		Cluster: DefaultCluster,
		Nodes: []Node{{
			ID:       DefaultID,
			RaftLoc:  DefaultRaftLoc,
			QueryLoc: []string{DefaultQueryLoc},
			AdminLoc: filepath.Join(DefaultDataDir, AdminSocketName),
			DataDir:  DefaultDataDir,
			Voter:    true,
		}},
		QueryACL: allowAll(), UpgradeAfter: DefaultUpgradeAfter,
		SecretFile: filepath.Join(DefaultDataDir, SecretFileName),
		Backup:     defaultBackup(),
		Timeouts:   defaultTimeouts(),
		Limits:     defaultLimits(),
	}
}

// Load reads the file at path. If the content is invalid, the error is an *Error.
func Load(path string) (*Config, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read the cluster configuration: %w", err)
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, MaxFile+1))
	if err != nil {
		return nil, fmt.Errorf("read the cluster configuration: %w", err)
	}
	if len(data) > MaxFile {
		return nil, fmt.Errorf("read the cluster configuration: %s is larger than %d bytes", path, MaxFile)
	}
	return parse(data, path)
}

// Node returns the node with the given ID. The error lists the valid IDs.
func (c *Config) Node(id string) (Node, error) {
	for _, n := range c.Nodes {
		if n.ID == id {
			return n, nil
		}
	}
	return Node{}, fmt.Errorf("nodes: unknown node %q; configured nodes: %s", id, strings.Join(quoteAll(c.IDs()), ", "))
}

// RaftBind returns the listen address of the cluster port.
func (n Node) RaftBind() string { return cmp.Or(n.RaftListen, n.RaftLoc) }

// LogDir returns the directory of the Raft log, given the node's data directory.
func (n Node) LogDir(dataDir string) string { return cmp.Or(n.RaftDir, dataDir) }

// LogEngine returns LogStore or its default.
func (n Node) LogEngine() string { return cmp.Or(n.LogStore, LogWAL) }

// TLS reports whether the cluster port uses TLS.
func (c *Config) TLS() bool { return c.CAFile != "" }

// IDs returns the IDs of all nodes, in order.
func (c *Config) IDs() []string {
	ids := make([]string, len(c.Nodes))
	for i, n := range c.Nodes {
		ids[i] = n.ID
	}
	return ids
}

// CheckJoin validates Join and Expect, which flags may have overridden.
func (c *Config) CheckJoin() error {
	if err := checkJoin(c.Join); err != nil {
		return fmt.Errorf("join: %w", err)
	}
	if c.Expect > 0 && len(c.Join) == 0 {
		return errors.New("expect: requires \"join\", the addresses of the other nodes; for example [\"eider.default.svc:4321\"]")
	}
	return nil
}

// Voters returns the number of voters.
func (c *Config) Voters() int {
	voters := 0
	for _, n := range c.Nodes {
		if n.Voter {
			voters++
		}
	}
	return voters
}

// Warnings describes settings that are valid but not recommended.
func (c *Config) Warnings() []string {
	var out []string
	if v := c.Voters(); v%2 == 0 {
		out = append(out,
			fmt.Sprintf("%d voters: an even number tolerates no more failures than %d would; add one voter, or set \"voter\": false on one",
				v, v-1))
	}
	if v := c.Voters(); v > 7 {
		out = append(out,
			fmt.Sprintf("%d voters: every change waits for %d of them; 5 voters and \"voter\": false on the rest are faster and as safe",
				v, v/2+1))
	}
	if t := c.Timeouts; t.LeaderLease == t.Heartbeat {
		out = append(out,
			fmt.Sprintf("timeouts.leader_lease equals timeouts.heartbeat (\"%v\"), which would delay failover; "+
				"using \"%v\", set it to that or less",
				t.Heartbeat, t.Lease()))
	}
	if c.Plaintext {
		out = append(out, "\"plaintext\" is true: anyone with access to the cluster port or its traffic can read and change all data")
	}
	return out
}

// Error lists all problems in a file.
type Error struct {
	File     string
	Problems []string
}

func (e *Error) Error() string {
	if len(e.Problems) == 1 {
		return fmt.Sprintf("%s: %s", e.File, e.Problems[0])
	}
	return fmt.Sprintf("%s: %d problems:\n  %s", e.File, len(e.Problems), strings.Join(e.Problems, "\n  "))
}

// IsProblem reports whether err is caused by the content of a configuration.
func IsProblem(err error) bool {
	var e *Error
	return errors.As(err, &e) || errors.Is(err, errPlainText)
}

// SortIDs sorts node IDs: first numbers by value, then the others as strings.
func SortIDs(ids []string) { slices.SortFunc(ids, compareIDs) }

func compareIDs(a, b string) int {
	rank := func(id string) uint64 {
		if n, err := strconv.ParseUint(id, 10, 32); err == nil {
			return n
		}
		return math.MaxUint64
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), strings.Compare(a, b))
}

func quoteAll(list []string) []string {
	out := make([]string, len(list))
	for i, s := range list {
		out[i] = strconv.Quote(s)
	}
	return out
}

const (
	maxPublicAddrs = 16
	publicExample  = `["192.0.2.1", "[2001:db8::1]:5353"]`
	sourceExample  = `["192.0.2.53", "2001:db8::53"]`
)

func publicAddrsValue(to *[]netip.AddrPort) value {
	return listValue(to, maxPublicAddrs, "addresses", publicExample, func(text string) (netip.AddrPort, error) {
		at, err := parseResolver(text)
		if err != nil || !isHostAddress(at.Addr()) {
			return at, fmt.Errorf("%s is not the IP address of a host, with an optional port; for example %s",
				describe(text), publicExample)
		}
		return at, nil
	})
}

func sourceAddrsValue(to *[]netip.Addr) value {
	return listValue(to, 2, "addresses", sourceExample, func(text string) (netip.Addr, error) {
		addr, err := netip.ParseAddr(text)
		if err != nil || !isHostAddress(addr) {
			return addr, fmt.Errorf("%s is not the IP address of a host, without a port; for example %s", describe(text), sourceExample)
		}
		return addr, nil
	}).then(func(d *decoder, path string) {
		if addrs := *to; len(addrs) == 2 && addrs[0].Is4() == addrs[1].Is4() {
			d.problem("%s: %q has two addresses of one family; for example %s", path, addrs, sourceExample)
		}
	})
}

func isHostAddress(a netip.Addr) bool {
	return (a.IsGlobalUnicast() || a.IsLoopback()) && a == a.Unmap().WithZone("")
}
