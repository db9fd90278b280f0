package apply

import (
	"bytes"
	"time"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// The table of security contexts is also the replay cache of the cluster. A context is dropped only
// if its token would still be refused afterwards: because it is too old, or because the principal
// has record.MaxPrincipalContexts later ones.

// maxDroppedContexts is the maximum number of expired contexts that a new one drops.
const maxDroppedContexts = 64

// storedContext is a security context and its key in keyformat.ContextByName.
type storedContext struct {
	key []byte
	record.SecurityContext
}

// contextTable stores the security contexts of GSS-TSIG. Each has one key by name and one in each
// of the two indexes.
type contextTable struct {
	*transaction
	ch *changeState
}

// store applies OpContext.
func (ct *contextTable) store(op *record.Op) error {
	hasOptions := op.Type != 0 || op.TTL != 0 || op.Flags != 0
	if op.Zone != "" || hasOptions || len(op.Data) != 1 {
		return refuse(record.ReasonBadMarker, op.Kind)
	}

	c, ok := record.DecodeSecurityContext(op.Data[0])
	now := time.Unix(0, ct.time)
	switch {
	case !ok:
		return refuse(record.ReasonBadMarker, op.Kind)
	case time.UnixMicro(c.TokenTime).Sub(now).Abs() > record.MaxTokenSkew:
		return refuse(record.ReasonTokenTime)
	}

	key := keyformat.ContextKey(op.Name)
	byPrincipal, byTime := keyformat.ContextIndexKeys(&c)
	if _, isReplay := ct.tree.Get(byTime); isReplay {
		return refuse(record.ReasonTokenReplayed)
	}

	if err := ct.makeRoomForContext(&c); err != nil {
		return err
	}

	if previous, exists := ct.contextAt(key); exists {
		if now.Unix() < previous.Expires || !ct.hasOldToken(&previous, 0) {
			return refuse(record.ReasonContextExists, op.Name)
		}
		ct.dropContext(&previous)
	}

	ct.ch.setOrDelete(key, op.Data[0])
	ct.put(byPrincipal, key)
	ct.put(byTime, key)
	return nil
}

// makeRoomForContext drops expired contexts. If c would exceed a limit, it also drops the oldest one.
func (ct *contextTable) makeRoomForContext(c *record.SecurityContext) error {
	all := []byte{keyformat.Context, keyformat.ContextByTime}
	own := keyformat.PrincipalContexts(c)

	for range maxDroppedContexts {
		oldest, exists := ct.oldestContext(all)
		if !exists || !ct.hasOldToken(&oldest, record.MaxContextLifetime) {
			break
		}
		ct.dropContext(&oldest)
	}

	switch {
	case ct.countContexts(own) >= record.MaxPrincipalContexts:
		oldest, _ := ct.oldestContext(own)
		if c.TokenTime <= oldest.TokenTime {
			return refuse(record.ReasonTokenTime)
		}
		ct.dropContext(&oldest)
	case ct.countContexts(all) >= record.MaxContexts:
		oldest, _ := ct.oldestContext(all)
		if !ct.hasOldToken(&oldest, 0) {
			return refuse(record.ReasonContexts, record.MaxContexts)
		}
		ct.dropContext(&oldest)
	}
	return nil
}

// hasOldToken reports whether the token of a context has been too old for longer than d.
func (ct *contextTable) hasOldToken(c *storedContext, d time.Duration) bool {
	return time.Unix(0, ct.time).Sub(time.UnixMicro(c.TokenTime)) > record.MaxTokenSkew+d
}

func (ct *contextTable) contextAt(key []byte) (c storedContext, exists bool) {
	c.key = bytes.Clone(key)
	val, _ := ct.tree.Get(key)
	c.SecurityContext, exists = record.DecodeSecurityContext(val)
	return c, exists
}

// oldestContext returns the first context with a key prefix in an index.
func (ct *contextTable) oldestContext(prefix []byte) (c storedContext, exists bool) {
	for _, key := range (scan.Reader{Root: ct.tree.Root}).Prefix(prefix) {
		return ct.contextAt(key)
	}
	return c, false
}

// countContexts returns the number of contexts with a key prefix in an index. A positive time follows
// the prefix, so the next byte is below 0x80.
func (ct *contextTable) countContexts(prefix []byte) int {
	return ct.tree.Root.Count(prefix, append(bytes.Clone(prefix), 0x80))
}

func (ct *contextTable) dropContext(c *storedContext) {
	byPrincipal, byTime := keyformat.ContextIndexKeys(&c.SecurityContext)
	for _, key := range [...][]byte{c.key, byPrincipal, byTime} {
		ct.delete(key)
	}
}
