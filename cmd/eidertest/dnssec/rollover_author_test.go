package dnssec_test

import (
	"os/user"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// The history of a zone shows the user who started a key rollover.
func TestRolloverRecordsAuthor(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on,ksk+zsk,propagation=1s")
	u, err := user.Current()
	require.NoError(t, err)
	require.NoError(t, eidertest.Until("the zone is signed and a key rollover starts", func() bool {
		_, err := c.Run("dnssec", "roll", "-c", c.Config, "example.org", "--zsk")
		return err == nil
	}))
	byUser := regexp.MustCompile(`by="user ` + regexp.QuoteMeta(u.Username) + `" SOA`)
	if out := Run(t, c, "zone", "history", "example.org"); len(byUser.FindAllString(out, -1)) != 2 { // dnssec=on and the rollover
		t.Errorf("the history does not show who started the key rollover:\n%s", out)
	}
}
