package accounts

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator/callers"
)

// Tokens, sign-in links and sessions start and end by the clock of the store, not by the local one.
func TestCredentialsUseTheClockOfTheStore(t *testing.T) {
	for name, days := range map[string]int{"store ahead": 40, "store behind": -40} {
		t.Run(name, func(t *testing.T) {
			m := newTestManager(t)
			now := time.Now().AddDate(0, 0, days)
			m.opts.Tokens.Now = func() time.Time { return now }

			token, err := m.AddToken(t.Context(), NewToken{Name: "ci", Role: callers.Admin, Life: "2400h"})
			require.NoError(t, err)
			assert.WithinDuration(t, now.Add(2400*time.Hour), token.Expires, time.Second)

			caller, err := m.Redeem(token.Token, "")
			require.NoError(t, err)
			link, err := m.NewLink(caller)
			require.NoError(t, err)

			byLink := SignIn{Link: strings.TrimPrefix(link.Link, m.WebURL()+signInPath)}
			session, err := m.SignIn(t.Context(), byLink, "")
			require.NoError(t, err)
			assert.WithinDuration(t, now.Add(sessionLifetime), session.Until, time.Second)

			now = now.Add(linkLifetime + time.Second)
			_, err = m.SignIn(t.Context(), byLink, "")
			assert.Error(t, err, "the link has expired")
		})
	}
}
