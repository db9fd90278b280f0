package eidertest

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/miekg/dns"
)

// Probe sends the same query to one node at a steady rate and counts the outcomes. Tests use it to
// verify uninterrupted service.
type Probe struct {
	Sent, Right, Wrong, Lost int
	WrongAnswer              string // the first one

	stop chan struct{}
	done sync.WaitGroup
}

// probeTimeout is the time after which a response counts as lost.
const probeTimeout = 2 * time.Second

// Probe starts sending rate queries per second for name and qtype. isCorrect checks each response.
func (n *Node) Probe(rate int, name string, qtype uint16, isCorrect func(*dns.Msg) bool) (*Probe, error) {
	return n.ProbeFrom("", rate, name, qtype, isCorrect)
}

// ProbeFrom is like Probe, but uses the given source address unless it is empty.
func (n *Node) ProbeFrom(address string, rate int, name string, qtype uint16, isCorrect func(*dns.Msg) bool) (*Probe, error) {
	conn, err := (&net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(address)}}).Dial("udp", n.Query)
	if err != nil {
		return nil, err
	}
	p := &Probe{stop: make(chan struct{})}
	p.done.Add(1)
	go p.run(conn, rate, name, qtype, isCorrect)
	return p, nil
}

// run sends queries and counts the responses until the probe is stopped.
func (p *Probe) run(conn net.Conn, rate int, name string, qtype uint16, isCorrect func(*dns.Msg) bool) {
	defer p.done.Done()
	defer conn.Close()

	pending := map[uint16]time.Time{}
	var mu sync.Mutex
	received := make(chan struct{})
	go func() {
		defer close(received)
		buf := make([]byte, dns.MaxMsgSize)
		for {
			n, err := conn.Read(buf)
			if err != nil {
				if _, ok := errors.AsType[net.Error](err); ok {
					return
				}
				continue // connection refused while the process is down
			}

			m := new(dns.Msg)
			err = m.Unpack(buf[:n])
			mu.Lock()
			if _, isPending := pending[m.Id]; err == nil && isPending {
				delete(pending, m.Id)
				if isCorrect(m) {
					p.Right++
				} else {
					p.Wrong++
					if p.WrongAnswer == "" {
						p.WrongAnswer = m.String()
					}
				}
			}
			mu.Unlock()
		}
	}()

	m := new(dns.Msg)
	m.SetQuestion(dns.Fqdn(name), qtype)
	m.RecursionDesired = false
	tick := time.NewTicker(time.Second / time.Duration(rate))
	defer tick.Stop()

	for running := true; running; { // sends at least one query, however soon it is stopped
		m.Id++
		packet, err := m.Pack()
		if err != nil {
			panic(err)
		}

		mu.Lock()
		p.Sent++
		pending[m.Id] = time.Now()
		mu.Unlock()
		_, _ = conn.Write(packet)

		select {
		case <-tick.C:
		case <-p.stop:
			running = false
		}
	}

	// The last queries get probeTimeout for their responses.
	_ = conn.SetReadDeadline(time.Now().Add(probeTimeout))
	answered := func() bool { mu.Lock(); defer mu.Unlock(); return len(pending) == 0 }
	for !answered() {
		select {
		case <-tick.C:
			continue
		case <-received:
		}
		break
	}

	_ = conn.SetReadDeadline(time.Now())
	<-received
	p.Lost = len(pending)
}

// Stop stops the probe and waits for late responses. It returns an error if any response was wrong
// or lost.
func (p *Probe) Stop() error {
	close(p.stop)
	p.done.Wait()
	if p.Lost > 0 || p.Wrong > 0 {
		return fmt.Errorf("%d queries: %d correct, %d wrong, %d unanswered; first wrong response: %s",
			p.Sent, p.Right, p.Wrong, p.Lost, p.WrongAnswer)
	}
	return nil
}
