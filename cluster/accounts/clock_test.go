package accounts

import (
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/tokens"
)

// Tokens, sign-in links and sessions start and end by the clock of the store, not by the local one.
func TestCredentialsUseTheClockOfTheStore(t *testing.T) {
	for _, days := range []int{40, -40} {
		m := newTestManager(t)
		now := time.Now().AddDate(0, 0, days)
		m.opts.Tokens.Now = func() time.Time { return now }
		token, err := m.AddToken(t.Context(), NewToken{Name: "ci", Role: tokens.Admin, Life: "2400h"})
		if err != nil || token.Expires.Sub(now.Add(2400*time.Hour)).Abs() > time.Second {
			t.Fatalf("%d days: token expires at %v: %v", days, token.Expires, err)
		}
		caller, err := m.Redeem(token.Token, "")
		if err != nil {
			t.Fatal(err)
		}
		link, err := m.NewLink(caller)
		if err != nil {
			t.Fatal(err)
		}
		byLink := SignIn{Link: strings.TrimPrefix(link.Link, m.WebURL()+signInPath)}
		session, err := m.SignIn(t.Context(), byLink, "")
		if err != nil || session.Until.Sub(now.Add(sessionLifetime)).Abs() > time.Second {
			t.Fatalf("%d days: session ends at %v: %v", days, session.Until, err)
		}
		now = now.Add(linkLifetime + time.Second)
		if _, err := m.SignIn(t.Context(), byLink, ""); err == nil {
			t.Errorf("%d days: an expired link was accepted", days)
		}
	}
}
