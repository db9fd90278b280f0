package server

import (
	"context"
	"crypto"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/eider-dns/eider/nameserver/ratelimit"
)

// quicRetryThreshold is the number of concurrent handshakes from which clients must validate their
// address first, which costs them a round trip (RFC 9000 section 8.1.2).
const quicRetryThreshold = 256

// handshakeLimiter limits concurrent QUIC handshakes. Clients without a validated address only
// count towards total, since an attacker could otherwise use up the handshakes of a forged address.
type handshakeLimiter struct {
	mu           sync.Mutex
	maxValidated int                  // maximum number of validated handshakes
	maxPerClient int                  // the same per client
	total        int                  // number of handshakes in progress
	validated    int                  // number of those with a validated address
	clients      map[netip.Prefix]int // the same by client
	failed       uint64               // number of handshakes that were rejected or have failed
}

// handshake is a QUIC handshake in progress.
type handshake struct {
	client netip.Prefix      // the zero Prefix if the address is not validated
	done   func(failed bool) // ends the handshake; only the first call has an effect
}

// handshakeKey is the key of the handshake in the context of its connection.
type handshakeKey struct{}

var errManyHandshakes = errors.New("too many concurrent handshakes")

func (l *handshakeLimiter) setLimits(total, perClient int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.maxValidated = total
	l.maxPerClient = perClient
}

// requireValidation reports whether the next client must validate its address.
func (l *handshakeLimiter) requireValidation(net.Addr) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.total >= quicRetryThreshold
}

// begin registers a handshake, or rejects it if there are too many. The handshake ends when ctx is
// done, or with accepted.
func (l *handshakeLimiter) begin(ctx context.Context, info *quic.ClientInfo) (context.Context, error) {
	h := &handshake{}
	l.mu.Lock()
	defer l.mu.Unlock()

	if info.AddrVerified {
		h.client = ratelimit.ClientNetwork(peerOf(info.RemoteAddr).Addr())
		if l.validated >= l.maxValidated || l.clients[h.client] >= l.maxPerClient {
			l.failed++
			return nil, errManyHandshakes
		}
		l.validated++
		l.clients[h.client]++
	}

	l.total++
	var once sync.Once
	h.done = func(failed bool) { once.Do(func() { l.end(h, failed) }) }
	context.AfterFunc(ctx, func() { h.done(true) })
	return context.WithValue(ctx, handshakeKey{}, h), nil
}

func (l *handshakeLimiter) end(h *handshake, failed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.total--
	if failed {
		l.failed++
	}

	if h.client.IsValid() {
		l.validated--
		l.clients[h.client]--
		if l.clients[h.client] == 0 {
			delete(l.clients, h.client)
		}
	}
}

// accepted ends a successful handshake.
func (l *handshakeLimiter) accepted(conn *quic.Conn) {
	if h, ok := conn.Context().Value(handshakeKey{}).(*handshake); ok {
		h.done(false)
	}
}

func (l *handshakeLimiter) failures() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failed
}

// limitSigning returns a copy of the certificate whose private key waits for a slot before it signs
// (rawConn.acquireSlot).
func limitSigning(ctx context.Context, cert *tls.Certificate, slots chan struct{}) (*tls.Certificate, error) {
	key, ok := cert.PrivateKey.(crypto.Signer)
	if !ok {
		return nil, errors.New("the private key of the certificate cannot sign")
	}
	out := *cert
	out.PrivateKey = &limitedSigner{Signer: key, ctx: ctx, slots: slots}
	return &out, nil
}

// limitedSigner is a private key that holds one of transportBase.handshakeSlots while it signs.
type limitedSigner struct {
	crypto.Signer
	ctx   context.Context // of the handshake
	slots chan struct{}
}

func (s *limitedSigner) Sign(rand io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	timeout := time.NewTimer(handshakeTimeout)
	defer timeout.Stop()
	select {
	case s.slots <- struct{}{}:
	case <-s.ctx.Done():
		return nil, s.ctx.Err()
	case <-timeout.C:
		return nil, context.DeadlineExceeded
	}

	defer func() { <-s.slots }()
	return s.Signer.Sign(rand, digest, opts)
}
