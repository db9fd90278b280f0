package config

import (
	"net"
	"strings"
)

// Dnstap configures where a node sends its queries and responses.
type Dnstap struct {
	To     string // path of a Unix socket, or host:port; empty disables dnstap
	Sample int    // send every nth query
}

const (
	dnstapExample = `{"to": "/run/dnstap.sock"}`
	// maxSample prevents a typo from effectively disabling dnstap.
	maxSample = 1_000_000
)

// Address returns the arguments for net.Dial.
func (t Dnstap) Address() (network, address string) {
	if IsSocketPath(t.To) {
		return "unix", t.To
	}
	return "tcp", t.To
}

func (t *Dnstap) value() value {
	return withDefaults(t, Dnstap{Sample: 1}, objectValue(dnstapExample, fields{
		{"to", stringValue(&t.To, `"/run/dnstap.sock" or "192.0.2.9:6000"`).required(dnstapExample)},
		{"sample", intValue(&t.Sample, 1, maxSample, 100)},
	})).omitIf(t.To == "").then(t.check)
}

func (t *Dnstap) check(d *decoder, path string) {
	scheme, address, isURL := strings.Cut(t.To, "://") // the syntax of CoreDNS
	host, _, err := net.SplitHostPort(t.To)
	switch _, why := parseLoc(t.To, "tcp", true); {
	case t.To == "": // already reported
	case isURL:
		d.problem("%s.to: %q must not start with %q; for example %q", path, t.To, scheme+"://", address)
	case IsSocketPath(t.To):
		if len(t.To) > MaxSocketPath {
			d.problem("%s.to: %q has %d bytes, but the limit for a Unix socket is %d; for example \"/run/dnstap.sock\"",
				path, t.To, len(t.To), MaxSocketPath)
		}
	case err == nil && strings.TrimSpace(host) == "":
		d.problem("%s.to: %q has no host; for example \"127.0.0.1:6000\"", path, t.To)
	case why != "":
		d.problem("%s.to: %q %s; for example \"192.0.2.9:6000\", or the path of a socket", path, t.To, why)
	}
}
