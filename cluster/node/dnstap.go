package node

import (
	"log/slog"
	"sync"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/nameserver/tap/dnstap"
)

// dnstapOutput sends queries and responses to a dnstap receiver. It sends nothing until configure is called.
type dnstapOutput struct {
	settings *Settings
	log      *slog.Logger
	dns      *server.Server

	mu     sync.Mutex
	config config.Dnstap
	sender *dnstap.Sender
}

func (o *dnstapOutput) start() { o.configure(o.settings.Node.Dnstap) }

func (o *dnstapOutput) stop() { o.configure(config.Dnstap{}) }

// configure changes the dnstap configuration. The zero value disables dnstap.
func (o *dnstapOutput) configure(to config.Dnstap) {
	o.mu.Lock()
	defer o.mu.Unlock()

	if to == o.config {
		return
	}

	if o.sender != nil {
		o.sender.Close()
		o.sender = nil
	}

	o.config = to
	if to.To == "" {
		return
	}

	network, address := to.Address()
	o.sender = dnstap.Start(dnstap.Options{
		Network: network, Address: address, Sample: to.Sample,
		Identity: o.settings.Node.ID, Version: o.settings.version(),
		Open: o.dns.Tap, Log: o.log.With(slog.String("of", "dnstap")),
		Jobs: o.settings.Jobs,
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
func (o *dnstapOutput) stats() (dnstap.Stats, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.sender == nil {
		return dnstap.Stats{}, false
	}
	return o.sender.Stats(), true
}

// version returns the version string for version.bind queries and dnstap.
func (s *Settings) version() string { return "eider " + s.Version }
