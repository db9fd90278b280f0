package accounts

import (
	"crypto/rand"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/auth/tokens"
)

// A known browser is one in which a user has signed in. Its cookie has a signed entry for each user,
// which grants nothing but counters of its own for wrong passwords (OWASP, device cookies).
const (
	forBrowser       tokens.Purpose = "browser"
	browserLifetime                 = 400 * 24 * time.Hour // the maximum for a cookie in browsers
	maxBrowserUsers                 = 8
	browserSeparator                = "~"
)

// accountMark distinguishes a user from an earlier one of the same name. It outlasts a new password.
func accountMark(user tokens.User) string { return strconv.FormatInt(user.Made.Unix(), 36) }

// splitBrowserCookie returns the entry of a user, which may be zero, and the valid ones of others.
func (m *Manager) splitBrowserCookie(cookie, name string) (own tokens.Session, others []string) {
	for _, text := range strings.SplitN(cookie, browserSeparator, maxBrowserUsers) {
		switch entry, err := m.opts.Sessions.Verify(forBrowser, text, m.now()); {
		case err != nil:
		case entry.Name == name:
			own = entry
		default:
			others = append(others, text)
		}
	}
	return own, others
}

// KnownBrowser returns the ID of a browser if its cookie shows that a user has signed in there, and
// otherwise "".
func (m *Manager) KnownBrowser(cookie, name string) string {
	if m.opts.Sessions == nil || m.users == nil {
		return ""
	}
	if entry, _ := m.splitBrowserCookie(cookie, name); entry.Name != "" {
		if user, ok := m.users.Named(name); ok && string(entry.Mark) == accountMark(user) {
			return string(entry.Nonce)
		}
	}
	return ""
}

// RememberBrowser returns the cookie of a browser after a sign-in, or "" for a user without a password.
func (m *Manager) RememberBrowser(cookie string, session SignedIn) (text string, until time.Time) {
	user, ok := m.UserOf(session.Caller)
	if !ok {
		return "", until
	}
	until = m.now().Add(browserLifetime).UTC().Truncate(time.Second)
	entry := tokens.Session{Name: user.Name, Mark: []byte(accountMark(user)), Until: until, Nonce: make([]byte, nonceSize)}
	_, _ = rand.Read(entry.Nonce)                     // never fails
	text, _ = m.opts.Sessions.Sign(forBrowser, entry) // only groups can be too long
	_, others := m.splitBrowserCookie(cookie, user.Name)
	return strings.Join(append([]string{text}, others[:min(len(others), maxBrowserUsers-1)]...), browserSeparator), until
}
