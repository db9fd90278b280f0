package clustercmd

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cmd/eider/internal/nodefiles"
)

func TestReplacementInheritsTheRestrictionOfTheCAKey(t *testing.T) {
	for name, isRestricted := range map[string]bool{"a restricted voter": true, "an ordinary voter": false} {
		t.Run(name, func(t *testing.T) {
			flags := flag.NewFlagSet("invite", flag.ContinueOnError)
			flags.String("replace", "old", "")
			members := []cluster.Member{{ID: "old", In: true, Voter: true, NoCAKey: isRestricted}}
			plan := invitationPlan{
				c:        cli.NewContext(cli.NewApp(), flags, nil),
				issuer:   &nodefiles.Issuer{Config: config.Default()},
				members:  members,
				expected: members,
			}

			replacement, err := plan.parseInvitee("new=192.0.2.4")

			require.NoError(t, err)
			assert.Equal(t, isRestricted, replacement.NoCAKey)
		})
	}
}
