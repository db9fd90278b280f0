package https

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/api/metrics"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/node/internal/acmecert"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

// StateFile is the file in the data directory with the certificate and the ACME account.
const StateFile = "https.json"

// Intervals between checks of the listeners and the names, while HTTPS is enabled.
const (
	checkInterval = 20 * time.Second
	listenRetry   = 2 * time.Second
)

// CertificateFunc is the type of tls.Config.GetCertificate.
type CertificateFunc = func(*tls.ClientHelloInfo) (*tls.Certificate, error)

// Options are the dependencies of a Service.
type Options struct {
	ID, DataDir, Version string
	Log                  *slog.Logger
	Secret               *access.Secret
	Now                  func() time.Time // the agreed time

	NodeCertificate CertificateFunc // of the cluster's CA; may be nil
	FileCertificate CertificateFunc // http_cert_file; may be nil
	IsNeededForDNS  bool            // a listener for encrypted DNS has no certificate file

	Web, DynDNS    http.Handler // may be set until Start
	ListenAddrs    func(context.Context) []netip.Addr
	OtherListeners func() []*metrics.Listener // those of http_loc and dyndns_loc, for the status; may be nil

	View        func() view.Reader
	IsClosed    func(zone record.Name) bool
	QueryACL    func() config.QueryACL
	IsLeader    func() bool
	PublicAddrs func() map[string][]netip.AddrPort // by member
	CatchUp     func(context.Context) error        // waits until this node has all acknowledged changes
	Propose     func(context.Context, []record.Change) ([]record.Result, error)
	// ReachableNodes returns the state of each full node that responds.
	ReachableNodes func(context.Context) []monitor.HTTPSStatus
	// WaitServed waits for nodes and secondaries, and returns those that lack a change.
	WaitServed func(ctx context.Context, index uint64, zones []record.ZoneSerial) []string
}

// Service follows the stored settings. Until Start, it only plans changes. It is safe for concurrent use.
type Service struct {
	Options
	wanted  atomic.Pointer[settings]    // the latest ones that Configure has received
	changed chan struct{}               // wakes run after Configure
	active  atomic.Pointer[activeState] // published by run; never nil
	stop    func()                      // set by Start
}

// activeState is the immutable state that handshakes and the status read.
type activeState struct {
	settings
	manager      *acmecert.Manager // nil if this node orders nothing
	listeners    []*metrics.Listener
	isListening  bool
	listenError  string
	lacksAddress bool
	nameError    string   // why the CA could not validate the names now
	previous     []string // earlier names that are still in use after a rename; see previousKey
}

// lacksCertificate reports whether the node has yet to order a certificate for any name that is in use.
func (a *activeState) lacksCertificate() bool {
	if a.manager == nil {
		return false
	}
	pair := a.manager.Status().Certificate
	isCertified := func(name string) bool { return pair != nil && pair.Leaf.VerifyHostname(name) == nil }
	return !isCertified(a.name) && !slices.ContainsFunc(a.previous, isCertified)
}

// New returns a Service. stored contains the settings of the cluster, as for Configure.
func New(o Options, stored map[string]string) *Service {
	s := &Service{Options: o, changed: make(chan struct{}, 1), stop: func() {}}
	s.Configure(stored)
	s.active.Store(&activeState{})
	return s
}

// Configure passes the stored settings of the cluster. It does not wait.
func (s *Service) Configure(values map[string]string) {
	s.wanted.Store(new(settingsOf(values)))
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// Start runs the service in the background until Close.
func (s *Service) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	s.stop = func() { cancel(); running.Wait() }

	manager := sync.OnceValue(func() *acmecert.Manager { return acmecert.Open(filepath.Join(s.DataDir, StateFile), s.Now, s.Log) })
	running.Go(func() {
		for ctx.Err() == nil {
			s.run(ctx, *s.wanted.Load(), manager)
		}
	})
}

// Close closes the listeners, and cancels a running order.
func (s *Service) Close() { s.stop() }

// run acts on one version of the settings, until they change or ctx ends. It closes its listeners and
// waits for the end of a running order before it returns. manager opens the StateFile at its first call.
func (s *Service) run(ctx context.Context, conf settings, manager func() *acmecert.Manager) {
	var ordering sync.WaitGroup
	defer ordering.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	open := listeners{}
	state := activeState{settings: conf}
	defer open.close()

	hasListener := conf.serve == serveWeb || conf.serve == serveDynDNS
	// With a certificate file for each listener that needs one, there is nothing to order.
	hasAllFiles := hasListener && s.FileCertificate != nil && !s.IsNeededForDNS
	if conf.isEnabled() && conf.directory != "" && !hasAllFiles {
		state.manager = manager()
		ordering.Go(func() { s.keepCertificate(ctx, manager(), conf) })
	}

	for *s.wanted.Load() == conf {
		if conf.isEnabled() {
			s.inspectNames(&state)
		}

		// Clients try the next address of the name if the port is closed, but not after a failed handshake.
		awaitsCertificate := hasListener && s.FileCertificate == nil && state.lacksCertificate()
		if awaitsCertificate {
			open.close()
			state.listenError = ""
			state.isListening = false
			state.listeners = nil
		} else if hasListener {
			failure := open.open(ctx, s, &conf)
			if failure != "" && failure != state.listenError {
				s.Log.Warn("failed to open the HTTPS port", slog.String("err", failure))
			}
			state.listenError = failure
			state.isListening = len(open) > 0
			state.listeners = slices.Collect(maps.Values(open))
		}

		state.lacksAddress = hasListener && s.lacksAddress(conf.name)
		s.active.Store(new(state))

		var next <-chan time.Time // nil while there is nothing to check again
		if state.listenError != "" || awaitsCertificate || len(state.previous) > 0 {
			next = time.After(listenRetry)
		} else if conf.isEnabled() {
			next = time.After(checkInterval)
		}
		select {
		case <-ctx.Done():
			return
		case <-s.changed:
		case <-next:
			if s.IsLeader() && len(state.previous) > 0 {
				s.finishRename(ctx, &conf)
			}
		}
	}
}

// inspectNames notes the previous names, and whether a renewal could succeed, long before it is due.
func (s *Service) inspectNames(state *activeState) {
	v := s.View()
	defer v.Close()
	state.previous = splitList(replicated.Read(v)[previousKey])

	state.nameError = ""
	if state.manager == nil {
		return
	}
	issuers := func() []string {
		if order := state.manager.Status(); order.Revision == state.revisionNumber() {
			return order.Issuers
		}
		return nil
	}
	if err := checkNames(v, s.IsClosed, []string{state.name, nodeName(s.ID, state.name)}, issuers); err != nil {
		state.nameError = err.Error()
	}
}

// keepCertificate orders and renews the certificate for the names of the cluster and of this node,
// until ctx ends.
func (s *Service) keepCertificate(ctx context.Context, m *acmecert.Manager, conf settings) {
	r := acmecert.Request{Names: []string{conf.name, nodeName(s.ID, conf.name)}, CA: conf.ca(), Revision: conf.revisionNumber()}
	r.CA.UserAgent = "eider/" + s.Version
	r.CA.EABKey = func() (string, error) {
		v := s.View()
		defer v.Close()
		sealed := sealedKey(v)
		key, err := s.Secret.Open(sealed.AdditionalData, sealed.Ciphertext)
		return base64.RawURLEncoding.EncodeToString(key), err
	}
	m.Run(ctx, r, &challenges{Service: s, settings: conf, names: r.Names})
}
