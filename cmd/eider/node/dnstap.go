package node

import (
	"log/slog"
	"sync"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/nameserver/dnstap"
	"github.com/eider-dns/eider/nameserver/tap"
)

// dnstapOutput sends queries and responses to a dnstap receiver. The zero value sends nothing.
type dnstapOutput struct {
	mu     sync.Mutex
	config config.Dnstap
	sender *dnstap.Sender
}

// setDnstap changes the dnstap configuration. The zero value disables dnstap.
func (n *Node) setDnstap(to config.Dnstap) {
	t := &n.taps
	t.mu.Lock()
	defer t.mu.Unlock()
	if to == t.config {
		return
	}
	if t.sender != nil {
		t.sender.Close()
		t.sender = nil
	}
	t.config = to
	if to.To == "" {
		return
	}
	network, address := to.Address()
	t.sender = dnstap.Start(dnstap.Options{
		Network: network, Address: address, Sample: to.Sample,
		Identity: n.settings.Node.ID, Version: n.version(),
		Open: n.dns.Tap, Log: n.log.With(slog.String("of", "dnstap")),
		Jobs: n.settings.Jobs,
	})
}

// tap returns the function with which operators watch queries, or nil if the node does not answer
// any.
func (n *Node) tap() func(tap.Options) *tap.Tap {
	if len(n.settings.Node.QueryLoc) == 0 {
		return nil
	}
	return n.dns.Tap
}

// dnstapStats returns the dnstap statistics, or false if dnstap is disabled.
func (n *Node) dnstapStats() (dnstap.Stats, bool) {
	n.taps.mu.Lock()
	defer n.taps.mu.Unlock()
	if n.taps.sender == nil {
		return dnstap.Stats{}, false
	}
	return n.taps.sender.Stats(), true
}

// version returns the version string for version.bind queries and dnstap.
func (n *Node) version() string { return "eider " + n.settings.Version }
