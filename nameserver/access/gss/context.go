package gss

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss/internal/kerberos"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// Context is a valid security context. It implements tsig.Context.
type Context struct {
	kerberos.Context
	Principal access.Principal
	// Precondition fails once the keytab entries have changed. It must be part of each change on behalf
	// of the context.
	Precondition record.Precondition
}

// The reasons why a key name has no valid context.
var (
	errUnknownContext = errors.New("the Kerberos context is unknown, or later ones have replaced it")
	errExpiredContext = errors.New("the Kerberos context has expired")
	errRemovedKeytab  = errors.New("the keytab entry of the Kerberos context was removed")
	errNoKeytab       = errors.New("the cluster has no keytab")
)

// contextData returns the authenticated data of the encryption of a context.
func contextData(name record.Name, expires int64) []byte {
	return fmt.Appendf(nil, "eider context\n%d\n%s", expires, string(name))
}

// sealedPart is the encrypted part of a stored context. The principal follows it.
type sealedPart struct {
	Context kerberos.Context
	Entry   entryRef
}

// sealContext returns the stored form of a new context.
func (s *Server) sealContext(name record.Name, a *kerberos.Accepted, entry entryRef, now time.Time) (c record.SecurityContext, err error) {
	hash := sha256.Sum256([]byte(a.Client))
	c = record.SecurityContext{
		Principal: [16]byte(hash[:]), Token: a.TokenHash, TokenTime: a.TokenTime.UnixMicro(),
		Expires: min(a.TicketEnd.Unix(), now.Add(record.MaxContextLifetime).Unix()),
	}

	text, err := binary.Append(nil, binary.BigEndian, sealedPart{a.Context, entry})
	if err == nil {
		c.Sealed, err = s.options.Secret.Seal(contextData(name, c.Expires), append(text, a.Client...))
	}
	return c, err
}

// EachSealedContext is like EachSealed for security contexts.
func EachSealedContext(contexts iter.Seq2[record.Name, record.SecurityContext], yield func(settinglist.Sealed) bool) bool {
	for name, c := range contexts {
		if !yield(settinglist.Sealed{AdditionalData: contextData(name, c.Expires), Ciphertext: c.Sealed, Context: name}) {
			return false
		}
	}
	return true
}

// FindContext returns the valid context with a key name in lower case. If this node cannot decrypt it,
// the error wraps access.ErrUndecryptableKey.
func (s *Server) FindContext(name record.Name) (*Context, error) {
	view := s.options.View()
	defer view.Close()

	stored, exists := view.SecurityContext(name)
	switch {
	case !HasKeytab(view):
		return nil, errNoKeytab
	case !exists:
		return nil, errUnknownContext
	case s.options.Now().Unix() >= stored.Expires:
		return nil, errExpiredContext
	}

	text, err := s.options.Secret.Open(contextData(name, stored.Expires), stored.Sealed)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", access.ErrUndecryptableKey, err)
	}

	var part sealedPart
	n, err := binary.Decode(text, binary.BigEndian, &part)
	switch {
	case err != nil:
		return nil, errUnknownContext
	case refTo(view, int(part.Entry.Slot)) != part.Entry:
		return nil, errRemovedKeytab
	}
	return &Context{part.Context, access.Principal(text[n:]), keytabsUnchanged(view)}, nil
}

// errMayBeOutdated means that this node lacks a context that other nodes may have.
var errMayBeOutdated = errors.New("the Kerberos context is unknown, and this node cannot reach the leader")

// QueryContext returns the valid context for the key name of a signed query, or nil. It catches up
// before it returns nil, since the client may just have negotiated with another node, and gives up after
// BADKEY. After an error, only another node can decide.
func (s *Server) QueryContext(name record.Name) (tsig.Context, error) {
	found, err := s.FindContext(name)
	if err != nil && !errors.Is(err, access.ErrUndecryptableKey) {
		ctx, cancel := context.WithTimeout(s.ctx, maxWait)
		defer cancel()
		if !s.options.CatchUp(ctx) {
			return nil, errMayBeOutdated
		}
		found, err = s.FindContext(name)
	}
	switch {
	case err == nil:
		return found, nil
	case errors.Is(err, access.ErrUndecryptableKey):
		return nil, err
	}
	return nil, nil
}
