package eidertest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/miekg/dns"
)

const (
	attackPrefix  = "127.0.9." // of all flood clients; Linux routes all of 127.0.0.0/8 to loopback
	attackSockets = 8          // UDP source sockets, enough to reach every worker
	attackClients = 200        // TCP source addresses: 12,800 connections at the default tcp_per_client
	attackPackets = 4096       // distinct packets
	// attackDialers limits concurrent dials. Thousands of runnable goroutines would starve the
	// control client.
	attackDialers = 64
	attackPause   = 10 * time.Millisecond // after a failed dial
)

// attack floods one node from one prefix with random UDP packets at full speed, and with TCP
// connections that send nothing or a partial query.
type attack struct {
	node *Node
	zone string
	fail context.CancelCauseFunc // aborts the attack

	packets, opened atomic.Int64
	conns           []atomic.Pointer[net.TCPConn] // one for each holdConnection goroutine
	dialSlots       chan struct{}                 // semaphore for dials
	running         sync.WaitGroup
}

// start runs the attack until ctx is canceled. Wait on a.running for it to stop.
func (a *attack) start(ctx context.Context, connections int) error {
	packets := a.randomPackets(rand.New(rand.NewPCG(1, 2)))
	var sockets []net.Conn
	for i := range attackSockets {
		d := net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(fmt.Sprint(attackPrefix, 1+i))}}
		c, err := d.DialContext(ctx, "udp", a.node.Query)
		if err != nil {
			return fmt.Errorf("open attack socket: %w", err)
		}
		sockets = append(sockets, c)
	}
	a.running.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			_, _ = sockets[i%attackSockets].Write(packets[i%attackPackets])
			a.packets.Add(1)
		}
		for _, c := range sockets {
			c.Close()
		}
	})
	a.conns = make([]atomic.Pointer[net.TCPConn], connections)
	a.dialSlots = make(chan struct{}, attackDialers)
	for i := range connections {
		a.running.Go(func() { a.holdConnection(ctx, i) })
	}
	return nil
}

// randomPackets returns queries for random names, mutated queries and random bytes.
func (a *attack) randomPackets(rnd *rand.Rand) [][]byte {
	out := make([][]byte, attackPackets)
	for i := range out {
		m := new(dns.Msg)
		m.SetQuestion(fmt.Sprintf("r%d.%s", rnd.Uint32(), dns.Fqdn(a.zone)), uint16(1+rnd.IntN(64)))
		m.SetEdns0(uint16(rnd.IntN(1<<16)), rnd.IntN(2) == 0)
		p, err := m.Pack()
		if err != nil {
			panic(err) // the query is always valid
		}
		mutations := []int{0, 0, 3, len(p)}[i%4]
		for range mutations {
			p[rnd.IntN(len(p))] = byte(rnd.Uint32())
		}
		out[i] = p
	}
	return out
}

// holdConnection keeps connection i open, and reopens it as soon as the node closes it.
func (a *attack) holdConnection(ctx context.Context, i int) {
	d := net.Dialer{Timeout: 5 * time.Second, LocalAddr: &net.TCPAddr{IP: net.ParseIP(fmt.Sprint(attackPrefix, 1+i%attackClients))}}
	partialQuery := [][]byte{nil, {0}, {0, 40}, {0, 40, 1, 2, 0, 0, 0, 1, 0, 0}}[i%4]
	for ctx.Err() == nil {
		a.dialSlots <- struct{}{}
		c, err := d.DialContext(ctx, "tcp", a.node.Query)
		<-a.dialSlots
		switch {
		case errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE): // the Go runtime has raised the soft limit already
			a.fail(fmt.Errorf("the attack exceeds the file descriptor limit (ulimit -Hn): %w", err))
			return
		case err != nil:
			select {
			case <-ctx.Done():
			case <-time.After(attackPause):
			}
			continue
		}
		a.opened.Add(1)
		a.conns[i].Store(c.(*net.TCPConn))
		stop := context.AfterFunc(ctx, func() { c.Close() })
		_, _ = c.Write(partialQuery)
		_, _ = c.Read(make([]byte, 1)) // until the node closes it
		stop()
		a.conns[i].Store(nil)
		c.Close()
	}
}

// halfOpen counts the connections that the node has not closed. It polls each socket, because
// holdConnection notices a close late on a busy host.
func (a *attack) halfOpen() (n int) {
	for i := range a.conns {
		c := a.conns[i].Load()
		if c == nil {
			continue
		}
		raw, err := c.SyscallConn()
		if err != nil {
			continue
		}
		_ = raw.Control(func(fd uintptr) {
			_, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
			if errors.Is(err, syscall.EAGAIN) { // neither EOF nor reset
				n++
			}
		})
	}
	return n
}
