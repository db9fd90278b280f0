// Package hostnames resolves the host names in the configuration of a node. The node may itself be
// the name server for them, so it remembers their addresses, and never waits long for a lookup
// before it answers queries.
//
// The lock Resolver.saving comes before Resolver.mu.
package hostnames

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/store/util/atomicfile"
)

const (
	// File is the name of the file with the remembered addresses, in the data directory.
	File = "host-addresses.json"
	// grace is the time that a lookup gets before callers continue without it. It suffices for
	// /etc/hosts and for a nearby resolver.
	grace = 50 * time.Millisecond
	// lookupTimeout lets the system try three name servers.
	lookupTimeout = 20 * time.Second
	// maxNames limits the remembered names.
	maxNames = 1000
)

var errPending = errors.New("the lookup of its host name has not completed")

// Resolver looks up host names. It is safe for concurrent use.
type Resolver struct {
	path       string
	log        *slog.Logger
	checkDir   atomic.Pointer[func() error] // nil before StartSaving
	query      func(ctx context.Context, network, host string) ([]netip.Addr, error)
	interfaces func() ([]net.Addr, error)
	ctx        context.Context
	cancel     context.CancelFunc
	saving     sync.Mutex // held while the file is written

	mu         sync.Mutex
	remembered map[string][]netip.Addr
	isUnsaved  bool
	lookups    map[string]*lookup // running
	bindings   []*binding
}

// lookup is one query for a name. Its result is valid once done is closed.
type lookup struct {
	started time.Time
	done    chan struct{}
	addrs   []netip.Addr
	err     error
}

// Open returns a resolver with the addresses in the file. A missing or damaged file is ignored,
// since its content can be obtained again.
func Open(path string, log *slog.Logger) *Resolver {
	r := &Resolver{path: path, log: log, lookups: map[string]*lookup{}}
	r.query = net.DefaultResolver.LookupNetIP
	r.interfaces = net.InterfaceAddrs
	r.ctx, r.cancel = context.WithCancel(context.Background())
	if b, err := os.ReadFile(path); err != nil || json.Unmarshal(b, &r.remembered) != nil || r.remembered == nil {
		r.remembered = map[string][]netip.Addr{}
	}
	return r
}

// StartSaving lets the resolver write its file whenever checkDir returns nil.
func (r *Resolver) StartSaving(checkDir func() error) {
	r.checkDir.Store(&checkDir)
	go r.save()
}

// Close ends all lookups and retries.
func (r *Resolver) Close() { r.cancel() }

// Lookup returns the addresses of a host name or IP address. If the lookup fails or is slow, it
// returns those that the name had before, if any.
func (r *Resolver) Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a.Unmap()}, nil
	}
	l, before := r.start(host)
	if len(before) > 0 {
		if addrs, err := l.waitBriefly(); err == nil {
			return addrs, nil
		}
		return before, nil
	}
	select {
	case <-l.done:
		return slices.Clone(l.addrs), l.err
	case <-ctx.Done():
		return nil, &net.DNSError{Name: host, Err: "no response from the resolver"}
	}
}

func (l *lookup) waitBriefly() ([]netip.Addr, error) {
	select {
	case <-l.done:
		return slices.Clone(l.addrs), l.err
	case <-time.After(grace - time.Since(l.started)):
		return nil, errPending
	}
}

// start returns the running lookup of a name or a new one, and the remembered addresses.
func (r *Resolver) start(host string) (*lookup, []netip.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.lookups[host]
	if l == nil {
		l = &lookup{started: time.Now(), done: make(chan struct{})}
		r.lookups[host] = l
		go r.run(host, l)
	}
	return l, slices.Clone(r.remembered[host])
}

func (r *Resolver) run(host string, l *lookup) {
	ctx, cancel := context.WithTimeout(r.ctx, lookupTimeout)
	defer cancel()
	l.addrs, l.err = r.query(ctx, "ip", host)
	for i, a := range l.addrs {
		l.addrs[i] = a.Unmap()
	}
	sorted := slices.SortedFunc(slices.Values(l.addrs), netip.Addr.Compare) // servers rotate them
	r.mu.Lock()
	delete(r.lookups, host)
	if l.err == nil && !isLocalhost(host) && !slices.Equal(sorted, r.remembered[host]) {
		if len(r.remembered) >= maxNames {
			clear(r.remembered) // those in use return with their next lookup
		}
		r.remembered[host] = sorted
		r.isUnsaved = true
	}
	r.mu.Unlock()
	close(l.done)
	r.save()
}

// save writes the file if it is outdated. After a failure, the next lookup repeats it.
func (r *Resolver) save() {
	checkDir := r.checkDir.Load()
	if checkDir == nil || !r.saving.TryLock() { // a hung disk must not collect goroutines
		return
	}
	defer r.saving.Unlock()
	for r.setUnsaved(false) && r.ctx.Err() == nil {
		err := (*checkDir)()
		if err == nil {
			err = atomicfile.Replace(r.path, 0o600, r.encode)
		}
		if err != nil {
			r.log.Debug("failed to save the addresses of host names", slog.Any("err", err))
			r.setUnsaved(true)
			return
		}
	}
}

func (r *Resolver) setUnsaved(value bool) (previous bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	previous = r.isUnsaved
	r.isUnsaved = value
	return previous
}

func (r *Resolver) encode(w io.Writer) error {
	r.mu.Lock()
	b, err := json.Marshal(r.remembered)
	r.mu.Unlock()
	if err == nil {
		_, err = w.Write(b)
	}
	return err
}

func isLocalhost(host string) bool { return strings.EqualFold(host, "localhost") }

// splitName splits host:port. ok is false unless the host is a name that may need DNS.
func splitName(address string) (host, port string, ok bool) {
	host, port, err := net.SplitHostPort(address)
	_, notLiteral := netip.ParseAddr(host)
	isPath := err != nil || strings.ContainsAny(address, `/\`)
	isLocal := host == "" || isLocalhost(host)
	return host, port, notLiteral != nil && !isPath && !isLocal
}

// Known returns a host:port with each remembered address instead of its name, without a lookup.
func (r *Resolver) Known(address string) (addresses []string) {
	host, port, isName := splitName(address)
	if !isName {
		return []string{address}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.remembered[host] {
		addresses = append(addresses, net.JoinHostPort(a.String(), port))
	}
	return addresses
}

// attemptDelay is the time after which the next address of a name is tried as well (RFC 8305).
const attemptDelay = 250 * time.Millisecond

// Dial is like net.DialTimeout, with the addresses of Lookup.
func (r *Resolver) Dial(network, address string, timeout time.Duration) (net.Conn, error) {
	host, port, ok := splitName(address)
	if !ok {
		return net.DialTimeout(network, address, timeout)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	addrs, err := r.Lookup(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	connected := make(chan net.Conn)
	failed := make(chan error, len(addrs))
	attempt := func(address string) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			failed <- err
			return
		}
		select {
		case connected <- conn:
		case <-ctx.Done():
			conn.Close()
			failed <- ctx.Err()
		}
	}
	for started, failures := 0, 0; failures < len(addrs); {
		if started < len(addrs) {
			go attempt(net.JoinHostPort(addrs[started].String(), port))
			started++
		}
		select {
		case conn := <-connected:
			return conn, nil
		case failure := <-failed:
			err = cmp.Or(err, failure)
			failures++
		case <-time.After(attemptDelay):
		}
	}
	return nil, err
}
