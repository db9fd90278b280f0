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
func (dn Dnstap) Address() (network, address string) {
	if IsSocketPath(dn.To) {
		return "unix", dn.To
	}
	return "tcp", dn.To
}

func (dn *Dnstap) value() value {
	return withDefaults(dn, Dnstap{Sample: 1}, objectValue(dnstapExample, fields{
		{"to", stringValue(&dn.To, `"/run/dnstap.sock" or "192.0.2.9:6000"`).required(dnstapExample)},
		{"sample", intValue(&dn.Sample, 1, maxSample, 100)},
	})).omitIf(dn.To == "").then(dn.check)
}

func (dn *Dnstap) check(d *decoder, path string) {
	scheme, address, isURL := strings.Cut(dn.To, "://") // the syntax of CoreDNS
	host, _, err := net.SplitHostPort(dn.To)
	switch _, why := parseLoc(dn.To, "tcp", true); {
	case dn.To == "": // already reported
	case isURL:
		d.problem("%s.to: %q must not start with %q; for example %q", path, dn.To, scheme+"://", address)
	case IsSocketPath(dn.To):
		if len(dn.To) > MaxSocketPath {
			d.problem("%s.to: %q has %d bytes, but the limit for a Unix socket is %d; for example \"/run/dnstap.sock\"",
				path, dn.To, len(dn.To), MaxSocketPath)
		}
	case err == nil && strings.TrimSpace(host) == "":
		d.problem("%s.to: %q has no host; for example \"127.0.0.1:6000\"", path, dn.To)
	case why != "":
		d.problem("%s.to: %q %s; for example \"192.0.2.9:6000\", or the path of a socket", path, dn.To, why)
	}
}
