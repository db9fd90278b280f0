package peerconn

import (
	"bufio"
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

const (
	// maxCalls is the maximum number of concurrent calls per connection. Further ones are read when
	// one completes.
	maxCalls = 1024
	// maxJoinRequest is the maximum size of a request of the join service.
	maxJoinRequest = 64 << 10
	// joinIdleTimeout is the time for which a connection of the join service may wait for the next
	// request: twice the time that an admission takes.
	joinIdleTimeout = 10 * time.Second
)

// Handler handles a call and returns the response. ctx is canceled when the connection is closed.
type Handler func(ctx context.Context, from Hello, m Method, payload []byte) ([]byte, error)

// callLimits contains the limits of a connection.
type callLimits struct {
	maxRequest   int           // maximum size of a request in bytes
	concurrent   int           // concurrent calls; further ones are read when one completes
	total        int           // total number of requests; 0: unlimited
	firstTimeout time.Duration // time until the first request; 0: unlimited
	idleTimeout  time.Duration // time until each further request; 0: unlimited
}

// Limits of connections between members and of the join service. Without TLS, the join service is
// available to anyone who knows the protocol. A joining node sends one request per connection and
// waits until a leader has admitted it.
var (
	memberLimits = callLimits{maxRequest: maxRequest, concurrent: maxCalls}
	joinLimits   = callLimits{
		maxRequest:   maxJoinRequest,
		concurrent:   4,
		total:        16,
		firstTimeout: handshakeTimeout,
		idleTimeout:  joinIdleTimeout,
	}
)

// serve handles the calls of a connection.
func (p *Port) serve(conn net.Conn, from Hello) {
	limits := memberLimits
	if from.Service == ServiceJoin {
		limits = joinLimits
	}
	serveCalls(conn, from, limits, p.options.Handle)
}

// serveCalls handles calls until the connection is closed, then waits for the handlers.
func serveCalls(conn net.Conn, from Hello, limits callLimits, handle Handler) {
	ctx, cancel := context.WithCancel(context.Background())
	out := make(chan frame, 64)
	var handlers sync.WaitGroup
	handlers.Go(func() {
		if writeFrames(conn, out, ctx.Done()) != nil {
			cancel()
			conn.Close()
		}
	})

	slots := make(chan struct{}, limits.concurrent)
	r := bufio.NewReaderSize(conn, 32<<10)
	timeout := limits.firstTimeout
	for n := 0; ctx.Err() == nil && (limits.total == 0 || n < limits.total); n++ {
		if timeout > 0 {
			conn.SetReadDeadline(time.Now().Add(timeout))
		}
		timeout = limits.idleTimeout
		f, err := readFrame(r, limits.maxRequest)
		if err != nil {
			break
		}

		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			continue
		}
		handlers.Go(func() {
			defer func() { <-slots }()

			payload, err := handle(ctx, from, Method(f.kind), f.payload)
			select {
			case out <- responseTo(f, payload, err):
			case <-ctx.Done():
			}
		})
	}

	cancel()
	conn.Close()
	handlers.Wait()
}

// responseTo returns the frame that answers a request with the results of its handler.
func responseTo(request frame, payload []byte, err error) frame {
	response := frame{request.seq, responseOK, payload}
	if err != nil {
		response.kind = responseError
		response.payload = []byte(err.Error())
	}
	if errors.Is(err, ErrUnknownCall) {
		response.kind = responseUnknownCall
	}

	if len(response.payload) > maxResponse-frameHeaderSize {
		response.kind = responseError
		response.payload = []byte("the response is too large")
	}
	return response
}
