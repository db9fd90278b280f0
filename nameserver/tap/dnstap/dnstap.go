// Package dnstap sends queries and their replies to a dnstap receiver (https://dnstap.info) over a
// unix socket or TCP.
//
// It reconnects when the receiver has been unavailable. Queries never wait for the receiver;
// messages that do not reach it are counted.
//
// The frames are written with golang-framestream. SocketWriter of golang-dnstap is not used, since
// it continues to write to broken connections.
package dnstap

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	dnstap "github.com/dnstap/golang-dnstap"
	framestream "github.com/farsightsec/golang-framestream"

	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// ioTimeout is the time limit for connecting and for each write.
	ioTimeout = 5 * time.Second
	// retryInterval is the time between connection attempts.
	retryInterval = time.Second
	// closeTimeout is the time limit for sending the remaining messages on shutdown.
	closeTimeout = 500 * time.Millisecond
	// batchSize is the maximum number of messages that are written before a flush.
	batchSize = 1024
)

// Options configures a Sender.
type Options struct {
	Network, Address  string // "unix" and a path, or "tcp" and host:port
	Sample            int    // send one in this many queries; up to 1: all
	Identity, Version string // of the node, included in each message
	Open              func(tap.Options) *tap.Tap
	Log               *slog.Logger

	closeTimeout time.Duration // 0: closeTimeout

	Jobs *scheduling.Jobs // reports background work that fails or hangs; may be nil
}

// Sender sends messages until it is closed. Its methods are safe for concurrent use.
type Sender struct {
	options   Options
	tap       *tap.Tap
	encoder   *encoder
	connected atomic.Bool
	sent      atomic.Uint64
	cancel    context.CancelFunc
	running   sync.WaitGroup
}

// Stats contains the state and counters of a Sender.
type Stats struct {
	Connected bool   // currently connected to a receiver
	Sent      uint64 // number of sent messages
}

// Start starts a Sender. The receiver may be unavailable.
func Start(o Options) *Sender {
	o.closeTimeout = cmp.Or(o.closeTimeout, closeTimeout)
	ctx, cancel := context.WithCancel(context.Background())
	s := &Sender{
		options: o,
		tap:     o.Open(tap.Options{Reader: "dnstap", Sample: o.Sample}),
		encoder: newEncoder(o.Identity, o.Version),
		cancel:  cancel,
	}
	s.options.Log = o.Log.With(slog.String("to", o.Address))
	s.running.Go(func() { s.run(ctx) })
	return s
}

// Close sends the remaining messages, if the receiver accepts them in time, and stops the sender.
func (s *Sender) Close() {
	s.cancel()
	s.running.Wait()
	s.tap.Close()
}

// Stats returns the current state and counters.
func (s *Sender) Stats() Stats { return Stats{Connected: s.connected.Load(), Sent: s.sent.Load()} }

// run connects to the receiver and reconnects after errors.
func (s *Sender) run(ctx context.Context) {
	job := s.options.Jobs.Add("sending dnstap messages") // works on each node
	defer job.Finish(nil)
	for logged := false; ctx.Err() == nil; {
		err := s.connect(ctx)
		if ctx.Err() != nil {
			return
		}
		if s.connected.Swap(false) {
			logged = false
			if errors.Is(err, os.ErrDeadlineExceeded) { // the receiver may accept the next connection, too
				job.RecordIncident(fmt.Errorf("the receiver does not read: %w", err))
			}
		}
		if !logged {
			logged = true
			s.options.Log.Warn("dnstap receiver unavailable; retrying every second, messages may be lost", slog.Any("err", err))
		}
		sleep.For(ctx, retryInterval)
	}
}

// connect opens a connection and sends messages until it breaks or ctx ends.
func (s *Sender) connect(ctx context.Context) error {
	conn, err := (&net.Dialer{Timeout: ioTimeout}).DialContext(ctx, s.options.Network, s.options.Address)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(s.options.closeTimeout, func() { _ = conn.Close() }) })()
	w, err := framestream.NewWriter(conn,
		&framestream.WriterOptions{ContentTypes: [][]byte{dnstap.FSContentType}, Bidirectional: true, Timeout: ioTimeout})
	if err != nil {
		return err
	}
	s.connected.Store(true)
	s.options.Log.Info("connected to dnstap receiver")
	// From now on the receiver only sends its final frame, so a completed read means that the
	// connection has ended.
	_ = conn.SetReadDeadline(time.Time{})
	disconnected := make(chan error, 1)
	go func() {
		_, err := io.Copy(io.Discard, conn)
		disconnected <- err
	}()
	tick := time.NewTicker(tap.PollInterval)
	defer tick.Stop()
	for ctx.Err() == nil {
		n, err := s.send(w)
		switch {
		case err != nil:
			return err
		case n == batchSize:
			continue
		}
		select {
		case err := <-disconnected:
			if err == nil {
				err = io.EOF
			}
			return err
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	for n := batchSize; n == batchSize; { // the remaining messages; conn is closed after closeTimeout
		if n, err = s.send(w); err != nil {
			return err
		}
	}
	if err := framestream.ControlStop.EncodeFlush(bufio.NewWriter(conn)); err != nil {
		return err
	}
	return <-disconnected
}

// send sends up to batchSize messages.
func (s *Sender) send(w *framestream.Writer) (n int, err error) {
	for m := (tap.Message{}); n < batchSize && err == nil && s.tap.Next(&m); n++ {
		var b []byte
		if b, err = s.encoder.encode(&m); err == nil {
			_, err = w.WriteFrame(b)
		}
	}
	if n > 0 && err == nil {
		err = w.Flush()
	}
	if err != nil {
		s.tap.AddLost(n)
		return n, err
	}
	s.sent.Add(uint64(n))
	return n, nil
}
