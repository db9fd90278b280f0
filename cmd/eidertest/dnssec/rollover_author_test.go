package dnssec_test

import (
	"os/user"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The history of a zone shows the user who started a key rollover.
func TestRolloverRecordsAuthor(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on,ksk+zsk,propagation=1s")
	u, err := user.Current()
	require.NoError(t, err)
	testenv.Until(t, "the zone is signed and a key rollover starts", func() bool {
		_, err := c.Run("dnssec", "roll", "-c", c.Config, "example.org", "--zsk")
		return err == nil
	})
	byUser := regexp.MustCompile(`by="user ` + regexp.QuoteMeta(u.Username) + `" SOA`)
	history := Run(t, c, "zone", "history", "example.org")
	assert.Len(t, byUser.FindAllString(history, -1), 2, "want the author of dnssec=on and of the rollover:\n%s", history)
}
