package operator

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// OwnerSelf is a placeholder that Authorize replaces with the identity of the caller.
const OwnerSelf record.OwnerID = "self"

// ParseOwner parses the owner of a change: OwnerSelf, a name, or the identity of a key, token, user or
// principal. Owners that the cluster maintains are invalid.
func ParseOwner(text string) (record.OwnerID, error) {
	id := record.OwnerID(text)
	if name, ok := strings.CutPrefix(text, record.OwnerPrincipal); ok {
		return parsePrincipalOwner(name)
	}
	if id == "" || !id.Valid() {
		return "", fmt.Errorf("%s: invalid name %q; use 1 to %d printable ASCII characters without spaces",
			ownerKey, phrase.Truncate(text), record.MaxOwnerID)
	}
	kind, name, isIdentity := strings.Cut(text, ":")
	switch prefix := kind + ":"; {
	case !isIdentity, name != "" && (prefix == record.OwnerToken || prefix == record.OwnerUser):
		return id, nil
	case name != "" && prefix == record.OwnerKey:
		return record.OwnerID(strings.TrimSuffix(strings.ToLower(text), ".")), nil
	}
	return "", fmt.Errorf("%s: invalid name %q; use a name without a colon, %s, key:NAME, token:NAME, user:NAME or principal:NAME@REALM",
		ownerKey, phrase.Truncate(text), OwnerSelf)
}

// parsePrincipalOwner accepts the name of a principal as it is, or encoded as in an OwnerID.
func parsePrincipalOwner(name string) (record.OwnerID, error) {
	if id := record.OwnerID(record.OwnerPrincipal + name); id.Valid() && strings.Contains(name, "%%") { // shortened with a hash
		return id, nil
	}
	if decoded, err := url.PathUnescape(name); err == nil {
		name = decoded
	}
	principal := access.Principal(name).Canonical()
	if principal.Realm() == "" || strings.Contains(name, "*") {
		return "", fmt.Errorf("%s: invalid principal %q; name one client with its realm, for example 'principal:PC1$@EXAMPLE.COM'",
			ownerKey, phrase.Truncate(name))
	}
	return access.Client{Principal: principal}.OwnerID(), nil
}

// ParseOwnerFilter is ParseOwner for selecting records, so it also accepts record.OwnerReverse.
func ParseOwnerFilter(text string) (record.OwnerID, error) {
	if text == string(record.OwnerReverse) {
		return record.OwnerReverse, nil
	}
	return ParseOwner(text)
}

// ParseExpires parses the duration of a lease, which is written like a TTL.
func ParseExpires(text string) (time.Duration, error) {
	seconds, ok := zonefile.ParseSeconds(text)
	if !ok || seconds == 0 || seconds > int64(record.MaxLease/time.Second) {
		return 0, fmt.Errorf("%s: invalid duration %q; it must be from 1s to %.0fd, for example 90s, 24h or 7d",
			expiresKey, phrase.Truncate(text), record.MaxLease.Hours()/24)
	}
	return time.Duration(seconds) * time.Second, nil
}

// OwnerID returns the identity of the caller as an owner of records. It is empty for callers that
// are neither a token nor a user.
func (c Caller) OwnerID() record.OwnerID {
	return access.Client{Token: c.Token, User: c.User}.OwnerID()
}

// ResolveOwner returns id, or the identity of the caller if id is OwnerSelf.
func (c Caller) ResolveOwner(id record.OwnerID) (record.OwnerID, error) {
	if id != OwnerSelf {
		return id, nil
	}
	id = c.OwnerID()
	if id == "" {
		return "", errNoIdentity
	}
	return id, nil
}

var errNoIdentity = errors.New(`cannot use the owner "self": the caller is neither a token nor a user; give a name instead`)

// Authorize returns the changes with the identity of the caller of ctx in place of OwnerSelf. It
// returns an error if the caller may not make them (CheckGuardPermission).
func Authorize(ctx context.Context, changes []record.Change) ([]record.Change, error) {
	if err := CallerOf(ctx).CheckSettingsPermission(); err != nil && slices.ContainsFunc(changes, changesClusterSettings) {
		return changes, err
	}
	resolved := changes
	for i := range changes {
		w, _ := changes[i].Writer() // the state machine refuses an invalid marker
		if w.ID != OwnerSelf {
			continue
		}
		var err error
		if w.ID, err = CallerOf(ctx).ResolveOwner(w.ID); err != nil {
			return changes, err
		}
		if &resolved[0] == &changes[0] {
			resolved = slices.Clone(changes)
		}
		resolved[i].SetWriter(w)
	}
	resolved = authorizeUndos(CallerOf(ctx), resolved)
	return authorizeOwnerships(ctx, resolved), CheckGuardPermission(ctx, resolved)
}

// isOtherIdentity reports whether an owner is the identity of someone other than the caller. Any
// caller may use names that are not identities. record.OwnerReverse protects nothing, and a restore
// needs it.
func (c Caller) isOtherIdentity(id record.OwnerID) bool {
	return strings.Contains(string(id), ":") && id != c.OwnerID() && id != record.OwnerReverse
}
