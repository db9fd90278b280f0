package hostnames

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/eider-dns/eider/store/util/sleep"
)

// Limits of the pause between attempts to open a listener.
const (
	minRetryDelay = 250 * time.Millisecond
	maxRetryDelay = 4 * time.Second
)

// maxScanDelay is the longest pause between two searches for new addresses of the host.
const maxScanDelay = 30 * time.Second

// debianHostAddr is the address that Debian and Ubuntu give the name of the host in /etc/hosts.
var debianHostAddr = netip.AddrFrom4([4]byte{127, 0, 1, 1})

// Listener describes a listen address of the configuration.
type Listener struct {
	Key     string // of the configuration, for messages
	Address string // host:port
	// UsesAll selects all addresses of a name. Otherwise one is used, as in net.Listen.
	UsesAll bool
	// Fallback is the IP address to listen on if other hosts cannot connect to Address here, since this
	// host lacks it or maps its name to 127.0.1.1. A wildcard selects the addresses of all interfaces.
	Fallback netip.Addr
	// Open opens and serves one host:port. It returns net.ErrClosed if its server has stopped.
	Open func(address string) error
}

// binding is the state of a Listener. Resolver.mu protects problem and loopback.
type binding struct {
	Listener
	host, port     string
	opened         []netip.Addr
	usesInterfaces bool   // it needs its Fallback, which is a wildcard
	problem        string // why it is not open
	loopback       string // why only this host reaches it
}

// Bind opens a listener. If its name does not resolve at once to an address of this host, Bind uses
// the remembered addresses, returns nil, and retries in the background until Close.
func (r *Resolver) Bind(l Listener) error {
	host, port, isName := splitName(l.Address)
	b := &binding{Listener: l, host: host, port: port}
	if !isName {
		err := l.Open(l.Address)
		if errors.Is(err, syscall.EADDRNOTAVAIL) && r.openFallback(b) {
			return nil
		}
		return err
	}
	r.mu.Lock()
	r.bindings = append(r.bindings, b)
	r.mu.Unlock()
	running, before := r.start(host)
	addrs, err := running.waitBriefly()
	if err == nil {
		if err = r.open(b, addrs); !errors.Is(err, syscall.EADDRNOTAVAIL) {
			go r.followInterfaces(b)
			return err
		}
	} else if len(before) > 0 {
		err = r.open(b, before)
	}
	r.report(b, err)
	go r.retry(b, running)
	return nil
}

// retry returns when the listener is open at the current addresses of its name.
func (r *Resolver) retry(b *binding, l *lookup) {
	for delay := minRetryDelay; ; delay = min(2*delay, maxRetryDelay) {
		<-l.done
		err := cmp.Or(r.ctx.Err(), l.err)
		if err == nil {
			err = r.open(b, l.addrs)
		}
		if r.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
			return
		}
		if l.err == nil || len(b.opened) == 0 {
			r.report(b, err)
		}
		if err == nil {
			go r.followInterfaces(b)
			return
		}
		if !sleep.For(r.ctx, delay) {
			return
		}
		var before []netip.Addr
		l, before = r.start(b.host)
		if len(b.opened) == 0 && len(before) > 0 && r.open(b, before) == nil { // an interface may have come up late
			r.report(b, nil)
		}
	}
}

// followInterfaces extends a wildcard fallback to addresses that the host gets later, as by DHCP, until Close.
func (r *Resolver) followInterfaces(b *binding) {
	for delay := minRetryDelay; b.usesInterfaces; delay = min(2*delay, maxScanDelay) {
		if !sleep.For(r.ctx, delay) {
			return
		}
		if r.openFallback(b) {
			r.mu.Lock()
			b.loopback = ""
			r.mu.Unlock()
		}
	}
}

func (r *Resolver) report(b *binding, err error) {
	text := ""
	if err != nil {
		text = fmt.Sprintf("%s %q is not open: %v", b.Key, b.Address, err)
	}
	r.mu.Lock()
	before := b.problem
	b.problem = text
	r.mu.Unlock()
	switch {
	case before == "" && text != "":
		r.log.Warn("failed to open a listener; retrying", slog.String("err", text))
	case before != "" && text == "":
		r.log.Info("listener opened", slog.String("key", b.Key), slog.String("address", b.Address))
	}
}

// open listens on the addresses of a name.
func (r *Resolver) open(b *binding, addrs []netip.Addr) (err error) {
	if !b.UsesAll {
		addrs = []netip.Addr{addrs[max(0, slices.IndexFunc(addrs, netip.Addr.Is4))]}
	}
	for _, a := range addrs {
		openErr := b.openOnce(a)
		isOptional := errors.Is(openErr, syscall.EAFNOSUPPORT) && slices.ContainsFunc(addrs, netip.Addr.Is4) // the kernel has no IPv6
		if !isOptional {
			err = cmp.Or(err, openErr)
		}
	}
	needsFallback := errors.Is(err, syscall.EADDRNOTAVAIL) || (err == nil && addrs[0] == debianHostAddr)
	b.usesInterfaces = needsFallback && b.Fallback.IsUnspecified()
	if needsFallback && r.openFallback(b) {
		return nil
	}
	if err == nil && !slices.ContainsFunc(addrs, func(a netip.Addr) bool { return !a.IsLoopback() }) {
		text := fmt.Sprintf("%s %q listens only on the loopback address %v, which its name has on this host (see /etc/hosts)",
			b.Key, b.Address, addrs[0])
		r.log.Warn("other hosts cannot reach a listener", slog.String("why", text))
		r.mu.Lock()
		b.loopback = text
		r.mu.Unlock()
	}
	return err
}

func (b *binding) openOnce(a netip.Addr) error {
	if slices.Contains(b.opened, a) {
		return nil
	}
	err := b.Open(net.JoinHostPort(a.String(), b.port))
	if err == nil {
		b.opened = append(b.opened, a)
	}
	return err
}

// openFallback reports whether the listener is open at a fallback address. It never binds the
// wildcard itself, since other nodes may use the same port on loopback.
func (r *Resolver) openFallback(b *binding) (isOpen bool) {
	if !b.Fallback.IsUnspecified() {
		return b.Fallback.IsValid() && b.openOnce(b.Fallback) == nil
	}
	own, _ := r.interfaces() // the caller reports the failure
	for _, a := range own {
		switch p, err := netip.ParsePrefix(a.String()); {
		case err != nil || !p.Addr().IsGlobalUnicast():
		case slices.Contains(b.opened, p.Addr()):
			isOpen = true
		case b.openOnce(p.Addr()) == nil:
			r.log.Info("listening on an address of the host", slog.String("key", b.Key), slog.Any("address", p.Addr()))
			isOpen = true
		}
	}
	return isOpen
}

// Problems describes the listeners that are not open and, on request, those whose name leads to loopback.
func (r *Resolver) Problems(withLoopback bool) (texts []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range r.bindings {
		if b.problem != "" {
			texts = append(texts, b.problem)
		} else if withLoopback && b.loopback != "" {
			texts = append(texts, b.loopback)
		}
	}
	return texts
}
