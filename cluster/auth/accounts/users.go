package accounts

import (
	"context"
	"errors"
	"time"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
)

// invitePath is the page where a user sets a password.
const invitePath = "/ui/#invite="

// NewUser is the request to create a user, and the response with an invitation link.
type NewUser struct {
	Name  string       `json:"name"`
	Role  callers.Role `json:"role"`
	Link  string       `json:"link,omitempty"` // only in the response
	Until time.Time    `json:"until,omitzero"` // expiration of the link
	Index uint64       `json:"index,omitempty"`
}

var errNoWebInterface = errors.New("the web interface is disabled on this node: set \"http_loc\" in the configuration, or use another node")

// AddUser adds a user and returns an invitation link to set the password.
func (m *Manager) AddUser(ctx context.Context, name string, role callers.Role) (NewUser, error) {
	if m.WebURL() == "" {
		return NewUser{}, errNoWebInterface
	}
	user, secret, res, err := m.users.Add(ctx, name, role)
	return NewUser{user.Name, user.Role, m.WebURL() + invitePath + secret.Text(), user.Invited, res.Index}, err
}

// ResetUser removes the password of a user and returns a link to set a new one.
func (m *Manager) ResetUser(ctx context.Context, name string) (NewUser, error) {
	if m.WebURL() == "" {
		return NewUser{}, errNoWebInterface
	}
	user, secret, res, err := m.users.Reset(ctx, name)
	return NewUser{user.Name, user.Role, m.WebURL() + invitePath + secret.Text(), user.Invited, res.Index}, err
}

// SetUserRole changes the role of a user, also for existing sessions. Unless expected is empty, the user must have that role.
func (m *Manager) SetUserRole(ctx context.Context, name string, role, expected callers.Role) (record.Result, error) {
	return m.users.SetRoleIf(ctx, name, role, expected)
}

// Users lists the users.
func (m *Manager) Users() ([]tokens.User, error) { return m.users.List() }

// Administrators returns the names of up to limit users of the role admin who have a password.
func (m *Manager) Administrators(limit int) []string {
	if m.users == nil {
		return nil
	}
	return m.users.Administrators(limit)
}

// RemoveUser removes a user.
func (m *Manager) RemoveUser(ctx context.Context, name string) (record.Result, error) {
	return m.users.Remove(ctx, name)
}
