package tokens

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/suggest"
)

// invitationLifetime is the validity of an invitation link.
const invitationLifetime = 72 * time.Hour

// SSOPrefix is the prefix of users that an identity provider has authenticated. The cluster does
// not store them, and no stored user can have such a name.
const SSOPrefix = "sso/"

// IsUserRole reports whether a role can be assigned to users.
func IsUserRole(role callers.Role) bool {
	return role == callers.Admin || role == callers.Read || role == callers.Rules
}

func checkUserRole(role callers.Role) error {
	if !IsUserRole(role) {
		return fmt.Errorf("invalid role %.40q for a user; valid roles: admin, read, rules", role)
	}
	return nil
}

// emailSigns replaces the characters that the name of a user may have, unlike that of a token.
var emailSigns = strings.NewReplacer("@", "_", "+", "_")

func checkUserName(name string) error {
	if checkName(emailSigns.Replace(name)) != nil {
		return fmt.Errorf(`invalid user name %.80q; use 1 to %d letters, digits or ". - _ + @"; for example "alice" or "alice@example.org"`,
			name, MaxName)
	}
	return checkPathSegment(name)
}

// User is an account that signs in with a name and password.
type User struct {
	Name string       `json:"name"`
	Role callers.Role `json:"role"`
	Made time.Time    `json:"made"` // time of creation

	Invited  time.Time `json:"invited,omitzero"` // the invitation link is valid until then
	Password bool      `json:"password"`         // has a password

	Factor        bool `json:"factor,omitempty"`      // has a second factor
	RecoveryCodes int  `json:"paper_codes,omitempty"` // number of unused recovery codes

	Mark callers.Mark `json:"-"` // changes with the password and the second factor
}

// storedUser is the value of a setting.
type storedUser struct {
	Name          string        `json:"name"`
	Role          callers.Role  `json:"role"`
	Made          time.Time     `json:"made"`
	InviteExpires time.Time     `json:"until,omitzero"` // expiration of the invitation
	Invite        []byte        `json:"invite,omitempty"`
	PasswordHash  *passwordHash `json:"secret,omitempty"`
	Factor        *secondFactor `json:"factor,omitempty"`

	// FactorRemovals is the number of second factors that were removed.
	FactorRemovals uint32 `json:"factor_removals,omitempty"`
}

var userList = settinglist.Declare(settinglist.List[storedUser]{
	Kind: settinglist.Kind{
		Name: "person", Plural: "users", First: record.SettingUser, Limit: record.MaxCredentials,
		Counter: settinglist.Counter{Setting: record.SettingUsers, Lists: 1}, Restore: settinglist.WithCredentials,
	},
	Key:      func(u storedUser) string { return u.Name },
	Terms:    userTerms,
	Describe: func(label string, u storedUser) string { return label + " with role " + string(u.Role) },
})

// adminTerm is the term of administrators who can sign in. It is shorter than the hash of an
// invitation.
const adminTerm = "admin"

// userTerms implements settinglist.List.Terms.
func userTerms(u storedUser) (terms []string) {
	if u.Invite != nil {
		terms = append(terms, string(u.Invite))
	}
	if u.Role == callers.Admin && u.PasswordHash != nil {
		terms = append(terms, adminTerm)
	}
	return terms
}

func (u *storedUser) user() User {
	out := User{Name: u.Name, Role: u.Role, Made: u.Made, Invited: u.InviteExpires, Password: u.PasswordHash != nil}
	out.Mark = computeMark(u)
	if u.Factor != nil {
		out.Factor = true
		out.RecoveryCodes = len(u.Factor.RecoveryHashes)
	}
	return out
}

// renewInvitation generates a new invitation and removes the password.
func (u *storedUser) renewInvitation(now time.Time) Secret {
	secret := New()
	hash := secret.hash()
	u.Invite = hash[:]
	u.InviteExpires = now.Add(invitationLifetime).UTC().Truncate(time.Second)
	u.PasswordHash = nil
	return secret
}

// UserStore reads and changes the users of the cluster, on any node. It is safe for concurrent use.
type UserStore struct {
	store    *Store
	index    settinglist.Index
	attempts attemptLimiter
}

// NewUserStore returns the users that are stored through k.
func NewUserStore(store *Store) *UserStore {
	return &UserStore{store: store, attempts: newAttemptLimiter()}
}

// userFilter selects the user with a name, provided that it meets a condition.
type userFilter struct {
	name      string
	condition func(*storedUser) bool // nil: none
}

// lookup returns the user that matches, and its slot.
func (s *UserStore) lookup(view settinglist.Reader, matches userFilter) (found storedUser, slot int, ok bool) {
	u, slot, ok := userList.Lookup(&s.index, view, matches.name)
	if !ok || (matches.condition != nil && !matches.condition(&u)) {
		return found, 0, false
	}
	return u, slot, true
}

// find returns the user that matches.
func (s *UserStore) find(matches userFilter) (found storedUser, ok bool) {
	view, _ := settinglist.OrEmpty(s.store.View())
	defer view.Close()
	found, _, ok = s.lookup(view, matches)
	return found, ok
}

// Named returns the user with this name.
func (s *UserStore) Named(name string) (User, bool) {
	found, ok := s.find(userFilter{name: name})
	return found.user(), ok
}

// Administrators returns the names of up to limit administrators who have a password, sorted.
func (s *UserStore) Administrators(limit int) (names []string) {
	view, _ := settinglist.OrEmpty(s.store.View())
	defer view.Close()
	for u := range userList.WithTerm(&s.index, view, adminTerm) {
		if len(names) == limit {
			break
		}
		names = append(names, u.Name)
	}
	return names
}

// Unchanged returns a precondition that fails once the user with this name is changed or removed.
func (s *UserStore) Unchanged(name string) record.Precondition {
	return unchanged(s.store, userList, &s.index, name)
}

// List returns all users, sorted by name.
func (s *UserStore) List() ([]User, error) {
	view, err := settinglist.OrEmpty(s.store.View())
	defer view.Close()
	out := []User{}
	for _, u := range userList.Sorted(view) {
		out = append(out, u.user())
	}
	return out, err
}

// NoUserError reports that a user does not exist.
type NoUserError struct{ Name string }

func (e *NoUserError) Error() string { return fmt.Sprintf("user %q does not exist", e.Name) }

// Add adds a user, who sets a password with the returned secret.
func (s *UserStore) Add(ctx context.Context, name string, role callers.Role) (User, Secret, record.Result, error) {
	if err := checkUserName(name); err != nil {
		return User{}, Secret{}, record.Result{}, err
	}
	if err := checkUserRole(role); err != nil {
		return User{}, Secret{}, record.Result{}, err
	}
	now := s.store.now()
	created := storedUser{Name: name, Role: role, Made: now.UTC().Truncate(time.Second)}
	secret := created.renewInvitation(now)
	res, err := userList.Update(ctx, s.store.cluster(), func(e *settinglist.Edit) error {
		if _, _, ok := userList.Lookup(&s.index, e, name); ok {
			return fmt.Errorf("the user %q already exists; `%s` lets them set a new password",
				name, suggest.Command("eider user reset %v", name))
		}
		userList.Add(e, created)
		return nil
	})
	return created.user(), secret, res, err
}

// update edits and stores the user that matches. If there is none, it returns missing.
func (s *UserStore) update(ctx context.Context, missing error, matches userFilter, edit func(*storedUser) error) (record.Result, error) {
	return userList.Update(ctx, s.store.cluster(), func(e *settinglist.Edit) error {
		u, slot, ok := s.lookup(e, matches)
		if !ok {
			return missing
		}
		err := edit(&u)
		userList.Set(e, slot, u)
		return err
	})
}

// Remove removes a user with their access rules, and ends their sessions.
func (s *UserStore) Remove(ctx context.Context, name string) (record.Result, error) {
	return userList.Update(ctx, s.store.cluster(), func(e *settinglist.Edit) error {
		return cmp.Or(userList.RemoveIndexed(&s.index, e, name, &NoUserError{name}), removeRules(e, access.Client{User: name}))
	})
}

// Reset removes the password of a user, which ends their sessions. It returns the secret for
// setting a new one.
func (s *UserStore) Reset(ctx context.Context, name string) (out User, secret Secret, res record.Result, err error) {
	res, err = s.update(ctx, &NoUserError{name}, userFilter{name: name}, func(u *storedUser) error {
		secret = u.renewInvitation(s.store.now())
		out = u.user()
		return nil
	})
	return out, secret, res, err
}

// SetRole changes the role of a user. Sessions stay valid and get the new role.
func (s *UserStore) SetRole(ctx context.Context, name string, role callers.Role) (record.Result, error) {
	return s.SetRoleIf(ctx, name, role, "")
}

// ErrOtherRole is returned if a user does not have the role that a change expects.
var ErrOtherRole = errors.New("the role was changed in the meantime, so nothing was changed")

// SetRoleIf is SetRole on the condition that the user has the expected role, unless that is empty.
func (s *UserStore) SetRoleIf(ctx context.Context, name string, role, expected callers.Role) (record.Result, error) {
	if err := checkUserRole(role); err != nil {
		return record.Result{}, err
	}
	return s.update(ctx, &NoUserError{name}, userFilter{name: name}, func(u *storedUser) error {
		if expected != "" && u.Role != expected {
			return fmt.Errorf("%w; %s now has the role %s", ErrOtherRole, name, u.Role)
		}
		u.Role = role
		return nil
	})
}

// invitedUser returns a filter for the user with this invitation. ok is false if it is not valid.
func (s *UserStore) invitedUser(secret Secret) (matches userFilter, ok bool) {
	view, _ := settinglist.OrEmpty(s.store.View())
	defer view.Close()
	hash := secret.hash()
	isInvited := func(u *storedUser) bool {
		return bytes.Equal(u.Invite, hash[:]) && s.store.now().Before(u.InviteExpires)
	}
	for u := range userList.WithTerm(&s.index, view, string(hash[:])) {
		return userFilter{u.Name, isInvited}, isInvited(&u)
	}
	return matches, false
}

// SetPassword sets the password of the user with this invitation, which is then invalid. For users
// with a second factor, call SetPasswordWithCode.
func (s *UserStore) SetPassword(ctx context.Context, secret Secret, password string) (out User, err error) {
	return s.SetPasswordWithCode(ctx, secret, password, "")
}

// SetPasswordWithCode is like SetPassword, with a code of the second factor.
func (s *UserStore) SetPasswordWithCode(ctx context.Context, secret Secret, password, code string) (out User, err error) {
	matches, ok := s.invitedUser(secret)
	if !ok { // the user may have been added on another node a moment ago
		if err := s.store.AwaitCurrent(); err != nil {
			return out, err
		}
		matches, ok = s.invitedUser(secret)
	}
	if !ok {
		return out, errInvalidInvitation
	}
	created, err := s.attempts.hashPassword(ctx, matches.name, password)
	if err != nil {
		return out, err
	}
	if err := s.verifyFactor(ctx, matches, code); err != nil {
		return out, err
	}
	_, err = s.update(ctx, errInvalidInvitation, matches, func(u *storedUser) error {
		u.PasswordHash = created
		u.Invite = nil
		u.InviteExpires = time.Time{}
		out = u.user()
		return nil
	})
	return out, err
}

// ChangePassword replaces the password of a user who knows the old one. Their other sessions end.
// For users with a second factor, call ChangePasswordWithCode.
func (s *UserStore) ChangePassword(ctx context.Context, name, old, password string) (out User, err error) {
	return s.ChangePasswordWithCode(ctx, name, old, password, "")
}

// ChangePasswordWithCode is like ChangePassword, with a code of the second factor.
func (s *UserStore) ChangePasswordWithCode(ctx context.Context, name, old, password, code string) (out User, err error) {
	user, err := s.CheckPassword(ctx, name, old)
	if err != nil {
		return out, err
	}
	created, err := s.attempts.hashPassword(ctx, name, password)
	if err != nil {
		return out, err
	}
	if err := s.verifyFactor(ctx, unchangedSince(user), code); err != nil {
		return out, err
	}
	_, err = s.update(ctx, errCredentialsChanged, unchangedSince(user), func(u *storedUser) error {
		u.PasswordHash = created
		out = u.user()
		return nil
	})
	return out, err
}

// CheckPassword returns the user with this name if the password is correct. It ignores second
// factors; SignIn checks them. Errors are ErrTooManyAttempts, or do not reveal whether the name or
// the password was wrong.
func (s *UserStore) CheckPassword(ctx context.Context, name, password string) (User, error) {
	if err := s.awaitUsers(); err != nil {
		return User{}, err
	}
	found, _ := s.find(userFilter{name: name})
	if err := s.attempts.verify(ctx, name, found.PasswordHash, password, s.store.now()); err != nil {
		return User{}, err
	}
	return found.user(), nil
}
