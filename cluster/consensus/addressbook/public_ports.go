package addressbook

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// A check of a DNS port consists of up to portTries queries.
	portTries   = 3
	portTimeout = time.Second
	// silentAfter is the number of consecutive failed checks after which a port is reported. They take
	// longer than a node waits before its first answer.
	silentAfter = 3
)

type memberPort struct {
	id string
	at netip.AddrPort
}

// portMonitor finds DNS ports that have stopped answering. It is safe for concurrent use.
type portMonitor struct {
	query func(context.Context, netip.AddrPort, Announcement) error

	mu       sync.Mutex
	failures map[memberPort]int // consecutive failed checks of the ports that have ever answered
}

// check queries the public addresses of members that are known to run. It omits addresses that several
// members share, since any of them may receive the query.
func (m *portMonitor) check(ctx context.Context, running map[string]Announcement, isShared func(netip.AddrPort) bool) {
	var queries sync.WaitGroup
	results := map[memberPort]error{}
	for id, a := range running {
		for _, at := range slices.DeleteFunc(slices.Clone(a.Public), isShared) {
			queries.Go(func() {
				err := m.query(ctx, at, a)
				m.mu.Lock()
				defer m.mu.Unlock()
				results[memberPort{id, at}] = err
			})
		}
	}
	queries.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	for port := range m.failures {
		_, isRunning := running[port.id]
		switch err, isChecked := results[port]; {
		case !isRunning:
			m.failures[port] = 0
		case !isChecked || errors.Is(err, errors.ErrUnsupported):
			delete(m.failures, port)
		default:
			m.failures[port]++
		}
	}
	for port, err := range results {
		if err == nil {
			m.failures[port] = 0
		}
	}
}

func (m *portMonitor) hasFailures() bool { return len(m.failed(1)) > 0 }

func (m *portMonitor) failed(checks int) map[string][]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := map[string][]string{}
	for port, failures := range m.failures {
		if failures >= checks {
			out[port.id] = append(out[port.id], port.at.String())
			slices.Sort(out[port.id])
		}
	}
	return out
}

// SilentPorts returns the public addresses that have answered this node before and no longer do, by member.
func (d *Directory) SilentPorts() map[string][]string { return d.ports.failed(silentAfter) }

// FailedPorts returns the IDs of the members with such an address whose last check has failed.
func (d *Directory) FailedPorts() []string { return slices.Collect(maps.Keys(d.ports.failed(1))) }

// SetUrgent makes Run check the ports every urgentPause, or ends that.
func (d *Directory) SetUrgent(isUrgent bool) {
	if wasUrgent := d.isUrgent.Swap(isUrgent); isUrgent && !wasUrgent {
		d.Refresh()
	}
}

// queryPort queries a member for its ProbeName over UDP. It returns errors.ErrUnsupported if the member
// takes this host for a proxy.
func queryPort(ctx context.Context, at netip.AddrPort, member Announcement) error {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(at))
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	source := sourceFor(at.Addr())
	if slices.ContainsFunc(member.Proxies, func(p netip.Prefix) bool { return p.Contains(source) }) {
		return errors.ErrUnsupported
	}
	const typeTXT, classCH, flagsQRAndAA = 16, 3, 0x84
	header := [12]byte{5: 1}     // one question
	_, _ = rand.Read(header[:2]) // the ID; never fails
	query := slices.Concat(header[:], []byte(member.ProbeName), []byte{0, typeTXT, 0, classCH})
	want := []byte{header[0], header[1], flagsQRAndAA, 0}
	response := make([]byte, 512)
	for range portTries {
		_ = conn.SetDeadline(time.Now().Add(portTimeout))
		_, _ = conn.Write(query) // after an error, no response arrives
		if n, err := conn.Read(response); err == nil && bytes.HasPrefix(response[:n], want) {
			return nil
		}
	}
	return errors.New("no response")
}
