package peerconn

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/config/pki"
)

// Reasons for rejecting connections.
const (
	rejectedLimit       = iota // a limit is exceeded
	rejectedTLS                // no TLS 1.3
	rejectedCertificate        // not the certificate of a node of this cluster
	rejectedHandshake          // invalid handshake message, or its node ID differs from the certificate
	rejectedNonMember          // a node of another cluster or epoch, or with a replaced data directory
	rejectedSecret             // no proof of a secret that this node has
	rejectionReasons
)

// rejectionNames are the values of the label "reason" in metrics and logs.
var rejectionNames = [rejectionReasons]string{"crowd", "tls", "certificate", "hello", "cluster", "secret"}

// Rejections returns the number of rejected connections since the start, by reason: crowd (too many
// connections), tls, certificate, hello (invalid handshake), cluster (not a member), secret.
func (p *Port) Rejections() map[string]uint64 {
	out := make(map[string]uint64, rejectionReasons)
	for i, name := range rejectionNames {
		out[name] = p.rejected[i].Load()
	}
	return out
}

// recordRejection counts a rejected connection. Peers without a valid certificate or secret are logged as
// warnings, with limited frequency.
func (p *Port) recordRejection(reason int, from net.Addr, err error) {
	if errors.Is(err, net.ErrClosed) { // this node has closed it, and has counted an eviction
		return
	}

	p.rejected[reason].Add(1)

	level := slog.LevelDebug
	lacksValidCertificate := p.options.Keys != nil && reason != rejectedNonMember && !errors.Is(err, io.EOF)
	if (lacksValidCertificate || reason == rejectedSecret) && p.warnings.Allow() {
		level = slog.LevelWarn
	}
	p.options.Log.Log(context.Background(), level, "rejected a connection on the cluster port",
		slog.String("from", from.String()), slog.String("reason", rejectionNames[reason]), slog.Any("err", err))
}

// Refusal is a handshake that either side has refused because of a certificate or a secret.
type Refusal struct {
	Host string
	ID   string // that the peer claims, if this node has refused a revoked certificate of the cluster
	Err  error
}

func (p *Port) reportRefusal(conn net.Conn, id string, err error) {
	if p.options.OnRefusal != nil {
		p.options.OnRefusal(Refusal{hostOf(conn.RemoteAddr()), id, err})
	}
}

// tlsRejection returns the reason why a TLS handshake failed.
func tlsRejection(err error) int {
	if _, ok := errors.AsType[*pki.RefusedError](err); ok {
		return rejectedCertificate
	}
	return rejectedTLS
}

// handshakeRejection returns the reason why the dialer of a connection could not be identified.
func handshakeRejection(err error) int {
	if errors.Is(err, ErrNoCommonSecret) || errors.Is(err, errProofMissing) {
		return rejectedSecret
	}
	return rejectedHandshake
}

// LogLimiter limits log messages about rejected connections to one every ten seconds. It is safe for
// concurrent use.
type LogLimiter struct{ next atomic.Int64 } // earliest time of the next message, in nanoseconds since startTime

const logInterval = 10 * time.Second

// startTime is the reference for monotonic time, since the system clock may be set back.
var startTime = time.Now()

// Allow reports whether a message may be logged now. If so, the caller must log it.
func (l *LogLimiter) Allow() bool {
	now := int64(time.Since(startTime))
	next := l.next.Load()
	return now >= next && l.next.CompareAndSwap(next, now+int64(logInterval))
}
