package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/util/sleep"
)

// maxSandboxAge limits the time for which a sandbox keeps an old state in memory.
const maxSandboxAge = time.Hour

var errNoSandbox = errors.New("the dry run has ended, since it took more than an hour or its connection was lost")

// postSandbox opens a sandbox, and keeps it until the client disconnects.
func (s *sandboxTable) postSandbox(r *request) (any, error) {
	timeout, err := r.timeout(s.changeTimeout())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	before, err := s.confirmedView(ctx)
	if err != nil {
		return nil, withStatus(http.StatusServiceUnavailable, err)
	}
	defer before.Close()
	sandbox, err := s.newSandbox(before, r.caller())
	if err != nil {
		return nil, changeError(http.StatusNotImplemented, err)
	}
	id := rand.Text()
	s.byID.Store(id, sandbox)
	defer s.byID.Delete(id)
	body := r.stream("application/json")
	if json.NewEncoder(body).Encode(client.SandboxInfo{ID: id}) == nil && body.control.Flush() == nil {
		sleep.For(r.Context(), maxSandboxAge)
	}
	return nil, nil
}

// findSandbox returns the sandbox with an ID.
func (s *sandboxTable) findSandbox(id string, caller operator.Caller) (*Sandbox, error) {
	stored, _ := s.byID.Load(id)
	if sandbox, ok := stored.(*Sandbox); ok && sandbox.role == caller.Role {
		return sandbox, nil
	}
	return nil, withStatus(http.StatusGone, errNoSandbox)
}

func (s *sandboxTable) postSandboxEffect(r *request) (any, error) {
	sandbox, err := s.findSandbox(r.PathValue("id"), r.caller())
	if err != nil {
		return nil, err
	}

	effect, err := sandbox.effect(r.Context())
	if err != nil {
		return nil, withStatus(http.StatusServiceUnavailable, err)
	}
	return effect, nil
}

// serveInSandbox passes a request to the server of a sandbox.
func (s *sandboxTable) serveInSandbox(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("id")
	sandbox, err := s.findSandbox(id, operator.CallerOf(r.Context()))
	if err != nil {
		writeError(w, http.StatusGone, err)
		return
	}
	http.StripPrefix(client.SandboxPath+"/"+id, sandbox.server.mux).ServeHTTP(w, r)
}

// selectConsole returns the console for a line connection: that of a sandbox if the first line
// selects one.
func (s *sandboxTable) selectConsole(c *adminConn) (*console.Console, error) {
	setDeadline(c.SetReadDeadline, lineIdleTimeout)
	selects, err := startsWith(c.in, client.SandboxLine)
	if err != nil || !selects {
		return s.console, err
	}
	line, readErr := console.ReadLine(c.in)
	sandbox, err := s.findSandbox(strings.TrimPrefix(line.Text, client.SandboxLine), c.caller)
	if err = cmp.Or(readErr, err); err != nil {
		_, _ = fmt.Fprintf(&idleWriter{c}, "ERROR: %v\n", err) // the connection is closed next
		return nil, err
	}
	_, err = fmt.Fprintln(&idleWriter{c}, "OK")
	return &sandbox.server.console, err
}
