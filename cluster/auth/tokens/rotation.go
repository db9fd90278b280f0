package tokens

import (
	"cmp"
	"context"
	"crypto/sha256"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/settinglist"
)

const (
	// maxOldSecrets is the maximum number of replaced secrets of a token that stay valid. With only one,
	// repeating a rotation whose response was lost would end the secret that is in use.
	maxOldSecrets = 4
)

// oldSecret is a secret that a rotation has replaced.
type oldSecret struct {
	Hash    []byte    `json:"hash"`
	Expires time.Time `json:"expires"`
}

// hashes returns the hashes of all secrets, including expired ones.
func (t storedToken) hashes() []string {
	all := []string{string(t.Hash)}
	for _, old := range t.Old {
		all = append(all, string(old.Hash))
	}
	return all
}

// withMark returns the token with the Mark and the expiration of one of its secrets, if that is valid.
func (t storedToken) withMark(mark callers.Mark, now time.Time) (Token, bool) {
	for _, old := range t.Old {
		if len(old.Hash) == sha256.Size && callers.Mark(old.Hash) == mark {
			t.Mark = mark
			t.Expires = old.Expires
		}
	}
	return t.Token, t.Mark == mark && !t.Expired(now)
}

// OfSession returns the token of a session, if the secret that started the session is still valid.
func (s *Store) OfSession(session *Session) (found Token, ok bool) {
	view, _ := settinglist.OrEmpty(s.View())
	defer view.Close()
	t, _, ok := tokenList.Lookup(&s.index, view, session.Name)
	if !ok || len(session.Mark) != len(t.Mark) {
		return found, false
	}
	return t.withMark(callers.Mark(session.Mark), s.now())
}

// Lifetime returns the duration for which the newest secret was issued, or 0 if it never expires.
func (t Token) Lifetime() time.Duration {
	if t.Expires.IsZero() {
		return 0
	}
	return t.Expires.Sub(cmp.Or(t.Rotated, t.Made))
}

// Rotation is the result of Store.Rotate.
type Rotation struct {
	Token       Token
	Secret      Secret
	Index       uint64
	EndedOldest bool // the token had too many valid secrets
}

// Rotate gives a token a new secret. The earlier ones stay valid for at most keep, and never longer
// than before. A lifetime of 0 means that it never expires; nil keeps Token.Lifetime.
func (s *Store) Rotate(ctx context.Context, name string, keep time.Duration, lifetime *time.Duration) (Rotation, error) {
	out := Rotation{Secret: New()}
	hash := out.Secret.hash()
	res, err := tokenList.Update(ctx, s.cluster(), func(e *settinglist.Edit) error {
		t, slot, ok := tokenList.Lookup(&s.index, e, name)
		if !ok {
			return &NotFoundError{name}
		}

		life := t.Lifetime()
		if lifetime != nil {
			life = *lifetime
		}
		t.Rotated = s.now().UTC().Truncate(time.Second)
		if life > 0 {
			keep = min(keep, life) // an expired token has no valid secret
		}
		out.EndedOldest = t.retireSecret(t.Rotated.Add(keep))
		t.Hash = hash[:]
		t.Mark = callers.Mark(hash[:])
		t.Expires = time.Time{}
		if life > 0 {
			t.Expires = t.Rotated.Add(life)
		}
		out.Token = t.Token
		tokenList.Set(e, slot, t)
		return nil
	})
	out.Index = res.Index
	return out, err
}

// retireSecret adds the current secret to the old ones, and lets all of them expire by the deadline.
func (t *storedToken) retireSecret(deadline time.Time) (endedOldest bool) {
	t.Old = append(t.Old, oldSecret{t.Hash, cmp.Or(t.Expires, deadline)})
	for i, old := range t.Old {
		if old.Expires.After(deadline) {
			t.Old[i].Expires = deadline
		}
	}
	t.Old = slices.DeleteFunc(t.Old, func(old oldSecret) bool { return !old.Expires.After(t.Rotated) })
	excess := max(0, len(t.Old)-maxOldSecrets)
	t.Old = t.Old[excess:]
	t.PreviousExpires = time.Time{}
	if len(t.Old) > 0 {
		t.PreviousExpires = t.Old[len(t.Old)-1].Expires
	}
	return excess > 0
}
