// Package admin implements the operator interfaces of a node: the line protocol, the admin socket
// with its HTTP API and client, the import of zone files, and the node status.
//
// It converts requests into record.Changes, proposes them and formats the results. Rules about data
// are enforced by the state machine, so every line that can be parsed is proposed. Reads use a
// Reader, an immutable view of the store.
//
// The package must not depend on DNS sockets, the format of the store's file or the replication
// protocol.
package admin

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Proposer proposes changes to the cluster, as *cluster.Node and *Client do.
//
// Propose applies the changes independently and in order. It returns their results after the node
// has applied them. If it fails, it returns the results of the first changes, possibly none. The
// error wraps ErrNoLeader if the other changes were not applied and may be retried, or ErrUnknown
// if they may have been applied. Proposing a change again with the same RequestID applies it only
// once.
type Proposer interface {
	Propose(ctx context.Context, changes []record.Change) ([]record.Result, error)
}

// Reader is an immutable view of the store, as *store.View is. The returned data is valid until
// Close.
type Reader interface {
	Index() uint64 // last applied index
	Zone(key []byte) (record.ZoneRef, bool)
	Get(zone uint32, key []byte, t record.Type) record.Set
	ZoneOf(name record.Name) (record.Zone, bool)
	Zones() iter.Seq[record.Zone]
	Setting(id record.Setting) []byte
	ZoneSetting(apex record.Name, n record.ZoneSetting) []byte
	NoteOf(apex, owner record.Name, t record.Type) record.Note
	Notes(apex, from record.Name) iter.Seq[store.NotedSet]
	RRsets(zone uint32, from record.Name) iter.Seq[record.RRset]
	History(apex record.Name) iter.Seq[store.Diff]
	Journal(apex record.Name, from uint32) (iter.Seq[store.Diff], bool)
	Kept() iter.Seq[store.ZoneVersion]
	KeptOf(apex record.Name) []store.ZoneVersion
	KeptUntil(k *store.ZoneVersion) time.Time
	Difference(apex record.Name, from, to uint32) (store.Diff, bool)
	Digest() [32]byte
	Close()
}

// changeTimeout returns the timeout of a change or of a request to other nodes.
func (s *Server) changeTimeout() time.Duration {
	if s.scaleTimeout == nil {
		return s.timeout
	}
	return s.scaleTimeout(s.timeout)
}

// DefaultTimeout is the default timeout of a change.
const DefaultTimeout = 2 * time.Second

// Options configures a Server. Only Proposer and Reader are required.
type Options struct {
	Proposer  Proposer
	Reader    func() Reader                                 // returns the current view; never blocks
	Wait      func(ctx context.Context, index uint64) error // waits until this node has applied index
	ReadIndex func(ctx context.Context) (uint64, error)     // see cluster.Node.ReadIndex
	Local     func() NodeStatus                             // returns the status of this node, except for what the Server adds
	Nodes     func(ctx context.Context) []NodeStatus        // returns the status of all nodes, including this one
	Queries   func() uint64                                 // number of queries answered since the start
	Traffic   func() Traffic                                // response counters since the start; nil if unavailable

	Tap func(tap.Options) *tap.Tap // observes answered queries; nil if this node answers none

	Members     Membership
	Tokens      *tokens.Store          // API tokens
	Sessions    *tokens.Signer         // signs web sessions; nil: the web interface is disabled
	NeedsFactor func(tokens.Role) bool // reports whether users with a role need a second factor; nil: never
	// Elsewhere maps the groups of a user of the identity provider to a role ("" if none applies),
	// the groups it is based on, and the lifetime of sessions. It is nil without an identity
	// provider.
	Elsewhere     func(groups []string) (role tokens.Role, count []string, life time.Duration)
	Cluster       string                                           // cluster name, shown by authenticator apps
	Keys          *pki.Keeper                                      // verifies operator certificates at http_loc; nil: these are not accepted
	WebURL        string                                           // URL of this node's web interface, for example "https://ns1.example.org:8080"; empty: disabled
	Audit         *Audit                                           // audit log; nil: disabled
	Backup        func(io.Writer) error                            // writes a backup of this node's data; nil: unavailable
	Access        *access.Editor                                   // TSIG keys and access rules
	Puller        Puller                                           // transfers secondary zones; nil: disabled
	Catalogs      Catalogs                                         // catalog consumer; nil: disabled
	Aliases       Aliases                                          // resolves ALIAS targets; nil: disabled
	Arrivals      Arrivals                                         // notifies secondaries; nil: disabled
	Signer        Signer                                           // signs zones; nil: disabled
	Checks        Checks                                           // health checks of pool addresses; nil: disabled
	RotateCookies func(ctx context.Context) (record.Result, error) // replaces the secrets of DNS Cookies
	Reload        func() (Reloaded, error)                         // reloads the configuration; nil: unavailable

	Version  string        // of Eider
	AutoZone bool          // create a zone when a record is added outside all zones
	Timeout  time.Duration // of a change; 0: DefaultTimeout
	// Patience scales a timeout that suits nodes on one site to the latency between the nodes of
	// this cluster; nil: timeouts are not scaled.
	Patience func(near time.Duration) time.Duration
	Log      *slog.Logger
}

// Server serves the operator interfaces of a node. Its methods are safe for concurrent use.
type Server struct {
	*Manager // authenticates callers, and manages tokens, users and sessions

	proposer      Proposer
	reader        func() Reader // returns the current view, or nil if there is none yet
	wait          func(ctx context.Context, index uint64) error
	readIndex     func(ctx context.Context) (uint64, error)
	localStatus   func() NodeStatus
	nodes         func(ctx context.Context) []NodeStatus
	members       Membership
	access        *access.Editor
	audit         *Audit
	transfers     Puller
	catalogs      Catalogs
	signer        Signer
	checks        Checks
	aliases       Aliases
	secondaries   Arrivals
	backup        func(io.Writer) error
	rotateCookies func(ctx context.Context) (record.Result, error)
	reload        func() (Reloaded, error)
	version       string
	timeout       time.Duration
	scaleTimeout  func(time.Duration) time.Duration
	log           *slog.Logger
	console       Console
	collector     Collector
	observer      Observer

	http    *http.Server
	mux     *http.ServeMux
	httpIn  *connListener // connections that use HTTP
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	leaving chan struct{} // holds a value while a request to leave the cluster is being answered

	backingUp sync.Mutex // allows one backup at a time

	mu                    sync.Mutex
	listeners             []net.Listener
	conns                 map[net.Conn]struct{} // by accepted connection
	remoteConns           int                   // number of conns over the network
	unauthenticated       int                   // number of these that are not authenticated yet
	unauthenticatedByHost map[string]int        // the same, by address
	closed                bool
}

// leaveResponseTimeout is the time that Close waits until the request that made the node leave the
// cluster is answered. It allows for a busy host.
const leaveResponseTimeout = 10 * time.Second

// New returns a Server. It starts no goroutines before Listen.
func New(o Options) (*Server, error) {
	if o.Proposer == nil || o.Reader == nil {
		return nil, errors.New("admin: Options.Proposer and Options.Reader are required")
	}
	s := &Server{
		proposer: o.Proposer, reader: o.Reader, wait: o.Wait, readIndex: o.ReadIndex, localStatus: o.Local, nodes: o.Nodes,
		members: o.Members, access: o.Access, audit: o.Audit, transfers: o.Puller, catalogs: o.Catalogs, signer: o.Signer, checks: o.Checks,
		aliases: o.Aliases, secondaries: o.Arrivals, backup: o.Backup, rotateCookies: o.RotateCookies, reload: o.Reload,
		version: o.Version, timeout: o.Timeout, scaleTimeout: o.Patience, log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)),
		collector: Collector{Reader: o.Reader, Queries: o.Queries, Traffic: o.Traffic},
		observer:  Observer{Reader: o.Reader, Tap: o.Tap},
		httpIn:    newConnListener(), leaving: make(chan struct{}, 1),
		conns: make(map[net.Conn]struct{}), unauthenticatedByHost: make(map[string]int),
	}
	if s.timeout <= 0 {
		s.timeout = DefaultTimeout
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.Manager = NewManager(s.ctx, ManagerOptions{Tokens: o.Tokens, Sessions: o.Sessions, NeedsFactor: o.NeedsFactor, SSORole: o.Elsewhere, Cluster: o.Cluster, Keys: o.Keys, Log: s.log})
	s.console = Console{Proposer: o.Proposer, Reader: o.Reader, Timeout: s.changeTimeout, Status: s.Status, Log: s.log}
	s.SetWebURL(o.WebURL)
	s.SetAutoZone(o.AutoZone)
	s.http = s.httpServer()
	return s, nil
}

// SetAutoZone changes Options.AutoZone.
func (s *Server) SetAutoZone(enabled bool) { s.console.AutoZone.Store(enabled) }

// ServeLines serves the line protocol on r and w, with ConsoleAuthor as the author of the changes.
// See console.Console.Serve.
func (s *Server) ServeLines(ctx context.Context, r io.Reader, w io.Writer) error {
	return s.console.Serve(ctx, ConsoleAuthor, r, w)
}

// AskedOf counts the queries for a zone that this node answers. See tail.Observer.Count.
func (s *Server) AskedOf(ctx context.Context, apex record.Name, duration time.Duration) (QueryCounts, error) {
	return s.observer.Count(ctx, apex, duration)
}

// appliedIndex returns the index of the current view, or 0 if there is none yet.
func (s *Server) appliedIndex() uint64 {
	view := s.reader()
	if view == nil {
		return 0
	}
	defer view.Close()
	return view.Index()
}

// Close stops listening, closes all connections and waits for their handlers. Changes that were
// already proposed may still be applied. Close does not stop ServeLines on other inputs.
func (s *Server) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	s.mu.Unlock()
	select { // the client that asked the node to leave gets its response first
	case s.leaving <- struct{}{}:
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
