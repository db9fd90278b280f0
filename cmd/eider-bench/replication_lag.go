package main

import (
	"fmt"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// acknowledged is a name whose UPDATE returned NOERROR.
type acknowledged struct {
	name string
	at   time.Time
}

// lagSampleInterval is the interval between samples of the replication lag.
const lagSampleInterval = 20 * time.Millisecond

// sampleLag measures the time from the acknowledgment of a change until all nodes serve it,
// repeatedly until end is called. It does nothing for a single server.
func (t *updateTarget) sampleLag() (end func() []time.Duration) {
	if len(t.ports) < 2 {
		return func() []time.Duration { return nil }
	}
	stop := make(chan struct{})
	done := make(chan []time.Duration)
	before := t.last.Load() // left over from the previous turn
	go func() {
		var lags []time.Duration
		defer func() { done <- lags }()
		var nodes []dnsConn
		for _, port := range t.ports {
			c, err := dialDNS("udp", port)
			if err != nil {
				return
			}
			defer c.Close()
			nodes = append(nodes, c)
		}
		for tick := time.NewTicker(lagSampleInterval); ; {
			select {
			case <-tick.C:
			case <-stop:
				tick.Stop()
				return
			}
			change := t.last.Load()
			if change == nil || change == before {
				continue
			}
			before = change
			for _, c := range nodes {
				if t.waitServed(c, change.name) != nil {
					return // verify reports the error
				}
			}
			lags = append(lags, time.Since(change.at))
		}
	}()
	return func() []time.Duration {
		close(stop)
		return <-done
	}
}

// waitCaughtUp adds one more record and returns the time from its acknowledgment until all nodes
// serve it. They have then applied all earlier changes too.
func (t *updateTarget) waitCaughtUp() (time.Duration, error) {
	c, err := dialDNS("tcp", t.ports[0])
	if err != nil {
		return 0, err
	}
	defer c.Close()
	if err := t.update(c, 1); err != nil {
		return 0, err
	}
	last := t.last.Load()
	for _, port := range t.ports {
		c, err := dialDNS("udp", port)
		if err != nil {
			return 0, err
		}
		defer c.Close()
		if err := t.waitServed(c, last.name); err != nil {
			return 0, fmt.Errorf("port %d: %w", port, err)
		}
	}
	return time.Since(last.at), nil
}

// waitServed queries a node until it serves name.
func (t *updateTarget) waitServed(c dnsConn, name string) error {
	q := query{name: name, qtype: dns.TypeA}
	return eidertest.Until("a node has "+name, func() bool {
		m, err := c.exchange(&q, false, time.Second)
		return err == nil && len(m.Answer) == 1
	})
}
