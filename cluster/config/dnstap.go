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

func (d *decoder) dnstap(path string, v any, to *Dnstap) {
	to.Sample = 1
	d.sub(path, v, dnstapExample, []field{
		{"to", d.string(&to.To, `"/run/dnstap.sock" or "192.0.2.9:6000"`)},
		{"sample", d.int(&to.Sample, 1, maxSample, "100")},
	})
	o, ok := v.(*object)
	if !ok || to.To == "" {
		if ok && o.values["to"] == nil {
			d.problem("%s.to: missing; for example %s", path, dnstapExample)
		}
		return
	}
	if kind, address, exists := strings.Cut(to.To, "://"); exists { // the syntax of CoreDNS
		d.problem("%s.to: %q must not start with %q; for example %q", path, to.To, kind+"://", address)
		return
	}
	if IsSocketPath(to.To) {
		if len(to.To) > MaxSocketPath {
			d.problem("%s.to: %q has %d bytes, but the limit for a Unix socket is %d; for example \"/run/dnstap.sock\"", path, to.To, len(to.To), MaxSocketPath)
		}
		return
	}
	if host, _, err := net.SplitHostPort(to.To); err == nil && strings.TrimSpace(host) == "" {
		d.problem("%s.to: %q has no host; for example \"127.0.0.1:6000\"", path, to.To)
	} else if _, why := parseLoc(to.To, "tcp", true); why != "" {
		d.problem("%s.to: %q %s; for example \"192.0.2.9:6000\", or the path of a socket", path, to.To, why)
	}
}

// dnstap is the JSON form of Dnstap.
type dnstap struct {
	To     string `json:"to"`
	Sample int    `json:"sample"`
}

func (t Dnstap) json() *dnstap {
	if t.To == "" {
		return nil
	}
	return &dnstap{t.To, t.Sample}
}
