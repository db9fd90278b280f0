package node

import (
	"cmp"
	"context"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api"
	"github.com/eider-dns/eider/cluster/api/metrics"
	"github.com/eider-dns/eider/cluster/auth/oidc"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/autorecords/alias"
	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/autorecords/reverse"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/alerts"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/cluster/node/internal/failover"
	"github.com/eider-dns/eider/cluster/node/internal/hostnames"
	"github.com/eider-dns/eider/cluster/node/internal/https"
	"github.com/eider-dns/eider/cluster/node/internal/secondarywatch"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/cookiekeys"
	"github.com/eider-dns/eider/nameserver/access/gss"
	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/nameserver/transfer"
	"github.com/eider-dns/eider/nameserver/transfer/catalog"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/nameserver/update"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// A node is constructed first, and then run (steps.go). It consists of components and parts:
//
//   - A component comes from another package, such as the signer or the query server. A method such
//     as newSigner fills in its options.
//   - A part is a type of this package with one task, such as writePath or statusReporter. Its first
//     fields are all that it uses.
//
// Each gets finished values, so it is constructed after what it uses. Some uses form a cycle: the
// health checks propose changes, and the write path asks them for their capacity. The earlier one
// then gets a function that calls the later one. That needs no lock and no check for nil, since no
// constructor calls such a function, starts a goroutine or opens a socket.

// Node is a running node. It constructs, starts, reconfigures and stops its parts.
type Node struct {
	// Set by newNode.
	settings      *Settings
	log           *slog.Logger
	raft          *deferredRaft
	names         *hostnames.Resolver
	secretSetup   *secretSetup
	secret        *access.Secret
	access        *access.Cache
	certs         *certificateFiles
	files         *dataFiles
	hasLegacyFile bool // a zone file of the settings has the legacy format

	// Set by openResources.
	audit      *audit.Log
	inspection *datadir.Inspection // of the data directory
	store      *store.Store

	// Set by constructBasics.
	directory   *monitor.Directory // public addresses of the members
	clock       *leases.Clock      // agreed time of the cluster
	membership  *membership
	survey      *memberSurvey
	barrier     *readBarrier
	backups     *backupWriter
	follower    *settingsFollower
	configWatch *configWatch
	reloader    *reloader

	// Set by constructWritePath.
	validator    *validation.Validator
	ownAddresses *ownAddresses
	adviser      *adviser
	writes       *writePath
	proposer     *deferredProposer

	// Set by constructDNS.
	kerberos  *gss.Server
	https     *https.Service
	notifies  *notify.Sender
	transfers *transfer.Server
	updates   *update.Server
	dns       *server.Server
	stale     *stalenessMonitor
	taps      *dnstapOutput
	recorders *queryRecorders
	inspector *inspect.Inspector

	// Set by constructWorkers.
	delegations   *delegationWatch
	secrets       *cookiekeys.Keeper
	transfersIn   *secondary.Refresher
	copies        *secondarywatch.Copies
	comparer      secondarywatch.ZoneComparer
	moves         *secondarywatch.Moves
	catalogs      *catalog.Follower
	appliedSurvey *appliedSurvey
	signer        *signer.Signer
	expirer       *leases.Expirer
	checks        *poolcheck.Checker
	aliases       *alias.Follower
	nameKeeper    *failover.NameKeeper
	handOver      *failover.HandOver
	alerts        *alerts.Service
	reverse       *reverse.Maintainer

	// Set by constructStatus.
	conditions *conditionCollector
	reporter   *statusReporter
	systemd    *systemdNotifier

	// Set by constructInterfaces.
	messages *messageRouter
	admin    *admin.Server
	api      *api.Server
	metrics  metrics.Sources
	input    *localInput

	// Only these change after the construction.
	active         atomic.Pointer[activeConfig] // reloadable configuration
	answeringSince atomic.Pointer[time.Time]    // time of the first answer; nil before
	answering      chan struct{}                // closed once the stored settings are in effect, too
	openID         atomic.Pointer[oidc.Client]  // identity provider for sign-ins; nil if there is none
	http           httpListeners
	steps          []step // nil if the construction has failed
	stopCatchUp    func() // ends serveOnceCaughtUp; may be nil
}

// newNode returns a node with the parts that are needed to open its files.
func newNode(s *Settings) *Node {
	s.Jobs = cmp.Or(s.Jobs, new(scheduling.Jobs))
	n := &Node{settings: s, log: s.Log.With(slog.String("node", s.Node.ID)), raft: newDeferredRaft(s.Node.ID)}
	n.answering = make(chan struct{})
	n.names = hostnames.Open(filepath.Join(s.Node.DataDir, hostnames.File), n.log)
	n.hasLegacyFile = zoneload.HasLegacyFile(s.Zones)

	initial := newActiveConfig(s.Config, s.Node, nil)
	initial.node = s.Node
	n.active.Store(initial)

	// A cycle: the store attaches access rules to its views, and the secret of their keys reads the store.
	n.secretSetup = newSecretSetup(s, n.log, n.raft, func() *store.View { return n.files.store.View() })
	n.secret = n.secretSetup.secret
	n.access = access.NewCache(n.secret)
	n.files = &dataFiles{settings: s, log: n.log, raft: n.raft, access: n.access}

	n.certs = &certificateFiles{settings: n.settings, log: n.log, activeConfig: n.activeConfig}
	return n
}

// construct creates all that needs the open store. It starts nothing.
func (n *Node) construct() error {
	n.constructBasics()
	n.constructWritePath()
	if err := n.constructDNS(); err != nil {
		return err
	}

	n.constructWorkers()
	n.constructStatus()
	return n.constructInterfaces()
}

// constructBasics creates the parts that need neither the write path nor a server.
func (n *Node) constructBasics() {
	n.directory = n.newDirectory()
	n.clock = leases.NewClock(func(ctx context.Context) { n.survey.clockOffset(ctx) })
	n.membership = &membership{raft: n.raft, audit: n.audit}
	n.survey = &memberSurvey{
		settings:   n.settings,
		raft:       n.raft,
		clock:      n.clock,
		membership: n.membership,
		members:    func(ctx context.Context) []monitor.NodeStatus { return n.reporter.members(ctx) },
	}

	n.barrier = &readBarrier{settings: n.settings, log: n.log, raft: n.raft}
	n.backups = &backupWriter{
		settings:     n.settings,
		log:          n.log,
		raft:         n.raft,
		secret:       n.secret,
		inspection:   n.inspection,
		store:        n.store,
		activeConfig: n.activeConfig,
	}

	n.follower = &settingsFollower{view: n.store.View, active: n.activeConfig, apply: n.applyConfig, log: n.log}
	n.configWatch = &configWatch{settings: n.settings, raft: n.raft, activeConfig: n.activeConfig, reload: n.Reload}
	n.reloader = &reloader{
		settings:     n.settings,
		log:          n.log,
		raft:         n.raft,
		certs:        n.certs,
		audit:        n.audit,
		follower:     n.follower,
		configWatch:  n.configWatch,
		activeConfig: n.activeConfig,
	}
}

// constructWritePath creates the parts through which all changes pass.
func (n *Node) constructWritePath() {
	n.validator = n.newValidator()
	n.ownAddresses = &ownAddresses{settings: n.settings, raft: n.raft, names: n.names, directory: n.directory}
	pools := &poolPolicy{
		settings:      n.settings,
		store:         n.store,
		ownAddresses:  n.ownAddresses,
		activeConfig:  n.activeConfig,
		checkCapacity: func(p *record.Pool) error { return n.checks.CheckCapacity(p) },
	}
	n.adviser = &adviser{
		secret:       n.secret,
		access:       n.access,
		store:        n.store,
		activeConfig: n.activeConfig,
		isNode:       n.directory.IsMemberAddress,
		credentials:  tokens.Store{View: func() tokens.Reader { return n.store.View() }},
	}

	n.writes = &writePath{
		settings:  n.settings,
		raft:      n.raft,
		audit:     n.audit,
		store:     n.store,
		clock:     n.clock,
		validator: n.validator,
		adviser:   n.adviser,
		pools:     pools,
		gate: &gate{
			store: n.store, clock: n.clock, audit: n.audit,
			catchUp: n.barrier.catchUpForEdit, isNode: n.directory.IsMemberAddress,
		},
		signatures: &soaSignatureCheck{log: n.log},
		memory:     &loadMemoryCheck{ownID: n.settings.Node.ID, ownUse: currentMemoryUse, members: n.raft.members},

		rules:       n.access,
		dryRunRules: access.NewCache(n.secret),
	}
	n.proposer = &deferredProposer{raft: n.raft, writes: n.writes}
}

// constructDNS creates the query server, with what it calls and what observes it.
func (n *Node) constructDNS() (err error) {
	n.kerberos = n.newKerberos()
	n.https = n.newHTTPS()
	n.notifies = n.newNotifies()
	n.transfers = n.newTransfers()
	n.updates = n.newUpdateServer()
	if n.dns, err = n.newQueryServer(); err != nil {
		return err
	}

	n.stale = &stalenessMonitor{
		settings:     n.settings,
		raft:         n.raft,
		store:        n.store,
		dns:          n.dns,
		directory:    n.directory,
		activeConfig: n.activeConfig,
		log:          n.log,
		startTime:    time.Now(),
	}
	n.taps = &dnstapOutput{settings: n.settings, log: n.log, dns: n.dns}
	n.recorders = &queryRecorders{
		settings:     n.settings,
		log:          n.log,
		inspection:   n.inspection,
		dns:          n.dns,
		activeConfig: n.activeConfig,
		adminView:    n.adminView,
	}
	n.inspector = n.newInspector()
	return nil
}

// constructWorkers creates the components that work in the background, mostly on the leader.
func (n *Node) constructWorkers() {
	n.watchDelegations()
	n.secrets = n.newCookieKeeper()

	n.transfersIn = n.newTransfersIn()
	n.compareSecondaries()
	n.moves = secondarywatch.NewMoves(n.store.View, n.notifies.QuerySecondaries)
	n.moves.Query = n.notifies.Query
	n.catalogs = n.newCatalogFollower()

	n.appliedSurvey = newAppliedSurvey(n.survey.members)
	n.signer = n.newSigner()

	n.expirer = n.newExpirer()
	n.checks = n.newChecker()
	n.aliases = n.newAliasFollower()
	n.nameKeeper = n.newNameKeeper()
	n.handOver = n.newHandOver()
	n.alerts = n.newAlerts()
	n.reverse = n.newReverseMaintainer()
}

// constructStatus creates the parts that describe all others.
func (n *Node) constructStatus() {
	n.conditions = &conditionCollector{
		settings:    n.settings,
		raft:        n.raft,
		secret:      n.secret,
		access:      n.access,
		certs:       n.certs,
		store:       n.store,
		clock:       n.clock,
		backups:     n.backups,
		follower:    n.follower,
		validator:   n.validator,
		adviser:     n.adviser,
		kerberos:    n.kerberos,
		updates:     n.updates,
		notifies:    n.notifies,
		dns:         n.dns,
		taps:        n.taps,
		delegations: n.delegations,
		transfersIn: n.transfersIn,
		copies:      n.copies,
		moves:       n.moves,
		catalogs:    n.catalogs,
		signer:      n.signer,
		expirer:     n.expirer,
		checks:      n.checks,
	}
	n.conditions.sampler.Compute = n.conditions.collect
	n.conditions.sampler.MaxAge = conditionsMaxAge

	n.reporter = &statusReporter{
		settings:       n.settings,
		raft:           n.raft,
		names:          n.names,
		secret:         n.secret,
		certs:          n.certs,
		audit:          n.audit,
		store:          n.store,
		directory:      n.directory,
		backups:        n.backups,
		memory:         &processMemory,
		configWatch:    n.configWatch,
		validator:      n.validator,
		https:          n.https,
		notifies:       n.notifies,
		dns:            n.dns,
		stale:          n.stale,
		signer:         n.signer,
		checks:         n.checks,
		alerts:         n.alerts,
		reverse:        n.reverse,
		nameKeeper:     n.nameKeeper,
		conditions:     n.conditions,
		activeConfig:   n.activeConfig,
		adminView:      n.adminView,
		currentAccess:  n.currentAccess,
		answeringSince: n.answeringSince.Load,
		admin:          func() *admin.Server { return n.admin },
	}
	n.systemd = &systemdNotifier{settings: n.settings, log: n.log, reporter: n.reporter, stopStatus: func() {}}
}

// constructInterfaces creates what serves other nodes, operators and HTTP clients.
func (n *Node) constructInterfaces() (err error) {
	n.messages = &messageRouter{
		directory:   n.directory,
		notifies:    n.notifies,
		inspector:   n.inspector,
		delegations: n.delegations,
		transfersIn: n.transfersIn,
		checks:      n.checks,
		handOver:    n.handOver,
		reporter:    n.reporter,
		answerWorks: n.answerWorks,
	}
	if n.admin, err = n.newAdminServer(); err != nil {
		return err
	}

	n.openID.Store(newOpenIDClient(&n.settings.Config.OpenID))
	n.api = n.newAPI()
	n.admin.Mount(api.EiderPrefix, n.api)
	n.metrics = n.metricsSources()
	n.setHTTPSHandlers(n.api, n.metrics)

	n.input = &localInput{
		settings:     n.settings,
		log:          n.log,
		raft:         n.raft,
		store:        n.store,
		proposer:     n.proposer,
		dns:          n.dns,
		admin:        n.admin,
		activeConfig: n.activeConfig,
		autoZone:     n.autoZone,
	}
	return nil
}
