// Package otherservers runs third-party nameservers on loopback: NSD, Knot, BIND and PowerDNS.
//
// It writes a configuration from a Setup, starts the server, waits until it responds, and stops it.
// A server keeps all files in one directory and listens only on the given address. If it is not
// installed, the error names the Debian package.
package otherservers

import (
	"errors"
	"fmt"
	"os/exec"
)

// Make is a third-party nameserver implementation.
type Make struct {
	Name    string // lower case
	Program string // name of the daemon
	Debian  string // Debian packages that provide it

	fatalLog    string                         // log message that means it cannot start but keeps trying
	writeConfig func(s *Setup) (string, error) // writes the configuration and returns its path
	args        func(s *Setup, config string) []string
}

// The supported implementations.
var (
	NSD      = &Make{"nsd", "nsd", "nsd", "did not get start signal", writeNSD, argsNSD}
	Knot     = &Make{"knot", "knotd", "knot", "", writeKnot, argsKnot}
	BIND     = &Make{"bind", "named", "bind9", "", writeBIND, argsBIND}
	PowerDNS = &Make{"powerdns", "pdns_server", "pdns-server, pdns-backend-bind", "", writePowerDNS, argsPowerDNS}
)

// ErrMissing is wrapped by errors about software that is not installed.
var ErrMissing = errors.New("not installed")

// Named returns the implementation with the given name or daemon name, or nil.
func Named(name string) *Make {
	for _, m := range []*Make{NSD, Knot, BIND, PowerDNS} {
		if name == m.Name || name == m.Program {
			return m
		}
	}
	return nil
}

// Path returns the path of the daemon. The error names the package to install.
func (m *Make) Path() (string, error) {
	if path, err := exec.LookPath(m.Program); err == nil {
		return path, nil
	}
	return "", fmt.Errorf("%s is %w (Debian: %s)", m.Program, ErrMissing, m.Debian)
}

// Setup is the configuration of a server.
type Setup struct {
	Dir  string // existing directory for its files; also its working directory
	Addr string // listen address for UDP and TCP; default 127.0.0.1
	Port int    // 0 selects a free port

	AllCores bool // use its default number of threads instead of one
	Quiet    bool // log only warnings and errors

	Options string // additional lines of the "server" or "options" section, or of pdns.conf
	Config  string // additional top-level configuration, before the zones
	Keys    []Key
	Zones   []Zone

	Within []string // command prefix, such as `ip netns exec NAME`

	Own string // path of an existing configuration to use; Dir, Addr and Port must match it
}

// Key is an HMAC-SHA256 TSIG key with a base64 secret.
type Key struct{ Name, Secret string }

// Zone is a primary zone, loaded from its file, or a secondary zone.
type Zone struct {
	Apex      string   // with or without the final dot
	File      string   // zone file
	Primaries []string // host:port; empty for a primary zone
	Key       string   // TSIG key for transfers and NOTIFY; not supported for PowerDNS
	More      string   // additional lines of the zone section
}
