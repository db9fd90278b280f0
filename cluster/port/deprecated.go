package port

import (
	"context"

	"github.com/hashicorp/raft"
)

// Seldom is the former name of LogLimiter.
//
// Deprecated: use LogLimiter.
type Seldom = LogLimiter

// Deprecated: Use ClientPool.
type Calls = ClientPool

// Deprecated: Use NewClientPool.
func NewCalls(p *Port) *ClientPool { return NewClientPool(p) }

// Deprecated: Use Call.
func (pool *ClientPool) Ask(ctx context.Context, address string, m Method, payload []byte) ([]byte, error) {
	return pool.Call(ctx, address, m, payload)
}

// Deprecated: Use CallUntil.
func (pool *ClientPool) AskUntil(ctx context.Context, canceled <-chan struct{}, address string, m Method, payload []byte) ([]byte, error) {
	return pool.CallUntil(ctx, canceled, address, m, payload)
}

// Deprecated: Use Rejections.
func (p *Port) Strangers() map[string]uint64 { return p.Rejections() }

// Deprecated: Use OwnIdentityConns.
func (p *Port) Mirrored() uint64 { return p.OwnIdentityConns() }

// Deprecated: Use CloseConns.
func (p *Port) CutAll() { p.CloseConns() }

// Deprecated: Use CloseUntrusted.
func (p *Port) Recheck() { p.CloseUntrusted() }

// Deprecated: Use Loopback.
func (s *Stream) Here() raft.StreamLayer { return s.Loopback() }

// Deprecated: Use Allow.
func (l *LogLimiter) Now() bool { return l.Allow() }

// Deprecated: Use Admitter.
type Gate = Admitter
