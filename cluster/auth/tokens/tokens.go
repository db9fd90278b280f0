// Package tokens authenticates clients of the HTTP interfaces: programs by tokens, users by
// passwords, and browsers by sessions.
//
// Tokens and users are replicated settings, so they are valid on all nodes, and removed from all
// nodes, as soon as the change is applied. Only hashes are stored, which are useless to anyone who
// reads the log, a checkpoint or a backup.
//
// The package depends on a Proposer and a reader of settings. It must not depend on sockets, or on
// what each role is allowed to do.
package tokens

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

const (
	// tokenPrefix lets secret scanners recognize tokens in files.
	tokenPrefix = "eider_"
	// secretSize is the length of a token in bytes. 256 random bits cannot be guessed, so a single
	// round of SHA-256 is sufficient. Slow hashes are only necessary for passwords.
	secretSize = 32
	// MaxName is the maximum length of a name in bytes.
	MaxName = 63
	// textSize is the length of a token in text form.
	textSize = len(tokenPrefix) + (secretSize*8+5)/6
)

// Secret is the secret value of a token.
type Secret [secretSize]byte

// New generates a token.
func New() (secret Secret) {
	_, _ = rand.Read(secret[:]) // never fails
	return secret
}

// Text returns the text form of a token. It is only shown once.
func (s Secret) Text() string { return tokenPrefix + base64.RawURLEncoding.EncodeToString(s[:]) }

// String hides the token in logs.
func (s Secret) String() string { return "a token" }

// GoString hides the token in logs.
func (s Secret) GoString() string { return "a token" }

var errInvalidToken = errors.New("invalid token; create one with `eider token add`")

// Parse parses the result of Text. The error does not contain the text.
func Parse(text string) (secret Secret, err error) {
	rest, ok := strings.CutPrefix(text, tokenPrefix)
	if !ok || len(text) != textSize {
		return secret, errInvalidToken
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(rest)
	if err != nil || len(b) != secretSize {
		return secret, errInvalidToken
	}
	return Secret(b), nil
}

func (s Secret) hash() [sha256.Size]byte {
	return sha256.Sum256(append([]byte("eider token\x00"), s[:]...))
}

// Token describes a token without its secret.
type Token struct {
	Name    string       `json:"name"`
	Role    callers.Role `json:"role"`
	Made    time.Time    `json:"made"`               // time of creation
	Expires time.Time    `json:"expires,omitzero"`   // zero: never expires
	WaitAll bool         `json:"wait_all,omitempty"` // responses to changes wait until all nodes serve them

	Mark callers.Mark `json:"-"` // identifies its secret among all that the name has had

	Rotated         time.Time `json:"rotated,omitzero"`          // time of the last rotation
	PreviousExpires time.Time `json:"previous_expires,omitzero"` // of the secret that it replaced; zero: at once
}

// Expired reports whether the token has expired.
func (t Token) Expired(now time.Time) bool { return !t.Expires.IsZero() && !now.Before(t.Expires) }

// storedToken is the value of a setting.
type storedToken struct {
	Token
	Hash []byte      `json:"hash"`
	Old  []oldSecret `json:"old,omitempty"` // the oldest first
}

var tokenList = settinglist.Declare(settinglist.List[storedToken]{
	Kind: settinglist.Kind{
		Name: "token", Plural: "tokens", First: record.SettingToken, Limit: record.MaxCredentials,
		Counter: settinglist.Counter{Setting: record.SettingTokens, Lists: 1}, Restore: settinglist.WithCredentials,
	},
	Key:   func(t storedToken) string { return t.Name },
	Terms: storedToken.hashes,
	Decode: func(value []byte) (t storedToken, ok bool) {
		if json.Unmarshal(value, &t) != nil || len(t.Hash) != sha256.Size || t.Name == "" { // a nameless caller is an operator
			return t, false
		}
		t.Mark = callers.Mark(t.Hash)
		return t, true
	},
	Clone: func(t storedToken) storedToken {
		t.Old = slices.Clone(t.Old) // the hashes themselves are never modified
		return t
	},
})

// Reader reads settings from a view of the store.
type Reader interface {
	Setting(id record.Setting) []byte
	Close()
}

// Store reads and changes the tokens of the cluster, on any node. It is safe for concurrent use.
type Store struct {
	View    func() Reader // returns nil before the first data is loaded
	Propose func(ctx context.Context, changes []record.Change) ([]record.Result, error)
	CatchUp func(context.Context) // waits briefly until View contains all acknowledged changes; may be nil
	Now     func() time.Time      // time.Now if nil
	Secret  Sealer                // encrypts second factors; nil: they are disabled

	// Confirm is CatchUp for callers that are not authenticated, and reports whether it has succeeded. It
	// must limit the requests to the leader. If it is nil, CatchUp is used.
	Confirm func(context.Context) bool

	index settinglist.Index // of the tokens
	queue record.EditQueue
}

func (s *Store) now() time.Time {
	if s.Now != nil {
		return s.Now()
	}
	return time.Now()
}

func (s *Store) cluster() settinglist.Cluster {
	return settinglist.Cluster{View: func() settinglist.View { return s.View() }, Propose: s.Propose, CatchUp: s.CatchUp, Queue: &s.queue}
}

// unchanged returns the precondition that the token or user with this name keeps its value. If there
// is none, the whole list must stay the same, since the entry could be added to any slot.
func unchanged[T any](s *Store, list *settinglist.List[T], index *settinglist.Index, name string) record.Precondition {
	view, _ := settinglist.OrEmpty(s.View())
	defer view.Close()
	setting := list.Counter.Setting
	if _, slot, ok := list.Lookup(index, view, name); ok {
		setting = list.Setting(slot)
	}
	return record.SettingIs(setting, view.Setting(setting))
}

// Named returns the token with this name unless it has expired.
func (s *Store) Named(name string) (found Token, ok bool) {
	view, _ := settinglist.OrEmpty(s.View())
	defer view.Close()
	t, _, ok := tokenList.Lookup(&s.index, view, name)
	return t.Token, ok && !t.Expired(s.now())
}

// Unchanged returns a precondition that fails once the token with this name is removed or rotated.
func (s *Store) Unchanged(name string) record.Precondition {
	return unchanged(s, tokenList, &s.index, name)
}

// Find returns the token with this secret unless it has expired. The duration of the search can
// only reveal parts of a hash, which do not help to guess a secret.
func (s *Store) Find(secret Secret) (found Token, ok bool) {
	view, _ := settinglist.OrEmpty(s.View())
	defer view.Close()
	hash := secret.hash()
	for t := range tokenList.WithTerm(&s.index, view, string(hash[:])) {
		return t.withMark(callers.Mark(hash[:]), s.now())
	}
	return found, false
}

// List returns all tokens, sorted by name, including expired ones.
func (s *Store) List() ([]Token, error) {
	view, err := settinglist.OrEmpty(s.View())
	defer view.Close()
	out := []Token{}
	for _, t := range tokenList.Sorted(view) {
		out = append(out, t.Token)
	}
	return out, err
}

// NotFoundError reports that a token does not exist.
type NotFoundError struct{ Name string }

func (e *NotFoundError) Error() string { return fmt.Sprintf("token %q does not exist", e.Name) }

// Add adds a token with an unused name. A lifetime of 0 means that it never expires.
func (s *Store) Add(ctx context.Context, name string, role callers.Role, lifetime time.Duration) (Secret, record.Result, error) {
	return s.AddToken(ctx, Token{Name: name, Role: role}, lifetime)
}

// AddToken is like Add, with the other fields of t. It sets Made and Expires.
func (s *Store) AddToken(ctx context.Context, t Token, lifetime time.Duration) (Secret, record.Result, error) {
	name := t.Name
	role := t.Role
	if err := cmp.Or(checkName(name), checkPathSegment(name)); err != nil {
		return Secret{}, record.Result{}, err
	}
	if _, err := callers.ParseRole(string(role)); err != nil {
		return Secret{}, record.Result{}, err
	}
	secret := New()
	hash := secret.hash()
	t.Made = s.now().UTC().Truncate(time.Second)
	t.Expires = time.Time{}
	if lifetime > 0 {
		t.Expires = t.Made.Add(lifetime)
	}
	res, err := tokenList.Update(ctx, s.cluster(), func(e *settinglist.Edit) error {
		if _, _, ok := tokenList.Lookup(&s.index, e, name); ok {
			return fmt.Errorf("the token %q already exists; remove it first, or use another name", name)
		}
		tokenList.Add(e, storedToken{Token: t, Hash: hash[:]})
		return nil
	})
	return secret, res, err
}

// Remove removes a token with its access rules. Nodes reject it as soon as they have applied the change.
func (s *Store) Remove(ctx context.Context, name string) (record.Result, error) {
	return tokenList.Update(ctx, s.cluster(), func(e *settinglist.Edit) error {
		return cmp.Or(tokenList.RemoveIndexed(&s.index, e, name, &NotFoundError{name}), removeRules(e, access.Client{Token: name}))
	})
}

// removeRules adds the removal of a client's access rules to an edit, so that no later holder of its name gets them.
func removeRules(e *settinglist.Edit, client access.Client) error {
	change, err := access.RemoveRulesOf(e, client)
	e.Include(change)
	return err
}

func checkName(name string) error {
	if name == "" || len(name) > MaxName || strings.ContainsFunc(name, isInvalidTokenNameRune) {
		return fmt.Errorf("invalid token name %.80q; use 1 to %d letters, digits, '.', '-' or '_'; for example \"external-dns\"",
			name, MaxName)
	}
	return nil
}

// checkPathSegment refuses the names that clients remove from a URL (RFC 3986 section 5.2.4). The API
// could not address such a token or user.
func checkPathSegment(name string) error {
	if name == "." || name == ".." {
		return fmt.Errorf("invalid name %q, which cannot be part of a URL; add letters or digits", name)
	}
	return nil
}

func isInvalidTokenNameRune(r rune) bool {
	switch {
	case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
		return false
	}
	return r != '.' && r != '-' && r != '_'
}

// confirmTimeout limits the time that an unknown credential waits for the leader. It covers an election.
const confirmTimeout = 3 * time.Second

// AwaitCurrent is called before an unknown credential is refused. It waits until this node has all
// acknowledged changes, or returns callers.ErrUnconfirmed.
func (s *Store) AwaitCurrent() error {
	// Callers share a request to the leader, so a client that disconnects must not cancel it.
	ctx, cancel := context.WithTimeout(context.Background(), confirmTimeout)
	defer cancel()
	switch {
	case s.Confirm != nil && !s.Confirm(ctx):
		return callers.ErrUnconfirmed
	case s.Confirm == nil && s.CatchUp != nil:
		s.CatchUp(ctx)
	}
	return nil
}

// awaitUsers is AwaitCurrent for a node that has never had a user. It does not depend on a name, since the
// response must not reveal which users exist.
func (s *UserStore) awaitUsers() error {
	view, _ := settinglist.OrEmpty(s.store.View())
	used := userList.Used(view)
	view.Close()
	if used > 0 {
		return nil
	}
	return s.store.AwaitCurrent()
}
