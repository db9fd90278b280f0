package nodestatus

import (
	"fmt"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// MaxAffected is the maximum number of zones or pools with one condition in a short status.
const MaxAffected = 20

// AffectedZones names the zones and pools behind the numbers in Conditions.
type AffectedZones struct {
	Standby   AffectedList `json:"standby,omitzero"`
	Disputed  AffectedList `json:"disputed,omitzero"`
	Expired   AffectedList `json:"expired,omitzero"`
	Empty     AffectedList `json:"empty,omitzero"`
	Catalogs  AffectedList `json:"catalogs,omitzero"`
	Leases    AffectedList `json:"leases,omitzero"`
	WrongDS   AffectedList `json:"wrong_ds,omitzero"`
	Expiring  AffectedList `json:"expiring,omitzero"` // with the first expiration of a signature
	Waiting   AffectedList `json:"waiting,omitzero"`  // with the time since which a key rollover waits
	LastValid string       `json:"last_valid,omitempty"`

	WrongDelegation AffectedList `json:"wrong_delegation,omitzero"` // has no number in Conditions
	RevokedDS       AffectedList `json:"revoked_ds,omitzero"`       // has none either
	Unprobed        AffectedList `json:"unprobed,omitzero"`         // has none either
	Unfinished      AffectedList `json:"unfinished,omitzero"`       // by a restore; has none either

	// Refused has the zones whose new versions are refused, if their signatures expire soon. LastValid
	// names the first of them.
	Refused AffectedList `json:"refused,omitzero"`
}

// AffectedList contains the zones or pools with a condition; in a short status, only the first.
type AffectedList struct {
	First []Affected `json:"first"`
	Total int        `json:"total"`
}

// Affected is a zone, or a pool in it.
type Affected struct {
	Zone string    `json:"zone"`
	Name string    `json:"name,omitempty"` // of a pool
	Time time.Time `json:"time,omitzero"`
}

// Conditions contains the inputs of Problems that are too expensive to collect for each request of
// a node's status. Zero values mean that nothing is wrong.
type Conditions struct {
	// Pending means that the node has just started to examine itself, so that most fields are missing.
	Pending bool `json:"pending,omitempty"`

	FullDisks          []FullDisk `json:"full_disks,omitempty"`
	LowDisks           []FullDisk `json:"low_disks,omitempty"`          // not yet full
	BackupError        string     `json:"backup_error,omitempty"`       // of the last scheduled backup
	KeptBackups        []string   `json:"kept_backups,omitempty"`       // paths of backups with data that the node had lost
	CertificateErrors  []string   `json:"certificate_errors,omitempty"` // why certificate files are not in use
	DnstapDisconnected bool       `json:"dnstap_disconnected,omitempty"`
	QueryPanics        uint64     `json:"query_panics,omitempty"` // since the start

	FailedJobs      map[string]string `json:"failed_jobs,omitempty"`      // why background jobs fail or hang, by name
	DescriptorError string            `json:"descriptor_error,omitempty"` // why the node cannot open files and connections

	Tokens []tokens.Token `json:"expiring_tokens,omitempty"` // see ExpiringTokens
	// Operators maps the operators who have connected since the start to the latest expiration of
	// their certificates.
	Operators map[string]time.Time `json:"operators,omitempty"`
	// OperatorsDue contains the earliest time at which each of these is reported.
	OperatorsDue map[string]time.Time `json:"operators_due,omitempty"`

	Settings *config.SettingsReport `json:"settings,omitempty"`

	UnmatchableRules     []UnmatchableRule `json:"unmatchable_rules,omitempty"`
	MoreUnmatchableRules int               `json:"more_unmatchable_rules,omitempty"`
	// ProxyRules are the numbers of the first access rules that match all clients of a reverse proxy.
	ProxyRules []int `json:"proxy_rules,omitempty"`

	KeyOutcomes []access.KeyOutcome `json:"key_outcomes,omitempty"` // of the DNS updates that this node has received

	Secret access.SecretState `json:"secret_file,omitzero"`

	StolenKeys      int      `json:"stolen_keys,omitempty"`       // number of those that are neither replaced nor accepted
	StolenKeyLabels []string `json:"stolen_key_labels,omitempty"` // of the first ones

	UndecryptableKeytabs int                    `json:"undecryptable_keytabs,omitempty"` // number of entries
	KerberosFailures     []access.RefusedClient `json:"kerberos_failures,omitempty"`

	ExpiredZones     int `json:"expired_zones,omitempty"`       // zones that return SERVFAIL
	EmptyPrimaries   int `json:"empty_primaries,omitempty"`     // those that became primary without records
	BlockedCatalogs  int `json:"blocked_catalogs,omitempty"`    // invalid catalogs, held removals and ignored members
	PoolsInLastGroup int `json:"pools_in_last_group,omitempty"` // pools whose other groups have no healthy address
	DisputedChecks   int `json:"disputed_checks,omitempty"`     // addresses on whose health the nodes disagree
	OverdueLeases    int `json:"overdue_leases,omitempty"`      // reported by the leader
	WrongDS          int `json:"wrong_ds,omitempty"`            // zones with a DS that matches no key

	SignaturesExpire time.Time `json:"signatures_expire,omitzero"`  // first expiration in zones whose renewal is overdue
	LastValidExpires time.Time `json:"last_valid_expires,omitzero"` // the same in zones whose new versions are refused
	// RolloverWait is the longest time, in seconds, for which a key rollover has waited for anything
	// other than caches.
	RolloverWait float64 `json:"rollover_wait_seconds,omitempty"`

	Affected AffectedZones `json:"affected,omitzero"`

	Secondaries []SecondaryFinding `json:"secondary_findings,omitempty"` // reported by the leader
}

// SecondaryFinding is a problem with connected secondaries or their catalogs.
type SecondaryFinding struct {
	Code    string `json:"code"`
	Zone    string `json:"zone"`
	Subject string `json:"subject,omitempty"` // empty: the zone
	Cause   string `json:"cause"`
	Next    string `json:"next"`
	More    int    `json:"more,omitempty"` // number of further findings with this code that are omitted
}

// AlertStatus contains the numbers of the targets of alerts, and the deliveries that fail at one node.
type AlertStatus struct {
	Targets    int            `json:"targets,omitempty"`    // that get messages
	Heartbeats int            `json:"heartbeats,omitempty"` // that the leader calls
	Paused     int            `json:"paused,omitempty"`     // of either kind; the other numbers omit them
	Failures   []AlertFailure `json:"failures,omitempty"`
}

// AlertFailure is a target whose last delivery has failed.
type AlertFailure struct {
	ID    string `json:"id"`
	Host  string `json:"host"`
	Error string `json:"error"` // contains neither the URL nor text of the target
}

// FullDisk is a directory of a node that lacks space.
type FullDisk struct {
	Dir  string `json:"dir"`
	Free uint64 `json:"free_bytes"`
}

// Conflict is a name that a writer with an access rule for its own records could not change.
type Conflict struct {
	Writer record.OwnerID `json:"writer"`
	Zone   string         `json:"zone"`
	Name   string         `json:"name"`
	Type   string         `json:"type,omitempty"` // empty if the writer tried to remove the name
	Last   time.Time      `json:"last"`           // time of the last attempt
	Why    string         `json:"why"`
	Remedy string         `json:"remedy"`
}

// FormerServer is a name server in the NS records of a zone whose node has left the cluster.
// Resolvers still query it.
type FormerServer struct {
	Node   string `json:"node"`
	Zone   string `json:"zone"`
	Server string `json:"server"`
}

// HTTPSStatus is the state of `eider https` at one node. Serve is empty if it is disabled.
type HTTPSStatus struct {
	Revision  uint64 `json:"revision,omitempty"` // of the settings in use
	Name      string `json:"name,omitempty"`
	Serve     string `json:"serve,omitempty"` // web, dyndns or none
	Port      string `json:"port,omitempty"`
	Allow     string `json:"allow,omitempty"` // prefixes, separated by commas; empty: all clients
	Directory string `json:"directory,omitempty"`
	ClusterCA bool   `json:"cluster_ca,omitempty"`

	Ready       bool   `json:"ready"`               // the node serves the certificate that the settings describe
	URL         string `json:"url,omitempty"`       // empty unless the listener is open, and has a certificate
	UsesFile    bool   `json:"uses_file,omitempty"` // the listener uses http_cert_file
	ListenError string `json:"listen_error,omitempty"`

	Issued     time.Time `json:"issued,omitzero"` // this field and the next describe the ordered certificate
	Expires    time.Time `json:"expires,omitzero"`
	NextOrder  time.Time `json:"next_order,omitzero"`
	Step       string    `json:"step,omitempty"` // of a running order
	OrderError string    `json:"order_error,omitempty"`

	NameLacksAddress    bool `json:"name_lacks_address,omitempty"`
	FileLacksName       bool `json:"file_lacks_name,omitempty"`       // http_cert_file is not valid for Name
	DNSLacksCertificate bool `json:"dns_lacks_certificate,omitempty"` // encrypted DNS has no files, and HTTPS is disabled

	// FullListeners are the addresses of the HTTP listeners, also of http_loc and dyndns_loc, that have
	// refused or evicted connections in the last minutes, separated by commas.
	FullListeners string `json:"full_listeners,omitempty"`
}

// IncompatibleRRset is an RRset because of which secondaries may refuse the whole zone. Some are refused only
// by PowerDNS. Others were stored by an earlier release, transferred from a primary or loaded
// leniently.
type IncompatibleRRset struct {
	Zone string `json:"zone"`
	Name string `json:"owner"`
	Type string `json:"type"`
	Why  string `json:"why"`
	// NoAddress means that the primary computes addresses from this record, and Eider cannot: the
	// name has no address.
	NoAddress bool `json:"no_address,omitempty"`
}

// MovedServer is a name server or MNAME with an address that a member no longer has.
type MovedServer struct {
	Node    string `json:"node"`
	Zone    string `json:"zone"` // contains the address record
	Server  string `json:"server"`
	Address string `json:"address"`
}

// OutdatedMNAME is a zone that accepts DNS updates, but whose MNAME does not have exactly the
// addresses of the nodes.
type OutdatedMNAME struct {
	Zone    string `json:"zone"`
	MNAME   string `json:"mname"`
	Node    string `json:"node"`           // a node that the addresses lack
	Left    bool   `json:"left,omitempty"` // instead, they include Node, which has left the cluster
	Command string `json:"command"`        // solves the problem

	// OtherNodes lists the further nodes that the addresses lack, as text for messages.
	OtherNodes string `json:"other_nodes,omitempty"`
}

// ZoneFindings contains what is wrong with the records of zones, and what lists of the status omit.
type ZoneFindings struct {
	First []diagnose.Finding `json:"first,omitempty"`
	More  map[string]int     `json:"more,omitempty"` // number of further ones, by the code of the problem

	// IsIncomplete reports that the leader has not examined all zones in its term.
	IsIncomplete bool `json:"incomplete,omitempty"`
}

// UnmatchableRule is an access rule that cannot work, for example because it names a missing view.
type UnmatchableRule struct {
	ID    int    `json:"id"`
	Cause string `json:"cause"`
	Next  string `json:"next,omitempty"` // how to make it work; empty: it has a name that matches nothing
}

// AddIf adds a zone or pool if it has the condition.
func (l *AffectedList) AddIf(hasCondition bool, a Affected) {
	if !hasCondition {
		return
	}
	l.Total++
	l.First = append(l.First, a)
}

func (f FormerServer) String() string {
	cause, command := DescribeFormerServer(f)
	return cause + ": " + command
}

// DescribeFormerServer returns the problem, and the command that solves it.
func DescribeFormerServer(f FormerServer) (cause, command string) {
	zone := strings.TrimSuffix(f.Zone, ".")
	server := strings.TrimSuffix(f.Server, ".")
	return fmt.Sprintf("zone %s lists the name server %s, at node %s, which has left the cluster", zone, server, f.Node),
		suggest.Command("eider record remove %v NS %v", zone, server)
}
