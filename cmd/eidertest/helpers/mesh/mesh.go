// Package mesh simulates the network between the nodes of a cluster in user space. It listens on
// the advertised address of each node and forwards to the address on which the node listens.
//
// Each direction between two nodes is a link that can be blocked, cut, delayed, rate limited or
// made lossy. The mesh only parses the first frame of a connection.
package mesh

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The first frame on a connection between nodes (handshake.go and proof.go in cluster/consensus/peerconn) identifies
// the dialing node, and thus the link.
const (
	helloFixed = 4 + 1 + 1 + 16 + 8 + 16 + 1 // up to and including the length of the ID
	helloMagic = "EIDR"
	offerFixed = 4 + 1 // the same for the offer to prove the secret
	offerMagic = "EIDS"
	helloWait  = 10 * time.Second
)

// Mesh is the network between the nodes. It is safe for concurrent use.
type Mesh struct {
	ids       []string
	links     [][]*link // indexed by source and destination
	listeners []net.Listener
	wg        sync.WaitGroup
}

// New listens on the addresses and forwards to the corresponding targets.
func New(ids, addresses, targets []string) (*Mesh, error) {
	m := &Mesh{ids: ids}
	for range ids {
		row := make([]*link, len(ids))
		for i := range row {
			row[i] = &link{conns: map[net.Conn]struct{}{}}
		}
		m.links = append(m.links, row)
	}
	for to, address := range addresses {
		l, err := net.Listen("tcp", address)
		if err != nil {
			m.Close()
			return nil, fmt.Errorf("listen for node %s: %w", ids[to], err)
		}
		m.listeners = append(m.listeners, l)
		m.wg.Go(func() { m.accept(l, to, targets[to]) })
	}
	return m, nil
}

// Between inserts a mesh between the nodes of a cluster that is configured but not started. It sets
// "raft_listen" for each node and listens on its "raft_loc".
func Between(c *eidertest.Cluster) (*Mesh, error) {
	text, err := os.ReadFile(c.Config)
	if err != nil {
		return nil, err
	}

	var config map[string]json.RawMessage
	if err := json.Unmarshal(text, &config); err != nil {
		return nil, err
	}
	var nodes map[string]map[string]any
	if err := json.Unmarshal(config["nodes"], &nodes); err != nil {
		return nil, err
	}

	ports, err := eidertest.FreePorts(len(c.Nodes))
	if err != nil {
		return nil, err
	}
	var ids, addresses, targets []string
	for i, n := range c.Nodes {
		target := net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[i]))
		nodes[n.ID]["raft_listen"] = target
		ids = append(ids, n.ID)
		addresses = append(addresses, n.Raft)
		targets = append(targets, target)
	}

	if config["nodes"], err = json.Marshal(nodes); err != nil {
		return nil, err
	}
	if text, err = json.MarshalIndent(config, "", "  "); err != nil {
		return nil, err
	}
	if err := os.WriteFile(c.Config, text, 0o644); err != nil {
		return nil, err
	}
	return New(ids, addresses, targets)
}

func (m *Mesh) accept(l net.Listener, to int, target string) {
	for {
		conn, err := l.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			continue
		}
		go m.forward(conn, to, target)
	}
}

// forward identifies the node that dialed and forwards its connection.
func (m *Mesh) forward(client net.Conn, to int, target string) {
	defer client.Close()
	hello, from, err := m.readHello(client)
	if err != nil || from == to {
		return
	}

	out := m.links[from][to]
	back := m.links[to][from]
	out.addConn(client)
	defer out.removeConn(client)
	time.Sleep(2*out.minDelay() + back.minDelay()) // the TCP handshake and the first frame
	out.waitOpen(dials)

	server, err := net.DialTimeout("tcp", target, helloWait)
	if err != nil {
		return
	}
	defer server.Close()
	out.addConn(server)
	defer out.removeConn(server)

	if _, err := server.Write(hello); err != nil {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		pump(client, server, back, out)
	}()
	pump(server, client, out, back)
	<-done
}

func (m *Mesh) readHello(conn net.Conn) (hello []byte, from int, err error) {
	_ = conn.SetReadDeadline(time.Now().Add(helloWait))
	magic := make([]byte, len(helloMagic))
	if _, err := io.ReadFull(conn, magic); err != nil {
		return nil, 0, err
	}
	fixedSize, isNode := map[string]int{helloMagic: helloFixed, offerMagic: offerFixed}[string(magic)]
	if !isNode {
		return nil, 0, errors.New("not a node")
	}

	hello = append(magic, make([]byte, fixedSize-len(magic))...)
	if _, err := io.ReadFull(conn, hello[len(magic):]); err != nil {
		return nil, 0, err
	}
	id := make([]byte, hello[fixedSize-1])
	if _, err := io.ReadFull(conn, id); err != nil {
		return nil, 0, err
	}
	from = slices.Index(m.ids, string(id))
	if from < 0 {
		return nil, 0, fmt.Errorf("unknown node %s", strconv.Quote(string(id)))
	}
	return append(hello, id...), from, conn.SetReadDeadline(time.Time{})
}

// Shut blocks all traffic from one node to another.
func (m *Mesh) Shut(from, to int) { m.links[from][to].block(smallPackets | largePackets | dials) }

// DropLarge imitates a path with a wrong MTU: a connection stalls at its first full packet from one
// node to another, until the link is opened. Other connections continue.
func (m *Mesh) DropLarge(from, to int) { m.links[from][to].block(largePackets) }

// DropDials stalls the new connections that one node dials to another, until the link is opened.
func (m *Mesh) DropDials(from, to int) { m.links[from][to].block(dials) }

// Open unblocks a link and removes the delay added by Slow.
func (m *Mesh) Open(from, to int) {
	l := m.links[from][to]
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reopened != nil {
		close(l.reopened)
		l.reopened = nil
	}
	l.blocked = 0
	l.extraDelay = 0
}

// Set sets the network conditions from one node to another.
func (m *Mesh) Set(from, to int, c Conditions) {
	l := m.links[from][to]
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conditions = c
}

// Slow sets an additional delay from one node to another.
func (m *Mesh) Slow(from, to int, d time.Duration) {
	l := m.links[from][to]
	l.mu.Lock()
	defer l.mu.Unlock()
	l.extraDelay = d
}

// Cut closes the connections that one node dialed to another.
func (m *Mesh) Cut(from, to int) {
	l := m.links[from][to]
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		c.Close()
	}
}

// CutAfter makes a link close a connection after n more bytes. Zero cancels the limit.
func (m *Mesh) CutAfter(from, to int, n int64) {
	l := m.links[from][to]
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cutAfter = n
}

// Passed returns the number of bytes forwarded from one node to another.
func (m *Mesh) Passed(from, to int) int64 {
	l := m.links[from][to]
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.passed
}

// Heal opens all links.
func (m *Mesh) Heal() {
	m.Each(m.Open)
	m.Each(func(from, to int) { m.CutAfter(from, to, 0) })
}

// Each calls f for every directed link.
func (m *Mesh) Each(f func(from, to int)) {
	for from := range m.links {
		for to := range m.links {
			if from != to {
				f(from, to)
			}
		}
	}
}

// Close closes all listeners and connections.
func (m *Mesh) Close() {
	for _, l := range m.listeners {
		l.Close()
	}
	m.Heal()
	m.Each(m.Cut)
	m.wg.Wait()
}
