package node

import (
	"log/slog"
	"sync"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/nameserver"
	"github.com/eider-dns/eider/nameserver/dnstap"
	"github.com/eider-dns/eider/nameserver/tap"
)

// dnstapOutput sends queries and responses to a dnstap receiver. It sends nothing until configure is called.
type dnstapOutput struct {
	settings *Settings
	log      *slog.Logger
	dns      *nameserver.Server

	mu     sync.Mutex
	config config.Dnstap
	sender *dnstap.Sender
}

func (t *dnstapOutput) start() { t.configure(t.settings.Node.Dnstap) }

func (t *dnstapOutput) stop() { t.configure(config.Dnstap{}) }

// configure changes the dnstap configuration. The zero value disables dnstap.
func (t *dnstapOutput) configure(to config.Dnstap) {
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
		Identity: t.settings.Node.ID, Version: t.settings.version(),
		Open: t.dns.Tap, Log: t.log.With(slog.String("of", "dnstap")),
		Jobs: t.settings.Jobs,
	})
}

// tap returns the function with which operators watch queries, or nil if the node does not answer
// any.
func (q *queryRecorders) tap() func(tap.Options) *tap.Tap {
	if len(q.settings.Node.QueryLoc) == 0 {
		return nil
	}
	return q.dns.Tap
}

// stats returns the dnstap statistics, or false if dnstap is disabled.
func (t *dnstapOutput) stats() (dnstap.Stats, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sender == nil {
		return dnstap.Stats{}, false
	}
	return t.sender.Stats(), true
}

// version returns the version string for version.bind queries and dnstap.
func (s *Settings) version() string { return "eider " + s.Version }
