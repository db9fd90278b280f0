package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
)

// Caller is the authenticated client of a request.
type Caller struct {
	Who  string       // author of its changes, for example "operator alice" or "token ci"; empty: a user of the admin socket
	Role callers.Role // empty: not authenticated yet
	From string       // address of a remote client, for the audit log

	Reason string // of the request; it follows the reason of each change

	Token   string   // name of its token, if it used one
	User    string   // user name in access rules; empty: not a user
	Groups  []string // groups of the user that access rules may name
	WaitAll bool     // wait for all nodes before responding to a change

	// EditsRecords means that the request names single records, like an input line or the record editor,
	// instead of applying a file or an earlier version.
	EditsRecords bool `json:"-"`

	TokenMark   callers.Mark         `json:"-"` // identifies the secret of the token that it used
	Certificate *callers.Certificate `json:"-"` // its operator certificate, if it used one

	Credential Credential `json:"-"` // nil: its access does not depend on the replicated state
}

// localCaller is a client of the admin socket. Access is controlled by file permissions or limited
// to loopback.
var localCaller = Caller{Role: callers.Admin}

type callerKey struct{}

// WithCaller returns a context whose changes are attributed to a caller.
func WithCaller(ctx context.Context, caller Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, caller)
}

// CallerOf returns the caller of a request. Without one, the request came from the admin socket.
func CallerOf(ctx context.Context) Caller {
	if c, ok := LookupCaller(ctx); ok {
		return c
	}
	return localCaller
}

// LookupCaller returns the caller that WithCaller added to ctx.
func LookupCaller(ctx context.Context) (c Caller, ok bool) {
	c, ok = ctx.Value(callerKey{}).(Caller)
	return c, ok
}

// SetAuthor makes the caller of the request the author of a change. What the client provided as the
// author, such as a file name, becomes the beginning of the reason.
func SetAuthor(ctx context.Context, c *record.Change) {
	caller := CallerOf(ctx)
	reason := record.JoinReasons(c.By, c.Reason)
	c.By = record.Author(caller.Who)
	c.Reason = record.Shorten(record.JoinReasons(reason, caller.Reason), record.MaxChangeReason)
}

// WithDefaultAuthor returns the changes with the caller of ctx as the author of those that have
// none.
func WithDefaultAuthor(ctx context.Context, changes []record.Change) []record.Change {
	caller := CallerOf(ctx).Who
	if caller == "" || !slices.ContainsFunc(changes, func(c record.Change) bool { return c.By == "" }) {
		return changes
	}
	changes = slices.Clone(changes)
	for i := range changes {
		if changes[i].By == "" {
			SetAuthor(ctx, &changes[i])
		}
	}
	return changes
}

// ErrUserRequired is wrapped by the error about a change that tokens may not make.
var ErrUserRequired = errors.New("only users may do this, not tokens")

// ErrAdminRequired is wrapped by the error about a change that users restricted by access rules may
// not make.
var ErrAdminRequired = errors.New("this requires the role admin")

// ErrOperatorRequired is the error of a token or user who tries to change settings of the cluster.
var ErrOperatorRequired = errors.New("tokens and users cannot change settings of the cluster; " +
	"use the admin socket or an operator certificate")

// CheckSettingsPermission returns an error if the caller may not change settings of the cluster, some
// of which protect the hosts against tokens and users.
func (c Caller) CheckSettingsPermission() error {
	if c.Token != "" || c.User != "" {
		return ErrOperatorRequired
	}
	return nil
}

func changesClusterSettings(c record.Change) bool {
	return slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.Kind == record.OpSetting && record.IsConfigSetting(op.Type) })
}

// CheckGuardPermission returns an error if the caller of ctx may not make the changes: tokens and
// users with the role "rules" can neither set guards, nor override guards and owners, nor act as
// another identity.
func CheckGuardPermission(ctx context.Context, changes []record.Change) error {
	caller := CallerOf(ctx)
	reason := ErrUserRequired
	switch {
	case caller.Token != "":
	case caller.Role == callers.Rules:
		reason = ErrAdminRequired
	default:
		return nil
	}
	for i := range changes {
		c := &changes[i]
		if c.Marked(record.OpOverride) {
			return fmt.Errorf("overriding the guard of a zone or the owner of a record: %w", reason)
		}
		if w, _ := c.Writer(); caller.isOtherIdentity(w.ID) {
			return fmt.Errorf("making a change as the owner %q: %w", w.ID, reason)
		}
		for j := range c.Ops {
			if op := &c.Ops[j]; op.Kind == record.OpZoneSetting && op.Type == record.ZoneGuard {
				return fmt.Errorf("setting the guard of %s: %w", op.Name, reason)
			}
		}
	}
	return nil
}

// CallerKind is the kind of a caller's identity. Its value is the first word of Caller.Who, which the
// history and sessions store, so it must not change.
type CallerKind string

// The kinds of callers.
const (
	OtherCaller    CallerKind = "" // for example standard input, or a TSIG key
	TokenCaller    CallerKind = "token"
	OperatorCaller CallerKind = "operator" // with an operator certificate
	UserCaller     CallerKind = "person"   // a user who has signed in
	HostCaller     CallerKind = "user"     // an account of the host, at the admin socket
)

// Author returns Caller.Who for a caller of this kind.
func (k CallerKind) Author(name string) string {
	if k == OtherCaller {
		return name
	}
	return string(k) + " " + name
}

// ParseAuthor is the inverse of CallerKind.Author, for an author that was stored or that a node has sent.
func ParseAuthor(author string) (kind CallerKind, name string) {
	for _, kind := range [...]CallerKind{TokenCaller, OperatorCaller, UserCaller, HostCaller} {
		if name, ok := strings.CutPrefix(author, kind.Author("")); ok {
			return kind, name
		}
	}
	return OtherCaller, author
}
