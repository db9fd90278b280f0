// Package peer configures and runs nameservers on loopback with the same zone files, and sends them
// queries. It does not interpret the responses.
package peer

import (
	"time"

	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// Zone is a zone to be served.
type Zone struct {
	Apex string // in presentation format, with the final dot
	File string // absolute

	Primary string // host:port from which a secondary transfers the zone
}

// Server is a running nameserver.
type Server struct {
	Name   string
	Addr   string // host:port, UDP and TCP
	Log    func() string
	Deaths int // number of restarts after a query crashed or hung it

	stop   func()
	revive func(hangs bool) error // restarts it after a crash or hang; nil if that is an error
}

// Stop stops the server's process and waits for it.
func (s *Server) Stop() { s.stop() }

// Kind is a nameserver that may be installed.
type Kind struct {
	Name, Program string
	make          *otherservers.Make
	setup         otherservers.Setup
}

// Path returns the path of the program, or an error if it is not installed.
func (k Kind) Path() (string, error) { return k.make.Path() }

// KillAll kills all servers immediately. It is meant for signal handlers.
func KillAll() { otherservers.KillAll() }

// Start starts a server for the zones with dir as its working directory.
func (k Kind) Start(dir string, zones []Zone) (*Server, error) {
	setup := k.setup
	setup.Dir = dir
	for _, z := range zones {
		zone := otherservers.Zone{Apex: z.Apex, File: z.File}
		if z.Primary != "" {
			zone.Primaries = []string{z.Primary}
		}
		setup.Zones = append(setup.Zones, zone)
	}
	process, err := k.make.Start(setup)
	if err != nil {
		return nil, err
	}
	s := &Server{Name: k.Name, Addr: process.Addr, Log: process.Log, stop: process.Stop}
	s.revive = func(hangs bool) error {
		if hangs {
			process.Stop()
		}
		select {
		case <-process.Ended():
		case <-time.After(retryTimeout): // NSD restarts its own child processes
			return nil
		}
		s.Deaths++
		if err := process.Restart(); err != nil {
			return err
		}
		return process.Await()
	}
	return s, nil
}
