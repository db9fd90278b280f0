package otherservers

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Server is a started nameserver. Only Log and Ended are safe for concurrent use.
type Server struct {
	Name   string
	Addr   string // host:port, UDP and TCP
	Config string // path of the configuration file
	Began  time.Time

	cmd       *exec.Cmd // template for each start
	process   *os.Process
	exited    chan struct{}
	logPath   string
	logOffset int64 // size of the log at the last start, in bytes

	fatalLog string // see Make.fatalLog
}

// running is the set of processes that have not exited.
var running sync.Map

// KillAll kills all servers. It is meant for signal handlers.
func KillAll() {
	running.Range(func(p, _ any) bool {
		_ = p.(*os.Process).Kill()
		return true
	})
}

// Start starts a server and waits until it responds.
func (m *Make) Start(s Setup) (*Server, error) {
	server, err := m.Launch(s)
	if err != nil {
		return nil, err
	}
	if err := server.Await(); err != nil {
		server.Stop()
		return nil, err
	}
	return server, nil
}

// Launch starts a server and does not wait.
func (m *Make) Launch(s Setup) (*Server, error) {
	path, err := m.Path()
	if err != nil {
		return nil, err
	}
	if s.Addr == "" {
		s.Addr = "127.0.0.1"
	}
	if s.Port == 0 {
		ports, err := eidertest.FreePorts(1)
		if err != nil {
			return nil, err
		}
		s.Port = ports[0]
	}
	config := s.Own
	if config == "" {
		if config, err = m.writeConfig(&s); err != nil {
			return nil, fmt.Errorf("write configuration of %s: %w", m.Name, err)
		}
	}
	command := slices.Concat(s.Within, []string{path}, m.args(&s, config))
	server := newServer(m.Name, s.Dir, net.JoinHostPort(s.Addr, strconv.Itoa(s.Port)), command[0], command[1:]...)
	server.Config = config
	server.fatalLog = m.fatalLog
	return server, server.Restart()
}

// Run starts any other DNS server in dir. It must listen on addr (host:port).
func Run(name, dir, addr, path string, args ...string) (*Server, error) {
	server := newServer(name, dir, addr, path, args...)
	return server, server.Restart()
}

func newServer(name, dir, addr, path string, args ...string) *Server {
	cmd := exec.Command(path, args...)
	cmd.Dir = dir
	return &Server{Name: name, Addr: addr, cmd: cmd, logPath: filepath.Join(dir, name+".log")}
}

// Restart starts a server that has exited. It appends to the existing log.
func (s *Server) Restart() error {
	log, err := os.OpenFile(s.logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	info, err := log.Stat()
	if err != nil {
		return err
	}
	s.logOffset = info.Size()
	cmd := &exec.Cmd{Path: s.cmd.Path, Args: s.cmd.Args, Dir: s.cmd.Dir, Stdout: log, Stderr: log}
	s.Began = time.Now()
	if err := eidertest.StartBound(cmd); err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	exited := make(chan struct{})
	s.process = cmd.Process
	s.exited = exited
	running.Store(cmd.Process, nil)
	go func() {
		_ = cmd.Wait()
		running.Delete(cmd.Process)
		close(exited)
	}()
	return nil
}

// Await waits until the server responds to a query, with any RCODE. A server responds once it has
// read its configuration and loaded its valid zones.
func (s *Server) Await() error {
	var startErr error
	m := new(dns.Msg).SetQuestion(".", dns.TypeSOA)
	err := eidertest.Until(s.Name+" answers", func() bool {
		select {
		case <-s.exited:
			startErr = errors.New("exited during startup")
			return true
		default:
		}
		if s.fatalLog != "" && strings.Contains(s.Log()[s.logOffset:], s.fatalLog) {
			startErr = errors.New(s.fatalLog)
			return true
		}
		for _, network := range []string{"tcp", "udp"} {
			if _, _, err := (&dns.Client{Net: network, Timeout: time.Second}).Exchange(m, s.Addr); err != nil {
				return false
			}
		}
		return true
	})
	if err = errors.Join(startErr, err); err != nil {
		return fmt.Errorf("%s: %w\n%s", s.Name, err, s.LogTail())
	}
	return nil
}

// Pid returns the ID of the started process. Some servers, such as NSD, fork children.
func (s *Server) Pid() int { return s.process.Pid }

// Signal sends a signal to the started process.
func (s *Server) Signal(sig syscall.Signal) error { return s.process.Signal(sig) }

// Ended returns a channel that is closed when the process exits.
func (s *Server) Ended() <-chan struct{} { return s.exited }

// Stop sends SIGTERM and waits for the server to exit. It kills the server after ten seconds.
func (s *Server) Stop() {
	_ = s.process.Signal(syscall.SIGTERM)
	select {
	case <-s.exited:
	case <-time.After(10 * time.Second):
		_ = s.process.Kill()
		<-s.exited
	}
}

// Log returns the output of all runs of the server.
func (s *Server) Log() string {
	b, _ := os.ReadFile(s.logPath)
	return string(b)
}

// LogTail returns the end of the log.
func (s *Server) LogTail() string {
	log := strings.TrimSpace(s.Log())
	return log[max(0, len(log)-4000):]
}

// Test is the subset of testing.TB that StartForTest uses.
type Test interface {
	Helper()
	Failed() bool
	Cleanup(f func())
	Logf(format string, args ...any)
	Skip(args ...any)
	Fatal(args ...any)
}

// StartForTest starts a server and stops it when the test ends. It skips the test if the server is not
// installed, and logs the end of the server's log if the test fails. Setup.Dir is required.
func (m *Make) StartForTest(t Test, s Setup) *Server {
	t.Helper()
	if _, err := m.Path(); err != nil {
		t.Skip(err)
	}
	server, err := m.Start(s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		server.Stop()
		if t.Failed() {
			t.Logf("end of the log of %s:\n%s", m.Name, server.LogTail())
		}
	})
	return server
}
