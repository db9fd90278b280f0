// Package admin is the administration server of a node. It serves the admin socket and operator_loc
// with the line protocol and the routes below /v1, and implements the operations that cluster/api
// also uses.
//
// It must not depend on DNS sockets, the format of the store's file or the replication protocol.
package admin

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"time"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/monitor/tail"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// DefaultTimeout is the default timeout of a change.
const DefaultTimeout = 2 * time.Second

// Options configures a Server. Only Proposer and Reader are required.
type Options struct {
	Proposer  operator.Proposer
	Reader    func() store.Reader                            // returns a snapshot of the store; never blocks
	Wait      func(ctx context.Context, index uint64) error  // waits until this node has applied index
	ReadIndex func(ctx context.Context) (uint64, error)      // see consensus.Node.ReadIndex
	Local     func() monitor.NodeStatus                      // returns the status of this node, except for what the Server adds
	Leading   func() bool                                    // a cheaper way to learn whether the role in Local is leader; may be nil
	Nodes     func(ctx context.Context) []monitor.NodeStatus // returns the status of all nodes, including this one

	// ZonesWithProblem returns all zones that have the problem with a code, in any order. It may be nil.
	ZonesWithProblem func(ctx context.Context, code string) ([]record.Name, error)

	Queries func() uint64          // number of queries answered since the start
	Traffic func() monitor.Traffic // response counters since the start; nil if unavailable

	Tap func(tap.Options) *tap.Tap // observes answered queries; nil if this node answers none

	Members     Membership
	Tokens      *tokens.Store           // API tokens
	Sessions    *tokens.Signer          // signs web sessions; nil: the web interface is disabled
	NeedsFactor func(callers.Role) bool // reports whether users with a role need a second factor; nil: never
	// SSORole configures single sign-on. It maps the groups of a user of the identity provider to
	// a role ("" if none applies), the groups it is based on, and the lifetime of sessions. It is
	// nil without an identity provider.
	SSORole func(groups []string) (role callers.Role, basis []string, life time.Duration)
	Cluster string // cluster name, shown by authenticator apps
	// Keys verifies operator certificates at http_loc. If it is nil, these are not accepted.
	Keys *pki.Keeper
	// WebURL is the URL of this node's web interface, for example "https://ns1.example.org:8080".
	// It is empty if that is disabled.
	WebURL        string
	HTTPSURL      func() string                                    // see accounts.Options
	Audit         *audit.Log                                       // audit log; nil: disabled
	Backup        func(io.Writer) error                            // writes a backup of this node's data; nil: unavailable
	BackupSent    func()                                           // is called after a backup that is not temporary; may be nil
	Access        *access.Editor                                   // TSIG keys and access rules
	Refresher     Refresher                                        // transfers secondary zones; nil: disabled
	Catalogs      Catalogs                                         // catalog consumer; nil: disabled
	Aliases       Aliases                                          // resolves ALIAS targets; nil: disabled
	Secondaries   SecondaryTracker                                 // tracks the serials of secondaries; nil: they are not notified
	Signer        Signer                                           // signs zones; nil: disabled
	Checks        Checks                                           // health checks of pool addresses; nil: disabled
	RotateCookies func(ctx context.Context) (record.Result, error) // replaces the secrets of DNS Cookies
	Reload        func() (client.Reloaded, error)                  // reloads the configuration; nil: unavailable

	DryRun DryRun // the steps of Proposer for previews; nil: only authorization
	// AutomaticPTRs returns the ops that the leader would apply after a previewed change; may be nil.
	AutomaticPTRs func(before, after *store.View) []record.Op

	SandboxServer SandboxServer // nil: sandboxes serve only lines and the routes of zones and records below /v1

	WaitForData func(context.Context) error // see console.Console; may be nil

	Version  string        // version of Eider
	AutoZone bool          // create a zone when a record is added outside all zones
	Timeout  time.Duration // timeout of a change; 0: DefaultTimeout
	// ScaleTimeout scales a timeout that suits nodes on one site to the latency between the nodes of
	// this cluster; nil: timeouts are not scaled.
	ScaleTimeout func(near time.Duration) time.Duration
	Log          *slog.Logger
	Clock        func() time.Time // returns the time on which the nodes agree; nil: that of this host
}

// Server serves the operator interfaces of a node. Its methods are safe for concurrent use.
type Server struct {
	*accounts.Manager // authenticates callers, and manages tokens, users and sessions

	// See components.go.
	backend
	statusReporter
	propagationWatcher
	authenticator
	accountRoutes
	accessOps
	signingOps
	poolOps
	zoneOps
	memberOps
	nodeOps
	previewer
	changeOps
	undoOps
	sandboxTable
	socketServer

	console console.Console
	mux     *http.ServeMux
}

// leaveResponseTimeout is the time that Close waits until the request that made the node leave the
// cluster is answered. It allows for a busy host.
const leaveResponseTimeout = 10 * time.Second

// New returns a Server. It starts no goroutines before Listen.
func New(o Options) (*Server, error) {
	if o.Proposer == nil || o.Reader == nil {
		return nil, errors.New("admin: Options.Proposer and Options.Reader are required")
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &Server{backend: backend{
		proposer: o.Proposer, reader: o.Reader, wait: o.Wait, readIndex: o.ReadIndex, timeout: o.Timeout, scaleTimeout: o.ScaleTimeout,
		clock: o.Clock, log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)), ctx: ctx,
	}}
	if o.SandboxServer == nil {
		o.SandboxServer = func(_ *Sandbox, o Options) (*Server, error) { return New(o) }
	}
	if s.timeout <= 0 {
		s.timeout = DefaultTimeout
	}
	if s.clock == nil {
		s.clock = time.Now
	}
	s.Manager = accounts.NewManager(s.ctx, accounts.Options{
		Tokens:      o.Tokens,
		Sessions:    o.Sessions,
		NeedsFactor: o.NeedsFactor,
		SSORole:     o.SSORole,
		Cluster:     o.Cluster,
		Keys:        o.Keys,
		HTTPSURL:    o.HTTPSURL,
		Log:         s.log,
	})
	s.connect(&o, cancel)
	s.console = console.Console{
		Proposer: o.Proposer, Reader: o.Reader, WaitForData: o.WaitForData, Timeout: s.changeTimeout, Status: s.Status, Log: s.log,
	}
	s.SetWebURL(o.WebURL)
	s.SetAutoZone(o.AutoZone)
	s.http = s.httpServer()
	return s, nil
}

// SetAutoZone changes Options.AutoZone.
func (s *Server) SetAutoZone(enabled bool) { s.console.AutoZone.Store(enabled) }

// ServeLines serves the line protocol on r and w, with console.StdinAuthor as the author of the
// changes. See console.Console.Serve.
func (s *Server) ServeLines(ctx context.Context, r io.Reader, w io.Writer) error {
	return s.console.Serve(ctx, console.StdinAuthor, r, w)
}

// CountQueries counts the queries for a zone that this node answers. See tail.Observer.Count.
func (o *nodeOps) CountQueries(ctx context.Context, apex record.Name, duration time.Duration) (tail.QueryCounts, error) {
	return o.observer.Count(ctx, apex, duration)
}

// changeTimeout returns the timeout of a change or of a request to other nodes.
func (b *backend) changeTimeout() time.Duration {
	if b.scaleTimeout == nil {
		return b.timeout
	}
	return b.scaleTimeout(b.timeout)
}

// appliedIndex returns the index of the current view, or 0 if there is none yet.
func (b *backend) appliedIndex() uint64 {
	view := b.reader()
	if view == nil {
		return 0
	}
	defer view.Close()
	return view.Index()
}

// Close stops listening, closes all connections and waits for their handlers. Changes that were
// already proposed may still be applied. Close does not stop ServeLines on other inputs.
func (s *socketServer) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	s.mu.Unlock()
	select { // the client that asked the node to leave gets its response first
	case s.membership.leaveInProgress <- struct{}{}:
	case <-time.After(leaveResponseTimeout):
	}
	s.mu.Lock()
	s.cancel()
	listeners := s.listeners
	for c := range s.conns {
		c.Close()
	}
	s.mu.Unlock()
	var errs []error
	for _, l := range listeners {
		errs = append(errs, l.Close())
	}
	errs = append(errs, s.http.Close())
	s.running.Wait()
	return errors.Join(errs...)
}
