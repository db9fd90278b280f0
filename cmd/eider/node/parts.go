package node

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/checkpoint"
	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/audit"
	"github.com/eider-dns/eider/cluster/checks"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/inspect"
	"github.com/eider-dns/eider/cluster/leases"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/secrets"
	"github.com/eider-dns/eider/cmd/eider/internal/alerts"
	"github.com/eider-dns/eider/cmd/eider/node/internal/failover"
	"github.com/eider-dns/eider/cmd/eider/node/internal/hostnames"
	"github.com/eider-dns/eider/cmd/eider/node/internal/https"
	"github.com/eider-dns/eider/cmd/eider/node/internal/secondaries"
	"github.com/eider-dns/eider/nameserver"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/alias"
	"github.com/eider-dns/eider/nameserver/catalog"
	"github.com/eider-dns/eider/nameserver/gss"
	"github.com/eider-dns/eider/nameserver/notify"
	"github.com/eider-dns/eider/nameserver/reverse"
	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/nameserver/transfer"
	"github.com/eider-dns/eider/nameserver/update"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/zoneindex"
)

// A node consists of components and parts:
//
//   - A component comes from another package, such as the signer or the query server. listen creates
//     it from options, many of which are functions of parts. It is in servers or in workers.
//   - A part is a type of this package with one task, such as writePath or statusReporter.
//
// Since components call parts, the parts exist first. They hold pointers to servers and workers,
// whose fields are still nil then, and read a field when they need it.

// resources contains the configuration, the storage and the access to the cluster that all parts share.
// Fields that are not atomic are not assigned after dataFiles.openFiles.
type resources struct {
	settings       *Settings
	log            *slog.Logger
	active         atomic.Pointer[activeConfig] // reloadable configuration
	proposer       *deferredProposer
	names          *hostnames.Resolver
	secret         *access.Secret
	access         *access.Cache
	directory      *monitor.Directory // public addresses of the members
	audit          *audit.Log
	clock          *leases.Clock       // agreed time of the cluster
	inspection     *datadir.Inspection // result of the inspection of the data directory
	store          *store.Store
	fsm            atomic.Pointer[checkpoint.FSM]
	answeringSince atomic.Pointer[time.Time] // time of the first answer; nil before

	unsettledKeys zoneindex.Index[record.Name] // see secretSetup.unsettledValues
}

// servers are the components that answer clients. Each is nil until listen has created it, and is never
// replaced.
type servers struct {
	kerberos  *gss.Server
	https     *https.Service
	transfers *transfer.Server
	updates   *update.Server
	dns       *nameserver.Server
	stale     *stalenessMonitor
	inspector *inspect.Inspector
	admin     *admin.Server
}

// workers are the components that work in the background, mostly on the leader. Like servers, listen creates
// each once.
type workers struct {
	notifies    *notify.Sender
	delegations delegationWatch
	secrets     *secrets.Keeper
	transfersIn *secondary.Puller
	catalogs    *catalog.Follower
	moves       *secondaries.Moves
	copies      *secondaries.Copies
	comparer    secondaries.ZoneComparer
	signer      *signer.Signer
	expirer     *leases.Expirer
	checks      *checks.Checker
	aliases     *alias.Follower
	alerts      *alerts.Service
	reverse     *reverse.Maintainer

	nameKeeper    *failover.NameKeeper
	handOver      *failover.HandOver
	appliedSurvey *appliedSurvey
}

// statusSources are the parts that both the status and the conditions describe.
type statusSources struct {
	*resources
	servers  *servers
	workers  *workers
	certs    *certificateFiles
	backups  *backupWriter
	reloader *reloader
}

// connectParts gives each part its dependencies. These are pointers to fields of n, so the order does
// not matter.
func (n *Node) connectParts() {
	res := &n.resources

	n.files = dataFiles{resources: res}
	n.secretSetup = secretSetup{resources: res}
	n.certs = certificateFiles{resources: res}
	n.barrier = readBarrier{resources: res}
	n.backups = backupWriter{resources: res}

	n.taps = dnstapOutput{resources: res, servers: &n.servers}
	n.recorders = queryRecorders{resources: res, servers: &n.servers}
	n.input = localInput{resources: res, servers: &n.servers}
	n.messages = messageRouter{resources: res, servers: &n.servers, workers: &n.workers, reporter: &n.reporter}
	n.pools = poolGuard{resources: res, workers: &n.workers}
	n.adviser = adviser{resources: res}
	n.writes = writePath{resources: res, pools: &n.pools, adviser: &n.adviser}
	n.reloader = reloader{resources: res, certs: &n.certs}

	sources := statusSources{
		resources: res, servers: &n.servers, workers: &n.workers, certs: &n.certs, backups: &n.backups, reloader: &n.reloader,
	}
	n.conditions = conditionCollector{statusSources: sources, taps: &n.taps, adviser: &n.adviser}
	n.reporter = statusReporter{statusSources: sources, conditions: &n.conditions}
	n.survey = memberSurvey{resources: res, workers: &n.workers, reporter: &n.reporter}
	n.systemd = systemdNotifier{resources: res, reporter: &n.reporter}
	n.jobs = backgroundJobs{
		resources: res, servers: &n.servers, workers: &n.workers, backups: &n.backups, conditions: &n.conditions,
	}
}
