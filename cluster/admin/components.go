package admin

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/admin/zonefilter"
	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/monitor/tail"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// This file declares the components of a [Server]. Each first lists the options and the components
// that it needs, and then its own state. It needs only components that are declared before it, and
// these fields do not change after [New]. README.md has the order of their locks.

// backend reads the state and proposes changes. In a sandbox, it reaches only the private copy.
type backend struct {
	proposer     operator.Proposer
	reader       func() store.Reader // returns the current view, or nil if there is none yet
	wait         func(ctx context.Context, index uint64) error
	readIndex    func(ctx context.Context) (uint64, error)
	timeout      time.Duration
	scaleTimeout func(time.Duration) time.Duration
	clock        func() time.Time
	log          *slog.Logger
	ctx          context.Context // ends with Close
}

// statusReporter collects the status of this node and of the cluster. It cannot propose.
type statusReporter struct {
	accounts    *accounts.Manager
	localStatus func() monitor.NodeStatus
	leading     func() bool
	nodes       func(ctx context.Context) []monitor.NodeStatus
	transfers   Refresher
	checks      Checks
	aliases     Aliases
	secondaries SecondaryTracker
	version     string

	collector monitor.Collector
}

// propagationWatcher reports and awaits the arrival of changes at nodes and secondaries. It proposes nothing.
type propagationWatcher struct {
	*backend
	membership Membership
	status     *statusReporter
}

// authenticator verifies callers. It caches no result, so a removed credential fails its next check.
type authenticator struct {
	*backend
	accounts *accounts.Manager
	status   *statusReporter
}

// accountRoutes serves the routes of tokens and users. Their rules are in package accounts.
type accountRoutes struct {
	accounts *accounts.Manager
}

// accessOps manages keys, access rules and the secret. It audits the exports of keys and the secret.
type accessOps struct {
	*backend
	accounts *accounts.Manager
	status   *statusReporter
	access   *access.Editor
	audit    *audit.Log
}

// signingOps passes requests about DNSSEC to the signer. It audits the exports of private keys.
type signingOps struct {
	*backend
	signer Signer
	audit  *audit.Log
}

// poolOps reports and overrides the health of the addresses in pools.
type poolOps struct {
	*backend
	checks Checks
}

// zoneOps describes zones from the view of its caller, and requests transfers. It cannot propose.
type zoneOps struct {
	transfers Refresher
	catalogs  Catalogs
	collector *monitor.Collector
	problems  zonefilter.ProblemSource // may be nil
}

// memberOps lists and changes the members of the cluster.
type memberOps struct {
	*backend
	status  *statusReporter
	members Membership

	leaveInProgress chan struct{} // holds a value while a request to leave the cluster is being answered
}

// nodeOps serves the requests about the running node: backups, reloads, cookies and observed queries.
type nodeOps struct {
	auth          *authenticator
	audit         *audit.Log
	backup        func(io.Writer) error
	backupSent    func()
	rotateCookies func(ctx context.Context) (record.Result, error)
	reload        func() (client.Reloaded, error)

	observer  tail.Observer
	backingUp sync.Mutex // allows one backup at a time
}

// previewer plans and evaluates changes on a view. It never passes them to the proposer of the backend.
type previewer struct {
	*backend
	signer        Signer
	dryRun        DryRun
	automaticPTRs func(before, after *store.View) []record.Op
}

// changeOps applies the changes of clients, as a load if they are too large for one entry.
type changeOps struct {
	*backend
	previews *previewer
	access   *access.Editor
}

// undoOps confirms, undoes and rolls back changes. It keeps no state: each plan comes from a view.
type undoOps struct {
	*backend
	previews *previewer
	changes  *changeOps
}

// sandboxTable creates and finds sandboxes. An ID is valid while the request that opened it lasts.
type sandboxTable struct {
	*backend
	status        *statusReporter
	previews      *previewer
	console       *console.Console
	catalogs      Catalogs
	sandboxServer SandboxServer

	byID sync.Map // maps each ID to its *Sandbox
}

// socketServer accepts, limits and serves connections. Work is added to running only while mu is held
// and closed is false, so Close waits for all of it.
type socketServer struct {
	*backend
	accounts   *accounts.Manager
	status     *statusReporter
	auth       *authenticator
	membership *memberOps
	sandboxes  *sandboxTable
	http       *http.Server
	cancel     context.CancelFunc // ends backend.ctx

	httpListener *connListener // connections that use HTTP
	running      sync.WaitGroup

	mu         sync.Mutex
	listeners  []net.Listener
	conns      map[net.Conn]struct{} // the open connections, as they were accepted
	localConns int                   // number of conns at admin sockets
	closed     bool
}

// connect gives each component its dependencies. The backend and the Manager must be set.
func (s *Server) connect(o *Options, cancel context.CancelFunc) {
	b := &s.backend
	status := &s.statusReporter
	auth := &s.authenticator
	previews := &s.previewer
	s.statusReporter = statusReporter{
		accounts: s.Manager, localStatus: o.Local, leading: o.Leading, nodes: o.Nodes, transfers: o.Refresher, checks: o.Checks,
		aliases: o.Aliases, secondaries: o.Secondaries, version: o.Version,
		collector: monitor.Collector{Reader: o.Reader, Queries: o.Queries, Traffic: o.Traffic},
	}
	s.propagationWatcher = propagationWatcher{backend: b, membership: o.Members, status: status}
	s.authenticator = authenticator{backend: b, accounts: s.Manager, status: status}
	s.accountRoutes = accountRoutes{accounts: s.Manager}
	s.accessOps = accessOps{backend: b, accounts: s.Manager, status: status, access: o.Access, audit: o.Audit}
	s.signingOps = signingOps{backend: b, signer: o.Signer, audit: o.Audit}
	s.poolOps = poolOps{backend: b, checks: o.Checks}
	s.zoneOps = zoneOps{transfers: o.Refresher, catalogs: o.Catalogs, collector: &status.collector, problems: o.ZonesWithProblem}
	s.memberOps = memberOps{backend: b, status: status, members: o.Members, leaveInProgress: make(chan struct{}, 1)}
	s.nodeOps = nodeOps{
		auth: auth, audit: o.Audit, backup: o.Backup, backupSent: o.BackupSent, rotateCookies: o.RotateCookies, reload: o.Reload,
		observer: tail.Observer{Reader: o.Reader, Tap: o.Tap},
	}
	s.previewer = previewer{backend: b, signer: o.Signer, dryRun: o.DryRun, automaticPTRs: o.AutomaticPTRs}
	s.changeOps = changeOps{backend: b, previews: previews, access: o.Access}
	s.undoOps = undoOps{backend: b, previews: previews, changes: &s.changeOps}
	s.sandboxTable = sandboxTable{
		backend: b, status: status, previews: previews, console: &s.console, catalogs: o.Catalogs, sandboxServer: o.SandboxServer,
	}
	s.socketServer = socketServer{
		backend: b, accounts: s.Manager, status: status, auth: auth, membership: &s.memberOps, sandboxes: &s.sandboxTable, cancel: cancel,
		httpListener: &connListener{conns: make(chan net.Conn), closed: make(chan struct{})},
		conns:        make(map[net.Conn]struct{}),
	}
}
