package accounts

import (
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/tokens"
)

// credentialsOf returns a function that reports whether a secret is valid. Its session and that of
// its sign-in link must agree.
func credentialsOf(t *testing.T, m *Manager, secret string) (isValid func() bool) {
	t.Helper()
	var sessions []string
	if caller, err := m.VerifyToken(secret, ""); err == nil {
		link, _ := m.NewLink(caller)
		for _, in := range []SignIn{{Token: secret}, {Link: strings.TrimPrefix(link.Link, m.WebURL()+signInPath)}} {
			session, err := m.SignIn(t.Context(), in, "")
			if err != nil {
				t.Fatal(err)
			}
			sessions = append(sessions, session.Text)
		}
	}
	return func() bool {
		_, invalid := m.VerifyToken(secret, "")
		for i, session := range sessions {
			if _, err := m.Resume(session, ""); (err == nil) != (invalid == nil) {
				t.Errorf("session %d: %v, but its secret: %v", i, err, invalid)
			}
		}
		return invalid == nil
	}
}

func TestRotatedSecretsEndWithTheirSessions(t *testing.T) {
	const never = 11 // hours that the test observes
	for _, tt := range []struct {
		name, life string
		rotations  []TokenRotation // all one hour after the creation
		ends       []int           // of each secret, in hours after the rotations
	}{
		{"the stated time", "", []TokenRotation{{Keep: "2h"}}, []int{2, never}},
		{"at once", "", []TokenRotation{{Keep: "0"}}, []int{0, never}},
		{"no extension of the old secret", "4h", []TokenRotation{{}, {}}, []int{3, 4, 4}},
		{"an expired token", "1h", []TokenRotation{{Life: "never"}}, []int{0, never}},
		{"a shorter lifetime", "90d", []TokenRotation{{Life: "2h"}}, []int{2, 2}},
		{"a repetition", "", []TokenRotation{{Keep: "2h"}, {Keep: "5h"}}, []int{2, 5, never}},
		{"a leak after a rotation", "", []TokenRotation{{}, {Keep: "0"}}, []int{0, 0, never}},
		{"too many secrets", "", make([]TokenRotation, 5), []int{0, never, never, never, never, never}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := newTestManager(t)
			now := time.Now()
			m.opts.Tokens.Now = func() time.Time { return now }
			token, err := m.AddToken(t.Context(), NewToken{Name: "ci", Role: tokens.Admin, Life: tt.life})
			if err != nil {
				t.Fatal(err)
			}
			now = now.Add(time.Hour)
			var secrets []func() bool
			for _, in := range tt.rotations {
				old := token.Token
				if token, err = m.RotateToken(t.Context(), "ci", in); err != nil {
					t.Fatal(err)
				}
				secrets = append(secrets, credentialsOf(t, m, old))
			}
			secrets = append(secrets, credentialsOf(t, m, token.Token))
			for hour := range never + 1 {
				if hour == never {
					_, _ = m.RemoveToken(t.Context(), "ci") // checked below
				}
				for i, isValid := range secrets {
					if got := isValid(); got != (hour < tt.ends[i]) {
						t.Errorf("secret %d after %d hours: valid is %v", i, hour, got)
					}
				}
				now = now.Add(time.Hour)
			}
		})
	}
}
