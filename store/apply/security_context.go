package apply

import (
	"bytes"
	"time"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
)

// The table of security contexts is also the replay cache of the cluster. A context is dropped only
// if its token would still be refused afterwards: because it is too old, or because the principal
// has record.MaxPrincipalContexts later ones.

// maxDroppedContexts is the maximum number of expired contexts that a new one drops.
const maxDroppedContexts = 64

// storedContext is a security context and its key in layout.ContextByName.
type storedContext struct {
	key []byte
	record.SecurityContext
}

// storeContext applies OpContext.
func (b *batchState) storeContext(op *record.Op) error {
	if op.Zone != "" || op.Type != 0 || op.TTL != 0 || op.Flags != 0 || len(op.Data) != 1 {
		return refuse(record.ReasonBadMarker, op.Kind)
	}
	c, ok := record.DecodeSecurityContext(op.Data[0])
	now := time.Unix(0, b.time)
	switch {
	case !ok:
		return refuse(record.ReasonBadMarker, op.Kind)
	case time.UnixMicro(c.TokenTime).Sub(now).Abs() > record.MaxTokenSkew:
		return refuse(record.ReasonTokenTime)
	}
	key := layout.ContextKey(op.Owner)
	byPrincipal, byTime := layout.ContextIndexKeys(&c)
	if _, isReplay := b.tree.Get(byTime); isReplay {
		return refuse(record.ReasonTokenReplayed)
	}
	if err := b.makeRoomForContext(&c); err != nil {
		return err
	}
	if previous, exists := b.contextAt(key); exists {
		if now.Unix() < previous.Expires || !b.hasOldToken(&previous, 0) {
			return refuse(record.ReasonContextExists, op.Owner)
		}
		b.dropContext(&previous)
	}
	b.setOrDelete(key, op.Data[0])
	b.put(byPrincipal, key)
	b.put(byTime, key)
	return nil
}

// makeRoomForContext drops expired contexts. If c would exceed a limit, it also drops the oldest one.
func (b *batchState) makeRoomForContext(c *record.SecurityContext) error {
	all, own := []byte{layout.Context, layout.ContextByTime}, layout.PrincipalContexts(c)
	for range maxDroppedContexts {
		oldest, exists := b.oldestContext(all)
		if !exists || !b.hasOldToken(&oldest, record.MaxContextLifetime) {
			break
		}
		b.dropContext(&oldest)
	}
	switch {
	case b.countContexts(own) >= record.MaxPrincipalContexts:
		oldest, _ := b.oldestContext(own)
		if c.TokenTime <= oldest.TokenTime {
			return refuse(record.ReasonTokenTime)
		}
		b.dropContext(&oldest)
	case b.countContexts(all) >= record.MaxContexts:
		oldest, _ := b.oldestContext(all)
		if !b.hasOldToken(&oldest, 0) {
			return refuse(record.ReasonContexts, record.MaxContexts)
		}
		b.dropContext(&oldest)
	}
	return nil
}

// hasOldToken reports whether the token of a context has been too old for longer than d.
func (b *batchState) hasOldToken(c *storedContext, d time.Duration) bool {
	return time.Unix(0, b.time).Sub(time.UnixMicro(c.TokenTime)) > record.MaxTokenSkew+d
}

func (b *batchState) contextAt(key []byte) (c storedContext, exists bool) {
	c.key = bytes.Clone(key)
	val, _ := b.tree.Get(key)
	c.SecurityContext, exists = record.DecodeSecurityContext(val)
	return c, exists
}

// oldestContext returns the first context with a key prefix in an index.
func (b *batchState) oldestContext(prefix []byte) (c storedContext, exists bool) {
	for _, key := range (scan.Reader{Root: b.tree.Root}).Prefix(prefix) {
		return b.contextAt(key)
	}
	return c, false
}

// countContexts returns the number of contexts with a key prefix in an index. A positive time follows
// the prefix, so the next byte is below 0x80.
func (b *batchState) countContexts(prefix []byte) int {
	return b.tree.Root.Count(prefix, append(bytes.Clone(prefix), 0x80))
}

func (b *batchState) dropContext(c *storedContext) {
	byPrincipal, byTime := layout.ContextIndexKeys(&c.SecurityContext)
	for _, key := range [...][]byte{c.key, byPrincipal, byTime} {
		b.delete(key)
	}
}
