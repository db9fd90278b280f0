package accounts

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator/callers"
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
			require.NoError(t, err)
			sessions = append(sessions, session.Text)
		}
	}
	return func() bool {
		_, invalid := m.VerifyToken(secret, "")
		for i, session := range sessions {
			_, err := m.Resume(session, "")
			assert.Equal(t, invalid == nil, err == nil, "session %d: %v, but its secret: %v", i, err, invalid)
		}
		return invalid == nil
	}
}

func TestRotatedSecretsEndWithTheirSessions(t *testing.T) {
	const never = 11 // hours that the test observes
	tests := []struct {
		name, life string
		rotations  []TokenRotation // all one hour after the creation
		ends       []int           // of each secret, in hours after the rotations
	}{
		{name: "the stated time", life: "", rotations: []TokenRotation{{Keep: "2h"}}, ends: []int{2, never}},
		{name: "at once", life: "", rotations: []TokenRotation{{Keep: "0"}}, ends: []int{0, never}},
		{name: "no extension of the old secret", life: "4h", rotations: []TokenRotation{{}, {}}, ends: []int{3, 4, 4}},
		{name: "an expired token", life: "1h", rotations: []TokenRotation{{Life: "never"}}, ends: []int{0, never}},
		{name: "a shorter lifetime", life: "90d", rotations: []TokenRotation{{Life: "2h"}}, ends: []int{2, 2}},
		{name: "a repetition", life: "", rotations: []TokenRotation{{Keep: "2h"}, {Keep: "5h"}}, ends: []int{2, 5, never}},
		{name: "a leak after a rotation", life: "", rotations: []TokenRotation{{}, {Keep: "0"}}, ends: []int{0, 0, never}},
		{name: "too many secrets", life: "", rotations: make([]TokenRotation, 5), ends: []int{0, never, never, never, never, never}},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			m := newTestManager(t)
			now := time.Now()
			m.opts.Tokens.Now = func() time.Time { return now }
			token, err := m.AddToken(t.Context(), NewToken{Name: "ci", Role: callers.Admin, Life: tt.life})
			require.NoError(t, err)

			now = now.Add(time.Hour)
			var secrets []func() bool
			for _, in := range tt.rotations {
				old := token.Token
				token, err = m.RotateToken(t.Context(), "ci", in)
				require.NoError(t, err)
				secrets = append(secrets, credentialsOf(t, m, old))
			}
			secrets = append(secrets, credentialsOf(t, m, token.Token))

			for hour := range never + 1 {
				if hour == never {
					_, _ = m.RemoveToken(t.Context(), "ci") // checked below
				}
				for i, isValid := range secrets {
					assert.Equal(t, hour < tt.ends[i], isValid(), "secret %d after %d hours", i, hour)
				}
				now = now.Add(time.Hour)
			}
		})
	}
}
