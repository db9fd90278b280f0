package accounts

import (
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/auth/fairshare"
	"github.com/eider-dns/eider/cluster/auth/tokens"
)

// bannedBy returns the addresses that examples/fail2ban.conf finds in a log.
func bannedBy(t *testing.T, log string) (addrs []string) {
	t.Helper()
	filter, err := os.ReadFile("../../../examples/fail2ban.conf")
	require.NoError(t, err)
	for line := range strings.Lines(log) {
		for _, pattern := range regexp.MustCompile(`\^.*<ADDR>.*`).FindAllString(string(filter), -1) {
			if m := regexp.MustCompile(strings.Replace(pattern, "<ADDR>", "([0-9a-f.:]+)", 1)).FindStringSubmatch(line); m != nil {
				addrs = append(addrs, m[1])
			}
		}
	}
	return addrs
}

func TestFail2banFindsOnlyGuesses(t *testing.T) {
	const forged = `" level=INFO msg="sign-in failed" node=a client=192.0.2.99 reason=password`
	m := newTestManager(t)
	var log strings.Builder

	for _, handler := range []slog.Handler{slog.NewTextHandler(&log, nil), slog.NewJSONHandler(&log, nil)} {
		log.Reset()
		m := NewManager(t.Context(), Options{Tokens: m.opts.Tokens, Log: slog.New(handler).With(slog.String("node", "ns1"))})
		synctest.Test(t, func(t *testing.T) {
			fail := func(addr string, isProxy bool, err error) {
				origin := fairshare.Origin{Addr: netip.MustParseAddr(addr), IsProxy: isProxy}
				m.reportFailure(fairshare.WithOrigin(t.Context(), origin), forged, err)
			}

			for range 100 {
				fail("192.0.2.1", false, tokens.ErrTooManyAttempts)
				fail("192.0.2.1", false, errors.New(forged))
			}

			fail("192.0.2.2", false, tokens.ErrCodeRequired)
			fail("192.0.2.3", true, tokens.ErrWrongCredentials)
			fail("192.0.2.4", false, tokens.ErrWrongCredentials)
			fail("2001:db8::5", false, tokens.ErrWrongCode)
		})
		m.opts.Log.Info("another line", slog.String("why", forged))

		assert.Equal(t, []string{"192.0.2.4", "2001:db8::5"}, bannedBy(t, log.String()))
		assert.Equal(t, 5, strings.Count(log.String(), "\n"))
		assert.EqualValues(t, 203, m.FailedSignIns())
	}
}
