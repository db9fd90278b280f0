package api

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/auth/fairshare"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
)

// A request needs a slot of a pool while it runs. These are the sizes of the pools. One credential or
// network gets half of each.
const (
	maxActive   = 128  // requests whose body has arrived
	maxUploads  = 64   // requests with a body of at least bodyStep bytes
	maxWatchers = 32   // event streams
	maxWaiting  = 1024 // requests that wait for a slot of one of the first two pools
)

// A client must send each bodyStep bytes of a body within bodyTimeout.
const (
	bodyStep    = 32 << 10
	bodyTimeout = 30 * time.Second
)

// capacity has the pools for one class of callers.
type capacity struct{ requests, uploads, watchers *fairshare.Pool }

func newCapacity() capacity {
	return capacity{fairshare.NewPool(maxActive, maxWaiting), fairshare.NewPool(maxUploads, maxWaiting), fairshare.NewPool(maxWatchers, 0)}
}

// capacityFor returns the pools of a caller. No token or user can take those of the admin socket and
// the operators.
func (s *Server) capacityFor(caller operator.Caller) *capacity {
	if caller.CheckSettingsPermission() == nil {
		return &s.forOperators
	}
	return &s.forOthers
}

// admit waits until the request of an authenticated caller may run, and returns the function that
// frees its slot. It first reads up to bodyStep bytes of the body, which remain readable, so that a
// short body occupies no slot while it stalls.
func (s *Server) admit(req *http.Request, caller operator.Caller) (release func(), err error) {
	pools := s.capacityFor(caller)
	pool := pools.requests
	if req.ContentLength != 0 {
		start, err := io.ReadAll(io.LimitReader(req.Body, bodyStep))
		if err != nil {
			return nil, endpoint.Errorf(http.StatusBadRequest, "incomplete body: %v", err)
		}
		if len(start) == bodyStep {
			pool = pools.uploads
		}
		req.Body = io.NopCloser(io.MultiReader(bytes.NewReader(start), req.Body))
	}

	if req.Method != http.MethodGet {
		if err := s.limiter.wait(req.Context(), caller.Who); err != nil {
			return nil, err
		}
	}
	return acquireSlot(req.Context(), pool, caller)
}

// acquireSlot waits for a slot, and protects the connection of the request from eviction
// until release is called. The connection of an administrator stays protected, since requests
// release their slots before long waits.
func acquireSlot(ctx context.Context, pool *fairshare.Pool, caller operator.Caller) (release func(), err error) {
	limited, cancel := context.WithTimeout(ctx, endpoint.WriteLeaderWait)
	defer cancel()
	free, err := pool.Acquire(limited, fairshare.Client{Credential: caller.Who, Network: fairshare.OriginOf(ctx).Network()})
	switch {
	case ctx.Err() != nil && err != nil:
		return nil, ctx.Err()
	case err != nil:
		return nil, endpoint.Errorf(http.StatusTooManyRequests,
			"this node is handling too many such requests, or too many of this credential or network; try again later")
	}

	fairshare.SetBusy(ctx, true)
	return func() {
		free()
		fairshare.SetBusy(ctx, caller.Role == callers.Admin)
	}, nil
}

// pacedBody fails if the client sends less than bodyStep bytes within bodyTimeout. Only the time that
// the node waits for it counts.
type pacedBody struct {
	io.ReadCloser
	control  *http.ResponseController
	received int           // bytes of the current step
	waited   time.Duration // for the bytes of the current step
	hasEnded bool          // net/http then watches the connection, and a deadline would cancel the request
}

func (b *pacedBody) Read(p []byte) (int, error) {
	if b.hasEnded {
		return 0, io.EOF
	}

	start := time.Now()
	_ = b.control.SetReadDeadline(start.Add(bodyTimeout - b.waited)) // test recorders do not support it
	n, err := b.ReadCloser.Read(p)

	b.received = b.received + n
	b.waited = b.waited + time.Since(start)
	b.hasEnded = errors.Is(err, io.EOF)

	if b.received >= bodyStep {
		b.received = 0
		b.waited = 0
	}
	return n, err
}

// paceBody makes the body of a request fail unless it makes progress.
func paceBody(w http.ResponseWriter, r *http.Request) {
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = &pacedBody{ReadCloser: r.Body, control: http.NewResponseController(w)}
	}
}
