//go:build amd64 || arm64

package xdp

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"
	"golang.org/x/sys/unix"
)

// addressInterval is the interval at which changes of local addresses are detected. Until then, the
// kernel handles packets for new addresses.
const addressInterval = 2 * time.Second

// Interface is a network interface on which queries are received through AF_XDP. Its methods are
// safe for concurrent use.
type Interface struct {
	options Options
	index   int
	driver  string
	tables  tables
	queues  []*Queue
	stop    int // an eventfd that becomes readable when the interface is closed
	mtu     atomic.Int64
	removed atomic.Bool // the network interface no longer exists

	mu        sync.Mutex
	program   *ebpf.Program
	link      link.Link
	endpoints map[endpoint]struct{}
	filtering bool
	closed    bool
	closing   chan struct{}
	watcher   sync.WaitGroup
}

// Open attaches the XDP program to an interface in native driver mode. The generic mode is slower
// than sockets and therefore rejected. It requires CAP_NET_ADMIN, CAP_NET_RAW and CAP_BPF.
func Open(o Options) (*Interface, error) {
	i := &Interface{options: o, stop: -1, closing: make(chan struct{})}
	if err := i.open(); err != nil {
		i.Close()
		return nil, fmt.Errorf("interface %s: %w", o.Name, withHint(err))
	}
	i.watcher.Go(i.watchAddresses)
	return i, nil
}

func withHint(err error) error {
	switch {
	case errors.Is(err, syscall.EPERM), errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%w; requires root, or CAP_NET_ADMIN, CAP_NET_RAW and CAP_BPF", err)
	case errors.Is(err, syscall.EOPNOTSUPP):
		return fmt.Errorf("%w; the driver does not support native XDP", err)
	case errors.Is(err, syscall.EBUSY):
		return fmt.Errorf("%w; another XDP program is attached (see ip link show dev)", err)
	case errors.Is(err, syscall.ENOBUFS), errors.Is(err, syscall.ENOMEM):
		return fmt.Errorf("%w; the limit for locked memory is too low (systemd: LimitMEMLOCK=infinity)", err)
	}
	return err
}

func (i *Interface) open() error {
	ifi, err := net.InterfaceByName(i.options.Name)
	if err != nil {
		return err
	}
	i.index = ifi.Index
	i.mtu.Store(int64(ifi.MTU))
	i.driver = driverOf(i.options.Name)

	if i.stop, err = unix.Eventfd(0, unix.EFD_CLOEXEC); err != nil {
		return err
	}

	queues, err := filepath.Glob(filepath.Join("/sys/class/net", i.options.Name, "queues", "rx-*"))
	if err != nil || len(queues) == 0 {
		return fmt.Errorf("no receive queues: %w", errors.Join(err, syscall.EOPNOTSUPP))
	}
	if i.tables, err = newTables(len(queues)); err != nil {
		return fmt.Errorf("tables: %w", err)
	}
	if err := i.updateEndpoints(); err != nil {
		return err
	}

	if i.program, err = newProgram(i.tables, false); err != nil {
		return fmt.Errorf("program: %w", err)
	}
	if i.link, err = link.AttachXDP(link.XDPOptions{Program: i.program, Interface: i.index, Flags: link.XDPDriverMode}); err != nil {
		return err
	}

	for n := range queues {
		q, err := openQueue(i.index, n, i.stop)
		if err != nil {
			return err
		}
		i.queues = append(i.queues, q)
		if err := i.tables.sockets.Put(uint32(n), uint32(q.fd)); err != nil {
			return fmt.Errorf("queue %d: %w", n, err)
		}
	}
	return nil
}

func driverOf(name string) string {
	if to, err := os.Readlink(filepath.Join("/sys/class/net", name, "device/driver")); err == nil {
		return filepath.Base(to)
	}
	if kind, err := driverInfo(name); err == nil {
		return kind
	}
	return "unknown"
}

// Queues returns the receive queues of the interface. Each needs a worker, or its packets are lost.
func (i *Interface) Queues() []*Queue { return i.queues }

// Detach returns all packets to the kernel. Workers finish their current batch, and Receive returns
// immediately from now on.
func (i *Interface) Detach() {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.closed {
		return
	}
	i.closed = true
	close(i.closing)
	if i.link != nil {
		_ = i.link.Close()
	}
	if i.stop >= 0 {
		_, _ = unix.Write(i.stop, []byte{1, 0, 0, 0, 0, 0, 0, 0})
	}
}

// Close releases all resources. The workers must have returned.
func (i *Interface) Close() {
	i.Detach()
	i.watcher.Wait()
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, q := range i.queues {
		q.close()
	}
	i.queues = nil
	if i.program != nil {
		_ = i.program.Close()
	}
	i.tables.close()
	if i.stop >= 0 {
		_ = unix.Close(i.stop)
		i.stop = -1
	}
}

// MTU returns the current maximum size of a frame, including its Ethernet header.
func (i *Interface) MTU() int { return int(i.mtu.Load()) + ethernetSize }

// FilterPrefixes makes the program drop most packets from the given prefixes, instead of those from
// the previous call.
func (i *Interface) FilterPrefixes(prefixes []netip.Prefix) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.closed {
		return nil
	}

	wanted := make(map[uint64]struct{})
	for _, p := range prefixes[:min(len(prefixes), maxFiltered)] {
		wanted[prefixKey(p)] = struct{}{}
	}

	var old uint64
	var value uint8
	var obsolete []uint64
	for entries := i.tables.filtered.Iterate(); entries.Next(&old, &value); {
		if _, found := wanted[old]; !found {
			obsolete = append(obsolete, old)
		}
	}
	for _, p := range obsolete {
		if err := i.tables.filtered.Delete(p); err != nil {
			return err
		}
	}

	for p := range wanted {
		if err := i.tables.filtered.Put(p, uint8(1)); err != nil {
			return err
		}
	}

	// The program only contains the lookup of prefixes while there are any.
	filtering := len(wanted) > 0
	if filtering == i.filtering {
		return nil
	}

	program, err := newProgram(i.tables, filtering)
	if err != nil {
		return err
	}
	if err := i.link.Update(program); err != nil {
		_ = program.Close()
		return err
	}

	_ = i.program.Close()
	i.program = program
	i.filtering = filtering
	return nil
}

// Stats returns the packet counters since Open.
func (i *Interface) Stats() Stats {
	i.mu.Lock()
	defer i.mu.Unlock()
	s := Stats{Interface: i.options.Name, Driver: i.driver, Mode: "copy", Queues: len(i.queues)}
	for _, q := range i.queues {
		s.Taken += q.packets.Load()
		s.Lost += q.lost()
		if q.zeroCopy {
			s.Mode = "zero-copy"
		}
	}
	if i.removed.Load() {
		s.Mode = "gone"
		s.Queues = 0
	}
	var dropped []uint64
	if i.tables.dropped != nil && i.tables.dropped.Lookup(uint32(0), &dropped) == nil {
		for _, n := range dropped {
			s.HeldOff += n
		}
	}
	return s
}
